//! Warnings for the staff before grades are used: signs that the grader has misread the export of a class,
//! and doubts about single grades.

use super::{Class, Member};
use crate::class::deadlines::late::Lateness;
use crate::class::roster::entry::Sender;
use crate::class::roster::lists::{first_names, listed};
use crate::runs::results::number;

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
        let names = self.without_times();
        let without_roster = (self.roster.is_none() && !names.is_empty()).then(|| {
            format!(
                "nothing is deducted from {}, because the policy has a deadline, but no roster gives the times of \
                 the submissions. Add --roster FILE, and name its column of times with --times",
                first_names(names.into_iter())
            )
        });
        without_roster.into_iter().chain(self.missing_zone()).chain(self.adjustment_warnings()).collect()
    }

    /// Includes the clones with these names in the warning about a missing time zone.
    pub(crate) fn note_commits_needing_zone(&mut self, clones: &[String]) {
        self.members.iter_mut().for_each(|member| member.commit_needs_zone = clones.contains(&member.name));
    }

    /// A warning if a change of the clocks would give a submission another deduction.
    fn missing_zone(&self) -> Option<String> {
        let deadline = self.deadline?;
        let needs_zone = |member: &&Member| {
            let differs = |(own, time)| {
                // The time in a file's name is local already.
                member.entry.handed_in.is_none() && deadline.needs_zone(&own, time)
                    || member.has_hours && deadline.hours_need_zone(&own, time)
            };
            member.commit_needs_zone || member.deadline.zip(member.handed_in()).is_some_and(differs)
        };
        let names = Vec::from_iter(self.members.iter().filter(needs_zone).map(|member| member.name.as_str()));
        (!names.is_empty()).then(|| {
            format!(
                "the late days of {} may be off by one if your clocks have changed since the deadline. Name your \
                 zone at the top of the policy, as in time_zone = \"Europe/Berlin\"",
                first_names(names.into_iter())
            )
        })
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
            warnings.extend(self.other_maximum(students.points_max()));
            let names = self.without_times();
            warnings.extend((!names.is_empty()).then(|| {
                format!(
                    "nothing is deducted from {}, because the time of the submission is not known. Put the times \
                     into a column of the roster, and name it with --times",
                    listed(names.into_iter())
                )
            }));
        }
        warnings.extend(self.doubts.iter().cloned());
        warnings.extend(self.doubtful_columns());
        warnings
    }

    /// A warning if full marks do not give the course system's maximum.
    fn other_maximum(&self, points_max: f64) -> Option<String> {
        let theirs = number(self.roster.as_ref()?.maximum(self.assignment()?).ok()?);
        let scale = self.members.first()?.scale;
        let (source, ours) =
            scale.map_or(("the policy", number(points_max)), |it| ("--scale-to", number(it)));
        (theirs != ours).then(|| {
            format!("{source} gives up to {ours} points, but the roster's maximum is {theirs}: use --scale")
        })
    }

    /// The submissions whose time is not known, if the policy has a deadline.
    fn without_times(&self) -> Vec<&str> {
        let is_unknown = |member: &&Member| match member.lateness() {
            // Canvas marks late submissions, so its others are on time.
            Lateness::Unknown => !matches!(member.entry.sender, Sender::Canvas { .. }),
            lateness => lateness == Lateness::Late,
        };
        let counts = |member: &&Member| self.roster.is_none() || !member.students.is_empty();
        let unknown = self.members.iter().filter(|it| it.is_judged()).filter(counts).filter(is_unknown);
        unknown.filter(|_| self.deadline.is_some()).map(|member| member.name.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{class, member};
    use super::*;
    use crate::class::deadlines::late::tests::{AUTUMN, BERLIN, deadline, deadline_in};
    use crate::class::roster;
    use crate::runs::results::{State, Status};

    /// Regression test: each uploaded file was graded separately, and students with correct work got a
    /// zero without a warning.
    #[test]
    fn a_misread_export_causes_a_warning() {
        let refused = |name: &str| {
            member(name, |results| {
                results.state = State::Graded;
                results.tests.iter_mut().for_each(|test| (test.status, test.known) = (Status::Failed, 0));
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
        let ran = || member("amy-1", |results| results.state = State::Graded);
        assert_eq!(class([ran(), refused("amy-2"), refused("bob-1")], roster()).warnings(), [""; 0]);
        assert_eq!(
            class([ran(), refused("eve")], roster()).warnings(),
            ["submissions of no student in the roster: 1; students without a submission: 1"]
        );
    }

    #[test]
    fn settings_without_effect_cause_a_warning() {
        let warnings = |header: &str, cell: &str| {
            let roster = roster::tests::roster(&[&format!("Name|Grade|{header}"), &format!("Amy||{cell}")]);
            let members = vec![member("amy", |results| results.state = State::Graded)];
            Class::new(members, Some(roster), Some(deadline(1.0, None))).unwrap().warnings().join("\n")
        };
        let times = "Last modified (submission)";
        assert_eq!(warnings(&format!("{times}|Maximum Grade"), "2026-12-01 10:00|8,00"), "");
        assert!(warnings(times, "-").starts_with("nothing is deducted from amy, because"));
        assert!(
            warnings("Maximum Grade", "100.00").contains("up to 8 points, but the roster's maximum is 100")
        );
        assert!(warnings("Extension (days)", "2").contains("name it with --extensions"));
        assert!(warnings("Extension", "2025-12-03").contains("the extension of Amy ends before"));
    }

    #[test]
    fn hours_across_a_change_of_the_clocks_need_a_zone() {
        let graded = |zone: &str| {
            let rows = ["Name|Extension|Last modified (submission)", "Amy|48 h|2027-03-29 00:30"];
            let members = vec![member("amy", |results| results.state = State::Graded)];
            let deadline = deadline_in(zone, "2027-03-26T23:59:00+01:00");
            let class = Class::new(members, Some(roster::tests::roster(&rows)), Some(deadline)).unwrap();
            (class.members[0].lateness(), class.doubtful_grades().len())
        };
        assert_eq!([graded(BERLIN), graded("")], [(Lateness::OnTime, 0), (Lateness::Days(1), 1)]);
    }

    #[test]
    fn an_extension_across_a_change_of_the_clocks_needs_a_zone() {
        let graded = |zone: &str| {
            let rows = ["Name|Extension|Last modified (submission)", "Amy|2026-10-27|2026-10-27T22:30:00Z"];
            let members = vec![member("amy", |results| results.state = State::Graded)];
            let class =
                Class::new(members, Some(roster::tests::roster(&rows)), Some(deadline_in(zone, AUTUMN)))
                    .unwrap();
            (class.members[0].lateness(), class.doubtful_grades().concat())
        };
        assert_eq!(graded(BERLIN), (Lateness::OnTime, String::new()));
        let (lateness, warning) = graded("");
        assert_eq!(lateness, Lateness::Days(1));
        assert!(warning.starts_with("the late days of amy may be off by one"), "{warning}");
    }
}
