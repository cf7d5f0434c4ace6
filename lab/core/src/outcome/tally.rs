//! [`Tally`]: adds up the runs of a test to its [`Outcome`]. The students' commands and the grader both score with it.

use std::collections::BTreeMap;
use std::time::Duration;

use suite_protocol::Violation;

use super::cause::Signature;
use super::run::{FinishedRun, RunResult};
use super::verdict::FailedSeed;
use super::violation_summary::ViolationSummaries;
use super::warnings::Warnings;

/// The results of a test so far.
#[derive(Debug, Default)]
pub struct Tally {
    pub wanted: u32,
    pub passed: u32,
    pub failed: u32,
    /// The failure whose seed comes first among the seeds of the test.
    pub first: Option<FirstFailure>,
    /// Inconclusive seeds, with the reason.
    pub unknown: BTreeMap<u64, String>,
    pub warnings: Warnings,
    pub breaches: ViolationSummaries,
    /// The traces of the runs that passed, combined by exclusive or.
    pub traces: u64,
    /// The rules that this test is meant to check. Breaking one fails the run even if it is scored by rule.
    pub(crate) own_rules: Vec<String>,
    pub cpu: Duration,
    /// Set if the runs have used up the CPU time that a policy gives the whole test.
    pub over_limit: Option<OverLimit>,
    /// The seeds without a result, each with its position among the seeds of the test.
    open: BTreeMap<u64, usize>,
    /// The position of the seed of `first`.
    first_position: usize,
}

/// The runs of a test have used more than this CPU time together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OverLimit {
    /// Seeds were left to try.
    SeedsLeft(Duration),
    /// All known seeds were tried, but the grader may have secret ones.
    SecretSeedsMayFollow(Duration),
}

/// The result of a test over all its seeds.
#[derive(Debug)]
pub enum Outcome<'a> {
    /// All runs passed, perhaps with [warnings](Tally::warnings).
    Passed,
    /// All runs passed, but each was skipped or did not meet the test's precondition. This counts
    /// as a pass, because some correct designs never meet the precondition.
    Untested,
    Failed(&'a FirstFailure),
    /// No run failed, but the test did, for this reason.
    TooSlow(String),
    /// There is no verdict, for this reason. The seed is that of an inconclusive run, and may be secret.
    Inconclusive {
        seed: Option<u64>,
        why: String,
    },
    /// Not all seeds were tried.
    Unfinished,
}

/// The failure that is shown for a test.
#[derive(Clone, Debug)]
pub struct FirstFailure {
    pub failure: FailedSeed,
    pub cause: Signature,
    /// The title under which reports [group](FinishedRun::group) it.
    pub group: String,
    /// File and line of the failure, if it is in the student's code.
    student_line: Option<String>,
    /// The full text of the failed check.
    pub text: String,
    /// File, line and column, if the failure has a location.
    pub place: Option<String>,
    pub report: String,
    /// The [key](Violation::key) of its symptom. Failures with different signatures may share it.
    pub key: String,
    /// The rules that its run had broken before.
    pub after: Vec<String>,
}

impl Tally {
    /// The tally of a test that is to be tried with these seeds. A seed that is given twice counts once.
    pub fn new(seeds: &[u64]) -> Tally {
        let open: BTreeMap<u64, usize> = seeds.iter().copied().zip(0..).collect();
        Tally { wanted: open.len() as u32, open, ..Tally::default() }
    }

    /// Accepts results for further seeds, without requiring them. The smallest failing one comes first.
    pub fn allow_seeds(&mut self, seeds: &[u64]) {
        self.open.extend(seeds.iter().map(|seed| (*seed, *seed as usize)));
    }

    /// Adds the result of a seed, unless the seed has one already or does not belong to the test.
    pub fn count(&mut self, seed: u64, mut run: FinishedRun) {
        let Some(position) = self.open.remove(&seed) else { return };
        if run.result != RunResult::Unknown {
            run.enforce(&self.own_rules);
            self.breaches.add(position, seed, &run);
        }
        match run.result {
            RunResult::Passed => {
                self.passed += 1;
                self.traces ^= run.trace.unwrap_or_default();
                self.warnings.add(seed, &run.warnings);
                run.relaxed.iter().for_each(|check| self.warnings.relax(seed, check));
            }
            RunResult::Failed => {
                self.failed += 1;
                if self.first.is_none() || position < self.first_position {
                    (self.first, self.first_position) = (Some(FirstFailure::of(seed, run)), position);
                }
            }
            RunResult::Unknown => drop(self.unknown.insert(seed, run.text)),
        }
    }

    /// Stops waiting for the seeds that have no result yet, except for the first `required` ones.
    pub fn forgo_seeds(&mut self, required: usize) {
        let before = self.open.len();
        self.open.retain(|_, position| *position < required);
        self.wanted -= (before - self.open.len()) as u32;
    }

    /// The number of seeds with a conclusive result.
    pub fn tried(&self) -> u32 {
        self.passed + self.failed
    }

    /// Whether a seed has failed and all seeds before it have their results: parallel runs end in any order.
    pub(crate) fn has_first_failure(&self) -> bool {
        self.first.is_some() && self.open.values().all(|position| *position > self.first_position)
    }

    pub fn outcome(&self) -> Outcome<'_> {
        let used =
            |limit: Duration| format!("its runs used more than {} s of CPU time together", limit.as_secs());
        match (&self.first, self.over_limit, self.unknown.first_key_value()) {
            (Some(first), ..) => Outcome::Failed(first),
            (None, Some(OverLimit::SeedsLeft(limit)), _) => Outcome::TooSlow(used(limit)),
            (None, _, Some((seed, why))) => Outcome::Inconclusive { seed: Some(*seed), why: why.clone() },
            _ if self.passed < self.wanted => Outcome::Unfinished,
            (None, Some(OverLimit::SecretSeedsMayFollow(limit)), None) => Outcome::Inconclusive {
                seed: None,
                why: format!(
                    "{} (`limits.test_s`), so it fails in a grader that has secret seeds to try after these",
                    used(limit)
                ),
            },
            _ if self.warnings.is_untested(self.passed.into()) => Outcome::Untested,
            _ => Outcome::Passed,
        }
    }
}

impl Outcome<'_> {
    /// Whether the test gets its points.
    pub fn is_pass(&self) -> bool {
        matches!(self, Outcome::Passed | Outcome::Untested)
    }

    pub fn is_failure(&self) -> bool {
        matches!(self, Outcome::Failed(_) | Outcome::TooSlow(_))
    }
}

impl FirstFailure {
    pub fn of(seed: u64, run: FinishedRun) -> FirstFailure {
        let (failure, cause) = (FailedSeed::of(seed, &run), Signature::of(&run));
        let (key, after) = (run.violation.key(), run.rules_broken_before(&run.violation));
        let (group, student_line) = (run.group(), run.student_line());
        let Violation { text, place, .. } = *run.violation;
        FirstFailure { failure, cause, group, student_line, text, place, report: run.text, key, after }
    }

    /// If one report is enough for both failures, the feature that they share, in words.
    pub fn shared_with(&self, other: &FirstFailure) -> Option<&'static str> {
        let rule_and_line = |it: &FirstFailure| it.failure.rule.clone().zip(it.student_line.clone());
        match (rule_and_line(self), rule_and_line(other)) {
            (None, None) => (self.cause == other.cause).then(|| self.cause.shared()),
            (one, other) => (one == other).then_some("the same rule and line"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(run_result: RunResult) -> FinishedRun {
        FinishedRun { result: run_result, ..FinishedRun::unknown("why") }
    }

    /// Published seeds come first, and students can replay those.
    #[test]
    fn the_failure_of_the_earliest_seed_is_kept() {
        let mut tally = Tally::new(&[5, 9, 2]);
        for (seed, run_result, is_known) in
            [(2, RunResult::Failed, false), (9, RunResult::Failed, false), (5, RunResult::Passed, true)]
        {
            tally.count(seed, run(run_result));
            assert_eq!(tally.has_first_failure(), is_known);
        }
        assert!(matches!(tally.outcome(), Outcome::Failed(first) if first.failure.seed == 9));
    }

    #[test]
    fn a_test_passes_only_if_each_of_its_seeds_has_passed() {
        let mut tally = Tally::new(&[1, 2]);
        [1, 1, 3].into_iter().for_each(|seed| tally.count(seed, run(RunResult::Passed)));
        assert!(matches!(tally.outcome(), Outcome::Unfinished));
        tally.count(2, run(RunResult::Unknown));
        assert!(matches!(tally.outcome(), Outcome::Inconclusive { seed: Some(2), .. }));
    }
}
