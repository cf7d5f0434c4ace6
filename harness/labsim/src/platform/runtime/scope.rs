//! The functions that a thread can call on its run: scopes, time, events, nodes. Outside a run, they do
//! nothing.

use std::cell::Cell;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::diagnosis;
use super::runtime_ops::Inside;
use super::state::HAS_BEGUN;
use super::thread::Thread;
use crate::platform::os::{heap, raw};
use crate::sim::ids::{Nanos, NodeId, ThreadId};
use crate::sim::report::{Examined, ThreadDump};
use crate::sim::scheduler::{PlannedStall, Stalls, State};

/// A scope of the calling thread. It ends when this is dropped.
pub(crate) struct Scope {
    /// The thread's count of such scopes; `None` outside a run.
    depth: Option<&'static Cell<u32>>,
    /// Whether the thread may be stopped at the end of the scope. This must not happen after an observer,
    /// because the run would differ without it.
    may_stop: bool,
}

impl Scope {
    /// A scope in which the thread is neither preempted nor stopped.
    #[inline]
    pub(crate) fn shield() -> Self {
        Self::enter(Thread::current().map(|thread| &thread.shield), true)
    }

    /// As `shield`, and without any effect on the run: see [`observe`](crate::observe).
    #[inline]
    pub(crate) fn observe() -> Self {
        Self::enter(Thread::current().map(|thread| &thread.quiet), false)
    }

    #[inline]
    fn enter(depth: Option<&'static Cell<u32>>, may_stop: bool) -> Self {
        if let Some(depth) = depth {
            depth.set(depth.get() + 1);
        }
        Scope { depth, may_stop }
    }
}

impl Drop for Scope {
    #[inline]
    fn drop(&mut self) {
        let Some(depth) = self.depth else { return };
        depth.set(depth.get() - 1);
        if self.may_stop && depth.get() == 0 {
            stop_here();
        }
    }
}

pub(crate) fn is_simulated() -> bool {
    Thread::current().is_some()
}

pub(crate) fn heap_bytes() -> Option<usize> {
    // SAFETY: a thread of a run holds the baton whenever it executes the program's code.
    is_simulated().then(|| unsafe { heap::in_use() })
}

pub(crate) fn now() -> Option<Duration> {
    Inside::enter().map(|inside| Duration::from_nanos(inside.scheduler().now()))
}

pub(crate) fn eprint(text: &str) {
    let inside = Inside::enter();
    if inside.is_none() && !HAS_BEGUN.load(Ordering::Relaxed) {
        return eprint!("{text}");
    }
    eprint_raw(text);
}

/// Writes to standard error without a lock.
pub(crate) fn eprint_raw(text: &str) {
    let mut rest = text.as_bytes();
    while !rest.is_empty() {
        let args = [libc::STDERR_FILENO as usize, rest.as_ptr() as usize, rest.len(), 0, 0, 0];
        // SAFETY: reads the rest of the text.
        match unsafe { raw::syscall(libc::SYS_write, args) } {
            written @ 1.. => rest = &rest[written as usize..],
            error if error == -libc::EINTR as isize => {}
            // An error cannot be reported anywhere.
            _ => return,
        }
    }
}

pub(crate) fn diagnose(examined: Examined) {
    if let Some(inside) = Inside::enter() {
        inside.diagnose(examined);
    }
}

pub(crate) fn trace_event(value: u64) {
    if let Some(inside) = Inside::enter() {
        inside.scheduler().trace.event(value);
    }
}

pub(crate) fn preemption_point() {
    if let Some(inside) = Inside::enter() {
        inside.pause();
    }
}

pub(crate) fn add_node(name: &str) -> Option<u32> {
    Inside::enter().map(|inside| inside.scheduler().add_node(name.to_owned()).0)
}

/// The number and name of the calling thread's node, if it belongs to one.
pub(crate) fn current_node() -> Option<(u32, String)> {
    let inside = Inside::enter()?;
    let node = inside.node();
    (node.0 != 0).then(|| (node.0, inside.scheduler().node(node).name.clone()))
}

/// Runs `f` while the calling thread counts as one of `node`. The thread does not stop with the node.
pub(crate) fn visit<T>(node: u32, f: impl FnOnce() -> T) -> T {
    /// The thread's own node.
    struct Visit(NodeId);
    impl Visit {
        fn enter(node: NodeId) -> Option<Visit> {
            let inside = Inside::enter()?;
            if inside.node() == node {
                return None;
            }
            let thread = inside.thread;
            thread.visits.set(thread.visits.get() + 1);
            Some(Visit(inside.scheduler().move_to(thread.id, node)))
        }
    }
    impl Drop for Visit {
        fn drop(&mut self) {
            let Some(inside) = Inside::enter() else { return };
            let thread = inside.thread;
            super::sampling::note_activity(&inside);
            inside.scheduler().move_to(thread.id, self.0);
            thread.visits.set(thread.visits.get() - 1);
            inside.unshielded();
        }
    }
    let _visit = Visit::enter(NodeId(node));
    f()
}

/// Stops the node's threads for good, except for the calling one. If that belongs to the node, [`stop_here`]
/// stops it.
pub(crate) fn crash_node(node: u32) {
    if let Some(inside) = Inside::enter() {
        inside.scheduler().crash(NodeId(node));
    }
}

/// Stops the calling thread if its node was crashed or frozen.
pub(crate) fn stop_here() {
    if let Some(inside) = Inside::enter() {
        inside.unshielded();
    }
}

pub(crate) fn abandon_node(node: u32) {
    if let Some(inside) = Inside::enter() {
        inside.scheduler().abandon(NodeId(node));
    }
}

pub(crate) fn freeze_node(node: u32) {
    let Some(inside) = Inside::enter() else { return };
    inside.scheduler().freeze(NodeId(node));
    inside.unshielded();
}

pub(crate) fn thaw_node(node: u32) {
    if let Some(inside) = Inside::enter() {
        inside.scheduler().thaw(NodeId(node));
    }
}

pub(crate) fn set_node_clock(node: u32, wall_offset: i64, drift_ppm: i64) {
    if let Some(inside) = Inside::enter() {
        inside.scheduler().set_clock(NodeId(node), wall_offset, drift_ppm);
    }
}

pub(crate) fn set_node_clock_stopped(node: u32, is_stopped: bool) {
    if let Some(inside) = Inside::enter() {
        inside.scheduler().set_clock_stopped(NodeId(node), is_stopped);
    }
}

/// Sets the stalls of the node's threads. With `one_in` 0, they no longer stall.
pub(crate) fn set_node_stalls(node: u32, one_in: u32, max: Duration) {
    if let Some(inside) = Inside::enter() {
        let max = u64::try_from(max.as_nanos()).unwrap_or(u64::MAX / 2).max(1);
        let stalls = (one_in > 0).then_some(Stalls { one_in, max });
        if stalls.is_some() {
            inside.watch_unlocks();
        }
        inside.scheduler().set_stalls(NodeId(node), stalls);
    }
}

pub(crate) fn last_stall_end() -> Duration {
    Inside::enter().map_or(Duration::ZERO, |inside| Duration::from_nanos(inside.scheduler().last_stall_end))
}

pub(crate) fn add_stall_suspensions(change: i32) {
    if let Some(inside) = Inside::enter() {
        let suspensions = inside.scheduler().stall_suspensions.saturating_add_signed(change);
        inside.scheduler().stall_suspensions = suspensions;
    }
}

pub(crate) fn set_node_late_timeouts(node: u32, max: Duration) {
    if let Some(inside) = Inside::enter() {
        inside.watch_unlocks();
        inside
            .scheduler()
            .set_late_timeouts(NodeId(node), u64::try_from(max.as_nanos()).unwrap_or(u64::MAX / 2));
    }
}

/// Plans a stall at a release of a lock, counted from 1, and ends earlier ones. With `nth` 0, plans none.
pub(crate) fn plan_node_stall(node: u32, nth: u32, duration: Duration) {
    if let Some(inside) = Inside::enter() {
        let duration = u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX / 2);
        let stall = (nth > 0).then_some(PlannedStall { releases: nth, duration });
        if stall.is_some() {
            inside.watch_unlocks();
        }
        inside.scheduler().plan_stall(NodeId(node), stall);
        inside.runtime().unlock_points.see_all(inside.scheduler().has_planned_stall());
    }
}

pub(crate) fn watch_node_locks(node: u32) {
    if let Some(inside) = Inside::enter() {
        inside.scheduler().watch_locks(NodeId(node));
    }
}

/// The threads of [`alive_on`], with their stacks.
pub(crate) fn threads_on(node: u32) -> Vec<ThreadDump> {
    let Some(inside) = Inside::enter() else { return Vec::new() };
    let dump = |(id, _)| diagnosis::dump(inside.runtime(), id, inside.stack_of(id).as_ref());
    alive(&inside, node).into_iter().map(dump).collect()
}

pub(crate) fn find_thread(name: Option<&str>) -> Option<ThreadDump> {
    let inside = Inside::enter()?;
    let id = match name {
        None => inside.thread.id,
        Some(name) => {
            let scheduler = inside.scheduler();
            let mut ids = (0..scheduler.threads().len() as u32).map(ThreadId);
            ids.rfind(|id| scheduler.shows_stack(*id) && scheduler.thread(*id).name == name)?
        }
    };
    Some(diagnosis::dump(inside.runtime(), id, inside.stack_of(id).as_ref()))
}

/// The names of the node's threads that have neither ended nor been stopped.
pub(crate) fn alive_on(node: u32) -> Vec<String> {
    let Some(inside) = Inside::enter() else { return Vec::new() };
    // Allocated inside the runtime, and so not from the run's heap: this call does not affect the run.
    alive(&inside, node).into_iter().map(|(id, _)| inside.runtime().name_of(id)).collect()
}

/// The thread of the node that has polled for the longest time, and that time.
pub(crate) fn busiest_on(node: u32) -> Option<(String, Duration)> {
    let inside = Inside::enter()?;
    let (id, polled) = alive(&inside, node).into_iter().max_by_key(|(_, polled)| *polled)?;
    Some((inside.runtime().name_of(id), Duration::from_nanos(polled)))
}

/// The node's threads that are alive, and how long each has polled.
fn alive(inside: &Inside, node: u32) -> Vec<(ThreadId, Nanos)> {
    let scheduler = inside.scheduler();
    let slots = (0..).map(ThreadId).zip(scheduler.threads());
    let alive = slots.filter(|(id, slot)| {
        slot.node == NodeId(node) && slot.state != State::Finished && !scheduler.is_stopped(*id)
    });
    alive.map(|(id, slot)| (id, slot.polled)).collect()
}
