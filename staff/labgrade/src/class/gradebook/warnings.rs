//! Warnings for the staff before grades are used: signs that the grader has misread the export of a class,
//! and doubts about single grades.

use super::{Class, Member};
use crate::class::roster::lists::first_names;

/// The headline above [`Class::warnings`].
pub(crate) const MISREAD: &str =
    "The grader may have misread this export. Check before you import any grade:";

/// The headline above [`Class::doubtful_grades`].
pub(crate) const DOUBTFUL: &str = "Warning: these grades may be wrong. Check them before you import any:";

/// The headline above [`Class::ungraded`].
pub(crate) const UNGRADED: &str =
    "Warning: these submissions have no grade, and put no zero into the gradebook. Look at them yourself:";

impl Class {
    /// The submissions whose result is not a grade, each with the reason. The list is never cut.
    pub(crate) fn ungraded(&self) -> Vec<String> {
        let open = self.members.iter().filter(|member| !member.is_judged() && !member.is_excluded);
        let line = |member: &Member| {
            let otherwise = match member.state() {
                "incomplete" => "some tests were not judged",
                "missing" => "it was not graded yet",
                _ => "the grader did not finish",
            };
            format!("{}: {}", member.name, member.reason().unwrap_or(otherwise))
        };
        open.map(line).collect()
    }

    /// Warnings that have nothing to do with an export, in plain text.
    pub(crate) fn doubtful_grades(&self) -> Vec<String> {
        let mut names = self.without_times();
        names.retain(|member| member.keeps_deduction && member.deduction().is_none());
        let without_roster = (!names.is_empty()).then(|| {
            format!(
                "nothing is deducted from {}, as in the stored results. The policy has a deadline, but no roster \
                 gives the times of the submissions. Add --roster FILE, and name its column of times with --times",
                first_names(names.into_iter().map(|member| member.name.as_str()))
            )
        });
        without_roster.into_iter().chain(self.adjustment_warnings()).collect()
    }

    /// Signs that the grader has misread the export. The staff should check them before importing grades.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut warn = |is_likely: bool, what: String| warnings.extend(is_likely.then_some(what));
        let joined =
            self.members.iter().filter(|it| it.results.as_ref().is_some_and(|it| it.entries.len() > 1));
        let joined: Vec<bool> = joined.map(Member::never_ran).collect();
        warn(
            joined.len() > 1 && joined.iter().all(|never| *never),
            format!("{} submissions consist of several files, and none of them compiles", joined.len()),
        );
        let judged: Vec<&Member> = self.members.iter().filter(|it| it.is_judged()).collect();
        let never = judged.iter().filter(|it| it.never_ran()).count();
        warn(
            judged.len() > 3 && never * 2 > judged.len(),
            format!("{never} of {} submissions were refused, or do not compile", judged.len()),
        );
        if let Some(students) = self.by_student() {
            let several: Vec<_> = students.by.values().filter(|submissions| submissions.len() > 1).collect();
            warn(
                several.len() > 1 && several.iter().all(|theirs| theirs.iter().all(|it| it.never_ran())),
                format!("{} students have several submissions, and none of them compiles", several.len()),
            );
            let (unmatched, missing) = (students.unmatched.len(), students.missing());
            warn(
                unmatched > 0 && missing > 0,
                format!(
                    "submissions of no student in the roster: {unmatched}; students without a submission: {missing}"
                ),
            );
        }
        warnings.extend(self.doubts.iter().cloned());
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{class, member};
    use super::*;
    use crate::class::deadlines::late::tests::deadline;
    use crate::class::roster;
    use crate::runs::results::{GradeState, TestStatus};

    /// Regression test: each uploaded file was graded separately, and students with correct work got a
    /// zero without a warning.
    #[test]
    fn a_misread_export_causes_a_warning() {
        let refused = |name: &str| {
            member(name, |results| {
                results.state = GradeState::Graded;
                results.tests.iter_mut().for_each(|test| (test.status, test.known) = (TestStatus::Failed, 0));
            })
        };
        let four = || ["amy-1", "amy-2", "bob-1", "bob-2"].map(refused);
        let roster = || Some(roster::tests::roster(&["amy", "bob"]));
        let of = |count: usize| format!("{count} of {count} submissions were refused, or do not compile");
        assert_eq!(class(four(), None).warnings(), [of(4)]);
        assert_eq!(
            class(four(), roster()).warnings(),
            [of(4), "2 students have several submissions, and none of them compiles".into()]
        );
        assert!(class(four(), roster()).markdown().contains(&format!("**{MISREAD}**\n\n- 4 of 4 ")));
        // One submission ran.
        let ran = || member("amy-1", |results| results.state = GradeState::Graded);
        assert_eq!(class([ran(), refused("amy-2"), refused("bob-1")], roster()).warnings(), [""; 0]);
        assert_eq!(
            class([ran(), refused("eve")], roster()).warnings(),
            ["submissions of no student in the roster: 1; students without a submission: 1"]
        );
    }

    #[test]
    fn an_extension_without_effect_causes_a_warning() {
        let roster = roster::tests::roster(&["Name|Grade|Extension", "Amy||2025-12-03"]);
        let members = vec![member("amy", |results| results.state = GradeState::Graded)];
        let class = Class::new(members, Some(roster), Some(deadline(1.0, None))).unwrap();
        assert!(class.warnings().concat().contains("the extension of Amy ends before"));
    }
}
