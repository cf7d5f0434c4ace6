//! [`Runaways`]: runs that did not end by themselves, and the loops in which they were stopped.

use std::collections::BTreeSet;

/// The maximum number of hashes. They must fit into an environment variable.
const HASHES_MAX: usize = 2048;
/// The beginning of the line that carries [`Runaways`].
const LINE: &str = "labsim: runaways: ";

/// Loops that have kept a run busy up to one of its limits, as hashes of call stacks. They are valid for one test
/// binary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownLoops(BTreeSet<u64>);

impl KnownLoops {
    /// Reads the result of [`encode`](Self::encode). Ignores words that are no hashes, which only costs time.
    pub fn decode(text: &str) -> KnownLoops {
        let mut loops = KnownLoops::default();
        loops.extend(text.split_whitespace().filter_map(|word| u64::from_str_radix(word, 16).ok()));
        loops
    }

    /// The hashes in one line.
    pub fn encode(&self) -> String {
        Vec::from_iter(self.0.iter().map(|hash| format!("{hash:x}"))).join(" ")
    }

    /// Adds hashes, up to 2,048 in all.
    pub fn extend(&mut self, hashes: impl IntoIterator<Item = u64>) {
        for hash in hashes {
            if self.0.len() < HASHES_MAX {
                self.0.insert(hash);
            }
        }
    }

    /// Adds the hashes of `other`.
    pub fn merge(&mut self, other: KnownLoops) {
        self.extend(other.0);
    }

    /// Whether this hash is among them.
    pub fn contains(&self, hash: u64) -> bool {
        self.0.contains(&hash)
    }

    /// Whether no loop is known.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// A test's remark on its *runaway* runs: those that failed by a deadlock, or by a limit of time or memory. It is a
/// line on standard output, which the test prints if [`KNOWN_LOOPS`](crate::variable::KNOWN_LOOPS) is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Runaways {
    /// The first seed of the request whose run ran away. The later seeds may have no result.
    pub seed: Option<u64>,
    /// All loops that the test knows now.
    pub loops: KnownLoops,
}

impl Runaways {
    /// The line, without its end.
    pub fn encode(&self) -> String {
        let seed = self.seed.map(|seed| seed.to_string()).unwrap_or_default();
        format!("{LINE}{seed};{}", self.loops.encode())
    }

    /// Finds the line in the output of a test. Tests of earlier releases print none.
    pub fn find(output: &str) -> Option<Runaways> {
        let (seed, loops) = output.rsplit_once(LINE)?.1.lines().next()?.split_once(';')?;
        Some(Runaways { seed: seed.parse().ok(), loops: KnownLoops::decode(loops) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_is_found_among_other_output() {
        for seed in [None, Some(u64::MAX)] {
            let runaways = Runaways { seed, loops: KnownLoops::decode("1f no ffffffffffffffff") };
            assert!(runaways.loops.contains(31) && runaways.loops.contains(u64::MAX));
            assert_eq!(Runaways::find(&format!("test a ... {}\nok\n", runaways.encode())), Some(runaways));
        }
        assert_eq!(Runaways::find("test a ... ok\n"), None);
    }

    #[test]
    fn the_number_of_hashes_is_limited() {
        let mut loops = KnownLoops::default();
        loops.extend(0..u64::from(u16::MAX));
        assert_eq!(loops.encode().split(' ').count(), HASHES_MAX);
    }
}
