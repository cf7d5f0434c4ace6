//! The tables at the end of a run.

use std::collections::BTreeMap;
use std::time::Duration;

use lab_core::course::names::Names;
use lab_core::engine::workspace::{Selection, Test};
use lab_core::grading::policy::{Policy, points_text};
use lab_core::grading::preview::Preview;
use lab_core::grading::rounding::{apportioned, rounded, total};
use lab_core::grading::score_sheet::ScoreSheet;
use lab_core::grading::scoring::{Deduction, ScoredTest};
use lab_core::outcome::tally::{Outcome, Tally};
use lab_core::outcome::violation_summary::{ViolationSummary, replay_command};
use lab_core::terminal::text::{counted, folded};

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
        let said = format!(
            "passed, but skipped or without meeting the test's precondition: {}",
            untested.join(", ")
        );
        table += &format!("{}\n", folded(&said, 2));
    }
    table
}

/// The points that the grader would give for these tests and seeds, and the reasons why its total may differ.
pub(super) fn points(
    selection: &Selection,
    tallies: &[Tally],
    policy: &Policy,
    preview: &Preview,
    names: &Names,
) -> String {
    let line = |won| {
        let most = total(selection.tests.iter().map(|test| policy.points_of(&test.name)));
        format!("{} of {} points for what the policy publishes", points_text(won), points_text(most))
    };
    let is_refused = |test: &Test| preview.refuses(test.lab.package());
    if selection.tests.iter().all(is_refused) {
        return format!("{}, because the grader would refuse this code\n", line(0.0));
    }
    let accepted = selection.tests.iter().zip(tallies).filter(|(test, _)| !is_refused(test));
    let accepted = &Vec::from_iter(accepted);
    let sum = |of: fn(Outcome<'_>) -> bool| -> f64 {
        let tests = accepted.iter().filter(|(_, tally)| of(tally.outcome()));
        total(tests.map(|(test, _)| policy.points_of(&test.name)))
    };
    let [open, most] = [sum(|it| !it.is_pass() && !it.is_failure()), sum(|_| true)];
    let ScoreSheet { labs, caps } = ScoreSheet::of(policy, accepted);
    let capped = total(labs.into_values());
    let points = total(caps.iter().map(|cap| cap.lost).chain([capped]));
    let mut losses = losses(selection, accepted, policy);
    let costs = Vec::from_iter(losses.values().map(|losses| total(losses.iter().map(|loss| loss.lost))));
    let costs = apportioned(&costs, rounded(most) - rounded(open) - rounded(points));
    let lost =
        apportioned(&Vec::from_iter(caps.iter().map(|cap| cap.lost)), rounded(points) - rounded(capped));
    let caps = caps.iter().zip(lost).map(|(cap, lost)| {
        let text = cap.explanation(&names.label(cap.lab), |_| true);
        let cost = if lost > 0.0 { format!("-{} points", points_text(lost)) } else { "note".to_owned() };
        folded(&format!("{cost}: {text}"), 2) + "\n"
    });
    let entries =
        losses.iter_mut().zip(costs).map(|((rule, losses), cost)| entry(rule.as_deref(), cost, losses));
    let seeds =
        policy.may_lack_seeds().then_some("The grader may add secret seeds, which can fail further tests.");
    let notes = seeds.into_iter().chain(policy.differences_at_home());
    let notes = notes.map(|why| folded(&format!("note: {why}"), 2) + "\n");
    let open = if open > 0.0 { format!("; {} more are undecided", points_text(open)) } else { String::new() };
    let doubt = if accepted.len() < selection.tests.len() {
        ", with none for the labs whose code the grader would refuse"
    } else if preview.adds_crates {
        ", but none where the code needs a crate that you added"
    } else {
        ""
    };
    format!("{}{doubt}{open}\n{}", line(capped), String::from_iter(entries.chain(caps).chain(notes)))
}

/// The losses under each rule, and those without one.
type Losses<'a> = BTreeMap<Option<String>, Vec<Loss<'a>>>;

/// Empty unless the policy scores by rule.
fn losses<'a>(selection: &'a Selection, results: &[(&'a Test, &Tally)], policy: &Policy) -> Losses<'a> {
    let mut losses = Losses::new();
    let Some(formula) = policy.deduction_policy() else { return losses };
    for (test, tally) in results {
        let (points, violations) = (policy.points_of(&test.name), &tally.breaches.list());
        let mut add = |rule: Option<String>, lost: f64, share: String| {
            let violation = violations.iter().find(|violation| violation.example.rule == rule).cloned();
            losses.entry(rule).or_default().push(Loss {
                test: selection.name_of(test),
                points,
                lost,
                share,
                violation,
            });
        };
        if tally.outcome().is_failure() {
            add(tally.first.as_ref().and_then(|it| it.failure.rule.clone()), points, "failed: all".into());
        } else if tally.outcome().is_pass() {
            // With 100 points, each deduction is a percentage.
            let scored = ScoredTest { lab: test.lab, points: 100.0, breaches: violations };
            for Deduction { rule, points: percent, .. } in formula.apply(&[scored]) {
                add(rule, points * percent / 100.0, format!("passed: {} %", points_text(percent)));
            }
        }
    }
    losses
}

/// The part of its `points` that one test has `lost` for one rule.
struct Loss<'a> {
    test: &'a str,
    points: f64,
    lost: f64,
    /// The test's result and that part, in words.
    share: String,
    violation: Option<ViolationSummary>,
}

/// The cost of a rule, the terms of that sum, and a run that shows it.
fn entry(rule: Option<&str>, cost: f64, losses: &mut [Loss<'_>]) -> String {
    let title = rule.map_or("failures without a rule".to_owned(), |rule| format!("rule {rule}"));
    let mut text = format!("-{} points, {title}\n", points_text(cost));
    losses.sort_by(|one, other| one.share.cmp(&other.share));
    for alike in losses.chunk_by(|one, other| one.share == other.share) {
        let points = points_text(alike.iter().map(|it| it.points).sum());
        text += &format!("  {} {} of {points} points\n", counted(alike.len(), "test"), alike[0].share);
    }
    let violations = losses.iter().filter_map(|loss| Some((loss.test, loss.violation.as_ref()?)));
    if let Some((test, ViolationSummary { example, after, .. })) =
        violations.min_by_key(|(_, it)| it.after.len())
    {
        let command = replay_command(test, &example.seed.to_string(), after);
        text += &format!("  {}\n  {command}\n", folded(&example.headline, 2));
    }
    text
}
