//! [`Row`]: a line in the table of a student's grade.

use super::super::policy::Visibility;
use super::super::results::{GradedTest, Results, Status, number, total};
use super::super::text::shortened;
use super::failure::Failure;
use crate::labs::Lab;

/// Ends a text that was cut to fit its host.
pub(super) const CUT: &str = " [...]";

/// A test, the sum of a lab's tests that are not shown, a cause, or the staff's adjustments.
pub(in super::super) struct Row {
    pub(in super::super) name: String,
    /// `None` for the adjustments.
    pub(in super::super) lab: Option<Lab>,
    pub(in super::super) visibility: Visibility,
    pub(in super::super) status: Status,
    /// After the deduction for broken rules.
    pub(in super::super) points: f64,
    pub(in super::super) points_max: f64,
    pub(in super::super) cpu_s: f64,
    pub(in super::super) warnings: Vec<String>,
    /// The beginning of its line, in the grader's own words. The failure follows it.
    pub(super) result: String,
    pub(super) failure: Option<Failure>,
    /// The limit for its line and for its details, in bytes.
    pub(super) text_max: usize,
}

impl Row {
    /// A visible row without points.
    pub(super) fn new(name: &str, lab: Option<Lab>, status: Status, result: String) -> Row {
        Row {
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

    pub(super) fn of_adjustments(points: f64, reasons: String) -> Row {
        Row { points, ..Row::new("adjustments", None, Status::Passed, reasons) }
    }

    /// The sum of those `tests` that belong to `lab`, if there are any.
    pub(super) fn of_sum(results: &Results, lab: Lab, tests: &[&GradedTest]) -> Option<Row> {
        let tests = || tests.iter().filter(|test| test.lab == lab);
        let worst_first = [Status::NotRun, Status::NotJudged, Status::Failed, Status::Passed];
        let status = worst_first.into_iter().find(|status| tests().any(|test| test.status == *status))?;
        let (passed, wanted) = tests().fold((0, 0), |sum, test| (sum.0 + test.passed, sum.1 + test.wanted));
        Some(Row {
            visibility: Visibility::Hidden,
            points: tests().map(|test| results.points_left(test)).sum(),
            points_max: tests().map(|test| test.points_max).sum(),
            cpu_s: total(tests().map(|test| test.cpu_s)),
            ..Row::new(
                "tests_that_are_not_shown",
                Some(lab),
                status,
                format!("{passed} of {wanted} runs passed"),
            )
        })
    }

    pub(in super::super) fn lab_name(&self) -> &'static str {
        self.lab.map_or("all", Lab::name)
    }

    /// Its points, such as `0 of 2`. Empty for a cause, whose cost is in the rows of the tests.
    pub(in super::super) fn points_text(&self) -> String {
        match (self.points, self.points_max) {
            (0.0, 0.0) => String::new(),
            (points, 0.0) => number(points),
            (points, max) => format!("{} of {}", number(points), number(max)),
        }
    }

    pub(in super::super) fn line(&self) -> String {
        let result = &self.result;
        let line = match &self.failure {
            Some(Failure::Published { seed, headline, .. }) => format!("{result}; seed {seed}: {headline}"),
            Some(Failure::Secret(failure)) => format!("{result}; a secret seed: {failure}"),
            None => result.clone(),
        };
        shortened(&line, self.text_max, CUT)
    }

    /// The warnings, the report and the command. Empty if there are none.
    pub(in super::super) fn details(&self) -> String {
        let warnings = String::from_iter(self.warnings.iter().map(|it| format!("warning: {it}\n")));
        let (report, command) = match &self.failure {
            Some(Failure::Published { report, command, .. }) => (report.as_str(), Some(command)),
            _ => ("", None),
        };
        let text = shortened(format!("{warnings}\n{report}").trim(), self.text_max, CUT);
        let command = command.map(|it| format!("\nto see it again: {it}")).unwrap_or_default();
        (text + &command).trim().to_owned()
    }

    pub(in super::super) fn text(&self) -> String {
        format!("{}\n\n{}", self.line(), self.details()).trim_end().to_owned()
    }
}
