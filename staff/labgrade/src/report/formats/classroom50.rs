//! The format of Classroom 50, the open successor of GitHub Classroom: `result.json`, by
//! `schemas/result-v1.schema.json` in <https://github.com/foundation50/classroom50>.
//!
//! Scores are whole numbers from 0. So points are given in hundredths if the policy can lead to fractions, and
//! lateness and adjustments change only the total, up to the maximum.
//!
//! The schema requires a score, and gives an error result 0 of 0 points. We use that if the result is not final.
//! It then lacks the tests that were not judged, because each listed test must have passed or failed.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::json::pretty;
use crate::report::view::{ReportRow, StudentView};
use crate::runs::results::TestStatus;

/// `variable` reads the runner's environment, which identifies the submission.
pub(super) fn render(view: &StudentView, variable: impl Fn(&str) -> Option<String>) -> String {
    let given =
        |name, otherwise: &str| variable(name).filter(|it| !it.is_empty()).unwrap_or(otherwise.into());
    let is_whole = !view.has_fractions;
    let rows = view.rows.iter().filter(|row| view.state.is_final() || row.has_verdict());
    let unit = if is_whole { 1.0 } else { 100.0 };
    let score = |points: f64| (view.required_score(points).max(0.0) * unit).round() as u64;
    let test = |test: &ReportRow| {
        json!({
            "test-name": test.name,
            "passed": test.status == TestStatus::Passed,
            "score": score(test.points.min(test.points_max)),
            "max-score": score(test.points_max),
            "output": test.text(),
        })
    };
    // Without any test, the runner would report a success.
    let summary = json!({
        "test-name": if is_whole { "submission" } else { "submission (scores are hundredths of points)" },
        "passed": view.state.is_final() && !view.rows.is_empty() && view.is_flawless(),
        "score": 0,
        "max-score": 0,
        "output": view.explain_score(view.summary()),
    });
    let commit = given("COMMIT_URL", "unknown");
    pretty(&json!({
        "schema": "classroom50/result/v1",
        "classroom": given("CLASSROOM", "unknown"),
        "assignment": given("ASSIGNMENT", "unknown"),
        "submission": given("SUBMISSION_TAG", "submit/unknown"),
        "release": given("RELEASE_URL", "unknown"),
        "review": given("REVIEW_URL", &commit),
        "commit": commit,
        // The runner replaces these three.
        "owner": given("OWNER", "unknown"),
        "assignment_type": given("ASSIGNMENT_TYPE", "individual"),
        "datetime": Timestamp::now().strftime("%FT%TZ").to_string(),
        "score": score(view.sum.points.min(view.sum.points_max)),
        "max-score": score(view.sum.points_max),
        "tests": Value::from_iter([summary].into_iter().chain(rows.map(test))),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;
    use crate::runs::results::{Adjustment, GradeState, Results};

    fn parsed(results: &Results) -> Value {
        serde_json::from_str(&render(&StudentView::of(results), |name| {
            (name == "CLASSROOM").then(|| "ds".into())
        }))
        .unwrap()
    }

    #[test]
    fn scores_are_whole_numbers_and_only_a_final_result_has_a_total() {
        let mut results = Results { state: GradeState::Graded, ..example() };
        let totals = |value: &Value| ["score", "max-score"].map(|key| value[key].as_u64().unwrap());
        let not_final = parsed(&example());
        assert_eq!((totals(&not_final), totals(&not_final["tests"][1])), ([0, 0], [0, 0]));
        assert!(!not_final["tests"].to_string().contains("count_2B"), "it was not judged");
        assert_eq!(not_final["tests"][0]["passed"], false);
        assert_eq!((totals(&parsed(&results)), &parsed(&results)["classroom"]), ([2, 8], &json!("ds")));
        results.scoring = lab_core::grading::scoring::Scoring::ByRule;
        results.adjustments = vec![Adjustment { points: -0.25, reason: "style".into() }];
        let value = parsed(&results);
        let adjustments = value["tests"].as_array().unwrap().last().unwrap();
        assert_eq!((totals(&value), totals(adjustments)), ([175, 800], [0, 0]));
    }

    #[test]
    fn a_refused_submission_has_a_failed_test() {
        let value =
            parsed(&Results { state: GradeState::Refused("no".into()), ..Results::unfinished("a", "b") });
        assert_eq!((&value["score"], &value["tests"][0]["passed"]), (&json!(0), &json!(false)));
    }
}
