//! **Log Matching.** "If two logs contain an entry with the same index and term, then the logs are identical in all
//! entries up through the given index" (figure 3; section 5.3).
//!
//! Harm: the consistency check compares only index and term, so a follower keeps its own commands, and applies them
//! once the leader commits others. An entry with too high a term elects a candidate that lacks committed entries, and
//! one with too low a term makes its server vote for such a candidate.
//!
//! Why it has no false positives: the leader of a term makes each entry once, never makes another at the same
//! index, and the entries before it never change. So an index and a term identify one command and one preceding entry,
//! in every message of every server, however old. A leader may save its entries late: after a crash it never leads that
//! term again. It also follows that terms never decrease along a log, and that no entry is newer than its sender's
//! term.

use std::collections::BTreeMap;

use super::by_index::ByIndex;
use super::rules::LOG_MATCHING as RULE;
use super::{Judged, Observed, Witness};
use crate::events::{Command, Content, EventKind, EventView, Number};

/// Every entry that a message has shown.
#[derive(Default)]
pub(crate) struct LogMatching {
    /// The first entry seen at each index.
    first: ByIndex<Known>,
    /// All other entries, by index and term.
    others: BTreeMap<(u64, u64), Known>,
}

/// An entry, as far as messages have shown it.
struct Known {
    term: u64,
    command: Command,
    /// The term of the preceding entry, if a message has shown it, and the arrival of that message.
    prev_term: Option<(u64, Number)>,
    /// The action that first showed the entry.
    shown: Observed,
    /// The servers that messages have brought the entry to: one bit per server.
    reached: u64,
}

impl LogMatching {
    pub(crate) fn command(&self, index: u64, term: u64) -> Option<Command> {
        self.known(index, term).map(|known| known.command)
    }

    /// The term of the entry before an entry.
    pub(crate) fn prev_term(&self, index: u64, term: u64) -> Option<u64> {
        self.known(index, term)?.prev_term.map(|(term, _)| term)
    }

    /// Whether a message has brought a server this entry, in any of the server's lives.
    pub(crate) fn has_reached(&self, server: usize, index: u64, term: u64) -> bool {
        self.known(index, term).is_some_and(|known| known.reached & bit(server) != 0)
    }

    /// Whether the server was the first to show this entry, in any term. Other servers can only have it from this one.
    pub(crate) fn was_made_by(&self, server: usize, index: u64, term: u64) -> bool {
        self.known(index, term).is_some_and(|known| known.shown.by.server == server)
    }

    /// The terms of all entries at an index that messages have brought to a server.
    pub(crate) fn terms_at(&self, server: usize, index: u64) -> Vec<u64> {
        self.all_at(index).filter(|known| known.reached & bit(server) != 0).map(|known| known.term).collect()
    }

    /// The latest term in which the server has itself made an entry at this index.
    pub(crate) fn own_term_at(&self, server: usize, index: u64) -> Option<u64> {
        self.all_at(index).filter(|known| known.shown.by.server == server).map(|known| known.term).max()
    }

    fn all_at(&self, index: u64) -> impl Iterator<Item = &Known> {
        let others = self.others.range((index, 0)..=(index, u64::MAX)).map(|(_, known)| known);
        self.first.get(index).into_iter().chain(others)
    }

    fn known(&self, index: u64, term: u64) -> Option<&Known> {
        self.first.get(index).filter(|first| first.term == term).or_else(|| self.others.get(&(index, term)))
    }

    pub(crate) fn see(&mut self, seen: &EventView<'_>) -> Judged {
        if let EventKind::Accept { index, term, command, .. } = *seen.what {
            let source = Source { shown: &seen.observed(), prev_term: None, reaches: 0 };
            return self.enter((index, term), command, source);
        }
        let Some(arrival) = seen.arrival else { return Ok(()) };
        let Content::AppendEntries(append) = arrival.request else { return Ok(()) };
        let (shown, reaches) = (&seen.observed(), bit(arrival.to.server));
        // There is no entry before the first one, so we ignore whatever term a solution sends for it.
        let mut prev_term = if append.prev_log_index == 0 { 0 } else { append.prev_log_term };
        let mut judged = Ok(());
        for (index, entry) in append.indexed() {
            if entry.term < prev_term || entry.term > append.term {
                judged = judged.and_then(|()| misplaced(*shown, index, entry.term, prev_term));
            }
            let source = Source { shown, prev_term: Some(prev_term), reaches };
            // Record the remaining entries even after a violation: they have reached the server too.
            judged = judged.and(self.enter((index, entry.term), entry.command, source));
            prev_term = entry.term;
        }
        judged
    }

    fn enter(&mut self, (index, term): (u64, u64), command: Command, source: Source<'_>) -> Judged {
        let Source { shown, prev_term, reaches } = source;
        let prev_term = prev_term.map(|term| (term, shown.event));
        let new = Known { term, command, prev_term, shown: *shown, reached: 0 };
        let is_first = self.first.get(index).is_none_or(|first| first.term == term);
        let known = if is_first {
            self.first.get_or_insert(index, new)
        } else {
            Some(self.others.entry((index, term)).or_insert(new))
        };
        let Some(known) = known else { return Ok(()) };
        known.reached |= reaches;
        let entry = |command| format!("{command} as entry {index} of term {term}");
        if known.command != command {
            let witness = Witness::of(*shown).with(entry(command)).against(known.shown);
            return witness.with(entry(known.command)).index(index).term(term).breaks(&RULE);
        }
        match (known.prev_term, prev_term) {
            (Some((before, arrival)), Some((now, _))) if before != now => Witness::of(*shown)
                .with(format_args!("entry {index} of term {term} after an entry of term {now}"))
                .although(format_args!("another message had that entry after one of term {before}"))
                .citing([arrival])
                .index(index)
                .term(term)
                .breaks(&RULE),
            (None, Some(_)) => {
                known.prev_term = prev_term;
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

/// An action that shows an entry, what it shows about the entry, and which servers it reaches.
#[derive(Clone, Copy)]
struct Source<'a> {
    shown: &'a Observed,
    prev_term: Option<u64>,
    reaches: u64,
}

fn bit(server: usize) -> u64 {
    1 << server
}

/// The violation in an entry that is older than its predecessor or newer than the term of the message that carries it.
fn misplaced(message: Observed, index: u64, term: u64, prev_term: u64) -> Judged {
    let witness = Witness::of(message).with(format_args!("entry {index} of term {term}"));
    let witness = if term < prev_term {
        witness.although(format_args!("the message has the later term {prev_term} for the entry before it"))
    } else {
        witness.although("that term is later than the message's own")
    };
    witness.index(index).term(term).breaks(&RULE)
}
