//! One run: the scheduler, its threads, and the data for the report.
//!
//! Invariant, the *baton*: at most one thread of a run executes at a time, and only this thread uses the
//! state of the run. A thread gets the baton when it is resumed, and gives it up by resuming another one.
//! Both hand-overs order earlier memory accesses before later ones. The thread that waits for the run reads
//! this state only after `over` is set, when no thread of the run executes any more.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ffi::{CString, c_int};
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use rustc_hash::FxHashMap;

use super::blocking_holds::BlockingHolds;
use super::deadlock::DeadlockSearch;
use super::foreign_wakes::ForeignWakes;
use super::lock_holders::LockHolders;
use super::nested_reads::NestedReads;
use super::resources::{Exceeded, Resources};
use super::sampling::Sampler;
use super::thread::Thread;
use crate::platform::os::carrier::Idle;
use crate::platform::os::handover::Kind;
use crate::platform::os::lock_layout::Lock;
use crate::platform::os::unlock_points::UnlockPoints;
use crate::sim::ids::{Nanos, OUTSIDE, ThreadId};
use crate::sim::options::Options;
use crate::sim::report::{PanicNote, ThreadDump};
use crate::sim::rng::Rng;
use crate::sim::scheduler::Scheduler;

/// Whether this process has had a run. Its threads may have been stopped for good while they held locks of
/// the standard library.
pub(crate) static HAS_BEGUN: AtomicBool = AtomicBool::new(false);

/// Threads that have waited for long, and threads that hold the locks they wait for.
#[derive(Debug, Default)]
pub(crate) struct Waits {
    pub(crate) at_lock: Vec<ThreadDump>,
    pub(crate) elsewhere: Vec<ThreadDump>,
    /// The locks that threads wait for.
    pub(crate) locks: Vec<Lock>,
    /// A thread waits for a mutex of `parking_lot` that could not be found.
    pub(crate) unknown_layout: bool,
}

/// The dealings of an isolated run with its host.
#[derive(Debug, Default)]
pub(crate) struct Host {
    /// The files that it has opened for writing, and so may read.
    pub(crate) written: BTreeSet<CString>,
    /// The descriptors that stand for a device of random bytes.
    pub(crate) random_files: Vec<c_int>,
    /// The descriptors whose bytes go to a disk.
    pub(crate) disk_files: Vec<c_int>,
    /// The hidden variables and files that the user was warned of.
    pub(crate) warned: BTreeSet<String>,
}

/// Why a run ended.
#[derive(Debug)]
pub(crate) enum Ending {
    /// The first thread's closure returned or panicked.
    Returned,
    Panicked,
    Deadlock,
    Livelock,
    Stuck,
    /// The run must be repeated to find the holders of contended locks.
    Unfinished,
    Memory,
    /// Any other limit of a resource.
    Exceeded(Exceeded),
    /// A thread called `exit`, with this code.
    Exit(i32),
    /// A thread called `abort`, or the standard library did so for it.
    Abort,
}

pub(crate) type EndOfCopy = fn(&Runtime, Ending) -> !;

pub(crate) struct Runtime {
    pub(crate) kind: Kind,
    pub(crate) scheduler: RefCell<Scheduler>,
    pub(crate) threads: RefCell<Vec<&'static Thread>>,
    pub(crate) pthreads: RefCell<FxHashMap<libc::pthread_t, ThreadId>>,
    pub(crate) idle: RefCell<Idle>,
    /// The number of allocations left until the next call of the policy, and its initial value.
    pub(crate) countdown: Cell<u32>,
    pub(crate) gap: Cell<u32>,
    /// The random bytes for the program, and those for observers.
    pub(crate) random: RefCell<Rng>,
    pub(crate) observers_random: RefCell<Rng>,
    /// If a thread was resumed only to record its stack, it returns the baton to this one.
    pub(crate) stack_collector: Cell<Option<&'static Thread>>,
    pub(crate) stacks_shown: RefCell<Vec<(ThreadId, Backtrace)>>,
    /// Recorded if a run fails with a panic or must be repeated.
    pub(crate) waits: RefCell<Option<Waits>>,
    pub(crate) lock_holders: LockHolders,
    pub(crate) blocking_holds: BlockingHolds,
    pub(crate) foreign_wakes: ForeignWakes,
    pub(crate) nested_reads: NestedReads,
    pub(crate) sampler: Sampler,
    pub(crate) resources: Resources,
    /// Whether the holders of any locks are tracked.
    pub(crate) watches: bool,
    pub(crate) unlock_points: UnlockPoints,
    /// The search for deadlocks, if these end the run.
    pub(crate) deadlock_search: Option<DeadlockSearch>,
    pub(crate) panics: RefCell<Vec<PanicNote>>,
    pub(crate) ending: RefCell<Option<Ending>>,
    pub(crate) isolated: bool,
    pub(crate) works_in_copies: bool,
    pub(crate) host: RefCell<Host>,
    pub(crate) end_on_panic: bool,
    /// A thread panicked, and the run must end before any other thread runs. It does not end inside the panic
    /// hook, which would stay locked.
    pub(crate) ends_by_panic: Cell<bool>,
    pub(crate) stuck_max: Nanos,
    pub(crate) busy_max: Duration,
    pub(crate) still_max: Duration,
    /// Set only in a copy of the run: called instead of ending the run. See `what_if`.
    pub(crate) end_of_copy: Cell<Option<EndOfCopy>>,
    pub(crate) over: AtomicU32,
    /// For the watchdog: the current [burst](super::bursts), the running thread, and its kernel thread.
    pub(crate) progress: AtomicU64,
    pub(crate) running: AtomicU32,
    pub(crate) runner: AtomicI32,
    /// For the watchdog: whether the program is in a call that may wait outside the run, and whether the run waits for
    /// the answer of a copy.
    pub(crate) waits_outside: AtomicBool,
    pub(crate) waits_for_copy: AtomicBool,
}

// SAFETY: only the holder of the baton uses the cells; see the top of this file.
unsafe impl Sync for Runtime {}
// SAFETY: as above.
unsafe impl Send for Runtime {}

impl Runtime {
    pub(crate) fn new(
        options: &Options,
        kind: Kind,
        debugged: bool,
        locks: Option<&[u64]>,
    ) -> &'static Runtime {
        let mut scheduler =
            Scheduler::new(options.seed, &options.schedule, options.livelock_switches, options.record);
        let gap = scheduler.next_gap();
        Box::leak(Box::new(Runtime {
            kind,
            scheduler: RefCell::new(scheduler),
            threads: RefCell::default(),
            pthreads: RefCell::default(),
            idle: RefCell::default(),
            countdown: Cell::new(gap),
            gap: Cell::new(gap),
            random: RefCell::new(Rng::new(options.seed, 3)),
            observers_random: RefCell::new(Rng::new(options.seed, 4)),
            stack_collector: Cell::new(None),
            stacks_shown: RefCell::default(),
            waits: RefCell::default(),
            lock_holders: LockHolders::new(locks.unwrap_or_default()),
            blocking_holds: BlockingHolds::default(),
            foreign_wakes: ForeignWakes::default(),
            nested_reads: NestedReads::default(),
            sampler: Sampler::default(),
            resources: Resources::new(options),
            works_in_copies: options.works_in_copies,
            watches: locks.is_some_and(|locks| !locks.is_empty()),
            unlock_points: UnlockPoints::new(debugged),
            deadlock_search: locks.filter(|_| options.deadlocks).map(|_| DeadlockSearch::new()),
            panics: RefCell::default(),
            ending: RefCell::new(None),
            isolated: options.isolated,
            host: RefCell::default(),
            end_on_panic: options.end_on_panic,
            ends_by_panic: Cell::new(false),
            stuck_max: options.stuck_max.as_nanos().try_into().unwrap_or(Nanos::MAX),
            busy_max: options.busy_max,
            still_max: options.still_max,
            end_of_copy: Cell::new(None),
            over: AtomicU32::new(0),
            progress: AtomicU64::new(0),
            running: AtomicU32::new(0),
            runner: AtomicI32::new(0),
            waits_outside: AtomicBool::new(false),
            waits_for_copy: AtomicBool::new(false),
        }))
    }

    /// Tells the watchdog that the current burst of this thread executes now.
    pub(crate) fn note_burst(&self, thread: &Thread) {
        self.progress
            .store((u64::from(thread.id.0) << 32) | u64::from(thread.bursts.get()), Ordering::Relaxed);
    }

    pub(crate) fn thread(&self, id: ThreadId) -> &'static Thread {
        self.threads.borrow()[id.0 as usize]
    }

    /// Creates the first thread, before there is a baton.
    pub(crate) fn spawn_first(&self) -> ThreadId {
        let mut scheduler = self.scheduler.borrow_mut();
        let id = scheduler.spawn(OUTSIDE);
        scheduler.set_name(id, "main".into());
        id
    }

    /// The stack of the calling thread, for a report. It is empty in most copies of the run: each would read the line
    /// tables again, which takes far longer than its work.
    pub(crate) fn stack_of_caller(&self) -> Backtrace {
        if self.shows_stacks() { Backtrace::force_capture() } else { Backtrace::disabled() }
    }

    pub(crate) fn shows_stacks(&self) -> bool {
        self.end_of_copy.get().is_none() || self.works_in_copies
    }

    /// The name of a thread in reports.
    pub(crate) fn name_of(&self, id: ThreadId) -> String {
        let scheduler = self.scheduler.borrow();
        let name = &scheduler.thread(id).name;
        if name.is_empty() { format!("#{}", id.0) } else { name.clone() }
    }
}
