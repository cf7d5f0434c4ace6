//! Tests of what a student's view shows. `tests/grade/scoring.rs` searches the outputs of a whole grading for secrets.

use lab_core::grading::scoring::{Deduction, DeductionPolicy};
use serde_json::json;

use super::*;
use crate::runs::results::tests::example;
use crate::runs::results::{Adjustment, GradebookTerms, GradedTest, LateWork, ViolationLocation, total};

fn sum_of_rows(view: &StudentView) -> f64 {
    total(view.rows.iter().map(|row| row.points))
}

/// Four tests of 2 points that break the rule `heartbeats`. `backup_2B` fails by another rule, and is the
/// example of both causes.
fn with_tolerated_violations() -> Results {
    let violation = |rule: &str| {
        let violation =
            json!({ "key": rule, "seed": 1, "rule": rule, "headline": "wrong", "is_deducted": true });
        serde_json::from_value(violation).unwrap()
    };
    let mut results = Results { state: GradeState::Graded, scoring: Scoring::ByRule, ..example() };
    results.tests.swap(0, 1);
    results.tests.iter_mut().for_each(|test| test.violations = vec![violation("heartbeats")]);
    results.tests[1..].iter_mut().for_each(|test| (test.status, test.points) = (TestStatus::Passed, 2.0));
    results.tests[0].violations.push(violation("commit-rule"));
    results.tests[0].cause = Some("commit-rule".into());
    results.deduct(Some(DeductionPolicy::default()));
    results.renew_causes();
    results
}

/// Regression test: a cause said "passed despite it", and named a test that had failed.
#[test]
fn a_cause_names_the_tests_in_which_it_costs_points() {
    let summary = StudentView::of(&with_tolerated_violations()).summary();
    let cause = "rule heartbeats: costs 0.4 points (0.4 in 2 tests that passed despite it), in basic_agree_2B, \
                 count_2B. It also shows in backup_2B, which failed for another reason; seed 1";
    assert!(summary.contains(cause), "{summary}");
    assert!(
        summary.contains("rule commit-rule: costs 2 points (2 in 1 test that failed). In backup_2B"),
        "{summary}"
    );
}

#[test]
fn a_failure_whose_cause_is_located_comes_first_unless_the_code_is_unwritten() {
    let first_rule = |is_certain, headline: &str| {
        let mut results = with_tolerated_violations();
        let location = ViolationLocation { at: "raft/src/a.rs:1:1".into(), is_certain };
        results.tests[0].locations.insert("heartbeats".into(), location);
        results.tests[0].violations[0].example.headline = headline.into();
        results.renew_causes();
        let summary = StudentView::of(&results).summary();
        summary.split_once("Failure kind 1, rule ").expect(&summary).1.split(':').next().unwrap().to_owned()
    };
    assert_eq!(first_rule(true, "wrong"), "heartbeats");
    assert_eq!([first_rule(false, "wrong"), first_rule(true, "not yet implemented")], ["commit-rule"; 2]);
}

/// Regression test: a hidden test lost points without a reason, and no cause had them.
#[test]
fn the_loss_of_a_hidden_test_has_a_reason_but_stays_secret_on_gradescope() {
    let view = StudentView::of(&with_tolerated_violations());
    let cost = "Tests that are not shown: cost 0.2 points (0.2 in 1 test that passed but broke a rule).";
    assert!(view.summary().contains(cost), "{}", view.summary());
    assert!(view.rows.last().unwrap().line().ends_with("broken rules cost a part of the points"));

    let mut results = with_tolerated_violations();
    let late = Some(LateWork { cost: 8.0, reason: "9 days late".into() });
    results.gradebook = Some(GradebookTerms { late, scale: Some(10.0), own_grades: Vec::new() });
    let view = StudentView::with_later_tests(&results);
    let summary = view.summary_without_points("not yet");
    assert!(
        summary.contains("9 days late") && !summary.contains("5.4") && !summary.contains(cost),
        "{summary}"
    );
    let mut visible = view.rows.iter().filter(|row| row.visibility == Visibility::Visible);
    assert!(visible.all(|row| row.subject != Subject::Term && !row.name.contains("not shown")));
}

#[test]
fn unfinished_results_have_no_points() {
    let summary = StudentView::of(&example()).summary();
    assert!(summary.starts_with("2 of 8 points so far. 1 test could not be judged"), "{summary}");
    let view = StudentView::of(&Results { state: GradeState::Unfinished, ..example() });
    assert!(view.sum.points == 0.0 && view.summary().starts_with("The grader did not finish"));
}

/// Regression test: all hidden points counted for one lab, and Autolab has a score for each lab.
#[test]
fn hidden_points_stay_with_their_lab() {
    let (mut results, lab) = (example(), "3A".parse().unwrap());
    results.tests.push(GradedTest { lab, points: 2.0, ..results.tests[3].clone() });
    let view = StudentView::of(&results);
    let sums = view.rows[3..].iter().map(|row| format!("{} {}", row.lab_name(), row.points_text()));
    assert_eq!(Vec::from_iter(sums), ["2B 0 of 2", "3A 2 of 2"]);
}

#[test]
fn only_a_host_that_keeps_rows_back_gets_the_later_tests() {
    let mut results = example();
    results.tests[1].visibility = Visibility::AfterDueDate;
    let row =
        |view: StudentView| view.rows.iter().find(|row| row.name == "backup_2B").map(|row| row.visibility);
    assert_eq!(row(StudentView::of(&results)), None);
    assert_eq!(row(StudentView::with_later_tests(&results)), Some(Visibility::AfterDueDate));
}

#[test]
fn tests_with_the_same_short_name_have_their_modules() {
    let mut results = example();
    results.tests[0].name = "scenarios::backup_2B".into();
    assert_eq!(StudentView::of(&results).rows[1].name, "lab_2b::backup_2B");
}

#[test]
fn the_rows_add_up_with_adjustments_and_with_deductions_of_the_earlier_formula() {
    let mut results = Results { state: GradeState::Graded, scoring: Scoring::ByRule, ..example() };
    results.deductions = vec![Deduction { rule: None, lab: results.tests[0].lab, points: 0.5 }];
    for (points, expected) in [(0.0, 1.5), (10.0, 11.5), (-10.0, 0.0)] {
        results.adjustments = vec![Adjustment { points, reason: "a reason".into() }];
        let view = StudentView::of(&results);
        assert_eq!((view.sum.points, sum_of_rows(&view)), (expected, expected));
    }
}
