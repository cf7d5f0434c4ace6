//! The tests that failed, in the order of the guides' steps, and their overview.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use lab_core::course::steps::Language;
use lab_core::engine::workspace::{Selection, Test};
use lab_core::outcome::tally::{FirstFailure, Tally};
use lab_core::terminal::text::{counted, one_line};

use crate::tracking::step_order::StepOrder;

/// The maximum number of entries in the overview.
const ENTRIES_MAX: usize = 6;

#[derive(Clone)]
pub(super) struct FailedTest<'a> {
    pub(super) test: &'a Test,
    /// Its name in commands.
    pub(super) name: &'a str,
    pub(super) first: &'a FirstFailure,
    /// The guide and the step that helps with the failure, unless the test belongs to no step.
    pub(super) guide: Option<String>,
    /// Whether its report may replace that of the earliest failure. Its step must be the same, or most of that step's
    /// tests must pass: the code of a later step may not be written yet.
    pub(super) may_lead: bool,
}

/// The failed tests, earliest step first. A test without a step comes last in its lab.
pub(super) fn in_order<'a>(
    selection: &'a Selection,
    tallies: &'a [Tally],
    course: Option<&StepOrder>,
) -> Vec<FailedTest<'a>> {
    let mut failed = Vec::new();
    // The number of a step's tests that pass, minus the number of its others.
    let mut balances = BTreeMap::new();
    for (test, tally) in selection.tests.iter().zip(tallies) {
        let lab =
            course.and_then(|it| it.names.syllabus().labs_then_others().position(|lab| lab == test.lab));
        let step = course.and_then(|it| it.find(test.short_name()));
        let own_step = (test.lab, step.map(|(at, _)| at));
        *balances.entry(own_step).or_insert(0) += if tally.outcome().is_pass() { 1 } else { -1 };
        let Some(first) = &tally.first else { continue };
        let guide = course.zip(step).map(|(course, (at, _))| {
            course.citation(course.advising(&first.failure, at), Language::of_user())
        });
        failed.push((
            (lab, step.is_none(), step),
            own_step,
            FailedTest { test, name: selection.name_of(test), first, guide, may_lead: false },
        ));
    }
    failed.sort_by_key(|(order, ..)| *order);
    let earliest = failed.first().map(|(_, step, _)| *step);
    let decided = |(_, step, failed): (_, _, FailedTest<'a>)| {
        let is_begun = Some(step) == earliest || balances[&step] > 0;
        FailedTest { may_lead: is_begun && !failed.first.failure.is_unwritten(), ..failed }
    };
    failed.into_iter().map(decided).collect()
}

/// One entry for each rule and line of the student's code, with the number of its tests and the earliest one. The
/// entry of the report comes first, and then the largest.
pub(super) fn overview(failed: &[FailedTest<'_>]) -> String {
    let mut entries: Vec<(&str, &str, usize)> = Vec::new();
    for FailedTest { name, first, .. } in failed {
        match entries.iter_mut().find(|(known, ..)| *known == first.group) {
            Some((.., count)) => *count += 1,
            None => entries.push((&first.group, name, 1)),
        }
    }
    if let [_reported, others @ ..] = &mut entries[..] {
        others.sort_by_key(|(.., count)| Reverse(*count));
    }
    let mut text = format!("{} failed:\n", counted(failed.len(), "test"));
    for (title, test, count) in entries.iter().take(ENTRIES_MAX) {
        text += &(one_line(&format!("{count:>4} x  {title}, first in {test}")) + "\n");
    }
    match entries.iter().skip(ENTRIES_MAX).map(|(.., count)| count).sum::<usize>() {
        0 => text,
        others => text + &format!("{others:>4} x  something else\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lab_core::course::labs::Lab;
    use lab_core::outcome::run::FinishedRun;

    /// The overview of failures with these rules and locations. Each has its own text.
    fn overview_of(failures: &[(Option<&str>, &str)]) -> String {
        let tests = Vec::from_iter(failures.iter().enumerate().map(|(number, (rule, place))| {
            let mut run = FinishedRun::unknown(&format!("waited {number} ms"));
            (run.violation.rule, run.violation.place) = (rule.map(Into::into), Some((*place).into()));
            let name = format!("t{number}_2A");
            (Test { lab: Lab::of_test(&name).unwrap(), name, suite: 0 }, FirstFailure::of(1, run))
        }));
        overview(&Vec::from_iter(tests.iter().map(|(test, first)| FailedTest {
            test,
            name: &test.name,
            first,
            guide: None,
            may_lead: true,
        })))
    }

    /// Regression test: each number of milliseconds made another entry.
    #[test]
    fn entries_differ_by_rule_and_by_line_of_the_students_code() {
        let text = overview_of(&[
            (Some("a"), "raft/src/x.rs:7:1"),
            (Some("a"), "raft/src/x.rs:8:1"),
            (Some("b"), "raft/src/x.rs:7:1"),
            (Some("a"), r"raft\src\x.rs:7:30"),
            (Some("a"), "raft/src/x.rs:7"),
            (Some("a"), "harness/service-testbed/src/clerks.rs:1:1"),
            (Some("a"), "raft/tests/config.rs:2:1"),
            (None, "harness/service-testbed/src/clerks.rs:1:1"),
        ]);
        let expected = "8 tests failed:
   3 x  rule a at raft/src/x.rs:7, first in t0_2A
   2 x  rule a, first in t5_2A
   1 x  rule a at raft/src/x.rs:8, first in t1_2A
   1 x  rule b at raft/src/x.rs:7, first in t2_2A
   1 x  failure without a rule, first in t7_2A
";
        assert_eq!(text, expected);
    }

    #[test]
    fn only_the_smallest_entries_are_counted_together() {
        let text = overview_of(&["a", "b", "c", "d", "e", "f", "g", "h", "h"].map(|rule| (Some(rule), "")));
        assert!(text.contains("2 x  rule h"), "{text}");
        assert!(text.ends_with("rule e, first in t4_2A\n   2 x  something else\n"), "{text}");
    }
}
