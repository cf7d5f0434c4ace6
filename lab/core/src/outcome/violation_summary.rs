//! [`ViolationSummary`]: one thing that went wrong in the runs of a test. A grade lists each only once, over
//! all its tests.

use serde::{Deserialize, Serialize};
use suite_protocol::WITHOUT;
use suite_protocol::rules;

use super::run::{FinishedRun, RunResult};
use super::verdict::FailedSeed;

/// The number of different violations that are kept for a test, beside those of known rules. The code under test can
/// make up any number.
const SUMMARIES_MAX: usize = 32;

/// A broken rule, or a failure without a rule, with the earliest run that shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViolationSummary {
    /// Equal for all violations of one kind: see [`suite_protocol::Violation::key`].
    pub key: String,
    #[serde(flatten)]
    pub example: FailedSeed,
    /// The rules that the example had broken before. It shows this violation only if they are switched off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// Whether some run continued after it. Earlier releases set this only for the first violation of a run, so points
    /// must not depend on it.
    pub is_deducted: bool,
}

/// The command that repeats a failure that came `after` tolerated violations under these rules.
pub fn replay_command(test: &str, seed: &str, after: &[String]) -> String {
    command_for_run("replay", test, seed, after)
}

/// Like [`replay_command`], with any command that takes a test and a seed.
pub fn command_for_run(command: &str, test: &str, seed: &str, after: &[String]) -> String {
    let without = match after {
        [] => String::new(),
        [rule] => format!("{WITHOUT}={rule} "),
        // A comma is an operator in PowerShell.
        _ => format!("\"{WITHOUT}={}\" ", after.join(",")),
    };
    format!("cargo lab {without}{command} {test} {seed}")
}

/// The violations of a test, each with the position of its example's seed among the test's seeds.
#[derive(Debug, Default)]
pub struct ViolationSummaries(Vec<(usize, ViolationSummary)>);

impl ViolationSummaries {
    /// Adds the violations of a run: its tolerated violations, and its failure. `position` is that of `seed` among the
    /// test's seeds.
    pub(super) fn add(&mut self, position: usize, seed: u64, run: &FinishedRun) {
        let tolerated = run.tolerated.iter().map(FinishedRun::violation_of);
        let failure = (run.result == RunResult::Failed).then(|| (*run.violation).clone());
        for (nth, violation) in tolerated.chain(failure).enumerate() {
            let (example, after) = (FailedSeed::new(seed, &violation), run.rules_broken_before(&violation));
            let is_deducted = nth < run.tolerated.len();
            let is_known_rule = violation.rule.as_deref().and_then(rules::named).is_some();
            let summary = ViolationSummary { key: violation.key(), example, after, is_deducted };
            match self.0.iter().position(|(_, known)| known.key == summary.key) {
                Some(at) => {
                    let is_deducted = summary.is_deducted || self.0[at].1.is_deducted;
                    if position < self.0[at].0 {
                        self.0[at] = (position, summary);
                    }
                    self.0[at].1.is_deducted = is_deducted;
                }
                None if self.0.len() < SUMMARIES_MAX || is_known_rule => {
                    self.0.push((position, summary));
                }
                None => {}
            }
        }
    }

    /// The violations in the order of their seeds, and within a run in the order in which they happened.
    pub fn list(&self) -> Vec<ViolationSummary> {
        let mut list = self.0.clone();
        list.sort_by_key(|(position, summary)| (*position, summary.after.len()));
        list.into_iter().map(|(_, summary)| summary).collect()
    }
}
