//! The thread that waits for a run also watches it. It waits for the end of the run and checks the limits of
//! real time and CPU time. It also detects a thread that computes without giving up its turn, and one that
//! waits where the runtime does not see it. In all these cases it ends the run from outside, after a signal
//! has made the running thread record its stack.

use std::backtrace::Backtrace;
use std::ffi::c_int;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32, Ordering};
use std::time::{Duration, Instant};

use super::state::Runtime;
use super::thread::Thread;
use crate::platform::os::raw;
use crate::platform::os::signal_heap;
use crate::sim::ids::ThreadId;
use crate::sim::options::Options;

/// The time between two checks. The end of the run is noticed immediately.
const PERIOD: Duration = Duration::from_millis(100);
/// The time for an interrupted thread to record its stack.
const STACK_TIMEOUT: Duration = Duration::from_secs(2);
/// This signal is ignored by default, and few programs use it.
const SIGNAL: c_int = libc::SIGURG;

/// The result of watching a run.
#[derive(Debug)]
pub(crate) enum Watch {
    Over,
    /// A thread computes without giving up its turn.
    Busy(ThreadId, Option<Backtrace>),
    /// The run took this much real time.
    OutOfTime(Duration, ThreadId, Option<Backtrace>),
    OutOfCpu(ThreadId, Option<Backtrace>),
    /// A thread waits for something outside the run.
    Still(ThreadId, Option<Backtrace>),
}

/// The run whose running thread must stop; usually null. The signal alone is not sufficient, because other
/// processes may send it.
static STOP: AtomicPtr<Runtime> = AtomicPtr::new(ptr::null_mut());
/// Stop the thread even if it is inside an observer.
static EVEN_IN_OBSERVER: AtomicBool = AtomicBool::new(false);
/// Set when the stopped thread has stored its stack in `STACK`.
static SHOWN: AtomicU32 = AtomicU32::new(0);
static STACK: Mutex<Option<Backtrace>> = Mutex::new(None);

/// The turn of the running thread, as the watchdog first saw it.
#[derive(Default)]
struct Turn {
    progress: u64,
    runner: i32,
    cpu: Duration,
}

impl Turn {
    /// The CPU time of the current turn, given the clock `cpu` of the kernel thread `runner`. On a busy
    /// machine, the runner may change long after the progress, and the clocks of two threads are unrelated.
    fn cpu_used(&mut self, progress: u64, runner: i32, cpu: Duration) -> Duration {
        if (progress, runner) != (self.progress, self.runner) {
            *self = Turn { progress, runner, cpu };
        }
        cpu.saturating_sub(self.cpu)
    }
}

/// Waits for the end of the run. `busy_max` is CPU time, so a thread is not blamed if the machine gives it
/// none.
pub(crate) fn watch(runtime: &'static Runtime, options: &Options) -> Watch {
    let Options { wall_max, cpu_max, busy_max, still_max, .. } = *options;
    install();
    let start = Instant::now();
    let mut turn = Turn::default();
    let mut last_cpu = Duration::ZERO;
    let mut still = 0;
    loop {
        raw::futex_wait(&runtime.over, 0, Some(PERIOD));
        if runtime.over.load(Ordering::Acquire) != 0 {
            return Watch::Over;
        }
        let progress = runtime.progress.load(Ordering::Relaxed);
        let runner = runtime.runner.load(Ordering::Relaxed);
        // Only the CPU time of the running thread counts, and not that of other threads in the process.
        let cpu = raw::cpu_of(runner);
        if turn.cpu_used(progress, runner, cpu) > busy_max {
            let (thread, stack) = interrupt(runtime);
            return Watch::Busy(thread, stack);
        }
        // Counts checks instead of time, because no checks happen while the machine or a debugger stops the
        // process.
        still = if cpu == last_cpu { still + 1 } else { 0 };
        last_cpu = cpu;
        if PERIOD * still > still_max && !is_held_by_debugger(runner, cpu) {
            let (thread, stack) = interrupt(runtime);
            // A waiting thread handles a signal at once. If it does not, the machine keeps it from running.
            return match stack {
                Some(_) => Watch::Still(thread, stack),
                None => Watch::OutOfTime(start.elapsed(), thread, stack),
            };
        }
        if raw::cpu_of_process() > cpu_max {
            let (thread, stack) = interrupt(runtime);
            return Watch::OutOfCpu(thread, stack);
        }
        if start.elapsed() > wall_max {
            let (thread, stack) = interrupt(runtime);
            return Watch::OutOfTime(wall_max, thread, stack);
        }
    }
}

/// Whether a debugger has stopped the kernel thread `runner`, or has let it go on since its clock showed `cpu`. While
/// gdb evaluates a breakpoint, it stops only that thread, and may read symbols for long.
fn is_held_by_debugger(runner: i32, cpu: Duration) -> bool {
    let status = std::fs::read_to_string(format!("/proc/self/task/{runner}/status")).unwrap_or_default();
    status.contains("\nState:\tt") || raw::cpu_of(runner) != cpu
}

/// Makes the running thread record its stack, and stops it for good.
fn interrupt(runtime: &'static Runtime) -> (ThreadId, Option<Backtrace>) {
    signal_heap::open(true);
    STOP.store(ptr::from_ref(runtime).cast_mut(), Ordering::Relaxed);
    for even_in_observer in [false, true] {
        EVEN_IN_OBSERVER.store(even_in_observer, Ordering::Relaxed);
        raw::signal_thread(runtime.runner.load(Ordering::Relaxed), SIGNAL);
        let start = Instant::now();
        while SHOWN.load(Ordering::Acquire) == 0 && start.elapsed() < STACK_TIMEOUT {
            raw::futex_wait(&SHOWN, 0, Some(PERIOD));
        }
    }
    signal_heap::open(false);
    let id = ThreadId(runtime.running.load(Ordering::Relaxed));
    SHOWN.store(0, Ordering::Relaxed);
    let stack = STACK.lock().ok().and_then(|mut stack| stack.take());
    (id, stack)
}

fn install() {
    // SAFETY: a zeroed sigaction is valid, and the handler has the signature that SA_SIGINFO requires. It
    // runs on the alternate stack, if there is one, because the thread may have little stack left.
    unsafe {
        let mut action: libc::sigaction = MaybeUninit::zeroed().assume_init();
        action.sa_sigaction =
            handler as extern "C" fn(c_int, *mut libc::siginfo_t, *mut libc::c_void) as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK | libc::SA_RESTART;
        libc::sigaction(SIGNAL, &action, ptr::null_mut());
    }
}

extern "C" fn handler(_: c_int, _: *mut libc::siginfo_t, context: *mut libc::c_void) {
    if let Some(thread) = Thread::current() {
        // The run's state must stay consistent for the report. If the thread is inside the runtime, it stops
        // when it leaves.
        if stop_is_asked(thread) && !thread.inside.get() {
            // SAFETY: with SA_SIGINFO, the kernel passes the context of this thread, which will not continue
            // from it.
            unsafe { correct_program_counter(&mut *context.cast::<libc::ucontext_t>()) };
            stop_here(thread);
        }
    }
}

/// Makes the stack show the function and the line that were interrupted. A stack contains return addresses.
/// To find the call, one is subtracted from each, and also from the address at which a signal arrived. At the
/// first instruction of a function or a loop, the result is in the previous function or in the padding. So
/// this function adds one, with two exceptions. After a single-byte instruction that moves the stack pointer,
/// the stack is unwound differently. And a thread that waits in the kernel is at the instruction after its
/// system call, as if it were a return address. The next instruction may belong to another function if the
/// call was inlined. On aarch64, where every instruction has four bytes, only the second exception applies.
///
/// # Safety
///
/// The context must be that of a thread that was about to execute an instruction and will not continue.
unsafe fn correct_program_counter(context: &mut libc::ucontext_t) {
    #[cfg(target_arch = "x86_64")]
    {
        let counter = &mut context.uc_mcontext.gregs[libc::REG_RIP as usize];
        // SAFETY: executable memory is readable.
        let instruction = unsafe { *(*counter as *const u8) };
        // push and pop, pushf, popf, ret, leave
        let moves_the_stack = matches!(instruction, 0x50..=0x5f | 0x9c | 0x9d | 0xc3 | 0xc9);
        let follows_a_system_call = raw::read_memory(*counter as usize - 2) == Some([0x0f, 0x05]);
        if !moves_the_stack && !follows_a_system_call {
            *counter += 1;
        }
    }
    #[cfg(target_arch = "aarch64")]
    {
        const SVC_0: u32 = 0xd400_0001;
        let counter = &mut context.uc_mcontext.pc;
        if raw::read_memory(*counter as usize - 4) != Some(SVC_0.to_le_bytes()) {
            *counter += 1;
        }
    }
}

/// Whether the running thread must stop for good. An observer should first finish, because it uses the same
/// allocator as the code that writes the report, and may hold a lock of the C library.
#[inline]
pub(crate) fn stop_is_asked(thread: &Thread) -> bool {
    ptr::eq(STOP.load(Ordering::Relaxed), thread.runtime)
        && (thread.quiet.get() == 0 || EVEN_IN_OBSERVER.load(Ordering::Relaxed))
}

/// Records the stack and stops for good. The thread's work is never resumed, so the capture need not be safe
/// for signal handlers. If it hangs, the report has no stack.
#[cold]
pub(crate) fn stop_here(thread: &Thread) -> ! {
    thread.inside.set(true);
    let stack = Backtrace::force_capture();
    if let Ok(mut slot) = STACK.try_lock() {
        *slot = Some(stack);
    }
    raw::futex_post(&SHOWN);
    raw::park_forever()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Regression test: the watchdog read its own clock, and reported a busy loop.
    #[test]
    fn a_run_that_has_not_started_has_used_no_cpu_time() {
        assert_eq!(Turn::default().cpu_used(0, 0, raw::cpu_of(0)), Duration::ZERO);
    }

    #[test]
    fn a_turn_lasts_until_there_is_progress() {
        let mut turn = Turn::default();
        assert_eq!(turn.cpu_used(1, 100, SECOND), Duration::ZERO);
        assert_eq!(turn.cpu_used(1, 100, 7 * SECOND), 6 * SECOND);
        assert_eq!(turn.cpu_used(2, 100, 8 * SECOND), Duration::ZERO);
    }

    #[test]
    fn a_new_runner_is_not_charged_for_its_earlier_turns() {
        let mut turn = Turn::default();
        turn.cpu_used(1, 100, SECOND);
        assert_eq!(turn.cpu_used(1, 101, 9 * SECOND), Duration::ZERO);
        assert_eq!(turn.cpu_used(1, 101, 10 * SECOND), SECOND);
    }
}
