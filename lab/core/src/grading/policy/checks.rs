//! Checks the settings of a policy, and the tests that it names.

use std::collections::BTreeSet;

use super::{DeadlinePolicy, GradescopePolicy, LimitPolicy, Policy, SEEDS_MAX, SeedPolicy};
use crate::course::labs::Lab;
use crate::engine::workspace::short_name;
use crate::grading::cap::CapPolicy;
use crate::grading::named_tests::{known_rule, with_suggestion};
use crate::grading::scoring::{DeductionPolicy, Scoring};

/// The minimum length of a secret, in bytes.
const SECRET_MIN: usize = 16;

impl Policy {
    pub(super) fn check(&self) -> Result<(), String> {
        if self.labs.is_empty() {
            return Err("`labs` is empty, so nothing would be graded".into());
        }
        if let Some(DeadlinePolicy { due, .. }) = self.deadline {
            if due.date.is_none() || due.time.is_none() || due.offset.is_none() {
                return Err(format!(
                    "`deadline.due` is {due}: it needs date, time and offset from UTC, as in 2026-12-01T23:59:00+01:00"
                ));
            }
        }
        if self.grace_minutes.is_some() && self.deadline.is_none() {
            return Err("`grace_minutes` needs a `deadline`".into());
        }
        let GradescopePolicy { deduct_late, attempts_max } = self.gradescope.unwrap_or_default();
        if deduct_late == Some(true) && self.deadline.is_none() {
            return Err("`gradescope.deduct_late` needs a `deadline`".into());
        }
        if attempts_max == Some(0) {
            return Err("`gradescope.attempts_max` is 0: leave it out to allow any number".into());
        }
        self.check_points()?;
        self.check_scoring()?;
        let SeedPolicy { published, derived } = self.seeds;
        match self.secret.as_ref().map(String::len) {
            None if derived > 0 => {
                return Err(format!(
                    "`seeds.derived` is {derived}, but there is no `secret` that they could follow from"
                ));
            }
            Some(length) if length < SECRET_MIN => {
                return Err(format!("the secret has {length} bytes; below {SECRET_MIN} it might be guessed"));
            }
            _ => {}
        }
        let seeds = u64::from(published.count) + u64::from(derived);
        if seeds == 0 || seeds > u64::from(SEEDS_MAX) {
            return Err(format!(
                "there are {seeds} seeds for each test: at least 1, and at most {SEEDS_MAX}"
            ));
        }
        let LimitPolicy { run_s, test_s, build_s, memory_mib, processes } = self.limits;
        let limits = [("run_s", run_s), ("test_s", test_s), ("build_s", build_s), ("memory_mib", memory_mib)];
        if let Some((name, _)) = limits.iter().chain(&[("processes", processes)]).find(|(_, it)| *it == 0) {
            return Err(format!("`limits.{name}` is 0"));
        }
        if run_s > test_s {
            return Err(
                "`limits.run_s` is more than `limits.test_s`, which holds for all runs of a test".into()
            );
        }
        Ok(())
    }

    fn check_points(&self) -> Result<(), String> {
        let named = self.test.iter().filter_map(|(name, test)| Some((name.as_str(), test.points?)));
        let labs = self.lab_points.iter().map(|(lab, points)| (lab.name(), *points));
        let late = self.deadline.iter().map(|deadline| ("each late day", deadline.points_per_day));
        for (name, points) in named.chain(labs).chain(late).chain([("each test", self.points)]) {
            if !(points.is_finite() && points >= 0.0) {
                return Err(format!("`points` of {name} is {points}: points are 0 or more"));
            }
        }
        let is_missing = |lab: &&Lab| !self.lab_points.is_empty() && !self.lab_points.contains_key(lab);
        if let Some(lab) = self.labs.iter().find(is_missing) {
            return Err(format!("`lab_points` lacks lab {lab}: give its points, or leave it out of `labs`"));
        }
        if let Some(DeadlinePolicy { percent_per_day: Some(percent), points_per_day, .. }) = self.deadline {
            if !(0.0..=100.0).contains(&percent) {
                return Err(format!("`deadline.percent_per_day` is {percent}: it must be from 0 to 100"));
            }
            if points_per_day > 0.0 {
                return Err("there is both `points_per_day` and `percent_per_day`: give one of them".into());
            }
        }
        Ok(())
    }

    fn check_scoring(&self) -> Result<(), String> {
        let named = Vec::from_iter(self.test.values().filter_map(|test| test.rules.as_ref()));
        if self.scoring == Scoring::ByTest && (self.deduction.is_some() || !named.is_empty()) {
            return Err("`deduction` and a test's `rules` need `scoring = \"by-rule\"`".into());
        }
        if self.scoring == Scoring::ByTest && self.cap.is_some() {
            return Err("`cap` needs `scoring = \"by-rule\"`".into());
        }
        self.cap.iter().try_for_each(CapPolicy::check)?;
        let DeductionPolicy { percent_per_rule, percent_max } = self.deduction.unwrap_or_default();
        for (name, percent) in [("percent_per_rule", percent_per_rule), ("percent_max", percent_max)] {
            if !(0.0..=100.0).contains(&percent) {
                return Err(format!("`deduction.{name}` is {percent}: it must be from 0 to 100"));
            }
        }
        named.into_iter().flatten().try_for_each(|name| known_rule(name).map(drop))
    }

    /// Checks the test names in the policy. `tests` are the full names of all tests.
    pub fn check_tests<'a>(&self, tests: impl Iterator<Item = &'a str>) -> Result<(), String> {
        let tests: BTreeSet<&str> = tests.map(short_name).collect();
        // A policy may name tests of labs that it does not grade at the moment.
        let is_graded = |name: &&str| Lab::of_test(name).is_none_or(|lab| self.labs.contains(&lab));
        let named = self.named_tests().into_iter().filter(is_graded);
        let unknown = named.filter(|name| !tests.contains(name));
        let unknown: Vec<_> = unknown.map(|name| with_suggestion(name, tests.iter().copied())).collect();
        if !unknown.is_empty() {
            let labs: Vec<_> = self.labs.iter().map(|lab| lab.name()).collect();
            return Err(format!("there is no such test in labs {}: {}", labs.join(", "), unknown.join(", ")));
        }
        if tests.iter().all(|test| !self.grades(test) || self.points_of(test) == 0.0) {
            return Err("all tests have 0 points".into());
        }
        for lab in self.labs.iter().filter(|lab| self.lab_points.get(lab).is_some_and(|it| *it > 0.0)) {
            if !tests.iter().any(|test| lab.has(test) && self.grades(test) && self.weight_of(test) > 0.0) {
                return Err(format!("nobody can earn the `lab_points` of {lab}: none of its tests counts"));
            }
        }
        self.check_cap(tests.into_iter())
    }
}
