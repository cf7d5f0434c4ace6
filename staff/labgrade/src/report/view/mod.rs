//! [`StudentView`]: a grade as its student may see it. Every format but the staff's `grade.json` is written from it.
//!
//! The view is built from what may be shown, and never by removing things from a copy of the [`Results`]. So
//! a new field of the results reaches no student until it is added here. Tests that are not shown become a
//! sum of numbers, and a run with a secret seed becomes a [`SecretFailure`](failure::SecretFailure), which
//! has no field for a seed or a message.

mod costs;
mod failure;
mod row;
mod shown_tests;
#[cfg(test)]
mod tests;

use lab_core::course::labs::Lab;
use lab_core::grading::rounding::{apportioned, rounded, total};
use lab_core::grading::scoring::Scoring;

use crate::intake::policy::Visibility;
use crate::record::sum::{Sum, Term, TermKind};
use crate::runs::results::{GradeState, Results, TestStatus};
use crate::support::text::{printable, printable_lines, shortened};
pub(crate) use row::{ReportRow, Subject};
use shown_tests::ShownTests;
pub(crate) use shown_tests::TimelinePage;

/// The first line of a result that is not final, on a host that requires a score.
pub(super) const PLACEHOLDER: &str =
    "The score of 0 is not a grade. It is there only because this site requires a number.";

/// The length in bytes to which the summary may be cut. It has the points and the compiler's first errors.
const SUMMARY_MIN: usize = 2000;

pub(crate) struct StudentView {
    pub(crate) assignment: String,
    pub(crate) release: Option<String>,
    pub(crate) state: GradeState,
    pub(crate) sum: Sum,
    /// Whether the policy can lead to fractions of a point.
    pub(crate) has_fractions: bool,
    /// In the order in which they are graded, each with its part of the sum. The terms that belong to no lab count
    /// for the first one, except the scale.
    pub(crate) labs: Vec<(Lab, f64)>,
    /// Their points add up to the sum of a complete grade, and their maxima to its maximum.
    pub(crate) rows: Vec<ReportRow>,
    /// A line for each team member whose grade is not the sum.
    own_grades: Vec<String>,
    /// A line for each row of a cause, with the visibility of that row.
    causes: Vec<(Visibility, String)>,
    /// The reason for each cap that a visible test keeps in place.
    caps: Vec<String>,
    /// What the student should know beside the points.
    remarks: Vec<String>,
    /// The last paragraph of the summary. It is never cut, because it ends with a command.
    counterexample: Option<String>,
    pub(crate) pages: Vec<TimelinePage>,
    /// Real time, in seconds.
    pub(crate) seconds: f64,
    not_judged: usize,
    /// In bytes.
    summary_max: usize,
}

impl StudentView {
    pub(crate) fn of(results: &Results) -> StudentView {
        StudentView::up_to(Visibility::Visible, results)
    }

    /// The view for a host that keeps each row back until its [visibility](ReportRow::visibility) allows it.
    pub(crate) fn with_later_tests(results: &Results) -> StudentView {
        StudentView::up_to(Visibility::AfterPublished, results)
    }

    fn up_to(latest: Visibility, results: &Results) -> StudentView {
        let (sum, shown) = (Sum::of(results), ShownTests::new(results, latest));
        let kept = Vec::from_iter(results.tests.iter().filter(|test| test.visibility > latest));
        let mut rows = shown.rows_of_causes();
        let causes =
            rows.iter().map(|row| (row.visibility, format!("{}: {}", row.name, row.line()))).collect();
        let remarks = results.notes.iter().map(|note| printable_lines(note)).chain(shown.remarks()).collect();
        rows.extend(shown.rows_of_tests());
        rows.extend(results.labs().into_iter().filter_map(|lab| ReportRow::of_sum(results, lab, &kept)));
        round_tests(&mut rows, results);
        if results.state != GradeState::Unfinished {
            add_terms(&mut rows, &sum, results.points_max());
        }

        let own_grades = results.gradebook.iter().flat_map(|gradebook| &gradebook.own_grades);
        let caps = results.caps.iter().filter(|cap| cap.tests().any(|test| results.is_visible(test)));
        let mut state = results.state.clone();
        if let GradeState::Refused(why) | GradeState::Unread(why) = &mut state {
            *why = printable_lines(why);
        }
        StudentView {
            assignment: results.assignment.clone(),
            release: results.release.clone(),
            state,
            has_fractions: results.scoring == Scoring::ByRule
                || sum.term(TermKind::Scale).is_some()
                || results.tests.iter().any(|test| test.points_max.fract() != 0.0),
            labs: points_of_labs(results, &sum),
            sum,
            rows,
            own_grades: own_grades.map(|line| printable(line)).collect(),
            causes,
            caps: caps.map(|cap| results.explain(cap)).collect(),
            remarks,
            counterexample: shown.counterexample(),
            pages: shown.pages(),
            seconds: results.seconds,
            not_judged: results.tests.iter().filter(|test| test.status == TestStatus::NotJudged).count(),
            summary_max: usize::MAX,
        }
    }

    /// Cuts each text to `max` bytes. The commands that repeat the failures stay whole.
    pub(crate) fn shorten(&mut self, max: usize) {
        self.summary_max = (8 * max).max(SUMMARY_MIN);
        self.rows.iter_mut().for_each(|row| row.text_max = max);
    }

    /// Whether every test has passed without a broken rule.
    pub(crate) fn is_flawless(&self) -> bool {
        self.rows.iter().all(|row| row.subject == Subject::Term || row.status == TestStatus::Passed)
    }

    /// Whether the summary says more than the points of the tests.
    pub(crate) fn has_remarks(&self) -> bool {
        !(self.sum.has_only_tests()
            && self.causes.is_empty()
            && self.remarks.is_empty()
            && self.counterexample.is_none())
    }

    /// The points that count, their terms, the causes of the lost points, the remarks, and the counterexample.
    pub(crate) fn summary(&self) -> String {
        self.summary_with(&self.causes)
    }

    /// The summary for a format that shows the rows of the causes beside it.
    pub(crate) fn summary_without_causes(&self) -> String {
        self.summary_with(&[])
    }

    fn summary_with(&self, causes: &[(Visibility, String)]) -> String {
        let has_points = !matches!(self.state, GradeState::Unfinished | GradeState::Unread(_));
        let has_terms = has_points && !self.sum.has_only_tests();
        let terms = self.sum.terms.iter().filter(|_| has_terms).map(Term::line);
        let causes = causes.iter().map(|(_, line)| line.clone());
        let account = terms.chain(self.own_grades.iter().cloned()).chain(causes);
        self.summary_of(&format!("{} points", self.sum.total_text()), account)
    }

    /// The score for a host that requires one. If the result is not final, the points so far depend on the host's
    /// speed, and the score is 0.
    pub(crate) fn required_score(&self, points: f64) -> f64 {
        if self.state.is_final() { points } else { 0.0 }
    }

    /// A `summary` for such a host, with the meaning of that 0.
    pub(crate) fn explain_score(&self, summary: String) -> String {
        if self.state.is_final() { summary } else { format!("{PLACEHOLDER}\n{summary}") }
    }

    /// The summary with `text` in place of the points, and without anything that depends on tests that are not visible.
    pub(crate) fn summary_without_points(&self, text: &str) -> String {
        let terms = self.sum.terms.iter().filter_map(|term| match term.kind {
            TermKind::Lateness => Some(term.reason.clone()),
            TermKind::Adjustment => Some(term.line()),
            _ => None,
        });
        let causes = self.causes.iter().filter(|(visibility, _)| *visibility == Visibility::Visible);
        self.summary_of(
            text,
            terms.chain(self.caps.iter().cloned()).chain(causes.map(|(_, line)| line.clone())),
        )
    }

    /// `account` has the lines that explain the points.
    fn summary_of(&self, points: &str, account: impl Iterator<Item = String>) -> String {
        const REMEDY: &str = "Hand in again, or tell the staff.";
        const OUR_FAULT: &str = "That is a problem of the grader or its host, and no verdict on your code.";
        let not_judged =
            if self.not_judged == 1 { "1 test".into() } else { format!("{} tests", self.not_judged) };
        let first = match &self.state {
            GradeState::Unfinished => {
                format!("The grader did not finish, so this result does not count. {OUR_FAULT} {REMEDY}")
            }
            GradeState::Refused(_) if self.sum.points > 0.0 => format!("{points}. No test ran."),
            GradeState::Refused(_) => "The submission was refused, and gets no points.".to_owned(),
            GradeState::Unread(_) => {
                format!("The submission could not be read. You do not get a zero for that. {REMEDY}")
            }
            GradeState::Graded => points.to_owned(),
            GradeState::Incomplete => {
                format!(
                    "{points} so far. {not_judged} could not be judged, so this is not your grade. {OUR_FAULT} {REMEDY}"
                )
            }
        };
        let mut lines = vec![first];
        lines.extend(account);
        if let GradeState::Refused(why) | GradeState::Unread(why) = &self.state {
            lines.push(format!("\n{why}"));
        }
        lines.extend(self.remarks.iter().cloned());
        lines.extend(self.release.iter().map(|name| format!("Tests: release {name} of the Raft labs")));
        let summary = shortened(&lines.join("\n"), self.summary_max, row::CUT);
        self.counterexample
            .iter()
            .fold(summary, |summary, counterexample| format!("{summary}\n\n{counterexample}"))
    }
}

/// Rounds the rows of the tests, so that their maxima add up to that of each lab and of the whole. The maxima depend
/// only on the policy, and each test keeps its share of its maximum.
fn round_tests(rows: &mut [ReportRow], results: &Results) {
    let labs = results.labs();
    let of_lab =
        |lab: &Lab| total(results.tests.iter().filter(|test| test.lab == *lab).map(|test| test.points_max));
    let maxima = apportioned(&Vec::from_iter(labs.iter().map(of_lab)), rounded(results.points_max()));
    for (lab, whole) in labs.into_iter().zip(maxima) {
        let is_test = |row: &&mut ReportRow| row.subject == Subject::Test && row.lab == Some(lab);
        let tests = Vec::from_iter(rows.iter_mut().filter(is_test));
        let maxima = apportioned(&Vec::from_iter(tests.iter().map(|test| test.points_max)), whole);
        for (test, max) in tests.into_iter().zip(maxima) {
            let share = if test.points_max > 0.0 { test.points / test.points_max } else { 0.0 };
            (test.points, test.points_max) = (rounded(share * max), max);
        }
    }
}

/// Adds the terms that the `rows` of the tests do not contain. `tests_max` is the maximum before scaling.
fn add_terms(rows: &mut Vec<ReportRow>, sum: &Sum, tests_max: f64) {
    // A term that depends on the points of all tests must not be shown before the last of them.
    let last = rows.iter().map(|row| row.visibility).max().unwrap_or(Visibility::Visible);
    for alike in sum.terms.chunk_by(|one, other| one.kind == other.kind) {
        rows.push(match alike[0].kind {
            TermKind::Tests | TermKind::Rules | TermKind::Rounding => continue,
            TermKind::Adjustment => ReportRow::of_terms(alike, Visibility::Visible),
            TermKind::Cap | TermKind::Lateness | TermKind::Floor => ReportRow::of_terms(alike, last),
            TermKind::Scale => ReportRow {
                points_max: rounded(sum.points_max - rounded(tests_max)),
                ..ReportRow::of_terms(alike, last)
            },
        });
    }
    let points = rounded(sum.points - rows.iter().map(|row| row.points).sum::<f64>());
    if points != 0.0 {
        let reason = "Costs nothing: the rows above are rounded, and this one corrects their sum";
        let term = Term { kind: TermKind::Rounding, points, reason: reason.to_owned() };
        rows.push(ReportRow::of_terms(&[term], last));
    }
}

fn points_of_labs(results: &Results, sum: &Sum) -> Vec<(Lab, f64)> {
    let labs = results.labs();
    let mut points = Vec::from_iter(labs.iter().map(|lab| results.points_of(*lab)));
    if let Some(first) = points.first_mut() {
        *first += sum.before_scale - results.points();
    }
    if sum.term(TermKind::Scale).is_some() {
        points.iter_mut().for_each(|points| *points *= sum.points_max / results.points_max());
    }
    labs.into_iter().zip(apportioned(&points, sum.points)).collect()
}
