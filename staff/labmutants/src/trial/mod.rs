//! Runs suites on one solution: on a wrong one until a test fails, on a correct one over all seeds.

pub(crate) mod correct;
#[cfg(test)]
mod fake;
pub(crate) mod mutant;

use std::io;

use lab_core::course::labs::Lab;
use lab_core::engine::suite::{RunOptions, Seeds, Suite, TestResult};
use lab_core::outcome::verdict::{FailedSeed, TestVerdict};
use serde::{Deserialize, Serialize};

use correct::CorrectTrial;
use mutant::MutantTrial;

/// The result of a solution, as it is stored.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Measurement {
    Mutant(Done<MutantTrial>),
    Correct(Done<CorrectTrial>),
    /// The patch does not apply or the code does not compile, for this reason.
    Unbuilt(String),
    /// The tests cannot run, for this reason.
    Broken(String),
}

/// The result of suites that could run.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Done<T> {
    pub(crate) done: T,
}

/// Runs one test over some seeds. The real implementation uses [`Suite::run`].
pub(crate) trait RunTests {
    fn tests_of(&self, lab: Lab) -> Vec<&str>;

    /// Runs the test, with this rule's oracle switched off.
    fn run_test(&self, test: &str, seeds: Seeds, without: Option<&str>) -> io::Result<TestResult>;
}

/// The variable that tells the harness which rule's oracle to switch off.
pub(crate) const WITHOUT: &str = "LAB_WITHOUT";

/// Built suites, with the options for running them.
pub(crate) struct Runnable {
    pub(crate) suites: Vec<Suite>,
    pub(crate) options: RunOptions,
    /// Only tests whose names contain one of these texts run, if there are any.
    pub(crate) only: Vec<String>,
    /// A warning with these words counts as a failure.
    pub(crate) warning: Option<String>,
}

/// The kill matrix shows this in place of a rule, if a warning has reported the bug.
pub(super) const WARNING: &str = "warning";

impl RunTests for Runnable {
    fn tests_of(&self, lab: Lab) -> Vec<&str> {
        let suite = self.suites.iter().find(|suite| suite.package() == lab.package());
        let is_wanted =
            |test: &&str| self.only.is_empty() || self.only.iter().any(|part| test.contains(part));
        suite.into_iter().flat_map(|suite| suite.of(lab)).filter(is_wanted).collect()
    }

    fn run_test(&self, test: &str, seeds: Seeds, without: Option<&str>) -> io::Result<TestResult> {
        let suite = self.suites.iter().find(|suite| suite.has(test));
        let mut options = self.options.clone();
        options.variables.extend(without.map(|rule| (WITHOUT, rule.to_owned())));
        let suite = suite.ok_or_else(|| io::Error::other(format!("no suite has {test}")))?;
        Ok(fail_if_warned(suite.run(test, seeds, &options)?, self.warning.as_deref()))
    }
}

fn fail_if_warned(mut result: TestResult, words: Option<&str>) -> TestResult {
    let warning = result.warnings.iter().find(|it| words.is_some_and(|words| it.text.contains(words)));
    if let (Some(warning), TestVerdict::Passed) = (warning, &result.verdict) {
        let failure = FailedSeed {
            seed: warning.seed,
            rule: Some(WARNING.into()),
            headline: warning.text.clone(),
            taught_rule: None,
        };
        (result.output, result.verdict) = (warning.text.clone(), TestVerdict::Failed(failure));
    }
    result
}

#[cfg(test)]
mod tests {
    use lab_core::outcome::warnings::{CountedWarning, WarningKind};

    use super::fake::{Fake, NEVER};
    use super::*;

    #[test]
    fn only_the_expected_warning_is_a_kill() {
        let mut passed =
            Fake::new(&[("a_2A", NEVER)]).run_test("a_2A", Seeds { first: 1, count: 9 }, None).unwrap();
        let (kind, text) = (WarningKind::Suspicious, "it is slow".to_owned());
        passed.warnings.push(CountedWarning { kind, text, runs: 1, seed: 7 });
        let seed = |words| match fail_if_warned(passed.clone(), words).verdict {
            TestVerdict::Failed(failure) => Some(failure.seed),
            _ => None,
        };
        assert_eq!([None, Some("fast"), Some("slow")].map(seed), [None, None, Some(7)]);
    }
}
