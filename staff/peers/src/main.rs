//! Measures the commands committed and applied per second by the labs' Raft, `openraft` and `raft-rs` in one
//! run.
//!
//! Each implementation runs a cluster of three peers in this process, without a disk. Commands have 64 bytes,
//! and messages are encoded as in production. The clients are the same for all: tasks on one thread. The
//! implementations take turns, and the table shows the median of each. The number in brackets is the
//! throughput of the labs' Raft divided by that of the implementation.
//!
//! Run it with `make bench WHAT=peers`, or here with `cargo run --release -- [seconds per round]`.
#![forbid(unsafe_code)]

mod cluster;
mod ours;
mod with_openraft;
mod with_raft_rs;

use std::time::{Duration, Instant};

use futures::executor::LocalPool;
use futures::future::join_all;
use futures::stream::{FuturesOrdered, StreamExt};

use crate::cluster::Cluster;

const COMMAND_BYTES: usize = 64;
const ROUNDS: usize = 5;

/// The clients of a cluster.
enum Load {
    /// This number of clients. Each waits for its command before it sends the next.
    Waiting(usize),
    /// One client with this number of unfinished commands at a time.
    Streaming(usize),
}

const LOADS: [(&str, Load); 4] = [
    ("1 client", Load::Waiting(1)),
    ("16 clients", Load::Waiting(16)),
    ("256 clients", Load::Waiting(256)),
    ("1 with 256 under way", Load::Streaming(256)),
];

impl Load {
    /// Measures the commands applied per second.
    fn run(&self, cluster: &dyn Cluster, round: Duration) -> f64 {
        let start = Instant::now();
        let end = start + round;
        let write = || cluster.write(vec![b'x'; COMMAND_BYTES]);
        let waiting = async || {
            let mut count = 0_u64;
            while Instant::now() < end {
                write().await;
                count += 1;
            }
            count
        };
        let streaming = async |under_way: usize| {
            let mut commands: FuturesOrdered<_> = (0..under_way).map(|_| write()).collect();
            let mut count = 0_u64;
            while commands.next().await.is_some() {
                count += 1;
                if Instant::now() < end {
                    commands.push_back(write());
                }
            }
            count
        };
        let count: u64 = LocalPool::new().run_until(async {
            match self {
                Load::Waiting(clients) => join_all((0..*clients).map(|_| waiting())).await.iter().sum(),
                Load::Streaming(under_way) => streaming(*under_way).await,
            }
        });
        count as f64 / start.elapsed().as_secs_f64()
    }
}

type Start = fn() -> Box<dyn Cluster>;

const CLUSTERS: [(&str, Start); 4] = [
    ("labs", || Box::new(ours::Ours::start())),
    ("openraft", || Box::new(with_openraft::OpenRaft::start())),
    ("raft-rs", || Box::new(with_raft_rs::RaftRs::<with_raft_rs::Protobuf>::start())),
    ("raft-rs, nothing encoded", || Box::new(with_raft_rs::RaftRs::<with_raft_rs::AsIs>::start())),
];

fn main() {
    let seconds = std::env::args().find_map(|arg| arg.parse().ok()).unwrap_or(0.5);
    let round = Duration::from_secs_f64(seconds);
    let mut rates = CLUSTERS.map(|_| Vec::new());
    for (_, load) in &LOADS {
        let mut measured = CLUSTERS.map(|_| Vec::new());
        for turn in 0..=ROUNDS {
            for (which, (_, start)) in CLUSTERS.iter().enumerate() {
                // Each cluster runs alone on the machine, and starts with an empty log.
                let cluster = start();
                load.run(&*cluster, round / 4);
                let rate = load.run(&*cluster, round);
                if turn > 0 {
                    measured[which].push(rate);
                }
            }
        }
        for (rates, mut measured) in rates.iter_mut().zip(measured) {
            measured.sort_by(f64::total_cmp);
            rates.push(measured[ROUNDS / 2]);
        }
    }
    print!("| commands per second |");
    LOADS.iter().for_each(|(name, _)| print!(" {name} |"));
    println!("\n|---|{}", "---|".repeat(LOADS.len()));
    for ((name, _), theirs) in CLUSTERS.iter().zip(&rates) {
        print!("| {name} |");
        for (ours, theirs) in rates[0].iter().zip(theirs) {
            print!(" {theirs:.0} ({:.2}) |", ours / theirs);
        }
        println!();
    }
}
