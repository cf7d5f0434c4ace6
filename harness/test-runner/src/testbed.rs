//! [`BaseTestbed`]: what the test beds of Raft and of the services have in common.

use std::fmt::Display;
use std::ops::{Deref, Range, RangeInclusive};
use std::sync::Arc;
use std::time::Duration;

use labrpc::{Faults, Network, NetworkOptions};
use parking_lot::{Mutex, MutexGuard};
use rand::RngExt;
use rand::rngs::StdRng;

use crate::{Cluster, Node, Run, is_simulated, observe, rules};

/// Time in which a cluster should elect a leader. It is enough for several elections.
pub const ELECTION: Duration = Duration::from_secs(1);

/// The topic under which the test beds log their notes. Users filter by it in `LAB_LOG`.
pub const TOPIC: &str = "suite::config";

/// The behaviour of the network.
///
/// In Raft's tests, a message takes about 1 ms, and an RPC to an unreachable server takes up to 7 s to fail. In the
/// tests of a service, a message takes 1 to 10 ms, and such an RPC fails within 0.1 s.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Net {
    /// No message is lost.
    Reliable,
    /// As `Reliable`, and a message takes about 1 ms for a service too. For tests that measure time or play one
    /// schedule.
    Near,
    /// Requests arrive up to 26 ms late, and a tenth of all requests and replies is lost.
    Unreliable,
    /// As `Unreliable`, and two thirds of the replies arrive 0.2 to 2.2 s late.
    Reordering,
    /// As `Unreliable`, and a tenth of the requests arrives twice, and a tenth 0.2 to 2.2 s late.
    Overtaking,
}

impl Net {
    /// The random faults of this network.
    pub fn faults(self) -> Faults {
        match self {
            Net::Reliable | Net::Near => Faults::reliable(),
            Net::Unreliable => Faults::unreliable(),
            Net::Reordering => Faults { long_reordering: true, ..Faults::unreliable() },
            Net::Overtaking => Faults { duplicate: 0.1, long_request_delay: 0.1, ..Faults::unreliable() },
        }
    }
}

/// Makes the network for a cluster of servers `N`.
pub fn new_network<N: Node>(run: &Run, latency: RangeInclusive<Duration>, faults: Faults) -> Network {
    let clock = Cluster::<N>::clock();
    let network =
        Network::new(NetworkOptions { seed: run.seed(), clock, latency, ..NetworkOptions::default() });
    network.set_faults(faults);
    network
}

/// The cluster of a test, with the test's random numbers and notes. Clones refer to the same ones.
#[derive(Clone)]
pub struct BaseTestbed<N> {
    run: Run,
    cluster: Cluster<N>,
    shared: Arc<Shared>,
}

struct Shared {
    random: Mutex<StdRng>,
    /// Only observers lock this field.
    note_takers: Mutex<Vec<NoteTaker>>,
}

type NoteTaker = Box<dyn Fn(&str) + Send>;

/// Tests use the run directly for their phases, checks and time.
impl<N> Deref for BaseTestbed<N> {
    type Target = Run;

    fn deref(&self) -> &Run {
        &self.run
    }
}

impl<N: Node> BaseTestbed<N> {
    /// Starts no server, and connects none.
    pub fn new(run: &Run, cluster: Cluster<N>) -> BaseTestbed<N> {
        let shared = Shared { random: Mutex::new(run.rng("test")), note_takers: Mutex::default() };
        BaseTestbed { run: run.clone(), cluster, shared: Arc::new(shared) }
    }

    /// The underlying cluster. Unlike a test bed's functions, its functions record no [notes](BaseTestbed::note).
    pub fn cluster(&self) -> &Cluster<N> {
        &self.cluster
    }

    /// The network of the servers and their clients.
    pub fn network(&self) -> &Network {
        self.cluster.network()
    }

    /// Number of servers.
    pub fn servers(&self) -> usize {
        self.cluster.servers()
    }

    /// The numbers of all servers.
    pub fn all(&self) -> Range<usize> {
        0..self.servers()
    }

    /// Locks the test's stream of random numbers.
    pub fn random(&self) -> MutexGuard<'_, StdRng> {
        self.shared.random.lock()
    }

    /// A random number from 0 to `end - 1`.
    pub fn random_below(&self, end: u64) -> u64 {
        self.random().random_range(0..end)
    }

    /// Records an event that affects servers or links, in the log and next to the history of any clerks.
    pub fn note(&self, text: impl Display) {
        self.note_under(TOPIC, &text);
    }

    /// Like [`note`](BaseTestbed::note), with another topic for the log.
    pub fn note_under(&self, topic: &'static str, text: &dyn Display) {
        log::info!(target: topic, "{text}");
        observe(|| self.shared.note_takers.lock().iter().for_each(|take| take(&text.to_string())));
    }

    /// Calls `take` with each later note, as an observer.
    pub fn on_note(&self, take: impl Fn(&str) + Send + 'static) {
        observe(|| self.shared.note_takers.lock().push(Box::new(take)));
    }

    /// Fails if a server that was killed at least 10 s ago still has threads. `message` gets a description of each such
    /// server. In real time the threads are unknown, and nothing is checked.
    #[track_caller]
    pub fn check_no_overdue_threads(&self, message: fn(&[String]) -> String) {
        if !is_simulated() {
            self.check_relaxed(&rules::KILL_ENDS, "in real time the threads of a server are not known");
        }
        let overdue = self.overdue_threads();
        self.check_under(&rules::KILL_ENDS, overdue.is_empty(), || message(&overdue));
    }
}
