//! Runs the suites on a correct solution over all seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use lab_core::course::labs::{Lab, Package};
use lab_core::engine::suite::Seeds;
use lab_core::outcome::verdict::{FailedSeed, TestVerdict};
use serde::{Deserialize, Serialize};

use super::RunTests;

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
    use super::super::fake::{Fake, NEVER, labs};
    use super::*;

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
