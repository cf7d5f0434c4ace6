//! The options of a run.

use std::time::Duration;

/// The variable with the names of those that an isolated run sees, separated by commas.
pub const SHOWN: &str = "LAB_ENV";
/// The bytes that an isolated run may write to files.
pub const WRITTEN_MAX: u64 = 64 << 20;

/// The options of one run. Two runs of the same executable in new processes are identical if their options
/// for the schedule (`seed`, `schedule`, `livelock_switches`) are equal.
#[derive(Clone, Debug)]
pub struct Options {
    /// Determines all random choices of the run.
    pub seed: u64,
    /// How the seed determines the schedule.
    pub schedule: Schedule,
    /// How threads take turns. This does not affect the schedule.
    pub handover: Handover,
    /// The run ends if it uses this much real time. It has failed, unless [the machine](crate#limits) is the reason.
    pub wall_max: Duration,
    /// The run fails if its process and its copies use this much CPU time. Only in virtual time.
    pub cpu_max: Duration,
    /// The run fails if its heap exceeds this number of bytes (rounded up as the allocator does). Needs
    /// [`Alloc`](crate::Alloc) as the global allocator.
    pub memory_max: usize,
    /// The run fails if a thread uses this much CPU time without waiting or yielding: a busy loop. A slow processor
    /// gets more time in proportion. Once a loop has reached this limit or `memory_max`, later runs get a tenth of a
    /// second in that loop.
    pub busy_max: Duration,
    /// The run fails if it makes no progress and uses no CPU time for this long, although it could run: a
    /// thread waits for something outside virtual time. Waits for processes and file locks add up.
    pub still_max: Duration,
    /// The run fails after this many consecutive switches without a timer firing: a livelock. Preemptions do
    /// not count.
    pub livelock_switches: u64,
    /// The run fails if a thread waits this much virtual time for a lock while other threads continue.
    pub stuck_max: Duration,
    /// The run fails if threads wait for each other's locks in a cycle, or if a thread waits for a lock
    /// that it holds itself. This takes effect after one virtual second, even if other threads continue.
    /// Needs a process for each run, as [`Test`](crate::Test) provides.
    ///
    /// Use this only for programs in which the thread that takes a lock also releases it. They must not send
    /// guards to other threads (the feature `send_guard` of `parking_lot`) or call `force_unlock`.
    pub deadlocks: bool,
    /// The run ends with the first panic of any thread. Otherwise, only a panic of the first thread ends it.
    pub end_on_panic: bool,
    /// Records every switch, to find the first difference between two runs.
    pub record: bool,
    /// Hides the host's environment and files from the program, so that a seed gives the same run on every machine:
    /// see [the list](crate#what-a-run-sees-of-its-host).
    pub isolated: bool,
    /// The number of threads that the run may have at once. Without it, only an isolated run has a limit, of 2,048.
    pub threads_max: Option<usize>,
    /// Whether the run does its work in [copies](crate::what_if). Their failures then show stacks. They may do the work
    /// of two runs side by side, so they get twice the threads.
    pub works_in_copies: bool,
}

impl Options {
    /// The defaults for `seed`: 60 s of real time, unlimited CPU time, 4 GiB of memory, 5 s of CPU time for a
    /// busy loop, 30 s without progress, one million switches, and one virtual minute for a lock.
    pub fn new(seed: u64) -> Self {
        Options {
            seed,
            schedule: Schedule::PerSeed,
            handover: Handover::Auto,
            wall_max: Duration::from_secs(60),
            cpu_max: Duration::MAX,
            memory_max: 4 << 30,
            busy_max: Duration::from_secs(5),
            still_max: Duration::from_secs(30),
            livelock_switches: 1_000_000,
            stuck_max: Duration::from_secs(60),
            deadlocks: false,
            end_on_panic: false,
            record: false,
            isolated: false,
            threads_max: None,
            works_in_copies: false,
        }
    }
}

/// How the seed determines the schedule. With every kind, threads switch where they block, sleep or yield.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// A mix of all kinds, determined by the seed, so that many seeds try many kinds. The default.
    PerSeed,
    /// The next thread is drawn uniformly from the runnable ones.
    Uniform {
        /// A thread is preempted at one in this many allocations on average; 0 for never, except after about
        /// 100,000 points without a switch.
        alloc_one_in: u32,
        /// A thread is preempted at one in this many synchronising calls on average; 0 for never, with the
        /// same exception.
        sync_one_in: u32,
    },
    /// Probabilistic concurrency testing. In a program with `n` threads and at most `steps` scheduling
    /// points, it finds a bug of depth `depth` with a probability of at least `1 / (n * steps^(depth - 1))`.
    /// This holds if no thread passes about 100,000 points without a switch. After that, it must give up its
    /// turn, so that others do not starve.
    Pct {
        /// The number of ordering constraints that cause the bug; at least 1.
        depth: u32,
        /// The `depth - 1` changes of priority are drawn from this number of first scheduling points.
        steps: u64,
    },
}

impl Schedule {
    /// Reads `LABSIM_SCHEDULE=uniform:<alloc_one_in>:<sync_one_in>` or `pct:<depth>:<steps>`, to compare
    /// schedules.
    ///
    /// # Panics
    /// Panics if the variable has another value.
    pub(crate) fn of_environment() -> Option<Schedule> {
        let text = std::env::var(Self::VARIABLE).ok()?;
        let schedule = Self::parse(&text);
        assert!(schedule.is_some(), "{}={text:?}: it takes uniform:<n>:<n> or pct:<n>:<n>", Self::VARIABLE);
        schedule
    }

    pub(crate) const VARIABLE: &'static str = "LABSIM_SCHEDULE";

    fn parse(text: &str) -> Option<Schedule> {
        let (kind, numbers) = text.split_once(':')?;
        let (one, other) = numbers.split_once(':')?;
        match kind {
            "uniform" => {
                Some(Schedule::Uniform { alloc_one_in: one.parse().ok()?, sync_one_in: other.parse().ok()? })
            }
            "pct" => Some(Schedule::Pct { depth: one.parse().ok()?, steps: other.parse().ok()? }),
            _ => None,
        }
    }
}

/// How threads take turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handover {
    /// `Fast` if the processor and the kernel support it and no debugger is attached.
    Auto,
    /// One kernel thread uses the stacks and thread-locals of all others. Falls back to `Futex` if this is
    /// impossible.
    Fast,
    /// Each thread sleeps in the kernel until its turn.
    Futex,
}

#[cfg(test)]
mod tests {
    use super::Schedule;

    #[test]
    fn a_schedule_is_read() {
        let uniform = Schedule::Uniform { alloc_one_in: 8, sync_one_in: 0 };
        assert_eq!(Schedule::parse("uniform:8:0"), Some(uniform));
        assert_eq!(Schedule::parse("pct:3:64"), Some(Schedule::Pct { depth: 3, steps: 64 }));
        for wrong in ["", "pct", "pct:3", "pct:3:x", "uniform:-1:2", "other:1:2"] {
            assert_eq!(Schedule::parse(wrong), None, "{wrong}");
        }
    }
}
