//! [`Peers`]: the other servers of a cluster, over TCP.
//!
//! The student's code uses only `labrpc`'s clients. For each other server, a proxy in this process receives the calls
//! and sends them to that server, where a `LocalServer` executes them. Each server opens its own connections to each
//! other one for its calls, and the answers use the same connection. Snapshots have a separate connection: a follower
//! whose heartbeats waited behind a snapshot would start an election, and then reject the snapshot for its old term.
//!
//! A sharded store has several Raft clusters. In this module, a *position* counts from the first server of our own
//! cluster, so that the positions of our own servers are those of Raft, and the other clusters follow. Greetings and
//! names have a server's *number* in the whole store. Without shards, the two are the same.

mod queue;

use std::borrow::Cow;
use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use labchannel::channel::{self, IDLE, MAX_MESSAGE_BYTES, Receiver, Sender};
use labchannel::greeting::{Ends, Keys};
use labchannel::{Listener, Secret};
use labcodec::Limits;
use labrpc::{RpcError, Server, Spawn};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::{ByteBuf, Bytes};

use crate::disk::identity::{Label, ids};
use crate::disk::{Disk, SAFE_REPAIR};
use crate::job::{ForwardedCall, is_too_large};
use crate::layout::{Lab, Layout};
use crate::threads::{fail, spawn};
use queue::{Batch, Queue};

pub(crate) const LIMITS: Limits = Limits::new().max_bytes(MAX_MESSAGE_BYTES);
/// The names that this program knows from the labs' contract.
const RAFT: &str = "raft";
const APPEND_ENTRIES: &str = "append_entries";
const INSTALL_SNAPSHOT: &str = "install_snapshot";
/// Maximum number of connections from one peer: two in use, and two that it may have given up. This limits the threads.
const MAX_CONNECTIONS: usize = 4;
/// The pause before the next attempt to connect. A restarted peer must hear from the leader before its
/// election timeout.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);
/// A peer that cannot be reached is reported after this time, so that servers can start one after the other.
const REPORT_AFTER: Duration = Duration::from_secs(2);
/// How long a leader sends heartbeats while an answer waits for its disk. Then another server should lead.
/// A leader with lab 2E steps down earlier, because it seems to have lost its majority.
const DISK_PATIENCE: Duration = Duration::from_secs(5);
/// Advice for the operator of a server whose journal is from before a replacement.
const USE_SUCCESSOR: &str = "Run it only with its successor's journal. If that is lost too, see \"Replace a \
    server\" in real/labserve/README.md";

/// The first message in each direction.
#[derive(Debug, Serialize, Deserialize)]
enum Hello {
    /// The journals that the sender remembers.
    Journals(Vec<Label>),
    /// The request of a server that has no journal yet. It gets one answer, and takes no part in anything else.
    Newcomer(ByteBuf),
}

/// Executes a call, given its service, method and arguments. Does not block.
pub(crate) type Execute = dyn Fn(&str, &str, Vec<u8>, Respond) + Send + Sync;
pub(crate) type Respond = Box<dyn FnOnce(labrpc::Result<Vec<u8>>) + Send>;

/// Answers the request of a newcomer, whose position it gets too. May block.
pub(crate) type Reception = dyn Fn(usize, &[u8]) -> io::Result<Vec<u8>> + Send + Sync;

#[derive(Debug, Serialize, Deserialize)]
enum Message<'a> {
    Call {
        id: u64,
        /// The id in Raft that the called server must have. A successor must not answer for its predecessor.
        to: Option<usize>,
        service: Cow<'a, str>,
        method: Cow<'a, str>,
        args: Cow<'a, Bytes>,
    },
    /// `None` if the handler gave no answer.
    Reply { id: u64, reply: Option<ByteBuf> },
    /// The handler has refused the call as too large. Only a sharded store sends this.
    TooLarge { id: u64 },
}

/// The connections of this server to the others.
pub(crate) struct Peers {
    pub(crate) me: usize,
    /// This server's id in Raft.
    pub(crate) id: usize,
    pub(crate) disk: Disk,
    secret: Secret,
    lab: Lab,
    /// The numbers of the servers in our own cluster.
    replicas: Range<usize>,
    /// All servers of the store, by their positions.
    peers: Vec<Peer>,
    /// The number of writes when this server sent the latest AppendEntries that a follower has answered.
    answered: AtomicU64,
    next_call: AtomicU64,
    /// Whether to report peers that do not answer. A supervisor reports them itself.
    reports_silence: bool,
}

#[derive(Default)]
struct Peer {
    address: String,
    /// For snapshots, and for all other calls.
    snapshots: Arc<Link>,
    calls: Arc<Link>,
    /// Blocks all messages to and from this peer.
    is_cut: AtomicBool,
    /// Its journal and ours are from different clusters.
    is_foreign: AtomicBool,
}

/// A connection for our calls.
#[derive(Default)]
struct Link {
    queue: Queue,
    /// Calls without an answer by their id, each with the number of writes before it.
    waiting: Mutex<HashMap<u64, (ForwardedCall, u64)>>,
    is_connected: AtomicBool,
}

impl Peers {
    /// The connections of the server with this `number`.
    pub(crate) fn new(
        addresses: &[String],
        layout: &Layout,
        number: usize,
        secret: Secret,
        disk: Disk,
        supervised: bool,
    ) -> Peers {
        let (lab, replicas) = (layout.lab, layout.replicas_of(number));
        let mut peers: Vec<_> =
            addresses.iter().map(|address| Peer { address: address.clone(), ..Peer::default() }).collect();
        peers.rotate_left(replicas.start);
        let me = number - replicas.start;
        let (id, answered, next_call) = (ids(&disk.journals())[me], AtomicU64::new(0), AtomicU64::new(0));
        Peers {
            me,
            id,
            disk,
            secret,
            lab,
            replicas,
            peers,
            answered,
            next_call,
            reports_silence: !supervised,
        }
    }

    /// The number of servers in our own cluster, including this one.
    pub(crate) fn servers(&self) -> usize {
        self.replicas.len()
    }

    pub(crate) fn position(&self, number: usize) -> usize {
        (number + self.peers.len() - self.replicas.start) % self.peers.len()
    }

    fn number(&self, position: usize) -> usize {
        (position + self.replicas.start) % self.peers.len()
    }

    /// Blocks the messages to and from the servers whose numbers `is_cut` accepts, and no others.
    pub(crate) fn cut(&self, is_cut: impl Fn(usize) -> bool) {
        for (position, peer) in self.peers.iter().enumerate() {
            peer.is_cut.store(is_cut(self.number(position)), Ordering::Relaxed);
        }
    }

    fn is_cut(&self, peer: usize) -> bool {
        self.peers[peer].is_cut.load(Ordering::Relaxed)
    }

    /// Whether `server` is this one, or this one is connected to it.
    pub(crate) fn reaches(&self, server: usize) -> bool {
        server == self.me
            || self.peers[server].calls.is_connected.load(Ordering::Relaxed) && !self.is_cut(server)
    }

    /// Whether this server and those that it is connected to are a majority.
    pub(crate) fn reaches_majority(&self) -> bool {
        (0..self.servers()).filter(|server| self.reaches(*server)).count() > self.servers() / 2
    }

    /// The number of writes that include all committed entries. Answers to clients wait for these. A follower
    /// has acknowledged each of the entries. A single server has no followers and waits for all writes.
    pub(crate) fn committed(&self) -> u64 {
        if self.servers() == 1 { self.disk.written() } else { self.answered.load(Ordering::Acquire) }
    }

    /// Starts the threads that connect to server `peer`.
    pub(crate) fn connect(self: &Arc<Self>, peer: usize) -> io::Result<()> {
        let Peer { calls, snapshots, .. } = &self.peers[peer];
        for link in [calls].into_iter().chain((peer < self.servers()).then_some(snapshots)) {
            let (peers, link) = (Arc::clone(self), Arc::clone(link));
            spawn("calls", move || peers.keep_connected(peer, &link))?;
        }
        Ok(())
    }

    /// Creates a server for the local network that represents server `peer`. With `to`, it represents only the
    /// generation that has this id in Raft.
    pub(crate) fn proxy(
        self: &Arc<Self>,
        name: &str,
        peer: usize,
        to: Option<usize>,
        node: Arc<dyn Spawn>,
    ) -> Server {
        let peers = Arc::clone(self);
        Server::forwarding(name, node, move |call| {
            let (service, method, written) =
                (call.method().service, call.method().method, peers.disk.written());
            // In general, a call of Raft waits for all earlier writes. But "the leader can write to its disk
            // in parallel with replicating to the followers" (Ongaro's thesis, section 10.2.1). So
            // AppendEntries waits only for committed entries. Those from before the election are on the disk,
            // because RequestVote has waited for them. A clerk's call in lab 3 does not depend on this server's
            // disk. In the other labs, a call may contain a shard or a version that this server has just committed.
            let after = match (service, method) {
                (RAFT, APPEND_ENTRIES) => peers.committed(),
                (RAFT, _) => written,
                _ if peers.lab == Lab::Lab3 => 0,
                _ => peers.committed(),
            };
            let (id, args) =
                (peers.next_call.fetch_add(1, Ordering::Relaxed), Cow::Borrowed(Bytes::new(call.args())));
            let bytes =
                encode(&Message::Call { id, to, service: service.into(), method: method.into(), args });
            let Peer { calls, snapshots, .. } = &peers.peers[peer];
            let is_snapshot = (service, method) == (RAFT, INSTALL_SNAPSHOT);
            let Link { queue, waiting, .. } = &**if is_snapshot { snapshots } else { calls };
            waiting.lock().insert(id, (ForwardedCall::new(call), written));
            if !peers.send(peer, queue, service, Batch { bytes, after }) {
                let _lost = waiting.lock().remove(&id);
            }
            if method == APPEND_ENTRIES {
                peers.disk.start_sync();
            }
        })
    }

    /// Returns false if the message is lost. Raft's messages are few and urgent, so they leave at once if they
    /// can. Those of the clerks are many, and travel in batches.
    fn send(&self, peer: usize, queue: &Queue, service: &str, message: Batch) -> bool {
        let may_leave = service == RAFT && !self.is_cut(peer) && self.disk.has_synced(message.after);
        if may_leave { queue.send(message.bytes) } else { queue.push(message) }
    }

    /// Sends our calls to a server, and connects again whenever the connection ends.
    fn keep_connected(self: &Arc<Self>, peer: usize, link: &Arc<Link>) {
        let Peer { address, calls, .. } = &self.peers[peer];
        let (mut reported, mut reached) = (String::new(), Instant::now());
        let (me, other) = (self.number(self.me), self.number(peer));
        loop {
            let complaint = match self.call(peer, link) {
                Ok(()) => {
                    reached = Instant::now();
                    reported.clear();
                    None
                }
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Some(format!(
                    "warning: server {me} cannot work with server {other} at {address}: {error}"
                )),
                Err(error) => (self.reports_silence && reached.elapsed() > REPORT_AFTER).then(|| {
                    format!("note: cannot reach server {other} at {address}, and will keep trying: {error}")
                }),
            };
            // Both links fail alike, so one of them reports it.
            if let Some(complaint) =
                complaint.filter(|complaint| *complaint != reported && Arc::ptr_eq(link, calls))
            {
                labchannel::complain!("{complaint}");
                reported = complaint;
            }
            thread::sleep(RECONNECT_PAUSE);
            // There is no connection, so all calls fail.
            let failed = {
                let mut waiting = link.waiting.lock();
                link.queue.clear();
                std::mem::take(&mut *waiting)
            };
            failed.into_values().for_each(|(forwarded, _)| forwarded.call.answer(Err(RpcError::Stopped)));
        }
    }

    /// Connects, and sends calls until the connection ends. Returns an error if there was no connection.
    fn call(self: &Arc<Self>, peer: usize, link: &Arc<Link>) -> io::Result<()> {
        if self.is_cut(peer) {
            return Ok(());
        }
        let ends = Ends { from: self.number(self.me), to: self.number(peer), servers: self.peers.len() };
        let (mut sender, mut receiver) = channel::connect(&self.peers[peer].address, &self.secret, ends)?;
        sender.send(&encode(&Hello::Journals(self.disk.journals())))?;
        self.compare_journals(peer, &receive_journals(&mut receiver)?)?;
        let (peers, its_link) = (Arc::clone(self), Arc::clone(link));
        let replies = spawn("replies", move || {
            its_link.is_connected.store(true, Ordering::Relaxed);
            peers.receive_replies(&its_link, receiver);
            its_link.is_connected.store(false, Ordering::Relaxed);
        })?;
        self.send_all(peer, sender, &link.queue);
        // A panic ends the process.
        let _ = replies.join();
        Ok(())
    }

    /// Checks that this server and `peer` remember the same journal for every server, or that one of them knows a
    /// later generation. Returns the peer's own. Ends this server if its journal is the wrong one.
    fn compare_journals(&self, peer: usize, theirs: &[Label]) -> io::Result<Label> {
        if peer >= self.servers() {
            // The servers of that cluster check each other.
            return Ok(Label::default());
        }
        let (me, ours) = (self.me, self.disk.journals());
        if theirs.len() != ours.len() {
            return Err(channel::refused("it has another number of servers"));
        }
        let (are_we_known, is_familiar) = (ours[me].continues(theirs[me]), theirs[peer].matches(ours[peer]));
        self.peers[peer].is_foreign.store(!are_we_known && !is_familiar, Ordering::Relaxed);
        let foreign = self.peers.iter().filter(|peer| peer.is_foreign.load(Ordering::Relaxed)).count();
        if !are_we_known && (is_familiar || foreign > self.servers() / 2) {
            let (why, advice) = if theirs[me].generation > ours[me].generation {
                ("the server has been replaced", USE_SUCCESSOR)
            } else {
                ("this one is new, or one of the two is from another cluster", SAFE_REPAIR)
            };
            let (peer, me) = (self.number(peer), self.number(me));
            fail(format_args!("server {peer} remembers another journal for server {me}: {why}. {advice}"));
        }
        if !are_we_known || !theirs[peer].continues(ours[peer]) {
            return Err(channel::refused("its journal was deleted or replaced, or is from another cluster"));
        }
        let differ = |(ours, theirs): (&Label, &Label)| !ours.continues(*theirs) && !theirs.continues(*ours);
        if let Some(third) = ours.iter().zip(theirs).position(differ) {
            let third = self.number(third);
            return Err(channel::refused(format_args!(
                "the two have worked with different journals of server {third}, so each may have acknowledged writes \
                 that the other lacks. See \"Replace a journal\" in real/labserve/README.md"
            )));
        }
        self.disk.record_journals(theirs);
        Ok(theirs[peer])
    }

    fn receive_replies(&self, link: &Link, mut receiver: Receiver) {
        while let Ok(messages) = receiver.receive() {
            for message in LIMITS.decode_stream(&messages) {
                let (id, reply) = match message {
                    Ok(Message::Reply { id, reply }) => (id, reply),
                    Ok(Message::TooLarge { id }) => {
                        let call = link.waiting.lock().remove(&id);
                        call.into_iter().for_each(|(call, _)| call.refuse());
                        continue;
                    }
                    _ => return,
                };
                let call = link.waiting.lock().remove(&id);
                if let Some((ForwardedCall { call, .. }, written)) = call {
                    if call.method().method == APPEND_ENTRIES {
                        // Raft may commit on this answer, and its heartbeats would then wait for the disk.
                        if self.disk.slow_sync().is_some() {
                            self.disk.wait_for(written, DISK_PATIENCE);
                        }
                        self.answered.fetch_max(written, Ordering::Release);
                    }
                    call.answer(reply.map(ByteBuf::into_vec).ok_or(RpcError::Lost));
                }
            }
        }
    }

    /// Sends queued messages until the connection ends. An empty batch shows that this side is alive.
    fn send_all(&self, peer: usize, mut sender: Sender, queue: &Queue) {
        loop {
            let batch;
            (batch, sender) = queue.pop(sender);
            while !self.disk.wait_for(batch.after, IDLE) {
                if self.is_cut(peer) || sender.send(&[]).is_err() {
                    return;
                }
            }
            if self.is_cut(peer) || sender.send(&batch.bytes).is_err() {
                return;
            }
        }
    }

    /// Starts to execute the calls of the other servers that connect.
    pub(crate) fn serve(
        self: &Arc<Self>,
        listener: TcpListener,
        server: Arc<Execute>,
        reception: Arc<Reception>,
    ) -> io::Result<()> {
        let listener = Listener::new(listener, self.secret.clone(), self.number(self.me), self.peers.len())?;
        let peers = Arc::clone(self);
        let mut connections: HashMap<usize, VecDeque<TcpStream>> = HashMap::new();
        // After any failure here, the peer connects again.
        let serve = move |from, stream: TcpStream, keys| {
            let from = peers.position(from);
            let open = connections.entry(from).or_default();
            open.extend(stream.try_clone());
            if open.len() > MAX_CONNECTIONS {
                let _ = open.pop_front().map(|oldest| oldest.shutdown(Shutdown::Both));
            }
            let (peers, server, reception) =
                (Arc::clone(&peers), Arc::clone(&server), Arc::clone(&reception));
            let _ = spawn("peer", move || drop(peers.execute(from, stream, keys, &*server, &*reception)));
        };
        spawn("listener", move || listener.run(serve)).map(drop)
    }

    fn execute(
        self: &Arc<Self>,
        from: usize,
        stream: TcpStream,
        keys: Keys,
        server: &Execute,
        reception: &Reception,
    ) -> io::Result<()> {
        let (mut sender, mut receiver) = channel::accepted(stream, keys)?;
        if self.is_cut(from) {
            return Ok(());
        }
        sender.send(&encode(&Hello::Journals(self.disk.journals())))?;
        let label = match decode(&receiver.receive()?)? {
            Hello::Journals(theirs) => self.compare_journals(from, &theirs)?,
            Hello::Newcomer(request) => return sender.send(&reception(from, &request)?),
        };
        let replies = Queue::default();
        let (peers, queue) = (Arc::clone(self), replies.clone());
        spawn("answers", move || peers.send_all(from, sender, &queue))?;
        loop {
            let messages = receiver.receive()?;
            // A process that still runs after its replacement learns of it when it connects again.
            if self.is_cut(from) || from < self.servers() && self.disk.knows_successor(from, label) {
                return Ok(());
            }
            for message in LIMITS.decode_stream(&messages) {
                let Ok(Message::Call { id, to, service, method, args }) = message else { return Ok(()) };
                if to.is_some_and(|to| to != self.id) {
                    replies.push(Batch { bytes: encode(&Message::Reply { id, reply: None }), after: 0 });
                    continue;
                }
                let (replies, peers) = (replies.clone(), Arc::clone(self));
                let kind = if service == RAFT { RAFT } else { "" };
                let respond = move |reply: labrpc::Result<Vec<u8>>| {
                    let after = if kind == RAFT { peers.disk.written() } else { peers.committed() };
                    if kind == RAFT {
                        peers.disk.try_sync();
                    }
                    let message = match reply {
                        _ if peers.lab.is_sharded() && is_too_large(&reply) => Message::TooLarge { id },
                        reply => Message::Reply { id, reply: reply.ok().map(ByteBuf::from) },
                    };
                    let send =
                        |message| peers.send(from, &replies, kind, Batch { bytes: encode(&message), after });
                    if !send(message) {
                        send(Message::Reply { id, reply: None });
                    }
                };
                server(&service, &method, args.into_owned().into_vec(), Box::new(respond));
            }
        }
    }
}

/// Whether server `to` of this cluster answers at `address`.
pub(crate) fn answers(address: &str, secret: &Secret, to: usize, servers: usize) -> bool {
    // A server accepts no greeting from its own position.
    channel::connect(address, secret, Ends { from: (to + 1) % servers, to, servers }).is_ok()
}

/// Sends the request of a newcomer to one server. Returns the journals that this server remembers, and its answer.
pub(crate) fn ask(
    address: &str,
    secret: &Secret,
    ends: Ends,
    request: Vec<u8>,
) -> io::Result<(Vec<Label>, Vec<u8>)> {
    let (mut sender, mut receiver) = channel::connect(address, secret, ends)?;
    sender.send(&encode(&Hello::Newcomer(request.into())))?;
    Ok((receive_journals(&mut receiver)?, receiver.receive()?))
}

fn receive_journals(receiver: &mut Receiver) -> io::Result<Vec<Label>> {
    match decode(&receiver.receive()?)? {
        Hello::Journals(journals) => Ok(journals),
        Hello::Newcomer(_) => Err(io::ErrorKind::InvalidData.into()),
    }
}

pub(crate) fn encode(message: &impl Serialize) -> Vec<u8> {
    LIMITS.encode(message).expect("labrpc limits the length of messages")
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    LIMITS.decode(bytes).map_err(io::Error::other)
}
