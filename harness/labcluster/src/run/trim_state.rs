//! [`TrimState`]: the state of a shortened run.

use labrecord::{Name, Part, Trim, TrimmedRun};
use parking_lot::Mutex;

/// How many decisions are recorded. A longer run is not worth taking apart.
const MADE_MAX: usize = 5_000;

/// The events that a run leaves out, and a record of the others.
pub(crate) struct TrimState {
    pub(super) trim: Trim,
    /// Only observers lock this.
    pub(super) progress: Mutex<Counters>,
}

#[derive(Default)]
pub(super) struct Counters {
    pub(super) trimmed_run: TrimmedRun,
    /// The number of server faults that the test has requested. Each fault is named by its number.
    pub(super) server_faults: Name,
    pub(super) waits: Name,
    pub(super) commands: u64,
}

impl TrimState {
    pub(super) fn new(trim: Trim) -> TrimState {
        let trimmed_run = TrimmedRun { trim: trim.to_string(), ..TrimmedRun::default() };
        TrimState { trim, progress: Mutex::new(Counters { trimmed_run, ..Counters::default() }) }
    }

    /// Whether a random event happens. If it does, it is recorded.
    pub(super) fn makes(&self, part: Part, name: Name) -> bool {
        let keeps = self.trim.keeps(part, name);
        if keeps {
            labsim::observe(|| {
                let made = &mut self.progress.lock().trimmed_run.made;
                if made.len() < MADE_MAX {
                    made.push((part, name));
                }
            });
        }
        keeps
    }
}
