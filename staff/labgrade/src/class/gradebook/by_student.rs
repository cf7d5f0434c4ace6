//! The class by student: missing students, the submission that counts if there are several, and the roster
//! with grades, ready for import.

use std::collections::BTreeMap;
use std::io;

use super::adjustments::AdjustmentRow;
use super::member::Member;
use crate::class::roster::columns::POINTS_GRADE;
use crate::class::roster::lists::part;
use crate::class::roster::scale::decimal;
use crate::class::roster::{Roster, Rule, is_points_possible};
use crate::report::formats::markdown::plain as escaped;
use crate::runs::results::number;

/// The roster with grades.
pub(crate) struct Gradebook {
    /// The file to import.
    pub(crate) table: String,
    /// A sentence about it.
    pub(crate) summary: String,
    /// A line for each grade that replaces another.
    pub(super) changes: Vec<String>,
    /// The students whose grade of 0 Moodle may not import.
    pub(super) zeros: Vec<String>,
}

pub(super) struct ByStudent<'a> {
    roster: &'a Roster,
    /// The submissions of each student, by index in the roster. Students without submissions are missing
    /// here.
    pub(super) by: BTreeMap<usize, Vec<&'a Member>>,
    /// Submissions that belong to no student of the roster.
    pub(super) unmatched: Vec<&'a Member>,
}

impl<'a> ByStudent<'a> {
    pub(super) fn of(roster: &'a Roster, members: &'a [Member]) -> ByStudent<'a> {
        let mut by: BTreeMap<usize, Vec<&Member>> = BTreeMap::new();
        for member in members {
            member.students.iter().for_each(|student| by.entry(*student).or_default().push(member));
        }
        let unmatched = members.iter().filter(|it| it.students.is_empty() && !it.is_excluded).collect();
        ByStudent { roster, by, unmatched }
    }

    fn name(&self, student: usize) -> &'a str {
        &self.roster.students[student].called
    }

    pub(super) fn missing(&self) -> usize {
        self.roster.students.len() - self.by.len()
    }

    /// The submission that counts, or `None` if that depends on a submission that is not judged yet.
    fn counted(&self, submissions: &[&'a Member]) -> Option<&'a Member> {
        let points = |member: &Member| member.sum(None).after_lateness;
        let mut order = submissions.to_vec();
        // A report or a comment beside the code is never graded, and must not hold the grade back.
        if order.iter().any(|submission| submission.has_code()) {
            order.retain(|submission| submission.has_code());
        }
        match self.roster.options.counts.unwrap_or_default() {
            Rule::Best => order.sort_by(|a, b| points(a).total_cmp(&points(b))),
            Rule::Last => {
                order.sort_by_key(|submission| (submission.handed_in(), by_numbers(&submission.name)));
            }
        }
        let counted = *order.last()?;
        let certain = match self.roster.options.counts.unwrap_or_default() {
            Rule::Best => order.iter().all(|it| it.is_judged()) || points(counted) >= counted.points_max(),
            Rule::Last => true,
        };
        (certain && counted.is_judged()).then_some(counted)
    }

    /// The students with a grade, each with the submission that counts.
    pub(super) fn all_counted(&self) -> impl Iterator<Item = (usize, &'a Member)> {
        self.by.iter().filter_map(|(student, submissions)| Some((*student, self.counted(submissions)?)))
    }

    /// The staff's overview: missing students, submissions that belong to no student, and the choice among
    /// several submissions.
    pub(super) fn markdown(&self) -> String {
        let mut text = "\n## By the roster\n\n".to_owned();
        let missing = (0..self.roster.students.len()).filter(|student| !self.by.contains_key(student));
        let names: Vec<_> = missing.map(|student| escaped(self.name(student))).collect();
        text += &format!(
            "Of {} students {} handed in nothing{}\n",
            self.roster.students.len(),
            names.len(),
            if names.is_empty() { ".".to_owned() } else { format!(": {}.", names.join("; ")) }
        );
        if !self.unmatched.is_empty() {
            let names: Vec<_> = self.unmatched.iter().map(|member| escaped(&member.name)).collect();
            text += &format!(
                "\n**Nobody's**: {}. Their names fit no row of the roster, or several: the gradebook does \
                 not contain their points. Settle them with `--matches`.\n",
                names.join(", ")
            );
        }
        let several: Vec<_> = self.by.iter().filter(|(_, submissions)| submissions.len() > 1).collect();
        if !several.is_empty() {
            let rule = match self.roster.options.counts.unwrap_or_default() {
                Rule::Best => "the one with the most points",
                Rule::Last => "the last one with Rust code",
            };
            text += &format!(
                "\nOf several submissions {rule} counts (`--counts`).\n\n| student | counts | of |\n|---|---|---|\n"
            );
            for (student, submissions) in several {
                let counted =
                    self.counted(submissions).map_or("not yet known".to_owned(), |it| escaped(&it.name));
                let all: Vec<_> = submissions.iter().map(|it| escaped(&it.name)).collect();
                text += &format!("| {} | {counted} | {} |\n", escaped(self.name(*student)), all.join(", "));
            }
        }
        text + &self.teams() + &self.matches()
    }

    /// Lists the column that made each match. The list is never cut, because the staff check grades against it.
    fn matches(&self) -> String {
        let pairs = self.by.iter().flat_map(|(student, theirs)| theirs.iter().map(move |it| (*student, it)));
        let rows = pairs.map(|(student, member)| {
            let by = match member.senders.contains(&student) {
                true => member.found_by.clone(),
                false => format!("the team in {}", self.roster.titles(self.roster.teams)),
            };
            format!("| {} |\n", [&member.name, self.name(student), &by].map(escaped).join(" | "))
        });
        let rows = Some(rows.collect()).into_iter();
        part("Matches", "| submission | student | found by |\n|---|---|---|\n", rows)
    }

    /// Lists the submissions that belong to several students.
    fn teams(&self) -> String {
        let shared = self.by.values().flatten().filter(|member| member.students.len() > 1);
        let shared: BTreeMap<_, _> = shared.map(|member| (&member.name, &member.students)).collect();
        let lines = shared.into_iter().map(|(name, students)| {
            let students: Vec<_> = students.iter().map(|student| escaped(self.name(*student))).collect();
            format!("| {} | {} |\n", escaped(name), students.join("; "))
        });
        part("Teams", "| submission | belongs to |\n|---|---|\n", lines)
    }

    /// The greatest number of points that a submission can have.
    pub(super) fn points_max(&self) -> f64 {
        self.by.values().flatten().chain(&self.unmatched).map(|it| it.points_max()).fold(0.0, f64::max)
    }

    /// Says why a student's grade `old` becomes `new`. `None` if there was no grade, or the same.
    fn change(&self, student: usize, old: &str, new: &str, counted: &Member) -> Option<String> {
        if matches!(old, "" | "-") || decimal(old) == decimal(new) {
            return None;
        }
        let mut why = vec![format!("{} has {}", counted.name, counted.sum(Some(student)).formula())];
        why.extend(counted.reason().map(str::to_owned));
        why.extend(counted.deduction());
        why.extend(counted.adjustments_of(Some(student)).map(AdjustmentRow::text));
        Some(format!("{}: {old} becomes {new}, because {}", self.name(student), why.join("; ")))
    }

    /// The roster with grades. Students without a judged submission keep their previous cell.
    pub(super) fn gradebook(&self, assignment: &str) -> io::Result<Gradebook> {
        let students = &self.roster.students;
        let mut table = self.roster.table.clone();
        let rows = &mut table.rows;
        let header = self.roster.header();
        let there = self.roster.column_for_grades(assignment)?;
        let scale = self.roster.scale(assignment)?;
        let (widest, end_of_line) = (self.roster.width(), self.roster.end_of_line());
        let place = there.or(end_of_line).unwrap_or(widest);
        // All rows need the same length, because Canvas finds the separator by counting cells.
        rows.iter_mut().for_each(|row| row.resize(widest, String::new()));
        let suffix = end_of_line.map_or("", |_| POINTS_GRADE);
        let title = there.map_or_else(|| format!("{assignment}{suffix}"), |column| header[column].clone());
        if there.is_none() {
            rows.iter_mut().for_each(|row| row.insert(place, String::new()));
            self.roster.header.into_iter().for_each(|row| rows[row][place].clone_from(&title));
            let possible = rows.iter_mut().find(|row| is_points_possible(row));
            possible.into_iter().for_each(|row| row[place] = number(scale.unwrap_or(self.points_max())));
        }
        let (mut filled, mut excused, mut changes, mut zeros) = (0, 0, Vec::new(), Vec::new());
        for (student, submissions) in &self.by {
            let cell = &mut rows[students[*student].row][place];
            // Canvas's mark for a student who is excused from the assignment.
            if cell.trim().eq_ignore_ascii_case("EX") {
                excused += 1;
            } else if let Some(counted) = self.counted(submissions) {
                let grade = number(counted.sum(Some(*student)).points);
                changes.extend(self.change(*student, cell.trim(), &grade, counted));
                // `mod/assign/feedback/offline/locallib.php` takes every spelling of 0 for an empty cell.
                if grade == "0" && decimal(cell) != Some(0.0) && self.roster.is_moodles_worksheet() {
                    zeros.push(self.name(*student).to_owned());
                }
                *cell = grade;
                filled += 1;
            }
        }
        let added = self.roster.added_to_canvas();
        for row in rows {
            let mut columns = 0..;
            row.retain(|_| columns.next().is_some_and(|column| column == place || !added.contains(&column)));
        }
        let which = if there.is_some() { "its" } else { "the new" };
        let mut said =
            format!("{filled} of {} students have a grade in {which} column {title:?}", students.len());
        if let Some(scale) = scale {
            said += &format!(", scaled from {} points to {}", number(self.points_max()), number(scale));
        }
        if excused > 0 {
            said += &format!("; excused students who keep their EX: {excused}");
        }
        if !self.unmatched.is_empty() {
            said += &format!("; submissions of no student in it: {}", self.unmatched.len());
        }
        Ok(Gradebook { table: table.to_upload()?, summary: said, changes, zeros })
    }
}

/// A sort key that puts `lab-10` after `lab-2`.
fn by_numbers(name: &str) -> String {
    let mut key = String::new();
    let mut digits = String::new();
    for c in name.chars().chain(['\0']) {
        if c.is_ascii_digit() {
            digits.push(c);
        } else {
            if !digits.is_empty() {
                key += &format!("{digits:0>40}");
                digits.clear();
            }
            key.push(c);
        }
    }
    key
}

#[cfg(test)]
mod tests {
    use super::super::tests::class;
    use super::*;
    use crate::class::roster::tests::{canvas, moodle, roster, roster_with};
    use crate::runs::results::GradeState;

    /// A submission with this number of points, out of 8.
    fn member(name: &str, points: f64, state: GradeState) -> Member {
        super::super::tests::member(name, |results| {
            results.state = state;
            results.tests[0].points = points;
        })
    }

    fn gradebook(roster: Roster, members: impl Into<Vec<Member>>, assignment: &str) -> (String, String) {
        let gradebook = class(members, Some(roster)).by_student().unwrap().gradebook(assignment).unwrap();
        (gradebook.table, gradebook.summary)
    }

    #[test]
    fn the_gradebook_comes_back_with_grades() {
        let members = [
            member("leeamy_1234_777_a.zip", 2.0, GradeState::Graded),
            member("leeamy_1234_790_a-1.zip", 6.0, GradeState::Graded),
            // The student's other submission is not judged yet.
            member("leebo_1235_1_a.zip", 5.0, GradeState::Graded),
            member("leebo_1235_2_a.zip", 1.0, GradeState::Incomplete),
            member("somebody.zip", 8.0, GradeState::Graded),
        ];
        let class = class(members, Some(canvas()));
        let students = class.by_student().unwrap();
        let Gradebook { table, summary: said, .. } = students.gradebook("lab 2B").unwrap();
        let count = "1 of 3 students have a grade in its column \"Lab 2B (8)\"";
        assert_eq!(said, format!("{count}; submissions of no student in it: 1"));
        assert!(table.contains("\n\"Lee, Amy\",1234,s01,alee,B,9,6,90\n"), "{table}");
        assert!(table.contains("blee,B,,,\n") && table.contains("zmuller,B,8,7,\n"), "{table}");
        let text = students.markdown();
        for part in [
            "Of 3 students 1 handed in nothing: Müller, Zoë.",
            "**Nobody's**: somebody.zip.",
            "| Lee, Amy | leeamy_1234_790_a-1.zip | leeamy_1234_777_a.zip, leeamy_1234_790_a-1.zip |",
            "| Lee, Bo | not yet known |",
        ] {
            assert!(text.contains(part), "{part} is missing in {text}");
        }
    }

    #[test]
    fn a_submission_without_code_changes_no_cell_and_is_listed() {
        let essay = |name: &str| {
            let mut essay = member(name, 0.0, GradeState::Unread("no code".into()));
            essay.results.as_mut().unwrap().without_code = true;
            essay
        };
        let members = [member("amy.zip", 6.0, GradeState::Graded), essay("amy.pdf"), essay("bob.pdf")];
        let class = class(members, Some(roster(&["Name|Grade", "Amy|", "Bob|7"])));
        assert_eq!(class.gradebook().unwrap().unwrap().table, "Name,Grade\nAmy,6\nBob,7\n");
        assert_eq!(class.ungraded(), ["amy.pdf: no code", "bob.pdf: no code"]);
    }

    #[test]
    fn an_excused_student_stays_excused() {
        let (table, said) =
            gradebook(roster(&["Name|Lab", "Amy|EX"]), [member("amy", 6.0, GradeState::Graded)], "lab");
        assert!(table.ends_with("Amy,EX\n") && said.ends_with("keep their EX: 1"), "{table} {said}");
    }

    /// Regression test: Canvas made an assignment of each column that the staff had added.
    #[test]
    fn columns_for_the_grader_do_not_go_back_to_canvas() {
        let rows = [
            "Student|ID|Team|Section|Lab 2B (8)|Handed in|Extension",
            "Lee, Amy|1234|red|B||2026-12-01 10:00|2",
        ];
        let table = |teams: &str| {
            let roster = roster_with(&rows, |options| {
                (options.teams, options.times) = (Some(teams.into()), Some("Handed in".into()));
            });
            gradebook(roster.unwrap(), [member("leeamy_1234_777_a.zip", 6.0, GradeState::Graded)], "lab 2B").0
        };
        assert_eq!(table("Team"), "Student,ID,Section,Lab 2B (8)\n\"Lee, Amy\",1234,B,6\n");
        assert!(table("Section").starts_with("Student,ID,Team,Section,Lab 2B (8)\n"));
    }

    /// Regression test: Canvas took rows of different lengths for a table separated by semicolons.
    #[test]
    fn a_new_column_is_in_every_row() {
        let canvas = roster(&[
            "Student|ID|SIS Login ID|Section|Essay (7)",
            "||||Manual Posting",
            "    Points Possible||||10",
            "Lee, Amy|1234|alee|B|9",
            "Lee, Bo|1235|blee|B|",
        ]);
        let members = [member("leeamy_1234_777_a.zip", 6.0, GradeState::Graded)];
        let (table, _) = gradebook(canvas, members, "lab 2C");
        assert_eq!(
            table,
            "Student,ID,SIS Login ID,Section,Essay (7),lab 2C\n\
             ,,,,Manual Posting,\n    Points Possible,,,,10,8\n\
             \"Lee, Amy\",1234,alee,B,9,6\n\"Lee, Bo\",1235,blee,B,,\n"
        );
    }

    #[test]
    fn the_last_submission_with_code_counts() {
        let cell = |members: [Member; 2]| {
            let mut last = moodle();
            last.options.counts = Some(Rule::Last);
            let (table, _) = gradebook(last, members, "lab 2B");
            let row = table.lines().find(|line| line.starts_with("Participant 12346,")).unwrap().to_owned();
            row.split(',').nth(4).unwrap().to_owned()
        };
        let graded = |name: &str, points| member(name, points, GradeState::Graded);
        assert_eq!(cell([graded("alee-10.zip", 1.0), graded("alee-9.zip", 8.0)]), "1");
        let mut essay = member("alee-11.pdf", 0.0, GradeState::Unread("no code".into()));
        essay.results.as_mut().unwrap().without_code = true;
        assert_eq!(cell([graded("alee-10.zip", 1.0), essay]), "1");
        // The RAR archive may contain code.
        assert_eq!(
            cell([graded("alee-10.zip", 1.0), member("alee-11.rar", 0.0, GradeState::Unread("RAR".into()))]),
            ""
        );
        let attempt =
            |title: &str, time: &str, points| graded(&format!("{title}_alee_attempt_{time}_raft.rs"), points);
        let members =
            [attempt("Lab", "2026-12-02-10-11-12", 3.0), attempt("Lab", "2026-11-30-10-11-12", 8.0)];
        assert_eq!(cell(members), "3");
    }
}
