//! [`Register`]: the ids that were granted or retired, as a value in the store.
//!
//! Raft's configuration shows only the present members, so it cannot tell which ids were used. The value is a list
//! such as `4=8215 1=retired `, which only grows. If two journals ask for one id, the first entry wins.

use crate::adapter::Clerk;

/// Clients cannot use this key.
pub(crate) const REGISTER_KEY: &str = "\0labserve ids";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    /// The journal with this number asks for the id.
    Granted(u64),
    /// The id may have been removed from the members. This is written before each removal.
    Retired,
}

/// Its methods that use the clerk block until there is a leader. They work in a full store too.
pub(super) struct Register<'a> {
    clerk: &'a mut dyn Clerk,
    entries: Vec<(usize, Entry)>,
}

fn parse(value: &str) -> Vec<(usize, Entry)> {
    let entry = |word: &str| match word.split_once('=')? {
        (id, "retired") => Some((id.parse().ok()?, Entry::Retired)),
        (id, number) => Some((id.parse().ok()?, Entry::Granted(number.parse().ok()?))),
    };
    value.split(' ').filter_map(entry).collect()
}

fn winner(entries: &[(usize, Entry)], number: u64) -> Option<usize> {
    let is_first = |id: &usize| entries.iter().find(|it| it.0 == *id) == Some(&(*id, Entry::Granted(number)));
    entries.iter().map(|(id, _)| *id).find(is_first)
}

impl Register<'_> {
    pub(super) fn read(clerk: &mut dyn Clerk) -> Register<'_> {
        Register { entries: parse(&clerk.get(REGISTER_KEY)), clerk }
    }

    pub(super) fn add(&mut self, id: usize, entry: Entry) {
        match entry {
            Entry::Granted(number) => self.append(&format!("{id}={number} ")),
            Entry::Retired => self.append(&format!("{id}=retired ")),
        }
    }

    /// Commits a write that changes nothing.
    pub(super) fn touch(&mut self) {
        self.append("");
    }

    /// Also reads the entries that others have added meanwhile.
    fn append(&mut self, text: &str) {
        self.clerk.append(REGISTER_KEY, text).expect("the clerk of lab 3 has no errors");
        self.entries = parse(&self.clerk.get(REGISTER_KEY));
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = usize> {
        self.entries.iter().map(|(id, _)| *id)
    }

    /// The id that belongs to the journal with this number.
    pub(super) fn id_of(&self, number: u64) -> Option<usize> {
        winner(&self.entries, number)
    }

    pub(super) fn is_retired(&self, id: usize) -> bool {
        self.entries.contains(&(id, Entry::Retired))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_two_journals_that_ask_for_one_id_only_the_first_gets_it() {
        let entries = parse("4=11 4=22 4=33 1=retired 1=44 7=22 4=11 ");
        assert_eq!([11, 22, 33, 44].map(|number| winner(&entries, number)), [Some(4), Some(7), None, None]);
    }
}
