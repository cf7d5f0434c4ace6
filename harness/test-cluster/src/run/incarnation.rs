//! The lives of servers. A life, or incarnation, is the time between two crashes.

use std::ops::Range;
use std::panic::{self, AssertUnwindSafe};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::thread::ThreadId;
use std::time::{Duration, Instant};

use labnode::Persister;
use labsim::node::{self, Node};

use super::Run;
use crate::events::{Endpoint, EventKind};

/// A call that takes this long is recorded as slow. Calls should return at once, because others may wait for them.
pub(super) const SLOW: Duration = Duration::from_millis(500);

/// One incarnation of a server. It identifies the owner of a thread, and says whether the thread's actions still count.
pub struct Incarnation {
    run: Run,
    server: usize,
    /// The simulated machine of its threads. In real time this is only a name.
    node: Node,
    /// Whether the test has ever made its threads stall.
    stalls: AtomicBool,
    died: OnceLock<Instant>,
    /// Whether a wrong `ApplyMsg` has ended its applier, and so closed its apply channel.
    pub(crate) has_lost_applier: AtomicBool,
}

impl Incarnation {
    pub fn new(run: &Run, server: usize) -> Arc<Incarnation> {
        let node = Node::new(&Endpoint::Server(server).to_string());
        let (stalls, died, has_lost_applier) = Default::default();
        let incarnation =
            Arc::new(Incarnation { run: run.clone(), server, node, stalls, died, has_lost_applier });
        run.lives(|lives| lives.all.push(incarnation.clone()));
        incarnation
    }

    /// A second incarnation on the same node, which stays alive when this one ends. Use it for a call, such as `kill`,
    /// whose panic must fail the run although this incarnation is dead.
    pub(crate) fn surviving_twin(&self) -> Arc<Incarnation> {
        let (run, node, stalls, died) = (self.run.clone(), self.node.clone(), self.stalls(), OnceLock::new());
        let has_lost_applier = AtomicBool::new(false);
        Arc::new(Incarnation {
            run,
            server: self.server,
            node,
            stalls: stalls.into(),
            died,
            has_lost_applier,
        })
    }

    /// Calls the server's `kill` after this life has ended. A panic in `kill` itself still fails the run.
    pub(crate) fn call_kill(&self, kill: impl FnOnce()) {
        let twin = self.surviving_twin();
        // The panic is recorded before it is caught. Catching it lets the caller kill the other servers.
        let _ = panic::catch_unwind(AssertUnwindSafe(|| self.run.calling(&twin, "kill()", kill)));
    }

    /// The server's number, from 0.
    pub fn server(&self) -> usize {
        self.server
    }

    /// Whether the server has not been killed yet in this incarnation.
    pub fn is_alive(&self) -> bool {
        self.died.get().is_none()
    }

    /// Records that the service gave the server a snapshot up to `index`. Does nothing if this life is over, because
    /// the event would be attributed to the next one.
    pub fn note_snapshot(&self, index: u64) {
        if !self.is_alive() {
            return;
        }
        self.run
            .note(|events, at| events.of_living(at, self.server, |life| EventKind::Snapshot { life, index }));
    }

    /// A handle to `disk` whose writes are recorded as this server's, until this life is over.
    pub(crate) fn recording_saves(self: &Arc<Self>, disk: Persister) -> Persister {
        let life = self.clone();
        let record = move |place, state: &[u8], snapshot: &[u8]| {
            let Incarnation { run, server, .. } = &*life;
            if life.is_alive() {
                labsim::observe(|| {
                    run.shared.events.lock().saved(run.elapsed(), *server, place, state, snapshot)
                });
            }
        };
        labsim::observe(|| disk.traced_with_contents(record))
    }

    pub fn die(&self) {
        self.died.get_or_init(Instant::now);
        self.node.abandon();
    }

    /// When this incarnation was killed, if it was.
    pub(crate) fn died(&self) -> Option<Instant> {
        self.died.get().copied()
    }

    /// Whether the calling thread belongs to this incarnation. In real time this is not known.
    pub(crate) fn owns_current_thread(&self) -> bool {
        node::current().as_ref() == Some(&self.node)
    }

    /// See [`Node::set_stalls`].
    pub(crate) fn set_stalls(&self, one_in: u32, max: Duration) {
        self.stalls.fetch_or(one_in > 0, Ordering::Relaxed);
        self.node.set_stalls(one_in, max);
    }

    /// See [`Node::stall_at_release`].
    pub(crate) fn stall_at_release(&self, nth: u32, duration: Duration) {
        self.stalls.store(true, Ordering::Relaxed);
        self.node.stall_at_release(nth, duration);
    }

    /// See [`Node::set_late_timeouts`].
    pub(crate) fn set_late_timeouts(&self, max: Duration) {
        self.stalls.fetch_or(!max.is_zero(), Ordering::Relaxed);
        self.node.set_late_timeouts(max);
    }

    /// Whether the test has ever made its threads stall. If so, a call may take long without waiting for another
    /// thread.
    pub fn stalls(&self) -> bool {
        self.stalls.load(Ordering::Relaxed)
    }

    pub fn node(&self) -> &Node {
        &self.node
    }

    /// The run that the incarnation belongs to.
    pub fn run(&self) -> &Run {
        &self.run
    }
}

/// The lives of a run's servers, and the calls into them.
#[derive(Default)]
pub struct Lives {
    /// All incarnations of the run, oldest first.
    pub all: Vec<Arc<Incarnation>>,
    /// Only in real time: the range of thread numbers given out while each incarnation was made.
    pub births: Vec<(Range<u64>, Arc<Incarnation>)>,
    /// Threads found to be running long after their server was killed. Only an observer adds to them.
    pub overdue: Vec<labsim::ThreadDump>,
    /// The lives that a power cut has ended. A thread that remains there is the network's, and `kill` was never called.
    pub(crate) powerless: Vec<std::sync::Weak<Incarnation>>,
    /// The calls into servers' code that have not returned, oldest first.
    pub calls: Vec<ServerCall>,
    pub(super) calls_made: u64,
    /// Calls that took long, newest last.
    pub slow: Vec<SlowCall>,
}

/// A call into a server's code that did not return at once.
#[derive(Clone, Debug)]
pub struct SlowCall {
    pub what: &'static str,
    pub server: usize,
    /// When the call began, in time since the beginning of the run.
    pub since: Duration,
    pub took: Duration,
}

/// A thread of a server that checks the clock or yields instead of waiting, and the time it has spent on this.
#[derive(Clone, Debug)]
pub struct Busy {
    pub server: usize,
    pub thread: String,
    pub time: Duration,
}

/// A call of the harness into a server's code.
#[derive(Clone, Debug)]
pub struct ServerCall {
    pub(super) id: u64,
    /// The incarnation that is called.
    pub(super) into: Weak<Incarnation>,
    /// The thread that makes the call.
    pub(super) by: ThreadId,
    /// Whether that thread is not one of the server's own.
    pub(super) visits: bool,
    pub server: usize,
    pub what: &'static str,
    /// When the call began, in time since the beginning of the run.
    pub since: Duration,
}

impl ServerCall {
    /// The message for a call that has not returned within `limit`. It lists the usual causes.
    pub fn overdue(&self, limit: Duration) -> String {
        let why = if self.what == "new()" {
            "; usual causes: it runs a loop that needs a thread of its own"
        } else if self.was_dead_when_due(limit) {
            ", and the server was killed; usual causes: the call waits for a thread that has ended"
        } else {
            "; usual causes: it waits for other servers or the apply channel, or for a lock whose holder does"
        };
        format!("{} of server {} has not returned within {limit:?}{why}", self.what, self.server)
    }

    /// Whether the server was already dead when the call should have returned. A later death is not the cause.
    fn was_dead_when_due(&self, limit: Duration) -> bool {
        let died = self.into.upgrade().and_then(|life| life.died());
        died.is_some_and(|died| died.elapsed() + SLOW >= limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_that_does_not_return_gets_a_hint() {
        for (what, hint) in [("new()", "a thread of its own"), ("start()", "waits for other servers")] {
            let (into, since) = (Weak::new(), Duration::ZERO);
            let by = std::thread::current().id();
            let call = ServerCall { id: 1, into, by, visits: true, server: 2, what, since };
            let text = call.overdue(Duration::from_secs(10));
            assert!(
                text.starts_with(&format!("{what} of server 2 has not returned within 10s; usual causes: ")),
                "{text}"
            );
            assert!(text.contains(hint), "{text}");
        }
    }
}
