//! [`Cost`]: the points that tests have lost, by their cause. Each lost point belongs to exactly one cost.

use std::collections::BTreeMap;

use lab_core::grading::rounding::{apportioned, rounded};

use crate::intake::policy::Visibility;
use crate::record::sum::{Sum, TermKind};
use crate::runs::results::{ExampleRun, GradeState, GradedTest, Results, TestStatus, total};

/// The points that one cause has cost, either in tests that failed or in tests that passed.
pub(super) struct Cost<'a> {
    /// An index into the causes that are shown. `None` for all the points that these do not explain.
    pub(super) cause: Option<usize>,
    pub(super) visibility: Visibility,
    pub(super) has_failed: bool,
    pub(super) tests: Vec<&'a GradedTest>,
    /// Rounded so that all costs add up to the points that the [`Sum`] shows as lost.
    pub(super) points: f64,
}

/// The costs of a grade. Tests that are visible only after `latest` count as hidden. A cause explains only tests
/// with the visibility of its example, so that it reveals nothing about the others.
pub(super) fn costs<'a>(
    results: &'a Results,
    causes: &[(&ExampleRun, &GradedTest)],
    latest: Visibility,
) -> Vec<Cost<'a>> {
    let mut costs = BTreeMap::new();
    for test in &results.tests {
        let visibility = if test.visibility <= latest { test.visibility } else { Visibility::Hidden };
        let has_failed = test.status == TestStatus::Failed;
        let mut add = |points: f64, explains: &dyn Fn(&ExampleRun) -> bool| {
            let cause =
                causes.iter().position(|(run, shown)| shown.visibility == visibility && explains(run));
            let empty = Cost { cause, visibility, has_failed, tests: Vec::new(), points: 0.0 };
            let cost = costs.entry((!has_failed, cause, visibility)).or_insert(empty);
            cost.points += points;
            if cost.tests.last().is_none_or(|last| last.name != test.name) {
                cost.tests.push(test);
            }
        };
        if has_failed {
            add(test.points_max - test.points, &|run| test.failed_by(&run.violation.key));
        }
        for deduction in results.deductions_of(test).iter().filter(|deduction| deduction.points > 0.0) {
            add(deduction.points, &|run| run.violation.example.rule == deduction.rule);
        }
    }
    let (mut failed, mut deducted): (Vec<_>, Vec<_>) = costs.into_values().partition(|cost| cost.has_failed);
    let sum = Sum::of(results);
    // The tests without a verdict have not lost their points.
    let not_earned = match results.state {
        GradeState::Graded => rounded(results.points_max()) - sum.points_of(TermKind::Tests),
        _ => rounded(total(failed.iter().map(|cost| cost.points))),
    };
    round(&mut failed, not_earned);
    round(&mut deducted, -sum.points_of(TermKind::Rules));
    failed.into_iter().chain(deducted).collect()
}

fn round(costs: &mut [Cost<'_>], whole: f64) {
    let shown = apportioned(&Vec::from_iter(costs.iter().map(|cost| cost.points)), whole);
    costs.iter_mut().zip(shown).for_each(|(cost, points)| cost.points = points);
}
