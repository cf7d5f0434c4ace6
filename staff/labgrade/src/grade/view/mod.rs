//! [`StudentView`]: a grade as its student may see it. Every format but the staff's `grade.json` is written from it.
//!
//! The view is built from what may be shown, and never by removing things from a copy of the [`Results`]. So a new field
//! of the results reaches no student until it is added here. Tests that are not shown become a sum of numbers, and a run
//! with a secret seed becomes a [`SecretFailure`](failure::SecretFailure), which has no field for a seed or a message.

mod failure;
mod row;
mod shown_tests;
#[cfg(test)]
mod tests;

use lab::grading::scoring::Scoring;

use super::policy::Visibility;
use super::results::{Results, State, Status, number, total};
use super::text::{printable, shortened};
use crate::labs::Lab;
pub(super) use row::Row;
pub(super) use shown_tests::Page;
use shown_tests::ShownTests;

/// The length in bytes to which the summary may be cut. It has the points and the compiler's first errors.
const SUMMARY_MIN: usize = 2000;

pub(super) struct StudentView {
    pub(super) assignment: String,
    pub(super) release: Option<String>,
    pub(super) state: State,
    /// The points that count, with the staff's adjustments. None count until grading is complete.
    pub(super) points: f64,
    pub(super) points_max: f64,
    /// Whether the policy can lead to fractions of a point.
    pub(super) has_fractions: bool,
    /// In the order in which they are graded.
    pub(super) labs: Vec<Lab>,
    /// Their points add up to those of a complete grade.
    pub(super) rows: Vec<Row>,
    /// What the student should know beside the points.
    pub(super) remarks: Vec<String>,
    pub(super) pages: Vec<Page>,
    /// Real time, in seconds.
    pub(super) seconds: f64,
    not_judged: usize,
    /// In bytes.
    summary_max: usize,
}

impl StudentView {
    pub(super) fn of(results: &Results) -> StudentView {
        StudentView::up_to(Visibility::Visible, results)
    }

    /// The view for a host that keeps each row back until its [visibility](Row::visibility) allows it.
    pub(super) fn with_later_tests(results: &Results) -> StudentView {
        StudentView::up_to(Visibility::AfterPublished, results)
    }

    fn up_to(latest: Visibility, results: &Results) -> StudentView {
        let (shown, kept): (Vec<_>, Vec<_>) = results.tests.iter().partition(|it| it.visibility <= latest);
        let shown = ShownTests::new(results, shown);
        let adjustments = Vec::from_iter(results.adjustments.iter().filter(|_| results.is_final()));
        let earned = results.final_points();
        let points = total(adjustments.iter().map(|it| it.points).chain([earned])).max(0.0);
        let mut remarks = Vec::from_iter(adjustments.iter().map(|it| {
            let sign = if it.points > 0.0 { "+" } else { "" };
            format!("Adjustment by the staff, {sign}{} points: {}", number(it.points), printable(&it.reason))
        }));
        let adjusted =
            (!remarks.is_empty()).then(|| Row::of_adjustments(points - earned, remarks.join("; ")));

        let mut rows = shown.rows_of_causes();
        let causes = rows.iter().filter(|row| row.visibility == Visibility::Visible);
        remarks.extend(causes.map(|row| format!("{}: {}", row.name, row.line())));
        remarks.extend(results.notes.iter().map(|note| printable_lines(note)).chain(shown.remarks()));
        rows.extend(shown.rows_of_tests());
        rows.extend(results.labs().into_iter().filter_map(|lab| Row::of_sum(results, lab, &kept)));
        rows.extend(adjusted);

        let mut state = results.state.clone();
        if let State::Refused(why) | State::Unread(why) = &mut state {
            *why = printable_lines(why);
        }
        StudentView {
            assignment: results.assignment.clone(),
            release: results.release.clone(),
            state,
            points,
            points_max: results.points_max(),
            has_fractions: results.scoring == Scoring::ByRule
                || results.tests.iter().any(|test| test.points_max.fract() != 0.0),
            labs: results.labs(),
            rows,
            remarks,
            pages: shown.pages(),
            seconds: results.seconds,
            not_judged: results.tests.iter().filter(|test| test.status == Status::NotJudged).count(),
            summary_max: usize::MAX,
        }
    }

    /// Cuts each text to `max` bytes. The commands that repeat the failures stay whole.
    pub(super) fn shorten(&mut self, max: usize) {
        self.summary_max = (8 * max).max(SUMMARY_MIN);
        self.rows.iter_mut().for_each(|row| row.text_max = max);
    }

    /// A summary in one paragraph.
    pub(super) fn summary(&self) -> String {
        self.summary_with(&format!("{} of {} points", number(self.points), number(self.points_max)))
    }

    /// The summary with another text in place of the points.
    pub(super) fn summary_with(&self, points: &str) -> String {
        const REMEDY: &str = "Hand in again, or tell the staff.";
        let not_judged =
            if self.not_judged == 1 { "1 test".into() } else { format!("{} tests", self.not_judged) };
        let first = match &self.state {
            State::Unfinished => {
                format!("The grader did not finish, so this result does not count. {REMEDY}")
            }
            State::Refused(why) if self.points > 0.0 => format!("{points}. No test ran.\n\n{why}"),
            State::Refused(why) => format!("The submission was not graded.\n\n{why}"),
            State::Unread(why) => {
                format!("The submission could not be read. You do not get a zero for that. {REMEDY}\n\n{why}")
            }
            State::Graded => points.to_owned(),
            State::Incomplete => {
                format!(
                    "{points} so far. {not_judged} could not be judged, so this is not your grade. {REMEDY}"
                )
            }
        };
        shortened(&[vec![first], self.remarks_and_release()].concat().join("\n"), self.summary_max, row::CUT)
    }

    /// The lines below the points.
    pub(super) fn remarks_and_release(&self) -> Vec<String> {
        let release = self.release.iter().map(|name| format!("Tests: release {name} of the Raft labs"));
        self.remarks.iter().cloned().chain(release).collect()
    }
}

/// The text without control characters. It may contain the names of a student's files.
fn printable_lines(text: &str) -> String {
    Vec::from_iter(text.replace('\t', "    ").lines().map(printable)).join("\n")
}
