//! [`Testbed`]: Raft servers on a network, each with a service that checks what its peer applies.
//!
//! Many threads can use a [`Testbed`] at once. Its waits end when the run is over. Its checks fail the run
//! with a message for the student, at the line of the test.

mod commands;
mod elections;
mod final_catch_up;
mod leaders;
mod no_static_state;

use std::hint::black_box;
use std::ops::{Deref, RangeInclusive};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use labnode::Persister;
use labrpc::{Faults, NetworkOptions};
use parking_lot::Mutex;
use rand::RngExt;
use test_runner::swarm::{Fault, Swarm};
use test_runner::testbed::{BaseTestbed, new_network};
pub use test_runner::testbed::{ELECTION, Net};
use test_runner::{Applied, Cluster, Incarnation, NodeContext, Run, rules};

use crate::server::Server;
use crate::shadow;
use crate::solution::{Peer, solution};
pub(crate) use commands::ApplyProgress;
use elections::Elections;

/// Number of commands between two snapshots of the service, in lab 2D.
pub const SNAPSHOT_INTERVAL: u64 = 10;

/// Time that a busy service takes for each command.
const BUSY: Duration = Duration::from_millis(100);

/// A planned stall outlasts any election timeout. It must end by itself, because its thread may hold another lock.
const PLANNED_STALL_MAX: Duration = Duration::from_secs(2);

/// The faults of a network, on which an RPC to an unreachable server takes long to fail.
fn faults_of(net: Net) -> Faults {
    Faults { long_delays: true, ..net.faults() }
}

/// A cluster under test. Clones refer to the same cluster.
#[derive(Clone)]
pub struct Testbed {
    base: BaseTestbed<Server>,
    /// The behaviour of each server's service. A restart does not change it.
    habits: Arc<[Habits]>,
    elections: Arc<Mutex<Elections>>,
    /// The number of additional log entries with commands that [`one`](Testbed::one) had to repeat.
    repeats: Arc<Mutex<u64>>,
    /// Whether the service makes snapshots.
    snapshots: bool,
    /// Whether the test has reconnected a server, and so expects a leader to bring followers up to date.
    reconnects: Arc<AtomicBool>,
}

impl Deref for Testbed {
    type Target = BaseTestbed<Server>;

    fn deref(&self) -> &BaseTestbed<Server> {
        &self.base
    }
}

/// The current behaviour of a server's service.
#[derive(Default)]
struct Habits {
    /// The service makes no snapshots.
    hoards: AtomicBool,
    /// The service makes a snapshot after each command.
    is_eager: AtomicBool,
    /// The service takes [`BUSY`] for each command.
    is_busy: AtomicBool,
}

/// Starts a server whose service follows its habits.
fn start_server(context: NodeContext, snapshots: bool, habits: Arc<[Habits]>) -> Server {
    let (me, whose, record) = (context.me, context.incarnation.clone(), context.applied.clone());
    let new_peer = |peers, me, disk, apply| solution().new_peer(peers, me, disk, apply);
    Server::new(context, new_peer, move |peer, index| {
        if habits[me].is_busy.load(Ordering::Relaxed) {
            std::thread::sleep(BUSY);
        }
        let is_due = (index + 1) % SNAPSHOT_INTERVAL == 0 || habits[me].is_eager.load(Ordering::Relaxed);
        if snapshots && is_due && !habits[me].hoards.load(Ordering::Relaxed) {
            snapshot(peer, &whose, &record, index);
        }
    })
}

/// Gives a peer the state of its service after `index`.
fn snapshot(peer: &Peer, whose: &Arc<Incarnation>, record: &Mutex<Applied>, index: u64) {
    let data = test_runner::shielded(|| record.lock().snapshot(index).encode());
    whose.note_snapshot(index);
    whose.run().calling(whose, "snapshot()", || peer.snapshot(index, data));
}

/// The latency of a message. The staff's benchmarks set it in milliseconds, to compare these
/// labs with labs that assume another network. Otherwise it is the network's default.
fn latency() -> RangeInclusive<Duration> {
    let asked = test_runner::observe(|| std::env::var("LABS_BENCH_LATENCY_MS")).ok();
    asked.map_or(NetworkOptions::default().latency, |range| {
        let ends =
            range.split_once('-').and_then(|(low, high)| Some((low.parse().ok()?, high.parse().ok()?)));
        let (low, high) = ends.expect("LABS_BENCH_LATENCY_MS takes two numbers with a hyphen: 1-10");
        Duration::from_millis(low)..=Duration::from_millis(high)
    })
}

impl Testbed {
    pub(crate) fn new(run: &Run, servers: usize, net: Net, snapshots: bool) -> Testbed {
        let network = new_network::<Server>(run, latency(), faults_of(net));
        let habits: Arc<[Habits]> = (0..servers).map(|_| Habits::default()).collect();
        let theirs = habits.clone();
        let cluster = Cluster::new(run, network, servers, move |context| {
            start_server(context, snapshots, theirs.clone())
        });
        cluster.watch(|method, message| solution().decode(method, message));
        (0..servers).for_each(|server| cluster.start(server));
        (0..servers).for_each(|server| cluster.connect(server));
        let base = BaseTestbed::new(run, cluster);
        let mut elections = Elections::default();
        if !matches!(net, Net::Reliable | Net::Near) {
            elections.disturb();
        }
        Testbed {
            base,
            habits,
            elections: Arc::new(Mutex::new(elections)),
            repeats: Arc::default(),
            snapshots,
            reconnects: Arc::default(),
        }
    }

    // Time, threads and random numbers.

    /// Like [`wait_until`](Run::wait_until), for changes that cause no event, such as a server's view of
    /// its own role. Calls `ready` every 10 ms.
    pub fn wait_until_asked<T>(&self, limit: Duration, mut ready: impl FnMut() -> Option<T>) -> Option<T> {
        let mut answer = None;
        self.poll(limit, &mut || {
            answer = ready();
            answer.is_some()
        });
        answer
    }

    fn poll(&self, limit: Duration, is_ready: &mut dyn FnMut() -> bool) -> bool {
        const PAUSE: Duration = Duration::from_millis(10);
        for _ in 0..limit.as_millis() / PAUSE.as_millis() {
            if is_ready() {
                return true;
            }
            self.sleep(PAUSE);
        }
        is_ready()
    }

    /// The numbers of a loop's rounds, from 0.
    pub fn rounds(&self, rounds: u32) -> std::ops::Range<u32> {
        0..rounds
    }

    /// True with a probability of `percent` %.
    pub fn chance(&self, percent: u64) -> bool {
        self.random_below(100) < percent
    }

    pub fn random_server(&self) -> usize {
        self.random().random_range(0..self.servers())
    }

    /// A random command. It is almost certainly different from all others of the run.
    pub fn random_command(&self) -> String {
        self.random_below(1 << 32).to_string()
    }

    /// A random command of `len` letters.
    pub fn random_text(&self, len: usize) -> String {
        let mut bytes = vec![0_u8; len];
        self.random().fill(&mut bytes[..]);
        bytes.iter_mut().for_each(|byte| *byte = b'a' + *byte % 26);
        String::from_utf8(bytes).expect("they are letters")
    }

    // The servers.

    /// The number of the `i`-th server after `server`, wrapping around. With three servers, `after(2, 1)` is 0.
    pub fn after(&self, server: usize, i: usize) -> usize {
        (server + i) % self.servers()
    }

    pub fn is_alive(&self, server: usize) -> bool {
        self.cluster().node(server).is_some()
    }

    pub fn is_connected(&self, server: usize) -> bool {
        self.cluster().is_connected(server)
    }

    /// Connects a server to all servers that are connected.
    pub fn connect(&self, server: usize) {
        self.disturb();
        self.reconnects.store(true, Ordering::Relaxed);
        self.note(format_args!("connects server {server}"));
        self.cluster().connect(server);
    }

    /// Disconnects a server from all others.
    pub fn disconnect(&self, server: usize) {
        self.disturb();
        self.note(format_args!("disconnects server {server}"));
        self.cluster().disconnect(server);
    }

    /// Disconnects and crashes a server. Its `kill` may or may not be called. Its disk stays.
    pub fn crash(&self, server: usize) {
        self.disturb();
        self.note(format_args!("crashes server {server}"));
        self.cluster().crash(server);
    }

    /// Like [`crash`](Testbed::crash), and never calls `kill`.
    pub fn cut_power(&self, server: usize) {
        self.disturb();
        self.cluster().cut_power(server);
    }

    /// Connects the servers of each side with each other. A server on no side is disconnected.
    pub fn partition(&self, sides: &[&[usize]]) {
        self.disturb();
        self.cluster().partition(sides);
    }

    /// Disconnects a server and calls its `kill`.
    pub fn kill(&self, server: usize) {
        self.disturb();
        self.note(format_args!("kills server {server}"));
        self.cluster().kill(server);
    }

    /// Starts a server from its disk, but does not connect it. A server that is alive crashes first.
    pub fn restart(&self, server: usize) {
        self.disturb();
        self.note(format_args!("restarts server {server}"));
        self.cluster().start(server);
    }

    /// Restarts a server, and connects it.
    pub fn bring_back(&self, server: usize) {
        self.restart(server);
        self.connect(server);
    }

    /// Ignores everything that a server sends or saves from now on, until a crash takes it back to what it
    /// has saved by now.
    pub fn take_for_lost(&self, server: usize) {
        self.cluster().take_for_lost(server);
    }

    /// Calls `written` with copies of a server's disk from before and after each write. This ends at the
    /// server's next crash. `written` runs before the write returns, so that the server cannot send anything
    /// first. The disk is locked meanwhile.
    pub fn on_write(&self, server: usize, written: impl Fn(&Persister, &Persister) + Send + 'static) {
        let disk = self.cluster().disk(server);
        let mut last = disk.fork();
        disk.on_write(move |now| {
            written(&last, now);
            last = now.clone();
        });
    }

    /// Crashes a server, which will restart from `disk`.
    pub fn crash_back_to(&self, server: usize, disk: &Persister) {
        self.disturb();
        self.note(format_args!("server {server} crashes, and its disk goes back to an earlier state"));
        self.cluster().crash_back_to(server, disk);
    }

    /// Stops the threads of a server until [`thaw`](Testbed::thaw). Do not call the server meanwhile.
    pub fn freeze(&self, server: usize) {
        self.disturb();
        self.note(format_args!("freezes server {server}"));
        self.cluster().freeze(server);
    }

    pub fn thaw(&self, server: usize) {
        self.note(format_args!("thaws server {server}"));
        self.cluster().thaw(server);
    }

    /// Sets the faults of the links between two living servers, in both directions.
    pub fn set_link(&self, one: usize, other: usize, faults: &Faults) {
        self.disturb();
        for (from, to) in [(one, other), (other, one)] {
            if let Some(client) = self.cluster().client(from, to) {
                self.network().set_link_faults(&client, Some(faults.clone()));
            }
        }
    }

    /// Sets faults for which [`Net`] has no name.
    pub fn set_faults(&self, faults: Faults) {
        self.disturb();
        self.network().set_faults(faults);
    }

    /// Whether time is virtual. In real time, the test is [skipped](Run::skipped), with `why` as the reason.
    pub fn needs_virtual_time(&self, why: &str) -> bool {
        if !test_runner::is_simulated() {
            self.skipped(format!("skipped in real time: {why}"));
        }
        test_runner::is_simulated()
    }

    /// Makes a server's clock run fast or slow, in parts per million, also after restarts.
    pub fn set_drift(&self, server: usize, ppm: i64) {
        self.cluster().set_drift(server, ppm);
    }

    /// Stops a server's clock, or lets it continue. The server still handles messages.
    pub fn set_clock_stopped(&self, server: usize, is_stopped: bool) {
        self.cluster().set_clock_stopped(server, is_stopped);
    }

    /// Ends a server's clock drift and thread stalls. Its service is no longer busy, and no longer skips snapshots.
    pub fn make_steady(&self, server: usize) {
        self.set_drift(server, 0);
        self.set_hoards(server, false);
        self.set_busy(server, false);
        self.set_stalls(server, 0, Duration::ZERO);
    }

    /// Sets whether a server's service stops making snapshots. A service is free to decide when it makes one.
    pub fn set_hoards(&self, server: usize, yes: bool) {
        self.habits[server].hoards.store(yes, Ordering::Relaxed);
    }

    /// Sets whether a server's service makes a snapshot after each command.
    pub fn set_eager(&self, server: usize, yes: bool) {
        self.habits[server].is_eager.store(yes, Ordering::Relaxed);
    }

    /// The last index that the service of a server has taken, or 0.
    pub(crate) fn last_applied(&self, server: usize) -> u64 {
        self.cluster().applied().lock().last(server).unwrap_or(0)
    }

    /// Lets the service of a server make a snapshot up to `index`. The error says why it cannot.
    pub(crate) fn make_snapshot(&self, server: usize, index: u64) -> Result<(), String> {
        let (node, incarnation) = self.cluster().node(server).ok_or(format!("server {server} is crashed"))?;
        if index > self.last_applied(server) {
            return Err(format!("server {server} has not applied index {index}"));
        }
        if index == 0 {
            return Err(format!("server {server} has applied nothing"));
        }
        snapshot(&node.raft, &incarnation, self.cluster().applied(), index);
        Ok(())
    }

    /// Sets whether a server's service takes 100 ms for each command.
    pub fn set_busy(&self, server: usize, yes: bool) {
        self.habits[server].is_busy.store(yes, Ordering::Relaxed);
    }

    /// Makes the threads of a server, and those that call into it, stall for up to `max`. A stall follows one
    /// in `one_in` of the schedule's preemptions, and of the moments when another thread is woken. If
    /// `one_in` is 0, the stalls end.
    pub fn set_stalls(&self, server: usize, one_in: u32, max: Duration) {
        self.disturb();
        self.cluster().set_stalls(server, one_in, max);
    }

    /// Stops the thread of a server that makes its `nth` release of a lock from now on, until
    /// [`end_stall`](Testbed::end_stall).
    pub(crate) fn stall_at_release(&self, server: usize, nth: u32) {
        self.disturb();
        self.cluster().stall_at_release(server, nth, PLANNED_STALL_MAX);
    }

    pub(crate) fn end_stall(&self, server: usize) {
        self.cluster().node(server).inspect(|(_, incarnation)| incarnation.node().end_stall());
    }

    /// Fails if a server that was killed at least 10 s ago still has threads. In real time the threads are
    /// unknown, and nothing is checked.
    #[track_caller]
    pub fn check_killed_threads_ended(&self) {
        self.check_no_overdue_threads(|overdue| {
            format!(
                "{}\nthis test is about: `kill` ends every thread, whatever it waits for",
                overdue.join("; ")
            )
        });
    }

    pub fn set_net(&self, net: Net) {
        self.disturb();
        self.network().set_faults(faults_of(net));
    }

    /// The handle of a living server. Fails the test if the server is crashed.
    #[track_caller]
    pub fn peer(&self, server: usize) -> Peer {
        match self.cluster().node(server) {
            Some((node, _)) => node.raft,
            None => self.fail(format!("the test asks for server {server}, which is crashed")),
        }
    }

    /// Checks once that a vote or an acknowledgement is on disk. The seed picks an early or a late one.
    pub(crate) fn check_one_promise(&self) {
        let sample = 1 << (self.seed() % 7);
        self.cluster().hold_to_promises(move |nth| nth == sample, shadow::question);
    }

    /// From now on, checks that each vote and acknowledgement is on disk when it is sent. Has no effect in real time.
    pub fn check_every_promise(&self) {
        if !test_runner::is_simulated() {
            self.check_relaxed(
                &rules::PERSIST_BEFORE_ANSWER,
                "in real time the tests cannot look at a disk just as a reply leaves",
            );
        }
        self.cluster().hold_to_promises(|_| true, shadow::question);
    }

    /// A server's disk, which is valid until its next crash.
    pub fn disk(&self, server: usize) -> Persister {
        self.cluster().disk(server)
    }

    /// Makes a [`Swarm`], which injects random faults of these kinds into the cluster.
    pub fn swarm(&self, faults: &[Fault]) -> Swarm<'_, Server> {
        self.disturb();
        self.reconnects.store(true, Ordering::Relaxed);
        // A suite reuses the generic functions that this crate has instantiated, and compiles all others itself.
        type Engine<'a> = Swarm<'a, Server>;
        black_box([Engine::storm as *const (), Engine::keep_majorities as _, Engine::finish as _]);
        Swarm::new(self, self.cluster(), faults)
    }

    /// Number of RPCs that all servers have received.
    pub fn rpcs(&self) -> u64 {
        self.all().map(|server| self.network().counts(&Cluster::<Server>::name(server)).delivered).sum()
    }

    /// Number of RPCs made to a server, whether they arrived or not.
    pub fn calls_to(&self, server: usize) -> u64 {
        self.network().counts(&Cluster::<Server>::name(server)).calls
    }

    /// Number of RPCs made by all servers, whether they arrived or not.
    pub fn calls(&self) -> u64 {
        self.network().total().calls
    }

    /// Bytes of all requests sent and replies received.
    pub fn bytes(&self) -> u64 {
        let total = self.network().total();
        total.request_bytes + total.reply_bytes
    }

    // Needless elections.

    pub(crate) fn disturb(&self) {
        self.note_fault();
        self.elections.lock().disturb();
    }

    /// Fails if the leader changed in a network without failures. In real time it only prints a warning,
    /// because a loaded machine may be the cause.
    #[track_caller]
    pub fn check_no_needless_election(&self) {
        if let Some(violation) = self.needless_election() {
            self.base.fail_if_virtual(&rules::ELECTION_TIMEOUT, violation);
        }
    }

    pub(crate) fn warn_of_needless_election(&self) {
        self.warn_if(
            self.needless_election().is_some(),
            "the term increased although nothing failed; rule: a leader keeps its term while it reaches its followers",
        );
    }

    fn needless_election(&self) -> Option<String> {
        let term = self.all().filter_map(|server| self.state(server)).map(|state| state.term).max()?;
        self.elections.lock().needless(term)
    }
}
