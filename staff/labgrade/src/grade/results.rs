//! The stored results of grading, from which all formats are made.

use std::collections::BTreeSet;

pub(crate) use lab::grading::policy::points_text as number;
use lab::grading::scoring::{Deduction, ScoredTest, Scoring};
use lab::outcome::breach::Breach;
use lab::outcome::warnings::{RelaxedCheck, WarningKind, Warnings};
use serde::{Deserialize, Serialize};

use super::causes::Cause;
use super::jail::Strength;
use super::policy::{Published, Visibility};
use super::text::printable;
use crate::labs::Lab;
use crate::workspace::short_name;

/// The number of relaxed checks that a summary quotes.
const RELAXED_MAX: usize = 8;
/// The number of different warnings that a summary quotes.
const QUOTED_MAX: usize = 3;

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
    pub(crate) state: State,
    /// Notes for the student, in addition to the tests.
    pub(crate) notes: Vec<String>,
    /// Notes for the staff only.
    pub(crate) staff_notes: Vec<String>,
    /// The one of the staff's notes that warns of an unchecked policy. A later check removes it from them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) policy_warning: Option<String>,
    pub(crate) jail: Option<Strength>,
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
    pub(crate) tests: Vec<GradedTest>,
    /// They are subtracted from the points of the tests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) deductions: Vec<Deduction>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) causes: Vec<Cause>,
    /// The staff's corrections. [`Results::points`] does not include them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) adjustments: Vec<Adjustment>,
    /// Whether these results are handed back, and so must not tell a seed that is not published.
    #[serde(skip)]
    pub(crate) hides_secret_seeds: bool,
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

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum State {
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
    pub(crate) status: Status,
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
    /// The key of the breach by which it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<String>,
    /// Everything that went wrong in its runs, including slips after which they passed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) breaches: Vec<Breach>,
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
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Status {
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

/// A sum of points to nine decimals, so that three shares of 0.4 points are written as 1.2.
pub(crate) fn total(points: impl Iterator<Item = f64>) -> f64 {
    // The sum of nothing is -0, which JSON would show.
    (points.sum::<f64>() * 1e9).round() / 1e9 + 0.0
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

    pub(crate) fn points(&self) -> f64 {
        total(self.labs().into_iter().map(|lab| self.points_of(lab)))
    }

    pub(crate) fn points_of(&self, lab: Lab) -> f64 {
        let earned = self.tests.iter().filter(|test| test.lab == lab).map(|test| test.points);
        total(earned.chain(self.deductions.iter().filter(|it| it.lab == lab).map(|it| -it.points)))
    }

    /// The tests as the policy's deductions need them.
    pub(super) fn scored_tests(&self) -> Vec<ScoredTest<'_>> {
        let tests = self.tests.iter();
        tests
            .map(|it| ScoredTest {
                lab: it.lab,
                points: it.points,
                points_max: it.points_max,
                breaches: &it.breaches,
                is_untested: it.is_untested(),
            })
            .collect()
    }

    /// Whether the points count. Otherwise the grader has not finished, through no known fault of the student.
    pub(crate) fn is_final(&self) -> bool {
        matches!(self.state, State::Graded | State::Refused(_))
    }

    pub(crate) fn points_max(&self) -> f64 {
        total(self.tests.iter().map(|test| test.points_max))
    }

    /// The points that count: none until grading is complete.
    pub(crate) fn final_points(&self) -> f64 {
        if self.state == State::Unfinished { 0.0 } else { self.points() }
    }

    /// A summary in one paragraph, for the student.
    pub(crate) fn summary(&self) -> String {
        self.summary_with(&format!("{} of {} points", number(self.final_points()), number(self.points_max())))
    }

    /// The summary with another text in place of the points.
    pub(crate) fn summary_with(&self, points: &str) -> String {
        let not_judged = match self.tests.iter().filter(|test| test.status == Status::NotJudged).count() {
            1 => "1 test".to_owned(),
            count => format!("{count} tests"),
        };
        let mut text = match &self.state {
            State::Unfinished => {
                "The grader did not finish, so this result does not count. Hand in again, or tell the staff."
                    .to_owned()
            }
            State::Refused(why) => format!("The submission was not graded.\n\n{why}"),
            State::Unread(why) => format!(
                "The submission could not be read. You do not get a zero for that. Hand in again, or tell the staff.\n\n{why}"
            ),
            State::Graded => points.to_owned(),
            State::Incomplete => format!(
                "{points} so far. {not_judged} could not be judged, so this is not your grade. Hand in again, or tell \
                 the staff."
            ),
        };
        for note in self.remarks_and_release() {
            text = format!("{text}\n{note}");
        }
        text
    }

    /// The lines below the points.
    pub(crate) fn remarks_and_release(&self) -> Vec<String> {
        let release = self.release.iter().map(|name| format!("Tests: release {name} of the Raft labs"));
        self.remarks().into_iter().chain(release).collect()
    }

    /// What the student should know beside the points: the notes, the warnings of visible tests, and what it takes
    /// to replay a failure.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let visible = || self.tests.iter().filter(|test| test.visibility == Visibility::Visible);
        let mut remarks = self.notes.clone();
        let warnings = visible().flat_map(|test| &test.warnings.list);
        let of_code: BTreeSet<_> =
            warnings.filter(|it| it.kind == WarningKind::Suspicious).map(|it| &it.text).collect();
        remarks.extend(
            of_code.iter().take(QUOTED_MAX).map(|text| format!("Warning, which costs no points: {text}")),
        );
        let relaxed = BTreeSet::from_iter(visible().flat_map(|test| &test.relaxed_checks));
        remarks.extend(
            relaxed.iter().take(RELAXED_MAX).map(|check| format!("Note, which costs no points: {check}")),
        );
        let untested: Vec<_> =
            visible().filter(|test| test.is_untested()).map(GradedTest::short_name).collect();
        if !untested.is_empty() {
            remarks.push(format!(
                "Passed, but skipped or without reaching the situation to test: {}",
                untested.join(", ")
            ));
        }
        if !self.built_with.is_empty() && visible().any(|test| test.seed.is_some()) {
            remarks.push(format!(
                "To replay a seed, you need {}: see \"Seeds\" in docs/running.md",
                self.built_with
            ));
        }
        remarks
    }

    /// The results without control characters in the texts that may contain the names of a student's files.
    pub(crate) fn printable(&self) -> Results {
        let lines = |text: &mut String| {
            *text = text.replace('\t', "    ").lines().map(printable).collect::<Vec<_>>().join("\n")
        };
        let mut results = Results { submission: printable(&self.submission), ..self.clone() };
        results.notes.iter_mut().chain(&mut results.staff_notes).for_each(lines);
        if let State::Refused(why) | State::Unread(why) = &mut results.state {
            lines(why);
        }
        results
    }

    /// The results that students may see. The tests of a lab that are not visible yet are combined into one,
    /// without names, warnings or reports.
    pub(crate) fn for_students(&self) -> Results {
        let mut theirs = self.clone();
        theirs.staff_notes.clear();
        theirs.policy_warning = None;
        let (shown, kept): (Vec<_>, Vec<_>) =
            theirs.tests.into_iter().partition(|test| test.visibility == Visibility::Visible);
        theirs.tests = shown;
        theirs.forget_causes_of_absent_tests();
        for lab in labs_of(&kept) {
            theirs.tests.push(combined(lab, &kept.iter().filter(|test| test.lab == lab).collect::<Vec<_>>()));
        }
        theirs
    }
}

fn combined(lab: Lab, tests: &[&GradedTest]) -> GradedTest {
    let count = |status| tests.iter().filter(|test| test.status == status).count();
    let mut all = GradedTest::waiting("tests_that_are_not_shown", lab, Visibility::Visible, 0.0, 0);
    all.headline.clear();
    all.status = match tests.len() {
        n if n == count(Status::Passed) => Status::Passed,
        _ if count(Status::NotRun) > 0 => Status::NotRun,
        _ if count(Status::NotJudged) > 0 => Status::NotJudged,
        _ => Status::Failed,
    };
    for test in tests {
        all.points += test.points;
        all.points_max += test.points_max;
        all.passed += test.passed;
        all.known += test.known;
        all.wanted += test.wanted;
        all.cpu_s += test.cpu_s;
    }
    all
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
            status: Status::NotRun,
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
            breaches: Vec::new(),
            traces: String::new(),
            cpu_s: 0.0,
            warnings: Warnings::default(),
            relaxed_checks: Vec::new(),
        }
    }

    /// Gives the test a status without a run, for this reason.
    pub(super) fn leave(&mut self, status: Status, why: &str) {
        (self.status, self.known, self.headline) = (status, 0, why.to_owned());
    }

    pub(crate) fn short_name(&self) -> &str {
        short_name(&self.name)
    }

    /// Its points, such as `0 of 2`. The row of a cause has only its deduction.
    pub(crate) fn points_text(&self) -> String {
        let points = number(self.points);
        if self.wanted == 0 { points } else { format!("{points} of {}", number(self.points_max)) }
    }

    /// Whether it has failed by the breach with this key.
    pub(super) fn failed_by(&self, key: &str) -> bool {
        self.cause.as_deref() == Some(key)
    }

    /// Whether it has passed without a slip.
    pub(super) fn is_flawless(&self) -> bool {
        self.status == Status::Passed && self.breaches.is_empty()
    }

    /// The number of passed runs, such as `29 of 30`, with a note about runs that were not tried.
    pub(crate) fn runs(&self) -> String {
        if self.known < self.wanted && self.status == Status::Passed {
            return format!(
                "{0} of {0} runs passed (no time for {1} more)",
                self.known,
                self.wanted - self.known
            );
        }
        let tried = if self.known < self.wanted && self.status == Status::Failed {
            let why = if self.passed == 0 {
                "not tried, as none had passed"
            } else {
                "not tried or without a result"
            };
            format!(" ({} {why})", self.wanted - self.known)
        } else {
            String::new()
        };
        format!("{} of {} runs passed{tried}", self.passed, self.wanted)
    }

    pub(crate) fn line(&self) -> String {
        match (self.headline.as_str(), self.seed) {
            ("", _) => {
                let slip =
                    self.breaches.first().map(|breach| format!("its points count despite {}", breach.key));
                let remarks = self.warnings.remark(self.passed.into()).into_iter().chain(slip);
                remarks.fold(self.runs(), |line, remark| format!("{line}; {remark}"))
            }
            (headline, Some(seed)) => format!("{}; seed {seed}: {headline}", self.runs()),
            // If there was no run, the reason is enough.
            (headline, None) if self.known == 0 => headline.to_owned(),
            (headline, None) => format!("{}; {headline}", self.runs()),
        }
    }

    fn is_untested(&self) -> bool {
        self.status == Status::Passed && self.warnings.is_untested(self.passed.into())
    }

    /// The warnings and the report. Empty if there is neither.
    pub(crate) fn details(&self) -> String {
        let warnings = self.warnings.list.iter();
        let warnings =
            warnings.map(|it| format!("warning: {} (in {} of {} runs)\n", it.text, it.runs, self.passed));
        format!("{}\n{}", warnings.collect::<String>(), self.report).trim().to_owned()
    }

    pub(crate) fn text(&self) -> String {
        format!("{}\n\n{}", self.line(), self.details()).trim_end().to_owned()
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
            test.points = if status == Status::Passed { 2.0 } else { 0.0 };
            test.headline.clear();
            test.cpu_s = 1.25;
            test
        };
        let mut failed = test("lab_2b::backup_2B", Status::Failed, 29);
        failed.seed = Some(17);
        failed.headline = "server 2 applied `<b>&\"'` at index 2".into();
        failed.report =
            "</script>]]><b>hostile</b> | `x` \u{1b}[31m\u{0}\nto see it again: LAB_SEED=17".into();
        let mut unknown = test("lab_2b::count_2B", Status::NotJudged, 3);
        (unknown.known, unknown.headline) = (3, "the grader broke".into());
        let mut hidden = test("extra::secret_2B", Status::Failed, 0);
        (hidden.visibility, hidden.headline) = (Visibility::Hidden, "confidential".into());
        let mut results = Results::unfinished("lab <2B>", "alice.zip");
        results.state = State::Incomplete;
        results.tests = vec![test("lab_2b::basic_agree_2B", Status::Passed, 30), failed, unknown, hidden];
        results.notes = vec!["raft/Cargo.toml was ignored".into()];
        results.staff_notes = vec!["for staff only".into()];
        results.seconds = 61.25;
        results
    }

    #[test]
    fn unfinished_results_have_no_points() {
        let mut results = example();
        assert_eq!((results.points(), results.points_max(), results.final_points()), (2.0, 8.0, 2.0));
        assert!(results.summary().starts_with("2 of 8 points so far. 1 test could not be judged"));
        results.state = State::Unfinished;
        assert_eq!(results.final_points(), 0.0);
        assert!(results.summary().starts_with("The grader did not finish"));
    }

    #[test]
    fn students_see_only_the_points_of_hidden_tests() {
        let theirs = example().for_students();
        let text = serde_json::to_string(&theirs).unwrap();
        assert!(
            !text.contains("secret_2B") && !text.contains("confidential") && !text.contains("staff only")
        );
        assert_eq!((theirs.points(), theirs.points_max()), (2.0, 8.0));
        let last = theirs.tests.last().unwrap();
        assert_eq!((last.status, last.points_max), (Status::Failed, 2.0));
    }

    #[test]
    fn a_line_gives_passed_runs_and_the_failed_seed() {
        let results = example();
        let lines: Vec<_> = results.tests.iter().map(GradedTest::line).collect();
        assert_eq!(lines[0], "30 of 30 runs passed");
        assert!(lines[1].starts_with("29 of 30 runs passed; seed 17: server 2 applied"), "{}", lines[1]);
        assert_eq!(lines[2], "3 of 30 runs passed; the grader broke");
        let mut hopeless = results.tests[3].clone();
        hopeless.known = 3;
        assert!(hopeless.line().contains("0 of 30 runs passed (27 not tried, as none had passed)"));
        (hopeless.known, hopeless.seed, hopeless.headline) = (0, None, "it does not compile".into());
        assert_eq!(hopeless.line(), "it does not compile");
    }

    /// Regression test: all hidden points counted for one lab, and Autolab has a score for each lab.
    #[test]
    fn hidden_points_stay_with_their_lab() {
        let mut results = example();
        let lab = "3A".parse().unwrap();
        results.tests.push(GradedTest { lab, points: 2.0, ..results.tests[3].clone() });
        let of_lab = results.for_students().tests.into_iter().filter(|test| test.lab == lab);
        assert_eq!(of_lab.map(|test| test.points).collect::<Vec<_>>(), [2.0]);
    }
}
