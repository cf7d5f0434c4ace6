//! [`FinishedRun`]: the result of one seed of one test.

use std::time::Duration;

use suite_protocol::counterexample::Counterexample;
use suite_protocol::{Measurement, RelaxedCheck, SourceLocation, ToleratedViolation, Violation, Warning};

use crate::starter::student_files::is_student_file;

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinishedRun {
    /// Whether the run has passed.
    pub result: RunResult,
    /// The summary of a run that passed, or the reason of a failure.
    pub text: String,
    /// The reason of a failure, as data. The code under test may have written this too.
    pub violation: Box<Violation>,
    /// The output of the run. The code under test may have written all of this.
    pub output: String,
    /// Duration on the run's own clock.
    pub elapsed: Duration,
    pub warnings: Vec<Warning>,
    pub relaxed: Vec<RelaxedCheck>,
    /// The name of the hint that has recognised a mistake in a run that failed.
    pub diagnosis: Option<String>,
    /// The [rule of the finding](suite_protocol::Notes::taught_rule) in a run that failed.
    pub taught_rule: Option<String>,
    pub measurements: Vec<Measurement>,
    /// The broken rules after which the run continued. Empty unless it was [scored by
    /// rule](suite_protocol::Order::scores_by_rule).
    pub tolerated: Vec<ToleratedViolation>,
    /// The packed event log of a failure, if the suite was [asked for it](suite_protocol::Order::attaches_log).
    pub log: Option<String>,
    /// The counterexample of a failure, if the suite was asked for one and has found it.
    pub counterexample: Option<Box<Counterexample>>,
    /// The hash of all switches of threads in a run that passed.
    pub trace: Option<u64>,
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
            result: RunResult::Unknown,
            text: why.to_owned(),
            violation: Box::new(Violation::new(why)),
            output: String::new(),
            elapsed: Duration::ZERO,
            warnings: Vec::new(),
            relaxed: Vec::new(),
            diagnosis: None,
            taught_rule: None,
            measurements: Vec::new(),
            tolerated: Vec::new(),
            log: None,
            counterexample: None,
            trace: None,
        }
    }

    /// Whether the run has failed in real time, in a way that a busy machine can explain.
    pub(crate) fn may_blame_machine(&self) -> bool {
        self.result == RunResult::Failed && self.warnings.contains(&Warning::busy_machine())
    }

    /// File and line of the failure, if it is in the student's code.
    pub(super) fn student_line(&self) -> Option<String> {
        let location: SourceLocation = self.violation.place.as_ref()?.parse().ok()?;
        is_student_file(&location.file).then(|| location.without_column().to_string())
    }

    /// The title under which reports group this failure. It names only what the failures of a group share, because they
    /// may still come from different bugs.
    pub fn group(&self) -> String {
        let diagnosis = self.diagnosis.as_ref().map_or(String::new(), |name| format!(", diagnosis {name}"));
        match (&self.violation.rule, self.student_line()) {
            (Some(rule), Some(line)) => format!("rule {rule} at {line}"),
            (None, Some(line)) => format!("panic at {line}"),
            (Some(rule), None) => format!("rule {rule}{diagnosis}"),
            (None, None) => format!("failure without a rule{diagnosis}"),
        }
    }

    pub(super) fn violation_of(tolerated: &ToleratedViolation) -> Violation {
        Violation { rule: Some(tolerated.rule.clone()), ..Violation::new(&tolerated.headline) }
    }

    /// The rules that the run had broken before it first broke that of `violation`.
    pub(super) fn rules_broken_before(&self, violation: &Violation) -> Vec<String> {
        let rules = self.tolerated.iter().map(|tolerated| tolerated.rule.clone());
        rules.take_while(|rule| Some(rule) != violation.rule.as_ref()).collect()
    }

    /// Makes the run fail at its first tolerated violation under one of these rules, if it has one.
    pub(super) fn enforce(&mut self, rules: &[String]) {
        let Some(at) = self.tolerated.iter().position(|tolerated| rules.contains(&tolerated.rule)) else {
            return;
        };
        let violation = FinishedRun::violation_of(&self.tolerated[at]);
        self.tolerated.truncate(at);
        (self.result, self.text) = (RunResult::Failed, violation.text.clone());
        (self.diagnosis, self.taught_rule) = (None, None);
        *self.violation = violation;
    }

    /// The output with the report at its end, as on a terminal. Adds the report if the suite did not include
    /// it.
    pub(crate) fn shown(&self) -> String {
        let report = self.text.trim_end();
        if self.output.contains(report) { self.output.clone() } else { format!("{}{report}", self.output) }
    }
}
