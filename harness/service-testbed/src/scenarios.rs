//! The tests that a replicated store must pass whether or not its puts name a version.
//!
//! Each write here names the version of its key, and each read the version that it expects. A store without
//! versions ignores them.
//!
//! All but [`remembers_leader`] and [`never_gives_up`] are our versions of MIT's tests, so they must check no more than
//! those.

use std::ops::Deref;
use std::time::Duration;

use test_runner::{Node, Task, count, rules, servers};

use crate::kv;
use crate::limits::{AFTER_PARTITION, LATENCY, SERVER_SWITCHES, SNAPSHOT};
use crate::testbed::Testbed;
use crate::versioned;

/// A suite's cluster of servers.
pub trait ReplicatedStore: Deref<Target = Testbed<Self::Server>> {
    /// A living server.
    type Server: Node;
    /// A clerk for tests.
    type Clerk: StoreClerk;

    /// Makes a clerk that knows all servers and reaches only these.
    fn clerk_at(&self, servers: &[usize]) -> Self::Clerk;

    /// The size of Raft's state, in bytes, at which the servers make a snapshot.
    fn max_raft_state(&self) -> Option<usize>;

    /// See [`Clerks::why_unanswered`](crate::Clerks::why_unanswered).
    fn why_unanswered(&self) -> String;

    /// See [`Clerks::server_switches`](crate::Clerks::server_switches).
    fn server_switches(&self) -> u64;
}

/// The operations of a clerk for tests.
pub trait StoreClerk: Send + 'static {
    /// Writes a key that has this version.
    #[track_caller]
    fn write(&mut self, key: &str, value: &str, version: u64);

    /// Reads a key, and leaves it to the history to check the answer.
    #[track_caller]
    fn read(&mut self, key: &str);

    /// Fails unless a key has this value and version. `advice` names the likely cause of a failure.
    #[track_caller]
    fn expect(&mut self, key: &str, value: &str, version: u64, advice: Option<&str>);
}

/// This store has no versions.
impl<S: kv::Store + Send + 'static> StoreClerk for kv::TestClerk<S> {
    fn write(&mut self, key: &str, value: &str, _version: u64) {
        self.put(key, value);
    }

    fn read(&mut self, key: &str) {
        self.get(key);
    }

    fn expect(&mut self, key: &str, value: &str, _version: u64, advice: Option<&str>) {
        match advice {
            Some(advice) => self.check_by(advice, key, value),
            None => self.check(key, value),
        }
    }
}

impl StoreClerk for versioned::TestClerk {
    fn write(&mut self, key: &str, value: &str, version: u64) {
        versioned::TestClerk::write(self, key, value, version);
    }

    fn read(&mut self, key: &str) {
        self.get(key);
    }

    fn expect(&mut self, key: &str, value: &str, version: u64, advice: Option<&str>) {
        match advice {
            Some(advice) => self.check_get(key, Some((value, version)), advice),
            None => self.check(key, value, version),
        }
    }
}

/// Makes a clerk that reaches all servers.
fn clerk_of<S: ReplicatedStore>(cfg: &S) -> S::Clerk {
    cfg.clerk_at(&Vec::from_iter(cfg.all()))
}

/// Number of writes in the test of [`speed`].
pub const SPEED_WRITES: usize = 1000;

/// One clerk calls `write` for the numbers below [`SPEED_WRITES`], one after the other. On average, each must
/// take less than a third of the time between heartbeats, of which there are ten a second. Returns the clerk.
pub fn speed<S: ReplicatedStore>(cfg: &S, mut write: impl FnMut(&mut S::Clerk, usize)) -> S::Clerk {
    let mut clerk = clerk_of(cfg);
    cfg.phase("the first operation waits for a leader");
    clerk.read("x");

    cfg.phase("operations as fast as possible");
    cfg.check_latency(SPEED_WRITES, LATENCY, |number| write(&mut clerk, number));
    clerk
}

/// Without faults, a clerk that has found the leader must keep asking it. The key `"steady"` must not exist yet.
pub fn remembers_leader<S: ReplicatedStore>(cfg: &S, clerk: &mut S::Clerk) {
    const WRITES: u64 = 100;
    cfg.phase("the clerk keeps writing, and nothing fails");
    clerk.read("steady");
    let before = cfg.server_switches();
    (0..WRITES).for_each(|version| clerk.write("steady", "value", version));
    let switches = cfg.server_switches() - before;
    // A clerk may send the leader as many messages as it likes, for example to confirm an answer.
    cfg.check(cfg.is_within(SERVER_SWITCHES, switches), || {
        format!(
            "the clerk changed servers {switches} times in {WRITES} operations, although nothing failed\n\
             usual causes: a clerk that does not remember the leader"
        )
    });
}

/// A write and a read outlast a long [outage](test_runner::Cluster::outage).
pub fn never_gives_up<N: Node, C: StoreClerk>(testbed: &Testbed<N>, [mut writer, mut reader]: [C; 2]) {
    writer.write("written", "before", 0);
    reader.write("read", "before", 0);
    let tasks = testbed.cluster().outage(
        |caller, _| caller.server().is_none(),
        || {
            let write = testbed.spawn("writer", move || {
                writer.write("written", "during", 1);
                writer.expect("written", "during", 2, None);
            });
            [write, testbed.spawn("reader", move || reader.expect("read", "before", 1, None))]
        },
    );
    tasks.into_iter().for_each(Task::join);
}

/// During a partition, the majority must make progress. The minority must not, although it has the old leader.
pub fn one_partition<S: ReplicatedStore>(cfg: &S) {
    clerk_of(cfg).write("1", "13", 0);

    cfg.phase("a majority without the leader executes operations");
    let (majority, minority) = cfg.majority_without_leader();
    cfg.partition(&[&majority, &minority]);
    let mut clerk = cfg.clerk_at(&majority);
    clerk.write("1", "14", 1);
    clerk.expect("1", "14", 2, None);

    cfg.phase("the minority cannot execute operations");
    let (mut putter, mut getter) = (cfg.clerk_at(&minority), cfg.clerk_at(&minority));
    // The key will have this version when the partition ends.
    let put = cfg.spawn("put in the minority", move || putter.write("1", "15", 3));
    let get = cfg.spawn("get in the minority", move || getter.read("1"));
    cfg.sleep(Duration::from_secs(1));
    for (what, task) in [("put", &put), ("get", &get)] {
        cfg.check_under(&rules::LINEARIZABLE, !task.is_done_within(Duration::ZERO), || {
            format!(
                "a {what} has returned to a clerk that can reach only {}, a minority of {}",
                servers(&minority),
                count(cfg.servers(), "server")
            )
        });
    }
    clerk.expect("1", "14", 2, None);
    clerk.write("1", "16", 2);
    clerk.expect("1", "16", 3, None);

    cfg.phase("all servers are connected again, and the requests to the minority complete");
    cfg.connect_all();
    cfg.check_under(&rules::CLERKS_ANSWERED, cfg.finishes(&put, AFTER_PARTITION), || {
        format!(
            "the put in the minority has not returned within {AFTER_PARTITION} after all servers were \
             connected again{}",
            cfg.why_unanswered()
        )
    });
    // MIT's test sets no limit for the get.
    get.join();
    clerk = clerk_of(cfg);
    let advice = "A put in the minority that has returned must have taken effect";
    clerk.expect("1", "15", 4, Some(advice));
}

/// A server that was cut off until the log no longer has the entries it needs gets a snapshot, and then has
/// every value. For three servers.
pub fn snapshot_rpc<S: ReplicatedStore>(cfg: &S) {
    let mut clerk = clerk_of(cfg);
    clerk.write("a", "A", 0);
    clerk.expect("a", "A", 1, None);

    cfg.phase("server 2 misses more entries than the log keeps");
    cfg.partition(&[&[0, 1], &[2]]);
    let mut clerk = cfg.clerk_at(&[0, 1]);
    for i in 0..50 {
        clerk.write(&i.to_string(), &i.to_string(), 0);
    }
    cfg.sleep(Duration::from_secs(1));
    clerk.write("b", "B", 0);
    cfg.check_logs_trimmed(cfg.all(), cfg.max_raft_state());

    cfg.phase("server 2 is back, and is needed for a majority");
    cfg.partition(&[&[0, 2], &[1]]);
    let mut clerk = cfg.clerk_at(&[0, 2]);
    clerk.write("c", "C", 0);
    clerk.write("d", "D", 0);
    for (key, value) in [("a", "A"), ("b", "B"), ("1", "1"), ("49", "49")] {
        clerk.expect(key, value, 1, None);
    }

    cfg.phase("all servers are connected");
    cfg.connect_all();
    let mut clerk = clerk_of(cfg);
    clerk.write("e", "E", 0);
    for (key, value) in [("c", "C"), ("e", "E"), ("1", "1")] {
        clerk.expect(key, value, 1, None);
    }
}

/// A snapshot holds the current state, not the history: 400 writes to one key need at most 500 bytes. `state`
/// tells the student what a snapshot must contain.
pub fn snapshot_size<S: ReplicatedStore>(cfg: &S, state: &str) {
    let mut clerk = clerk_of(cfg);
    for version in 0..400 {
        let value = (version % 2).to_string();
        clerk.write("x", &value, version);
        clerk.expect("x", &value, version + 1, None);
    }
    cfg.check_snapshots(SNAPSHOT, state);
    cfg.check_logs_trimmed(cfg.all(), cfg.max_raft_state());
}
