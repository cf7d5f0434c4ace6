//! The thread that waits for a run also watches it. It waits for the end of the run and checks the limits of
//! real time and CPU time. It also detects a thread that computes without ever waiting, and one that waits where the
//! runtime does not see it. In all these cases it ends the run from outside, after a signal has made the running
//! thread record its stack. The same signal takes samples of long [`bursts`].

use std::backtrace::Backtrace;
use std::ffi::c_int;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32, Ordering};
use std::time::{Duration, Instant};

use super::bursts::{self, Burst, BurstId, Bursts};
use super::state::{Ending, Runtime};
use super::thread::Thread;
use crate::platform::os::{call_stack, heap, raw, signal_heap, slowness};
use crate::platform::runaway::{KNOWN_WAIT, known_loops};
use crate::sim::ids::ThreadId;

/// The time between two checks. The end of the run is noticed immediately.
const PERIOD: Duration = Duration::from_millis(10);
/// The CPU time that one burst may spend in [known loops](crate::platform::runaway). A loop that ends, such as one over
/// a log, takes microseconds.
const KNOWN_LOOP_MAX: Duration = Duration::from_millis(100);
/// The same two for a copy of the run. Every run may make a copy, and passes although that gives no answer. So this
/// limit must be small beside the time of a run.
const PERIOD_OF_COPY: Duration = Duration::from_millis(2);
const KNOWN_LOOP_MAX_OF_COPY: Duration = Duration::from_millis(8);
/// A check that is this late counts as a stop of the process. A very busy machine can cause that delay too.
const STOP_MIN: Duration = Duration::from_millis(100);
/// The CPU time that a waiting thread may use for a stop. We have measured up to 0.24 ms.
const CPU_OF_STOP: Duration = Duration::from_millis(1);
/// The time for an interrupted thread to record its stack.
const STACK_TIMEOUT: Duration = Duration::from_secs(2);
/// This signal is ignored by default, and few programs use it.
const SIGNAL: c_int = libc::SIGURG;

/// A run that the watchdog has ended.
#[derive(Debug)]
pub(crate) struct Interrupted {
    pub(crate) limit: Limit,
    /// The thread that ran last, and its stack.
    pub(crate) thread: ThreadId,
    pub(crate) stack: Option<Backtrace>,
}

/// The limit at which the watchdog has ended a run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Limit {
    /// A thread computes without ever waiting.
    Busy,
    /// A thread does that in a loop which has not ended in an earlier run.
    KnownLoop,
    /// A thread does that in a loop which has filled the memory of an earlier run.
    KnownAllocatingLoop,
    /// The run took this much real time.
    RealTime(Duration),
    /// The run and its copies used this much CPU time.
    Cpu(Duration),
    /// A thread waits for something outside the run.
    OutsideWait,
    /// A thread does that, and an earlier run has reached the limit for it.
    KnownOutsideWait,
}

/// The run whose running thread must stop; usually null. The signal alone is not sufficient, because other
/// processes may send it.
static STOP: AtomicPtr<Runtime> = AtomicPtr::new(ptr::null_mut());
/// Stop the thread even if it is inside an observer.
static EVEN_IN_OBSERVER: AtomicBool = AtomicBool::new(false);
/// Set when the stopped thread has stored its stack in `STACK`.
static SHOWN: AtomicU32 = AtomicU32::new(0);
static STACK: Mutex<Option<Backtrace>> = Mutex::new(None);

/// Create this before the run starts, because that allocates.
pub(crate) struct Watchdog {
    runtime: &'static Runtime,
    bursts: Bursts,
    period: Duration,
    known_loop_max: Duration,
    is_wait_known: bool,
    idle: Idle,
}

/// The real time in which the running thread has used no CPU time.
#[derive(Default)]
struct Idle {
    /// The thread's CPU clock at the last check.
    clock: Duration,
    /// The time since that clock has last moved.
    in_a_row: Duration,
    /// The time that the program has spent in [calls that wait](Runtime::waits_outside), in the whole run.
    in_calls: Duration,
    /// The time of the last check.
    checked: Option<Instant>,
    /// The time of the first check after the last stop of the process.
    continued: Option<Instant>,
}

impl Idle {
    /// Notes a check. Returns whether it follows a stop so closely that the thread may still handle its signals.
    fn follows_stop(&mut self, now: Instant) -> bool {
        if self.checked.replace(now).is_some_and(|last| now - last > STOP_MIN) {
            self.continued = Some(now);
        }
        self.continued.is_some_and(|continued| now - continued < STOP_MIN / 2)
    }
}

/// The burst that executes now, its kernel thread, and the CPU clock of that thread. Other threads in the process do
/// not count.
#[derive(Clone, Copy)]
struct Running {
    id: BurstId,
    runner: i32,
    clock: Duration,
}

impl Running {
    fn in_run(runtime: &Runtime) -> Running {
        let (id, runner) = (runtime.progress.load(Ordering::Relaxed), runtime.runner.load(Ordering::Relaxed));
        Running { id, runner, clock: raw::cpu_of(runner) }
    }
}

impl Watchdog {
    pub(crate) fn of_run(runtime: &'static Runtime) -> Watchdog {
        install();
        Watchdog::new(runtime, PERIOD, KNOWN_LOOP_MAX)
    }

    /// Call this in the copy.
    pub(crate) fn of_copy(runtime: &'static Runtime) -> Watchdog {
        Watchdog::new(runtime, PERIOD_OF_COPY, KNOWN_LOOP_MAX_OF_COPY)
    }

    fn new(runtime: &'static Runtime, period: Duration, known_loop_max: Duration) -> Watchdog {
        let known = known_loops().clone();
        let is_wait_known = known.contains(KNOWN_WAIT);
        let bursts = Bursts::new(known, period);
        Watchdog { runtime, bursts, period, known_loop_max, is_wait_known, idle: Idle::default() }
    }

    /// Waits for the end of the run. Returns `None` if it has ended by itself.
    pub(crate) fn watch(mut self, wall_max: Duration, cpu_max: Duration) -> Option<Interrupted> {
        let (runtime, start) = (self.runtime, Instant::now());
        while !self.wait_for_end() {
            let running = Running::in_run(runtime);
            let of_time = || match (raw::cpu_with_children() > cpu_max, start.elapsed() > wall_max) {
                (true, _) => Some(Limit::Cpu(cpu_max)),
                (false, true) => Some(Limit::RealTime(wall_max)),
                (false, false) => None,
            };
            let limit = self.check_burst(running).or_else(|| self.check_waits(running)).or_else(of_time);
            let Some(limit) = limit else { continue };
            let (thread, stack) = interrupt(runtime);
            let limit = match (limit, &stack) {
                // A waiting thread handles a signal at once. If it does not, the machine keeps it from running.
                (Limit::OutsideWait, None) => Limit::RealTime(start.elapsed()),
                _ => limit,
            };
            if matches!(limit, Limit::OutsideWait) {
                known_loops().extend([KNOWN_WAIT]);
            }
            return Some(Interrupted { limit, thread, stack });
        }
        None
    }

    /// Waits until the next check is due. Returns whether the run is over.
    fn wait_for_end(&self) -> bool {
        raw::futex_wait(&self.runtime.over, 0, Some(self.period));
        if self.runtime.over.load(Ordering::Acquire) == 0 {
            return false;
        }
        if matches!(*self.runtime.ending.borrow(), Some(Ending::Memory)) {
            let burst = self.runtime.progress.load(Ordering::Relaxed);
            known_loops().extend(self.bursts.allocating_loop(burst, heap::limit()));
        }
        true
    }

    /// Both limits are CPU time, so a thread is not reported if the machine gives it none.
    fn check_burst(&mut self, Running { id, runner, clock }: Running) -> Option<Limit> {
        let burst @ Burst { cpu, in_known_loop, allocates, .. } = self.bursts.observe(id, runner, clock);
        // The first comparison saves nearly all runs the measurement.
        let exceeds = |used: Duration, limit: Duration| used > limit && used > slowness::allow_for(limit);
        if exceeds(cpu, self.runtime.busy_max) {
            known_loops().extend(self.bursts.busy_loop(id));
            return Some(Limit::Busy);
        }
        if exceeds(in_known_loop, self.known_loop_max) {
            return Some(if allocates { Limit::KnownAllocatingLoop } else { Limit::KnownLoop });
        }
        if self.bursts.ask_for_sample(&burst) {
            raw::signal_thread(runner, SIGNAL);
        }
        None
    }

    /// A busy machine also keeps a thread from using CPU time. So short times add up only while the program is in a
    /// call that waits. Any other wait must reach the limit in one piece.
    fn check_waits(&mut self, Running { runner, clock, .. }: Running) -> Option<Limit> {
        let Watchdog { runtime, idle, period, .. } = self;
        let used = std::mem::replace(&mut idle.clock, clock).abs_diff(clock);
        if idle.follows_stop(Instant::now()) && used < CPU_OF_STOP && !used.is_zero() {
            return None; // This shows neither work nor a wait.
        }
        if !used.is_zero() || runtime.waits_for_copy.load(Ordering::Relaxed) {
            idle.in_a_row = Duration::ZERO;
            return None;
        }
        // Counts checks instead of time, because no checks happen while the machine or a debugger stops the process.
        idle.in_a_row += *period;
        if runtime.waits_outside.load(Ordering::Relaxed) {
            idle.in_calls += *period;
        }
        if self.is_wait_known && idle.in_calls > self.known_loop_max {
            return Some(Limit::KnownOutsideWait);
        }
        let is_over_limit = idle.in_a_row.max(idle.in_calls) > runtime.still_max;
        (is_over_limit && !is_held_by_debugger(runner, clock)).then_some(Limit::OutsideWait)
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
        let start = Instant::now();
        while SHOWN.load(Ordering::Acquire) == 0 && start.elapsed() < STACK_TIMEOUT {
            // The thread ignores a signal that arrives while it cannot be unwound.
            raw::signal_thread(runtime.runner.load(Ordering::Relaxed), SIGNAL);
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
    // SAFETY: with SA_SIGINFO, the kernel passes the context of this thread.
    let context = unsafe { &mut *context.cast::<libc::ucontext_t>() };
    if let Some(thread) = Thread::current() {
        // The run's state must stay consistent for the report. If the thread is inside the runtime, it stops
        // when it leaves.
        if stop_is_asked(thread) && !thread.inside.replace(true) {
            if call_stack::is_hidden_by_breakpoint(context) {
                thread.inside.set(false);
                return;
            }
            // SAFETY: the thread will not continue from this context.
            unsafe { correct_program_counter(context) };
            stop_here(thread);
        }
        // The unwinder must not interrupt itself. It runs in a panic, and under a shield while it holds a lock of the C
        // library. A thread that is inside the runtime leaves its sample when it comes out.
        let may_be_unwinding = std::thread::panicking() || thread.shield.get() > 0;
        let takes_sample =
            bursts::sample_is_asked() && !may_be_unwinding && call_stack::can_unwind_from(context);
        if takes_sample && !thread.inside.replace(true) {
            // SAFETY: a thread that executes the program's code holds the baton.
            unsafe { bursts::leave_sample(thread.runtime.progress.load(Ordering::Relaxed)) };
            thread.inside.set(false);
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
        // push and pop, pushf, popf, ret, leave; and a breakpoint, which may stand for any of them
        let moves_the_stack = matches!(instruction, 0x50..=0x5f | 0x9c | 0x9d | 0xc3 | 0xc9 | 0xcc);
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
    let stack = thread.runtime.stack_of_caller();
    if let Ok(mut slot) = STACK.try_lock() {
        *slot = Some(stack);
    }
    raw::futex_post(&SHOWN);
    raw::park_forever()
}
