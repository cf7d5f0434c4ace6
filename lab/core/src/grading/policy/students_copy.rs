//! The copy of a policy that students get, and why it may give other points than the grader's.

use super::{Policy, Visibility};
use crate::course::labs::Lab;
use crate::course::test_names;

impl Policy {
    /// The part of the policy that students may know: without the secret, derived seeds, hidden tests, and the
    /// tests of `only` that are not visible. The other tests keep their points and rules. `is_hidden` says whether a
    /// test is in the directory `hidden` only. Returns an error if no test would be left, because a policy with an
    /// empty `only` has all tests.
    pub fn for_students(&self, is_hidden: impl Fn(&str) -> bool) -> Result<Policy, String> {
        let mut policy = Policy { secret: None, hidden: None, gradescope: None, ..self.clone() };
        policy.seeds.derived = 0;
        let is_shown =
            |test: &str| !is_hidden(test) && self.visibility_of(test, false) == Visibility::Visible;
        policy.only.retain(|test| is_shown(test));
        policy.omits_tests |=
            if self.only.is_empty() { self.hidden.is_some() } else { policy.only.len() < self.only.len() };
        policy.test.retain(|test, settings| {
            if is_shown(test) {
                return true;
            }
            settings.visibility = None;
            let is_graded = Lab::of_test(test).is_some_and(|lab| self.labs.contains(&lab));
            let runs_at_home = is_graded && self.only.is_empty() && !is_hidden(test);
            // Advice counts because the policy names it.
            runs_at_home
                && (settings.points.is_some() || settings.rules.is_some() || test_names::is_advice(test))
        });
        if policy.only.is_empty() && !self.only.is_empty() {
            return Err(
                "students can see none of the tests in `only`, so there is no copy for them: add a test \
                        of the course's suites with `visibility = \"visible\"`, or publish no policy"
                    .into(),
            );
        }
        Ok(policy)
    }

    /// The reasons why the grader's points may differ from those that this policy gives at home, a sentence each.
    pub fn differences_at_home(&self) -> Vec<&'static str> {
        let omits_tests = self.omits_tests || self.hidden.is_some() && self.only.is_empty();
        let reasons = [
            (omits_tests, "The grader also runs tests that are not published, so its total will differ."),
            (
                omits_tests && !self.lab_points.is_empty(),
                "Those tests take a share of their lab's points, so a published test may be worth less than here.",
            ),
            (omits_tests && self.cap.is_some(), "One of those tests may also cap its lab."),
            (self.deadline.is_some(), "The points at home include no deduction for late work."),
        ];
        reasons.into_iter().filter_map(|(holds, reason)| holds.then_some(reason)).collect()
    }
}
