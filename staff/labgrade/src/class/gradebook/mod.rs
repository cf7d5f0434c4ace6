//! The gradebook: a [`Class`] joins submissions, roster and deadlines, and gives the grades and the staff's tables.

mod account;
mod adjustment_warnings;
pub(crate) mod adjustments;
mod by_student;
#[cfg(test)]
mod export_tests;
#[cfg(test)]
mod exports;
mod hand_back;
pub(crate) mod import_warnings;
mod member;
mod normalize_headline;
mod overview;
#[cfg(test)]
mod page_tests;
pub(crate) mod questions;
mod similar_failures;
#[cfg(test)]
mod sum_properties;
pub(crate) mod warnings;

use std::collections::BTreeMap;
use std::io;

use crate::class::deadlines::late::Deadline;
use crate::class::deadlines::roster_times;
use crate::class::roster::matching::{Matching, Named};
use crate::class::roster::{Roster, matches, teams};
use by_student::{ByStudent, Gradebook};
pub(crate) use member::Member;

#[derive(Default)]
pub(crate) struct Class {
    pub(crate) members: Vec<Member>,
    roster: Option<Roster>,
    deadline: Option<Deadline>,
    /// Warnings about the roster's columns, teams and extensions.
    doubts: Vec<String>,
    /// Questions about guesses that give submissions to students.
    guesses: Vec<String>,
    /// Warnings about rows of the adjustments.
    doubtful_rows: Vec<String>,
    /// Weaker matches, which are not used.
    proposals: Vec<String>,
    /// How the roster's columns with students, times and extensions were read.
    columns: BTreeMap<usize, String>,
    by_name: matches::ByName,
    /// A line for each file or folder that this command does not renew.
    pub(crate) stale: Vec<String>,
    /// Whether an earlier gradebook stays, because no grade has changed and there is no roster to renew it.
    pub(crate) keeps_gradebook: bool,
}

impl Class {
    /// Finds the students, the time and the deadline of each submission. Returns an error if the roster has a
    /// time, an extension or a maximum that cannot be read.
    pub(crate) fn new(
        mut members: Vec<Member>,
        roster: Option<Roster>,
        deadline: Option<Deadline>,
    ) -> io::Result<Class> {
        members.iter_mut().for_each(|member| member.deadline = deadline);
        let Some(roster) = roster else {
            return Ok(Class { members, deadline, ..Class::default() });
        };
        let named =
            Vec::from_iter(members.iter().map(|member| Named { name: &member.name, entry: &member.entry }));
        let Matching {
            senders,
            mut columns,
            excluded,
            proposals,
            by_name,
            warnings: mut doubts,
            questions: mut guesses,
        } = Matching::of(&roster, &named)?;
        for (place, (member, sender)) in members.iter_mut().zip(senders).enumerate() {
            (member.senders, member.found_by) = sender;
            member.is_excluded = excluded.contains(&place);
        }
        let mut students = Vec::from_iter(members.iter().map(|member| member.senders.clone()));
        let teams::Doubts { warnings, question } = teams::share(&roster, &mut students);
        doubts.extend(warnings);
        guesses.extend(question);
        let graded = students.iter().flatten().copied().collect();
        let reader = roster_times::TimeReader { roster: &roster, deadline: deadline.as_ref(), graded };
        let latest = |times: &roster_times::Times, students: &[usize]| {
            students.iter().filter_map(|student| times.get(student)).max().copied()
        };
        let extensions = reader.extensions()?;
        let described = extensions.iter().map(|(at, ends)| (*at, reader.describe(*at, "extensions", ends)));
        columns.extend(described);
        let extensions = roster_times::latest_of(extensions);
        doubts.extend(roster_times::without_effect(&roster, deadline, &extensions));
        for (member, students) in members.iter_mut().zip(students) {
            member.deadline = deadline.map(|deadline| deadline.extended(latest(&extensions, &students)));
            member.has_hours = students.iter().any(|student| reader.has_hours(*student));
            member.students = students;
        }
        let deadline_of = |student| members.iter().find(|it| it.students.contains(&student))?.deadline;
        let times = reader.handed_in(deadline_of)?;
        for member in &mut members {
            member.listed = latest(&times, &member.senders).or(latest(&times, &member.students));
        }
        columns.extend(roster.times.map(|at| (at, reader.describe(at, "times of submissions", &times))));
        let roster = Some(roster);
        let mut class = Class {
            members,
            roster,
            deadline,
            doubts,
            guesses,
            proposals,
            columns,
            by_name,
            ..Class::default()
        };
        if let Some(assignment) = class.assignment().map(str::to_owned) {
            class.find_scale(&assignment)?;
        }
        Ok(class)
    }

    /// Gives each submission the grade for full marks in this assignment, if grades are scaled.
    pub(crate) fn find_scale(&mut self, assignment: &str) -> io::Result<()> {
        let Some(roster) = &self.roster else { return Ok(()) };
        let scale = roster.scale(assignment)?;
        self.members.iter_mut().for_each(|member| member.scale = scale);
        Ok(())
    }

    /// Scales the grades of a class that has no roster.
    pub(crate) fn scale_without_roster(&mut self, scale: Option<f64>) {
        if self.roster.is_none() {
            self.members.iter_mut().for_each(|member| member.scale = scale);
        }
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.members.iter().all(Member::is_judged)
    }

    fn by_student(&self) -> Option<ByStudent<'_>> {
        self.roster.as_ref().map(|roster| ByStudent::of(roster, &self.members))
    }

    /// The title of the assignment, if any submission has results.
    pub(crate) fn assignment(&self) -> Option<&str> {
        self.members.iter().flat_map(|it| &it.results).map(|it| it.assignment.as_str()).next()
    }

    /// The roster with grades. `None` without a roster or without any results.
    pub(crate) fn gradebook(&self) -> io::Result<Option<Gradebook>> {
        let both = self.by_student().zip(self.assignment());
        both.map(|(students, assignment)| students.gradebook(assignment)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;
    use crate::runs::results::{GradeState, Results, TestStatus};

    /// A class without a deadline.
    pub(super) fn class(members: impl Into<Vec<Member>>, roster: Option<Roster>) -> Class {
        Class::new(members.into(), roster, None).unwrap()
    }

    pub(super) fn member(name: &str, change: impl FnOnce(&mut Results)) -> Member {
        let mut results = example();
        change(&mut results);
        Member::new(name, Some(results))
    }

    /// A submission that fails all four tests, with causes that begin with `cause`.
    pub(super) fn failing(name: &str, cause: &str, seed: u64) -> Member {
        member(name, |results| {
            results.state = GradeState::Graded;
            for (place, test) in results.tests.iter_mut().enumerate() {
                test.status = TestStatus::Failed;
                test.known = 30;
                test.headline = format!("{cause} {place} at index {seed}");
                test.seed = Some(seed);
            }
        })
    }
}
