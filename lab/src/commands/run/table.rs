//! The tables at the end of a run.

use std::time::Duration;

use crate::course::names::Names;
use crate::engine::workspace::Selection;
use crate::grading::policy::{Policy, points_text};
use crate::grading::preview::Preview;
use crate::grading::scoring::{Deduction, ScoredTest, UNTESTED};
use crate::outcome::breach::{Breach, replay_command};
use crate::outcome::tally::{Outcome, Tally};
use crate::terminal::text::folded;

/// A table with one row for each lab.
pub(super) fn by_lab(selection: &Selection, tallies: &[Tally], names: &Names) -> String {
    let width = selection.tests.iter().map(|test| names.label(test.lab).len()).fold(4, usize::max);
    let mut table = format!(
        "{:<width$} {:>6} {:>7} {:>7} {:>8} {:>8} {:>9}\n",
        "lab", "tests", "passed", "failed", "unknown", "runs", "CPU"
    );
    for lab in names.syllabus().labs_then_others() {
        let of_lab: Vec<&Tally> = selection
            .tests
            .iter()
            .zip(tallies)
            .filter(|(test, _)| test.lab == lab)
            .map(|(_, tally)| tally)
            .collect();
        if of_lab.is_empty() {
            continue;
        }
        let count = |of: fn(Outcome<'_>) -> bool| of_lab.iter().filter(|tally| of(tally.outcome())).count();
        let runs: u32 = of_lab.iter().map(|tally| tally.tried()).sum();
        let cpu: Duration = of_lab.iter().map(|tally| tally.cpu).sum();
        table += &format!(
            "{:<width$} {:>6} {:>7} {:>7} {:>8} {:>8} {:>7.1} s\n",
            names.label(lab),
            of_lab.len(),
            count(|outcome| outcome.is_pass()),
            count(|outcome| outcome.is_failure()),
            count(|outcome| !outcome.is_pass() && !outcome.is_failure()),
            runs,
            cpu.as_secs_f64()
        );
    }
    let untested =
        selection.tests.iter().zip(tallies).filter(|(_, it)| matches!(it.outcome(), Outcome::Untested));
    let untested: Vec<&str> = untested.map(|(test, _)| selection.name_of(test)).collect();
    if !untested.is_empty() {
        let said =
            format!("passed, but skipped or without reaching the situation to test: {}", untested.join(", "));
        table += &format!("{}\n", folded(&said, 2));
    }
    table
}

/// The points that the grader would give for these tests and seeds.
pub(super) fn points(selection: &Selection, tallies: &[Tally], policy: &Policy, preview: &Preview) -> String {
    let sum = |of: fn(Outcome<'_>) -> bool| -> f64 {
        let tests = selection.tests.iter().zip(tallies).filter(|(_, tally)| of(tally.outcome()));
        tests.map(|(test, _)| policy.points_of(&test.name)).sum()
    };
    let [won, open, most] =
        [sum(|it| it.is_pass()), sum(|it| !it.is_pass() && !it.is_failure()), sum(|_| true)];
    let line =
        |won| format!("{} of {} points for what the policy publishes", points_text(won), points_text(most));
    if preview.refusal.is_some() {
        return format!("{}, because the grader would refuse this tree\n", line(0.0));
    }
    let (deducted, lines) = deductions(selection, tallies, policy);
    let open = if open > 0.0 { format!("; {} more are undecided", points_text(open)) } else { String::new() };
    let doubt =
        if preview.adds_crates { ", but none where the code needs a crate that you added" } else { "" };
    format!("{lines}{}{doubt}{open}\n", line(won - deducted))
}

/// The sum of the deductions for broken rules, and two lines about each.
fn deductions(selection: &Selection, tallies: &[Tally], policy: &Policy) -> (f64, String) {
    let order = Vec::from_iter(policy.syllabus().labs_then_others());
    let mut tests =
        Vec::from_iter(selection.tests.iter().zip(tallies).map(|(test, it)| (test, it, it.breaches.list())));
    tests.sort_by_key(|(test, ..)| order.iter().position(|lab| *lab == test.lab));
    let scored = Vec::from_iter(tests.iter().map(|(test, tally, breaches)| {
        let points_max = policy.points_of(&test.name);
        let points = if tally.outcome().is_pass() { points_max } else { 0.0 };
        let is_untested = matches!(tally.outcome(), Outcome::Untested);
        ScoredTest { lab: test.lab, points, points_max, breaches, is_untested }
    }));
    let (deductions, mut lines) = (policy.deductions(&scored), String::new());
    for Deduction { rule, lab, points } in &deductions {
        let Some(rule) = rule else {
            lines +=
                &(folded(&format!("-{} points in lab {lab}. {UNTESTED}", points_text(*points)), 2) + "\n");
            continue;
        };
        let all = tests.iter().flat_map(|(test, _, breaches)| breaches.iter().map(move |it| (test, it)));
        let of_rule = all.filter(|(_, breach)| breach.example.rule.as_ref() == Some(rule));
        if let Some((test, Breach { example, after, .. })) = of_rule.min_by_key(|(_, it)| it.after.len()) {
            let said = format!("-{} points, rule {rule}: {}", points_text(*points), example.headline);
            let command = replay_command(selection.name_of(test), &example.seed.to_string(), after);
            lines += &format!("{}\n  {command}\n", folded(&said, 2));
        }
    }
    (deductions.iter().map(|deduction| deduction.points).sum(), lines)
}
