//! Tells the staff when one rule costs a submission most of a lab, in tests that scoring by rule would let go on.

use std::collections::BTreeMap;

use lab_core::course::labs::own_rules;
use lab_core::grading::scoring::Scoring;
use suite_protocol::rules;

use super::results::{GradedTest, Results, number, total};

/// The heading above the [`notes`].
pub(crate) const HEADING: &str = "One rule costs most of a lab. With scoring = \"by-rule\", these tests would go \
    on after it, and keep most of their points unless something else fails: see docs/staff/scoring.md";

/// A sentence for each such lab.
pub(super) fn notes(results: &Results) -> Vec<String> {
    if results.scoring == Scoring::ByRule {
        return Vec::new();
    }
    let mut costs = BTreeMap::new();
    for test in &results.tests {
        if let Some(rule) = spared_rule(test) {
            *costs.entry((test.lab, rule)).or_insert(0.0) += test.points_max;
        }
    }
    let notes = costs.into_iter().filter_map(|((lab, rule), cost)| {
        let points_max =
            total(results.tests.iter().filter(|test| test.lab == lab).map(|test| test.points_max));
        (cost > points_max / 2.0).then(|| {
            let (cost, points_max) = (number(cost), number(points_max));
            format!("{rule} costs {cost} of {points_max} points in lab {lab}, in tests that are not about it")
        })
    });
    notes.collect()
}

/// The rule by which a test has failed, unless one of its failures would also count if it were scored by rule.
fn spared_rule(test: &GradedTest) -> Option<&'static str> {
    let own_rules = own_rules(test.short_name());
    let mut cause = None;
    for violation in &test.violations {
        let name = violation.example.rule.as_ref().filter(|name| !own_rules.contains(name))?;
        let rule = rules::named(name).filter(|rule| rules::is_tolerable(rule))?;
        if test.failed_by(&violation.key) {
            cause = Some(rule.id);
        }
    }
    cause
}

#[cfg(test)]
mod tests {
    use lab_core::outcome::verdict::FailedSeed;
    use lab_core::outcome::violation_summary::ViolationSummary;

    use super::*;
    use crate::intake::policy::Visibility;

    /// The notes for a lab of two tests. The first fails under `commit-rule`, and the second under these rules.
    fn notes_with(second: &str, broken: &[&str]) -> Vec<String> {
        let violation = |rule: &&str| {
            let key = (*rule).to_owned();
            let example =
                FailedSeed { seed: 1, rule: Some(key.clone()), headline: String::new(), taught_rule: None };
            ViolationSummary { key, example, after: Vec::new(), is_deducted: false }
        };
        let test = |name, broken: &[&str]| GradedTest {
            cause: broken.first().map(|rule| (*rule).to_owned()),
            violations: broken.iter().map(violation).collect(),
            ..GradedTest::waiting(name, "2B".parse().unwrap(), Visibility::Visible, 1.0, 1)
        };
        notes(&Results {
            tests: vec![test("basic_agree_2B", &["commit-rule"]), test(second, broken)],
            ..Results::default()
        })
    }

    #[test]
    fn only_tests_that_scoring_by_rule_would_spare_are_counted() {
        assert!(notes_with("backup_2B", &["commit-rule"])[0].starts_with("commit-rule costs 2 of 2 points"));
        assert!(notes_with("backup_2B", &[]).is_empty(), "half is not most");
        assert!(notes_with("backup_2B", &["heartbeats"]).is_empty(), "two rules");
        assert!(notes_with("backup_2B", &["commit-rule", "state-machine-safety"]).is_empty());
        assert!(notes_with("old_term_entry_2B", &["commit-rule"]).is_empty(), "its own rule");
    }
}
