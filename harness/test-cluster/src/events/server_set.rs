//! [`ServerSet`]: the members of a configuration, as the bits of one integer.

use std::fmt;

use labnode::membership::Members;
use serde::{Deserialize, Serialize};

/// A set of at most 64 servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerSet(u64);

impl ServerSet {
    pub fn contains(self, server: usize) -> bool {
        server < 64 && self.0 & (1 << server) != 0
    }

    /// Servers beyond the 64th are left out.
    pub(super) fn insert(&mut self, server: usize) {
        self.0 |= ServerSet::from_iter([server]).0;
    }

    pub fn iter(self) -> impl Iterator<Item = usize> {
        (0..64 - self.0.leading_zeros() as usize).filter(move |&server| self.contains(server))
    }

    pub fn count(self) -> usize {
        self.0.count_ones() as usize
    }

    /// The smallest number of servers that is more than half of the set.
    pub fn majority(self) -> usize {
        self.count() / 2 + 1
    }

    /// How many other members `server` needs for a majority. It counts itself only if it is a member.
    pub(crate) fn needed_by(self, server: usize) -> usize {
        self.majority() - usize::from(self.contains(server))
    }
}

/// Servers beyond the 64th are left out.
impl FromIterator<usize> for ServerSet {
    fn from_iter<I: IntoIterator<Item = usize>>(servers: I) -> ServerSet {
        ServerSet(
            servers.into_iter().filter(|&server| server < 64).fold(0, |set, server| set | (1 << server)),
        )
    }
}

impl From<&Members> for ServerSet {
    fn from(members: &Members) -> ServerSet {
        members.iter().copied().collect()
    }
}

/// Formats the set as `{0, 1, 3}`.
impl fmt::Display for ServerSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}
