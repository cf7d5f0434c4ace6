//! [`Notes`]: what a run has found beside its verdict.

use serde::{Deserialize, Serialize};

use crate::RelaxedCheck;

/// The maximum number of different warnings of a run.
const WARNINGS_MAX: usize = 16;
/// The maximum length of any other list in the notes.
const LIST_MAX: usize = 64;
/// The maximum length of a text in the notes, in bytes.
const NOTE_MAX: usize = 1000;

/// A harness's findings about a run, beyond its status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notes {
    /// The warnings, each once, in the order in which they arose.
    pub warnings: Vec<Warning>,
    /// The checks that were off or less strict than usual, each once.
    pub relaxed: Vec<RelaxedCheck>,
    /// The name of the mistake that the harness has recognised in a run that failed.
    pub diagnosis: Option<String>,
    /// The figures that the test has measured, in the order in which to show them.
    pub measurements: Vec<Measurement>,
    /// The first tolerated violation under each rule, in the order in which they happened.
    pub tolerated: Vec<ToleratedViolation>,
    /// The rule of the harness's finding in a run that failed. The advice comes from the step of the guide that teaches
    /// this rule. The run may have failed under another one.
    pub taught_rule: Option<String>,
}

/// A broken rule that did not end its run, because the program [scores by rule](crate::Order::scores_by_rule).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToleratedViolation {
    /// The name of the rule.
    pub rule: String,
    /// The first line of the violation's text.
    pub headline: String,
}

/// A figure about the code under test, such as a latency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measurement {
    /// What was measured. Leading spaces mark a part of the figure before it.
    pub name: String,
    /// The symbol of the unit, such as `ms`. Empty for a count.
    pub unit: String,
    /// The value, in thousandths of the unit.
    pub thousandths: u64,
}

impl Measurement {
    /// The value, in the unit.
    pub fn value(&self) -> f64 {
        self.thousandths as f64 / 1000.0
    }
}

/// Something that the user should know about a run, although it is no failure.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warning {
    /// Its meaning for the result.
    pub kind: WarningKind,
    /// A sentence, without the name of the test.
    pub text: String,
}

impl Warning {
    /// Marks a failure in real time that delays can explain, such as a missed deadline. If other runs were in progress,
    /// its seed runs again alone. Any other failure is final.
    pub fn busy_machine() -> Warning {
        Warning {
            kind: WarningKind::NotExercised,
            text: "a busy machine can explain this failure".to_owned(),
        }
    }

    /// The line that shows the warning `text` of a test. The run and its supervisor both print it, and equal lines are
    /// shown only once.
    pub fn line(test: &str, text: &str) -> String {
        format!("warning: {test}: {text}")
    }
}

/// The meaning of a warning for the result of its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum WarningKind {
    /// The code under test did something that is probably a mistake.
    Suspicious,
    /// The test's precondition was not met, so a pass says little.
    NotExercised,
    /// The test cannot run here, and has checked nothing.
    Skipped,
}

impl Notes {
    /// Cuts each text and list to its limit.
    pub(crate) fn cut(&mut self) {
        let Notes { warnings, relaxed, diagnosis, measurements, tolerated, taught_rule } = self;
        warnings.truncate(WARNINGS_MAX);
        relaxed.truncate(LIST_MAX);
        measurements.truncate(LIST_MAX);
        tolerated.truncate(LIST_MAX);
        let texts = (warnings.iter_mut().map(|warning| &mut warning.text))
            .chain(relaxed.iter_mut().flat_map(|check| [&mut check.rule, &mut check.why]))
            .chain(measurements.iter_mut().flat_map(|figure| [&mut figure.name, &mut figure.unit]))
            .chain(tolerated.iter_mut().flat_map(|violation| [&mut violation.rule, &mut violation.headline]))
            .chain(diagnosis)
            .chain(taught_rule);
        texts.for_each(|text| shorten(text, NOTE_MAX));
    }

    /// Adds a warning, unless it is there already. Beyond 16 warnings, only a new kind is added, in place of one
    /// whose kind occurs twice.
    pub fn warn(&mut self, kind: WarningKind, text: &str) {
        let warning = Warning { kind, text: cut(text, NOTE_MAX).to_owned() };
        let count = |kind| self.warnings.iter().filter(|known| known.kind == kind).count();
        if self.warnings.contains(&warning) {
            return;
        }
        if self.warnings.len() >= WARNINGS_MAX {
            let spare = self.warnings.iter().rposition(|known| count(known.kind) > 1);
            let Some(spare) = spare.filter(|_| count(kind) == 0) else { return };
            self.warnings.remove(spare);
        }
        self.warnings.push(warning);
    }

    /// Adds a measurement, rounded to thousandths. A negative value counts as 0. Only the first 64 are sent.
    pub fn measure(&mut self, name: &str, unit: &str, value: f64) {
        let thousandths = (value * 1000.0).round() as u64;
        self.measurements.push(Measurement { name: name.to_owned(), unit: unit.to_owned(), thousandths });
    }

    /// Adds a relaxed check, unless it is there already.
    pub fn relax(&mut self, check: RelaxedCheck) {
        if !self.relaxed.contains(&check) && self.relaxed.len() < LIST_MAX {
            self.relaxed.push(check);
        }
    }
}

/// The first `max` bytes of a text, up to a whole character.
fn cut(text: &str, max: usize) -> &str {
    (0..=max.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

pub(crate) fn shorten(text: &mut String, max: usize) {
    text.truncate(cut(text, max).len());
}
