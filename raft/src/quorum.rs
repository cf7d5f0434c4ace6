//! [`Quorum`]: answers every question about a majority.

use labnode::membership::Members;

/// The servers whose votes and copies count. Any two majorities of them have a server in common, and Raft's
/// safety rests on that (section 5.4.1).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Quorum<'a> {
    pub(crate) members: &'a Members,
}

impl Quorum<'_> {
    /// The smallest number of members that is more than half of them.
    pub(crate) fn majority(self) -> usize {
        self.members.len() / 2 + 1
    }

    /// Whether `holds` is true of a majority.
    pub(crate) fn agrees(self, holds: impl Fn(usize) -> bool) -> bool {
        self.members.iter().filter(|&&member| holds(member)).count() >= self.majority()
    }

    /// The highest value that a majority has reached or passed.
    pub(crate) fn reached(self, value_of: impl Fn(usize) -> u64) -> u64 {
        let mut values: Vec<u64> = self.members.iter().map(|&member| value_of(member)).collect();
        values.sort_unstable();
        values[values.len() - self.majority()]
    }
}

#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_is_more_than_half() {
        let sizes = [1, 2, 3, 4, 5, 6, 7].map(|n| Quorum { members: &(0..n).collect() }.majority());
        assert_eq!(sizes, [1, 2, 2, 3, 3, 4, 4]);
    }

    #[test]
    fn only_members_count() {
        let quorum = Quorum { members: &Members::from([0, 2, 3, 4]) };
        assert!(quorum.agrees(|peer| peer < 4) && !quorum.agrees(|peer| peer < 3));
        assert_eq!(quorum.reached(|peer| [7, 99, 3, 9, 5][peer]), 5);
    }
}
