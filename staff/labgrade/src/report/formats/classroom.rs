//! The format of GitHub Classroom: the variable `<NAME>_RESULTS` of a step, which
//! `autograding-grading-reporter` reads in Base64.
//!
//! The service itself ended on 28 August 2026 (<https://github.com/orgs/community/discussions/205975>). The
//! reporter is a step of GitHub Actions and works without it.
//!
//! The reporter adds up the scores of the tests and divides by `max_score`. Each test and the whole result
//! have one of the states `pass`, `fail` and `error`. We use `error` if there is no verdict.

use serde_json::{Value, json};

use super::json::pretty;
use crate::report::view::{ReportRow, StudentView};
use crate::runs::results::{GradeState, TestStatus};

pub(super) fn render(view: &StudentView) -> String {
    let status = match view.state {
        GradeState::Unfinished | GradeState::Unread(_) | GradeState::Incomplete => "error",
        GradeState::Refused(_) => "fail",
        GradeState::Graded if view.is_flawless() => "pass",
        GradeState::Graded => "fail",
    };
    let unfinished = view.state == GradeState::Unfinished;
    let mut tests: Vec<Value> = view.rows.iter().map(|test| test_of(test, unfinished)).collect();
    // The reporter adds in floating point. The last row absorbs its error, so that full marks are not 99.99999.
    if let Some((last, others)) = view.rows.split_last().filter(|_| !unfinished) {
        let before: f64 = others.iter().map(|row| row.points).sum();
        if before + last.points != view.sum.points {
            tests[others.len()]["score"] = json!(view.sum.points - before);
        }
    }
    if tests.is_empty() || status != "pass" || view.has_remarks() {
        // The reporter shows only tests, and divides by their number, so the summary of the whole result must
        // be a test too.
        let message = view.summary();
        tests.insert(
            0,
            json!({
                "name": "submission", "status": status, "message": message, "line_no": 0, "score": 0.0,
                "execution_time": "0s",
            }),
        );
    }
    let mut value =
        json!({ "version": 1, "status": status, "max_score": view.sum.points_max, "tests": tests });
    // A plain pass has no summary, which would name the release. The reporter ignores this field.
    if let Some(release) = &view.release {
        value["release"] = json!(release);
    }
    pretty(&value)
}

fn test_of(test: &ReportRow, unfinished: bool) -> Value {
    let status = match test.status {
        TestStatus::Passed => "pass",
        TestStatus::Failed => "fail",
        TestStatus::NotRun | TestStatus::NotJudged => "error",
    };
    json!({
        "name": test.name,
        "status": status,
        "message": test.text(),
        // This would be a line in the test's code, which belongs to the course.
        "line_no": 0,
        "score": if unfinished { 0.0 } else { test.points },
        "execution_time": format!("{:.1}s", test.cpu_s),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::Results;
    use crate::runs::results::tests::example;

    fn parsed(results: &Results) -> Value {
        serde_json::from_str(&render(&StudentView::of(results))).unwrap()
    }

    #[test]
    fn the_format_is_the_reporters() {
        let value = parsed(&example());
        let tests = value["tests"].as_array().unwrap();
        let score: f64 = tests.iter().map(|test| test["score"].as_f64().unwrap()).sum();
        assert_eq!((score, value["max_score"].as_f64(), &value["status"]), (2.0, Some(8.0), &json!("error")));
        let statuses: Vec<_> = tests.iter().map(|test| test["status"].as_str().unwrap()).collect();
        assert_eq!(statuses, ["error", "pass", "fail", "error", "fail"]);
        assert!(tests.iter().all(|test| test["name"].is_string() && test["message"].is_string()));
        assert!(tests.iter().all(|test| test["line_no"].is_number()));
        assert!(tests[0]["message"].as_str().unwrap().contains("raft/Cargo.toml was ignored"));
    }

    #[test]
    fn the_reporters_sum_of_rounded_scores_is_exact() {
        for count in 1..60 {
            let mut results = Results { state: GradeState::Graded, ..example() };
            let mut test = results.tests[0].clone();
            (test.points, test.points_max) = (40.0 / count as f64, 40.0 / count as f64);
            results.tests = vec![test; count];
            let value = parsed(&results);
            let scores =
                value["tests"].as_array().unwrap().iter().map(|test| test["score"].as_f64().unwrap());
            assert_eq!((scores.sum::<f64>(), &value["status"]), (40.0, &json!("pass")), "{count} tests");
        }
    }

    #[test]
    fn a_plain_pass_names_the_release() {
        let mut results = Results::unfinished("a", "b");
        results.state = GradeState::Graded;
        results.release = Some("2001.1".to_owned());
        results.tests = vec![example().tests.remove(0)];
        let value = parsed(&results);
        assert_eq!((&value["status"], &value["release"]), (&json!("pass"), &json!("2001.1")));
    }

    #[test]
    fn a_result_without_tests_gets_one() {
        let mut results = Results::unfinished("a", "b");
        let status = |results: &Results| -> (Value, Value) {
            let value = parsed(results);
            (value["status"].clone(), value["tests"][0]["status"].clone())
        };
        assert_eq!(status(&results), (json!("error"), json!("error")));
        results.state = GradeState::Refused("no".into());
        assert_eq!(status(&results), (json!("fail"), json!("fail")));
    }
}
