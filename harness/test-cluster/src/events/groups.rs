//! [`Groups`]: which servers of a cluster replicate the same state.

use std::borrow::Cow;
use std::ops::Range;

/// The groups of a cluster. Servers are numbered from 0, one group after the other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Groups(Cow<'static, [(u64, usize)]>);

impl Groups {
    /// Groups with these ids and numbers of servers.
    pub const fn new(sizes: &'static [(u64, usize)]) -> Groups {
        Groups(Cow::Borrowed(sizes))
    }

    /// One group, with the id 0.
    pub fn single(servers: usize) -> Groups {
        Groups(Cow::Owned(vec![(0, servers)]))
    }

    /// Groups with these numbers of servers, and ids from 0.
    pub fn of_sizes(sizes: &[usize]) -> Groups {
        Groups((0..).zip(sizes.iter().copied()).collect())
    }

    /// Number of servers in all groups.
    pub fn servers(&self) -> usize {
        self.0.iter().map(|(_, size)| size).sum()
    }

    /// Whether all servers form one group.
    pub fn is_single(&self) -> bool {
        self.0.len() == 1
    }

    /// The servers of a group.
    ///
    /// # Panics
    ///
    /// Panics if there is no such group.
    #[track_caller]
    pub fn members(&self, id: u64) -> Range<usize> {
        let Some((_, members)) = self.iter().find(|(other, _)| *other == id) else {
            panic!("there is no group {id}")
        };
        members
    }

    /// The id of a server's group.
    ///
    /// # Panics
    ///
    /// Panics if there is no such server.
    #[track_caller]
    pub fn id_of(&self, server: usize) -> u64 {
        let Some((id, _)) = self.iter().find(|(_, members)| members.contains(&server)) else {
            panic!("there is no server {server}")
        };
        id
    }

    /// Each group's id and servers.
    pub fn iter(&self) -> impl Iterator<Item = (u64, Range<usize>)> {
        self.0.iter().scan(0, |next, &(id, size)| {
            *next += size;
            Some((id, *next - size..*next))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_are_numbered_one_group_after_the_other() {
        let groups = Groups::new(&[(0, 1), (100, 3), (7, 2)]);
        assert_eq!([0, 100, 7].map(|id| groups.members(id)), [0..1, 1..4, 4..6]);
        assert_eq!(
            Vec::from_iter((0..groups.servers()).map(|it| groups.id_of(it))),
            [0, 100, 100, 100, 7, 7]
        );
        assert_eq!((groups.is_single(), Groups::single(5).is_single()), (false, true));
    }
}
