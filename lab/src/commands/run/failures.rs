//! The failure report after all runs: each [cause](crate::outcome::cause) once, with the tests that failed for it.

use std::collections::BTreeMap;
use std::io;

use crate::engine::recorded_run::{Recorded, Recording};
use crate::engine::time::Time;
use crate::engine::workspace::{Selection, Test};
use crate::outcome::cause::Cause;
use crate::outcome::tally::{FirstFailure, Tally};
use crate::outcome::verdict::TestVerdict;
use crate::terminal::text::folded;

/// The number of causes with a full report. Further causes get only the sentence that says what is wrong.
const REPORTS_SHOWN: usize = 3;
/// The maximum number of causes with a recorded run. The harness keeps this number of timeline pages.
const RECORDED_MAX: usize = 32;

/// A test that failed, with its failure of the smallest seed.
type Failed<'a> = (&'a Test, &'a FirstFailure);

/// Repeats and records one run of each cause, and prints the reports. `limits` are the variables that the
/// first runs had.
pub(super) fn report(
    selection: &Selection,
    tallies: &[Tally],
    time: Time,
    limits: &[(&'static str, String)],
) -> io::Result<()> {
    let failed =
        selection.tests.iter().zip(tallies).filter_map(|(test, tally)| Some((test, tally.first.as_ref()?)));
    for (number, tests) in by_cause(failed).into_iter().enumerate() {
        let (test, first) = tests[0];
        println!("\n---- {} with seed {} ----", test.short_name(), first.failure.seed);
        let mut recorded = None;
        // A failure in real time may not repeat, so its first report is shown instead.
        if time == Time::Sim && number < RECORDED_MAX {
            let variables = [&[("LAB_TIME", time.to_string())], limits].concat();
            let suite = selection.suite(test);
            let recording = Recording { suite, test: &test.name, seed: first.failure.seed.into(), variables };
            recorded = Some(recording.make_with_notice()?);
        }
        println!(
            "{}{}",
            describe(test, first, recorded.as_ref(), number < REPORTS_SHOWN),
            others(first, &tests[1..])
        );
    }
    Ok(())
}

/// Groups tests by the cause of their failure. Groups keep the order of their first tests, except that
/// each rule or place comes once before any comes again, because only the first groups get a full report.
fn by_cause<'a>(failed: impl Iterator<Item = Failed<'a>>) -> Vec<Vec<Failed<'a>>> {
    let mut causes: Vec<Vec<Failed<'_>>> = Vec::new();
    for (test, first) in failed {
        match causes.iter_mut().find(|tests| tests[0].1.cause == first.cause) {
            Some(tests) => tests.push((test, first)),
            None => causes.push(vec![(test, first)]),
        }
    }
    let mut seen: BTreeMap<&str, usize> = BTreeMap::new();
    let mut turns: Vec<_> = causes
        .into_iter()
        .map(|tests| (*seen.entry(&tests[0].1.symptom).and_modify(|turn| *turn += 1).or_default(), tests))
        .collect();
    turns.sort_by_key(|(turn, _)| *turn);
    turns.into_iter().map(|(_, tests)| tests).collect()
}

/// The text about a failure, in full if `whole`, with the command that replays it.
fn describe(test: &Test, first: &FirstFailure, recorded: Option<&Recorded>, whole: bool) -> String {
    let again = recorded.is_some_and(|recorded| matches!(recorded.verdict, TestVerdict::Failed(_)));
    let mut text = match recorded {
        Some(recorded) if whole && again => recorded.shown.clone(),
        _ if whole => first.report.trim().to_owned(),
        _ => {
            // The line below the headline has the diagnosis, if there is one.
            let diagnosis =
                first.text.trim().lines().nth(1).filter(|_| matches!(first.cause, Cause::Diagnosis { .. }));
            folded(&(first.said() + &diagnosis.map_or(String::new(), |line| format!("\n{line}"))), 0)
        }
    };
    match recorded.map(|recorded| &recorded.verdict) {
        Some(TestVerdict::Passed) => {
            text += "\n\nThe second run did not fail. In virtual time, that should not happen: see docs/troubleshooting.md.";
        }
        Some(TestVerdict::Unknown(why)) => {
            text += &format!("\n\nThe second run, which writes the log, was inconclusive: {why}.")
        }
        Some(TestVerdict::Failed(_)) | None => {}
    }
    let build = recorded.and_then(|recorded| Some(format!("@{}", recorded.build.as_ref()?)));
    let places = recorded.map(Recorded::places).unwrap_or_default();
    let (name, seed) = (test.short_name(), first.failure.seed);
    text + &format!("\n\n{places}  replay  cargo lab replay {name} {seed}{}", build.unwrap_or_default())
}

/// The other tests whose failure has the cause of `shown`, with their seeds, and their headlines if these differ.
fn others(shown: &FirstFailure, tests: &[Failed<'_>]) -> String {
    if tests.is_empty() {
        return String::new();
    }
    let mut rows: BTreeMap<(u64, Option<&str>), Vec<&str>> = BTreeMap::new();
    for (test, FirstFailure { failure, .. }) in tests {
        let headline = Some(&*failure.headline).filter(|headline| *headline != shown.failure.headline);
        rows.entry((failure.seed, headline)).or_default().push(test.short_name());
    }
    let rows = rows.iter().map(|((seed, headline), names)| {
        let headline = headline.map_or(String::new(), |headline| format!(": {headline}"));
        format!("\n  {}", folded(&format!("with seed {seed}: {}{headline}", names.join(", ")), 4))
    });
    let (count, s, shared) = (tests.len(), if tests.len() == 1 { "" } else { "s" }, shown.cause.shared());
    let said = format!(
        "{count} other test{s} failed with {shared}; `cargo lab replay TEST` shows the failure of one:"
    );
    format!("\n\n{}{}", folded(&said, 0), rows.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::course::labs::Lab;
    use crate::outcome::run::FinishedRun;

    fn test(name: &str) -> Test {
        Test { name: name.into(), lab: Lab::of_test(name).unwrap(), suite: 0 }
    }

    /// A panic in this file of the student's.
    fn first(seed: u64, file: &str) -> FirstFailure {
        let mut run = FinishedRun::unknown("it fails");
        run.objection.place = Some(format!("raft/src/{file}.rs:1:2"));
        FirstFailure::of(seed, run)
    }

    /// Regression test: after Ctrl-C, the command said that the test had not failed again.
    #[test]
    fn an_inconclusive_second_run_is_not_reported_as_a_pass() {
        let after = |verdict| {
            let (shown, report, log, page, build) = (String::new(), None, None, None, None);
            let recorded = Recorded { verdict, shown, report, log, page, build, stuck: Vec::new() };
            describe(&test("lab_2b::rejoin_2B"), &first(2, "a"), Some(&recorded), false)
        };
        assert!(
            after(TestVerdict::Passed)
                .starts_with("it fails\n  at raft/src/a.rs:1:2\n\nThe second run did not fail")
        );
        let unknown = after(TestVerdict::Unknown("it was killed".into()));
        assert!(unknown.contains("was inconclusive: it was killed") && !unknown.contains("did not fail"));
    }

    /// Regression test: one `todo!` that 50 tests reached was reported 50 times.
    #[test]
    fn tests_that_fail_for_one_cause_are_reported_together() {
        let tests = ["x::a_2A", "x::b_2A", "x::c_2A", "x::d_2A"].map(test);
        let firsts = [first(7, "one"), first(8, "other"), first(9, "one"), first(7, "one")];
        let causes = by_cause(tests.iter().zip(&firsts));
        let names =
            |cause: &Vec<Failed<'_>>| cause.iter().map(|(test, _)| test.short_name().to_owned()).collect();
        assert_eq!(
            causes.iter().map(names).collect::<Vec<Vec<_>>>(),
            [vec!["a_2A", "c_2A", "d_2A"], vec!["b_2A"]]
        );
        let said = others(&firsts[0], &causes[0][1..]);
        assert!(said.starts_with("\n\n2 other tests failed with a panic at the same place"), "{said}");
        assert!(said.ends_with("\n  with seed 7: d_2A\n  with seed 9: c_2A"), "{said}");
        assert_eq!(others(&firsts[1], &causes[1][1..]), "");
    }

    #[test]
    fn many_failures_under_one_rule_do_not_displace_another_rule() {
        let tests = ["x::a_2A", "x::b_2A", "x::c_2A"].map(test);
        let firsts = [("1", "often"), ("2", "often"), ("3", "rare")].map(|(text, rule)| {
            let mut run = FinishedRun::unknown(text);
            run.objection.rule = Some(rule.into());
            FirstFailure::of(7, run)
        });
        let order: Vec<_> =
            by_cause(tests.iter().zip(&firsts)).iter().map(|it| it[0].0.short_name()).collect();
        assert_eq!(order, ["a_2A", "c_2A", "b_2A"]);
    }
}
