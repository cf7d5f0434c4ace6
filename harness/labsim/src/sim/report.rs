//! The result of a run.

use std::any::Any;
use std::fmt;
use std::time::Duration;

/// The result of one run, with details.
#[derive(Debug)]
pub struct RunReport<R> {
    /// The return value of the closure, or the reason why the run ended without one.
    pub result: Result<R, RunFailure>,
    /// The seed of the run.
    pub seed: u64,
    /// Whether time was virtual. If not, `trace` is 0 and the seed does not replay the schedule.
    pub simulated: bool,
    /// The duration of the run on its own clock.
    pub elapsed: Duration,
    /// A hash of all switches and events.
    pub trace: u64,
    /// How often a thread was resumed.
    pub switches: u64,
    /// The number of threads started, including the first one.
    pub threads: usize,
    /// The maximum size of the run's heap in bytes; 0 without [`Alloc`](crate::Alloc).
    pub memory_peak: usize,
    /// Threads that had not ended at the end of the run, without their stacks. Excludes those of crashed
    /// nodes.
    pub alive: Vec<ThreadDump>,
    /// If the run failed by a panic: threads that had waited for a lock for at least one virtual second.
    pub stuck: Vec<ThreadDump>,
    /// If the run failed by a panic: threads that had waited that long for anything else, without a time
    /// limit.
    pub waiting: Vec<ThreadDump>,
    /// The locations at which threads of [watched](crate::node::Node::watch_locks) nodes have waited while they
    /// held a lock that others needed. The longest delay comes first.
    pub blocking_holds: Vec<BlockingHold>,
    /// If the run failed: the first times that a thread of a watched node woke one of another watched node, outside
    /// of [`no_preempt`](crate::no_preempt) scopes, through a channel or an executor.
    pub foreign_wakes: Vec<ForeignWake>,
    /// The stacks, as in [`ThreadDump::stack`], of threads that took the read lock of an `RwLock` which they
    /// already held. `try_read` and `read_recursive` do not count. Only the 20,000 reads after a node first
    /// [stalls](crate::node::Node::set_stalls) are examined, and only on x86_64 without a debugger.
    pub nested_reads: Vec<Vec<String>>,
    /// All panics in order, including caught ones.
    pub panics: Vec<PanicNote>,
    /// The mechanisms that the run needed and could not use here. They do not change the result.
    pub limitations: Vec<Limitation>,
    /// With `record`: all switches, and the names of the threads.
    pub(crate) steps: Vec<RecordedStep>,
    pub(crate) names: Vec<String>,
    /// The locks that threads waited for when the run failed, encoded as numbers. A second run uses them to
    /// find out which threads hold them.
    pub(crate) locks: Vec<u64>,
    /// The run stopped only to request a second one in which these locks are watched.
    pub(crate) unfinished: bool,
    pub(crate) excess: Option<Excess>,
}

impl<R> RunReport<R> {
    /// The limit of threads or files that has ended the run. Its result is then [`RunFailure::Reported`], because that
    /// enum can get no further variant.
    ///
    pub fn excess(&self) -> Option<&Excess> {
        self.excess.as_ref()
    }

    /// Converts the result of the report.
    pub fn map<S>(self, f: impl FnOnce(R) -> S) -> RunReport<S> {
        let RunReport { result, seed, simulated, elapsed, trace, switches, threads, memory_peak, .. } = self;
        RunReport {
            result: result.map(f),
            seed,
            simulated,
            elapsed,
            trace,
            switches,
            threads,
            memory_peak,
            alive: self.alive,
            stuck: self.stuck,
            waiting: self.waiting,
            blocking_holds: self.blocking_holds,
            foreign_wakes: self.foreign_wakes,
            nested_reads: self.nested_reads,
            panics: self.panics,
            limitations: self.limitations,
            steps: self.steps,
            names: self.names,
            locks: self.locks,
            unfinished: self.unfinished,
            excess: self.excess,
        }
    }
}

/// A run has wanted more threads or files than its limit allows.
///
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excess {
    /// Names the resource and the limit.
    pub headline: String,
    /// The threads whose stacks show where the run has asked for it, the most telling one first.
    pub threads: Vec<ThreadDump>,
}

impl fmt::Display for Excess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.headline)?;
        self.threads.iter().try_for_each(|thread| write!(f, "{thread}"))
    }
}

/// A thread has waited while it held a lock, and so has kept another thread waiting for that lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockingHold {
    /// The thread that held the lock, with its stack during its wait.
    pub holder: ThreadDump,
    /// The event that the holder waited for.
    pub awaited: Awaited,
    /// The thread that needed the lock, with its stack.
    pub waiter: ThreadDump,
    /// The time in which both threads waited.
    pub delay: Duration,
    /// The time on the run's clock at which the holder released the lock.
    pub at: Duration,
}

/// A thread has woken a thread of another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForeignWake {
    /// The thread that gave the signal, with its stack at that moment.
    pub waker: ThreadDump,
    /// The thread that waited for it, without a stack.
    pub woken: ThreadDump,
}

/// The event that ends a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// The end of a sleep.
    Time,
    /// The end of another thread.
    Thread,
    /// A wake by another thread: through a channel, a condition variable or a future.
    Signal,
}

/// A recorded switch: the next thread, the time, and the trace hash up to this point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordedStep {
    pub(crate) thread: u32,
    pub(crate) now: u64,
    pub(crate) hash: u64,
}

/// The payload with which [`fail`](crate::fail) unwinds.
pub(crate) struct ReportedByTest(pub(crate) String);

/// The failure reported by [`fail`](crate::fail), if the first thread unwound with its payload.
pub(crate) fn reported_failure(payload: &(dyn Any + Send)) -> Option<RunFailure> {
    payload.downcast_ref::<ReportedByTest>().map(|report| RunFailure::Reported(report.0.clone()))
}

/// Why a run ended before its closure returned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunFailure {
    /// The first thread called [`fail`](crate::fail) with this text. Or the run has exceeded its
    /// [limit](crate#limits) of threads or files, and the text says where.
    Reported(String),
    /// The first thread panicked, or, with `end_on_panic`, any thread.
    Panicked(PanicNote),
    /// Every thread waits, and no timer is set.
    Deadlock(Vec<ThreadDump>),
    /// There were `livelock_switches` consecutive switches without a timer firing.
    Livelock(Vec<ThreadDump>),
    /// Threads that waited for a lock for `stuck_max`, or with `deadlocks`, for each other's locks. The
    /// second list has all other threads; one of them may hold the lock.
    Stuck(Vec<ThreadDump>, Vec<ThreadDump>),
    /// A thread used `busy_max` of CPU time without waiting or yielding.
    BusyLoop(ThreadDump),
    /// The run used `wall_max` of real time. The thread is the one that ran last.
    WallLimit(Duration, ThreadDump),
    /// The run's process and its copies used `cpu_max` of CPU time. The thread is the one that ran last.
    CpuLimit(Duration, ThreadDump),
    /// A thread waits for something outside virtual time, such as another process: for `still_max`, the run
    /// has waited and used no CPU time.
    OutsideWait(ThreadDump),
    /// The run's heap reached `memory_max`. The thread is the one that requested more.
    MemoryLimit(usize, ThreadDump),
    /// A thread ended the process, or would have ended it.
    ProcessEnded(ProcessEnd, ThreadDump),
}

/// The cause of an early end of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessEnd {
    /// `std::process::exit` with this code.
    Exit(i32),
    /// `std::process::abort`.
    Abort,
    /// A panic that cannot be unwound, for example in a destructor that runs because of another panic.
    Panic,
    /// The thread's stack overflowed.
    StackOverflow,
    /// The system refused an allocation.
    OutOfMemory,
}

impl fmt::Display for ProcessEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProcessEnd::Exit(code) => {
                write!(f, "the test's process ended before the test: a thread called `process::exit({code})`")
            }
            ProcessEnd::Abort => f.write_str("the process aborted: a thread called `process::abort`"),
            ProcessEnd::Panic => {
                f.write_str("the process aborted: a thread panicked again while it was dealing with a panic")
            }
            ProcessEnd::StackOverflow => f.write_str(
                "stack overflow: a thread's calls go too deep, most likely a recursion without end",
            ),
            ProcessEnd::OutOfMemory => {
                f.write_str("out of memory: a thread asked for more at once than there is")
            }
        }
    }
}

impl fmt::Display for RunFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RunFailure::Reported(text) => f.write_str(text),
            RunFailure::Panicked(note) => write!(f, "{note}"),
            RunFailure::Deadlock(threads) => {
                writeln!(f, "deadlock: every thread waits and no timer is armed")?;
                threads.iter().try_for_each(|thread| write!(f, "{thread}"))
            }
            RunFailure::Livelock(threads) => {
                writeln!(f, "livelock: threads take turns, but none of them ever sleeps")?;
                threads.iter().try_for_each(|thread| write!(f, "{thread}"))
            }
            RunFailure::Stuck(stuck, others) => {
                writeln!(f, "stuck: a thread does not get a lock, while others go on")?;
                stuck.iter().try_for_each(|thread| write!(f, "{thread}"))?;
                writeln!(f, "  the others:")?;
                others.iter().try_for_each(|thread| write!(f, "{thread}"))
            }
            RunFailure::BusyLoop(thread) => {
                writeln!(f, "busy loop: a thread computes without ever waiting or yielding")?;
                write!(f, "{thread}")
            }
            RunFailure::WallLimit(limit, thread) => {
                writeln!(f, "the run did not end within {limit:?} of real time; what ran last:")?;
                write!(f, "{thread}")
            }
            RunFailure::CpuLimit(limit, thread) => {
                writeln!(f, "CPU limit: the run used more than {limit:?} of CPU time; what ran last:")?;
                write!(f, "{thread}")
            }
            RunFailure::OutsideWait(thread) => {
                writeln!(
                    f,
                    "outside wait: a thread waits for something that is not in virtual time, such as another process"
                )?;
                write!(f, "{thread}")
            }
            RunFailure::MemoryLimit(limit, thread) => {
                writeln!(f, "memory limit: the run asked for more than {} MiB", limit >> 20)?;
                write!(f, "{thread}")
            }
            RunFailure::ProcessEnded(end, thread) => write!(f, "{end}\n{thread}"),
        }
    }
}

/// A mechanism that depends on the platform and did not work in a run. The run is valid, but it may miss a
/// bug, or explain less.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Limitation {
    /// A node [stalls](crate::node::Node::set_stalls), but its threads cannot stall where they release a free
    /// lock.
    UnlocksUnseen {
        /// The cause, as a clause of a sentence.
        reason: &'static str,
    },
    /// The system refuses `process_vm_readv`, so few locks can be examined.
    MemoryUnreadable,
    /// A thread waits for a mutex of `parking_lot`, but its record in memory does not lead to this mutex.
    UnknownLockLayout,
}

impl fmt::Display for Limitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const NO_HOLDERS: &str = "reports cannot name the holder of a lock, and deadlocks are found later";
        match self {
            Limitation::UnlocksUnseen { reason } => {
                write!(f, "threads do not stall after every unlock, so some races may be missed: {reason}")
            }
            Limitation::MemoryUnreadable => write!(f, "{NO_HOLDERS}: the system refuses process_vm_readv"),
            Limitation::UnknownLockLayout => {
                write!(f, "{NO_HOLDERS}: this build of parking_lot has an unknown memory layout")
            }
        }
    }
}

/// Why a copy of a run gave no answer: see [`what_if`](crate::what_if).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoAnswer {
    /// A thread of the copy panicked. The text has the thread, the location and the message.
    Panicked(String),
    /// The copy ended with a [`RunFailure`], such as a deadlock. The text describes it.
    Failed(String),
    /// The copy could not be created, or its process ended early. If the machine is at fault and the run has a process
    /// of its own, the run ends without a verdict instead.
    Died(String),
}

impl fmt::Display for NoAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (NoAnswer::Panicked(why) | NoAnswer::Failed(why) | NoAnswer::Died(why)) = self;
        f.write_str(why)
    }
}

/// The state of one thread in a diagnosis.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ThreadDump {
    /// The thread's name, or its number in the run.
    pub name: String,
    /// The thread's node; empty if it belongs to none.
    pub node: String,
    /// The thread's activity, or the reason why it waits.
    pub state: String,
    /// The name of the thread that holds the lock this one waits for, if known. It may be this thread itself.
    pub holder: Option<String>,
    /// The thread's number in the run, because several threads may have the same name.
    pub number: Option<u32>,
    /// The number of the thread that holds that lock.
    pub holder_number: Option<u32>,
    /// The innermost frame comes first. Frames of the runtime and the standard library below the waiting call
    /// are left out.
    pub stack: Vec<String>,
}

impl ThreadDump {
    /// Whether this thread waits for a lock that `other` holds. `other` may be this thread.
    pub fn waits_for(&self, other: &ThreadDump) -> bool {
        self.holder.as_ref() == Some(&other.name) && self.holder_number == other.number
    }
}

impl fmt::Display for ThreadDump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  thread '{}'", self.name)?;
        if !self.node.is_empty() {
            write!(f, " of node '{}'", self.node)?;
        }
        writeln!(f, ": {}", self.state)?;
        self.stack.iter().try_for_each(|frame| writeln!(f, "      {frame}"))
    }
}

/// One panic: its location, time and message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PanicNote {
    /// The thread's name, or its number in the run.
    pub thread: String,
    /// The thread's node; empty if it belongs to none.
    pub node: String,
    /// The time on the run's clock.
    pub at: Duration,
    /// The message of the panic.
    pub message: String,
    /// `file:line:column`.
    pub location: String,
}

impl fmt::Display for PanicNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = if self.node.is_empty() { String::new() } else { format!(" of node '{}'", self.node) };
        write!(
            f,
            "thread '{}'{node} panicked {:.6} s into the run, at {}:\n{}",
            self.thread,
            self.at.as_secs_f64(),
            self.location,
            self.message
        )
    }
}

/// The cases in which the threads of a failed run are examined.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Examined {
    Always,
    /// Only if one of them seems to wait for a lock.
    IfAtLock,
}
