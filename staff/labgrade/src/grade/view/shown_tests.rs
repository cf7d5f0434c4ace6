//! [`ShownTests`]: makes the rows, remarks and pages of the tests that a student may see. This is the only code that
//! takes a text of a run into a student's view, and it does so only if the run's seed is published.

use std::collections::BTreeSet;

use lab::engine::workspace::unique_name;
use lab::grading::scoring::{Deduction, Scoring, UNTESTED};
use lab::outcome::breach::{Breach, replay_command};
use lab::outcome::warnings::{CountedWarning, WarningKind};
use labrecord::rules;
use labsim_protocol::Platform;

use super::super::policy::Visibility;
use super::super::results::{ExampleRun, GradedTest, NOT_RUNNABLE, Results, Status, number, total};
use super::failure::{Failure, SecretFailure};
use super::row::Row;

/// The number of relaxed checks that a summary quotes.
const RELAXED_MAX: usize = 8;
/// The number of different warnings that a summary quotes.
const QUOTED_MAX: usize = 3;

/// The timeline page of a cause.
pub(in super::super) struct Page {
    pub(in super::super) file: String,
    pub(in super::super) title: String,
    /// The packed event log, or the reason why the cause has no page.
    pub(in super::super) log: Result<String, String>,
}

pub(super) struct ShownTests<'a> {
    results: &'a Results,
    tests: Vec<&'a GradedTest>,
    /// The causes whose example is in one of these tests, each with that test.
    causes: Vec<(&'a ExampleRun, &'a GradedTest)>,
}

impl<'a> ShownTests<'a> {
    pub(super) fn new(results: &'a Results, tests: Vec<&'a GradedTest>) -> Self {
        let with_test =
            |cause: &'a ExampleRun| Some((cause, *tests.iter().find(|it| it.name == cause.test)?));
        ShownTests { results, causes: results.causes.iter().filter_map(with_test).collect(), tests }
    }

    /// The tests that the student sees at once.
    fn visible(&self) -> impl Iterator<Item = &'a GradedTest> {
        self.tests.iter().copied().filter(|test| test.visibility == Visibility::Visible)
    }

    fn name(&self, test: &'a GradedTest) -> &'a str {
        unique_name(&test.name, self.results.tests.iter().map(|it| it.name.as_str()))
    }

    /// The only constructor of a [`Failure`]. Grades of early releases have no `breach`.
    fn failure(&self, test: &'a GradedTest, seed: u64, breach: Option<&Breach>, texts: [&str; 2]) -> Failure {
        let [headline, report] = texts.map(str::to_owned);
        if self.results.is_published(seed) {
            let command = self.command(test, seed, breach);
            return Failure::Published { seed, headline, report, command };
        }
        let rule = breach.and_then(|it| it.example.rule.as_deref());
        Failure::Secret(SecretFailure::new(rule, &headline, breach.and_then(|it| test.places.get(&it.key))))
    }

    /// The command that repeats a run up to a breach, in the student's tree.
    fn command(&self, test: &'a GradedTest, seed: u64, breach: Option<&Breach>) -> String {
        let Results { built_with, memory_mib, .. } = self.results;
        let after = breach.filter(|it| it.example.seed == seed).map_or(&test.after, |it| &it.after);
        let processor = built_with.split_whitespace().rev().nth(1);
        let platform = processor.map(|processor| format!("@{}", Platform::of(built_with, processor)));
        let seed = format!("{seed}{}", platform.unwrap_or_default());
        // Only a failure without a rule can come from the limit.
        let memory = memory_mib
            .filter(|_| breach.is_none_or(|it| it.example.rule.is_none()))
            .map(|mib| format!("LAB_MEMORY={mib} "));
        memory.unwrap_or_default() + &replay_command(self.name(test), &seed, after)
    }

    fn warnings(&self, test: &'a GradedTest) -> impl Iterator<Item = &'a CountedWarning> {
        test.warnings.list.iter().filter(|warning| self.results.is_published(warning.seed))
    }

    pub(super) fn rows_of_tests(&self) -> impl Iterator<Item = Row> {
        self.tests.iter().map(|test| {
            let counted =
                |it: &CountedWarning| format!("{} (in {} of {} runs)", it.text, it.runs, test.passed);
            let mut warnings = Vec::from_iter(self.warnings(test).map(counted));
            if warnings.len() < test.warnings.list.len() {
                warnings.push("those that only secret seeds gave are not shown".to_owned());
            }
            Row {
                visibility: test.visibility,
                points: self.results.points_left(test),
                points_max: test.points_max,
                cpu_s: test.cpu_s,
                warnings,
                failure: test.seed.map(|seed| self.failure_of_test(test, seed)),
                ..Row::new(self.name(test), Some(test.lab), test.status, result(test))
            }
        })
    }

    fn failure_of_test(&self, test: &'a GradedTest, seed: u64) -> Failure {
        let breach = test.breaches.iter().find(|it| test.failed_by(&it.key));
        let failure = |headline: &str, report: &str| self.failure(test, seed, breach, [headline, report]);
        let is_listed = self.results.scoring == Scoring::ByRule && self.results.is_published(seed);
        let is_this_run = |cause: &ExampleRun| cause.test == test.name && cause.breach.example.seed == seed;
        match (1..).zip(&self.causes).find(|(_, (cause, _))| test.failed_by(&cause.breach.key)) {
            Some((nth, _)) if is_listed => failure(&format!("see cause {nth}"), ""),
            // The repeated run has the better report.
            Some((_, (it, _))) if is_this_run(it) && !it.report.is_empty() => {
                failure(&test.headline, &it.report)
            }
            _ => failure(&test.headline, &test.report),
        }
    }

    /// If the grade is scored by rule, a row for each cause, with its cost and its report.
    pub(super) fn rows_of_causes(&self) -> Vec<Row> {
        let causes = (1..).zip(&self.causes).filter(|_| self.results.scoring == Scoring::ByRule);
        let rows = causes.map(|(nth, (ExampleRun { breach, report, .. }, test))| {
            let rule = breach.example.rule.as_deref().and_then(rules::named);
            let name =
                format!("Cause {nth}{}", rule.map(|it| format!(", rule {}", it.id)).unwrap_or_default());
            let mut result = format!("{} In {}", self.cost(breach, test.visibility), self.name(test));
            let earlier = Vec::from_iter(breach.after.iter().filter_map(|it| Some(rules::named(it)?.id)));
            if !earlier.is_empty() {
                result +=
                    &format!(" (that run had broken {} before, which may be the reason)", earlier.join(", "));
            }
            let texts = [&breach.example.headline, report].map(String::as_str);
            Row {
                visibility: test.visibility,
                failure: Some(self.failure(test, breach.example.seed, Some(breach), texts)),
                ..Row::new(&name, Some(test.lab), Status::Failed, result)
            }
        });
        let stored = self.results.deductions.iter().filter(|_| self.results.has_earlier_formula());
        rows.chain(stored.map(|deduction| self.row_of_stored(deduction))).collect()
    }

    /// A sentence on the points that a kind of breach has cost in the tests with this visibility.
    fn cost(&self, breach: &Breach, visibility: Visibility) -> String {
        let tests = || self.tests.iter().filter(|test| test.visibility == visibility);
        let lost = Vec::from_iter(tests().filter(|it| it.failed_by(&breach.key)).map(|it| it.points_max));
        let deductions = tests().flat_map(|test| self.results.deductions_of(test));
        let of_rule = deductions.filter(|it| it.rule == breach.example.rule && it.points > 0.0);
        let deducted = Vec::from_iter(of_rule.map(|it| it.points));
        let part = |points: &[f64], how: &str| {
            let (sum, tests) = (total(points.iter().copied()), counted(points.len() as f64, "test"));
            (!points.is_empty()).then(|| format!("{} in {tests} that {how}", number(sum)))
        };
        let parts =
            Vec::from_iter(part(&lost, "failed").into_iter().chain(part(&deducted, "passed despite it")));
        if parts.is_empty() {
            return "fails no test that is shown here.".to_owned();
        }
        format!("costs {} ({}).", counted(total(lost.into_iter().chain(deducted)), "point"), parts.join("; "))
    }

    /// A deduction by the earlier formula, which belongs to a lab and not to a test.
    fn row_of_stored(&self, Deduction { rule, lab, points }: &Deduction) -> Row {
        let (why, visibility) = match rule.as_deref() {
            None => (UNTESTED.to_owned(), Visibility::Visible),
            Some(rule) if self.visible().any(|test| test.broken_rules().contains(&rule)) => {
                (format!("rule {rule} is broken"), Visibility::Visible)
            }
            Some(_) => ("a rule is broken in a test that is not shown".to_owned(), Visibility::Hidden),
        };
        let name = format!("Deduction of {} in lab {lab}", counted(*points, "point"));
        Row { points: 0.0 - points, visibility, ..Row::new(&name, Some(*lab), Status::Failed, why) }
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
            remarks.push(format!("Passed, but skipped or without reaching the situation to test: {names}"));
        }
        let failed = |is_published| {
            self.visible().find(|test| {
                let mut seeds = test.breaches.iter().map(|it| it.example.seed).chain(test.seed);
                seeds.any(|seed| self.results.is_published(seed) == is_published)
            })
        };
        let built_with = &self.results.built_with;
        if failed(true).is_some() && !built_with.is_empty() {
            remarks
                .push(format!("To replay a seed, you need {built_with}: see \"Seeds\" in docs/running.md"));
        }
        remarks.extend(failed(false).map(|test| {
            let command = format!("cargo lab run {} --seeds 200", self.name(test));
            format!("A run with a secret seed has no report. To look for a seed of your own: {command}")
        }));
        remarks
    }

    pub(super) fn pages(&self) -> Vec<Page> {
        let pages = (1..).zip(&self.causes).map(|(nth, (cause, test))| {
            let (name, seed) = (self.name(test), cause.breach.example.seed);
            let why = || cause.why_no_page.clone().unwrap_or_else(|| "its run was not recorded".to_owned());
            let (title, log) = match self.results.is_published(seed) {
                true => (format!("{name}, seed {seed}"), cause.log.clone().ok_or_else(why)),
                false => (name.to_owned(), Err("its seed is secret".to_owned())),
            };
            Page { file: format!("cause-{nth}.timeline.html"), title, log }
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

fn counted(count: f64, noun: &str) -> String {
    format!("{} {noun}{}", number(count), if count == 1.0 { "" } else { "s" })
}
