//! The labs' Raft: [`Ours`].

use std::collections::VecDeque;
use std::future::ready;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crossbeam_channel::{Receiver, unbounded};
use futures::channel::oneshot;
use futures::future::{BoxFuture, FutureExt};
use labrpc::{Network, NetworkOptions, Server, Service, Spawn, Threads};
use raft::{ApplyMsg, Persister, Raft, RaftClient, RaftService};

use crate::cluster::{Cluster, PEERS, SNAPSHOT_INTERVAL};

pub(crate) struct Ours {
    network: Network,
    rafts: Vec<Raft>,
    leader: usize,
    /// The clients that wait for a command, in the order of the log.
    waiting: Arc<Waiting>,
}

type Waiting = Mutex<VecDeque<oneshot::Sender<()>>>;

/// How long threads that wait for a reply keep looking for one before they sleep. The threads of the other
/// implementations also look for work first.
const LINGER: Duration = Duration::from_micros(50);

/// The handlers of a peer. The thread that delivers a message runs them, as in the other implementations,
/// because they never block.
fn service(raft: &Raft) -> Service {
    let [asked, given, lagging] = [(); 3].map(|()| raft.clone());
    Service::new("raft")
        .asynchronous("request_vote", move |args| ready(asked.request_vote(args)))
        .asynchronous("append_entries", move |args| ready(given.append_entries(args)))
        .asynchronous("install_snapshot", move |args| ready(lagging.install_snapshot(args)))
}

impl Ours {
    pub(crate) fn start() -> Ours {
        let latency = Duration::ZERO..=Duration::ZERO;
        let network = Network::new(NetworkOptions { latency, linger: LINGER, ..Default::default() });
        let nodes: Vec<Arc<dyn Spawn>> = (0..PEERS).map(|_| Arc::new(Threads) as _).collect();
        let (mut rafts, mut applied) = (Vec::new(), Vec::new());
        for (me, node) in nodes.iter().enumerate() {
            let peers = (0..PEERS).map(|to| {
                let client = network.client(&me.to_string(), &to.to_string(), node.clone());
                network.enable(&client, true);
                RaftClient::new(client)
            });
            let (apply, messages) = unbounded();
            let raft = Raft::new(peers.collect(), me, Persister::new(), apply);
            let mut server = Server::new(&me.to_string(), node.clone());
            server.add(service(&raft));
            network.add_server(server);
            rafts.push(raft);
            applied.push(messages);
        }
        let leader = loop {
            std::thread::sleep(Duration::from_millis(20));
            if let Some(leader) = rafts.iter().position(|raft| raft.state().is_leader) {
                break leader;
            }
        };
        let waiting = Arc::new(Waiting::default());
        for (me, messages) in applied.into_iter().enumerate() {
            let (raft, waiting) = (rafts[me].clone(), (me == leader).then(|| waiting.clone()));
            std::thread::spawn(move || serve(&raft, &messages, waiting.as_deref()));
        }
        Ours { network, rafts, leader, waiting }
    }
}

fn serve(raft: &Raft, messages: &Receiver<ApplyMsg>, waiting: Option<&Waiting>) {
    for message in messages {
        let ApplyMsg::Command { index, .. } = message else { continue };
        if let Some(client) = waiting.and_then(|waiting| waiting.lock().unwrap().pop_front()) {
            let _ = client.send(());
        }
        if index % SNAPSHOT_INTERVAL == 0 {
            raft.snapshot(index, Vec::new());
        }
    }
}

impl Cluster for Ours {
    fn write(&self, command: Vec<u8>) -> BoxFuture<'static, ()> {
        let (done, applied) = oneshot::channel();
        self.waiting.lock().unwrap().push_back(done);
        self.rafts[self.leader].start(command).expect("nothing disturbs the leader");
        applied.map(|applied| applied.expect("the service runs")).boxed()
    }
}

impl Drop for Ours {
    fn drop(&mut self) {
        for (me, raft) in self.rafts.iter().enumerate() {
            self.network.delete_server(&me.to_string());
            raft.kill();
        }
    }
}
