//! Runs suites on one solution: on a wrong one until a test fails, on a correct one over all seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeInclusive;
use std::time::Duration;

use lab::course::labs::{Lab, Package};
use lab::engine::suite::{RunOptions, Seeds, Suite, TestResult};
use lab::engine::workspace::short_name;
use lab::outcome::verdict::{FailedSeed, TestVerdict};
use serde::{Deserialize, Serialize};
use suite_protocol::is_watched;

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

/// The result of a solution, as it is stored.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Measurement {
    Mutant(Done<MutantTrial>),
    Correct(Done<CorrectTrial>),
    /// The patch does not apply or the code does not compile, for this reason.
    Unbuilt(String),
    /// The tests cannot run, for this reason.
    Broken(String),
}

/// The result of suites that could run.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Done<T> {
    pub(crate) done: T,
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

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct CorrectTrial {
    /// The time for building the suites, in seconds.
    pub(crate) build_s: f64,
    pub(crate) labs: Vec<Control>,
    /// User and system time, in seconds.
    pub(crate) cpu_s: f64,
    #[serde(rename = "accusations")]
    pub(crate) false_positives: Vec<FalsePositive>,
    /// For each test that has any, the number of runs that passed without meeting its precondition.
    #[serde(default)]
    pub(crate) untested: BTreeMap<String, u64>,
    /// Descriptions of inconclusive runs.
    pub(crate) troubles: Vec<String>,
    /// The output of the first test that failed.
    #[serde(skip)]
    pub(crate) report: Option<String>,
}

/// The tests and seeds of one lab for a correct solution.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Control {
    pub(crate) lab: Lab,
    pub(crate) tests: Vec<String>,
    /// The number of seeds for each test, unless it failed earlier.
    pub(crate) seeds: u32,
}

/// A test that failed for a correct solution.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct FalsePositive {
    pub(crate) test: String,
    #[serde(flatten)]
    pub(crate) failure: FailedSeed,
}

/// Runs one test over some seeds. The real implementation uses [`Suite::run`].
pub(crate) trait RunTests {
    fn tests_of(&self, lab: Lab) -> Vec<&str>;

    /// Runs the test, with this rule's oracle switched off.
    fn run_test(&self, test: &str, seeds: Seeds, without: Option<&str>) -> io::Result<TestResult>;
}

/// The variable that tells the harness which rule's oracle to switch off.
pub(crate) const WITHOUT: &str = "LAB_WITHOUT";

/// Built suites, with the options for running them.
pub(crate) struct Runnable {
    pub(crate) suites: Vec<Suite>,
    pub(crate) options: RunOptions,
    /// Only tests whose names contain one of these texts run, if there are any.
    pub(crate) only: Vec<String>,
    /// A warning with these words counts as a failure.
    pub(crate) warning: Option<String>,
}

/// The kill matrix shows this in place of a rule, if a warning has reported the bug.
pub(super) const WARNING: &str = "warning";

impl RunTests for Runnable {
    fn tests_of(&self, lab: Lab) -> Vec<&str> {
        let suite = self.suites.iter().find(|suite| suite.package() == lab.package());
        let is_wanted =
            |test: &&str| self.only.is_empty() || self.only.iter().any(|part| test.contains(part));
        suite.into_iter().flat_map(|suite| suite.of(lab)).filter(is_wanted).collect()
    }

    fn run_test(&self, test: &str, seeds: Seeds, without: Option<&str>) -> io::Result<TestResult> {
        let suite = self.suites.iter().find(|suite| suite.has(test));
        let mut options = self.options.clone();
        options.variables.extend(without.map(|rule| (WITHOUT, rule.to_owned())));
        let suite = suite.ok_or_else(|| io::Error::other(format!("no suite has {test}")))?;
        Ok(fail_if_warned(suite.run(test, seeds, &options)?, self.warning.as_deref()))
    }
}

fn fail_if_warned(mut result: TestResult, words: Option<&str>) -> TestResult {
    let warning = result.warnings.iter().find(|it| words.is_some_and(|words| it.text.contains(words)));
    if let (Some(warning), TestVerdict::Passed) = (warning, &result.verdict) {
        let failure = FailedSeed {
            seed: warning.seed,
            rule: Some(WARNING.into()),
            headline: warning.text.clone(),
            taught_rule: None,
        };
        (result.output, result.verdict) = (warning.text.clone(), TestVerdict::Failed(failure));
    }
    result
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
pub(crate) fn try_pair(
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

/// The number of seeds that every test of a lab gets before the next lab has its turn.
const ROUND: u32 = 50;

/// Runs the suites of `labs` on a correct solution. Every test starts with `first_seed` and gets the number
/// of seeds that `seeds` returns for its crate, or stops at its first failure. Continues where `trial` ended.
/// Calls `on_round` with the results after each lab's round.
pub(crate) fn try_correct(
    on: &impl RunTests,
    labs: &[Lab],
    first_seed: u64,
    seeds: impl Fn(Package) -> u32,
    mut trial: CorrectTrial,
    mut on_round: impl FnMut(&CorrectTrial) -> io::Result<()>,
) -> io::Result<CorrectTrial> {
    if trial.labs.is_empty() {
        let tests = |lab| on.tests_of(lab).into_iter().map(str::to_owned).collect();
        trial.labs = labs.iter().map(|&lab| Control { lab, tests: tests(lab), seeds: 0 }).collect();
    }
    // Further seeds would give the same result for these tests.
    let mut settled: BTreeSet<String> =
        trial.false_positives.iter().map(|failed| failed.test.clone()).collect();
    let left = |lab: &Control| seeds(lab.lab.package()).saturating_sub(lab.seeds);
    let behind = |labs: &[Control]| {
        let unfinished = (0..labs.len()).filter(|&place| left(&labs[place]) > 0);
        unfinished.min_by_key(|&place| labs[place].seeds)
    };
    while let Some(place) = behind(&trial.labs) {
        let lab = trial.labs[place].clone();
        let seeds = Seeds { first: first_seed + u64::from(lab.seeds), count: left(&lab).min(ROUND) };
        for test in lab.tests {
            if settled.contains(&test) {
                continue;
            }
            let outcome = on.run_test(&test, seeds, None)?;
            trial.cpu_s += outcome.cpu.as_secs_f64();
            if outcome.untested_runs > 0 {
                *trial.untested.entry(test.clone()).or_default() += outcome.untested_runs;
            }
            match outcome.verdict {
                TestVerdict::Passed => continue,
                TestVerdict::Failed(failure) => {
                    if trial.false_positives.is_empty() {
                        trial.report = Some(outcome.output);
                    }
                    trial.false_positives.push(FalsePositive { test: test.clone(), failure });
                }
                TestVerdict::Unknown(why) => trial.troubles.push(format!("{test}, {seeds}: {why}")),
            }
            settled.insert(test);
        }
        trial.labs[place].seeds += seeds.count;
        on_round(&trial)?;
    }
    Ok(trial)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use lab::outcome::warnings::{CountedWarning, WarningKind};
    use suite_protocol::WATCHED;

    use super::*;

    /// Tests that fail from a given seed on. The test `silent` is always inconclusive.
    struct Fake {
        failing_seeds: Vec<(&'static str, u64)>,
        ran: RefCell<Vec<(String, u64, u32)>>,
    }

    impl Fake {
        fn new(failing_seeds: &[(&'static str, u64)]) -> Fake {
            Fake { failing_seeds: failing_seeds.to_vec(), ran: RefCell::default() }
        }
    }

    impl RunTests for Fake {
        fn tests_of(&self, lab: Lab) -> Vec<&str> {
            self.failing_seeds.iter().map(|(test, _)| *test).filter(|test| lab.has(test)).collect()
        }

        fn run_test(&self, test: &str, seeds: Seeds, without: Option<&str>) -> io::Result<TestResult> {
            self.ran.borrow_mut().push((test.to_owned(), seeds.first, seeds.count));
            let (_, failing) = self.failing_seeds.iter().find(|(name, _)| *name == test).unwrap();
            let rule = test.starts_with("watched").then(|| WATCHED[0].to_owned());
            let mut seeds = seeds.first..seeds.first + u64::from(seeds.count);
            let seed =
                seeds.find(|seed| seed >= failing).filter(|_| rule.is_none() || without != rule.as_deref());
            let verdict = match seed {
                _ if test.starts_with("silent") => TestVerdict::Unknown("it hangs".into()),
                Some(seed) => {
                    TestVerdict::Failed(FailedSeed { seed, rule, headline: "no".into(), taught_rule: None })
                }
                None => TestVerdict::Passed,
            };
            let (output, untested_runs) = (format!("{test} speaks"), u64::from(test == "b_2A"));
            Ok(TestResult {
                verdict,
                cpu: Duration::from_secs(1),
                output,
                untested_runs,
                warnings: Vec::new(),
            })
        }
    }

    const NEVER: u64 = u64::MAX;
    const BUDGET: SeedBudget =
        SeedBudget { first_seed: 1, seeds: 10, listed: 10, above: 0, every_test: false, turns: 0 };

    fn labs(names: &[&str]) -> Vec<Lab> {
        names.iter().map(|name| name.parse().unwrap()).collect()
    }

    #[test]
    fn only_the_expected_warning_is_a_kill() {
        let mut passed =
            Fake::new(&[("a_2A", NEVER)]).run_test("a_2A", Seeds { first: 1, count: 9 }, None).unwrap();
        let (kind, text) = (WarningKind::Suspicious, "it is slow".to_owned());
        passed.warnings.push(CountedWarning { kind, text, runs: 1, seed: 7 });
        let seed = |words| match fail_if_warned(passed.clone(), words).verdict {
            TestVerdict::Failed(failure) => Some(failure.seed),
            _ => None,
        };
        assert_eq!([None, Some("fast"), Some("slow")].map(seed), [None, None, Some(7)]);
    }

    #[test]
    fn stages_double_and_cover_each_seed_once() {
        let stages: Vec<_> = stages(1..=10).collect();
        assert_eq!(stages, [1..=1, 2..=2, 3..=4, 5..=8, 9..=10]);
    }

    #[test]
    fn the_pursuit_ends_with_the_stage_of_the_first_kill() {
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

    #[test]
    fn false_positives_are_found_in_all_labs_asked_for() {
        let fake =
            Fake::new(&[("a_2A", NEVER), ("b_3B", 7), ("silent_2B", 1), ("unit_test", 1), ("c_2C", 1)]);
        let seeds = |package| if package == Package::named("raft").unwrap() { 9 } else { 8 };
        let labs = labs(&["2A", "2B", "3B"]);
        let trial = try_correct(&fake, &labs, 1, seeds, CorrectTrial::default(), |_| Ok(())).unwrap();
        let tried: Vec<_> = trial.labs.iter().map(|it| (it.lab.name(), it.tests.len(), it.seeds)).collect();
        assert_eq!((tried, trial.cpu_s), (vec![("2A", 1, 9), ("2B", 1, 9), ("3B", 1, 8)], 3.0));
        let false_positives: Vec<_> =
            trial.false_positives.iter().map(|failed| (failed.test.as_str(), failed.failure.seed)).collect();
        assert_eq!(false_positives, [("b_3B", 7)]);
        assert_eq!(trial.troubles, ["silent_2B, seeds 1 to 9: it hangs"]);
    }

    #[test]
    fn an_interrupted_trial_continues() {
        let failing = [("a_2A", 70), ("b_2A", NEVER), ("c_2B", NEVER), ("silent_2B", 1)];
        let labs = labs(&["2A", "2B"]);
        let whole = Fake::new(&failing);
        let all = try_correct(&whole, &labs, 11, |_| 120, CorrectTrial::default(), |_| Ok(())).unwrap();
        let rounds = all.labs.iter().map(|lab| lab.seeds).collect::<Vec<_>>();
        assert_eq!((rounds, all.false_positives.len(), all.troubles.len()), (vec![120, 120], 1, 1));
        assert_eq!(all.untested, [("b_2A".to_owned(), 3)].into(), "one in each round");

        for interrupted_after in 1..6 {
            let fake = Fake::new(&failing);
            let (mut saves, mut kept) = (0, CorrectTrial::default());
            let on_round = |trial: &CorrectTrial| {
                (saves, kept) = (saves + 1, trial.clone());
                if saves == interrupted_after { Err(io::Error::other("killed")) } else { Ok(()) }
            };
            try_correct(&fake, &labs, 11, |_| 120, CorrectTrial::default(), on_round).unwrap_err();
            let rest = try_correct(&fake, &labs, 11, |_| 120, kept, |_| Ok(())).unwrap();
            assert_eq!((&rest.labs, &rest.false_positives), (&all.labs, &all.false_positives));
            let ran = |fake: &Fake| {
                let ran = fake.ran.borrow().clone();
                ran.into_iter().filter(|(test, ..)| !test.starts_with("silent")).collect::<Vec<_>>()
            };
            assert_eq!(ran(&fake), ran(&whole), "no seed is left out or tried twice");
        }
    }
}
