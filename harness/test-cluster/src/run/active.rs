//! Tracks the run that is in progress, so that a panic in one of its threads fails it.

use parking_lot::Mutex;

use super::Run;

static ACTIVE: Mutex<Option<Run>> = Mutex::new(None);

/// The run in progress, if there is one.
pub fn active() -> Option<Run> {
    labsim::no_preempt(|| ACTIVE.lock().clone())
}

pub fn set_active(run: Option<Run>) {
    labsim::no_preempt(|| *ACTIVE.lock() = run);
}
