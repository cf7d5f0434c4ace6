//! **A snapshot covers only applied entries.** A server's snapshot is its service's state "after applying" an index
//! (section 7), and the server discards its log only up to that index: snapshot <= applied <= committed <= last index.
//!
//! Harm: the data end before the index that the message names, so the follower's service skips the commands in between.
//!
//! Why it has no false positives: a server sends either a snapshot that its own service made, of entries
//! applied in this life or an earlier one, or a snapshot that it received and may not have applied yet. The oracle
//! cannot judge a service that keeps no record of what it applies. (The commit rule checks that applied entries are
//! committed, and that committed entries are in the log.)
//!
//! A restart changes nothing, because the service makes no snapshot of an entry that no event shows (`Applier`).

use super::rules::SNAPSHOT_BOUNDS as RULE;
use super::{CustomMessages, Judged, Witness};
use crate::events::{Content, EventKind, EventView};

pub(crate) struct SnapshotBounds {
    /// The highest index that each server has applied or received in a snapshot.
    highest: Vec<u64>,
    /// Whether the service records what it applies.
    recorded: bool,
}

impl SnapshotBounds {
    pub(crate) fn new(servers: usize) -> SnapshotBounds {
        SnapshotBounds { highest: vec![0; servers], recorded: false }
    }

    pub(crate) fn see(&mut self, seen: &EventView<'_>, custom: &CustomMessages) -> Judged {
        if let EventKind::Apply { life, index, .. } | EventKind::ApplySnapshot { life, index, .. } =
            *seen.what
        {
            self.recorded = true;
            let highest = &mut self.highest[life.server];
            *highest = index.max(*highest);
        }
        let Some(arrival) = seen.arrival else { return Ok(()) };
        let Content::InstallSnapshot(install) = arrival.request else { return Ok(()) };
        let (from, index) = (arrival.from.server, install.last_included_index);
        if self.recorded
            && index > self.highest[from]
            && !custom.relaxes_for_entry(&RULE, from, (index, install.last_included_term))
        {
            let highest = self.highest[from];
            return Witness::of(seen.observed())
                .with(format_args!("last_included_index {index}"))
                .although(format_args!(
                    "its applied entries and received snapshots reach only index {highest}"
                ))
                .index(index)
                .breaks(&RULE);
        }
        let highest = &mut self.highest[arrival.to.server];
        *highest = index.max(*highest);
        Ok(())
    }
}
