//! [`FailedTest`]: a failed test whose report may still be needed, with all that it takes to repeat its run.

use std::time::Duration;

use labsim::process::summary::replay_command;
use suite_protocol::FailureSummary;

use super::kinds::Search;
use super::runs::{Ran, Runs};

/// A run with more switches between threads than this takes about a second or more.
const LONG_SWITCHES: u64 = 20_000;

/// The first failing seed of a test. Its outcome always has a summary.
#[derive(Clone, Debug)]
pub(super) struct FailedTest {
    /// The full name.
    pub(super) test: String,
    pub(super) seed: u64,
    /// The run's output, unless the test has already shown it.
    pub(super) output: String,
    runs: Runs,
    ran: Ran,
}

impl FailedTest {
    pub(super) fn new(runs: Runs, mut ran: Ran) -> FailedTest {
        // Without a summary, a repetition would add nothing.
        ran.outcome.is_draft &= ran.outcome.summary.is_some();
        ran.outcome.summary = Some(ran.summary_or_first_line());
        FailedTest {
            test: runs.children.test.clone(),
            seed: ran.outcome.seed,
            output: String::new(),
            runs,
            ran,
        }
    }

    pub(super) fn summary(&self) -> &FailureSummary {
        self.ran.outcome.summary.as_ref().expect("no repetition removes the summary")
    }

    /// Orders failures from the shortest run to the longest, in the same way on every machine.
    pub(super) fn length(&self) -> (u64, Duration, &str) {
        (self.ran.finished.switches, self.ran.finished.elapsed, &self.test)
    }

    pub(super) fn is_long(&self) -> bool {
        self.ran.finished.switches > LONG_SWITCHES
    }

    /// The test's name without its modules.
    pub(super) fn short_name(&self) -> &str {
        self.test.rsplit("::").next().unwrap_or(&self.test)
    }

    /// The command that the user should try next.
    pub(super) fn next_command(&self) -> String {
        let replay = || replay_command(&self.test, self.seed, self.runs.children.real);
        self.summary().next.clone().unwrap_or_else(replay)
    }

    /// The report without that command.
    pub(super) fn excerpt(&self) -> &str {
        self.summary().excerpt.as_deref().unwrap_or(&self.ran.finished.text)
    }

    /// Repeats the run until its summary is complete.
    pub(super) fn examine(&mut self) {
        self.runs.repeat(&mut self.ran, |_| true);
    }

    /// Searches for a counterexample. Returns `None` if there is no search.
    pub(super) fn search(&mut self) -> Option<Search> {
        self.runs.search(&mut self.ran)?;
        Some(match &self.ran.outcome.counterexample {
            Some(found) if found.is_same => Search::SameFailure,
            Some(_) => Search::OtherFailure,
            None => Search::Nothing,
        })
    }

    /// Repeats the run for the files of its report, with the result of the [`search`](FailedTest::search).
    pub(super) fn write_report(&mut self) {
        self.runs.write_report(&mut self.ran);
    }
}

#[cfg(test)]
impl FailedTest {
    pub(super) fn invented(test: &str, switches: u64, summary: FailureSummary) -> FailedTest {
        let (mut runs, mut ran) = (Runs::default(), Ran::default());
        runs.children.test = test.to_owned();
        (ran.finished.switches, ran.finished.text) = (switches, format!("the report of {test}\n"));
        (ran.outcome.seed, ran.outcome.summary) = (7, Some(summary));
        FailedTest::new(runs, ran)
    }

    pub(super) fn with_cause(mut self) -> FailedTest {
        self.summary_mut().has_cause = true;
        self
    }

    pub(super) fn summary_mut(&mut self) -> &mut FailureSummary {
        self.ran.outcome.summary.as_mut().expect("it has a summary")
    }
}
