//! [`Hunt`]: runs the tests on one mutant after another, and learns which tests to try first.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeInclusive;
use std::time::Duration;

use lab_core::course::labs::Lab;
use lab_core::course::test_names::is_advice;
use lab_core::engine::suite::Seeds;
use lab_core::outcome::verdict::TestVerdict;

use super::super::trial::RunTests;
use super::results::Fate;

/// The CPU time that we assume for a test until it has passed once. Most take about that long.
const USUAL_COST: Duration = Duration::from_millis(20);

/// What earlier results say about the tests that may kill a mutant.
pub(super) struct Leads<'a> {
    /// The test that killed it in earlier sources.
    pub(super) killer: Option<&'a str>,
    /// The weight of each test's kills among similar mutants.
    pub(super) weights: BTreeMap<&'a str, u32>,
}

pub(super) struct Hunt<'a, R> {
    labs: &'a [Lab],
    first_seed: u64,
    /// The suites of the unchanged solution.
    control: R,
    /// The tests and seeds that the unchanged solution has passed.
    confirmed: BTreeSet<(String, u64)>,
    costs: BTreeMap<String, Duration>,
}

impl<'a, R: RunTests> Hunt<'a, R> {
    pub(super) fn new(labs: &'a [Lab], first_seed: u64, control: R) -> Self {
        Hunt { labs, first_seed, control, confirmed: BTreeSet::new(), costs: BTreeMap::new() }
    }

    /// Runs all tests with one seed after another, up to the first failure. `seeds` count from 1. Returns an error if
    /// the unchanged solution fails too.
    pub(super) fn run(
        &mut self,
        mutant: &impl RunTests,
        seeds: RangeInclusive<u32>,
        leads: &Leads<'_>,
    ) -> io::Result<Fate> {
        let mut tests: Vec<&str> = self.labs.iter().flat_map(|lab| mutant.tests_of(*lab)).collect();
        // These cannot fail.
        tests.retain(|test| !is_advice(test));
        // Optional labs come last, so that the results show which mutants only they kill.
        tests.sort_by_cached_key(|test| {
            let cost = *self.costs.get(*test).unwrap_or(&USUAL_COST);
            let weight = 1 + leads.weights.get(test).unwrap_or(&0);
            (leads.killer != Some(test), Lab::of_test(test).is_some_and(Lab::is_optional), cost / weight)
        });
        let mut trouble = None;
        for number in seeds.clone() {
            let seed = Seeds { first: self.first_seed + u64::from(number) - 1, count: 1 };
            for &test in &tests {
                let result = mutant.run_test(test, seed, None)?;
                match result.verdict {
                    TestVerdict::Passed => drop(self.costs.insert(test.to_owned(), result.cpu)),
                    TestVerdict::Unknown(why) => trouble = Some(format!("{test}, {seed}: {why}")),
                    TestVerdict::Failed(failure) => {
                        self.confirm(test, seed)?;
                        return Ok(Fate::Killed { test: test.to_owned(), failure });
                    }
                }
            }
        }
        Ok(trouble.map_or(Fate::Survived { seeds: *seeds.end() }, Fate::Undecided))
    }

    /// A failure is a kill only if the unchanged solution passes the same test with the same seed.
    fn confirm(&mut self, test: &str, seed: Seeds) -> io::Result<()> {
        if self.confirmed.insert((test.to_owned(), seed.first)) {
            let result = self.control.run_test(test, seed, None)?;
            if result.verdict != TestVerdict::Passed {
                let what = format!("the unchanged solution does not pass {test} with {seed}");
                return Err(io::Error::other(format!("{what}:\n{}", result.output)));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use lab_core::engine::suite::TestResult;
    use lab_core::outcome::verdict::FailedSeed;

    use super::*;

    /// Two tests, which have this verdict from seed 3 on.
    struct Fake(TestVerdict);

    impl RunTests for Fake {
        fn tests_of(&self, _: Lab) -> Vec<&str> {
            vec!["a_2A", "b_2A"]
        }

        fn run_test(&self, _: &str, seeds: Seeds, _: Option<&str>) -> io::Result<TestResult> {
            let verdict = if seeds.first < 3 { TestVerdict::Passed } else { self.0.clone() };
            Ok(TestResult {
                verdict,
                cpu: USUAL_COST,
                output: String::new(),
                untested_runs: 0,
                warnings: Vec::new(),
            })
        }
    }

    #[test]
    fn only_a_failure_of_the_mutant_alone_is_a_kill() {
        let failure = FailedSeed { seed: 3, rule: None, headline: String::new(), taught_rule: None };
        let failed = TestVerdict::Failed(failure.clone());
        let labs = ["2A".parse().unwrap()];
        let fate = |control: &TestVerdict, mutant: &TestVerdict, seeds| {
            let leads = Leads { killer: None, weights: [("b_2A", 1)].into() };
            Hunt::new(&labs, 1, Fake(control.clone())).run(&Fake(mutant.clone()), 1..=seeds, &leads).ok()
        };
        let (passed, unknown) = (TestVerdict::Passed, TestVerdict::Unknown("slow".to_owned()));
        assert_eq!(fate(&passed, &failed, 3), Some(Fate::Killed { test: "b_2A".to_owned(), failure }));
        assert_eq!(fate(&passed, &failed, 2), Some(Fate::Survived { seeds: 2 }));
        assert!(matches!(fate(&passed, &unknown, 3), Some(Fate::Undecided(_))));
        assert_eq!(fate(&failed, &failed, 3), None);
    }
}
