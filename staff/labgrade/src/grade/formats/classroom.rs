//! The format of GitHub Classroom: the variable `<NAME>_RESULTS` of a step, which
//! `autograding-grading-reporter` reads in Base64.
//!
//! The service itself ended on 28 August 2026 (<https://github.com/orgs/community/discussions/205975>). The
//! reporter is a step of GitHub Actions and works without it.
//!
//! The reporter adds up the scores of the tests and divides by `max_score`. Each test and the whole result
//! have one of the states `pass`, `fail` and `error`. We use `error` if there is no verdict.

use serde_json::{Value, json};

use super::super::results::{GradedTest, Results, State, Status};
use super::super::text::shortened;
use super::json::pretty;

/// The maximum size before the Base64 encoding, in bytes. A variable of a step may have 128 KiB, including
/// its name.
const SIZE_MAX: usize = 94_000;
/// Limits for the length of each test's message. We take the first that makes the result fit.
const MESSAGES_MAX: [usize; 4] = [usize::MAX, 2000, 400, 60];

pub(super) fn render(results: &Results) -> String {
    let mut texts = MESSAGES_MAX.iter().map(|max| pretty(&value(results, *max)));
    let fits = texts.find(|text| text.len() <= SIZE_MAX);
    fits.unwrap_or_else(|| pretty(&value(results, 0)))
}

fn value(results: &Results, message_max: usize) -> Value {
    let status = match results.state {
        State::Unfinished | State::Unread(_) | State::Incomplete => "error",
        State::Refused(_) => "fail",
        State::Graded if results.tests.iter().all(|test| test.status == Status::Passed) => "pass",
        State::Graded => "fail",
    };
    let unfinished = results.state == State::Unfinished;
    let mut tests: Vec<Value> =
        results.tests.iter().map(|test| test_of(test, unfinished, message_max)).collect();
    if tests.is_empty() || status != "pass" || !results.remarks().is_empty() {
        // The reporter shows only tests, and divides by their number, so the summary of the whole result must
        // be a test too.
        let message = shortened(&results.summary(), message_max.max(2000), " [...]");
        tests.insert(
            0,
            json!({ "name": "submission", "status": status, "message": message, "line_no": 0, "score": 0.0, "execution_time": "0s" }),
        );
    }
    let mut value =
        json!({ "version": 1, "status": status, "max_score": results.points_max(), "tests": tests });
    // A plain pass has no summary, which would name the release. The reporter ignores this field.
    if let Some(release) = &results.release {
        value["release"] = json!(release);
    }
    value
}

fn test_of(test: &GradedTest, unfinished: bool, message_max: usize) -> Value {
    let status = match test.status {
        Status::Passed => "pass",
        Status::Failed => "fail",
        Status::NotRun | Status::NotJudged => "error",
    };
    json!({
        "name": test.short_name(),
        "status": status,
        "message": shortened(&test.text(), message_max, " [...]"),
        // This would be a line in the test's code, which belongs to the course.
        "line_no": 0,
        "score": if unfinished { 0.0 } else { test.points },
        "execution_time": format!("{:.1}s", test.cpu_s),
    })
}

#[cfg(test)]
mod tests {
    use super::super::super::results::tests::example;
    use super::*;

    #[test]
    fn the_format_is_the_reporters() {
        let value: Value = serde_json::from_str(&render(&example().for_students())).unwrap();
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
    fn a_plain_pass_names_the_release() {
        let mut results = Results::unfinished("a", "b");
        results.state = State::Graded;
        results.release = Some("2001.1".to_owned());
        results.tests = vec![example().tests.remove(0)];
        let value = value(&results, usize::MAX);
        assert_eq!((&value["status"], &value["release"]), (&json!("pass"), &json!("2001.1")));
    }

    #[test]
    fn a_result_without_tests_gets_one() {
        let mut results = Results::unfinished("a", "b");
        let status = |results: &Results| -> (Value, Value) {
            let value: Value = serde_json::from_str(&render(results)).unwrap();
            (value["status"].clone(), value["tests"][0]["status"].clone())
        };
        assert_eq!(status(&results), (json!("error"), json!("error")));
        results.state = State::Refused("no".into());
        assert_eq!(status(&results), (json!("fail"), json!("fail")));
    }

    #[test]
    fn the_result_fits_into_a_variable() {
        let mut results = example();
        results.notes = vec!["ä".repeat(8 << 10)];
        let mut test = results.tests[1].clone();
        test.report = "ä\n\"".repeat(2 << 10);
        for count in [20, 150] {
            results.tests = vec![test.clone(); count];
            let text = render(&results);
            assert!(text.len() <= SIZE_MAX, "{count}: {}", text.len());
            assert!(text.contains("29 of 30 runs passed"), "{count}");
        }
    }
}
