//! [`Cap`]: the limit that a policy can put on the points of a lab whose solution is not safe.
//!
//! A *safety test* is a test with one of the cap's rules among its own rules. A lab is capped until each of its safety
//! tests passes without breaking one of the cap's rules.
//!
//! The cap cannot simply follow every broken rule, because a failure ends a run and hides the rules that it would have
//! broken later. A student who repaired a panic would reveal such a rule, and lose points. So any failure of a test
//! that can cap a lab must cap it too, and only the safety tests can.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use suite_protocol::rules;

use super::named_tests::known_rule;
use super::policy::{Policy, points_text};
use super::rounding::total;
use super::scoring::ScoredTest;
use crate::course::labs::Lab;
use crate::engine::workspace::short_name;

/// The number of tests that an explanation names as those to repair.
const NAMED_MAX: usize = 4;

/// The table `cap` of a policy.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CapPolicy {
    /// The most that a capped lab earns, in percent of its maximum.
    percent: f64,
    /// `None` means all rules of safety.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rules: Option<Vec<String>>,
}

/// The cap of one lab of a submission.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Cap {
    pub lab: Lab,
    /// The points above the cap, after the deductions for broken rules. 0 if the lab is below it anyway.
    pub lost: f64,
    percent: f64,
    /// Full marks in the lab.
    points_max: f64,
    /// One for each safety test that keeps the cap in place. Those with a broken rule come first.
    reasons: Vec<Reason>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Reason {
    test: String,
    rule: String,
    /// Otherwise the test exists for the rule, and has failed in another way.
    is_broken: bool,
}

impl CapPolicy {
    pub(super) fn check(&self) -> Result<(), String> {
        if !(0.0..=100.0).contains(&self.percent) {
            return Err(format!("`cap.percent` is {}: it must be from 0 to 100", self.percent));
        }
        if self.rules.as_ref().is_some_and(Vec::is_empty) {
            return Err("`cap.rules` is empty: name a rule, or leave it out for all rules of safety".into());
        }
        for name in self.rules.iter().flatten() {
            // Policies may name `uncertain-put`, which earlier releases counted among the rules of safety.
            if !rules::is_of_results(known_rule(name)?) {
                return Err(format!("`cap.rules` has {name}, which is a rule of progress and not of safety"));
            }
        }
        Ok(())
    }

    fn has(&self, rule: &str) -> bool {
        match &self.rules {
            Some(named) => named.iter().any(|name| name == rule),
            None => rules::named(rule).is_some_and(rules::is_of_safety),
        }
    }
}

impl Policy {
    /// The caps of the labs that have one, ordered by lab. `tests` have their names, and `failed` names those of them
    /// that have a verdict and did not pass. Call [`share_points`](Policy::share_points) first.
    pub fn caps(&self, tests: &[(&str, ScoredTest<'_>)], failed: &[&str]) -> Vec<Cap> {
        let Some(CapPolicy { percent, .. }) = self.cap else { return Vec::new() };
        let cap_of = |lab: Lab| {
            let tests = || tests.iter().filter(|(_, test)| test.lab == lab);
            let mut reasons = Vec::from_iter(
                tests().filter_map(|(name, test)| self.reason_to_cap(name, test, failed.contains(name))),
            );
            if reasons.is_empty() {
                return None;
            }
            reasons.sort_by_key(|reason| !reason.is_broken);
            let scored = Vec::from_iter(tests().map(|(_, test)| *test));
            let deducted = total(self.deductions(&scored).iter().map(|deduction| deduction.points));
            let earned = total(scored.iter().map(|test| test.points)) - deducted;
            let points_max = *self.lab_maxima.get(&lab)?;
            let lost = total([earned, -points_max * percent / 100.0].into_iter()).max(0.0);
            Some(Cap { lab, lost, percent, points_max, reasons })
        };
        BTreeSet::from_iter(tests.iter().map(|(_, test)| test.lab)).into_iter().filter_map(cap_of).collect()
    }

    /// Returns an error if the policy has a cap that can never apply, because none of these `tests` is a safety test.
    pub(super) fn check_cap<'a>(&self, mut tests: impl Iterator<Item = &'a str>) -> Result<(), String> {
        if self.cap.is_none() || tests.any(|test| self.grades(test) && self.safety_rule_of(test).is_some()) {
            return Ok(());
        }
        Err("`cap` would never apply, because no graded test exists for one of its rules: choose other \
             `cap.rules`, or give a test one of them in its `rules`"
            .into())
    }

    /// The first of the cap's rules that a test exists for. `None` unless it is a safety test.
    fn safety_rule_of(&self, test: &str) -> Option<String> {
        let cap = self.cap.as_ref()?;
        self.own_rules_of(test).into_iter().find(|rule| cap.has(rule))
    }

    fn reason_to_cap(&self, name: &str, test: &ScoredTest<'_>, has_failed: bool) -> Option<Reason> {
        let (cap, own_rule) = (self.cap.as_ref()?, self.safety_rule_of(name)?);
        let mut rules = test.breaches.iter().filter_map(|violation| violation.example.rule.as_ref());
        match rules.find(|rule| cap.has(rule)) {
            Some(rule) => Some(Reason { test: name.to_owned(), rule: rule.clone(), is_broken: true }),
            None if has_failed => Some(Reason { test: name.to_owned(), rule: own_rule, is_broken: false }),
            None => None,
        }
    }
}

impl Cap {
    /// The tests that keep the cap in place, by the names that [`Policy::caps`] got.
    pub fn tests(&self) -> impl Iterator<Item = &str> {
        self.reasons.iter().map(|reason| reason.test.as_str())
    }

    /// Says why the lab is capped, and which tests lift the cap. `label` is the student's name for the lab. The text
    /// has the names and rules only of the tests that are shown.
    pub fn explanation(&self, label: &str, is_shown: impl Fn(&str) -> bool) -> String {
        let shown = Vec::from_iter(self.reasons.iter().filter(|reason| is_shown(&reason.test)));
        let [percent, limit, points_max] =
            [self.percent, self.points_max * self.percent / 100.0, self.points_max].map(points_text);
        let capped = format!("Lab {label} is capped at {percent} % ({limit} of {points_max} points)");
        let Some(Reason { test, rule, is_broken }) = shown.first() else {
            return format!(
                "{capped}, because a safety test that is not shown failed or broke a rule of safety"
            );
        };
        let test = short_name(test);
        let why = match is_broken {
            true => format!("{test} broke {rule}, a rule of safety"),
            false => format!("{test} failed, and so does not show that {rule} holds, a rule of safety"),
        };
        let names = Vec::from_iter(shown.iter().take(NAMED_MAX).map(|reason| short_name(&reason.test)));
        let more = match shown.len() - names.len() {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        format!("{capped}, because {why}. Safety tests to repair: {}{more}", names.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::verdict::FailedSeed;
    use crate::outcome::violation_summary::ViolationSummary;

    /// The first exists for `election-restriction`, the second for `commit-rule`, and the third for `rpc-budget`.
    const TESTS: [&str; 4] = ["lab::rejoin_2B", "lab::old_term_entry_2B", "lab::count_2B", "lab::a_2B"];

    fn policy(cap: &str) -> Policy {
        let mut policy: Policy = toml::from_str(&format!("scoring = 'by-rule'\n[cap]\n{cap}")).unwrap();
        policy.share_points(TESTS.into_iter());
        policy
    }

    /// The cap of a submission that passes all tests but the one at `place`, which breaks `rule` and may fail.
    fn cap(settings: &str, place: usize, rule: Option<&str>, has_failed: bool) -> Option<Cap> {
        let example =
            FailedSeed { seed: 1, rule: rule.map(Into::into), headline: String::new(), taught_rule: None };
        let violations =
            [ViolationSummary { key: String::new(), example, after: Vec::new(), is_deducted: false }];
        let tests = TESTS.map(|name| {
            let is_wrong = name == TESTS[place];
            let points = if is_wrong && has_failed { 0.0 } else { 1.0 };
            let breaches = if is_wrong { &violations[..] } else { &[] };
            let lab = Lab::of_test(name).unwrap();
            (name, ScoredTest { lab, points, breaches })
        });
        policy(settings).caps(&tests, has_failed.then_some(TESTS[place]).as_slice()).pop()
    }

    #[test]
    fn only_safety_tests_cap_a_lab() {
        let lost = |settings, place, rule, has_failed| Some(cap(settings, place, rule, has_failed)?.lost);
        let half = "percent = 50";
        assert_eq!(lost(half, 0, Some("leader-completeness"), true), Some(1.0));
        assert_eq!(lost(half, 0, None, true), Some(1.0), "a panic may hide a broken rule");
        assert_eq!(lost(half, 0, Some("log-matching"), false), Some(1.9));
        assert_eq!(lost(half, 0, Some("heartbeats"), false), None);
        assert_eq!(lost(half, 2, Some("rpc-budget"), true), None);
        assert_eq!(lost(half, 3, Some("log-matching"), false), None);
        assert_eq!(lost("percent = 80", 0, None, true), Some(0.0));
        let one_rule = "percent = 50\nrules = ['commit-rule']";
        assert_eq!(lost(one_rule, 0, Some("election-restriction"), true), None);
        assert_eq!(lost(one_rule, 1, Some("commit-rule"), true), Some(1.0));
    }

    #[test]
    fn the_explanation_has_the_test_and_the_rule_unless_the_test_is_hidden() {
        let text =
            |rule, is_shown| cap("percent = 50", 0, rule, true).unwrap().explanation("2B", |_| is_shown);
        assert_eq!(
            text(Some("leader-completeness"), true),
            "Lab 2B is capped at 50 % (2 of 4 points), because rejoin_2B broke leader-completeness, a rule of \
             safety. Safety tests to repair: rejoin_2B"
        );
        assert!(
            text(None, true).contains("rejoin_2B failed, and so does not show that election-restriction")
        );
        let hidden = text(Some("leader-completeness"), false);
        assert!(!hidden.contains("rejoin") && !hidden.contains("completeness"), "{hidden}");
    }

    #[test]
    fn a_cap_without_a_safety_test_is_refused() {
        assert_eq!(policy("percent = 50").check_tests(TESTS.into_iter()), Ok(()));
        let error = policy("percent = 50\nrules = ['log-matching']").check_tests(TESTS.into_iter());
        assert!(error.unwrap_err().starts_with("`cap` would never apply"));
    }
}
