//! [`Watchdog`]: fails the run if a clerk's operation does not return.

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use labtest::{Rule, Run, is_in_harness, no_preempt, seconds};
use parking_lot::Mutex;

/// Time limit for an operation. It is enough for every network of the kit, and no test cuts a clerk off for
/// longer than some seconds.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// Supervises operations from a thread of its own. Clones refer to the same one.
#[derive(Clone)]
pub struct Watchdog {
    run: Run,
    /// The operations that have not returned, oldest first.
    watched: Arc<Mutex<BTreeMap<u64, Watched>>>,
}

/// An operation that has not returned.
#[derive(Clone, Copy, Debug)]
pub struct Pending {
    /// When it began, by the run's clock.
    pub since: Duration,
    /// The line of the test that began it.
    pub place: &'static Location<'static>,
}

#[derive(Clone)]
struct Watched {
    pending: Pending,
    rule: &'static Rule,
    message: Arc<dyn Fn(Pending) -> String + Send + Sync>,
}

impl Pending {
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

    /// Runs `operation`. If it takes [`PATIENCE`] or longer, the run fails under `rule` with `message`.
    #[track_caller]
    pub fn call<T>(
        &self,
        rule: &'static Rule,
        message: impl Fn(Pending) -> String + Send + Sync + 'static,
        operation: impl FnOnce() -> T,
    ) -> T {
        self.run.check_on();
        let pending = Pending { since: self.run.elapsed(), place: Location::caller() };
        let number = no_preempt(|| {
            let mut watched = self.watched.lock();
            let number = watched.last_key_value().map_or(0, |(last, _)| last + 1);
            watched.insert(number, Watched { pending, rule, message: Arc::new(message) });
            number
        });
        let answer = operation();
        no_preempt(|| self.watched.lock().remove(&number));
        answer
    }

    fn supervise(&self) {
        loop {
            let now = self.run.elapsed();
            let oldest = no_preempt(|| self.watched.lock().values().next().cloned());
            let deadline = oldest.as_ref().map_or(now, |oldest| oldest.pending.since) + PATIENCE;
            if let Some(Watched { pending, rule, message }) = oldest.filter(|_| now >= deadline) {
                self.run.fail_under(rule, message(pending));
            }
            self.run.sleep(deadline - now);
        }
    }
}
