//! [`Batches`]: the order in which the seeds of a test are tried, and the point at which the rest is skipped.
//!
//! A graded test has three batches: three seeds, the other published ones, and the secret ones. If no run has
//! passed after a batch, the rest is skipped, so that a submission that does nothing right does not take half an
//! hour. If the runs have used up the CPU time for the whole test before a batch, the test fails. Otherwise runs
//! that each stay just within their limit could take hours together. A test that is scored by rule ends with the
//! first batch that has a failure, because a run that continues after a tolerated violation can take long to fail.

use std::collections::VecDeque;
use std::time::Duration;

use crate::outcome::tally::{OverLimit, Tally};

/// The number of seeds in the first batch of a graded test.
const FIRST_BATCH: usize = 3;

/// The seeds of a test that have not been handed out yet.
#[derive(Debug)]
pub struct Batches {
    left: VecDeque<Vec<u64>>,
    has_begun: bool,
    cpu_max: Duration,
    /// Whether the grader may have further seeds, which are not known here.
    pub may_lack_seeds: bool,
    /// The rules that this test is meant to check. `None` unless it is scored by rule.
    pub(crate) own_rules: Option<Vec<String>>,
}

impl Batches {
    /// All seeds in one batch, without a limit.
    pub fn one(seeds: Vec<u64>) -> Batches {
        Batches::of([seeds].into(), Duration::MAX)
    }

    /// The batches of a graded test. The first `published` seeds are not secret. All runs together may use
    /// `cpu_max` of CPU time.
    pub fn graded(seeds: &[u64], published: usize, cpu_max: Duration) -> Batches {
        let first = FIRST_BATCH.min(seeds.len());
        let published = published.clamp(first, seeds.len());
        let batches = [&seeds[..first], &seeds[first..published], &seeds[published..]];
        let left = batches.into_iter().filter(|batch| !batch.is_empty()).map(Vec::from).collect();
        Batches::of(left, cpu_max)
    }

    fn of(left: VecDeque<Vec<u64>>, cpu_max: Duration) -> Batches {
        Batches { left, has_begun: false, cpu_max, may_lack_seeds: false, own_rules: None }
    }

    /// An empty tally for the seeds that are left.
    pub fn tally(&self) -> Tally {
        let mut tally = Tally::new(&Vec::from_iter(self.left.iter().flatten().copied()));
        tally.own_rules = self.own_rules.clone().unwrap_or_default();
        tally
    }

    /// The next seeds to try, or `None` if the test is over. `tally` has the results and the CPU time of all
    /// earlier batches, and is marked if that time is over the limit.
    pub fn next(&mut self, tally: &mut Tally) -> Option<Vec<u64>> {
        let is_decided = tally.passed == 0 || tally.failed > 0 && self.own_rules.is_some();
        if std::mem::replace(&mut self.has_begun, true) && is_decided {
            return None;
        }
        if tally.cpu <= self.cpu_max {
            return self.left.pop_front();
        }
        if !self.left.is_empty() {
            tally.over_limit = Some(OverLimit::SeedsLeft(self.cpu_max));
        } else if self.may_lack_seeds {
            tally.over_limit = Some(OverLimit::SecretSeedsMayFollow(self.cpu_max));
        }
        None
    }
}
