//! [`AttemptLimit`]: applies the policy's `gradescope.attempts_max` to one submission.

use crate::intake::policy::Policy;
use crate::report::attempts::EarlierAttempts;
use crate::runs::results::{GradeState, Results};

pub(super) struct AttemptLimit {
    /// The number of this attempt, if it gets a final result.
    attempt: u32,
    max: u32,
    /// Whether earlier attempts without a verdict may have been counted.
    is_estimate: bool,
}

impl AttemptLimit {
    /// `None` if the policy allows any number of attempts.
    pub(super) fn of(policy: &Policy, earlier: &EarlierAttempts) -> Option<AttemptLimit> {
        let max = policy.gradescope?.attempts_max?;
        Some(AttemptLimit { attempt: earlier.judged + 1, max, is_estimate: earlier.is_estimate })
    }

    /// The reason for the student, if this attempt is beyond the limit.
    pub(super) fn refusal(&self) -> Option<String> {
        (self.attempt > self.max).then(|| format!("you have used {0} of {0} attempts", self.max))
    }

    pub(super) fn staff_note(&self) -> Option<String> {
        let note = "Gradescope gave no results of the attempt before this one, so each earlier attempt was counted \
                    unless its autograder failed. That may include attempts that were not judged";
        self.is_estimate.then(|| note.to_owned())
    }

    /// The results with the number of the attempt.
    pub(super) fn apply(&self, mut results: Results) -> Results {
        let AttemptLimit { attempt, max, .. } = self;
        results.staff_notes.extend(self.staff_note());
        results.notes.push(match results.state.is_final() {
            true => format!("This is attempt {attempt} of {max}."),
            false => format!("This attempt does not count towards the limit of {max}."),
        });
        results
    }
}

/// The part of the results that goes into the files under a limit. An attempt that does not count shows no test.
/// Otherwise code that is slow on purpose would get verdicts on the secret seeds without limit.
pub(super) fn shown_under_limit(results: Results) -> Results {
    if results.state.is_final() {
        return results;
    }
    let Results { assignment, submission, release, state, notes, staff_notes, .. } = results;
    let state = if state == GradeState::Incomplete { GradeState::Unfinished } else { state };
    Results { release, state, notes, staff_notes, ..Results::unfinished(&assignment, &submission) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;

    #[test]
    fn an_attempt_that_does_not_count_shows_no_test() {
        let shows_tests = |state| !shown_under_limit(Results { state, ..example() }).tests.is_empty();
        assert!(shows_tests(GradeState::Graded));
        for state in [GradeState::Unfinished, GradeState::Incomplete, GradeState::Unread("damaged".into())] {
            assert!(!shows_tests(state));
        }
    }

    #[test]
    fn the_attempt_after_the_last_is_refused() {
        let limit = |attempt| AttemptLimit { attempt, max: 3, is_estimate: false };
        let note = |state| limit(3).apply(Results { state, ..example() }).notes.pop().unwrap();
        assert_eq!(limit(3).refusal(), None);
        assert_eq!(note(GradeState::Graded), "This is attempt 3 of 3.");
        assert!(note(GradeState::Incomplete).starts_with("This attempt does not count"));
        assert_eq!(limit(4).refusal().unwrap(), "you have used 3 of 3 attempts");
    }
}
