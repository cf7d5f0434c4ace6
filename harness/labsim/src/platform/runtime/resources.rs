//! [`Resources`]: counts a run's threads, stacks and files, and ends the run if it wants too many.
//!
//! The system has limits for these too, but they differ between machines, and other processes use them up. A run must
//! reach its own limit first. Then an excess is the program's fault on every machine, and a refusal never is.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::hash::BuildHasher;

use crate::sim::known_loops::KnownLoops;
use rustc_hash::FxBuildHasher;

use super::runtime_ops::Inside;
use super::state::{Ending, Runtime};
use crate::platform::give_up;
use crate::platform::os::call_stack::CallStack;
use crate::platform::runaway::{KNOWN_EXCESS, known_loops};
use crate::sim::ids::ThreadId;
use crate::sim::options::Options;

/// The bytes of stack that a run may have for each thread that it may have. Rust's threads have 2 MiB by default.
const STACK_PER_THREAD: usize = 4 << 20;
/// A location at which an earlier run has reached the limit of threads gets only this part of it. Starting all of them
/// takes longer than several correct runs.
const KNOWN_LOCATION_ONE_IN: usize = 8;
/// The number of open files of an isolated run. Most systems allow a process 1,024.
const FILES_MAX: c_int = 1000;
/// The bytes that an isolated run may write to files.
const WRITTEN_MAX: usize = crate::WRITTEN_MAX as usize;
/// The number of threads that an isolated run may have at once.
const THREADS_MAX: usize = 2048;

/// A limit that a run has exceeded.
#[derive(Debug)]
pub(crate) struct Exceeded {
    /// Names the resource and the limit.
    pub(crate) headline: String,
    /// The threads that show where, each with its part in this and with its stack.
    pub(crate) threads: Vec<(ThreadId, String, Option<Backtrace>)>,
}

#[derive(Debug)]
pub(crate) struct Resources {
    threads_max: usize,
    /// The run's [carriers](crate::platform::os::carrier), and the size of their stacks together.
    carriers: Cell<usize>,
    stack_bytes: Cell<usize>,
    /// The threads that crashes had stopped at the last count. They keep their carriers, through no fault of theirs.
    stopped: Cell<usize>,
    /// The locations that have started threads since the run had half of those it may have, by a hash of their stack.
    starts: RefCell<BTreeMap<u64, Start>>,
    /// The [known loops](crate::platform::runaway) at the start of the run.
    known: KnownLoops,
    written_bytes: Cell<usize>,
}

/// A location that starts threads.
#[derive(Debug)]
struct Start {
    /// The first thread that came here, and its stack.
    parent: ThreadId,
    stack: Backtrace,
    children: Vec<ThreadId>,
}

impl Resources {
    pub(crate) fn new(options: &Options) -> Resources {
        let usual = if options.isolated { THREADS_MAX } else { usize::MAX };
        let runs = if options.works_in_copies { 2 } else { 1 };
        Resources {
            threads_max: options.threads_max.unwrap_or(usual).saturating_mul(runs),
            carriers: Cell::new(1),
            stack_bytes: Cell::new(0),
            stopped: Cell::new(0),
            starts: RefCell::default(),
            known: known_loops().clone(),
            written_bytes: Cell::new(0),
        }
    }

    fn threads(&self) -> usize {
        self.carriers.get().saturating_sub(self.stopped.get())
    }
}

impl Start {
    /// Keeps the children that still have a carrier.
    fn forget_released(&mut self, runtime: &Runtime) {
        self.children.retain(|id| {
            let handle = runtime.thread(*id).carrier.pthread.get();
            runtime.by_handle(handle).is_some_and(|thread| thread.id == *id)
        });
    }
}

fn thread_limit(limit: usize) -> String {
    format!("thread limit: the run asked for more than {limit} threads at once")
}

impl Inside {
    /// Counts a new carrier with a stack of this size. Ends the run if that is too much.
    pub(crate) fn claim_carrier(&self, stack_size: usize) {
        let resources = &self.runtime().resources;
        let Resources { threads_max, carriers, stack_bytes, stopped, .. } = resources;
        if resources.threads() >= *threads_max {
            let scheduler = self.scheduler();
            let all = (0..scheduler.threads().len() as u32).map(ThreadId);
            stopped.set(all.filter(|id| scheduler.is_stopped(*id)).count());
        }
        if resources.threads() >= *threads_max {
            self.end_at_thread_limit();
        }
        carriers.set(carriers.get() + 1);
        stack_bytes.set(stack_bytes.get().saturating_add(stack_size));
        if stack_bytes.get() / STACK_PER_THREAD > threads_max.saturating_add(stopped.get()) {
            let mebibytes = threads_max * (STACK_PER_THREAD >> 20);
            self.exceed(format!("stack limit: the run asked for more than {mebibytes} MiB of stacks"));
        }
    }

    /// Notes where the calling thread has started `child`, if the run may be on its way to the limit. The thread that
    /// happens to ask for one too many is often an innocent one.
    pub(crate) fn note_start(&self, child: ThreadId) {
        let runtime = self.runtime();
        let Resources { threads_max, known, starts, .. } = &runtime.resources;
        if runtime.resources.threads() <= threads_max / 2 && !known.contains(KNOWN_EXCESS) {
            return;
        }
        let location = FxBuildHasher.hash_one(CallStack::capture().positions());
        let first =
            || Start { parent: self.thread.id, stack: runtime.stack_of_caller(), children: Vec::new() };
        let mut start = starts.borrow_mut().remove(&location).unwrap_or_else(first);
        start.children.push(child);
        let known_max = threads_max / KNOWN_LOCATION_ONE_IN;
        if known.contains(location) && start.children.len() > known_max {
            start.forget_released(runtime);
            if start.children.len() > known_max {
                let part = format!(
                    "starts threads where an earlier run reached the limit of {threads_max}, so it was stopped early"
                );
                self.end_with_threads(known_max, start, part);
            }
        }
        starts.borrow_mut().insert(location, start);
    }

    /// Ends the run with the location that has started most of the threads which still exist.
    #[cold]
    fn end_at_thread_limit(&self) -> ! {
        let Resources { threads_max, starts, .. } = &self.runtime().resources;
        let mut starts = Vec::from_iter(starts.take());
        starts.iter_mut().for_each(|(_, start)| start.forget_released(self.runtime()));
        // The hashes depend on the build, so they must not decide a tie.
        let size = |(_, start): &(u64, Start)| (start.children.len(), start.children.first().copied());
        let Some((location, start)) = starts.into_iter().max_by_key(size) else {
            self.exceed(thread_limit(*threads_max))
        };
        known_loops().extend([KNOWN_EXCESS, location]);
        let part = format!("starts threads here, and at least {} of those still exist", start.children.len());
        self.end_with_threads(*threads_max, start, part)
    }

    /// The report shows the location, and one of its threads: that may wait for ever, while the location is correct.
    fn end_with_threads(&self, limit: usize, Start { parent, stack, children }: Start, part: String) -> ! {
        let mut threads = vec![(parent, part, Some(stack))];
        if self.runtime().shows_stacks() {
            let oldest = children.into_iter().find_map(|child| Some((child, self.stack_of(child)?)));
            threads.extend(oldest.map(|(child, stack)| (child, "is one of those".to_owned(), Some(stack))));
        }
        self.end(Ending::Exceeded(Exceeded { headline: thread_limit(limit), threads }))
    }

    /// Counts a file that an isolated run has opened, or notes why it could not. `result` is the kernel's.
    pub(crate) fn count_file(&self, result: isize) {
        // The kernel gives out the lowest free number, so all below it are in use.
        if result >= FILES_MAX as isize {
            self.exceed(format!("file limit: the run asked for more than {FILES_MAX} open files"));
        }
        note_if_refused(result);
    }

    /// Counts the bytes that an isolated run is about to write to a file.
    pub(crate) fn claim_disk(&self, bytes: usize) {
        let written = &self.runtime().resources.written_bytes;
        written.set(written.get().saturating_add(bytes));
        if written.get() > WRITTEN_MAX {
            self.exceed(format!("disk limit: the run wrote more than {} MiB to files", WRITTEN_MAX >> 20));
        }
    }

    /// Ends the run at a limit that the calling thread has reached.
    #[cold]
    fn exceed(&self, headline: String) -> ! {
        let threads = vec![(self.thread.id, "runs".to_owned(), Some(self.runtime().stack_of_caller()))];
        self.end(Ending::Exceeded(Exceeded { headline, threads }))
    }
}

/// Notes a refusal if the kernel's result of an operation on a file is one.
pub(crate) fn note_if_refused(result: isize) {
    match c_int::try_from(-result) {
        Ok(libc::EMFILE | libc::ENFILE) => {
            give_up::note_refusal("the system let the run open no further file")
        }
        Ok(libc::ENOSPC | libc::EDQUOT | libc::EFBIG) => {
            give_up::note_refusal("the system gave the run no further disk space");
        }
        Ok(libc::ENOMEM) => give_up::note_refusal(give_up::NO_MEMORY),
        _ => {}
    }
}
