//! [`KnownLoops`]: the loops in which runs were stopped.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The maximum number of hashes.
const HASHES_MAX: usize = 2048;

/// Loops that have kept a run busy up to one of its limits, as hashes of call stacks. They are valid for one test
/// binary.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownLoops(BTreeSet<u64>);

impl KnownLoops {
    /// Reads the result of [`encode`](Self::encode). Ignores words that are no hashes, which only costs time.
    pub(crate) fn decode(text: &str) -> KnownLoops {
        let mut loops = KnownLoops::default();
        loops.extend(text.split_whitespace().filter_map(|word| u64::from_str_radix(word, 16).ok()));
        loops
    }

    /// The hashes in one line.
    pub(crate) fn encode(&self) -> String {
        Vec::from_iter(self.0.iter().map(|hash| format!("{hash:x}"))).join(" ")
    }

    /// Adds hashes, up to 2,048 in all.
    pub(crate) fn extend(&mut self, hashes: impl IntoIterator<Item = u64>) {
        for hash in hashes {
            if self.0.len() < HASHES_MAX {
                self.0.insert(hash);
            }
        }
    }

    /// Adds the hashes of `other`.
    pub(crate) fn merge(&mut self, other: KnownLoops) {
        self.extend(other.0);
    }

    pub(crate) fn hashes(&self) -> Vec<u64> {
        self.0.iter().copied().collect()
    }

    /// Whether this hash is among them.
    pub(crate) fn contains(&self, hash: u64) -> bool {
        self.0.contains(&hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_that_are_no_hashes_are_ignored() {
        assert_eq!(KnownLoops::decode("1f no ffffffffffffffff").encode(), "1f ffffffffffffffff");
    }

    #[test]
    fn the_number_of_hashes_is_limited() {
        let mut loops = KnownLoops::default();
        loops.extend(0..u64::from(u16::MAX));
        assert_eq!(loops.encode().split(' ').count(), HASHES_MAX);
    }
}
