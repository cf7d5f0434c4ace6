//! Controls one run from outside: starts the first thread, watches the run, and creates the report.

use std::backtrace::Backtrace;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, Once, PoisonError};
use std::thread;
use std::time::Duration;

use super::interpose::host::EmptyEnvironment;
use super::interpose::{pthreads, syscalls};
use super::os::handover::Kind;
use super::os::lock_layout::{self, Lock};
use super::os::unlock_points::UnlockPoints;
use super::os::{backtrace, heap};
use super::runtime::resources::Exceeded;
use super::runtime::runtime_ops::Inside;
use super::runtime::scope::Scope;
use super::runtime::state::{Ending, HAS_BEGUN, Runtime, Waits};
use super::runtime::thread::Thread;
use super::runtime::watchdog::{Interrupted, Limit, Watchdog};
use super::runtime::{coverage, diagnosis};
use crate::sim::ids::{FIRST, ThreadId};
use crate::sim::options::{Handover, Options};
use crate::sim::report::{
    Excess, Limitation, PanicNote, ProcessEnd, RecordedStep, RunFailure, RunReport, ThreadDump,
    reported_failure,
};
use crate::sim::scheduler::State;

/// The reason why this process cannot simulate, if it cannot.
pub(crate) fn unsupported() -> Option<&'static str> {
    (!syscalls::is_in_place()).then_some("the C library's functions are not those of this executable")
}

/// See [`crate::run`]. `locks` are the locks from the report of an earlier run, to find their holders. The
/// list is empty for the first run of a process, and `None` if the run cannot be repeated.
pub(crate) fn run<R, F>(options: &Options, locks: Option<&[u64]>, f: F) -> RunReport<R>
where
    R: Send + 'static,
    F: FnOnce() -> R + Send + 'static,
{
    // One run at a time, because runs share the allocator's region. Each run first removes what the previous
    // one left. If a process has only one run, it ends without this work.
    static EARLIER: Mutex<Option<&Runtime>> = Mutex::new(None);
    let mut earlier = EARLIER.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(earlier) = *earlier {
        earlier.idle.borrow_mut().dismiss();
    }
    HAS_BEGUN.store(true, Ordering::Relaxed);
    install_panic_hook();
    // SAFETY: passes no memory. Only one thread of a run executes at a time, so the threads do not need
    // separate heaps in libc, each of which would cost a mapping.
    unsafe { libc::mallopt(libc::M_ARENA_MAX, 1) };
    heap::set_limit(options.memory_max);

    let debugged = debugged();
    let runtime = Runtime::new(options, choose(options.handover, debugged), debugged, locks);
    *earlier = Some(runtime);
    let watchdog = Watchdog::of_run(runtime);
    let returned = Arc::new(Mutex::new(None));
    let slot = Arc::clone(&returned);
    // SAFETY: a run that can be repeated has its own process, in which no thread executes before or after the run.
    let environment = (options.isolated && locks.is_some()).then(|| unsafe { EmptyEnvironment::enter() });
    pthreads::adopt_next(runtime);
    let one_processor = OneProcessor::enter();
    let first = thread::Builder::new().name("main".into()).spawn(move || {
        let result = panic::catch_unwind(AssertUnwindSafe(f));
        if let Some(inside) = Inside::enter() {
            let returned = result.is_ok();
            *slot.lock().unwrap_or_else(PoisonError::into_inner) = Some(result);
            if !returned {
                inside.end_in_panic();
            }
            inside.end(Ending::Returned);
        }
    });
    drop(one_processor);
    if let Err(error) = first {
        panic!("labsim: no thread for the run: {error}");
    }
    let interrupted = watchdog.watch(options.wall_max, options.cpu_max);
    drop(environment);
    UnlockPoints::end();
    coverage::stop(runtime);
    let unfinished = matches!(*runtime.ending.borrow(), Some(Ending::Unfinished));
    let value = match interrupted {
        None => returned.lock().unwrap_or_else(PoisonError::into_inner).take(),
        Some(_) => None,
    };
    let excess = excess(runtime);
    let result = match value {
        Some(Ok(value)) => Ok(value),
        Some(Err(payload)) => {
            Err(reported_failure(&*payload).unwrap_or_else(|| failure(runtime, interrupted)))
        }
        None => Err(failure(runtime, interrupted)),
    };
    RunReport { excess, ..report(runtime, options, result, unfinished) }
}

fn choose(wanted: Handover, debugged: bool) -> Kind {
    let fast = match wanted {
        Handover::Futex => false,
        Handover::Fast => Kind::fast_is_possible(),
        Handover::Auto => Kind::fast_is_possible() && !debugged,
    };
    if fast { Kind::Fast } else { Kind::Futex }
}

/// Keeps all threads of a run on one processor. They run one at a time, so on one processor they wake and
/// start each other at lower cost. This saves a fifth of the CPU time of the labs' tests, and two fifths of
/// their wall time with as many runs at once as processors. The processor is the one on which the system has
/// placed the caller, because it was as free as any other at that moment. A fixed number would be the same in
/// all containers that share a machine.
///
/// Dropping this restores the processors of the calling thread. Threads that it has started stay on the single
/// processor.
struct OneProcessor(Option<libc::cpu_set_t>);

impl OneProcessor {
    fn enter() -> Self {
        // SAFETY: zeroed sets are valid, and their size is correct. This only improves speed, so errors are
        // ignored.
        unsafe {
            let mut own: libc::cpu_set_t = std::mem::zeroed();
            if libc::sched_getaffinity(0, size_of_val(&own), &mut own) != 0 {
                return OneProcessor(None);
            }
            let mut one: libc::cpu_set_t = std::mem::zeroed();
            libc::CPU_SET(libc::sched_getcpu().max(0) as usize, &mut one);
            OneProcessor((libc::sched_setaffinity(0, size_of_val(&one), &one) == 0).then_some(own))
        }
    }
}

impl Drop for OneProcessor {
    fn drop(&mut self) {
        if let Some(own) = &self.0 {
            // SAFETY: a valid set with its correct size.
            unsafe { libc::sched_setaffinity(0, size_of_val(own), own) };
        }
    }
}

/// Whether a debugger is attached. Exchanged FS bases would confuse it.
pub(crate) fn debugged() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    status.lines().any(|line| line.strip_prefix("TracerPid:").is_some_and(|pid| pid.trim() != "0"))
}

/// The failure of a run that the watchdog has interrupted, or else has ended by itself without a result.
pub(crate) fn failure(runtime: &Runtime, interrupted: Option<Interrupted>) -> RunFailure {
    let Some(Interrupted { limit, thread, stack }) = interrupted else {
        return ended(runtime, runtime.ending.take().unwrap_or(Ending::Panicked));
    };
    let dump =
        |state: &str| ThreadDump { state: state.into(), ..diagnosis::dump(runtime, thread, stack.as_ref()) };
    let early = |state: &str| dump(&format!("{state} in an earlier run or check, so it was stopped early"));
    match limit {
        Limit::Busy => RunFailure::BusyLoop(dump("runs")),
        Limit::KnownLoop => RunFailure::BusyLoop(early("runs in a loop that did not end")),
        Limit::KnownAllocatingLoop => {
            let state = format!("runs in a loop that reached the limit of {} MiB", heap::limit() >> 20);
            RunFailure::MemoryLimit(heap::peak(), early(&state))
        }
        Limit::RealTime(after) => RunFailure::WallLimit(after, dump("runs")),
        Limit::Cpu(limit) => RunFailure::CpuLimit(limit, dump("runs")),
        Limit::OutsideWait => RunFailure::OutsideWait(dump("runs")),
        Limit::KnownOutsideWait => RunFailure::OutsideWait(early(&format!(
            "waits, and such waits reached their limit of {:?}",
            runtime.still_max
        ))),
    }
}

/// The excess that has ended the run, if any.
fn excess(runtime: &Runtime) -> Option<Excess> {
    match &*runtime.ending.borrow() {
        Some(Ending::Exceeded(exceeded)) => Some(describe(runtime, exceeded)),
        _ => None,
    }
}

fn describe(runtime: &Runtime, Exceeded { headline, threads }: &Exceeded) -> Excess {
    let dump = |(id, state, stack): &(ThreadId, String, Option<Backtrace>)| ThreadDump {
        state: state.clone(),
        ..diagnosis::dump(runtime, *id, stack.as_ref())
    };
    Excess { headline: headline.clone(), threads: threads.iter().map(dump).collect() }
}

/// The failure that corresponds to an ending.
pub(crate) fn ended(runtime: &Runtime, ending: Ending) -> RunFailure {
    match ending {
        Ending::Returned | Ending::Panicked => RunFailure::Panicked(last_panic(runtime)),
        Ending::Deadlock => RunFailure::Deadlock(all(runtime)),
        Ending::Livelock => RunFailure::Livelock(all(runtime)),
        Ending::Stuck => {
            let stuck = diagnosis::waits(runtime, &runtime.stacks_shown.borrow()).at_lock;
            let others = all(runtime).into_iter().filter(|thread| !stuck.contains(thread)).collect();
            RunFailure::Stuck(stuck, others)
        }
        // This failure is never shown.
        Ending::Unfinished => RunFailure::Stuck(Vec::new(), Vec::new()),
        Ending::Memory => RunFailure::MemoryLimit(heap::limit(), ended_here(runtime).0),
        Ending::Exceeded(exceeded) => RunFailure::Reported(describe(runtime, &exceeded).to_string()),
        Ending::Exit(code) => RunFailure::ProcessEnded(ProcessEnd::Exit(code), ended_here(runtime).0),
        Ending::Abort => {
            let (thread, stack) = ended_here(runtime);
            let end = stack.map_or(ProcessEnd::Abort, |stack| backtrace::why_aborted(&stack));
            RunFailure::ProcessEnded(end, thread)
        }
    }
}

/// The thread that ended the run, and its stack.
fn ended_here(runtime: &Runtime) -> (ThreadDump, Option<Backtrace>) {
    let (id, stack) = runtime.stacks_shown.borrow_mut().pop().unzip();
    let dump = diagnosis::dump(runtime, id.unwrap_or(FIRST), stack.as_ref());
    (ThreadDump { state: "runs".into(), ..dump }, stack)
}

/// The panic that ended the run.
pub(crate) fn last_panic(runtime: &Runtime) -> PanicNote {
    let note = runtime.panics.borrow().last().cloned();
    note.unwrap_or_else(|| PanicNote {
        thread: "main".into(),
        node: String::new(),
        at: Duration::ZERO,
        message: "a panic was raised without a message".into(),
        location: "unknown".into(),
    })
}

/// All threads that could run again, with their stacks if recorded.
fn all(runtime: &Runtime) -> Vec<ThreadDump> {
    let shown = runtime.stacks_shown.borrow();
    let stack = |id| shown.iter().find(|(shown, _)| *shown == id).map(|(_, stack)| stack);
    alive(runtime).into_iter().map(|id| diagnosis::dump(runtime, id, stack(id))).collect()
}

fn alive(runtime: &Runtime) -> Vec<ThreadId> {
    let scheduler = runtime.scheduler.borrow();
    let ids = (0..scheduler.threads().len() as u32).map(ThreadId);
    ids.filter(|id| scheduler.thread(*id).state != State::Finished && !scheduler.is_stopped(*id)).collect()
}

fn report<R>(
    runtime: &Runtime,
    options: &Options,
    result: Result<R, RunFailure>,
    unfinished: bool,
) -> RunReport<R> {
    // The first thread is always alive.
    let others = alive(runtime).into_iter().filter(|id| *id != ThreadId(0));
    let alive = others.map(|id| diagnosis::dump(runtime, id, None)).collect();
    let panicked = matches!(result, Err(RunFailure::Panicked(_) | RunFailure::Reported(_)));
    let at_end = diagnosis::waits(runtime, &runtime.stacks_shown.take());
    let waits = match runtime.waits.take() {
        Some(waits) if panicked || unfinished => waits,
        _ => Waits { at_lock: Vec::new(), elsewhere: Vec::new(), ..at_end },
    };
    let limitations = limitations(runtime, result.is_err(), &waits);
    let Waits { at_lock, elsewhere, locks, .. } = waits;
    // Each lock once, because a second run reads all of them at every switch.
    let mut locks: Vec<u64> = locks.into_iter().map(Lock::number).collect();
    locks.sort_unstable();
    locks.dedup();
    let blocking_holds = if unfinished {
        Vec::new()
    } else {
        runtime.blocking_holds.report(&runtime.scheduler.borrow(), |id| runtime.name_of(id))
    };
    let foreign_wakes = if unfinished || result.is_ok() {
        Vec::new()
    } else {
        runtime.foreign_wakes.report(&runtime.scheduler.borrow(), |id| runtime.name_of(id))
    };
    let count = if options.record { runtime.threads.borrow().len() } else { 0 };
    let names = (0..count as u32).map(|id| runtime.name_of(ThreadId(id))).collect();
    let mut scheduler = runtime.scheduler.borrow_mut();
    let steps = scheduler.trace.take_steps();
    RunReport {
        result,
        seed: options.seed,
        simulated: true,
        elapsed: Duration::from_nanos(scheduler.now()),
        trace: scheduler.trace.hash(),
        switches: scheduler.switches,
        threads: scheduler.threads().len(),
        memory_peak: heap::peak(),
        alive,
        stuck: at_lock,
        waiting: elsewhere,
        blocking_holds,
        foreign_wakes,
        nested_reads: if unfinished { Vec::new() } else { runtime.nested_reads.report() },
        panics: runtime.panics.take(),
        limitations,
        steps: steps.iter().map(|s| RecordedStep { thread: s.thread, now: s.now, hash: s.hash }).collect(),
        names,
        locks,
        unfinished,
        excess: None,
    }
}

/// The mechanisms that the run needed and could not use.
fn limitations(runtime: &Runtime, failed: bool, waits: &Waits) -> Vec<Limitation> {
    let needs_locks = failed || runtime.deadlock_search.is_some();
    let of_locks = if needs_locks && !lock_layout::can_read_memory() {
        Some(Limitation::MemoryUnreadable)
    } else {
        waits.unknown_layout.then_some(Limitation::UnknownLockLayout)
    };
    runtime.unlock_points.limitation().into_iter().chain(of_locks).collect()
}

/// Records panics of run threads. The previous hook still prints them, as an observer.
fn install_panic_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if Thread::current().is_none() {
                return previous(info);
            }
            let _scope = Scope::observe();
            note(info);
            previous(info);
        }));
    });
}

fn note(info: &PanicHookInfo<'_>) {
    let message = crate::text_limits::panic_text(info.payload());
    let location = info.location().map(ToString::to_string).unwrap_or_default();
    if let Some(inside) = Inside::enter() {
        let runtime = inside.runtime();
        let thread = runtime.name_of(inside.thread.id);
        let (node, at) = {
            let scheduler = inside.scheduler();
            let node = scheduler.node(scheduler.thread(inside.thread.id).node);
            (node.name.clone(), Duration::from_nanos(scheduler.now()))
        };
        runtime.ends_by_panic.set(runtime.end_on_panic || runtime.end_of_copy.get().is_some());
        runtime.panics.borrow_mut().push(PanicNote { thread, node, at, message, location });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::thread;
    use std::time::Duration;

    use parking_lot::Mutex;

    use crate::Options;
    use crate::own_process::alone;

    /// Regression test: a lock was listed for each thread that waited for it, and the second run reads every
    /// listed lock at every switch. With 200 threads, this used most of its CPU time.
    #[test]
    fn a_lock_that_many_threads_wait_for_is_named_once() {
        alone(|| {
            let report = crate::run(Options::new(1), || {
                let lock = Arc::new(Mutex::new(0));
                std::mem::forget(lock.lock());
                for _ in 0..20 {
                    let theirs = Arc::clone(&lock);
                    thread::spawn(move || *theirs.lock() += 1);
                }
                thread::sleep(Duration::from_secs(2));
                panic!("they still wait");
            });
            assert_eq!((report.stuck.len(), report.locks.len()), (20, 1));
        });
    }
}
