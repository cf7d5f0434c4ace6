//! The format of PrairieLearn's external grading: `/grade/results/results.json`, at most 1 MB.
//! <https://prairielearn.readthedocs.io/en/latest/externalGrading/>.
//!
//! `score` is a share from 0 to 1. `gradable: false` means that the attempt does not count. We use it if the
//! submission cannot be graded or the grader fails. The page adds up `points` and `max_points` of the tests.

use serde_json::{Value, json};

use super::json::pretty;
use crate::report::view::{ReportRow, StudentView};
use crate::runs::results::GradeState;

pub(super) fn render(view: &StudentView) -> String {
    pretty(&value(view))
}

fn value(view: &StudentView) -> Value {
    let message = view.summary();
    match view.state {
        // The staff have given points.
        GradeState::Refused(_) if view.sum.points > 0.0 => {}
        GradeState::Refused(_) | GradeState::Unread(_) => {
            return json!({ "gradable": false, "format_errors": [message] });
        }
        // An unfinished result is not a score, so the student may try again.
        GradeState::Unfinished => {
            return json!({ "gradable": false, "message": message, "format_errors": [message] });
        }
        GradeState::Graded | GradeState::Incomplete => {}
    }
    let max = view.sum.points_max;
    let score = if max > 0.0 { (view.sum.points / max).clamp(0.0, 1.0) } else { 0.0 };
    let tests: Vec<Value> = view.rows.iter().map(test_of).collect();
    let mut value =
        json!({ "gradable": view.state.is_final(), "score": score, "message": message, "tests": tests });
    if view.state == GradeState::Incomplete {
        value["format_errors"] = json!([message]);
    }
    value
}

fn test_of(test: &ReportRow) -> Value {
    let mut value = json!({
        "name": test.name,
        "description": test.lab.map(|lab| format!("Lab {lab}")).unwrap_or_default(),
        "message": test.line(),
        "output": test.details(),
    });
    // The page would mark a test with 0 points as failed.
    if test.has_verdict() {
        (value["points"], value["max_points"]) = (json!(test.points), json!(test.points_max));
    }
    value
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
    fn the_format_is_as_documented() {
        let mut results = example();
        results.state = GradeState::Graded;
        let value = parsed(&results);
        assert_eq!((&value["gradable"], &value["score"]), (&json!(true), &json!(0.25)));
        for test in value["tests"].as_array().unwrap() {
            assert!(["name", "description", "message", "output"].iter().all(|key| test[key].is_string()));
            let is_judged = test["name"] != "count_2B";
            assert!(["points", "max_points"].iter().all(|key| test[key].is_number() == is_judged));
        }
        (results.state, results.tests[0].points) = (GradeState::Refused("it does not compile".into()), 0.0);
        let value = parsed(&results);
        assert_eq!(value["gradable"], false);
        assert!(value["format_errors"][0].as_str().unwrap().contains("does not compile"));
        results.state = GradeState::Incomplete;
        assert_eq!(parsed(&results)["gradable"], false);
        assert_eq!(parsed(&Results::unfinished("a", "b"))["gradable"], false);
    }
}
