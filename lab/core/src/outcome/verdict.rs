//! The verdict on a test, and the stored form of a failure.

use serde::{Deserialize, Serialize};
use suite_protocol::{Violation, rules};

use crate::outcome::run::{FinishedRun, RunResult};

/// The verdict on one test over some seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TestVerdict {
    Passed,
    Failed(FailedSeed),
    /// Inconclusive, with the reason.
    Unknown(String),
}

/// A failure as it is stored: the smallest seed that failed, and the reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedSeed {
    pub seed: u64,
    /// The broken rule, if there is one. It is also the name of its page in `docs/rules`.
    pub rule: Option<String>,
    pub headline: String,
    /// The rule of the harness's finding, if it has one. It may differ from the broken rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taught_rule: Option<String>,
}

/// The maximum length of a headline, in characters. The harness's own are shorter, but a panic message may be
/// longer.
const HEADLINE_MAX: usize = 600;

impl TestVerdict {
    /// The verdict of a single run.
    pub fn of(seed: u64, run: &FinishedRun) -> TestVerdict {
        match run.result {
            RunResult::Passed => TestVerdict::Passed,
            RunResult::Failed => TestVerdict::Failed(FailedSeed::of(seed, run)),
            RunResult::Unknown => TestVerdict::Unknown(run.text.clone()),
        }
    }
}

impl FailedSeed {
    pub fn new(seed: u64, violation: &Violation) -> FailedSeed {
        let mut headline = violation.headline().to_owned();
        if let Some((end, _)) = headline.char_indices().nth(HEADLINE_MAX) {
            headline.truncate(end);
            headline += "...";
        }
        FailedSeed { seed, rule: violation.rule.clone(), headline, taught_rule: None }
    }

    pub fn of(seed: u64, run: &FinishedRun) -> FailedSeed {
        FailedSeed { taught_rule: run.taught_rule.clone(), ..FailedSeed::new(seed, &run.violation) }
    }

    /// Whether the run has reached a `todo!()`.
    pub fn is_unwritten(&self) -> bool {
        self.headline.contains("not yet implemented")
    }

    /// The rule whose step of the guide gives the advice.
    pub fn rule_to_teach(&self) -> Option<&str> {
        rules::to_teach(self.taught_rule.as_deref(), self.rule.as_deref())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_headlines_are_cut() {
        let long = FailedSeed::new(1, &Violation::new("ä".repeat(2 * HEADLINE_MAX))).headline;
        assert_eq!(long.chars().count(), HEADLINE_MAX + 3);
    }

    #[test]
    fn a_failure_without_a_finding_is_stored_as_in_earlier_releases() {
        let stored = r#"{"seed":1,"rule":"step-down","headline":"no"}"#;
        let failure: FailedSeed = serde_json::from_str(stored).unwrap();
        assert_eq!(failure.rule_to_teach(), Some("step-down"));
        assert_eq!(serde_json::to_string(&failure).unwrap(), stored);
    }
}
