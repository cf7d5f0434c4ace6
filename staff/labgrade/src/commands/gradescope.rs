//! [`Rules`]: applies the policy's table `gradescope` to one submission, with the deadline and the limit on attempts.

use std::io;

use chrono::{DateTime, FixedOffset};

use crate::class::deadlines::late::Deadline;
use crate::intake::gradescope::Metadata;
use crate::intake::policy::Policy;
use crate::runs::results::{GradebookTerms, Results, State};

pub(super) struct Rules {
    handed_in: DateTime<FixedOffset>,
    /// The student's own deadline, if late work loses points.
    deadline: Option<Deadline>,
    /// The number of this attempt, if it gets a final result.
    attempt: u32,
    attempts_max: Option<u32>,
    staff_notes: Vec<String>,
}

impl Rules {
    /// The rules for the attempt after `judged` ones. Returns an error if a due date that counts is wrong.
    pub(super) fn of(policy: &Policy, metadata: &Metadata, judged: u32) -> io::Result<Rules> {
        let settings = policy.gradescope.unwrap_or_default();
        let mut rules = Rules {
            handed_in: metadata.handed_in(),
            deadline: None,
            attempt: judged + 1,
            attempts_max: settings.attempts_max,
            staff_notes: Vec::new(),
        };
        let deadline = if settings.deduct_late { Deadline::of(policy)? } else { None };
        let Some(deadline) = deadline else { return Ok(rules) };
        // As in a roster, the student's own date is an extension, and never shortens the time.
        let own = deadline.extended(metadata.due()?);
        if own != deadline {
            let (own, due) = (own.due(), deadline.due());
            rules.staff_notes.push(format!("Gradescope's due date {own} counts, and not the policy's {due}"));
        }
        if deadline.needs_zone(&own, rules.handed_in) {
            let note =
                "the late days may be off by one if your clocks have changed: give the policy a `time_zone`";
            rules.staff_notes.push(note.to_owned());
        }
        Ok(Rules { deadline: Some(own), ..rules })
    }

    /// The reason for the student, if this attempt must not replace an earlier score.
    pub(super) fn refusal(&self) -> Option<String> {
        let why = match self.attempts_max {
            Some(max) if self.attempt > max => format!("you have used {max} of {max} attempts"),
            _ => format!("it is {}", self.deadline?.too_late(self.handed_in)?),
        };
        Some(format!("This attempt was not graded, because {why}. Your earlier score stays."))
    }

    /// The results with the deduction for late work, and the number of the attempt.
    pub(super) fn apply(&self, results: &Results) -> Results {
        let mut results = results.clone();
        results.staff_notes.extend(self.staff_notes.iter().cloned());
        let late =
            self.deadline.and_then(|deadline| deadline.late_work(self.handed_in, results.points_max()));
        if late.is_some() {
            results.gradebook = Some(GradebookTerms { late, ..GradebookTerms::default() });
        }
        results.notes.extend(self.attempts_max.map(|max| match results.state.is_final() {
            true => format!("This is attempt {} of {max}.", self.attempt),
            false => format!("This attempt does not count towards the limit of {max}."),
        }));
        results
    }

    /// The part of the results that goes into the files. An attempt that does not count towards a limit shows no
    /// test. Otherwise code that is slow on purpose would get verdicts on the secret seeds without limit.
    pub(super) fn shown(&self, results: Results) -> Results {
        if self.attempts_max.is_none() || results.state.is_final() {
            return results;
        }
        let Results { assignment, submission, release, state, notes, staff_notes, .. } = results;
        let state = if state == State::Incomplete { State::Unfinished } else { state };
        Results { release, state, notes, staff_notes, ..Results::unfinished(&assignment, &submission) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::record::sum::Sum;
    use crate::runs::results::tests::example;

    const DEADLINE: &str =
        "grace_minutes = 1\n[deadline]\ndue = 2026-12-01T23:59:00+01:00\npoints_per_day = 0.5\ndays_max = 2";

    /// The rules for a group with these due dates. All times are days of December in California.
    fn rules(settings: &str, handed_in: &str, dues: &[&str], judged: u32) -> Rules {
        let policy = toml::from_str(&format!("{DEADLINE}\n{settings}")).unwrap();
        let time = |time: &str| format!("2026-12-{time}-08:00");
        let users = dues.iter().map(|due| json!({"assignment": {"due_date": time(due)}}));
        let metadata = json!({
            "created_at": time(handed_in),
            "assignment": {"due_date": time("01T10:00:00.000000"), "late_due_date": time("09T10:00:00.000000")},
            "users": Vec::from_iter(users.chain([json!({"id": 7})])),
            "previous_submissions": [],
        });
        Rules::of(&policy, &serde_json::from_value(metadata).unwrap(), judged).unwrap()
    }

    fn graded(rules: &Rules) -> Results {
        rules.apply(&Results { state: State::Graded, ..example() })
    }

    #[test]
    fn late_days_count_from_the_latest_due_date_of_the_policy_and_the_group() {
        for (handed_in, dues, points) in [
            ("01T15:00:00.999999", &[][..], 2.0),
            ("01T15:00:01.000000", &[], 1.5),
            ("02T15:00:01.000000", &["01T09:00:00"], 1.0),
            ("03T15:00:01.000000", &[], 0.0),
            ("03T15:00:01.000000", &["01T14:59:00", "04T12:00:00"], 2.0),
            ("04T13:00:00.000000", &["04T12:00:00"], 1.5),
        ] {
            let rules = rules("[gradescope]\ndeduct_late = true", handed_in, dues, 1);
            let results = graded(&rules);
            assert_eq!(Sum::of(&results).points, points, "{handed_in}");
            assert_eq!(rules.refusal().is_some(), points == 0.0, "{handed_in}");
            let has_note =
                results.staff_notes.concat().contains("due date 2026-12-04 21:00:00 +01:00 counts");
            assert_eq!(has_note, dues.contains(&"04T12:00:00"), "{handed_in}");
        }
    }

    #[test]
    fn a_policy_that_does_not_ask_changes_nothing() {
        let rules = rules("", "09T12:00:00", &["04T12:00:00"], 99);
        let plain = Results { state: State::Graded, ..example() };
        assert_eq!((json!(graded(&rules)), rules.refusal()), (json!(plain), None));
    }

    #[test]
    fn an_attempt_that_does_not_count_shows_no_test() {
        let shows_tests = |settings, state| {
            !rules(settings, "01T12:00:00", &[], 0).shown(Results { state, ..example() }).tests.is_empty()
        };
        let limit = "[gradescope]\nattempts_max = 3";
        assert!(shows_tests(limit, State::Graded));
        for state in [State::Unfinished, State::Incomplete, State::Unread("damaged".into())] {
            assert!(!shows_tests(limit, state.clone()) && shows_tests("", state));
        }
    }

    #[test]
    fn the_attempt_after_the_last_is_refused() {
        let after = |judged| rules("[gradescope]\nattempts_max = 3", "09T12:00:00", &[], judged);
        assert_eq!(after(2).refusal(), None);
        assert_eq!(graded(&after(2)).notes.last().unwrap(), "This is attempt 3 of 3.");
        assert!(after(2).apply(&example()).notes.last().unwrap().starts_with("This attempt does not count"));
        assert!(after(3).refusal().unwrap().contains("you have used 3 of 3 attempts"));
    }
}
