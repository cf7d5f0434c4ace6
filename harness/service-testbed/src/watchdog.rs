//! [`Watchdog`]: fails the run if a clerk's operation does not return.

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::Arc;
use std::thread::{self, Thread};
use std::time::Duration;

use parking_lot::Mutex;
use test_runner::events::Suspect;
use test_runner::{Demand, Rule, Run, is_in_harness, no_preempt, seconds};

use crate::limits::OPERATION;

/// The time of [`OPERATION`]. It counts from the test's last fault.
pub const PATIENCE: Duration = OPERATION.duration();

/// Supervises operations from a thread of its own. Clones refer to the same one.
#[derive(Clone)]
pub struct Watchdog {
    run: Run,
    /// The operations that have not returned, oldest first.
    watched: Arc<Mutex<BTreeMap<u64, Arc<WatchedOperation>>>>,
}

/// An operation that has not returned.
#[derive(Clone, Copy, Debug)]
pub struct PendingOperation {
    /// When it began, by the run's clock.
    pub since: Duration,
    /// The line of the test that began it.
    pub place: &'static Location<'static>,
}

struct WatchedOperation {
    pending: PendingOperation,
    thread: Thread,
    demand: Demand,
    rule: &'static Rule,
    message: Box<dyn Fn(PendingOperation) -> String + Send + Sync>,
}

impl PendingOperation {
    /// The test's line that began the operation, between `before` and `after`. Empty if the harness began it.
    pub(crate) fn shown_place(self, before: &str, after: &str) -> String {
        if is_in_harness(self.place.file()) {
            String::new()
        } else {
            format!("{before}{}{after}", self.place)
        }
    }

    /// The message for an `operation` that took too long, with a `hint` where to look.
    pub fn overdue(self, operation: &str, hint: &str) -> String {
        let (place, since, limit) = (self.shown_place(" at ", ""), seconds(self.since), PATIENCE.as_secs());
        format!("{operation}, called{place} at {since}, has not returned within {limit} s: {hint}")
    }
}

impl Watchdog {
    /// Starts the supervising thread, which runs as long as the test.
    pub fn start(run: &Run) -> Watchdog {
        let watchdog = Watchdog { run: run.clone(), watched: Arc::default() };
        let clone = watchdog.clone();
        drop(run.spawn("watch over the clerks", move || clone.supervise()));
        watchdog
    }

    /// Runs `operation`. The run fails under `rule` with `message` if it has not returned within [`OPERATION`], by
    /// the clock of a [`Demand`].
    #[track_caller]
    pub fn call<T>(
        &self,
        rule: &'static Rule,
        message: impl Fn(PendingOperation) -> String + Send + Sync + 'static,
        operation: impl FnOnce() -> T,
    ) -> T {
        self.run.check_on();
        let pending = PendingOperation { since: self.run.elapsed(), place: Location::caller() };
        let (thread, demand) = (thread::current(), self.run.demand(OPERATION));
        let number =
            self.begin(WatchedOperation { pending, thread, demand, rule, message: Box::new(message) });
        let answer = operation();
        self.end(number);
        answer
    }

    fn begin(&self, operation: WatchedOperation) -> u64 {
        no_preempt(|| {
            let mut watched = self.watched.lock();
            let number = watched.last_key_value().map_or(0, |(last, _)| last + 1);
            watched.insert(number, Arc::new(operation));
            number
        })
    }

    fn end(&self, number: u64) {
        if let Some(operation) = no_preempt(|| self.watched.lock().remove(&number)) {
            operation.demand.met();
        }
    }

    fn supervise(&self) {
        loop {
            let oldest = no_preempt(|| self.watched.lock().values().next().cloned());
            // A demand that begins now needs no attention for half its limit.
            let wait = oldest.as_ref().map_or(PATIENCE / 2, |oldest| oldest.demand.next_wait());
            if let Some(overdue) = oldest.filter(|_| wait.is_zero()) {
                let message = (overdue.message)(overdue.pending);
                if let Some(name) = overdue.thread.name() {
                    self.run.suspect(&Suspect::Waiting(name.to_owned()));
                }
                self.run.fail_under(overdue.rule, message);
            }
            self.run.sleep(wait);
        }
    }
}
