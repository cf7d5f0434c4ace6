//! Runs a test in the [batches](lab::engine::batches) of its policy, and stores its [outcome](lab::outcome::tally).
//!
//! Inconclusive runs are tried again, up to twice. If some stay inconclusive and no run has failed, the test is
//! not judged.

use std::io;
use std::mem;
use std::time::Duration;

use lab::engine::batches::Batches;
use lab::outcome::cause::Cause;
use lab::outcome::run::FinishedRun;
use lab::outcome::tally::Outcome;

use super::results::{GradedTest, Status};
use super::text::shortened;
use crate::protocol::{ATTEMPTS, Answer, retry};

/// The maximum length of a report and of a headline, in bytes.
const REPORT_MAX: usize = 8 << 10;
const HEADLINE_MAX: usize = 200;

/// Tries the `batches` of a test with `run`, which returns the results and the CPU time, and stores the verdict
/// in `test`. If the grader itself fails, returns an error and leaves `test` unchanged.
pub(crate) fn judge(
    test: &mut GradedTest,
    mut batches: Batches,
    mut run: impl FnMut(&[u64]) -> io::Result<(Answer, Duration)>,
) -> io::Result<()> {
    let (mut tally, mut cpu) = (batches.tally(), Duration::ZERO);
    while let Some(batch) = batches.next(&mut tally) {
        // Only the first attempt counts against the limit, because the machine caused the others.
        let mut first_attempt = None;
        let attempt = |seeds: &[u64], each: &mut dyn FnMut(u64, FinishedRun)| {
            let (Answer { runs, broken }, used) = run(seeds)?;
            cpu += used;
            first_attempt.get_or_insert(used);
            runs.into_iter().for_each(|(seed, run)| each(seed, run));
            Ok(broken)
        };
        retry(ATTEMPTS, &batch, attempt, |seed, run| tally.count(seed, run))?;
        tally.cpu += first_attempt.unwrap_or_default();
    }
    (test.status, test.headline) = match tally.outcome() {
        Outcome::Passed | Outcome::Untested => (Status::Passed, String::new()),
        Outcome::Failed(first) => {
            (test.seed, test.report) = (Some(first.failure.seed), report(&first.report));
            if let Cause::Diagnosis { name, .. } = &first.cause {
                test.diagnosis = Some(headline(name));
            }
            (Status::Failed, headline(&first.failure.headline))
        }
        Outcome::TooSlow(why) => (Status::Failed, why),
        Outcome::Inconclusive { why, .. } => {
            (Status::NotJudged, format!("the grader could not run it: {}", report(&why)))
        }
        Outcome::Unfinished => {
            (Status::NotJudged, "the grader could not run it: some runs have no result".into())
        }
    };
    test.points = if test.status == Status::Passed { test.points_max } else { 0.0 };
    (test.known, test.passed, test.cpu_s) = (tally.tried(), tally.passed, cpu.as_secs_f64());
    test.relaxed_checks = tally.warnings.take_relaxed();
    test.warnings = mem::take(&mut tally.warnings);
    Ok(())
}

pub(super) fn headline(text: &str) -> String {
    shortened(&harmless(text), HEADLINE_MAX, "...")
}

pub(super) fn report(text: &str) -> String {
    shortened(&harmless(text.trim()), REPORT_MAX, "\n[... more of this ...]")
}

/// The text without control characters, which may come from the code under test.
fn harmless(text: &str) -> String {
    text.chars().filter(|c| *c == '\n' || *c == '\t' || !c.is_control()).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use lab::outcome::run::RunResult;
    use labrecord::Objection;

    use super::super::policy::Visibility;
    use super::*;

    /// Judges a test with ten seeds, of which four are published. `became` gives the result of each seed at
    /// each attempt.
    fn judged(became: impl Fn(u64, usize) -> Option<RunResult>) -> (GradedTest, Vec<Vec<u64>>) {
        judged_within(Duration::MAX, became)
    }

    fn judged_within(
        cpu_max: Duration,
        became: impl Fn(u64, usize) -> Option<RunResult>,
    ) -> (GradedTest, Vec<Vec<u64>>) {
        let mut test = GradedTest::waiting("lab::a_2B", "2B".parse().unwrap(), Visibility::Visible, 2.0, 10);
        let seeds: Vec<u64> = (1..=10).collect();
        let mut asked: Vec<Vec<u64>> = Vec::new();
        judge(&mut test, Batches::graded(&seeds, 4, cpu_max), |seeds| {
            asked.push(seeds.to_vec());
            let one = |seed: &u64| {
                let attempt = asked.iter().filter(|batch| batch.contains(seed)).count();
                let text = "a_2B failed after 1 s:\n\nit does not hold".to_owned();
                let (became, objection) =
                    (became(*seed, attempt)?, Box::new(Objection::new("it does not hold")));
                Some((*seed, FinishedRun { became, text, objection, ..FinishedRun::unknown("") }))
            };
            let runs: BTreeMap<_, _> = seeds.iter().filter_map(one).collect();
            let broken = (runs.len() < seeds.len()).then(|| "it ended".to_owned());
            Ok((Answer { runs, broken }, Duration::from_secs(1)))
        })
        .unwrap();
        (test, asked)
    }

    #[test]
    fn a_test_scores_if_all_its_runs_pass() {
        let (test, asked) = judged(|_, _| Some(RunResult::Passed));
        assert_eq!((test.status, test.points, test.passed, test.cpu_s), (Status::Passed, 2.0, 10, 3.0));
        assert_eq!(asked, [vec![1, 2, 3], vec![4], vec![5, 6, 7, 8, 9, 10]]);
    }

    #[test]
    fn a_failed_test_still_tries_every_seed() {
        let (test, _) = judged(|seed, _| Some(if seed == 9 { RunResult::Failed } else { RunResult::Passed }));
        assert_eq!((test.status, test.points, test.passed, test.known), (Status::Failed, 0.0, 9, 10));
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
        assert_eq!((test.status, test.passed, test.known, asked.len()), (Status::Failed, 0, 3, 1));
    }

    #[test]
    fn inconclusive_runs_are_repeated_and_never_a_zero() {
        let (test, asked) = judged(|seed, attempt| {
            Some(if seed == 6 && attempt < 3 { RunResult::Unknown } else { RunResult::Passed })
        });
        assert_eq!((test.status, test.points), (Status::Passed, 2.0));
        assert_eq!(asked[3..], [vec![6], vec![6]]);
        let (test, _) = judged(|seed, _| (seed != 6).then_some(RunResult::Passed));
        assert_eq!((test.status, test.points, test.known), (Status::NotJudged, 0.0, 9));
        assert!(test.headline.ends_with("it ended"), "{}", test.headline);
        let (test, _) = judged(|_, _| Some(RunResult::Unknown));
        assert_eq!((test.status, test.seed), (Status::NotJudged, None));
        // A failure counts even if other runs are inconclusive.
        let (test, _) = judged(|seed, _| {
            (seed != 2).then_some(if seed == 3 { RunResult::Failed } else { RunResult::Passed })
        });
        assert_eq!((test.status, test.seed), (Status::Failed, Some(3)));
    }

    /// Here the first attempt at each batch takes a second. Repeated attempts do not count.
    #[test]
    fn a_test_that_uses_up_its_cpu_time_has_failed() {
        let second = Duration::from_secs(1);
        let (test, asked) = judged_within(second, |_, _| Some(RunResult::Passed));
        assert_eq!((test.status, test.points, test.known, asked.len()), (Status::Failed, 0.0, 4, 2));
        assert_eq!(test.headline, "its runs used more than 1 s of CPU time together");
        let (test, asked) = judged_within(second, |seed, attempt| {
            Some(if seed == 2 && attempt < 3 { RunResult::Unknown } else { RunResult::Passed })
        });
        assert_eq!((test.status, test.known, asked.len()), (Status::Failed, 4, 4));
        // A failed run gives a better reason than the used-up time. A test that has completed all seeds
        // passes, whatever time it took.
        let one_fails = |seed, _| Some(if seed == 3 { RunResult::Failed } else { RunResult::Passed });
        assert_eq!(judged_within(second, one_fails).0.seed, Some(3));
        let (test, asked) = judged_within(2 * second, |_, _| Some(RunResult::Passed));
        assert_eq!((test.status, test.known, asked.len()), (Status::Passed, 10, 3));
    }

    #[test]
    fn headlines_and_reports_are_short_and_harmless() {
        assert_eq!(headline("\u{1b}[31mred"), "[31mred");
        assert!(headline(&"ä".repeat(HEADLINE_MAX)).ends_with("ä..."));
        assert_eq!(report(" \u{1b}[31mred\u{0}\n"), "[31mred");
        assert!(report(&"ä".repeat(REPORT_MAX)).ends_with("more of this ...]"));
    }
}
