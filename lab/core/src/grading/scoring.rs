//! Scoring by rule. A test that fails earns nothing; breaking one of its own rules fails it. A test that passes loses
//! a share of its points for each other rule that its runs broke, up to a limit. A lab's points are the sum over its
//! tests.
//!
//! The deduction is for each test, because a failure that ends a run early can hide a broken rule. The repair then
//! reveals the rule only in a test that had no points. `docs/staff/quality.md` has the calibration.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::course::labs::Lab;
use crate::outcome::violation_summary::ViolationSummary;

/// The reason for a [`Deduction`] without a rule, which only grades of earlier releases have.
pub const UNTESTED: &str = "Tests that never met their precondition have shown nothing. They earn points \
    only if nothing else is wrong in their lab";

/// How verdicts become points.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scoring {
    /// Every broken rule fails the test in which it shows.
    #[default]
    ByTest,
    ByRule,
}

/// The deductions from a test that passes, in percent of its points.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DeductionPolicy {
    pub percent_per_rule: f64,
    /// The limit for all deductions from one test.
    pub percent_max: f64,
}

impl Default for DeductionPolicy {
    fn default() -> DeductionPolicy {
        DeductionPolicy { percent_per_rule: 10.0, percent_max: 30.0 }
    }
}

/// A test with its result.
#[derive(Clone, Copy, Debug)]
pub struct ScoredTest<'a> {
    pub lab: Lab,
    pub points: f64,
    pub breaches: &'a [ViolationSummary],
}

/// The points that a broken rule costs in the tests of one lab that pass.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Deduction {
    /// `None` only in grades of earlier releases: see [`UNTESTED`].
    pub rule: Option<String>,
    pub lab: Lab,
    pub points: f64,
}

impl Scoring {
    pub(super) fn is_default(&self) -> bool {
        *self == Scoring::default()
    }
}

impl DeductionPolicy {
    /// One deduction for each lab and each rule that is broken in a test with points, ordered by lab and rule. The
    /// rules of a test share its loss equally. `tests` may be any tests, in any order.
    pub fn apply(&self, tests: &[ScoredTest<'_>]) -> Vec<Deduction> {
        let mut costs: BTreeMap<(Lab, &String), f64> = BTreeMap::new();
        for test in tests.iter().filter(|test| test.points > 0.0) {
            let rules = BTreeSet::from_iter(test.breaches.iter().filter_map(|it| it.example.rule.as_ref()));
            for rule in &rules {
                let percent = self.percent_per_rule.min(self.percent_max / rules.len() as f64);
                *costs.entry((test.lab, rule)).or_default() += test.points * percent / 100.0;
            }
        }
        costs
            .into_iter()
            .map(|((lab, rule), points)| Deduction { rule: Some(rule.clone()), lab, points })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::verdict::FailedSeed;

    /// The deductions for tests with these labs, points and broken rules.
    fn deducted(labs: &[(&str, f64, &str)]) -> String {
        let violation = |rule: &str| {
            let example =
                FailedSeed { seed: 1, rule: Some(rule.into()), headline: String::new(), taught_rule: None };
            ViolationSummary { key: rule.into(), example, after: Vec::new(), is_deducted: false }
        };
        let violations =
            Vec::from_iter(labs.iter().map(|(.., rules)| Vec::from_iter(rules.split(' ').map(violation))));
        let tests = labs.iter().zip(&violations).map(|((lab, points, _), violations)| ScoredTest {
            lab: lab.parse().unwrap(),
            points: *points,
            breaches: violations,
        });
        let deductions = DeductionPolicy::default().apply(&Vec::from_iter(tests));
        Vec::from_iter(
            deductions.iter().map(|it| format!("{} {} {}", it.lab, it.rule.as_ref().unwrap(), it.points)),
        )
        .join(", ")
    }

    #[test]
    fn a_rule_costs_in_each_test_that_passes_up_to_the_limit() {
        let tests = [("2B", 50.0, "a b"), ("2A", 90.0, "a"), ("2B", 0.0, "e"), ("2B", 100.0, "a b c d")];
        assert_eq!(deducted(&tests), "2A a 9, 2B a 12.5, 2B b 12.5, 2B c 7.5, 2B d 7.5");
    }
}
