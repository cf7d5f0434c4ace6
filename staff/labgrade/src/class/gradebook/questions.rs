//! The questions that the staff must answer before a class gets grades. Each arises only where a guess of the grader
//! could make a grade wrong, and names the options that answer it.

use super::{Class, Member};
use crate::class::deadlines::late::Lateness;
use crate::class::roster::Roster;
use crate::class::roster::entry::Sender;
use crate::class::roster::ignored_columns::{ColumnTopic, is_entry};
use crate::class::roster::lists::first_names;
use crate::intake::policy::DeductedBy;

/// The facts that the questions need. `batch` knows them before any submission has results.
pub(crate) struct Assignment<'a> {
    pub(crate) title: &'a str,
    pub(crate) points_max: f64,
    pub(crate) deducted_by: Option<DeductedBy>,
}

fn names(members: &[&Member]) -> String {
    first_names(members.iter().map(|member| member.name.as_str()))
}

impl Class {
    /// All open questions, in plain text.
    pub(crate) fn questions(&self, assignment: &Assignment<'_>) -> Vec<String> {
        let mut questions = self.guesses.clone();
        let mut has_unread_times = false;
        if let Some(roster) = &self.roster {
            questions.extend(roster.question_about_maximum(assignment.title, assignment.points_max));
            for (column, topic) in self.unread_columns(roster, assignment.title) {
                questions.push(roster.question_about(column, topic));
                has_unread_times |= topic == ColumnTopic::Times;
            }
        }
        if !has_unread_times {
            questions.extend(self.question_about_times());
        }
        if assignment.deducted_by.is_none() {
            questions.extend(self.question_about_second_deduction());
        }
        questions.extend(self.question_about_zone());
        questions
    }

    /// The submissions that may give somebody a grade.
    fn counting(&self) -> impl Iterator<Item = &Member> {
        let has_student = |member: &&Member| self.roster.is_none() || !member.students.is_empty();
        self.members.iter().filter(|member| member.has_code()).filter(has_student)
    }

    /// The submissions that would lose points if they were late.
    fn under_deadline(&self) -> impl Iterator<Item = &Member> {
        self.counting().filter(|member| member.deadline.is_some_and(|deadline| deadline.has_cost()))
    }

    fn late(&self) -> Vec<&Member> {
        self.under_deadline().filter(|member| member.is_known_to_be_late()).collect()
    }

    /// The submissions that may be late, but whose time is not known.
    pub(super) fn without_times(&self) -> Vec<&Member> {
        let is_unknown = |member: &&Member| match member.lateness() {
            // Canvas marks late submissions, so its others are on time.
            Lateness::Unknown => !matches!(member.entry.sender, Sender::Canvas { .. }),
            lateness => lateness == Lateness::Late,
        };
        let unknown = self.under_deadline().filter(|member| member.committed.is_none()).filter(is_unknown);
        unknown.filter(|member| !member.awaits_results).collect()
    }

    /// The columns that are not read, although they look as if they changed a grade of this class.
    fn unread_columns(&self, roster: &Roster, assignment: &str) -> Vec<(usize, ColumnTopic)> {
        let has_entry = |member: &Member, column: usize| {
            member.students.iter().any(|student| is_entry(roster.cell(*student, column)))
        };
        let matters = |(column, topic): &(usize, ColumnTopic)| match topic {
            // A time in the name of a submission overrides the roster.
            ColumnTopic::Times => {
                roster.times.is_none() && self.under_deadline().any(|member| member.entry.handed_in.is_none())
            }
            ColumnTopic::Extensions => self.late().iter().any(|member| has_entry(member, *column)),
            ColumnTopic::Points => self.counting().any(|member| has_entry(member, *column)),
            ColumnTopic::Teams => self.by_student().is_some_and(|students| students.missing() > 0),
        };
        let meanings = self.meanings(roster, Some(assignment));
        let unread = (0..roster.width()).filter(|column| !meanings.contains_key(column));
        unread.filter_map(|column| Some((column, roster.topic(column)?))).filter(matters).collect()
    }

    fn question_about_times(&self) -> Option<String> {
        let unknown = self.without_times();
        let remedy = match self.roster.as_ref().map(|roster| roster.times.map(|times| roster.titles([times])))
        {
            None => "add --roster FILE, and name its column of times with --times".to_owned(),
            Some(None) => "put the times into a column of the roster, and name it with --times".to_owned(),
            Some(Some(title)) => format!("put the times into the column {title}"),
        };
        (!unknown.is_empty()).then(|| {
            format!(
                "The policy has a deadline, but the time of {} is not known. Who deducts for late work? For the \
                 grader, {remedy}. Otherwise add --deducted-by course-system, or --deducted-by nobody",
                names(&unknown)
            )
        })
    }

    /// Canvas and Moodle apply their own penalties to imported grades, and their exports do not say if those are on.
    fn question_about_second_deduction(&self) -> Option<String> {
        let (roster, late) = (self.roster.as_ref()?, self.late());
        let has_canvas = late.iter().any(|member| matches!(member.entry.sender, Sender::Canvas { .. }));
        let has_moodle = late.iter().any(|member| matches!(member.entry.sender, Sender::Moodle { .. }));
        let settings = if roster.is_canvas() || has_canvas {
            "Canvas's \"Late policies\""
        } else if roster.is_moodles_worksheet() || roster.is_moodles_gradebook() || has_moodle {
            "Moodle's \"Grade penalties\""
        } else {
            return None;
        };
        (!late.is_empty()).then(|| {
            format!(
                "The grader would deduct from {} for late work, and {settings} may do so again. If those are off, add \
                 --deducted-by grader. If they are on, add --deducted-by course-system",
                names(&late)
            )
        })
    }

    /// Includes the clones with these names in the question about a missing time zone.
    pub(crate) fn note_commits_needing_zone(&mut self, clones: &[String]) {
        self.members.iter_mut().for_each(|member| member.commit_needs_zone = clones.contains(&member.name));
    }

    /// A question if a change of the clocks would give a submission another deduction.
    pub(crate) fn question_about_zone(&self) -> Option<String> {
        let deadline = self.deadline?;
        let needs_zone = |member: &&Member| {
            let differs = |(own, time)| {
                // The time in a file's name is local already.
                member.entry.handed_in.is_none() && deadline.needs_zone(&own, time)
                    || member.has_hours && deadline.hours_need_zone(&own, time)
            };
            member.commit_needs_zone || member.deadline.zip(member.handed_in()).is_some_and(differs)
        };
        let affected = Vec::from_iter(self.under_deadline().filter(needs_zone));
        (!affected.is_empty()).then(|| {
            format!(
                "The late days of {} depend on whether your clocks have changed since the deadline. Name your zone \
                 at the top of the policy, as in time_zone = \"Europe/Berlin\", and run batch again",
                names(&affected)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::member;
    use super::*;
    use crate::class::deadlines::late::Deadline;
    use crate::class::deadlines::late::tests::{AUTUMN, BERLIN, deadline, deadline_in};
    use crate::class::roster::tests::roster;
    use crate::runs::results::GradeState;

    /// The questions about one submission, in an assignment of 8 points.
    fn asked(name: &str, rows: &[&str], deadline: Deadline) -> String {
        let members = vec![member(name, |results| results.state = GradeState::Graded)];
        let class = Class::new(members, Some(roster(rows)), Some(deadline)).unwrap();
        class.questions(&Assignment { title: "Lab", points_max: 8.0, deducted_by: None }).join("\n")
    }

    #[test]
    fn a_zone_is_demanded_if_it_could_change_a_deduction() {
        for (due, row) in [
            ("2027-03-26T23:59:00+01:00", "Amy|48 h|2027-03-29 00:30"),
            (AUTUMN, "Amy|2026-10-27|2026-10-27T22:30:00Z"),
        ] {
            let rows = ["Name|Extension|Last modified (submission)", row];
            assert!(
                asked("amy", &rows, deadline_in("", due)).starts_with("The late days of amy depend"),
                "{row}"
            );
            assert_eq!(asked("amy", &rows, deadline_in(BERLIN, due)), "", "{row}");
        }
    }

    #[test]
    fn only_work_that_canvas_marks_as_late_needs_a_time() {
        let rows = ["Student|ID|Lab (7)", "Lee, Amy|1001|"];
        let [on_time, late] = ["leeamy_1001_5_raft.rs", "leeamy_LATE_1001_5_raft.rs"];
        assert_eq!(asked(on_time, &rows, deadline(1.0, None)), "");
        assert!(asked(late, &rows, deadline(1.0, None)).contains("Who deducts for late work?"));
        assert_eq!(asked(late, &rows, deadline(0.0, None)), "", "late work costs nothing");
    }

    #[test]
    fn an_unread_column_is_asked_about_only_if_it_could_change_a_grade() {
        let asks = |title: &str, day: u32, amy: &str, more: &[&str]| {
            let header = format!("Name|Last modified (submission)|{title}");
            let rows = [&*header, &format!("Amy|2026-12-0{day} 10:00|{amy}")];
            asked("amy", &[&rows, more].concat(), deadline(1.0, None)).contains("--ignore-column")
        };
        assert!(asks("Slip days", 2, "1", &[]));
        assert!(!asks("Slip days", 1, "1", &[]) && !asks("Slip days", 2, "", &["Bo||1"]));
        assert!(asks("Bonus", 1, "1", &[]) && !asks("Bonus", 1, "", &["Bo||1"]));
        assert!(asks("Partner", 1, "Bo", &["Bo||"]) && !asks("Partner", 1, "Bo", &[]));
    }
}
