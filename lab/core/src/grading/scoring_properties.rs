//! The properties that define scoring by rule, with and without a cap, on random runs. These go through the batches and
//! the tally as real ones do.

use suite_protocol::{ToleratedViolation, Warning, WarningKind};

use super::policy::Policy;
use super::score_sheet::ScoreSheet;
use super::scoring::Scoring;
use crate::course::labs::Lab;
use crate::engine::workspace::Test;
use crate::outcome::run::{FinishedRun, RunResult};

const RULES: [&str; 5] =
    ["commit-rule", "heartbeats", "log-matching", "step-down", "acknowledged-entries-stay"];
/// The policy gives the first test an own rule, and its lab gives one to the last. With a cap, the policy also makes
/// the second a safety test.
const TESTS: [&str; 5] = ["a_2A", "b_2A", "c_2B", "d_2B", "late_append_2B"];
/// Enough for three batches.
const SEEDS: usize = 5;
const ROUNDING: f64 = 1e-9;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    Tolerated(&'static str),
    /// It ends the run, and so hides the events after it.
    Failure(Option<&'static str>),
    Warning(WarningKind),
}

/// A policy and a submission.
#[derive(Clone, Debug)]
struct Case {
    policy: Policy,
    /// Each with its test and the position of its seed.
    events: Vec<(&'static str, usize, Event)>,
}

fn cases() -> impl Iterator<Item = Case> {
    // Knuth's linear congruential generator, with a fixed seed.
    let mut state = 1_u64;
    let mut below = move |limit: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as usize % limit
    };
    (0..200).map(move |_| {
        let (each, limit) = [(10, 30), (1 + below(100), 1 + below(100)), (0, 30)][below(5) / 2];
        let policy = format!(
            "scoring = 'by-rule'
             seeds = {{ published = {{ first = 1, count = 4 }}, derived = 1 }}
             deduction = {{ percent_per_rule = {each}, percent_max = {limit} }}
             test = {{ a_2A.rules = ['heartbeats'], c_2B.points = {} }}",
            1 + below(50)
        );
        let mut events = Vec::new();
        for _ in 0..below(25) {
            let (test, seed, rule) = (TESTS[below(TESTS.len())], below(SEEDS), RULES[below(RULES.len())]);
            let kind = [WarningKind::Suspicious, WarningKind::NotExercised, WarningKind::Skipped][below(3)];
            match below(10) {
                0 => events.extend((0..SEEDS).map(|seed| (test, seed, Event::Warning(kind)))),
                1 => events.push((test, seed, Event::Warning(kind))),
                2 => events.push((test, seed, Event::Failure([None, Some(rule)][below(2)]))),
                _ => events.push((test, seed, Event::Tolerated(rule))),
            }
        }
        Case { policy: toml::from_str(&policy).unwrap(), events }
    })
}

/// The same submissions, each under a policy with a cap.
fn capped_cases() -> impl Iterator<Item = Case> {
    cases().zip([0, 35, 60, 85, 100].into_iter().cycle()).enumerate().map(|(nth, (mut case, percent))| {
        let rules = if nth % 2 == 0 { "" } else { "rules = ['commit-rule', 'acknowledged-entries-stay']" };
        let policy = toml::to_string(&case.policy).unwrap();
        let more = format!("[test.b_2A]\nrules = ['commit-rule']\n[cap]\npercent = {percent}\n{rules}");
        case.policy = toml::from_str(&format!("{policy}\n{more}")).unwrap();
        case.policy.share_points(TESTS.into_iter());
        case
    })
}

impl Case {
    /// The result that the harness would report.
    fn run(&self, test: &str, seed: u64, seeds: &[u64]) -> FinishedRun {
        let mut run = FinishedRun { result: RunResult::Passed, ..FinishedRun::unknown("") };
        for (.., event) in self.events.iter().filter(|it| it.0 == test && seeds[it.1] == seed) {
            match (*event, self.policy.scoring) {
                (Event::Warning(kind), _) => run.warnings.push(Warning { kind, text: String::new() }),
                (Event::Tolerated(rule), Scoring::ByRule) => {
                    run.tolerated.push(ToleratedViolation { rule: rule.into(), headline: String::new() })
                }
                (Event::Tolerated(rule) | Event::Failure(Some(rule)), _) => {
                    run.violation.rule = Some(rule.into());
                    return FinishedRun { result: RunResult::Failed, ..run };
                }
                (Event::Failure(None), _) => return FinishedRun { result: RunResult::Failed, ..run },
            }
        }
        run
    }

    /// The points of labs 2A and 2B.
    fn points(&self) -> [f64; 2] {
        let results = TESTS.map(|test| {
            let (mut batches, seeds) = (self.policy.batches_of(test), self.policy.seeds_of(test));
            let mut tally = batches.tally();
            while let Some(batch) = batches.next(&mut tally) {
                batch.into_iter().for_each(|seed| tally.count(seed, self.run(test, seed, &seeds)));
            }
            (Test { name: test.into(), lab: Lab::of_test(test).unwrap(), suite: 0 }, tally)
        });
        let sheet = ScoreSheet::of(&self.policy, &results.each_ref().map(|(test, tally)| (test, tally)));
        ["2A", "2B"].map(|lab| sheet.labs[&lab.parse::<Lab>().unwrap()])
    }

    fn without(&self, is_removed: impl Fn(&(&str, usize, Event)) -> bool) -> Case {
        let events = self.events.iter().copied().filter(|it| !is_removed(it)).collect();
        Case { policy: self.policy.clone(), events }
    }
}

fn is_at_least(points: [f64; 2], other: [f64; 2]) -> bool {
    points.iter().zip(other).all(|(points, other)| points + ROUNDING >= other)
}

#[test]
fn a_repair_never_lowers_the_points() {
    for mut case in cases().chain(capped_cases()) {
        // Repairs follow each other until nothing is left, so this also covers the removal of several events.
        let mut before = case.points();
        while !case.events.is_empty() {
            let repaired = case.events.remove(case.events.len() / 3);
            let after = case.points();
            assert!(is_at_least(after, before), "without {repaired:?}: {case:?}");
            before = after;
        }
    }
}

/// Random runs seldom have a failure as the only reason why a broken rule does not show.
#[test]
fn the_repair_of_a_failure_that_hid_a_broken_rule_never_lowers_the_points() {
    for Case { policy, .. } in capped_cases().take(10) {
        for (test, rule) in TESTS.into_iter().flat_map(|test| RULES.map(|rule| (test, rule))) {
            for hidden in [Event::Tolerated(rule), Event::Failure(Some(rule))] {
                let events = vec![(test, 0, Event::Failure(None)), (test, 0, hidden)];
                let case = Case { policy: policy.clone(), events };
                let repaired = case.without(|(.., event)| *event == Event::Failure(None));
                assert!(is_at_least(repaired.points(), case.points()), "{case:?}");
            }
        }
    }
}

#[test]
fn a_lab_is_capped_exactly_while_a_safety_test_fails_or_breaks_a_rule_of_the_cap() {
    let mut lowered = 0;
    for case in capped_cases() {
        let settings = toml::Table::try_from(&case.policy).unwrap()["cap"].clone();
        let has_all_rules = settings.get("rules").is_none();
        let full = case.without(|_| true).points();
        let mut uncapped = case.clone();
        uncapped.policy.cap = None;
        let mut expected = uncapped.points();
        for (lab, safety_test) in [TESTS[1], TESTS[4]].into_iter().enumerate() {
            let caps = |&(test, _, event): &(&str, usize, Event)| match event {
                _ if test != safety_test => false,
                Event::Failure(_) => true,
                Event::Tolerated(rule) if has_all_rules => rule != "heartbeats",
                Event::Tolerated(rule) => [RULES[0], RULES[4]].contains(&rule),
                Event::Warning(_) => false,
            };
            let limit = full[lab] * settings["percent"].as_float().unwrap() / 100.0;
            if case.events.iter().any(caps) && expected[lab] > limit {
                (expected[lab], lowered) = (limit, lowered + 1);
            }
        }
        let points = case.points();
        assert!(is_at_least(points, expected) && is_at_least(expected, points), "{case:?}");
    }
    assert!(lowered > 0, "no cap had an effect");
}

#[test]
fn nobody_gets_less_than_by_test_but_a_broken_rule_costs() {
    for mut case in cases() {
        let (by_rule, full) = (case.points(), case.without(|_| true).points());
        let is_free = case.policy.deduction_policy().unwrap().percent_per_rule == 0.0;
        for &(test, _, event) in &case.events {
            let Event::Tolerated(rule) = event else { continue };
            let lab = usize::from(test.ends_with("2B"));
            let lost = full[lab] - by_rule[lab];
            let is_own = [(TESTS[0], RULES[1]), (TESTS[4], RULES[4])].contains(&(test, rule));
            assert!(if is_own { lost + ROUNDING >= 1.0 } else { is_free || lost > ROUNDING }, "{case:?}");
        }
        case.policy.scoring = Scoring::ByTest;
        assert!(is_at_least(by_rule, case.points()), "{case:?}");
    }
}

#[test]
fn a_labs_points_depend_only_on_its_own_runs() {
    for case in cases().chain(capped_cases()) {
        let alone = |lab| case.without(|it| !it.0.ends_with(lab)).points();
        assert_eq!(case.points(), [alone("2A")[0], alone("2B")[1]], "{case:?}");
    }
}

#[test]
fn a_warning_costs_nothing() {
    for case in cases().chain(capped_cases()) {
        assert_eq!(case.points(), case.without(|it| matches!(it.2, Event::Warning(_))).points(), "{case:?}");
    }
}
