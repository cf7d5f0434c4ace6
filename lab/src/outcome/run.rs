//! [`FinishedRun`]: the result of one seed of one test.

use std::time::Duration;

use labrecord::{Objection, TrimmedRun};
use labsim_protocol::{Measurement, Warning};

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinishedRun {
    pub became: RunResult,
    /// The summary of a run that passed, or the reason of a failure.
    pub text: String,
    /// The reason of a failure, as data. The code under test may have written this too.
    pub objection: Box<Objection>,
    /// The events that led to the result, if the run was told to [leave something out](labrecord::Trim).
    pub course: Option<TrimmedRun>,
    /// The output of the run. The code under test may have written all of this.
    pub output: String,
    /// Duration on the run's own clock.
    pub elapsed: Duration,
    pub warnings: Vec<Warning>,
    /// The name of the hint that has recognised a mistake in a run that failed.
    pub diagnosis: Option<String>,
    /// Empty unless the suite was [asked for them](labsim_protocol::variable::MEASUREMENTS).
    pub measurements: Vec<Measurement>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunResult {
    Passed,
    Failed,
    /// Inconclusive: the run was killed from outside, there was no process for it, or the machine gave it too
    /// little CPU time.
    Unknown,
}

impl FinishedRun {
    /// A run without a result, for this reason.
    pub fn unknown(why: &str) -> FinishedRun {
        FinishedRun {
            became: RunResult::Unknown,
            text: why.to_owned(),
            objection: Box::new(Objection::new(why)),
            course: None,
            output: String::new(),
            elapsed: Duration::ZERO,
            warnings: Vec::new(),
            diagnosis: None,
            measurements: Vec::new(),
        }
    }

    /// The output with the report at its end, as on a terminal. Adds the report if the suite did not include
    /// it.
    pub(crate) fn shown(&self) -> String {
        let report = self.text.trim_end();
        if self.output.contains(report) { self.output.clone() } else { format!("{}{report}", self.output) }
    }
}
