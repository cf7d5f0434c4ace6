//! [`EarlierAttempts`]: a student's judged attempts on Gradescope, and the score that stays if the present one gets none.
//!
//! Gradescope counts the last submission, and requires a score for it. It may give the grader the results of only the
//! latest earlier submission. So each `results.json` hands a [`Ledger`] on to the next attempt, in its `extra_data`.

use std::path::Path;
use std::{fs, io};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::folder::Folder;
use super::view::{PLACEHOLDER, StudentView};
use crate::intake::gradescope::{EarlierSubmission, Metadata};
use crate::runs::results::Results;

const FILE: &str = "results.json";
/// The beginning of a result that repeats an earlier one, because this attempt has no verdict.
const KEPT: &str = "This attempt could not be judged, so your earlier score stays.";
const WITHOUT_RESULTS: &str = "Its results are in your submission history.";

#[derive(Serialize, Deserialize)]
struct Ledger {
    /// The number of judged attempts, up to the one with this result.
    judged: u32,
    /// Present if the score and the tests of this result are those of an earlier attempt.
    repeats: Option<Summary>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Summary {
    handed_in: String,
    output: String,
}

/// The last attempt with a final result.
struct LastJudged {
    summary: Summary,
    results: Value,
}

#[derive(Default)]
pub(crate) struct EarlierAttempts {
    /// The number of earlier attempts with a final result. Where the metadata leaves a doubt, it is too high, because a
    /// student can cause that doubt by uploading twice in a row.
    pub(crate) judged: u32,
    /// Whether that number includes attempts whose results are not known.
    pub(crate) is_estimate: bool,
    last: Option<LastJudged>,
}

impl EarlierAttempts {
    pub(crate) fn of(metadata: &Metadata) -> EarlierAttempts {
        let mut attempts = EarlierAttempts::default();
        metadata.earlier().into_iter().for_each(|submission| attempts.add(submission));
        attempts
    }

    fn add(&mut self, submission: &EarlierSubmission) {
        let results = &submission.results;
        let output = results["output"].as_str().unwrap_or_default();
        let handed_in = submission.submission_time.in_seconds().to_string();
        let own = Summary { handed_in, output: output.to_owned() };
        if let Ok(Ledger { judged, repeats }) = Ledger::deserialize(&results["extra_data"]["labgrade"]) {
            (self.judged, self.is_estimate) = (judged, false);
            if !output.starts_with(PLACEHOLDER) {
                self.last = Some(LastJudged { summary: repeats.unwrap_or(own), results: results.clone() });
            }
        } else if results["score"].is_number() {
            // An earlier release has written these results.
            if !output.starts_with(PLACEHOLDER) && !output.starts_with(KEPT) {
                self.judged += 1;
                self.last = Some(LastJudged { summary: own, results: results.clone() });
            }
        } else if submission.autograder_error != Some(true) {
            // The attempt is still running, or Gradescope has left its results out.
            self.judged += 1;
            self.is_estimate = true;
            let Some(score) = submission.score().filter(|score| self.is_new_grade(*score)) else { return };
            // Gradescope shows the score unless a test is hidden, and the score may include hidden tests.
            let tests = json!([{ "name": "The tests of that attempt", "visibility": "after_published" }]);
            let summary = Summary { output: WITHOUT_RESULTS.to_owned(), ..own };
            self.last = Some(LastJudged { summary, results: json!({ "score": score, "tests": tests }) });
        }
    }

    /// Whether a score without its results must be a verdict. A 0 may come from a grader that was killed, and the same
    /// score as before may have been kept.
    fn is_new_grade(&self, score: f64) -> bool {
        score > 0.0 && self.last.as_ref().is_none_or(|last| last.results["score"] != score)
    }

    pub(crate) fn has_score(&self) -> bool {
        self.last.is_some()
    }

    /// Adds the ledger to the `results.json` that was just written into `out` from `present`. Unless that is final, the
    /// last judged attempt takes its place.
    pub(crate) fn amend(&self, present: &Results, out: &Path) -> io::Result<()> {
        let is_final = present.state.is_final();
        if !is_final && self.has_score() {
            let reason = StudentView::of(present).summary_without_points("This attempt has no points");
            return self.repeat_last(&format!("{KEPT}\n{reason}"), out);
        }
        let results = serde_json::from_slice(&fs::read(out.join(FILE))?)?;
        write(results, &Ledger { judged: self.judged + u32::from(is_final), repeats: None }, out)
    }

    /// Writes the result of the last judged attempt into `out`, below this explanation. Does nothing without one.
    pub(crate) fn repeat_last(&self, explanation: &str, out: &Path) -> io::Result<()> {
        let Some(LastJudged { summary, results }) = &self.last else { return Ok(()) };
        let Summary { handed_in, output } = summary;
        let mut results = results.clone();
        results["output"] = json!(format!(
            "{explanation}\n\nThe score and all that follows are from your attempt of {handed_in}.\n{output}"
        ));
        results["output_format"] = json!("text");
        // The output of the present run has secrets, whatever the earlier result says.
        results["stdout_visibility"] = json!("hidden");
        write(results, &Ledger { judged: self.judged, repeats: Some(summary.clone()) }, out)
    }
}

fn write(mut results: Value, ledger: &Ledger, out: &Path) -> io::Result<()> {
    results["extra_data"] = json!({ "labgrade": ledger });
    Folder::open(out).put(FILE, format!("{results:#}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::folder;
    use crate::report::formats::Format;
    use crate::runs::results::GradeState;
    use crate::runs::results::tests::example;

    /// The attempts before one on 20 November.
    fn after(earlier: &[Value]) -> EarlierAttempts {
        let metadata = json!({"created_at": "2026-11-20T12:00:00-08:00", "previous_submissions": earlier});
        EarlierAttempts::of(&serde_json::from_value(metadata).unwrap())
    }

    /// An entry of the metadata for this day of November.
    fn entry(day: usize, results: &Value) -> Value {
        let time = format!("2026-11-{day:02}T12:00:00.087023-08:00");
        json!({"submission_time": time, "score": results["score"].to_string(), "results": results})
    }

    /// The `results.json` of an attempt in this state.
    fn attempt(state: GradeState, earlier: &[Value]) -> Value {
        let out = tempfile::tempdir().unwrap();
        for results in [Results::unfinished("", "amy"), Results { state, ..example() }] {
            folder::write(&results, &[Format::Gradescope], out.path()).unwrap();
            after(earlier).amend(&results, out.path()).unwrap();
        }
        serde_json::from_slice(&fs::read(out.path().join(FILE)).unwrap()).unwrap()
    }

    #[test]
    fn only_a_final_result_replaces_a_score() {
        let earlier = json!({"score": 7.5, "output": "well done", "stdout_visibility": "visible"});
        let earlier = [entry(1, &earlier)];
        for state in [GradeState::Unfinished, GradeState::Incomplete, GradeState::Unread("damaged".into())] {
            let kept = attempt(state, &earlier);
            assert_eq!((&kept["score"], &kept["stdout_visibility"]), (&json!(7.5), &json!("hidden")));
            let output = kept["output"].as_str().unwrap();
            assert!(output.starts_with(KEPT), "{output}");
            assert!(output.ends_with("attempt of 2026-11-01 12:00:00 -08:00.\nwell done"), "{output}");
        }
        for state in [GradeState::Graded, GradeState::Refused("unsafe".into())] {
            let [second, first] = [attempt(state.clone(), &earlier), attempt(state, &[])];
            assert_eq!((&second["score"], &second["output"]), (&first["score"], &first["output"]));
        }
    }

    #[test]
    fn the_last_judged_attempt_counts_and_not_the_best() {
        let earlier = [
            entry(21, &json!({"score": 6.0})),
            entry(4, &json!({"score": 0.0, "output": PLACEHOLDER})),
            json!({"submission_time": "2026-11-03T12:00:00-08:00", "autograder_error": true}),
            entry(2, &json!({"score": 2.0})),
            entry(1, &json!({"score": 8.0})),
        ];
        assert_eq!(
            (after(&earlier).judged, &attempt(GradeState::Incomplete, &earlier)["score"]),
            (2, &json!(2.0))
        );
    }

    #[test]
    fn attempts_without_a_verdict_cost_nothing_even_if_only_the_latest_has_its_results() {
        let unread = || GradeState::Unread("damaged".into());
        for has_all_results in [true, false] {
            let (mut earlier, mut seen) = (Vec::new(), Vec::new());
            for state in
                [unread(), GradeState::Graded, GradeState::Graded, GradeState::Incomplete, unread(), unread()]
            {
                let results = attempt(state, &earlier);
                if let Some(before) = earlier.last_mut().filter(|_| !has_all_results) {
                    before["results"] = Value::Null;
                }
                earlier.push(entry(earlier.len() + 1, &results));
                seen.push((after(&earlier).judged, results["score"].as_f64().unwrap()));
            }
            assert_eq!(seen, [(0, 0.0), (1, 2.0), (2, 2.0), (2, 2.0), (2, 2.0), (2, 2.0)]);
            let (last, judged) = (&earlier[5]["results"], attempt(GradeState::Graded, &[]));
            let output = last["output"].as_str().unwrap();
            assert_eq!((output.matches(KEPT).count(), &last["tests"]), (1, &judged["tests"]));
            assert!(output.contains("attempt of 2026-11-03"), "{output}");
        }
    }

    /// Gradescope has killed the grader of the latest attempt, which has lost the ledger.
    #[test]
    fn a_score_without_results_stays_only_if_it_must_be_a_verdict() {
        let scores = [json!("0.0"), json!("3.0"), json!(5.0), json!("5.0"), json!("0.0"), Value::Null];
        let bare = |(day, score)| {
            let time = format!("2026-11-0{day}T12:00:00-08:00");
            json!({"submission_time": time, "score": score})
        };
        let earlier = Vec::from_iter((1..).zip(scores).map(bare));
        assert_eq!(
            (after(&earlier).judged, &attempt(GradeState::Incomplete, &earlier)["score"]),
            (6, &json!(5.0))
        );
        assert_eq!(attempt(GradeState::Incomplete, &earlier)["tests"][0]["visibility"], "after_published");
    }

    /// Gradescope gives the results of only the latest attempt, and has none while that one runs.
    #[test]
    fn an_upload_during_another_wins_no_attempt_back() {
        for score in ["0.0", "2.0"] {
            let bare = |day: usize, has_failed: bool| {
                let time = format!("2026-11-{day:02}T12:00:00-08:00");
                json!({"submission_time": time, "score": score, "autograder_error": has_failed})
            };
            let mut earlier = Vec::from_iter((1..=11).map(|day| bare(day, day == 4)));
            assert_eq!((after(&earlier).judged, after(&earlier).is_estimate), (10, true));
            let next = attempt(GradeState::Graded, &earlier);
            earlier.push(entry(12, &next));
            assert_eq!(after(&earlier).judged, 11);
        }
    }

    #[test]
    fn a_fault_in_the_due_dates_loses_no_score() {
        let earlier = [entry(1, &json!({"score": 7.5}))];
        for (due, is_readable) in [(Value::Null, true), (json!("soon"), false)] {
            let metadata = json!({
                "created_at": "2026-11-20T12:00:00-08:00", "previous_submissions": earlier,
                "assignment": {"due_date": due}, "users": null,
            });
            let metadata = serde_json::from_value(metadata).unwrap();
            assert!(EarlierAttempts::of(&metadata).has_score());
            assert_eq!(metadata.due().is_ok(), is_readable);
        }
    }
}
