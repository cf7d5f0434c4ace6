//! Runs the suites on a mutant until a test fails.

use std::collections::BTreeSet;
use std::io;
use std::ops::RangeInclusive;
use std::time::Duration;

use lab_core::course::labs::Lab;
use lab_core::engine::suite::Seeds;
use lab_core::engine::workspace::short_name;
use lab_core::outcome::verdict::{FailedSeed, TestVerdict};
use serde::{Deserialize, Serialize};
use suite_protocol::is_watched;

use super::RunTests;

/// How many seeds a mutant gets in each lab.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SeedBudget {
    pub(crate) first_seed: u64,
    /// Seeds in the mutant's own lab, which must kill it.
    pub(crate) seeds: u32,
    /// Seeds in the other labs that must also kill it.
    #[serde(default)]
    pub(crate) listed: u32,
    /// Seeds in labs above its own.
    pub(crate) above: u32,
    /// Whether to continue after the first failure, until each test has failed or used up its seeds.
    pub(crate) every_test: bool,
    /// Additional seeds in its own lab, without the only test or the only oracle that detected it.
    pub(crate) turns: u32,
}

/// The reason why a lab's suite is tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    /// The mutant's own lab, which must kill it.
    Own,
    /// Another lab that must kill it too.
    Listed,
    /// A later lab.
    Above,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct LabTrial {
    pub(crate) lab: Lab,
    pub(crate) role: Role,
    /// The number of tests in the suite.
    pub(crate) tests: usize,
    /// The number of seeds for each test, unless a test failed earlier.
    pub(crate) seeds: u32,
    /// User and system time of all runs, in seconds.
    pub(crate) cpu_s: f64,
    /// The tests that failed, ordered by seed and then as in the suite. Only the mutant's own lab continues
    /// after the first failure.
    pub(crate) kills: Vec<Kill>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Kill {
    pub(crate) test: String,
    /// The number of seeds until the failure.
    pub(crate) seeds: u32,
    /// User and system time of the suite until then, in seconds, as if the tests ran one after another.
    pub(crate) cpu_s: f64,
    #[serde(flatten)]
    pub(crate) failure: FailedSeed,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct MutantTrial {
    /// The time for building the suites, in seconds.
    pub(crate) build_s: f64,
    /// The mutant's own lab comes first.
    pub(crate) labs: Vec<LabTrial>,
    /// The results without the only test or oracle that detected the mutant.
    pub(crate) turns: Vec<Turn>,
    /// Descriptions of inconclusive runs.
    pub(crate) troubles: Vec<String>,
    /// The output of the first test that failed.
    #[serde(skip)]
    pub(crate) report: Option<String>,
}

/// A test or oracle that is switched off.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Off {
    /// One test, by its full name.
    Test(String),
    /// One rule's oracle.
    Rule(String),
}

/// The result of a mutant's own lab without the only test or oracle that detected it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Turn {
    pub(crate) off: Off,
    /// The number of seeds for each other test, unless one failed earlier.
    pub(crate) seeds: u32,
    pub(crate) kill: Option<Kill>,
    /// Descriptions of inconclusive runs.
    pub(crate) troubles: Vec<String>,
}

impl Turn {
    /// Whether no other test detected the mutant.
    pub(crate) fn is_missed(&self) -> bool {
        self.kill.is_none() && self.troubles.is_empty()
    }
}

impl MutantTrial {
    /// The first failure in the mutant's own lab.
    pub(crate) fn first_kill(&self) -> Option<&Kill> {
        self.labs.iter().find(|lab| lab.role == Role::Own)?.kills.first()
    }
}

/// Runs the suites of `labs`, which must kill the mutant, and those of later labs.
pub(crate) fn try_mutant(on: &impl RunTests, labs: &[Lab], budget: SeedBudget) -> io::Result<MutantTrial> {
    let mut trial = MutantTrial::default();
    let own = labs[0];
    let above = Lab::all().filter(|lab| *lab > own && lab.package() == own.package() && !labs.contains(lab));
    let listed = labs[1..].iter().map(|lab| (*lab, Role::Listed, budget.listed));
    let above = above.map(|lab| (lab, Role::Above, budget.above));
    for (lab, role, seeds) in [(own, Role::Own, budget.seeds)].into_iter().chain(listed).chain(above) {
        if seeds > 0 {
            let every = role == Role::Own || budget.every_test;
            let tests = on.tests_of(lab);
            if tests.is_empty() && role != Role::Above {
                trial.troubles.push(format!("lab {lab} has no tests"));
            }
            let search = Search { tests, seeds: 1..=seeds, every, without: None };
            let (tried, cpu, kills) = search.run(on, budget, &mut trial)?;
            let tests = search.tests.len();
            trial.labs.push(LabTrial { lab, role, tests, seeds: tried, cpu_s: cpu.as_secs_f64(), kills });
        }
    }
    if budget.turns > 0 {
        for off in alone(&trial.labs[0]) {
            let mut again = MutantTrial::default();
            let mut tests = on.tests_of(own);
            // The other tests have already passed these seeds. Without an oracle, the runs differ, so start
            // from the first seed.
            let tried = trial.labs[0].seeds;
            let (first, without) = match &off {
                Off::Test(test) => {
                    tests.retain(|other| other != test);
                    (tried + 1, None)
                }
                Off::Rule(rule) => (1, Some(rule.as_str())),
            };
            let search = Search { tests, seeds: first..=budget.turns.max(tried), every: false, without };
            let budget = SeedBudget { every_test: false, ..budget };
            let (seeds, _, kills) = search.run(on, budget, &mut again)?;
            let kill = kills.into_iter().next();
            trial.turns.push(Turn { off, seeds, kill, troubles: again.troubles });
        }
    }
    Ok(trial)
}

/// Runs the suite of `lab` until the first failure. The tests with the short names in `killers` come first.
pub(crate) fn try_until_killed(
    on: &impl RunTests,
    lab: Lab,
    killers: &BTreeSet<String>,
    budget: SeedBudget,
) -> io::Result<MutantTrial> {
    let mut trial = MutantTrial::default();
    let mut tests = on.tests_of(lab);
    tests.sort_by_key(|test| !killers.contains(short_name(test)));
    let search = Search { tests, seeds: 1..=budget.seeds, every: false, without: None };
    let (seeds, cpu, kills) = search.run(on, budget, &mut trial)?;
    let tests = search.tests.len();
    trial.labs.push(LabTrial { lab, role: Role::Own, tests, seeds, cpu_s: cpu.as_secs_f64(), kills });
    Ok(trial)
}

/// The test that alone detected the mutant, and the rule that all failures name, if that rule has an oracle.
fn alone(lab: &LabTrial) -> Vec<Off> {
    let tests: BTreeSet<&str> = lab.kills.iter().map(|kill| kill.test.as_str()).collect();
    let rules: BTreeSet<Option<&str>> = lab.kills.iter().map(|kill| kill.failure.rule.as_deref()).collect();
    let test = tests.first().filter(|_| tests.len() == 1).map(|test| Off::Test((*test).to_owned()));
    let rule = rules.first().copied().flatten().filter(|rule| rules.len() == 1 && is_watched(rule));
    test.into_iter().chain(rule.map(|rule| Off::Rule(rule.to_owned()))).collect()
}

/// Tests to run until one fails.
struct Search<'a> {
    tests: Vec<&'a str>,
    /// Counted from 1.
    seeds: RangeInclusive<u32>,
    /// Whether all tests get the seeds up to the first failure, and not only those that could fail earlier.
    every: bool,
    without: Option<&'a str>,
}

impl Search<'_> {
    /// Returns the last seed that was tried, the CPU time, and the failures in order.
    fn run(
        &self,
        on: &impl RunTests,
        budget: SeedBudget,
        trial: &mut MutantTrial,
    ) -> io::Result<(u32, Duration, Vec<Kill>)> {
        let mut left: Vec<(usize, &str)> = self.tests.iter().copied().enumerate().collect();
        let mut kills: Vec<(usize, Kill)> = Vec::new();
        let mut cpu = Duration::ZERO;
        let mut tried = self.seeds.start() - 1;
        for stage in stages(self.seeds.clone()) {
            let (first, mut last) = stage.into_inner();
            tried = last;
            let mut still_left = Vec::new();
            for (place, test) in left {
                if last < first {
                    break;
                }
                let seeds =
                    Seeds { first: budget.first_seed + u64::from(first) - 1, count: last - first + 1 };
                let outcome = on.run_test(test, seeds, self.without)?;
                cpu += outcome.cpu;
                match outcome.verdict {
                    TestVerdict::Passed => still_left.push((place, test)),
                    TestVerdict::Failed(failure) => {
                        if trial.report.is_none() {
                            trial.report = Some(outcome.output);
                        }
                        let seeds = (failure.seed - budget.first_seed + 1) as u32;
                        if !self.every {
                            last = seeds - 1;
                        }
                        let kill = Kill { test: test.to_owned(), seeds, cpu_s: cpu.as_secs_f64(), failure };
                        kills.push((place, kill));
                    }
                    // Further seeds would give the same result.
                    TestVerdict::Unknown(why) => trial.troubles.push(format!("{test}, {seeds}: {why}")),
                }
            }
            left = still_left;
            if left.is_empty() || !(kills.is_empty() || budget.every_test) {
                break;
            }
        }
        kills.sort_by_key(|(place, kill)| (kill.seeds, *place));
        Ok((tried, cpu, kills.into_iter().map(|(_, kill)| kill).collect()))
    }
}

/// Splits the seeds into stages of one, one, two, four and so on. So early failures cost little, and all
/// tests get their turn.
fn stages(seeds: RangeInclusive<u32>) -> impl Iterator<Item = RangeInclusive<u32>> {
    let (first, last) = seeds.into_inner();
    let mut done = first - 1;
    std::iter::from_fn(move || {
        let until = (2 * done).max(done + 1).min(last);
        let stage = (done < last).then_some(done + 1..=until);
        done = until;
        stage
    })
}

#[cfg(test)]
mod tests {
    use suite_protocol::WATCHED;

    use super::super::fake::{Fake, NEVER, labs};
    use super::*;

    const BUDGET: SeedBudget =
        SeedBudget { first_seed: 1, seeds: 10, listed: 10, above: 0, every_test: false, turns: 0 };

    #[test]
    fn stages_double_and_cover_each_seed_once() {
        let stages: Vec<_> = stages(1..=10).collect();
        assert_eq!(stages, [1..=1, 2..=2, 3..=4, 5..=8, 9..=10]);
    }

    #[test]
    fn the_search_ends_with_the_stage_of_the_first_kill() {
        let fake = Fake::new(&[("a_2B", NEVER), ("b_2B", 4), ("c_2B", 3), ("d_2A", 1)]);
        let trial = try_mutant(&fake, &labs(&["2B"]), BUDGET).unwrap();
        let [lab] = &trial.labs[..] else { panic!("{trial:?}") };
        assert_eq!((lab.tests, lab.seeds, lab.cpu_s), (3, 4, 9.0));
        let kills: Vec<_> =
            lab.kills.iter().map(|kill| (kill.test.as_str(), kill.seeds, kill.cpu_s)).collect();
        assert_eq!(kills, [("c_2B", 3, 9.0), ("b_2B", 4, 8.0)]);
        assert_eq!(trial.first_kill().unwrap().test, "c_2B");
        assert_eq!(trial.report.as_deref(), Some("b_2B speaks"));
    }

    #[test]
    fn every_test_continues_if_asked() {
        let fake = Fake::new(&[("a_2B", NEVER), ("b_2B", 1), ("c_2B", 9)]);
        let trial = try_mutant(&fake, &labs(&["2B"]), SeedBudget { every_test: true, ..BUDGET }).unwrap();
        let kills: Vec<_> = trial.labs[0].kills.iter().map(|kill| (kill.test.as_str(), kill.seeds)).collect();
        assert_eq!((kills, trial.labs[0].seeds), (vec![("b_2B", 1), ("c_2B", 9)], 10));
    }

    #[test]
    fn a_single_detector_is_switched_off() {
        let turns = |failing: &[(&'static str, u64)]| -> Vec<_> {
            let budget = SeedBudget { turns: 4, ..BUDGET };
            let trial = try_mutant(&Fake::new(failing), &labs(&["2B"]), budget).unwrap();
            let turns = trial.turns.into_iter();
            turns.map(|turn| (turn.off, turn.seeds, turn.kill.map(|kill| (kill.test, kill.seeds)))).collect()
        };
        let test = |name: &str| Off::Test(name.into());
        let rule = Off::Rule(WATCHED[0].into());
        let by = |name: &str, seeds| Some((name.to_owned(), seeds));
        assert_eq!(
            turns(&[("watched_2B", 2), ("b_2B", 3)]),
            [(test("watched_2B"), 4, by("b_2B", 3)), (rule.clone(), 4, by("b_2B", 3))]
        );
        assert_eq!(
            turns(&[("watched_2B", 1), ("watched_too_2B", 1), ("b_2B", 5)]),
            [(rule.clone(), 4, None)],
            "b_2B would take more seeds"
        );
        assert_eq!(
            turns(&[("a_2B", 6), ("b_2B", NEVER)]),
            [(test("a_2B"), 8, None)],
            "as many seeds as a_2B was given"
        );
        assert_eq!(turns(&[("watched_2B", 1), ("b_2B", 1)]), [], "both fail");
        assert_eq!(turns(&[("a_2B", NEVER)]), []);
    }

    #[test]
    fn only_its_own_lab_counts_and_labs_above_get_fewer_seeds() {
        let fake = Fake::new(&[("a_2B", NEVER), ("b_2C", 2), ("c_2D", 5), ("d_3A", 1), ("e_2A", 1)]);
        let budget = SeedBudget { first_seed: 101, above: 4, ..BUDGET };
        let trial = try_mutant(&fake, &labs(&["2B", "2C"]), budget).unwrap();
        assert!(trial.first_kill().is_none());
        let tried: Vec<_> = trial.labs.iter().map(|lab| (lab.lab.name(), lab.role, lab.seeds)).collect();
        assert_eq!(tried, [("2B", Role::Own, 10), ("2C", Role::Listed, 1), ("2D", Role::Above, 1)]);
        assert!(fake.ran.borrow().iter().all(|(_, first, _)| *first >= 101));
        assert_eq!(trial.labs[1].kills[0].seeds, 1);
    }

    #[test]
    fn an_inconclusive_run_is_not_a_kill() {
        let fake = Fake::new(&[("silent_2A", NEVER), ("b_2A", NEVER)]);
        let trial = try_mutant(&fake, &labs(&["2A"]), BUDGET).unwrap();
        assert!(trial.first_kill().is_none());
        assert_eq!(trial.troubles, ["silent_2A, seed 1: it hangs"]);
        let trial = try_mutant(&Fake::new(&[]), &labs(&["2A"]), BUDGET).unwrap();
        assert_eq!(trial.troubles, ["lab 2A has no tests"]);
    }
}
