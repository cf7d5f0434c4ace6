//! Lets the report of one failure compare its run with the other tests of the test program.
//!
//! Each run sends its [circumstances](crate::Test::circumstances). Their meaning is the harness's own.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use super::briefing::Briefing;

/// Each number takes 16 bytes of the briefing, and Linux refuses to start a process with a variable of more than
/// 128 KiB.
const NUMBERS_MAX: usize = 6000;

/// The circumstances of the tests that have passed, each with its number of tests.
static PASSED: Mutex<BTreeMap<u64, usize>> = Mutex::new(BTreeMap::new());

/// The circumstances of a test program's tests. Each test counts once, however many seeds it has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OtherRuns {
    /// The tests that passed: the circumstances that any of a test's runs had, with the number of such tests.
    pub passed: Vec<(u64, usize)>,
    /// The first failing run of each test with the same kind of failure as this one, which is among them.
    pub same_cause: Vec<u64>,
    /// The first failing run of each test that failed.
    pub failed: Vec<u64>,
}

/// The tests of this test program, if this process repeats a failed run for the last report of the output, and that
/// run has no [retelling](crate::retelling).
pub fn other_runs() -> Option<OtherRuns> {
    Briefing::received().other_runs.clone()
}

pub(super) fn add_passed(circumstances: u64) {
    *PASSED.lock().unwrap_or_else(PoisonError::into_inner).entry(circumstances).or_default() += 1;
}

impl OtherRuns {
    /// These failures, with the tests that have passed so far.
    pub(super) fn with_failures(same_cause: Vec<u64>, failed: Vec<u64>) -> OtherRuns {
        let passed = PASSED.lock().unwrap_or_else(PoisonError::into_inner);
        OtherRuns { passed: passed.iter().map(|(set, runs)| (*set, *runs)).collect(), same_cause, failed }
    }

    /// Whether these runs fit into a briefing.
    pub(super) fn fits(&self) -> bool {
        2 * self.passed.len() + self.same_cause.len() + self.failed.len() <= NUMBERS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_list_that_fits_leaves_room_in_a_variable() {
        let runs = |count| OtherRuns { failed: vec![u64::MAX; count], ..OtherRuns::default() };
        assert_eq!([NUMBERS_MAX, NUMBERS_MAX + 1].map(|count| runs(count).fits()), [true, false]);
        let (_, text) = Briefing { other_runs: Some(runs(NUMBERS_MAX)), ..Briefing::default() }.variable();
        assert!(text.len() < 100 << 10, "{}", text.len());
    }
}
