//! A run in real time. The kernel schedules the threads; the seed determines only the program's own random
//! choices.

use std::any::Any;
#[cfg(simulated)]
use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::sim::options::Options;
#[cfg(simulated)]
use crate::sim::report::ProcessEnd;
use crate::sim::report::{PanicNote, RunFailure, RunReport, ThreadDump, reported_failure};

/// As [`crate::run`], but without simulation. Only the limit of real time is enforced.
pub(crate) fn run<R, F>(options: &Options, f: F) -> RunReport<R>
where
    R: Send + 'static,
    F: FnOnce() -> R + Send + 'static,
{
    // One run at a time, as with simulated runs, because concurrent runs would compete for the processor.
    static ONE: Mutex<()> = Mutex::new(());
    let _one = ONE.lock().unwrap_or_else(PoisonError::into_inner);
    let start = Instant::now();
    let (sender, receiver) = mpsc::channel();
    let failed = sender.clone();
    // The receiver may no longer exist; then the failure is dropped.
    set_current(Some(Box::new(move |failure| drop(failed.send(Err(failure))))));
    let body = move || {
        let returned = panic::catch_unwind(AssertUnwindSafe(f));
        let _ = sender.send(returned.map_err(|payload| {
            reported_failure(&*payload)
                .unwrap_or_else(|| RunFailure::Panicked(note(&*payload, start.elapsed())))
        }));
    };
    if let Err(error) = thread::Builder::new().name("main".into()).spawn(body) {
        panic!("labsim: no thread for the run: {error}");
    }
    let mut result = match receiver.recv_timeout(options.wall_max) {
        Ok(result) => result,
        Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
            let dump =
                ThreadDump { name: "main".into(), state: "has not ended".into(), ..Default::default() };
            Err(RunFailure::WallLimit(options.wall_max, dump))
        }
    };
    // This waits for a thread that is just ending the run.
    set_current(None);
    if let Some(Err(failure)) = receiver.try_recv().ok().filter(|_| result.is_ok()) {
        result = Err(failure);
    }
    RunReport {
        result,
        seed: options.seed,
        simulated: false,
        elapsed: start.elapsed(),
        trace: 0,
        switches: 0,
        threads: 0,
        memory_peak: 0,
        alive: Vec::new(),
        stuck: Vec::new(),
        waiting: Vec::new(),
        blocking_holds: Vec::new(),
        foreign_wakes: Vec::new(),
        nested_reads: Vec::new(),
        panics: Vec::new(),
        limitations: Vec::new(),
        steps: Vec::new(),
        names: Vec::new(),
        locks: Vec::new(),
        unfinished: false,
        excess: None,
    }
}

/// The function that ends the current run. Locked while it is called.
type End = Box<dyn Fn(RunFailure) + Send>;

static CURRENT: Mutex<Option<End>> = Mutex::new(None);

fn set_current(end: Option<End>) {
    *CURRENT.lock().unwrap_or_else(PoisonError::into_inner) = end;
}

/// Ends the current run when one of its threads would end the process. `what` returns the cause and the
/// stack. Does not return if there is a run.
#[cfg(simulated)]
pub(crate) fn end(what: impl FnOnce() -> (ProcessEnd, Vec<String>)) {
    thread_local!(static IS_ENDING: Cell<bool> = const { Cell::new(false) });
    // If `what` itself aborts, let the process abort.
    if IS_ENDING.replace(true) {
        return;
    }
    let current = CURRENT.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(end) = &*current else {
        IS_ENDING.set(false);
        return;
    };
    let (by, stack) = what();
    let name = crate::text_limits::name(thread::current().name().unwrap_or("unnamed"));
    end(RunFailure::ProcessEnded(by, ThreadDump { name, stack, state: "runs".into(), ..Default::default() }));
    drop(current);
    loop {
        thread::park();
    }
}

fn note(payload: &(dyn Any + Send), at: Duration) -> PanicNote {
    PanicNote {
        thread: "main".into(),
        node: String::new(),
        at,
        message: crate::text_limits::panic_text(payload),
        location: "a location that the output above names".into(),
    }
}
