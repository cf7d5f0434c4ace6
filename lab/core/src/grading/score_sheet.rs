//! Adds up the points of tests, less deductions and caps. The grader and `cargo lab run --policy` use the same sum.

use std::collections::BTreeMap;

use super::cap::Cap;
use super::policy::Policy;
use super::rounding::total;
use super::scoring::{Deduction, ScoredTest};
use crate::course::labs::Lab;
use crate::engine::workspace::Test;
use crate::outcome::tally::Tally;

/// The points of one lab. The three lists may have entries of other labs too.
pub fn lab_points(lab: Lab, tests: &[ScoredTest<'_>], deductions: &[Deduction], caps: &[Cap]) -> f64 {
    let earned = tests.iter().map(|test| (test.lab, test.points));
    let deducted = deductions.iter().map(|deduction| (deduction.lab, -deduction.points));
    let capped = caps.iter().map(|cap| (cap.lab, -cap.lost));
    total(earned.chain(deducted).chain(capped).filter(|term| term.0 == lab).map(|(_, points)| points))
}

/// The points that a policy gives for the tallies of some tests.
pub struct ScoreSheet {
    pub labs: BTreeMap<Lab, f64>,
    pub caps: Vec<Cap>,
}

impl ScoreSheet {
    pub fn of(policy: &Policy, results: &[(&Test, &Tally)]) -> ScoreSheet {
        let violations = Vec::from_iter(results.iter().map(|(_, tally)| tally.breaches.list()));
        let (mut named, mut failed) = (Vec::new(), Vec::new());
        for ((test, tally), breaches) in results.iter().zip(&violations) {
            let name = test.name.as_str();
            let points = if tally.outcome().is_pass() { policy.points_of(name) } else { 0.0 };
            named.push((name, ScoredTest { lab: test.lab, points, breaches }));
            failed.extend(tally.outcome().is_failure().then_some(name));
        }
        let tests = Vec::from_iter(named.iter().map(|(_, test)| *test));
        let (deductions, caps) = (policy.deductions(&tests), policy.caps(&named, &failed));
        let labs =
            tests.iter().map(|test| (test.lab, lab_points(test.lab, &tests, &deductions, &caps))).collect();
        ScoreSheet { labs, caps }
    }
}
