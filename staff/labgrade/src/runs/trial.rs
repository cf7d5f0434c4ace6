//! [`TestInProgress`]: runs a test in the [batches](lab_core::engine::batches) of its policy, and stores its
//! [outcome](lab_core::outcome::tally).
//!
//! Inconclusive runs are tried again, up to twice. If some stay inconclusive and no run has failed, the test is
//! not judged. A test ends with its first [runaway run](suite_protocol::channel::Runaways): it has failed, and each further
//! such run would cost as much as several that pass.

use std::io;
use std::mem;
use std::ops::Range;
use std::time::Duration;

use lab_core::engine::batches::Batches;
use lab_core::engine::protocol::{ATTEMPTS, Answer, retry};
use lab_core::outcome::cause::Signature;
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::tally::{Outcome, Tally};
use lab_core::outcome::violation_summary::ViolationSummary;

use super::results::{GradedTest, NOT_RUNNABLE, TestStatus, ViolationLocation};
use crate::intake::policy::Published;
use crate::support::text::shortened;

/// The maximum length of a report and of a headline, in bytes.
pub(crate) const REPORT_MAX: usize = 8 << 10;
const HEADLINE_MAX: usize = 200;

/// The runs of one process of a suite.
pub(crate) struct SuiteRuns {
    pub(super) answer: Answer,
    pub(crate) cpu: Duration,
    /// Whether the time for the submission ended first. Runs without a result are then not tried again.
    pub(super) is_cut_short: bool,
}

impl SuiteRuns {
    pub(super) fn has_failure(&self) -> bool {
        self.answer.runs.values().any(|run| run.result == RunResult::Failed)
    }

    /// Drops the runs after a runaway one, because it depends on the machine which of them had begun. Returns whether
    /// there is such a run. It counts only if the answer has that failure.
    fn end_at_runaway(&mut self, seeds: &[u64]) -> bool {
        let runs = &mut self.answer.runs;
        let has_failed = |seed: &u64| runs.get(seed).is_some_and(|run| run.result == RunResult::Failed);
        let Some(last) =
            seeds.iter().position(|seed| Some(*seed) == self.answer.runaways.seed && has_failed(seed))
        else {
            return false;
        };
        runs.retain(|seed, _| seeds[..=last].contains(seed));
        true
    }
}

/// A test while it is being judged.
pub(crate) struct TestInProgress {
    batches: Batches,
    tally: Tally,
    /// The untried seeds of the current batch. Empty when the test is over.
    waiting: Vec<u64>,
    /// The number of seeds without which the test cannot pass.
    required: usize,
    published: Range<u64>,
    /// The CPU time of all attempts.
    cpu: Duration,
    pub(super) has_runaway: bool,
}

impl TestInProgress {
    /// The published seeds are required, and at least one seed.
    pub(crate) fn new(mut batches: Batches, Published { first, count }: Published) -> TestInProgress {
        let mut tally = batches.tally();
        let waiting = batches.next(&mut tally).unwrap_or_default();
        let published = first..first.saturating_add(count.into());
        let required = count.max(1) as usize;
        TestInProgress {
            batches,
            tally,
            waiting,
            required,
            published,
            cpu: Duration::ZERO,
            has_runaway: false,
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Whether a verdict needs more runs.
    pub(super) fn lacks_required_seeds(&self) -> bool {
        !self.is_over() && self.tally.tried() as usize + self.tally.unknown.len() < self.required
    }

    pub(super) fn has_passed_a_run(&self) -> bool {
        self.tally.passed > 0
    }

    /// Tries up to `seeds_max` seeds of the current batch with `run`. Returns an error if the grader itself fails.
    pub(super) fn advance(
        &mut self,
        seeds_max: usize,
        mut run: impl FnMut(&[u64]) -> io::Result<SuiteRuns>,
    ) -> io::Result<()> {
        let seeds = Vec::from_iter(self.waiting.drain(..seeds_max.min(self.waiting.len())));
        // Only the first attempt counts against the limit, because the machine caused the others.
        let (mut first_attempt, mut is_cut_short) = (None, false);
        let attempt = |seeds: &[u64], each: &mut dyn FnMut(u64, FinishedRun)| {
            let mut attempt = run(seeds)?;
            self.has_runaway = attempt.end_at_runaway(seeds);
            self.cpu += attempt.cpu;
            first_attempt.get_or_insert(attempt.cpu);
            attempt.answer.runs.into_iter().for_each(|(seed, run)| each(seed, run));
            is_cut_short = attempt.is_cut_short || self.has_runaway;
            if is_cut_short { Err(io::ErrorKind::TimedOut.into()) } else { Ok(attempt.answer.broken) }
        };
        let tried = retry(ATTEMPTS, &seeds, attempt, |seed, run| self.tally.count(seed, run));
        if is_cut_short {
            self.waiting.clear();
            return Ok(());
        }
        self.tally.cpu += first_attempt.unwrap_or_default();
        if self.waiting.is_empty() {
            self.waiting = self.batches.next(&mut self.tally).unwrap_or_default();
        }
        tried
    }

    /// Stores the counts of the finished runs in `test`, without a verdict.
    pub(super) fn store_progress(&self, test: &mut GradedTest) {
        (test.known, test.passed, test.cpu_s) =
            (self.tally.tried(), self.tally.passed, self.cpu.as_secs_f64());
        test.violations = self.tally.breaches.list().into_iter().map(without_control_characters).collect();
    }

    /// Stores the verdict in `test`, with the seeds that were tried. `too_late` is the reason if they are too few.
    pub(crate) fn conclude(mut self, test: &mut GradedTest, too_late: &str) {
        self.tally.forgo_seeds(self.required);
        self.store_progress(test);
        (test.status, test.headline) = match self.tally.outcome() {
            Outcome::Passed | Outcome::Untested => (TestStatus::Passed, String::new()),
            Outcome::Failed(first) => {
                (test.seed, test.report) = (Some(first.failure.seed), report(&first.report));
                test.cause = Some(headline(&first.key));
                test.after = first.after.iter().map(|rule| headline(rule)).collect();
                let place =
                    first.place.as_ref().map(|at| ViolationLocation { at: headline(at), is_certain: true });
                test.locations.extend(test.cause.clone().zip(place));
                if let Signature::Diagnosis { name, .. } = &first.cause {
                    test.diagnosis = Some(headline(name));
                }
                (TestStatus::Failed, headline(&first.failure.headline))
            }
            Outcome::TooSlow(why) => (TestStatus::Failed, why),
            Outcome::Inconclusive { why, .. } => {
                (TestStatus::NotJudged, format!("{NOT_RUNNABLE}: {}", report(&why)))
            }
            Outcome::Unfinished => (TestStatus::NotJudged, too_late.to_owned()),
        };
        test.points = if test.status == TestStatus::Passed { test.points_max } else { 0.0 };
        test.traces = format!("{:016x}", self.tally.traces);
        let relaxed = mem::take(&mut self.tally.warnings.relaxed);
        let of_published = relaxed.iter().filter(|(_, seed)| self.published.contains(seed));
        test.published_relaxed_checks = of_published.map(|(check, _)| check.clone()).collect();
        test.relaxed_checks = relaxed.into_iter().map(|(check, _)| check).collect();
        test.warnings = mem::take(&mut self.tally.warnings);
    }
}

fn without_control_characters(mut violation: ViolationSummary) -> ViolationSummary {
    let texts = [&mut violation.key, &mut violation.example.headline].into_iter();
    texts
        .chain(&mut violation.example.rule)
        .chain(&mut violation.after)
        .for_each(|text| *text = headline(text));
    violation
}

pub(crate) fn headline(text: &str) -> String {
    shortened(&harmless(text), HEADLINE_MAX, "...")
}

pub(crate) fn report(text: &str) -> String {
    shortened(&harmless(text.trim()), REPORT_MAX, "\n[... more of this ...]")
}

/// The text without control characters, which may come from the code under test.
fn harmless(text: &str) -> String {
    text.chars().filter(|c| *c == '\n' || *c == '\t' || !c.is_control()).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use suite_protocol::Violation;

    use super::*;
    use crate::intake::policy::Visibility;

    const FOUR: Published = Published { first: 1, count: 4 };

    /// Judges a test with ten seeds, of which four are published. `run_result` gives the result of each seed at
    /// each attempt.
    fn judged(run_result: impl Fn(u64, usize) -> Option<RunResult>) -> (GradedTest, Vec<Vec<u64>>) {
        judged_within(Duration::MAX, run_result)
    }

    fn judged_within(
        cpu_max: Duration,
        run_result: impl Fn(u64, usize) -> Option<RunResult>,
    ) -> (GradedTest, Vec<Vec<u64>>) {
        let mut test = GradedTest::waiting("lab::a_2B", "2B".parse().unwrap(), Visibility::Visible, 2.0, 10);
        let seeds: Vec<u64> = (1..=10).collect();
        let mut asked: Vec<Vec<u64>> = Vec::new();
        let mut trial = TestInProgress::new(Batches::graded(&seeds, 4, cpu_max), FOUR);
        let mut run = |seeds: &[u64]| {
            asked.push(seeds.to_vec());
            let one = |seed: &u64| {
                let attempt = asked.iter().filter(|batch| batch.contains(seed)).count();
                let text = "a_2B failed after 1 s:\n\nit does not hold".to_owned();
                let (run_result, violation) =
                    (run_result(*seed, attempt)?, Box::new(Violation::new("it does not hold")));
                Some((*seed, FinishedRun { result: run_result, text, violation, ..FinishedRun::unknown("") }))
            };
            let runs: BTreeMap<_, _> = seeds.iter().filter_map(one).collect();
            let broken = (runs.len() < seeds.len()).then(|| "it ended".to_owned());
            Ok(SuiteRuns {
                answer: Answer { runs, broken, ..Answer::default() },
                cpu: Duration::from_secs(1),
                is_cut_short: false,
            })
        };
        while !trial.is_over() {
            trial.advance(usize::MAX, &mut run).unwrap();
        }
        trial.conclude(&mut test, "too late");
        (test, asked)
    }

    #[test]
    fn a_test_scores_if_all_its_runs_pass() {
        let (test, asked) = judged(|_, _| Some(RunResult::Passed));
        assert_eq!((test.status, test.points, test.passed, test.cpu_s), (TestStatus::Passed, 2.0, 10, 3.0));
        assert_eq!(asked, [vec![1, 2, 3], vec![4], vec![5, 6, 7, 8, 9, 10]]);
    }

    #[test]
    fn a_failed_test_still_tries_every_seed() {
        let (test, _) = judged(|seed, _| Some(if seed == 9 { RunResult::Failed } else { RunResult::Passed }));
        assert_eq!((test.status, test.points, test.passed, test.known), (TestStatus::Failed, 0.0, 9, 10));
        assert_eq!((test.seed, test.headline.as_str()), (Some(9), "it does not hold"));
    }

    /// Seed 4 is a batch of its own. Regression test: its failure counted as a sign that the solution does
    /// nothing right.
    #[test]
    fn a_failed_batch_does_not_end_a_test_that_has_passed_runs() {
        let (test, _) = judged(|seed, _| Some(if seed == 4 { RunResult::Failed } else { RunResult::Passed }));
        assert_eq!((test.seed, test.passed, test.known), (Some(4), 9, 10));
    }

    #[test]
    fn seeds_are_skipped_if_no_run_passes() {
        let (test, asked) = judged(|_, _| Some(RunResult::Failed));
        assert_eq!((test.status, test.passed, test.known, asked.len()), (TestStatus::Failed, 0, 3, 1));
    }

    #[test]
    fn inconclusive_runs_are_repeated_and_never_a_zero() {
        let (test, asked) = judged(|seed, attempt| {
            Some(if seed == 6 && attempt < 3 { RunResult::Unknown } else { RunResult::Passed })
        });
        assert_eq!((test.status, test.points), (TestStatus::Passed, 2.0));
        assert_eq!(asked[3..], [vec![6], vec![6]]);
        let (test, _) = judged(|seed, _| (seed != 6).then_some(RunResult::Passed));
        assert_eq!((test.status, test.points, test.known), (TestStatus::NotJudged, 0.0, 9));
        assert!(test.headline.ends_with("it ended"), "{}", test.headline);
        let (test, _) = judged(|_, _| Some(RunResult::Unknown));
        assert_eq!((test.status, test.seed), (TestStatus::NotJudged, None));
        // A failure counts even if other runs are inconclusive.
        let (test, _) = judged(|seed, _| {
            (seed != 2).then_some(if seed == 3 { RunResult::Failed } else { RunResult::Passed })
        });
        assert_eq!((test.status, test.seed), (TestStatus::Failed, Some(3)));
    }

    /// Here the first attempt at each batch takes a second. Repeated attempts do not count.
    #[test]
    fn a_test_that_uses_up_its_cpu_time_has_failed() {
        let second = Duration::from_secs(1);
        let (test, asked) = judged_within(second, |_, _| Some(RunResult::Passed));
        assert_eq!((test.status, test.points, test.known, asked.len()), (TestStatus::Failed, 0.0, 4, 2));
        assert_eq!(test.headline, "its runs used more than 1 s of CPU time together");
        let (test, asked) = judged_within(second, |seed, attempt| {
            Some(if seed == 2 && attempt < 3 { RunResult::Unknown } else { RunResult::Passed })
        });
        assert_eq!((test.status, test.known, asked.len()), (TestStatus::Failed, 4, 4));
        // A failed run gives a better reason than the used-up time. A test that has completed all seeds
        // passes, whatever time it took.
        let one_fails = |seed, _| Some(if seed == 3 { RunResult::Failed } else { RunResult::Passed });
        assert_eq!(judged_within(second, one_fails).0.seed, Some(3));
        let (test, asked) = judged_within(2 * second, |_, _| Some(RunResult::Passed));
        assert_eq!((test.status, test.known, asked.len()), (TestStatus::Passed, 10, 3));
    }

    /// The time ends when the runs of the first `finished` seeds have ended. Four of ten seeds are published.
    fn judged_until(finished: u64, fails: u64) -> GradedTest {
        let mut test = GradedTest::waiting("lab::a_2B", "2B".parse().unwrap(), Visibility::Visible, 2.0, 10);
        let mut trial = TestInProgress::new(Batches::graded(&Vec::from_iter(1..=10), 4, Duration::MAX), FOUR);
        let run = |seeds: &[u64]| {
            let run_result = |seed| if seed == fails { RunResult::Failed } else { RunResult::Passed };
            let ended = seeds.iter().filter(|seed| **seed <= finished);
            let runs = ended
                .map(|seed| (*seed, FinishedRun { result: run_result(*seed), ..FinishedRun::unknown("no") }));
            let answer = Answer { runs: runs.collect(), ..Answer::default() };
            Ok(SuiteRuns { is_cut_short: answer.runs.len() < seeds.len(), answer, cpu: Duration::ZERO })
        };
        while !trial.is_over() {
            trial.advance(2, run).unwrap();
        }
        trial.conclude(&mut test, "too late");
        test
    }

    #[test]
    fn a_shortage_of_time_loses_secret_seeds_but_no_published_one() {
        assert_eq!(judged_until(7, 0).line(), "7 of 7 runs passed (no time for 3 more)");
        let status = |finished, fails| judged_until(finished, fails).status;
        assert_eq!([status(4, 0), status(3, 0)], [TestStatus::Passed, TestStatus::NotJudged]);
        assert_eq!([status(7, 7), status(2, 2)], [TestStatus::Failed; 2]);
    }

    /// Seeds 5 and 7 fail. The suite has results up to the seed `finished`, and names `runaway` at its end.
    fn judged_with_runaway(runaway: u64, finished: u64) -> (TestStatus, u32, u32) {
        let mut test = GradedTest::waiting("lab::a_2B", "2B".parse().unwrap(), Visibility::Visible, 2.0, 10);
        let mut trial = TestInProgress::new(Batches::graded(&Vec::from_iter(1..=10), 8, Duration::MAX), FOUR);
        let run = |seeds: &[u64]| {
            let result = |seed| if seed == 5 || seed == 7 { RunResult::Failed } else { RunResult::Passed };
            let ended = seeds.iter().filter(|seed| **seed <= finished);
            let runs =
                ended.map(|seed| (*seed, FinishedRun { result: result(*seed), ..FinishedRun::unknown("") }));
            let runaways = suite_protocol::channel::Runaways { seed: Some(runaway), ..Default::default() };
            let answer = Answer { runs: runs.collect(), broken: None, runaways };
            Ok(SuiteRuns { answer, cpu: Duration::ZERO, is_cut_short: false })
        };
        while !trial.is_over() {
            trial.advance(usize::MAX, run).unwrap();
        }
        trial.conclude(&mut test, "too late");
        (test.status, test.passed, test.known)
    }

    #[test]
    fn a_test_ends_with_its_first_runaway_run_however_many_others_had_begun() {
        assert_eq!([5, 8].map(|finished| judged_with_runaway(5, finished)), [(TestStatus::Failed, 4, 5); 2]);
        assert_eq!(judged_with_runaway(2, 10), (TestStatus::Failed, 8, 10), "output alone skips no seed");
    }

    #[test]
    fn headlines_and_reports_are_short_and_harmless() {
        assert_eq!(headline("\u{1b}[31mred"), "[31mred");
        assert!(headline(&"ä".repeat(HEADLINE_MAX)).ends_with("ä..."));
        assert_eq!(report(" \u{1b}[31mred\u{0}\n"), "[31mred");
        assert!(report(&"ä".repeat(REPORT_MAX)).ends_with("more of this ...]"));
    }
}
