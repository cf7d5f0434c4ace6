//! JUnit's XML, with a suite for each lab. `failure` means that a test failed, `error` that it has no
//! verdict, and `skipped` that it has not run yet.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, SerializeError, TestCase, TestCaseStatus, TestSuite};

use crate::report::view::{ReportRow, StudentView};
use crate::runs::results::{GradeState, TestStatus};

pub(super) fn render(view: &StudentView) -> Result<String, SerializeError> {
    let mut report = Report::new(view.assignment.as_str());
    if let GradeState::Unfinished | GradeState::Refused(_) | GradeState::Unread(_) = view.state {
        let mut suite = TestSuite::new("submission");
        let kind = match view.state {
            GradeState::Refused(_) => NonSuccessKind::Failure,
            _ => NonSuccessKind::Error,
        };
        suite.add_test_case(case("accepted", "submission", Some((kind, &view.summary(), "")), 0.0));
        report.add_test_suite(suite);
    }
    for &(lab, _) in &view.labs {
        let mut suite = TestSuite::new(lab.name());
        suite.add_test_cases(view.rows.iter().filter(|test| test.lab == Some(lab)).map(case_of));
        // The format has no place for text about the whole report.
        if report.test_suites.is_empty() {
            suite.set_system_out(view.summary());
        }
        report.add_test_suite(suite);
    }
    report.to_string()
}

fn case_of(test: &ReportRow) -> TestCase {
    let (line, details) = (test.line(), test.details());
    let (name, class) = (test.name.as_str(), test.lab_name());
    let non_success = match test.status {
        TestStatus::Passed => None,
        TestStatus::Failed => Some((NonSuccessKind::Failure, line.as_str(), details.as_str())),
        TestStatus::NotJudged => Some((NonSuccessKind::Error, line.as_str(), "")),
        TestStatus::NotRun => {
            let mut status = TestCaseStatus::skipped();
            status.set_message(line.as_str());
            return TestCase::new(name, status);
        }
    };
    let mut case = case(name, class, non_success, test.cpu_s);
    if !test.warnings.is_empty() {
        case.set_system_out(test.text());
    }
    case
}

fn case(
    name: &str,
    class: &str,
    non_success: Option<(NonSuccessKind, &str, &str)>,
    seconds: f64,
) -> TestCase {
    let status = non_success.map_or_else(TestCaseStatus::success, |(kind, message, text)| {
        let mut status = TestCaseStatus::non_success(kind);
        status.set_message(message).set_description(text);
        status
    });
    let mut case = TestCase::new(name, status);
    case.set_classname(class).set_time(Duration::from_secs_f64(seconds.max(0.0)));
    case
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::Results;
    use crate::runs::results::tests::example;

    fn parsed(results: &Results) -> Report {
        Report::deserialize_from_str(&render(&StudentView::of(results)).unwrap()).unwrap()
    }

    #[test]
    fn junit_readers_accept_the_file() {
        let report = parsed(&example());
        assert_eq!((report.tests, report.failures, report.errors), (4, 2, 1));
        let cases = &report.test_suites[0].test_cases;
        assert_eq!(report.test_suites[0].name.as_str(), "2B");
        assert_eq!(cases[0].name.as_str(), "basic_agree_2B");
        let TestCaseStatus::NonSuccess { kind, message, description, .. } = &cases[1].status else {
            panic!("{cases:?}");
        };
        assert_eq!(*kind, NonSuccessKind::Failure);
        assert!(message.as_ref().unwrap().as_str().contains("`<b>&\"'` at index 2"), "{cases:?}");
        assert!(description.as_ref().unwrap().as_str().contains("</script>]]><b>hostile</b>"), "{cases:?}");
    }

    #[test]
    fn a_missing_verdict_is_an_error() {
        let report = parsed(&Results::unfinished("a", "b"));
        assert_eq!((report.tests, report.errors), (1, 1));
        let refused = Results { state: GradeState::Refused("no".into()), ..Results::unfinished("a", "b") };
        let report = parsed(&refused);
        assert_eq!((report.tests, report.failures), (1, 1));
    }
}
