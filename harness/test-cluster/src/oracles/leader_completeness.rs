//! **Leader Completeness.** "If a log entry is committed in a given term, then that entry will be present in the logs
//! of the leaders for all higher-numbered terms" (figure 3; section 5.4.3). It follows that a committed entry never
//! changes.
//!
//! The oracle learns from leaders what is committed. A leader of term T that sends leader_commit N has a log that is
//! committed up to N, in T or an earlier term. The entries before a given entry are known from all earlier messages
//! (Log Matching).
//!
//! Harm: a client is told that its command is committed, and the next leader replaces it on every server.
//!
//! Why it has no false positives: the rule does not depend on time. From the moment of its candidacy, the
//! leader of a later term has every entry that is committed in T, whichever message arrives first. A deposed leader
//! that carries on is of an earlier term, so the rule asks nothing of it.

use std::collections::BTreeMap;

use litemap::LiteMap;

use super::append_only::{AppendOnly, naming};
use super::by_index::ByIndex;
use super::log_matching::LogMatching;
use super::rules::LEADER_COMPLETENESS as RULE;
use super::{Judged, Observed, Witness};
use crate::events::{Content, EventKind, EventView, Number};

#[derive(Default)]
pub(crate) struct LeaderCompleteness {
    /// Committed entries by index.
    committed: ByIndex<Committed>,
    /// How each candidate's log ended (index, term) and the request that showed it, by term and candidate.
    candidates: LiteMap<(u64, usize), (u64, u64, Observed)>,
    /// The first action of each term's leader.
    leaders: BTreeMap<u64, Observed>,
}

/// An entry that a leader said is committed.
#[derive(Clone, Copy)]
struct Committed {
    term: u64,
    /// The lowest term in which a leader said so.
    by: u64,
    /// The arrival of that leader's message.
    event: Number,
}

impl LeaderCompleteness {
    /// The term of the committed entry at `index`, and the event that showed it.
    pub(crate) fn committed(&self, index: u64) -> Option<(u64, Number)> {
        self.committed.get(index).map(|committed| (committed.term, committed.event))
    }

    pub(crate) fn see(&mut self, seen: &EventView<'_>, log: &LogMatching, reigns: &AppendOnly) -> Judged {
        if let Some((_, term)) = seen.leads {
            if self.leaders.insert(term, seen.observed()).is_none() {
                self.takes_office(seen.observed(), term)?;
            }
        }
        if let EventKind::Crash { life, .. } = *seen.what {
            // The server may crash after it asked for votes but before it saved its term, and be a candidate in that
            // term again with another log.
            let Self { candidates, leaders, .. } = self;
            let has_led = |term| leaders.get(&term).is_some_and(|leads| leads.by.server == life.server);
            candidates.retain(|&(term, server), _| server != life.server || has_led(term));
        }
        let Some(arrival) = seen.arrival else { return Ok(()) };
        let server = arrival.from.server;
        match arrival.request {
            Content::RequestVote(asked) if arrival.sender_lives => {
                let ends = (asked.last_log_index, asked.last_log_term, seen.observed());
                self.candidates.entry((asked.term, server)).or_insert(ends);
                Ok(())
            }
            Content::AppendEntries(append) => {
                let message = seen.observed();
                if append.prev_log_index > 0 {
                    self.has(&message, append.term, (append.prev_log_index, append.prev_log_term))?;
                }
                for (index, entry) in append.indexed() {
                    self.has(&message, append.term, (index, entry.term))?;
                }
                match reigns.last_shown(append.term, append.leader_commit) {
                    Some(last) => self.commits(&message, append.term, last, log, reigns),
                    None => Ok(()),
                }
            }
            Content::InstallSnapshot(install) => {
                let last = (install.last_included_index, install.last_included_term);
                self.has(&seen.observed(), install.term, last)?;
                self.commits(&seen.observed(), install.term, last, log, reigns)
            }
            _ => Ok(()),
        }
    }

    /// Reports a violation if a message of the leader of term `reign` names another entry than the committed one.
    fn has(&self, message: &Observed, reign: u64, (index, term): (u64, u64)) -> Judged {
        match self.committed.get(index) {
            Some(committed) if committed.by < reign && committed.term != term => {
                self.differs(*message, reign, (index, term), *committed)
            }
            _ => Ok(()),
        }
    }

    /// Checks the log that a candidate named, now that the candidate leads.
    fn takes_office(&self, leads: Observed, term: u64) -> Judged {
        let Some(&(last, last_term, request)) = self.candidates.get(&(term, leads.by.server)) else {
            return Ok(());
        };
        let before = self.committed.iter().rev().find(|(_, committed)| committed.by < term);
        if let Some((index, &committed)) = before {
            if last < index {
                return lacks(leads, term, (last, request), index, committed);
            }
        }
        self.has(&request, term, (last, last_term))
    }

    /// Notes that the log of the leader of `reign` is committed up to the entry at `index`, which is of `term`.
    fn commits(
        &mut self,
        message: &Observed,
        reign: u64,
        (mut index, mut term): (u64, u64),
        log: &LogMatching,
        reigns: &AppendOnly,
    ) -> Judged {
        let top = index;
        while index > 0 {
            if let Some(committed) = self.committed.get_mut(index) {
                if committed.term != term {
                    let witness = Witness::of(*message)
                        .with(format_args!("which marks entry {index} of term {term} as committed"));
                    return committed.contradicts(witness, index).term(reign).breaks(&RULE);
                }
                if committed.by <= reign {
                    break;
                }
                (committed.by, committed.event) = (reign, message.event);
            } else {
                let committed = Committed { term, by: reign, event: message.event };
                if self.committed.get_or_insert(index, committed).is_none() {
                    return Ok(());
                }
                if let Some((later, other, message)) =
                    reigns.later(reign, index).find(|later| later.1 != term)
                {
                    return self.differs(message, later, (index, other), committed);
                }
            }
            let Some(prev_term) = log.prev_term(index, term) else { break };
            (index, term) = (index - 1, prev_term);
        }
        let Some(&committed) = self.committed.get(top) else { return Ok(()) };
        // Leaders of later terms whose logs ended before the committed entry.
        for (&later, &leads) in self.leaders.range(reign.saturating_add(1)..) {
            match self.candidates.get(&(later, leads.by.server)) {
                Some(&(last, _, request)) if last < top => {
                    return lacks(leads, later, (last, request), top, committed);
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// The violation in a message of the leader of `reign` that names another entry than the committed one.
    fn differs(
        &self,
        message: Observed,
        reign: u64,
        (index, term): (u64, u64),
        committed: Committed,
    ) -> Judged {
        // A RequestVote breaks the rule only because its sender was elected.
        let is_request_for_votes = |(.., request): &(u64, u64, Observed)| request.event == message.event;
        let stood = self.candidates.get(&(reign, message.by.server)).is_some_and(is_request_for_votes);
        let leads = self.leaders.get(&reign).copied().filter(|_| stood);
        let witness = committed.contradicts(Witness::of(message).with(naming(index, term)), index);
        witness.note_action("Besides", leads).term(reign).breaks(&RULE)
    }
}

impl Committed {
    /// Adds the message that marked the entry as committed to the witness of an action that contradicts it.
    fn contradicts(&self, witness: Witness, index: u64) -> Witness {
        let Committed { term, by, event } = *self;
        witness
            .although(format_args!("a message of term {by} marks entry {index} of term {term} as committed"))
            .citing([event])
            .index(index)
    }
}

/// The violation by a leader whose request for votes named a `last` index before a committed entry.
fn lacks(
    leads: Observed,
    reign: u64,
    (last, request): (u64, Observed),
    index: u64,
    committed: Committed,
) -> Judged {
    let witness =
        Witness::of(leads).with(format_args!("its RequestVote for that term had last_log_index {last}"));
    committed.contradicts(witness, index).citing([request.event]).term(reign).breaks(&RULE)
}
