//! [`Task`]: a helper thread of a test.

use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::{Run, threads};

impl Run {
    /// Runs `f` on a new helper thread of the test. A panic in `f` fails the run.
    pub fn spawn<T: Send + 'static>(
        &self,
        name: impl Into<String>,
        f: impl FnOnce() -> T + Send + 'static,
    ) -> Task<T> {
        self.spawn_boxed(name.into(), Box::new(f))
    }

    /// A suite compiles this once for each type of result, and not for each closure.
    fn spawn_boxed<T: Send + 'static>(&self, name: String, f: Box<dyn FnOnce() -> T + Send>) -> Task<T> {
        let result = Arc::new(Mutex::new(None));
        let (run, slot) = (self.clone(), result.clone());
        threads::spawn(name, self.clone(), None, move || {
            // A panic has already been recorded by the hook. The run is then over, so the wait in `join` ends.
            if let Ok(value) = panic::catch_unwind(AssertUnwindSafe(f)) {
                *slot.lock() = Some(value);
                run.notify();
            }
        });
        Task { run: self.clone(), result }
    }
}

/// A helper thread of the test.
#[must_use]
pub struct Task<T> {
    run: Run,
    result: Arc<Mutex<Option<T>>>,
}

impl<T> Task<T> {
    /// Waits for the thread's result, for at most `limit`. Returns whether the result is available.
    pub fn is_done_within(&self, limit: Duration) -> bool {
        self.run.wait_until(limit, || self.result.lock().is_some().then_some(())).is_some()
    }

    /// Waits for the thread's result.
    pub fn join(self) -> T {
        loop {
            let limit = self.run.shared.limits.test;
            if let Some(value) = self.run.wait_until(limit, || self.result.lock().take()) {
                return value;
            }
        }
    }
}
