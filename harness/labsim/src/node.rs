//! Nodes: groups of threads that crash and stall together and share a clock, like the threads of one machine.
//!
//! A thread belongs to the node of the thread that started it, unless [`Node::spawn`] specifies another one.
//! Threads started before any node, usually those of the test itself, belong to no node.
//!
//! A crash or a freeze takes effect on a thread where it waits, sleeps, yields repeatedly, or passes a
//! [`preemption_point`](crate::preemption_point), outside [`no_preempt`](crate::no_preempt) scopes. A thread
//! that is preempted during an allocation, reads the clock, or panics continues to the next such place. So
//! does a thread that is woken after a crash: it may hold a lock that libraries share between all threads, or
//! have to pass it on. A thread stopped by a crash does not hold the locks of standard output and standard
//! error. The one exception is a thread that starts to print after the crash and, while printing, waits for
//! time to pass or for a stopped thread. Then no thread can print any more, the run fails, and its report
//! names that thread.

use std::io;
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

use crate::{ThreadDump, platform};

/// A handle to a node. Clones refer to the same node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    id: u32,
    name: String,
}

/// The node of the calling thread, or `None` if it belongs to no node. Always `None` in real time, where
/// nodes are not tracked.
pub fn current() -> Option<Node> {
    platform::current_node().map(|(id, name)| Node { id, name })
}

/// The newest living thread with this name, on any node or on none, with its stack. Without a name, the calling thread.
/// Always `None` in real time. The first stack of a process takes tens of milliseconds of CPU time.
pub fn find_thread(name: Option<&str>) -> Option<ThreadDump> {
    platform::find_thread(name)
}

/// Starts a thread on `node`, as [`Node::spawn`] does.
pub fn spawn_on<T, F>(node: &Node, name: String, f: F) -> io::Result<JoinHandle<T>>
where
    T: Send + 'static,
    F: FnOnce() -> T + Send + 'static,
{
    node.spawn(name, f)
}

/// The [time](crate::now) at which all [stalls](Node::set_stalls) so far are over, on all nodes. It is in the future
/// while a thread stalls, and zero if none has.
pub fn last_stall_end() -> Duration {
    platform::last_stall_end()
}

/// Lets no further [stall](Node::set_stalls) take time, on any node, until the result is dropped.
pub fn suspend_stalls() -> StallsSuspended {
    platform::add_stall_suspensions(1);
    StallsSuspended(())
}

/// The guard of [`suspend_stalls`].
#[derive(Debug)]
#[must_use]
pub struct StallsSuspended(());

impl Drop for StallsSuspended {
    fn drop(&mut self) {
        platform::add_stall_suspensions(-1);
    }
}

impl Node {
    /// A new node without threads. It belongs to the current run. In real time, a node is only a name, and
    /// the operations below do nothing.
    pub fn new(name: &str) -> Node {
        Node { id: platform::add_node(name).unwrap_or(0), name: name.to_owned() }
    }

    /// The name of the node.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Starts a thread that belongs to this node, as do the threads that it starts. On a crashed node, the
    /// thread never runs. Returns the same errors as [`Builder::spawn`].
    pub fn spawn<T, F>(&self, name: String, f: F) -> io::Result<JoinHandle<T>>
    where
        T: Send + 'static,
        F: FnOnce() -> T + Send + 'static,
    {
        // The new thread belongs to this node. The calling thread may belong to another one, and is not
        // stopped with this node.
        crate::no_preempt(|| self.visit(|| Builder::new().name(name).spawn(f)))
    }

    /// Stops the node's threads for good, like a power cut: no stack is unwound, no destructor runs, and
    /// locks stay locked. A thread that joins one of them waits for ever. If the calling thread belongs to
    /// the node, this does not return.
    ///
    /// First waits until no thread is printing, and holds the locks of standard output and standard error
    /// during the crash.
    pub fn crash_hard(&self) {
        self.with(|id| {
            let nobody_prints = (io::stdout().lock(), io::stderr().lock());
            platform::crash_node(id);
            drop(nobody_prints);
            platform::stop_here();
        });
    }

    /// From now on, a [deadlock](crate::Options::deadlocks) of the node's threads does not end the run,
    /// because the test no longer needs them.
    pub fn abandon(&self) {
        self.with(platform::abandon_node);
    }

    /// Stops the node's threads until [`thaw`](Self::thaw), like a machine that stalls. Time continues, and
    /// timers that have expired fire after the thaw.
    pub fn freeze(&self) {
        self.with(platform::freeze_node);
    }

    /// Ends a freeze. Does nothing if the node is not frozen.
    pub fn thaw(&self) {
        self.with(platform::thaw_node);
    }

    /// From now on, the node's wall clock (`SystemTime`) is `wall_offset_ns` ahead, and both its clocks run
    /// `drift_ppm` parts per million fast. Negative values mean behind and slow. `Instant` stays continuous.
    /// Waits that have already begun end at their original time.
    pub fn set_clock(&self, wall_offset_ns: i64, drift_ppm: i64) {
        self.with(|id| platform::set_node_clock(id, wall_offset_ns, drift_ppm));
    }

    /// Stops the node's clocks, or lets them continue from where they stood. Meanwhile its threads run when they are
    /// woken, but no sleep and no timeout of theirs ends.
    pub fn set_clock_stopped(&self, is_stopped: bool) {
        self.with(|id| platform::set_node_clock_stopped(id, is_stopped));
    }

    /// From now on, the node's threads, and those that [visit](Self::visit) it, stall occasionally: the
    /// thread loses up to `max` of time, even if no other thread can run, and whatever locks it holds. This
    /// happens at one in `one_in` of the following places: preemptions of the schedule, wakes and starts of
    /// another thread (for example by releasing a contended lock), [preemption
    /// points](crate::preemption_point), and some releases of a free lock. So a program can lose
    /// its processor at any point, as on a busy machine, and what it has checked before may be out
    /// of date afterwards. With `one_in` 0, stalls end. In real time this does nothing, because such stalls
    /// happen by themselves.
    ///
    /// A crash or a freeze of the node takes effect on a stalled thread when it next waits after the stall.
    pub fn set_stalls(&self, one_in: u32, max: Duration) {
        self.with(|id| platform::set_node_stalls(id, one_in, max));
    }

    /// From now on, each thread of the node whose sleep or timed wait expires [stalls](Self::set_stalls) for up to
    /// `max` after its next release of a free lock. By then it has decided that the time is up, and has not yet acted
    /// on that. Zero ends this. In real time this does nothing.
    pub fn set_late_timeouts(&self, max: Duration) {
        self.with(|id| platform::set_node_late_timeouts(id, max));
    }

    /// Lets one thread of the node [stall](Self::set_stalls) for `duration`: the one that makes the node's `nth`
    /// release of a lock from now on, counted from 1. Unlike other stalls, this one does not depend on the seed.
    /// Stalls that have begun end now. In real time this does nothing.
    pub fn stall_at_release(&self, nth: u32, duration: Duration) {
        self.with(|id| platform::plan_node_stall(id, nth, duration));
    }

    /// Lets the stalled threads of the node go on, and cancels a [planned stall](Self::stall_at_release).
    pub fn end_stall(&self) {
        self.with(|id| platform::plan_node_stall(id, 0, Duration::ZERO));
    }

    /// From now on, the run's [report](crate::RunReport::blocking_holds) names the locations at which a thread of
    /// this node sleeps or waits while it holds a `Mutex` or an `RwLock`, if that keeps another one waiting for
    /// a millisecond or more. Visitors count as its threads. The time in which the node stalls or is frozen
    /// does not count. This does not affect the run.
    pub fn watch_locks(&self) {
        self.with(platform::watch_node_locks);
    }

    /// Calls `f` on the calling thread as if it belonged to this node: threads it starts belong to the node,
    /// and it reads the node's clock. It is not stopped with the node.
    pub fn visit<T>(&self, f: impl FnOnce() -> T) -> T {
        platform::visit(self.id, f)
    }

    /// The names of the node's threads that have neither ended nor been stopped by a crash. A thread without
    /// a name is shown as `#` and its number. Empty in real time.
    pub fn alive(&self) -> Vec<String> {
        platform::alive_on(self.id)
    }

    /// The threads of [`alive`](Self::alive), with their stacks. The first stack of a process takes tens of
    /// milliseconds of CPU time.
    pub fn threads(&self) -> Vec<ThreadDump> {
        platform::threads_on(self.id)
    }

    /// The thread of this node that has spent the most time on reading the clock and yielding instead of
    /// waiting, and that time. This is a few milliseconds at most, unless the thread is in a loop that should
    /// sleep.
    pub fn busiest(&self) -> Option<(String, Duration)> {
        platform::busiest_on(self.id)
    }

    fn with(&self, f: impl FnOnce(u32)) {
        if self.id != 0 {
            f(self.id);
        }
    }
}
