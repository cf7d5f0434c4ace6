//! The configurations in a log.

use labnode::membership::{self, Members};

/// The configurations that a log contains, by index. [`Log`](crate::log::Log) updates them with each change to its
/// entries, so no rule of figure 2 has to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Configurations {
    /// In the order of the log. The first may be the configuration of the snapshot.
    all: Vec<(u64, Members)>,
    /// False if the members are fixed. No command is a configuration then, whatever its bytes.
    pub(crate) are_tracked: bool,
}

impl Configurations {
    /// The last configuration at or before `index`. `None` means that the initial one applies.
    pub(crate) fn at(&self, index: u64) -> Option<&Members> {
        self.all.iter().rfind(|(at, _)| *at <= index).map(|(_, members)| members)
    }

    /// The index of the latest configuration; 0 for the initial one.
    pub(crate) fn latest_index(&self) -> u64 {
        self.all.last().map_or(0, |(index, _)| *index)
    }

    /// Notes a new last entry, if it is a configuration.
    pub(crate) fn push(&mut self, index: u64, command: &[u8]) {
        if self.are_tracked {
            self.all.extend(membership::decode(command).map(|members| (index, members)));
        }
    }

    /// Forgets the entries from `first` on. The server falls back to the configuration before them.
    pub(crate) fn truncate_from(&mut self, first: u64) {
        self.all.retain(|(index, _)| *index < first);
    }

    /// Replaces the configurations up to `index` by that of a snapshot that ends there.
    pub(crate) fn set_snapshot(&mut self, index: u64, members: Option<Members>) {
        self.all.retain(|(at, _)| *at > index);
        self.all.splice(..0, members.map(|members| (index, members)));
    }

    /// Keeps only the last of the configurations up to `index`, which a snapshot now covers. A later configuration may
    /// still be truncated, so it does not belong to the snapshot.
    pub(crate) fn compact_to(&mut self, index: u64) {
        self.set_snapshot(index, self.at(index).cloned());
    }
}
