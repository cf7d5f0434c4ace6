//! The load of a store with versions: clerks that compete for keys, and the count of their puts.

use std::collections::BTreeMap;
use std::iter::Sum;
use std::ops::AddAssign;

use rand::seq::IndexedRandom;
use test_runner::{count, rules};

use super::clerk::rule_against;
use super::{PutError, TestClerk};
use crate::load::Stop;

/// The number of puts that have taken effect, and of those that may have, for each key.
#[derive(Clone, Debug, Default)]
pub struct Tally(BTreeMap<String, PutCounts>);

#[derive(Clone, Copy, Debug, Default)]
struct PutCounts {
    done: u64,
    maybe: u64,
}

/// Until it is stopped, reads one of `keys` at random, and puts a new value at the version that it has read.
///
/// # Panics
/// If `keys` is empty.
#[track_caller]
pub fn keep_writing(clerk: &mut TestClerk, keys: &[String], stop: &Stop) -> Tally {
    let mut random = clerk.run().rng(&format!("keys of clerk {}", clerk.number()));
    let mut tally = Tally::default();
    for number in (0..).take_while(|_| !stop.is_requested()) {
        let key = keys.choose(&mut random).expect("a load has keys");
        let version = clerk.version(key);
        let puts = tally.0.entry(key.clone()).or_default();
        match clerk.put(key, &format!("{}.{number}", clerk.number()), version) {
            Ok(()) => puts.done += 1,
            Err(PutError::Maybe) => puts.maybe += 1,
            Err(PutError::Version) => {}
            Err(error @ (PutError::NoKey | PutError::TooLarge)) => clerk.run().fail_under(
                rule_against(Err(error)),
                format!(
                    "{}'s put of a short value returned {error:?}, although it had just read version \
                     {version} of {key:?}",
                    crate::clerk_name(clerk.number())
                ),
            ),
        }
    }
    tally
}

impl Tally {
    /// Number of puts that returned `Ok` or `Maybe`.
    pub fn puts(&self) -> u64 {
        self.0.values().map(|puts| puts.done + puts.maybe).sum()
    }

    /// Number of puts that returned `Maybe`.
    pub fn uncertain(&self) -> u64 {
        self.0.values().map(|puts| puts.maybe).sum()
    }

    /// Reads each key, and fails unless its version fits the results of its puts. The tally must include all
    /// puts that these keys ever had.
    #[track_caller]
    pub fn check(&self, clerk: &mut TestClerk) {
        for (key, puts) in &self.0 {
            if let Some(violation) = puts.violation(clerk.version(key)) {
                clerk.run().fail_under(&rules::LINEARIZABLE, format!("{key:?} {violation}"));
            }
        }
    }
}

impl PutCounts {
    /// The violation by a key that has this version after these puts, if there is one.
    fn violation(self, version: u64) -> Option<String> {
        let PutCounts { done, maybe } = self;
        let why = match version {
            _ if version < done => "each `Ok` must raise the version",
            _ if version > done + maybe => "only those may raise the version, each by one",
            _ => return None,
        };
        let done = count(done as usize, "put");
        Some(format!("has version {version}, but {done} returned `Ok` and {maybe} `Maybe`: {why}"))
    }
}

impl AddAssign for Tally {
    fn add_assign(&mut self, other: Tally) {
        for (key, more) in other.0 {
            let puts = self.0.entry(key).or_default();
            puts.done += more.done;
            puts.maybe += more.maybe;
        }
    }
}

impl Sum for Tally {
    fn sum<I: Iterator<Item = Tally>>(tallies: I) -> Tally {
        let mut sum = Tally::default();
        tallies.for_each(|tally| sum += tally);
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::PutCounts;

    #[test]
    fn a_version_lies_between_the_certain_puts_and_all_possible_ones() {
        let [below, least, most, above] =
            [2, 3, 5, 6].map(|version| PutCounts { done: 3, maybe: 2 }.violation(version));
        assert_eq!((least, most), (None, None));
        assert!(below.unwrap().contains("must raise") && above.unwrap().contains("only those"));
    }
}
