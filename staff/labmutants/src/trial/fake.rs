//! Suites for the unit tests, which start no process.

use std::cell::RefCell;
use std::io;
use std::time::Duration;

use lab_core::course::labs::Lab;
use lab_core::engine::suite::{Seeds, TestResult};
use lab_core::outcome::verdict::{FailedSeed, TestVerdict};
use suite_protocol::WATCHED;

use super::RunTests;

/// Tests that fail from a given seed on. The test `silent` is always inconclusive.
pub(super) struct Fake {
    failing_seeds: Vec<(&'static str, u64)>,
    pub(super) ran: RefCell<Vec<(String, u64, u32)>>,
}

impl Fake {
    pub(super) fn new(failing_seeds: &[(&'static str, u64)]) -> Fake {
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
        Ok(TestResult { verdict, cpu: Duration::from_secs(1), output, untested_runs, warnings: Vec::new() })
    }
}

pub(super) const NEVER: u64 = u64::MAX;

pub(super) fn labs(names: &[&str]) -> Vec<Lab> {
    names.iter().map(|name| name.parse().unwrap()).collect()
}
