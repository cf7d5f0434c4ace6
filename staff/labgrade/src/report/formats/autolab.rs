//! The format of Autolab: two lines of JSON, which must be the last ones that an autograder prints.
//! <https://docs.autolabproject.com/features/formatted-feedback/>.
//!
//! The scores have one problem for each lab, so the problems of the assessment must be called `2A`, `2B` and
//! so on. The line before the scores shows the tests as feedback in stages. Lateness and adjustments count for the
//! first lab.
//!
//! Autolab rejects a result without scores (`saveAutograde` in its `assessment_autograde_core.rb`). So one that is not
//! final has 0 for each lab, with an explanation. Only a grader that could not read its policy knows no lab.

use serde_json::{Map, Value, json};

use crate::report::view::StudentView;
use crate::runs::results::TestStatus;

pub(super) fn render(view: &StudentView) -> String {
    let labs = &view.labs;
    let mut scores = Map::new();
    let mut feedback = Map::new();
    feedback.insert("_presentation".into(), json!("semantic"));
    feedback.insert("stages".into(), json!(labs.iter().map(|(lab, _)| lab.name()).collect::<Vec<_>>()));
    for &(lab, points) in labs {
        let tests = view.rows.iter().filter(|test| test.lab.unwrap_or(labs[0].0) == lab);
        scores.insert(lab.name().into(), json!(view.required_score(points)));
        let stage = tests.map(|test| {
            let passed = test.status == TestStatus::Passed;
            let verdict = match (passed, test.warnings.is_empty()) {
                // A plain value is shown without a mark.
                _ if !test.has_verdict() => json!(test.line()),
                (true, true) => json!({ "passed": true }),
                (true, false) => json!({ "passed": true, "hint": test.text() }),
                (false, _) => json!({ "passed": false, "hint": test.line() }),
            };
            (test.name.clone(), verdict)
        });
        feedback.insert(lab.name().into(), Value::Object(stage.collect()));
    }
    // The summary may be about a submission without tests. Each of its lines gets a `#`, so that none is read
    // as JSON.
    let summary = view.explain_score(view.summary());
    let text: Vec<_> = summary.lines().map(|line| format!("# {line}")).collect();
    format!("{}\n{}\n{}\n", text.join("\n"), Value::Object(feedback), json!({ "scores": scores }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;
    use crate::runs::results::{GradeState, Results};

    #[test]
    fn the_last_two_lines_are_feedback_and_scores() {
        let text = render(&StudentView::of(&Results { state: GradeState::Graded, ..example() }));
        let lines: Vec<&str> = text.lines().rev().take(2).collect();
        let scores: Value = serde_json::from_str(lines[0]).unwrap();
        assert_eq!(scores, json!({ "scores": { "2B": 2.0 } }));
        let feedback: Value = serde_json::from_str(lines[1]).unwrap();
        assert_eq!((&feedback["_presentation"], &feedback["stages"]), (&json!("semantic"), &json!(["2B"])));
        assert_eq!(feedback["2B"]["basic_agree_2B"], json!({ "passed": true }));
        let failed = &feedback["2B"]["backup_2B"];
        assert_eq!(failed["passed"], false);
        assert!(failed["hint"].as_str().unwrap().contains("29 of 30"));
        assert!(feedback["2B"]["count_2B"].is_string(), "it was not judged");
        for state in [GradeState::Unfinished, GradeState::Incomplete] {
            let text = render(&StudentView::of(&Results { state, ..example() }));
            assert!(
                text.ends_with("{\"scores\":{\"2B\":0.0}}\n") && text.contains("grader or its host"),
                "{text}"
            );
        }
    }
}
