//! [`Member`]: one submission of a class, with its results, its students and its time.

use jiff::tz::Offset;

use super::adjustments::AdjustmentRow;
use crate::class::deadlines::late::{Deadline, Lateness};
use crate::class::roster::entry::ExportEntry;
use crate::record::sum::{Sum, TermKind};
use crate::runs::results::{GradeState, GradebookTerms, LateWork, Results};
use crate::support::moment::Moment;
use crate::support::text::first_line;

/// A submission.
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) entry: ExportEntry,
    pub(crate) results: Option<Results>,
    /// The students who get its points, as indices into the roster.
    pub(super) students: Vec<usize>,
    /// Those of them who were found by its name, and the columns or the file that found them.
    pub(super) senders: Vec<usize>,
    pub(super) found_by: String,
    /// Whether the staff have excluded this submission, or it is that of Canvas's Test Student.
    pub(super) is_excluded: bool,
    /// The time of the submission according to the roster.
    pub(super) listed: Option<Moment>,
    /// The deadline for this submission, with the longest extension of its students.
    pub(super) deadline: Option<Deadline>,
    /// Whether one of its students has an extension in hours or minutes.
    pub(super) has_hours: bool,
    /// Whether the deduction for one of its commits depends on a time zone that the policy does not name.
    pub(super) commit_needs_zone: bool,
    /// The time of a clone's last commit, which `batch` knows before there are results.
    pub(crate) committed: Option<Moment>,
    /// Whether `merge` has no final results of it. It may be a clone, whose time comes with them.
    pub(crate) awaits_results: bool,
    /// Whether the stored deduction for late work counts, because the roster that gave it is not known.
    pub(crate) keeps_deduction: bool,
    pub(super) adjustments: Vec<AdjustmentRow>,
    /// The grade for full marks, if grades are scaled.
    pub(super) scale: Option<f64>,
}

impl Member {
    pub(crate) fn new(name: &str, results: Option<Results>) -> Member {
        let entry = ExportEntry::of(name, false);
        Member {
            name: name.to_owned(),
            entry,
            results,
            students: Vec::new(),
            senders: Vec::new(),
            found_by: String::new(),
            is_excluded: false,
            listed: None,
            deadline: None,
            has_hours: false,
            commit_needs_zone: false,
            committed: None,
            awaits_results: false,
            keeps_deduction: false,
            adjustments: Vec::new(),
            scale: None,
        }
    }

    pub(super) fn state(&self) -> &'static str {
        match self.results.as_ref().map(|results| &results.state) {
            None => "missing",
            Some(GradeState::Unfinished | GradeState::Unread(_)) => "unfinished",
            Some(GradeState::Refused(_)) => "refused",
            Some(GradeState::Graded) => "graded",
            Some(GradeState::Incomplete) => "incomplete",
        }
    }

    /// Whether the points of the submission are final.
    pub(crate) fn is_judged(&self) -> bool {
        matches!(self.state(), "graded" | "refused")
    }

    /// Whether the submission contains Rust code. True if that is not known.
    pub(super) fn has_code(&self) -> bool {
        self.results.as_ref().is_none_or(|results| !results.without_code)
    }

    /// Whether no test ran, because the submission was refused or does not compile.
    pub(super) fn never_ran(&self) -> bool {
        let tests = self.results.iter().flat_map(|results| &results.tests);
        self.is_judged() && tests.clone().all(|test| test.known == 0)
    }

    /// The reason if the submission has no points at all.
    pub(super) fn reason(&self) -> Option<&str> {
        match self.results.as_ref().map(|it| &it.state) {
            Some(GradeState::Refused(why) | GradeState::Unread(why)) => Some(first_line(why)),
            _ => None,
        }
    }

    /// The points of the tests, after the deductions for broken rules.
    pub(crate) fn points(&self) -> f64 {
        self.results.as_ref().map_or(0.0, Results::final_points)
    }

    pub(crate) fn points_max(&self) -> f64 {
        self.results.as_ref().map_or(0.0, Results::points_max)
    }

    /// The deadline against which the commits of a clone count. `None` if the course system or the roster gives
    /// the time of the submission, because students set the times of their commits themselves.
    pub(crate) fn deadline_for_commits(&self) -> Option<Deadline> {
        self.deadline.filter(|_| self.entry.handed_in.is_none() && self.listed.is_none())
    }

    /// The time in the name of the entry, or else that in the roster, or else that of the graded commit. Its offset is
    /// that of the course's clocks, or 0 without a deadline.
    pub(super) fn handed_in(&self) -> Option<Moment> {
        self.time_of(self.results.as_ref())
    }

    fn time_of(&self, results: Option<&Results>) -> Option<Moment> {
        let without_zone = |time| Moment::new(time, Offset::UTC);
        let in_name = |time| self.deadline.map_or(without_zone(time), |deadline| deadline.handed_in_at(time));
        self.entry.handed_in.map(in_name).or(self.listed).or_else(|| {
            let committed: Moment = results?.committed.as_ref()?.parse().ok()?;
            Some(self.deadline.map_or(without_zone(committed.local()), |deadline| deadline.local(committed)))
        })
    }

    pub(crate) fn lateness(&self) -> Lateness {
        match self.deadline.zip(self.handed_in()) {
            Some((deadline, handed_in)) => deadline.lateness(handed_in),
            None if self.entry.is_late => Lateness::Late,
            None => Lateness::Unknown,
        }
    }

    /// Whether it is late by a known time, or is a clone whose last commit is.
    pub(super) fn is_known_to_be_late(&self) -> bool {
        let last_commit = self.deadline_for_commits().zip(self.committed);
        matches!(self.lateness(), Lateness::Days(_))
            || last_commit.is_some_and(|(deadline, time)| deadline.days_late(time) > 0)
    }

    /// The deduction for late work, if `results` are those that count.
    fn late_work(&self, results: &Results) -> Option<LateWork> {
        if let Some(stored) = results.gradebook.as_ref().filter(|_| self.keeps_deduction) {
            return stored.late.clone();
        }
        self.deadline?.late_work(self.time_of(Some(results))?, results.points_max())
    }

    pub(super) fn gradebook_terms(&self, results: &Results) -> GradebookTerms {
        GradebookTerms { late: self.late_work(results), scale: self.scale, own_grades: Vec::new() }
    }

    /// The reason for the deduction, if the submission loses points for being late.
    pub(super) fn deduction(&self) -> Option<String> {
        let late = self.late_work(self.results.as_ref()?)?;
        (self.sum(None).points_of(TermKind::Lateness) < 0.0).then_some(late.reason)
    }

    /// The grade of one of its students, or that which all of them share.
    pub(super) fn sum(&self, student: Option<usize>) -> Sum {
        let Some(results) = &self.results else { return Sum::of(&Results::default()) };
        self.sum_with(results, student)
    }

    pub(super) fn sum_with(&self, results: &Results, student: Option<usize>) -> Sum {
        let adjustments = Vec::from_iter(self.adjustments_of(student).map(|row| row.adjustment.clone()));
        Sum::new(results, &self.gradebook_terms(results), &adjustments)
    }
}
