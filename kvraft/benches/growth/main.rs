//! Shows how time and memory grow with size, as a table. Each operation that takes longer with use is
//! measured at 1, 10 and 100 times its usual size. Nothing should grow faster than its work: a commit should
//! take the same time with any log, and a restart should grow no faster than the log.
//!
//! Each figure comes from a process of its own, so that it includes no other memory. Run it with
//! `make bench WHAT=growth`.
#![forbid(unsafe_code)]

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, unbounded};
use kvraft::{Persister, RaftClient};
use labrpc::{Network, NetworkOptions, Server, Spawn, Threads};
use linearizability::models::KvStore;
use linearizability::read::{Parsed, parse};
use linearizability::{Options, Verdict, check};
use raft::{ApplyMsg, Raft, RaftService};

const COMMAND_BYTES: usize = 64;
/// Number of commands under way at a time.
const IN_FLIGHT: usize = 64;
/// How long we wait for a command to be applied, before we assume that the leader was replaced.
const PATIENCE: Duration = Duration::from_secs(5);

/// A measurement: its name, the sizes, and a function that returns the time for a size.
struct Case(&'static str, [usize; 3], fn(usize) -> Duration);

const CASES: [Case; 6] = [
    Case("a commit, by entries in the log", [1_000, 10_000, 100_000], commit_in_a_log),
    Case("a commit, by number of servers", [3, 30, 99], commit_by_servers),
    Case("a restart, by entries in the log", [1_000, 10_000, 100_000], restart),
    Case("a snapshot, by size in KiB", [10, 100, 1_000], snapshot),
    Case("the check, by number of operations", [1_000, 10_000, 100_000], check_history),
    Case("the page, by number of events", [1_000, 10_000, 100_000], page),
];

fn main() {
    // `cargo bench` adds --bench.
    let args: Vec<String> = std::env::args().skip(1).filter(|arg| arg != "--bench").collect();
    if let [case, size] = &args[..] {
        let Case(_, _, measure) = CASES[case.parse::<usize>().expect("the number of a case")];
        let time = measure(size.parse().expect("a size"));
        return println!("{} | {}", show(time), peak_memory());
    }
    println!("| what | size | time | memory |\n|---|---|---|---|");
    for (number, Case(name, sizes, _)) in CASES.iter().enumerate() {
        for size in sizes {
            let me = std::env::current_exe().expect("this program");
            let output =
                std::process::Command::new(me).args([number, *size].map(|it| it.to_string())).output();
            let output = output.expect("this program runs again");
            assert!(output.status.success(), "{name}, {size}: {}", String::from_utf8_lossy(&output.stderr));
            println!("| {name} | {size} | {} |", String::from_utf8_lossy(&output.stdout).trim());
        }
    }
}

fn show(time: Duration) -> String {
    let us = time.as_secs_f64() * 1e6;
    if us < 1000.0 { format!("{us:.1} µs") } else { format!("{:.1} ms", us / 1000.0) }
}

/// Peak memory of this process, or `?` if the system does not report it.
fn peak_memory() -> String {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let kb = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
    kb.and_then(|kb| kb.parse::<u64>().ok()).map_or("?".to_owned(), |kb| format!("{} MB", kb / 1024))
}

/// Connected peers, and the messages that the leader applies. The peers end when this is dropped.
struct Cluster {
    leader: usize,
    rafts: Vec<Raft>,
    disks: Vec<Persister>,
    applied: Receiver<ApplyMsg>,
    _network: Network,
}

impl Cluster {
    fn start(servers: usize) -> Cluster {
        let network =
            Network::new(NetworkOptions { latency: Duration::ZERO..=Duration::ZERO, ..Default::default() });
        let disks: Vec<Persister> = (0..servers).map(|_| Persister::new()).collect();
        let (mut rafts, mut services) = (Vec::new(), Vec::new());
        for (me, disk) in disks.iter().enumerate() {
            let node: Arc<dyn Spawn> = Arc::new(Threads);
            let peers = (0..servers).map(|to| {
                let client = network.client(&me.to_string(), &to.to_string(), node.clone());
                network.enable(&client, true);
                RaftClient::new(client)
            });
            let (apply, messages) = unbounded();
            let raft = Raft::new(peers.collect(), me, disk.clone(), apply);
            let mut server = Server::new(&me.to_string(), node.clone());
            server.add(raft.clone().into_service());
            network.add_server(server);
            rafts.push(raft);
            services.push(messages);
        }
        let leader = loop {
            thread::sleep(Duration::from_millis(50));
            if let Some(leader) = rafts.iter().position(|raft| raft.state().is_leader) {
                break leader;
            }
        };
        let applied = services.swap_remove(leader);
        for messages in services {
            thread::spawn(move || messages.iter().for_each(drop));
        }
        Cluster { leader, rafts, disks, applied, _network: network }
    }

    /// Commits and applies this number of commands, and returns the time for each. Returns `None` if another
    /// server leads meanwhile.
    fn commit(&self, count: usize) -> Option<Duration> {
        let propose = || self.rafts[self.leader].start(vec![b'x'; COMMAND_BYTES]).ok();
        let start = Instant::now();
        for _ in 0..count.min(IN_FLIGHT) {
            propose()?;
        }
        for done in 1..=count {
            self.applied.recv_timeout(PATIENCE).ok()?;
            if done + IN_FLIGHT <= count {
                propose()?;
            }
        }
        Some(start.elapsed() / count as u32)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.rafts.iter().for_each(Raft::kill);
    }
}

/// Starts a cluster with this number of entries in its log. Many servers on few processors may elect a new
/// leader meanwhile. Then it starts another cluster.
fn with_log(servers: usize, entries: usize) -> Cluster {
    loop {
        let cluster = Cluster::start(servers);
        if cluster.commit(entries).is_some() {
            return cluster;
        }
    }
}

fn commit_in_a_log(entries: usize) -> Duration {
    with_log(3, entries).commit(5_000).expect("nothing disturbs the leader")
}

fn commit_by_servers(servers: usize) -> Duration {
    loop {
        if let Some(time) = with_log(servers, 500).commit(2_000) {
            return time;
        }
    }
}

fn restart(entries: usize) -> Duration {
    let cluster = with_log(3, entries);
    let disk = cluster.disks[cluster.leader].fork();
    let network = Network::new(NetworkOptions::default());
    let node: Arc<dyn Spawn> = Arc::new(Threads);
    let peers =
        (0..3).map(|to| RaftClient::new(network.client("0", &to.to_string(), node.clone()))).collect();
    let start = Instant::now();
    let raft = Raft::new(peers, 0, disk, unbounded().0);
    assert!(raft.state().term > 0, "it remembers");
    start.elapsed()
}

fn snapshot(kib: usize) -> Duration {
    let cluster = with_log(1, 1_000);
    let start = Instant::now();
    cluster.rafts[0].snapshot(1_000, vec![1; kib << 10]);
    while cluster.disks[0].snapshot_size() == 0 {
        thread::yield_now();
    }
    start.elapsed()
}

/// The history has ten clients at a time on each of a hundred keys.
fn check_history(operations: usize) -> Duration {
    let mut text = String::new();
    for number in 0..operations {
        let (client, call) = (number % 10, number * 10);
        let (key, turn) = (number / 10 % 100, number % 10);
        let latest = (number / 10 * 10).max(number.saturating_sub(1) / 2 * 2);
        let line =
            if turn % 2 == 0 { format!("put\t{key}\t{number}\t") } else { format!("get\t{key}\t\t{latest}") };
        text.push_str(&format!("{client}\t{call}\t{}\t{line}\n", call + 95));
    }
    let Ok(Parsed::Kv(history)) = parse(text.as_bytes()) else { panic!("a key/value history") };
    let start = Instant::now();
    let verdict = check(&KvStore, &history, &Options::default());
    let time = start.elapsed();
    assert!(matches!(verdict, Verdict::Linearizable(_)), "{verdict:?}");
    time
}

/// The events are those of one run, repeated.
fn page(events: usize) -> Duration {
    let log = include_str!("../../../docs/runs/rejoin_2B.ndjson");
    let log: String = log.lines().cycle().take(events).flat_map(|line| [line, "\n"]).collect();
    let start = Instant::now();
    assert!(labtest::timeline_page("growth", &log).len() > events);
    start.elapsed()
}
