//! The format of Gradescope, `results.json`:
//! <https://gradescope-autograders.readthedocs.io/en/latest/specs/>.
//!
//! Gradescope shows each test to students according to its `visibility`: `visible`, `after_due_date`,
//! `after_published` or `hidden`. So this format also has the tests that students see later. Gradescope hides the
//! total score while any test is hidden, and our summary does the same.
//!
//! The format requires a score, and cannot mark it as provisional. So a result that is not final has 0 for the whole,
//! with an explanation, and no score for any test.

use serde_json::{Value, json};

use super::json::pretty;
use crate::intake::policy::Visibility;
use crate::report::view::{ReportRow, StudentView};
use crate::runs::results::TestStatus;

/// Replaces the points if some tests are hidden. Students could otherwise compute the points of the hidden
/// tests from the sum.
const NOT_YET: &str = "Some tests are not shown, and so neither are the points";

pub(super) fn render(view: &StudentView) -> String {
    let is_final = view.state.is_final();
    let all_visible = view.rows.iter().all(|test| test.visibility == Visibility::Visible);
    let tests: Vec<Value> =
        view.rows.iter().enumerate().map(|(place, test)| test_of(test, place + 1, is_final)).collect();
    let summary = if all_visible { view.summary() } else { view.summary_without_points(NOT_YET) };
    pretty(&json!({
        "score": view.required_score(view.sum.points),
        "execution_time": view.seconds.ceil(),
        "output": view.explain_score(summary),
        "output_format": "text",
        "test_output_format": "text",
        "test_name_format": "text",
        "visibility": "visible",
        // The staff read the output of `--print-secrets` there.
        "stdout_visibility": "hidden",
        "tests": tests,
    }))
}

fn test_of(test: &ReportRow, number: usize, is_final: bool) -> Value {
    let mut value = json!({
        "name": test.name,
        "number": number.to_string(),
        "output": test.text(),
        "tags": [test.lab_name()],
        "visibility": test.visibility,
    });
    let status = match test.status {
        TestStatus::Passed => "passed",
        TestStatus::Failed => "failed",
        TestStatus::NotRun | TestStatus::NotJudged => return value,
    };
    value["status"] = json!(status);
    if is_final {
        value["score"] = json!(test.points);
        value["max_score"] = json!(test.points_max.max(0.0));
    }
    value
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;
    use crate::runs::results::tests::example;
    use crate::runs::results::{GradeState, Results};

    fn render(results: &Results) -> String {
        super::render(&StudentView::of(results))
    }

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
                (_, None, None) => {}
                _ => panic!("a test with a score has all three keys: {value}"),
            }
        }
    }

    #[test]
    fn the_format_is_as_documented() {
        let value: Value =
            serde_json::from_str(&render(&Results { state: GradeState::Graded, ..example() })).unwrap();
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

    /// Regression test: shares of a lab had scores such as 1.0169491525430203, and rounded maxima added up to 100.22.
    #[test]
    fn scores_and_maxima_are_rounded_and_keep_their_totals() {
        for (share, expected) in [(10.0 / 3.0, [3.34, 3.33, 3.33]), (20.0 / 3.0, [6.67, 6.66, 6.67])] {
            let mut results = Results { state: GradeState::Graded, ..example() };
            results.tests = vec![results.tests[0].clone(); 3];
            for (test, error) in results.tests.iter_mut().zip([1e-12, -1e-12, 0.0]) {
                (test.points, test.points_max) = (share + error, share + error);
            }
            let value: Value = serde_json::from_str(&render(&results)).unwrap();
            let tests = value["tests"].as_array().unwrap();
            for key in ["score", "max_score"] {
                assert_eq!(Vec::from_iter(tests.iter().map(|test| test[key].clone())), expected, "{key}");
            }
        }
    }

    /// Points so far would pass for a grade in which the tests that were not judged have failed.
    #[test]
    fn a_result_that_is_not_final_has_only_a_placeholder_for_its_score() {
        for state in [GradeState::Unfinished, GradeState::Incomplete, GradeState::Unread("damaged".into())] {
            let text = render(&Results { state, ..example() });
            check(&serde_json::from_str(&text).unwrap());
            assert!(text.matches("score\"").count() == 1 && text.contains("\"score\": 0.0"), "{text}");
            assert!(text.contains("is not a grade") && text.contains("Hand in again"), "{text}");
        }
        let refused =
            render(&Results { state: GradeState::Refused("no".into()), ..Results::unfinished("a", "b") });
        assert!(refused.contains("\"score\": 0.0"), "{refused}");
    }
}
