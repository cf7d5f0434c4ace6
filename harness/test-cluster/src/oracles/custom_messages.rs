//! [`CustomMessages`]: the entries and votes that messages of unknown meaning can have brought to each server.
//!
//! A message carries only what fits into it, and only what existed when it was sent:
//!
//! - Entries and snapshots need a message with data. It holds no command that was given to `start` later.
//! - A vote is a reply to a candidate. If a server is still in an earlier term after the message was sent, the message
//!   holds no vote for it in a later term.

use rustc_hash::FxHashMap;

use super::{Rule, Warnings};
use crate::events::{EventKind, EventView, Number};

pub(crate) struct CustomMessages {
    servers: Vec<Server>,
    /// The event at which the last custom message with data was sent to any server.
    data: Option<Number>,
    /// The first event after the call of `start`, by index and term. Recorded only after the first message with data.
    started: FxHashMap<(u64, u64), Number>,
    pub(super) warnings: Warnings,
}

#[derive(Clone, Default)]
struct Server {
    /// The event at which the last custom message with data was sent to the server.
    data: Option<Number>,
    /// The same for any custom message, and the highest term whose votes such messages can have brought.
    votes: Option<(Number, u64)>,
}

impl CustomMessages {
    pub(super) fn new(servers: usize, warnings: Warnings) -> CustomMessages {
        let servers = vec![Server::default(); servers];
        CustomMessages { servers, data: None, started: FxHashMap::default(), warnings }
    }

    pub(super) fn see(&mut self, seen: &EventView<'_>) {
        if let Some((_, to, extra)) = seen.extra().filter(|(.., extra)| extra.is_custom) {
            self.servers[to].votes = Some((seen.number, u64::MAX));
            if extra.has_data {
                (self.servers[to].data, self.data) = (Some(seen.number), Some(seen.number));
            }
        }
        match *seen.what {
            EventKind::State { life, asked, term, .. } => self.is_in(life.server, term, asked),
            EventKind::Accept { life, asked, index, term, .. } => {
                self.is_in(life.server, term, asked);
                if self.data.is_some() {
                    self.started.entry((index, term)).or_insert(asked);
                }
            }
            _ => {}
        }
        if let Some(answer) = seen.answer.filter(|answer| answer.sender_lives) {
            // A reply may have the term from before its handler adopted that of the request.
            if let Some(term) = answer.reply.term().max(answer.request.term()) {
                self.is_in(answer.from.server, term, answer.begun);
            }
        }
    }

    /// Notes that a server was in `term`, or an earlier one, at the event `at`.
    fn is_in(&mut self, server: usize, term: u64, at: Number) {
        if let Some((_, highest)) = self.servers[server].votes.as_mut().filter(|(sent, _)| *sent < at) {
            *highest = term.min(*highest);
        }
    }

    /// Whether custom messages can have elected a server. If so, reports that `rule` is relaxed.
    pub(super) fn relaxes_for_leader(&self, rule: &Rule, server: usize, term: u64) -> bool {
        let applies = self.servers[server].votes.is_some_and(|(_, highest)| term <= highest);
        self.warnings.relax(applies, rule, "votes")
    }

    /// Whether a custom message can have brought a server the entry with this index and term, or a snapshot that
    /// covers it. If so, reports that `rule` is relaxed.
    pub(super) fn relaxes_for_entry(&self, rule: &Rule, server: usize, entry: (u64, u64)) -> bool {
        self.warnings.relax(self.existed(entry, self.servers[server].data), rule, "entries or a snapshot")
    }

    /// Whether any custom message can have carried entries that follow the one with this index and term.
    pub(super) fn may_hide_entries_after(&self, entry: (u64, u64)) -> bool {
        self.existed(entry, self.data)
    }

    fn existed(&self, entry: (u64, u64), at: Option<Number>) -> bool {
        at.is_some_and(|at| self.started.get(&entry).is_none_or(|started| *started <= at))
    }
}
