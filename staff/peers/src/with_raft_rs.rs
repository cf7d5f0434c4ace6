//! [`RaftRs`]: a cluster of `raft-rs`. One thread for each peer does all its work, as in the example of that
//! crate.

use std::collections::VecDeque;
use std::marker::PhantomData;
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, unbounded};
use futures::channel::oneshot;
use futures::future::{BoxFuture, FutureExt};
use protobuf::Message as _;
use raft_rs::eraftpb::{Entry, Message};
use raft_rs::storage::MemStorage;
use raft_rs::{Config, RawNode, StateRole};

use crate::cluster::{Cluster, PEERS, SNAPSHOT_INTERVAL};

/// The encoding of messages.
pub(crate) trait Wire: 'static {
    type Packet: Send + 'static;
    fn encode(message: Message) -> Self::Packet;
    fn decode(packet: Self::Packet) -> Message;
}

pub(crate) enum Protobuf {}

impl Wire for Protobuf {
    type Packet = Vec<u8>;

    fn encode(message: Message) -> Vec<u8> {
        message.write_to_bytes().expect("it is complete")
    }

    fn decode(packet: Vec<u8>) -> Message {
        Message::parse_from_bytes(&packet).expect("it was encoded")
    }
}

pub(crate) enum AsIs {}

impl Wire for AsIs {
    type Packet = Message;

    fn encode(message: Message) -> Message {
        message
    }

    fn decode(packet: Message) -> Message {
        packet
    }
}

enum Input<P> {
    Packet(P),
    Command(Vec<u8>, oneshot::Sender<()>),
    Stop,
}

pub(crate) struct RaftRs<W: Wire> {
    peers: Vec<Sender<Input<W::Packet>>>,
}

const TICK: Duration = Duration::from_millis(20);

struct Peer<W: Wire> {
    node: RawNode<MemStorage>,
    peers: Vec<Sender<Input<W::Packet>>>,
    /// The clients that wait for a command, in the order of the log.
    waiting: VecDeque<oneshot::Sender<()>>,
    compacted: u64,
    wire: PhantomData<fn(W)>,
}

impl<W: Wire> RaftRs<W> {
    pub(crate) fn start() -> RaftRs<W> {
        let (peers, inputs): (Vec<_>, Vec<_>) = (0..PEERS).map(|_| unbounded()).unzip();
        let (elected, leader) = crossbeam_channel::bounded(1);
        for (id, input) in (1..).zip(inputs) {
            let config = Config {
                id,
                election_tick: 10,
                heartbeat_tick: 3,
                max_size_per_msg: 1 << 20,
                ..Config::default()
            };
            let storage = MemStorage::new_with_conf_state(((1..=PEERS).collect::<Vec<_>>(), vec![]));
            let logger = slog::Logger::root(slog::Discard, slog::o!());
            let node = RawNode::new(&config, storage, &logger).expect("the configuration is valid");
            let peers = peers.clone();
            let elected = elected.clone();
            thread::spawn(move || {
                let waiting = VecDeque::new();
                let mut peer = Peer::<W> { node, peers, waiting, compacted: 0, wire: PhantomData };
                if id == 1 {
                    peer.node.campaign().expect("it may");
                }
                peer.run(&input, &elected);
            });
        }
        leader.recv().expect("the first is elected");
        RaftRs { peers }
    }
}

impl<W: Wire> Peer<W> {
    fn run(&mut self, input: &Receiver<Input<W::Packet>>, elected: &Sender<()>) {
        let mut tick = Instant::now() + TICK;
        loop {
            self.work();
            if self.node.raft.state == StateRole::Leader {
                // Every leader sends this repeatedly. Only the first message is received.
                let _ = elected.try_send(());
            }
            match input.recv_deadline(tick) {
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => {
                    self.node.tick();
                    tick = Instant::now() + TICK;
                }
                // Handle all waiting messages together.
                Ok(first) => {
                    for input in std::iter::once(first).chain(input.try_iter()) {
                        match input {
                            Input::Packet(packet) => drop(self.node.step(W::decode(packet))),
                            Input::Command(command, done) => {
                                self.node.propose(Vec::new(), command).expect("nothing disturbs the leader");
                                self.waiting.push_back(done);
                            }
                            Input::Stop => return,
                        }
                    }
                }
            }
        }
    }

    fn send(&self, messages: Vec<Message>) {
        for message in messages {
            // Sending fails if the peer has ended.
            let _ = self.peers[message.to as usize - 1].send(Input::Packet(W::encode(message)));
        }
    }

    fn apply(&mut self, entries: Vec<Entry>) {
        let Some(last) = entries.last().map(|entry| entry.index) else { return };
        for entry in entries {
            // A new leader adds an empty entry.
            if !entry.data.is_empty() {
                if let Some(client) = self.waiting.pop_front() {
                    let _ = client.send(());
                }
            }
        }
        // Keep some entries for a follower that is slightly behind.
        if last >= self.compacted + 2 * SNAPSHOT_INTERVAL {
            self.compacted = last - SNAPSHOT_INTERVAL;
            self.node.store().wl().compact(self.compacted).expect("it has been applied");
        }
    }

    /// Does the work that the library asks for, in the required order.
    fn work(&mut self) {
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            self.send(ready.take_messages());
            self.apply(ready.take_committed_entries());
            self.node.store().wl().append(ready.entries()).expect("they follow the log");
            if let Some(state) = ready.hs() {
                self.node.store().wl().set_hardstate(state.clone());
            }
            self.send(ready.take_persisted_messages());
            let mut more = self.node.advance(ready);
            if let Some(commit) = more.commit_index() {
                self.node.store().wl().mut_hard_state().set_commit(commit);
            }
            self.send(more.take_messages());
            self.apply(more.take_committed_entries());
            self.node.advance_apply();
        }
    }
}

impl<W: Wire> Cluster for RaftRs<W> {
    fn write(&self, command: Vec<u8>) -> BoxFuture<'static, ()> {
        let (done, applied) = oneshot::channel();
        // The first peer is the leader, because it started an election at once.
        self.peers[0].send(Input::Command(command, done)).expect("the leader runs");
        applied.map(|applied| applied.expect("the leader runs")).boxed()
    }
}

impl<W: Wire> Drop for RaftRs<W> {
    fn drop(&mut self) {
        for peer in &self.peers {
            let _ = peer.send(Input::Stop);
        }
    }
}
