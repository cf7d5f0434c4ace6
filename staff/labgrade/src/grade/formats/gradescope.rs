//! The format of Gradescope, `results.json`:
//! <https://gradescope-autograders.readthedocs.io/en/latest/specs/>.
//!
//! Gradescope shows each test to students according to its `visibility`: `visible`, `after_due_date`,
//! `after_published` or `hidden`. So this format leaves nothing out. Gradescope hides the total score while
//! any test is hidden, and our summary does the same. We always give the total score, because Gradescope
//! would otherwise add up the scores of the tests even if grading did not finish.
//!
//! Gradescope shows a test without a status as failed if its score is below its maximum. So a test that was
//! not judged has neither status nor score.

use serde_json::{Value, json};

use super::super::policy::Visibility;
use super::super::results::{GradedTest, Results, State, Status};
use super::json::pretty;

/// Replaces the points if some tests are hidden. Students could otherwise compute the points of the hidden
/// tests from the sum.
const NOT_YET: &str = "Some tests are not shown, and so neither are the points";

pub(super) fn render(results: &Results) -> String {
    let unfinished = results.state == State::Unfinished;
    let all_visible = results.tests.iter().all(|test| test.visibility == Visibility::Visible);
    let tests: Vec<Value> =
        results.tests.iter().enumerate().map(|(place, test)| test_of(test, place + 1, unfinished)).collect();
    let mut value = json!({
        "score": results.final_points(),
        "execution_time": results.seconds.ceil(),
        "output": if all_visible { results.summary() } else { results.summary_with(NOT_YET) },
        "output_format": "text",
        "test_output_format": "text",
        "test_name_format": "text",
        "visibility": "visible",
        // Standard output comes from the grader itself and may name hidden tests.
        "stdout_visibility": "hidden",
        "tests": tests,
    });
    if !results.staff_notes.is_empty() {
        value["extra_data"] = json!({ "staff_notes": results.staff_notes });
    }
    pretty(&value)
}

fn test_of(test: &GradedTest, number: usize, unfinished: bool) -> Value {
    let mut value = json!({
        "name": test.short_name(),
        "number": number.to_string(),
        "output": test.text(),
        "tags": [test.lab.name()],
        "visibility": test.visibility,
    });
    let status = match test.status {
        Status::Passed => "passed",
        Status::Failed => "failed",
        Status::NotRun | Status::NotJudged => return value,
    };
    value["status"] = json!(status);
    value["score"] = json!(if unfinished { 0.0 } else { test.points });
    value["max_score"] = json!(test.points_max);
    value
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::super::super::results::tests::example;
    use super::*;

    /// The documented keys. Unknown ones and values of other types are errors.
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    #[allow(dead_code)]
    struct Document {
        score: f64,
        execution_time: f64,
        output: String,
        output_format: TextFormat,
        test_output_format: TextFormat,
        test_name_format: TextFormat,
        visibility: Visibility,
        stdout_visibility: Visibility,
        extra_data: Option<Value>,
        tests: Vec<Test>,
    }

    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    #[allow(dead_code)]
    struct Test {
        score: Option<f64>,
        max_score: Option<f64>,
        status: Option<Passed>,
        name: String,
        number: String,
        output: String,
        tags: Vec<String>,
        visibility: Visibility,
    }

    #[derive(Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum TextFormat {
        Text,
        Html,
        SimpleFormat,
        Md,
        Ansi,
    }

    #[derive(Deserialize)]
    #[serde(rename_all = "lowercase")]
    enum Passed {
        Passed,
        Failed,
    }

    fn check(value: &Value) {
        let document: Document = serde_json::from_value(value.clone()).unwrap();
        for test in document.tests {
            match (test.status, test.score, test.max_score) {
                (Some(_), Some(score), Some(max)) => assert!((0.0..=max).contains(&score)),
                (None, None, None) => {}
                _ => panic!("a test has all three keys or none: {value}"),
            }
        }
    }

    #[test]
    fn the_format_is_as_documented() {
        let value: Value = serde_json::from_str(&render(&example())).unwrap();
        check(&value);
        assert_eq!(value["score"], 2.0);
        let of = |place: usize, key: &str| value["tests"][place][key].clone();
        assert_eq!((of(0, "status"), of(1, "status")), (json!("passed"), json!("failed")));
        assert_eq!((of(2, "status"), of(3, "visibility")), (Value::Null, json!("hidden")));
        let said = value["output"].as_str().unwrap();
        assert!(said.contains("not shown") && !said.contains(" of 8 points"), "one test is hidden: {said}");
        let mut visible = example();
        visible.tests.pop();
        assert!(render(&visible).contains("2 of 6 points so far"));
        assert!(of(1, "output").as_str().unwrap().starts_with("29 of 30 runs passed; seed 17"));
    }

    #[test]
    fn a_killed_grader_leaves_a_zero() {
        let mut results = example();
        results.state = State::Unfinished;
        let value: Value = serde_json::from_str(&render(&results)).unwrap();
        check(&value);
        assert_eq!((&value["score"], &value["tests"][0]["score"]), (&json!(0.0), &json!(0.0)));
        assert!(value["output"].as_str().unwrap().contains("did not finish"));
        check(&serde_json::from_str(&render(&Results::unfinished("a", "b"))).unwrap());
    }
}
