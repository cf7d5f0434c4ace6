//! [`ReportRow`]: a line in the table of a student's grade.

use lab_core::course::labs::Lab;
use lab_core::grading::rounding::rounded;

use super::failure::ShownFailure;
use crate::intake::policy::Visibility;
use crate::record::sum::{Term, TermKind};
use crate::runs::results::{GradedTest, Results, TestStatus, number, total};
use crate::support::text::shortened;

/// Ends a text that was cut to fit its host.
pub(super) const CUT: &str = " [...]";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subject {
    /// A test, or the sum of a lab's tests that are not shown.
    Test,
    /// A reason why tests have lost points.
    Cause,
    /// A term of the grade that belongs to no test, such as the deduction for late work.
    Term,
}

pub(crate) struct ReportRow {
    pub(crate) subject: Subject,
    pub(crate) name: String,
    /// `None` if it belongs to no single lab.
    pub(crate) lab: Option<Lab>,
    pub(crate) visibility: Visibility,
    /// For hosts that need one in each row, a deduction has failed, and any other term has passed.
    pub(crate) status: TestStatus,
    /// After the deduction for broken rules. The view rounds it, like the maximum.
    pub(crate) points: f64,
    /// Negative in a term that lowers the maximum of the grade.
    pub(crate) points_max: f64,
    pub(crate) cpu_s: f64,
    pub(crate) warnings: Vec<String>,
    /// The beginning of its line, in the grader's own words. The failure follows it.
    pub(super) result: String,
    pub(super) failure: Option<ShownFailure>,
    /// The limit for its line and for its details, in bytes.
    pub(super) text_max: usize,
}

impl ReportRow {
    /// Whether it has passed or failed.
    pub(crate) fn has_verdict(&self) -> bool {
        matches!(self.status, TestStatus::Passed | TestStatus::Failed)
    }

    /// A visible row of a test without points.
    pub(super) fn new(name: &str, lab: Option<Lab>, status: TestStatus, result: String) -> ReportRow {
        ReportRow {
            subject: Subject::Test,
            name: name.to_owned(),
            lab,
            visibility: Visibility::Visible,
            status,
            points: 0.0,
            points_max: 0.0,
            cpu_s: 0.0,
            warnings: Vec::new(),
            result,
            failure: None,
            text_max: usize::MAX,
        }
    }

    pub(super) fn of_cause(
        name: &str,
        lab: Option<Lab>,
        visibility: Visibility,
        result: String,
    ) -> ReportRow {
        ReportRow {
            subject: Subject::Cause,
            visibility,
            ..ReportRow::new(name, lab, TestStatus::Failed, result)
        }
    }

    /// One row for terms of the same kind.
    pub(super) fn of_terms(terms: &[Term], visibility: Visibility) -> ReportRow {
        let (kind, points) = (terms[0].kind, rounded(terms.iter().map(|term| term.points).sum()));
        let is_deduction =
            matches!(kind, TermKind::Cap | TermKind::Lateness | TermKind::Adjustment) && points < 0.0;
        let status = if is_deduction { TestStatus::Failed } else { TestStatus::Passed };
        let reason = |term: &Term| match terms.len() {
            1 => term.reason.clone(),
            _ => format!("{} ({})", term.reason, signed(term.points)),
        };
        let reasons = Vec::from_iter(terms.iter().map(reason)).join("; ");
        ReportRow {
            subject: Subject::Term,
            visibility,
            points,
            ..ReportRow::new(kind.name(), None, status, reasons)
        }
    }

    /// The sum of those `tests` that belong to `lab`, if there are any.
    pub(super) fn of_sum(results: &Results, lab: Lab, tests: &[&GradedTest]) -> Option<ReportRow> {
        let tests = || tests.iter().filter(|test| test.lab == lab);
        let worst_first = [TestStatus::NotRun, TestStatus::NotJudged, TestStatus::Failed, TestStatus::Passed];
        let status = worst_first.into_iter().find(|status| tests().any(|test| test.status == *status))?;
        let (passed, wanted) = tests().fold((0, 0), |sum, test| (sum.0 + test.passed, sum.1 + test.wanted));
        let mut result = format!("{passed} of {wanted} runs passed");
        if tests().any(|test| results.points_left(test) < test.points) {
            result += "; broken rules cost a part of the points";
        }
        Some(ReportRow {
            visibility: Visibility::Hidden,
            points: total(tests().map(|test| results.points_left(test))),
            points_max: total(tests().map(|test| test.points_max)),
            cpu_s: total(tests().map(|test| test.cpu_s)),
            ..ReportRow::new("tests_that_are_not_shown", Some(lab), status, result)
        })
    }

    pub(crate) fn lab_name(&self) -> &'static str {
        self.lab.map_or("all", Lab::name)
    }

    /// Its points, such as `0 of 2`. Empty for a cause, whose cost is in the rows of the tests.
    pub(crate) fn points_text(&self) -> String {
        match (self.points, self.points_max) {
            (points, _) if self.subject == Subject::Term => signed(points),
            (0.0, 0.0) => String::new(),
            (points, 0.0) => number(points),
            (points, max) => format!("{} of {}", number(points), number(max)),
        }
    }

    pub(crate) fn line(&self) -> String {
        let result = &self.result;
        let line = match &self.failure {
            Some(ShownFailure::Published { seed, headline, .. }) => {
                format!("{result}; seed {seed}: {headline}")
            }
            Some(ShownFailure::Secret(failure)) => format!("{result}; a secret seed: {failure}"),
            None => result.clone(),
        };
        shortened(&line, self.text_max, CUT)
    }

    /// The warnings, the report and the command. Empty if there are none.
    pub(crate) fn details(&self) -> String {
        let warnings = String::from_iter(self.warnings.iter().map(|it| format!("warning: {it}\n")));
        let (report, command) = match &self.failure {
            Some(ShownFailure::Published { report, command, .. }) => (report.as_str(), Some(command)),
            _ => ("", None),
        };
        let text = shortened(format!("{warnings}\n{report}").trim(), self.text_max, CUT);
        let command = command.map(|it| format!("\nto see it again: {it}")).unwrap_or_default();
        (text + &command).trim().to_owned()
    }

    pub(crate) fn text(&self) -> String {
        format!("{}\n\n{}", self.line(), self.details()).trim_end().to_owned()
    }
}

fn signed(points: f64) -> String {
    format!("{}{}", if points > 0.0 { "+" } else { "" }, number(points))
}
