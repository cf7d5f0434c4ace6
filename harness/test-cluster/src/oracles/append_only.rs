//! **Leader Append-Only.** "A leader never overwrites or deletes entries in its log; it only appends new entries"
//! (figure 3; section 5.3).
//!
//! Harm: one follower acknowledges the first entry at an index, and the leader counts that copy for the second. If the
//! leader only misquotes a term, a follower with the right log rejects it for ever, or one with a conflicting log
//! accepts it.
//!
//! Why it has no false positives: from its election on, the leader of a term has one entry at each index. So
//! all its messages of that term show the same entry there, in whatever order they arrive. Its snapshots name the term
//! of the entry that was there.

use std::collections::BTreeMap;

use super::by_index::ByIndex;
use super::rules::APPEND_ONLY as RULE;
use super::{Judged, Observed, Witness};
use crate::events::{Content, EventView};

#[derive(Default)]
pub(crate) struct AppendOnly {
    reigns: BTreeMap<u64, Reign>,
}

/// The log of one term's leader, as far as messages showed it.
#[derive(Default)]
struct Reign {
    log: ByIndex<Shown>,
    /// The messages that were the first to show an entry.
    messages: Vec<Observed>,
}

/// An entry of a leader's log.
#[derive(Clone, Copy)]
struct Shown {
    term: u64,
    /// Its place in `messages`.
    message: usize,
}

impl AppendOnly {
    /// The index and term of the last entry up to `index` whose term the leader of `term` has shown.
    pub(crate) fn last_shown(&self, term: u64, index: u64) -> Option<(u64, u64)> {
        self.reigns.get(&term)?.log.last_up_to(index).map(|(index, shown)| (index, shown.term))
    }

    /// The entries at `index` in the logs of leaders of later terms: the leader's term, the entry's term, and the
    /// message that showed it.
    pub(crate) fn later(&self, term: u64, index: u64) -> impl Iterator<Item = (u64, u64, Observed)> {
        self.reigns.range(term.saturating_add(1)..).filter_map(move |(&term, reign)| {
            let shown = reign.log.get(index)?;
            Some((term, shown.term, reign.messages[shown.message]))
        })
    }

    pub(crate) fn see(&mut self, seen: &EventView<'_>) -> Judged {
        let Some(arrival) = seen.arrival else { return Ok(()) };
        match arrival.request {
            Content::AppendEntries(append) => {
                let reign = self.reigns.entry(append.term).or_default();
                if append.prev_log_index > 0 {
                    reign.show(seen, append.term, (append.prev_log_index, append.prev_log_term))?;
                }
                append
                    .indexed()
                    .try_for_each(|(index, entry)| reign.show(seen, append.term, (index, entry.term)))
            }
            Content::InstallSnapshot(install) => {
                let last = (install.last_included_index, install.last_included_term);
                self.reigns.entry(install.term).or_default().show(seen, install.term, last)
            }
            _ => Ok(()),
        }
    }
}

impl Reign {
    /// Records an entry that a message of the term `reign` names.
    fn show(&mut self, seen: &EventView<'_>, reign: u64, (index, term): (u64, u64)) -> Judged {
        let is_listed = self.messages.last().is_some_and(|last| last.event == seen.number);
        let message = self.messages.len() - usize::from(is_listed);
        let Some(&mut first) = self.log.get_or_insert(index, Shown { term, message }) else { return Ok(()) };
        if first.message == self.messages.len() {
            self.messages.push(seen.observed());
        }
        if first.term == term {
            return Ok(());
        }
        Witness::of(seen.observed())
            .with(naming(index, term))
            .against(self.messages[first.message])
            .with(naming(index, first.term))
            .index(index)
            .term(reign)
            .breaks(&RULE)
    }
}

/// The words for an entry that a message carries, or names as the one before its entries or as its last one.
pub(super) fn naming(index: u64, term: u64) -> String {
    format!("naming entry {index} of term {term}")
}
