//! The place where a debugger stops a run, and the facts about the run that it reads there.
//!
//! This crate has no debug information about its types, so the facts are text. The first line has six numbers:
//! the trace, the start of the monotonic clock in nanoseconds, and the addresses of [`STOP_AT`], [`PASSED`], the
//! run's clock (`u64`, nanoseconds) and the number of the running thread (`u32`). Then follows a line for each
//! thread that the run ever had, with tabs between its kernel thread (0 unless it and its node are alive), the
//! time on its node's clock, its node and its name.

use std::fmt::Write as _;
use std::hint::black_box;
use std::ptr;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};

use super::runtime_ops::Inside;
use super::state::Runtime;
use crate::sim::ids::{OUTSIDE, ThreadId};
use crate::sim::scheduler::State;

/// The number of the next mark at which to call [`labsim_stop`], where the debugger waits. The debugger writes it.
static STOP_AT: AtomicU64 = AtomicU64::new(0);
/// How many marks the run has passed. A mark is a call of [`mark`]: a numbered place at which a debugger can stop.
static PASSED: AtomicU64 = AtomicU64::new(0);
/// The run's runtime, kept so that [`mark`] still finds it after the run has ended.
static RUNTIME: AtomicPtr<Runtime> = AtomicPtr::new(ptr::null_mut());

/// See [`crate::debugger::mark`]. Returns the trace and the number of the running thread.
pub(crate) fn mark() -> Option<(u64, u32)> {
    let inside = Inside::enter();
    if let Some(inside) = &inside {
        RUNTIME.store(ptr::from_ref(inside.runtime()).cast_mut(), Ordering::Relaxed);
    }
    // SAFETY: null, or a run, which is never freed. The caller holds its baton, or the run is over.
    let runtime = unsafe { RUNTIME.load(Ordering::Relaxed).as_ref() }?;
    let trace = runtime.scheduler.try_borrow().ok()?.trace.hash();
    if PASSED.fetch_add(1, Ordering::Relaxed) == STOP_AT.load(Ordering::Relaxed) {
        let facts = facts(runtime);
        labsim_stop(facts.as_ptr(), facts.len());
    }
    Some((trace, runtime.running.load(Ordering::Relaxed)))
}

fn facts(runtime: &Runtime) -> String {
    let scheduler = runtime.scheduler.borrow();
    let mut text = format!(
        "{} {} {:p} {:p} {:p} {:p}\n",
        scheduler.trace.hash(),
        scheduler.node(OUTSIDE).clock.monotonic(0),
        &STOP_AT,
        &PASSED,
        scheduler.clock(),
        &runtime.running
    );
    for (id, thread) in (0..).map(ThreadId).zip(runtime.threads.borrow().iter()) {
        let slot = scheduler.thread(id);
        let node = scheduler.node(slot.node);
        let lives = slot.started && slot.state != State::Finished && !node.crashed && !node.abandoned;
        let kernel_id = if lives { thread.carrier.kernel_id.load(Ordering::Relaxed) } else { 0 };
        let (clock, name) = (node.clock.local(scheduler.now()), runtime.name_of(id));
        let _ = writeln!(text, "{kernel_id}\t{clock}\t{}\t{}", node.name.escape_debug(), name.escape_debug());
    }
    text
}

/// The debugger has a breakpoint here.
#[unsafe(no_mangle)]
#[inline(never)]
extern "C" fn labsim_stop(facts: *const u8, length: usize) {
    black_box((facts, length));
}
