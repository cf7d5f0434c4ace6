//! [`History`]: checks the five properties of figure 3.

use std::collections::BTreeMap;

use crate::log::Log;
use crate::server::Server;

/// A guarantee of Raft. The first five are those of figure 3.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Property {
    /// A term has at most one leader.
    ElectionSafety,
    /// A leader neither deletes nor replaces its entries.
    LeaderAppendOnly,
    /// Logs that have the same term at an index are equal up to there.
    LogMatching,
    /// A leader has all entries that were committed in earlier terms.
    LeaderCompleteness,
    /// All servers apply the same command at an index.
    StateMachineSafety,
    /// A read index covers all entries that were committed when the read began.
    ReadsAreCurrent,
    /// A read is answered or given up once all members have answered the leader.
    ReadsEnd,
}

/// A broken property, and the steps that lead to it.
#[derive(Debug, thiserror::Error)]
#[error("{property:?} is broken after these steps:\n{}", steps.join("\n"))]
pub struct Counterexample {
    pub property: Property,
    pub steps: Vec<String>,
}

/// The index and term of an entry.
type EntryId = (u64, u64);

/// The facts about a run that later states must agree with. So servers are also compared across time.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// The leader of each term, and its last entry.
    leaders: BTreeMap<u64, (usize, EntryId)>,
    /// The command of each entry, and the term of the entry before it. By induction, they fix the log up to there.
    entries: BTreeMap<EntryId, (Vec<u8>, Option<u64>)>,
    /// The last entry that the leader of each term knew to be committed.
    committed: BTreeMap<u64, EntryId>,
    pub(crate) applied: Vec<Vec<u8>>,
}

impl History {
    /// Adds the present state of a server. Must be called after each of its steps.
    pub(crate) fn observe(&mut self, server: &Server) -> Result<(), Property> {
        let (core, log) = (&server.core, &server.core.log);
        if core.is_leader() {
            let last = (log.last_index(), log.last_term());
            if let Some((leader, earlier_last)) = self.leaders.insert(core.current_term, (core.me, last)) {
                require(leader == core.me, Property::ElectionSafety)?;
                require(contains(log, earlier_last), Property::LeaderAppendOnly)?;
            }
            let mut committed = self.committed.range(..core.current_term);
            require(committed.all(|(_, &entry)| contains(log, entry)), Property::LeaderCompleteness)?;
            let term = log.term_at(core.commit_index).ok_or(Property::LeaderCompleteness)?;
            self.committed.insert(core.current_term, (core.commit_index, term));
        }
        let first = log.snapshot_index() + 1;
        for (index, entry) in (first..).zip(log.entries_from(first)) {
            let found = (entry.command.clone(), log.term_at(index - 1));
            let known = self.entries.entry((index, entry.term)).or_insert_with(|| found.clone());
            require(*known == found, Property::LogMatching)?;
        }
        self.applied.extend(server.applied.iter().skip(self.applied.len()).cloned());
        require(self.applied.starts_with(&server.applied), Property::StateMachineSafety)
    }
}

/// The entries of a snapshot count as present: they are compared as applied commands.
fn contains(log: &Log, (index, term): EntryId) -> bool {
    index < log.snapshot_index() || log.term_at(index) == Some(term)
}

pub(crate) fn require(holds: bool, property: Property) -> Result<(), Property> {
    if holds { Ok(()) } else { Err(property) }
}
