//! [`Bursts`]: the watchdog's account of threads that compute for long, with samples of their stacks.
//!
//! A *burst* is a thread's work from one wait, yield or poll of the clock to the next. A preemption or a stall does not
//! end it, because several threads that loop and allocate preempt each other for ever.
//!
//! Invariant: nothing here allocates before a limit is reached. The run shares the system's heap with the watchdog, and
//! addresses there should not depend on the machine's timing.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::sim::known_loops::KnownLoops;

use super::loop_hashes;
use crate::platform::os::call_stack::CallStack;
use crate::platform::os::heap;

/// The number of threads whose bursts are followed at the same time.
const THREADS: usize = 64;
/// The number of samples that are kept. Older ones are dropped.
const SAMPLES_MAX: usize = 512;
/// Changes the hashes of a loop that has filled the memory, so that later runs can name that limit.
const ALLOCATES: u64 = u64::MAX;

/// Whether the running thread should leave a sample in `TAKEN`.
static ASKED: AtomicBool = AtomicBool::new(false);
/// Nobody waits for this lock, so a signal handler may use it.
static TAKEN: Mutex<Option<Sample>> = Mutex::new(None);

/// A thread's number in the upper half, and the number of its earlier bursts in the lower.
pub(super) type BurstId = u64;

struct Sample {
    burst: BurstId,
    stack: CallStack,
    heap_bytes: usize,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Burst {
    id: Option<BurstId>,
    /// Its CPU time since the watchdog first saw it.
    pub(super) cpu: Duration,
    /// The part of that time which it has spent in known loops.
    pub(super) in_known_loop: Duration,
    /// Whether the last of these loops is known for filling the memory.
    pub(super) allocates: bool,
    /// The value of `cpu` at its last sample.
    sampled_at: Duration,
    /// The kernel thread that executed it when it was last seen, and the CPU clock of that thread.
    runner: i32,
    clock: Duration,
}

pub(super) struct Bursts {
    /// By the number of the thread.
    latest: [Burst; THREADS],
    /// The kernel thread and its clock at the last check.
    last_check: (i32, Duration),
    samples: VecDeque<Sample>,
    known: KnownLoops,
    /// The time between two checks.
    period: Duration,
}

/// Whether the running thread should call [`leave_sample`].
#[inline]
pub(super) fn sample_is_asked() -> bool {
    ASKED.load(Ordering::Relaxed)
}

/// Records the stack of the calling thread.
///
/// # Safety
/// The thread holds the baton and is inside the runtime. If a signal has interrupted it, it was not unwinding.
#[cold]
pub(super) unsafe fn leave_sample(burst: BurstId) {
    ASKED.store(false, Ordering::Relaxed);
    if let Ok(mut taken) = TAKEN.try_lock() {
        // SAFETY: the caller's promise.
        *taken = Some(Sample { burst, stack: CallStack::capture(), heap_bytes: unsafe { heap::in_use() } });
    }
}

impl Bursts {
    pub(super) fn new(known: KnownLoops, period: Duration) -> Bursts {
        ASKED.store(false, Ordering::Relaxed);
        take_sample();
        let (latest, samples) = ([Burst::default(); THREADS], VecDeque::with_capacity(SAMPLES_MAX));
        Bursts { latest, last_check: (0, Duration::ZERO), samples, known, period }
    }

    /// Notes that the kernel thread `runner`, whose CPU clock shows `clock`, executes this burst. Returns its account.
    pub(super) fn observe(&mut self, id: BurstId, runner: i32, clock: Duration) -> Burst {
        self.collect_sample();
        let (last_runner, last_clock) = std::mem::replace(&mut self.last_check, (runner, clock));
        let burst = &mut self.latest[slot_of(id)];
        // On a busy machine, the runner may change long after the burst, and the clocks of two threads are unrelated.
        if (burst.id, burst.runner) != (Some(id), runner) {
            *burst = Burst { id: Some(id), runner, clock, ..Burst::default() };
        }
        // If one kernel thread executes all threads, the time up to the last check may be that of others.
        let since = if last_runner == runner { last_clock.max(burst.clock) } else { burst.clock };
        burst.cpu += clock.saturating_sub(since);
        burst.clock = clock;
        *burst
    }

    /// Asks for a sample if the burst has computed since its last one. Returns whether the thread needs a signal.
    pub(super) fn ask_for_sample(&self, burst: &Burst) -> bool {
        let is_due = burst.cpu >= burst.sampled_at + self.period / 4;
        if is_due && self.samples.is_empty() {
            // Prepares the unwinder.
            CallStack::capture();
        }
        ASKED.store(is_due, Ordering::Relaxed);
        is_due
    }

    fn collect_sample(&mut self) {
        let Some(sample) = take_sample() else { return };
        let burst = &mut self.latest[slot_of(sample.burst)];
        // An empty stack shares no caller with the others, so the loop would seem to be the thread's first function.
        if burst.id != Some(sample.burst) || sample.stack.positions().is_empty() {
            return;
        }
        let since_last = burst.cpu - std::mem::replace(&mut burst.sampled_at, burst.cpu);
        let is_known = |mark: u64| {
            loop_hashes::of_each_call(sample.stack.positions()).any(|hash| self.known.contains(hash ^ mark))
        };
        let allocates = is_known(ALLOCATES);
        if allocates || is_known(0) {
            burst.allocates = allocates;
            // A machine that keeps the watchdog waiting must not let a single sample decide.
            burst.in_known_loop += since_last.min(2 * self.period);
        }
        if self.samples.len() == SAMPLES_MAX {
            self.samples.pop_front();
        }
        self.samples.push_back(sample);
    }

    /// The hashes of the loop in which a burst has used up its CPU time. Its first half may be other work.
    pub(super) fn busy_loop(&self, id: BurstId) -> Vec<u64> {
        let stacks = Vec::from_iter(self.samples_of(id).map(|sample| sample.stack.positions()));
        loop_hashes::of_loop(&stacks[stacks.len() / 2..])
    }

    /// The hashes of the loop in which a burst has filled a heap of `limit` bytes. Only samples count after which the
    /// heap was large and still grew, so that slow work before one huge allocation is no such loop.
    pub(super) fn allocating_loop(&self, id: BurstId, limit: usize) -> Vec<u64> {
        let last = self.samples_of(id).last().map_or(0, |sample| sample.heap_bytes);
        let while_growing =
            self.samples_of(id).filter(|sample| (limit / 16..last).contains(&sample.heap_bytes));
        let stacks = Vec::from_iter(while_growing.map(|sample| sample.stack.positions()));
        loop_hashes::of_loop(&stacks).into_iter().map(|hash| hash ^ ALLOCATES).collect()
    }

    fn samples_of(&self, id: BurstId) -> impl Iterator<Item = &Sample> {
        self.samples.iter().filter(move |sample| sample.burst == id)
    }
}

fn slot_of(id: BurstId) -> usize {
    (id >> 32) as usize % THREADS
}

fn take_sample() -> Option<Sample> {
    TAKEN.try_lock().ok()?.take()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::own_process::alone;
    use crate::platform::os::raw;

    const OTHER_THREAD: BurstId = 1 << 32;

    /// The seconds of CPU time that each check attributes to its burst. A check has burst, runner and clock.
    fn seconds<const N: usize>(checks: [(BurstId, i32, u64); N]) -> [u64; N] {
        let mut bursts = Bursts::new(KnownLoops::default(), Duration::ZERO);
        checks.map(|(id, runner, clock)| bursts.observe(id, runner, Duration::from_secs(clock)).cpu.as_secs())
    }

    /// Regression test: the watchdog read its own clock, and reported a busy loop.
    #[test]
    fn a_run_that_has_not_started_has_used_no_cpu_time() {
        assert_eq!(raw::cpu_of(0), Duration::ZERO);
    }

    #[test]
    fn a_burst_is_charged_only_for_its_own_time() {
        alone(|| {
            assert_eq!(seconds([(1, 100, 1), (1, 100, 7), (2, 100, 8)]), [0, 6, 0], "a wait ends it");
            assert_eq!(seconds([(1, 100, 1), (1, 101, 9), (1, 101, 10)]), [0, 0, 1], "the runner is new");
            let one_runner = [(1, 100, 1), (1, 100, 2), (OTHER_THREAD, 100, 9), (1, 100, 10)];
            assert_eq!(seconds(one_runner), [0, 1, 0, 2], "a preemption does not end it");
            let two_runners = [(1, 100, 1), (1, 100, 2), (OTHER_THREAD, 101, 9), (1, 100, 3)];
            assert_eq!(seconds(two_runners), [0, 1, 0, 2]);
        });
    }
}
