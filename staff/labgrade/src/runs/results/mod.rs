//! The stored results of grading, which only the staff may see. Students get a [view](crate::report::view) of them.

mod points;
mod wording;

use std::collections::{BTreeMap, BTreeSet};

use lab_core::course::labs::Lab;
use lab_core::engine::workspace::short_name;
use lab_core::grading::cap::Cap;
pub(crate) use lab_core::grading::policy::points_text as number;
pub(crate) use lab_core::grading::rounding::total;
use lab_core::grading::scoring::{Deduction, DeductionPolicy, Scoring};
use lab_core::outcome::violation_summary::ViolationSummary;
use lab_core::outcome::warnings::{RelaxedCheck, Warnings};
use serde::{Deserialize, Serialize};
use suite_protocol::rules;

use crate::intake::policy::{Published, Visibility};
use crate::sandbox::isolation::Strength;

/// The beginning of the headline of a test whose runs had no verdict. The rest is for the staff: it may name a seed.
pub(crate) const NOT_RUNNABLE: &str = "the grader could not run it";

/// The results for one submission. `--format json` writes them as plain JSON, for staff only.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Results {
    /// The version of this structure.
    pub(crate) version: u32,
    /// The name of the release whose tests gave these results, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) release: Option<String>,
    pub(crate) assignment: String,
    /// The name of the submission.
    pub(crate) submission: String,
    pub(crate) state: GradeState,
    /// Notes for the student, in addition to the tests.
    pub(crate) notes: Vec<String>,
    /// Notes for the staff only.
    pub(crate) staff_notes: Vec<String>,
    /// The one of the staff's notes that warns of an unchecked policy. A later check removes it from them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) policy_warning: Option<String>,
    /// For the staff: the rules that cost most of a lab, and that scoring by rule would spare.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) costly_rules: Vec<String>,
    #[serde(rename = "jail")]
    pub(crate) sandbox: Option<Strength>,
    /// A digest of course, policy and compiler. `handed_in` is a digest of the submission. If both are equal,
    /// the result is the same.
    #[serde(default)]
    pub(crate) graded_with: String,
    #[serde(default)]
    pub(crate) handed_in: String,
    /// A digest that is equal for submissions with the same code, apart from comments and layout.
    #[serde(default)]
    pub(crate) likeness: String,
    /// The mutable statics in the code, each as `FILE:LINE: CODE`. They cost no points.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) statics: Vec<String>,
    /// The names of the files, if the submission was exported as several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) entries: Vec<String>,
    /// The time of the last commit, in a clone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) committed: Option<String>,
    /// Whether the submission contains no Rust file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) without_code: bool,
    /// The seeds that students know.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) published: Option<Published>,
    /// The compiler and the processor, which a seed needs in order to give the same run.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) built_with: String,
    /// The memory limit of a run, which the replay of some failures needs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) memory_mib: Option<u64>,
    #[serde(default)]
    pub(crate) scoring: Scoring,
    /// The rates of the deductions, if the tests are scored by rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) deduction: Option<DeductionPolicy>,
    pub(crate) tests: Vec<GradedTest>,
    /// They are subtracted from the points of the tests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) deductions: Vec<Deduction>,
    /// They apply after the deductions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) caps: Vec<Cap>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) causes: Vec<ExampleRun>,
    /// The staff's corrections. [`Results::points`] does not include them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) adjustments: Vec<Adjustment>,
    /// `None` unless `batch` or `merge` has written these results. Earlier releases did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) gradebook: Option<GradebookTerms>,
    /// The CPU time of the builds, in seconds.
    #[serde(default)]
    pub(crate) build_cpu_s: f64,
    /// Real time so far, in seconds.
    pub(crate) seconds: f64,
}

/// Points that the staff add to a grade, or take from it if they are negative.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Adjustment {
    pub(crate) points: f64,
    /// The student reads it.
    pub(crate) reason: String,
}

/// The terms of a grade that come from the deadline and the roster. [`Results::points`] does not include them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct GradebookTerms {
    pub(crate) late: Option<LateWork>,
    /// The grade for full marks, if grades are scaled.
    pub(crate) scale: Option<f64>,
    /// A sentence with the grade of each team member who has adjustments of their own. Unlike a note, it is not
    /// shown while the total is hidden.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) own_grades: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct LateWork {
    /// The points that the policy deducts, if the submission has that many.
    pub(crate) cost: f64,
    /// The student reads it.
    pub(crate) reason: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum GradeState {
    /// The grader was killed, or is still running.
    #[default]
    Unfinished,
    /// The submission was not accepted, or none of it compiles. The text gives the reason.
    Refused(String),
    /// The submission could not be read, for this reason. The student does not get a zero for it.
    Unread(String),
    Graded,
    /// Some tests were not judged, but not because of a known mistake of the student.
    Incomplete,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct GradedTest {
    /// The full name, with its modules.
    pub(crate) name: String,
    pub(crate) lab: Lab,
    pub(crate) visibility: Visibility,
    pub(crate) status: TestStatus,
    pub(crate) points: f64,
    pub(crate) points_max: f64,
    /// The number of runs that passed. `known` counts the runs with a verdict, and `wanted` all runs that
    /// were requested.
    pub(crate) passed: u32,
    pub(crate) known: u32,
    pub(crate) wanted: u32,
    /// The first seed that failed.
    pub(crate) seed: Option<u64>,
    /// A summary of the result in one line.
    pub(crate) headline: String,
    /// The name of the mistake that the harness has recognised in that run, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) diagnosis: Option<String>,
    /// The harness's report for that seed. The code under test may have written parts of it.
    pub(crate) report: String,
    /// The key of the violation by which it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<String>,
    /// The rules that the run of `seed` had broken before that violation, whose example may be another run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) after: Vec<String>,
    /// Everything that went wrong in its runs, including violations after which they passed.
    #[serde(rename = "breaches", default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) violations: Vec<ViolationSummary>,
    /// The known locations of these violations, by their keys.
    #[serde(rename = "places", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) locations: BTreeMap<String, ViolationLocation>,
    /// A digest of the runs that passed. If it is equal in two grades, they made the same runs.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) traces: String,
    pub(crate) cpu_s: f64,
    /// The warnings of the runs that passed. They cost no points. Their seeds may be secret.
    #[serde(default, skip_serializing_if = "Warnings::is_empty")]
    pub(crate) warnings: Warnings,
    /// The checks that were off, or less strict than usual, in a run that passed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) relaxed_checks: Vec<RelaxedCheck>,
    /// Those of them that a run with a published seed has reported.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) published_relaxed_checks: Vec<RelaxedCheck>,
}

/// The location of a violation: in the student's code if that is known, and otherwise in the test.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ViolationLocation {
    /// File, line and column.
    pub(crate) at: String,
    pub(crate) is_certain: bool,
}

/// A broken rule, or a failure without a rule, with the one run that stands for all.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ExampleRun {
    /// The full name of the test of that run.
    pub(crate) test: String,
    #[serde(rename = "breach")]
    pub(crate) violation: ViolationSummary,
    /// The harness's report. The code under test may have written parts of it.
    pub(crate) report: String,
    /// The packed event log, for the page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) log: Option<String>,
    /// The reason if it has no log, for the student.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) why_no_page: Option<String>,
    /// At most one cause of a grade has a counterexample.
    #[serde(rename = "story", default, skip_serializing_if = "Option::is_none")]
    pub(crate) counterexample: Option<GradedCounterexample>,
}

/// A few moves that show a bug of the submission.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct GradedCounterexample {
    /// A heading, the moves in words, and the bug. The code under test may have written parts of it.
    pub(crate) text: String,
    /// The argument of `cargo lab play --moves`. Any shell passes it on unchanged between double quotes.
    pub(crate) moves: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) page: Option<CounterexampleLog>,
}

/// The run of a counterexample, on which the page of its cause opens.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CounterexampleLog {
    /// The packed event log.
    pub(crate) log: String,
    /// Whether it shows the bug of the failed test, and not another one.
    pub(crate) is_same: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TestStatus {
    /// Not run yet.
    NotRun,
    Passed,
    Failed,
    /// No verdict, which is not a zero.
    NotJudged,
}

/// The labs of these tests, each where it first occurs.
pub(crate) fn labs_of<'a>(tests: impl IntoIterator<Item = &'a GradedTest>) -> Vec<Lab> {
    let mut seen = BTreeSet::new();
    tests.into_iter().map(|test| test.lab).filter(|lab| seen.insert(*lab)).collect()
}

impl Results {
    /// The result before any test has run: zero points.
    pub(crate) fn unfinished(assignment: &str, submission: &str) -> Results {
        let (assignment, submission) = (assignment.to_owned(), submission.to_owned());
        Results { version: 1, assignment, submission, ..Results::default() }
    }

    /// The labs, in the order in which they are graded.
    pub(crate) fn labs(&self) -> Vec<Lab> {
        labs_of(&self.tests)
    }

    /// Whether the student may see the test with this full name at once.
    pub(crate) fn is_visible(&self, name: &str) -> bool {
        self.tests.iter().any(|test| test.name == name && test.visibility == Visibility::Visible)
    }

    pub(crate) fn is_published(&self, seed: u64) -> bool {
        self.published.is_some_and(|it| seed.checked_sub(it.first).is_some_and(|nth| nth < it.count.into()))
    }

    /// Whether the student may see at once all of the run that shows this violation.
    pub(crate) fn is_public(&self, test: &GradedTest, violation: &ViolationSummary) -> bool {
        test.visibility == Visibility::Visible && self.is_published(violation.example.seed)
    }

    pub(crate) fn is_final(&self) -> bool {
        self.state.is_final()
    }
}

impl GradeState {
    /// Whether the points count. Otherwise the grader has not finished, through no known fault of the student.
    pub(crate) fn is_final(&self) -> bool {
        matches!(self, GradeState::Graded | GradeState::Refused(_))
    }
}

impl GradedTest {
    /// A test that has not run yet.
    pub(crate) fn waiting(
        name: &str,
        lab: Lab,
        visibility: Visibility,
        points_max: f64,
        wanted: u32,
    ) -> GradedTest {
        GradedTest {
            name: name.to_owned(),
            lab,
            visibility,
            status: TestStatus::NotRun,
            points: 0.0,
            points_max,
            passed: 0,
            known: 0,
            wanted,
            seed: None,
            headline: "not run".into(),
            diagnosis: None,
            report: String::new(),
            cause: None,
            after: Vec::new(),
            violations: Vec::new(),
            locations: BTreeMap::new(),
            traces: String::new(),
            cpu_s: 0.0,
            warnings: Warnings::default(),
            relaxed_checks: Vec::new(),
            published_relaxed_checks: Vec::new(),
        }
    }

    /// Gives the test a status without a run, for this reason.
    pub(crate) fn leave(&mut self, status: TestStatus, why: &str) {
        (self.status, self.known, self.headline) = (status, 0, why.to_owned());
    }

    pub(crate) fn short_name(&self) -> &str {
        short_name(&self.name)
    }

    pub(crate) fn broken_rules(&self) -> Vec<&'static str> {
        self.violations.iter().filter_map(|it| Some(rules::named(it.example.rule.as_ref()?)?.id)).collect()
    }

    /// Whether it has failed by the violation with this key.
    pub(crate) fn failed_by(&self, key: &str) -> bool {
        self.cause.as_deref() == Some(key)
    }

    /// Whether it has passed without a tolerated violation.
    pub(crate) fn is_flawless(&self) -> bool {
        self.status == TestStatus::Passed && self.violations.is_empty()
    }

    pub(crate) fn is_untested(&self) -> bool {
        self.status == TestStatus::Passed && self.warnings.is_untested(self.passed.into())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// One test of each kind: passed, failed, not judged, and hidden.
    pub(crate) fn example() -> Results {
        let test = |name: &str, status, passed| {
            let lab = "2B".parse().unwrap();
            let mut test = GradedTest::waiting(name, lab, Visibility::Visible, 2.0, 30);
            test.status = status;
            (test.passed, test.known) = (passed, 30);
            test.points = if status == TestStatus::Passed { 2.0 } else { 0.0 };
            test.headline.clear();
            test.cpu_s = 1.25;
            test
        };
        let mut failed = test("lab_2b::backup_2B", TestStatus::Failed, 29);
        failed.seed = Some(17);
        failed.headline = "server 2 applied `<b>&\"'` at index 2".into();
        failed.report =
            "</script>]]><b>hostile</b> | `x` \u{1b}[31m\u{0}\nto see it again: LAB_SEED=17".into();
        let mut unknown = test("lab_2b::count_2B", TestStatus::NotJudged, 3);
        (unknown.known, unknown.headline) = (3, "the grader broke".into());
        let mut hidden = test("extra::secret_2B", TestStatus::Failed, 0);
        (hidden.visibility, hidden.headline) = (Visibility::Hidden, "confidential".into());
        let mut results = Results::unfinished("lab <2B>", "alice.zip");
        results.state = GradeState::Incomplete;
        results.tests = vec![test("lab_2b::basic_agree_2B", TestStatus::Passed, 30), failed, unknown, hidden];
        results.notes = vec!["raft/Cargo.toml was ignored".into()];
        results.staff_notes = vec!["for staff only".into()];
        results.published = Some(Published { first: 1, count: 20 });
        results.seconds = 61.25;
        results
    }
}
