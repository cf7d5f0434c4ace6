//! Tests of what a student's view shows. `tests/grade/scoring.rs` searches the outputs of a whole grading for secrets.

use lab::grading::scoring::Deduction;

use super::super::results::tests::example;
use super::super::results::{Adjustment, GradedTest};
use super::*;

fn sum_of_rows(view: &StudentView) -> f64 {
    total(view.rows.iter().map(|row| row.points))
}

#[test]
fn unfinished_results_have_no_points() {
    let summary = StudentView::of(&example()).summary();
    assert!(summary.starts_with("2 of 8 points so far. 1 test could not be judged"), "{summary}");
    let view = StudentView::of(&Results { state: State::Unfinished, ..example() });
    assert!(view.points == 0.0 && view.summary().starts_with("The grader did not finish"));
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
    let mut results = Results { state: State::Graded, scoring: Scoring::ByRule, ..example() };
    results.deductions = vec![Deduction { rule: None, lab: results.tests[0].lab, points: 0.5 }];
    for (points, expected) in [(0.0, 1.5), (10.0, 11.5), (-10.0, 0.0)] {
        results.adjustments = vec![Adjustment { points, reason: "a reason".into() }];
        let view = StudentView::of(&results);
        assert_eq!((view.points, sum_of_rows(&view)), (expected, expected));
    }
}
