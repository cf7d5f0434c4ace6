//! [`StaleReplies`]: notices answers to calls whose workers have crashed or given up.
//!
//! A call may wait in the coordinator. If it outlives its caller, it takes a task that no worker executes, and
//! the job loses 10 s. The guide allows that design, so such a job must not fail for being slow.

use std::sync::atomic::{AtomicU64, Ordering};

use labrpc::{Event, Kind, Observer, Step};

/// Number of replies that did not arrive.
#[derive(Default)]
pub(crate) struct StaleReplies(AtomicU64);

impl StaleReplies {
    pub(crate) fn count(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}

impl Observer for StaleReplies {
    fn observe(&self, event: &Event<'_>) {
        if event.envelope.kind == Kind::Reply && matches!(event.step, Step::Dropped(_) | Step::Held) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }
}
