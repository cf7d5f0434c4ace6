//! Commands committed and applied per second, with three peers in one process, in real time, and commands of
//! 64 bytes. The network has no latency, but encodes its messages. Each figure is one JSON line.
//!
//! `clients` is the number of clients, and `in_flight` the number of commands that each has under way.
//! `vs_ring` is the ratio to a ring of threads that pass on a token through condition variables, measured in
//! the same run. A lap of the ring has as many hand-overs as a command needs from a client and back to it:
//! client, replicator, follower, reply, applier, service, client.
//!
//! `cargo bench -p raft -- [seconds per round]`
#![forbid(unsafe_code)]

// Cargo has no dependencies for benchmarks alone: `cargo test 2B` would build the crate too.
#[allow(dead_code, unreachable_pub)]
#[path = "../../../harness/labbench/src/lib.rs"]
mod labbench;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, unbounded};
use futures::channel::oneshot;
use futures::executor::LocalPool;
use futures::future::join_all;
use labbench::{Rate, rate};
use labrpc::{Network, NetworkOptions, Server, Spawn, Threads};
use parking_lot::{Condvar, Mutex};
use raft::{ApplyMsg, Persister, Raft, RaftClient, RaftService};

const PEERS: usize = 3;
const COMMAND_BYTES: usize = 64;
const HAND_OVERS: usize = 6;
/// Commands between two snapshots of a service. Snapshots keep the logs short, as in real use.
const SNAPSHOT_INTERVAL: u64 = 20_000;

/// A running cluster with a known leader. It ends when dropped.
struct Cluster {
    network: Network,
    rafts: Vec<Raft>,
    leader: usize,
    clients: Arc<Clients>,
}

/// The clients, as the leader's service sees them. The service tells them what it has applied.
#[derive(Default)]
struct Clients {
    /// Number of applied commands, for the client that blocks.
    applied: Mutex<u64>,
    grown: Condvar,
    /// Clients that wait as tasks, in the order of their commands in the log.
    tasks: Mutex<VecDeque<oneshot::Sender<()>>>,
}

impl Clients {
    fn answer_one(&self) {
        *self.applied.lock() += 1;
        self.grown.notify_one();
        if let Some(task) = self.tasks.lock().pop_front() {
            let _ = task.send(());
        }
    }

    /// Blocks until more than `known` commands are applied, and returns their number.
    fn more_than(&self, known: u64) -> u64 {
        let mut applied = self.applied.lock();
        self.grown.wait_while(&mut applied, |applied| *applied <= known);
        *applied
    }
}

impl Cluster {
    fn start() -> Cluster {
        let network =
            Network::new(NetworkOptions { latency: Duration::ZERO..=Duration::ZERO, ..Default::default() });
        let nodes: Vec<Arc<dyn Spawn>> = (0..PEERS).map(|_| Arc::new(Threads) as Arc<dyn Spawn>).collect();
        let (mut rafts, mut services) = (Vec::new(), Vec::new());
        for (me, node) in nodes.iter().enumerate() {
            let peers = (0..PEERS).map(|to| {
                let client = network.client(&me.to_string(), &to.to_string(), node.clone());
                network.enable(&client, true);
                RaftClient::new(client)
            });
            let (apply, messages) = unbounded();
            let raft = Raft::new(peers.collect(), me, Persister::new(), apply);
            let mut server = Server::new(&me.to_string(), node.clone());
            server.add(raft.clone().into_service());
            network.add_server(server);
            services.push(messages);
            rafts.push(raft);
        }
        let leader = loop {
            std::thread::sleep(Duration::from_millis(20));
            if let Some(leader) = rafts.iter().position(|raft| raft.state().is_leader) {
                break leader;
            }
        };
        let clients = Arc::new(Clients::default());
        for (me, messages) in services.into_iter().enumerate() {
            let (raft, clients) = (rafts[me].clone(), (me == leader).then(|| clients.clone()));
            std::thread::spawn(move || serve(&raft, &messages, clients.as_deref()));
        }
        Cluster { network, rafts, leader, clients }
    }

    fn propose(&self) {
        self.rafts[self.leader].start(vec![b'x'; COMMAND_BYTES]).expect("nothing disturbs the leader");
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for (me, raft) in self.rafts.iter().enumerate() {
            self.network.delete_server(&me.to_string());
            raft.kill();
        }
    }
}

/// The service of one peer. It takes the applied commands, and makes a snapshot now and then.
fn serve(raft: &Raft, messages: &Receiver<ApplyMsg>, clients: Option<&Clients>) {
    for message in messages {
        let ApplyMsg::Command { index, .. } = message else { continue };
        if let Some(clients) = clients {
            clients.answer_one();
        }
        if index % SNAPSHOT_INTERVAL == 0 {
            raft.snapshot(index, Vec::new());
        }
    }
}

/// Runs one client with up to `in_flight` commands under way until `end`. Returns the number of applied
/// commands.
fn one_client(cluster: &Cluster, in_flight: u64, end: Instant) -> u64 {
    let start = *cluster.clients.applied.lock();
    let (mut applied, mut proposed) = (start, start);
    loop {
        let room = if Instant::now() < end { applied + in_flight } else { applied };
        while proposed < room {
            cluster.propose();
            proposed += 1;
        }
        if applied == proposed {
            return applied - start;
        }
        applied = cluster.clients.more_than(applied);
    }
}

/// Runs many clients, each of which waits for its command. They are tasks on one thread, as in an
/// asynchronous server. Returns the number of applied commands.
fn many_clients(cluster: &Cluster, clients: usize, end: Instant) -> u64 {
    let client = || async {
        let mut count = 0;
        while Instant::now() < end {
            let (done, answer) = oneshot::channel();
            cluster.clients.tasks.lock().push_back(done);
            cluster.propose();
            answer.await.expect("the service runs");
            count += 1;
        }
        count
    };
    LocalPool::new().run_until(join_all((0..clients).map(|_| client()))).iter().sum()
}

/// One place in a ring of threads, at which the token arrives.
#[derive(Default)]
struct Seat {
    token: Mutex<Option<Token>>,
    arrived: Condvar,
}

#[derive(Clone, Copy, PartialEq)]
enum Token {
    Pass,
    /// The time is over: pass the token on and end.
    Leave,
}

impl Seat {
    fn give(&self, token: Token) {
        *self.token.lock() = Some(token);
        self.arrived.notify_one();
    }

    fn take(&self) -> Token {
        let mut token = self.token.lock();
        self.arrived.wait_while(&mut token, |token| token.is_none());
        token.take().expect("waited for")
    }
}

/// Passes a token around a ring of threads, which is the least that a chain of hand-overs can cost. Returns
/// the laps.
fn ring(threads: usize, end: Instant) -> u64 {
    let seats: Vec<Seat> = (0..threads).map(|_| Seat::default()).collect();
    std::thread::scope(|scope| {
        for pair in seats.windows(2) {
            scope.spawn(|| {
                while pair[0].take() == Token::Pass {
                    pair[1].give(Token::Pass);
                }
                pair[1].give(Token::Leave);
            });
        }
        // This thread is the last of the ring, and counts the laps.
        let mut laps = 0;
        while Instant::now() < end {
            seats[0].give(Token::Pass);
            seats[threads - 1].take();
            laps += 1;
        }
        seats[0].give(Token::Leave);
        laps
    })
}

fn report(clients: usize, in_flight: u64, rate: &Rate, ring: Option<&Rate>) {
    let ring = ring
        .map(|ring| format!(r#","vs_ring":{:.2}"#, rate.per_second / ring.per_second))
        .unwrap_or_default();
    println!(
        "{{\"bench\":\"raft_commits\",\"clients\":{clients},\"in_flight\":{in_flight},\"per_second\":{:.0},\
         \"cpu_us\":{:.1}{ring}}}",
        rate.per_second, rate.cpu_us
    );
}

fn main() {
    let round = std::env::args().find_map(|arg| arg.parse().ok()).unwrap_or(0.5);
    let round = Duration::from_secs_f64(round);
    let ring = rate(round, |end| ring(HAND_OVERS, end));
    println!(
        r#"{{"bench":"ring","hand_overs":{HAND_OVERS},"laps_per_second":{:.0},"cpu_us":{:.1}}}"#,
        ring.per_second, ring.cpu_us
    );
    let cluster = Cluster::start();
    report(1, 1, &rate(round, |end| one_client(&cluster, 1, end)), Some(&ring));
    for clients in [16, 256] {
        let cluster = Cluster::start();
        report(clients, 1, &rate(round, |end| many_clients(&cluster, clients, end)), None);
    }
    let cluster = Cluster::start();
    report(1, 256, &rate(round, |end| one_client(&cluster, 256, end)), None);
}
