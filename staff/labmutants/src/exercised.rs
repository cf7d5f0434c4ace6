//! Counts how often each test meets its precondition with the correct variants.
//!
//! A schedule that suits only some designs passes for the others without testing anything.

use std::collections::BTreeMap;

use lab_core::engine::workspace::short_name;

use super::trial::correct::CorrectTrial;

/// The share of its runs in which a test should meet its precondition, in percent.
const WANTED_PERCENT: u64 = 90;

/// The runs of one test.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Runs {
    /// The runs that met the test's precondition.
    exercised: u64,
    all: u64,
}

/// The runs of each test, by its full name.
pub(super) type RunsByTest = BTreeMap<String, Runs>;

impl Runs {
    fn percent(self) -> u64 {
        (100 * self.exercised).checked_div(self.all).unwrap_or(100)
    }
}

/// The runs of a correct solution. Tests that failed are left out, because they did not get all seeds.
pub(super) fn of_trial(trial: &CorrectTrial) -> RunsByTest {
    let tests = trial.labs.iter().flat_map(|lab| lab.tests.iter().map(|test| (test, u64::from(lab.seeds))));
    let passed = tests.filter(|(test, _)| trial.false_positives.iter().all(|failed| failed.test != **test));
    let runs = |(test, all): (&String, u64)| {
        let untested = trial.untested.get(test).copied().unwrap_or(0);
        (test.clone(), Runs { exercised: all.saturating_sub(untested), all })
    };
    passed.map(runs).collect()
}

/// A line for each test that missed its precondition in any run, with the variants for which it falls short. Empty if
/// there is no such test.
pub(super) fn summary<'a>(variants: impl Iterator<Item = (&'a str, &'a RunsByTest)>) -> String {
    let mut tests: BTreeMap<&str, (Runs, String)> = BTreeMap::new();
    for (variant, by_test) in variants {
        for (test, runs) in by_test {
            let (sum, rare) = tests.entry(test).or_default();
            *sum = Runs { exercised: sum.exercised + runs.exercised, all: sum.all + runs.all };
            if runs.percent() < WANTED_PERCENT {
                *rare += &format!("; {variant} {} %", runs.percent());
            }
        }
    }
    let line = |(test, (sum, rare)): (&str, (Runs, String))| {
        let word = if sum.percent() < WANTED_PERCENT { "RARE" } else { "exercised" };
        let (test, percent, all) = (short_name(test), sum.percent(), sum.all);
        format!("{word:9} {test}: met its precondition in {percent} % of {all} runs{rare}\n")
    };
    tests.into_iter().filter(|(_, (sum, _))| sum.exercised < sum.all).map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::super::trial::correct::Control;
    use super::*;

    #[test]
    fn tests_that_miss_their_precondition_are_listed_with_the_variants() {
        let runs = |untested: [u64; 3]| {
            let tests = ["s::always_2A", "s::mostly_2A", "s::seldom_2A"].map(String::from);
            let labs = vec![Control { lab: "2A".parse().unwrap(), tests: tests.to_vec(), seeds: 10 }];
            of_trial(&CorrectTrial {
                labs,
                untested: tests.into_iter().zip(untested).collect(),
                ..Default::default()
            })
        };
        let (one, other) = (runs([0, 0, 1]), runs([0, 2, 10]));
        assert_eq!(
            summary([("one", &one), ("other", &other)].into_iter()),
            "exercised mostly_2A: met its precondition in 90 % of 20 runs; other 80 %\n\
             RARE      seldom_2A: met its precondition in 45 % of 20 runs; other 0 %\n"
        );
    }
}
