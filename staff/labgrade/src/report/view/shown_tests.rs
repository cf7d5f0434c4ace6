//! [`ShownTests`]: makes the rows, remarks and pages of the tests that a student may see. This is the only code that
//! takes a text of a run into a student's view, and it does so only if the run's seed is published.

use std::collections::BTreeSet;

use lab_core::engine::workspace::unique_name;
use lab_core::grading::rounding::rounded;
use lab_core::grading::scoring::{Deduction, Scoring, UNTESTED};
use lab_core::outcome::violation_summary::{ViolationSummary, replay_command};
use lab_core::outcome::warnings::{CountedWarning, WarningKind};
use lab_core::system::files::fingerprint;
use suite_protocol::Platform;
use suite_protocol::page::{FailedTest, fit_together, with_counterexample, with_log};
use suite_protocol::rules;

use super::costs::{Cost, costs};
use super::failure::{SecretFailure, ShownFailure};
use super::row::ReportRow;
use crate::intake::policy::Visibility;
use crate::runs::results::{
    CounterexampleLog, ExampleRun, GradeState, GradedCounterexample, GradedTest, NOT_RUNNABLE, Results,
    TestStatus, number, total,
};

/// The number of relaxed checks that a summary quotes.
const RELAXED_MAX: usize = 8;
/// The number of different warnings that a summary quotes.
const QUOTED_MAX: usize = 3;

/// The number of tests that a cause names as those in which it costs points.
const NAMED_MAX: usize = 3;

/// The timeline page of a cause.
pub(crate) struct TimelinePage {
    pub(crate) file: String,
    pub(crate) title: String,
    /// The packed event log, or the reason why the cause has no page.
    pub(crate) log: Result<String, String>,
    counterexample: Option<CounterexampleLog>,
}

impl TimelinePage {
    /// The names and contents of its files. A long test does not fit on the page of its counterexample.
    pub(crate) fn files(self) -> Vec<(String, String)> {
        let TimelinePage { file, title, log: Ok(test), counterexample } = self else { return Vec::new() };
        let Some(CounterexampleLog { log, is_same }) = counterexample else {
            return vec![(file, with_log(&title, &test))];
        };
        if fit_together(&log, &test) {
            return vec![(file, with_counterexample(&title, &log, is_same, FailedTest::Log(&test)))];
        }
        let own = file.replace(".timeline.html", "-test.timeline.html");
        let page = with_counterexample(&title, &log, is_same, FailedTest::File(&own));
        vec![(own, with_log(&title, &test)), (file, page)]
    }
}

pub(super) struct ShownTests<'a> {
    results: &'a Results,
    tests: Vec<&'a GradedTest>,
    /// The last visibility of which tests are shown.
    latest: Visibility,
    /// The causes whose example is in one of these tests, each with that test.
    causes: Vec<(&'a ExampleRun, &'a GradedTest)>,
}

impl<'a> ShownTests<'a> {
    pub(super) fn new(results: &'a Results, latest: Visibility) -> Self {
        let tests = Vec::from_iter(results.tests.iter().filter(|test| test.visibility <= latest));
        let with_test =
            |cause: &'a ExampleRun| Some((cause, *tests.iter().find(|it| it.name == cause.test)?));
        ShownTests { results, causes: results.causes.iter().filter_map(with_test).collect(), tests, latest }
    }

    /// The tests that the student sees at once.
    fn visible(&self) -> impl Iterator<Item = &'a GradedTest> {
        self.tests.iter().copied().filter(|test| test.visibility == Visibility::Visible)
    }

    fn name(&self, test: &'a GradedTest) -> &'a str {
        unique_name(&test.name, self.results.tests.iter().map(|it| it.name.as_str()))
    }

    /// The only constructor of a [`ShownFailure`]. Grades of early releases have no `violation`.
    fn failure(
        &self,
        test: &'a GradedTest,
        seed: u64,
        violation: Option<&ViolationSummary>,
        texts: [&str; 2],
    ) -> ShownFailure {
        let [headline, report] = texts.map(str::to_owned);
        if self.results.is_published(seed) {
            let command = self.command(test, seed, violation);
            return ShownFailure::Published { seed, headline, report, command };
        }
        let rule = violation.and_then(|violation| violation.example.rule.as_deref());
        ShownFailure::Secret(SecretFailure::new(
            rule,
            &headline,
            violation.and_then(|violation| test.locations.get(&violation.key)),
        ))
    }

    /// The command that repeats a run up to a violation, in the student's tree.
    fn command(&self, test: &'a GradedTest, seed: u64, violation: Option<&ViolationSummary>) -> String {
        let Results { built_with, memory_mib, .. } = self.results;
        let after = violation
            .filter(|violation| violation.example.seed == seed)
            .map_or(&test.after, |violation| &violation.after);
        let processor = built_with.split_whitespace().rev().nth(1);
        let platform = processor.map(|processor| format!("@{}", Platform::of(built_with, processor)));
        let seed = format!("{seed}{}", platform.unwrap_or_default());
        let command = replay_command(self.name(test), &seed, after);
        // Only a failure without a rule can come from the limit.
        match memory_mib.filter(|_| violation.is_none_or(|violation| violation.example.rule.is_none())) {
            Some(mib) => command.replacen("cargo lab", &format!("cargo lab LAB_MEMORY={mib}"), 1),
            None => command,
        }
    }

    fn warnings(&self, test: &'a GradedTest) -> impl Iterator<Item = &'a CountedWarning> {
        test.warnings.list.iter().filter(|warning| self.results.is_published(warning.seed))
    }

    pub(super) fn rows_of_tests(&self) -> impl Iterator<Item = ReportRow> {
        // One habit gives the same warning in every test, so only the first row has it.
        let mut shown = BTreeSet::new();
        self.tests.iter().map(move |test| {
            let is_new = |warning: &&'a CountedWarning| {
                warning.kind != WarningKind::Suspicious || shown.insert((test.visibility, &warning.text))
            };
            let counted =
                |it: &CountedWarning| format!("{} (in {} of {} runs)", it.text, it.runs, test.passed);
            let mut warnings = Vec::from_iter(self.warnings(test).filter(is_new).map(counted));
            if self.warnings(test).count() < test.warnings.list.len() {
                warnings.push("those that only secret seeds gave are not shown".to_owned());
            }
            ReportRow {
                visibility: test.visibility,
                points: self.results.points_left(test),
                points_max: test.points_max,
                cpu_s: test.cpu_s,
                warnings,
                failure: test.seed.map(|seed| self.failure_of_test(test, seed)),
                ..ReportRow::new(self.name(test), Some(test.lab), test.status, result(test))
            }
        })
    }

    fn failure_of_test(&self, test: &'a GradedTest, seed: u64) -> ShownFailure {
        let violation = test.violations.iter().find(|violation| test.failed_by(&violation.key));
        let failure = |headline: &str, report: &str| self.failure(test, seed, violation, [headline, report]);
        let is_listed = self.results.scoring == Scoring::ByRule && self.results.is_published(seed);
        let is_this_run =
            |cause: &ExampleRun| cause.test == test.name && cause.violation.example.seed == seed;
        match (1..).zip(&self.causes).find(|(_, (cause, _))| test.failed_by(&cause.violation.key)) {
            Some((nth, _)) if is_listed => failure(&format!("see failure kind {nth}"), ""),
            // The repeated run has the better report.
            Some((_, (it, _))) if is_this_run(it) && !it.report.is_empty() => {
                failure(&test.headline, &it.report)
            }
            _ => failure(&test.headline, &test.report),
        }
    }

    /// If the grade is scored by rule, a row for each cause, with its cost and its report. Further rows have the lost
    /// points that no cause explains.
    pub(super) fn rows_of_causes(&self) -> Vec<ReportRow> {
        if self.results.scoring != Scoring::ByRule {
            return Vec::new();
        }
        let costs = costs(self.results, &self.causes, self.latest);
        let costs_of = |cause, visibility| {
            Vec::from_iter(costs.iter().filter(|cost| (cost.cause, cost.visibility) == (cause, visibility)))
        };
        let causes = self.causes.iter().enumerate();
        let mut rows = Vec::from_iter(
            causes.map(|(at, (_, test))| self.row_of_cause(at, &costs_of(Some(at), test.visibility))),
        );
        let unexplained = [
            (Visibility::Visible, "Other kinds of failure"),
            (Visibility::AfterDueDate, "Other kinds of failure in tests that are shown after the due date"),
            (Visibility::AfterPublished, "Other kinds of failure in tests that are shown with the grades"),
            (Visibility::Hidden, "Tests that are not shown"),
        ];
        let has_run = matches!(self.results.state, GradeState::Graded | GradeState::Incomplete);
        for (visibility, name) in unexplained {
            let costs = costs_of(None, visibility);
            if has_run && !costs.is_empty() {
                let result = format!("cost {}.", cost_text(&costs, "passed but broke a rule"));
                rows.push(ReportRow::of_cause(name, None, visibility, result));
            }
        }
        let stored = self.results.deductions.iter().filter(|_| self.results.has_earlier_formula());
        rows.extend(stored.map(|deduction| self.row_of_stored(deduction)));
        rows
    }

    fn row_of_cause(&self, at: usize, costs: &[&Cost<'a>]) -> ReportRow {
        let (ExampleRun { violation, report, .. }, test) = self.causes[at];
        let rule = violation.example.rule.as_deref().and_then(rules::named);
        let rule = rule.map(|rule| format!(", rule {}", rule.id)).unwrap_or_default();
        let mut result = self.cost_and_example(costs, test);
        let earlier = Vec::from_iter(violation.after.iter().filter_map(|rule| Some(rules::named(rule)?.id)));
        if !earlier.is_empty() {
            result +=
                &format!(" (that run had broken {} before, which may be the reason)", earlier.join(", "));
        }
        let texts = [&violation.example.headline, report].map(String::as_str);
        ReportRow {
            failure: Some(self.failure(test, violation.example.seed, Some(violation), texts)),
            ..ReportRow::of_cause(
                &format!("Failure kind {}{rule}", at + 1),
                Some(test.lab),
                test.visibility,
                result,
            )
        }
    }

    /// The cost of a cause, and the test of its report. That test may have lost its points to another cause.
    fn cost_and_example(&self, costs: &[&Cost<'a>], example: &'a GradedTest) -> String {
        let name = self.name(example);
        let charged = Vec::from_iter(costs.iter().flat_map(|cost| &cost.tests).map(|test| self.name(test)));
        let cost = cost_text(costs, "passed despite it");
        if charged.is_empty() {
            return format!("costs nothing in the tests that are shown here. In {name}");
        }
        if charged.contains(&name) {
            return format!("costs {cost}. In {name}");
        }
        let more = if charged.len() > NAMED_MAX { " and others" } else { "" };
        let charged = charged[..charged.len().min(NAMED_MAX)].join(", ");
        let why = if example.status == TestStatus::Failed {
            "failed for another reason"
        } else {
            "lost nothing by it"
        };
        format!("costs {cost}, in {charged}{more}. It also shows in {name}, which {why}")
    }

    /// A deduction by the earlier formula, which belongs to a lab and not to a test.
    fn row_of_stored(&self, Deduction { rule, lab, points }: &Deduction) -> ReportRow {
        let (why, visibility) = match rule.as_deref() {
            None => (UNTESTED.to_owned(), Visibility::Visible),
            Some(rule) if self.visible().any(|test| test.broken_rules().contains(&rule)) => {
                (format!("rule {rule} is broken"), Visibility::Visible)
            }
            Some(_) => ("a rule is broken in a test that is not shown".to_owned(), Visibility::Hidden),
        };
        let name = format!("Deduction of {} in lab {lab}", counted(*points, "point"));
        ReportRow { points: rounded(-points), ..ReportRow::of_cause(&name, Some(*lab), visibility, why) }
    }

    /// The warnings of the visible tests, and what it takes to see a failure again.
    pub(super) fn remarks(&self) -> Vec<String> {
        let warnings = self.visible().flat_map(|test| self.warnings(test));
        let of_code =
            BTreeSet::from_iter(warnings.filter(|it| it.kind == WarningKind::Suspicious).map(|it| &it.text));
        let of_code =
            of_code.iter().take(QUOTED_MAX).map(|text| format!("Warning, which costs no points: {text}"));
        let relaxed = BTreeSet::from_iter(self.visible().flat_map(|test| &test.published_relaxed_checks));
        let relaxed =
            relaxed.iter().take(RELAXED_MAX).map(|check| format!("Note, which costs no points: {check}"));
        let mut remarks = Vec::from_iter(of_code.chain(relaxed));
        let untested = Vec::from_iter(self.visible().filter(|it| it.is_untested()).map(|it| self.name(it)));
        if !untested.is_empty() {
            let names = untested.join(", ");
            remarks.push(format!("Passed, but skipped or without meeting the test's precondition: {names}"));
        }
        let failed = |is_published| {
            self.visible().find(|test| {
                let mut seeds = test.violations.iter().map(|it| it.example.seed).chain(test.seed);
                seeds.any(|seed| self.results.is_published(seed) == is_published)
            })
        };
        let built_with = &self.results.built_with;
        if failed(true).is_some() && !built_with.is_empty() {
            remarks.push(format!("To replay a seed, you need {built_with}: see docs/seeds.md"));
        }
        remarks.extend(failed(false).map(|test| {
            let command = format!("cargo lab run {} --seeds 200", self.name(test));
            format!("A run with a secret seed has no report. To look for a seed of your own: {command}")
        }));
        remarks
    }

    /// The counterexample, with the command that saves and plays it.
    pub(super) fn counterexample(&self) -> Option<String> {
        let mut public =
            self.causes.iter().filter(|(cause, test)| self.results.is_public(test, &cause.violation));
        let (GradedCounterexample { text, moves, .. }, test) =
            public.find_map(|(cause, test)| Some((cause.counterexample.as_ref()?, *test)))?;
        // The counterexample of a later grade needs another file.
        let name = format!("grade-{:04x}", fingerprint([moves.as_bytes()]) as u16);
        Some(format!(
            "The search for a counterexample began from the failure of {}. Its result:\n{text}\n\
             It needs no particular compiler or processor. To save it as a test of your own, and play it:\n\
             cargo lab play --save {name} --moves \"{moves}\"",
            self.name(test)
        ))
    }

    pub(super) fn pages(&self) -> Vec<TimelinePage> {
        let pages = (1..).zip(&self.causes).map(|(nth, (cause, test))| {
            let (name, seed) = (self.name(test), cause.violation.example.seed);
            let why = || cause.why_no_page.clone().unwrap_or_else(|| "its run was not recorded".to_owned());
            let (title, log) = match self.results.is_published(seed) {
                true => (format!("{name}, seed {seed}"), cause.log.clone().ok_or_else(why)),
                false => (name.to_owned(), Err("its seed is secret".to_owned())),
            };
            let public =
                cause.counterexample.as_ref().filter(|_| self.results.is_public(test, &cause.violation));
            let counterexample = public.and_then(|found| found.page.clone());
            TimelinePage { file: format!("cause-{nth}.timeline.html"), title, log, counterexample }
        });
        pages.collect()
    }
}

/// The line of a test without any text of its runs.
fn result(test: &GradedTest) -> String {
    match test.seed {
        Some(_) => test.runs(),
        None if test.headline.starts_with(NOT_RUNNABLE) => format!("{}; {NOT_RUNNABLE}", test.runs()),
        None => test.line(),
    }
}

/// The sum of these costs, with its parts. `passed` describes the tests that have lost only a share.
fn cost_text(costs: &[&Cost<'_>], passed: &str) -> String {
    let parts = costs.iter().map(|cost| {
        let (tests, how) =
            (counted(cost.tests.len() as f64, "test"), if cost.has_failed { "failed" } else { passed });
        format!("{} in {tests} that {how}", number(cost.points))
    });
    let points = counted(total(costs.iter().map(|cost| cost.points)), "point");
    format!("{points} ({})", Vec::from_iter(parts).join("; "))
}

fn counted(count: f64, noun: &str) -> String {
    format!("{} {noun}{}", number(count), if count == 1.0 { "" } else { "s" })
}
