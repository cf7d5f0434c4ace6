//! **Acknowledged entries stay** and **the election restriction.** A follower that replies to AppendEntries with
//! success has the leader's log up to that entry on its disk (figure 2, "updated on stable storage before responding to
//! RPCs"), until a leader of a later term makes it delete entries. Until then its log is at least as up-to-date as the
//! entry it acknowledged, in the sense of section 5.4.1. Three things follow. As a candidate, the server names no log
//! that is less up-to-date. As a voter, it grants no vote to a candidate with such a log. And it does not reject an
//! AppendEntries of the same leader whose prev_log_index is the last entry it acknowledged.
//!
//! Harm:
//!
//! - A leader commits an entry with this server's copy, and crashes. If the server has lost the entry, or votes without
//!   regard to it, a server that lacks it is elected and replaces it.
//! - A candidate that understates its log is rejected by servers with the same log, so none of them is elected.
//! - A follower that rejects what follows its acknowledged entries never catches up, because the leader does not go
//!   back behind them. With one more server down, nothing is committed.
//!
//! Why it has no false positives:
//!
//! - what a server acknowledged in term T counts only until an AppendEntries or InstallSnapshot of a later term reaches
//!   it, whatever the server does with that message. The leader of T never contradicts what it sent (Leader
//!   Append-Only), and messages of earlier terms are rejected. Duplicates and late messages of T must not delete
//!   anything (AppendEntries 3).
//! - a candidate's request counts only if its term is later than T. The server then built it after the acknowledgement,
//!   which it gave in T, since terms only grow. A granted vote counts only if its handler began after the
//!   acknowledgement was sent.
//! - a rejection counts only if its term is the request's own, its handler began after the acknowledgement was sent,
//!   and the request's prev_log_index is the last acknowledged index. Earlier entries may be in a snapshot, and some
//!   solutions reject a request that starts there. For the same reason the rejection does not count if the server has
//!   applied more, was sent a snapshot that reaches further (even one that it has not acknowledged yet), or was sent a
//!   custom message that can have brought such a snapshot. A service does not show what it applies, so a request that
//!   commits more is enough, unless the server has rejected it.
//! - a reply to InstallSnapshot acknowledges nothing. A majority already has what the snapshot covers and does not
//!   need this server, which may install the snapshot later. Once the server accepts entries that follow the snapshot,
//!   those count.
//! - a leader's own entries count only for its present life, because it may save them later than it sends them.
//!
//! Habit: a server grants a vote to an older log in a term whose leader it has already acknowledged, for example when a
//! request that it has granted arrives again. That election is over.
//!
//! *Assumed:* success acknowledges all entries of the request, as in figure 2, not a part of them.

use super::rules::{ACKNOWLEDGED as KEPT, CONSISTENCY_CHECK, ELECTION_RESTRICTION as RESTRICTION};
use super::{CustomMessages, Habit, Judged, Observed, Warnings, Witness};
use crate::events::{AppendEntries, Arrival, Content, EventKind, EventView, Number, RequestVote};

pub(crate) struct AcknowledgedEntries {
    servers: Vec<Server>,
}

#[derive(Default)]
struct Server {
    /// The newest entry that the server has acknowledged.
    acknowledged: Option<Tip>,
    /// The newest entry that the server has sent as a leader in its present life.
    led: Option<Tip>,
    /// The highest term in which a leader's message has reached it.
    newest_leader: u64,
    /// The highest index that a snapshot of the server's log can cover: it was sent no snapshot beyond it, and has
    /// neither applied nor committed an entry beyond it.
    covered: u64,
    /// The unanswered requests that may raise `covered`: the event of each arrival, and the index that it commits.
    unanswered: Vec<(Number, u64)>,
    /// The server's request for a vote with the highest term in its present life, and that term.
    stood: Option<(u64, Observed)>,
    /// The last term in which the server granted its vote, and the reply by which it did.
    voted: Option<(u64, Observed)>,
}

/// An entry that a server's log reaches or goes beyond.
#[derive(Clone, Copy)]
struct Tip {
    term: u64,
    index: u64,
    /// The term of the leader under which the log reached this entry.
    under: u64,
    /// The message that first showed it.
    shown: Observed,
}

impl Tip {
    /// Adds the message that showed the entry to the witness of an action that contradicts it.
    fn contradicts(&self, witness: Witness) -> Witness {
        witness.against(self.shown).with(format_args!("up to entry {} of term {}", self.index, self.term))
    }

    /// Whether this entry is more up-to-date than a log that ends with the given index and term (section 5.4.1).
    fn is_beyond(&self, last_log_index: u64, last_log_term: u64) -> bool {
        // There is no entry 0, so a solution may send any term for it.
        self.index > 0 && (self.term, self.index) > (last_log_term, last_log_index)
    }
}

impl AcknowledgedEntries {
    pub(crate) fn new(servers: usize) -> AcknowledgedEntries {
        AcknowledgedEntries { servers: (0..servers).map(|_| Server::default()).collect() }
    }

    pub(crate) fn see(&mut self, seen: &EventView<'_>, custom: &CustomMessages) -> Judged {
        match *seen.what {
            EventKind::Start { life, .. } => {
                let server = &mut self.servers[life.server];
                (server.led, server.stood) = (None, None);
            }
            EventKind::Apply { life, index, .. } | EventKind::ApplySnapshot { life, index, .. } => {
                self.servers[life.server].covers(index);
            }
            _ => {}
        }
        if let Some((from, _, Content::RequestVote(asked))) = seen.sent {
            let stood = &mut self.servers[from.server].stood;
            *stood = stood.filter(|(term, _)| *term >= asked.term).or(Some((asked.term, seen.observed())));
        }
        if let Some(arrival) = seen.arrival {
            self.arrives(seen, arrival)?;
        }
        let Some(answer) = seen.answer.filter(|answer| answer.sender_lives) else { return Ok(()) };
        let server = &mut self.servers[answer.from.server];
        server.unanswered.retain(|&(arrival, commit)| arrival != answer.begun && commit > server.covered);
        let (under, index, term) = match (answer.request, answer.reply) {
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) if reply.success => {
                server.covers(asked.leader_commit.min(asked.last_index()));
                (asked.term, asked.last_index(), asked.last_term())
            }
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply))
                if reply.term == asked.term =>
            {
                return server.refuses(seen.observed(), asked, answer.begun, custom);
            }
            (Content::RequestVote(asked), Content::RequestVoteReply(reply)) if reply.granted => {
                server.voted = Some((asked.term, seen.observed()));
                return server.grants(seen.observed(), asked, answer.begun, &custom.warnings);
            }
            _ => return Ok(()),
        };
        let tip = Tip { term, index, under, shown: seen.observed() };
        server.reaches(tip, |server| &mut server.acknowledged);
        Ok(())
    }

    fn arrives(&mut self, seen: &EventView<'_>, arrival: Arrival<'_>) -> Judged {
        let (from, to) = (arrival.from.server, arrival.to.server);
        let (under, tip) = match arrival.request {
            Content::AppendEntries(asked) => {
                let commit = asked.leader_commit.min(asked.last_index());
                self.servers[to].unanswered.push((arrival.number, commit));
                (asked.term, (asked.last_term(), asked.last_index()))
            }
            Content::InstallSnapshot(asked) => {
                self.servers[to].covers(asked.last_included_index);
                (asked.term, (asked.last_included_term, asked.last_included_index))
            }
            Content::RequestVote(asked) if arrival.sender_lives => {
                return self.servers[from].campaigns(seen.observed(), asked);
            }
            _ => return Ok(()),
        };
        if arrival.sender_lives {
            let tip = Tip { term: tip.0, index: tip.1, under, shown: seen.observed() };
            self.servers[from].reaches(tip, |server| &mut server.led);
        }
        let newest = &mut self.servers[to].newest_leader;
        *newest = under.max(*newest);
        Ok(())
    }
}

impl Server {
    /// Notes that the server's log reaches to `tip`, unless a later leader may have made it delete entries since.
    fn reaches(&mut self, tip: Tip, which: impl Fn(&mut Server) -> &mut Option<Tip>) {
        if self.newest_leader > tip.under {
            return;
        }
        let known = which(self);
        let keeps = known.is_some_and(|known| {
            known.under > tip.under || known.under == tip.under && known.index >= tip.index
        });
        if !keeps {
            *known = Some(tip);
        }
    }

    fn covers(&mut self, index: u64) {
        self.covered = self.covered.max(index);
    }

    /// The entries that the server's log must still reach, as known before `event`.
    fn tips(&self, event: Number) -> impl Iterator<Item = Tip> {
        let still = move |tip: &Tip| tip.shown.event < event && self.newest_leader <= tip.under;
        [self.acknowledged, self.led].into_iter().flatten().filter(still)
    }

    fn campaigns(&self, request: Observed, asked: &RequestVote) -> Judged {
        let RequestVote { term, last_log_index, last_log_term, .. } = *asked;
        let lost = |tip: &Tip| tip.under < term && tip.is_beyond(last_log_index, last_log_term);
        let Some(tip) = self.tips(Number::MAX).find(lost) else { return Ok(()) };
        let witness = tip.contradicts(Witness::of(request).with(last_entry(asked)));
        witness.note(Some(no_later_leader(tip))).index(tip.index).term(term).breaks(&KEPT)
    }

    /// Detects a rejection that the paper does not allow. A follower may reject the leader of its own term for one
    /// reason only: it lacks the entry before the new ones.
    fn refuses(
        &self,
        reply: Observed,
        asked: &AppendEntries,
        begun: Number,
        custom: &CustomMessages,
    ) -> Judged {
        let AppendEntries { term, prev_log_index, prev_log_term, .. } = *asked;
        let acknowledged = self.acknowledged.filter(|tip| {
            (tip.under, tip.index, tip.term) == (term, prev_log_index, prev_log_term)
                && tip.shown.event < begun
                && self.newest_leader <= tip.under
                && self.covered <= tip.index
                && self.unanswered.iter().all(|&(_, commit)| commit <= tip.index)
                && !custom.relaxes_for_entry(&KEPT, reply.by.server, (tip.index, tip.term))
        });
        let Some(tip) = acknowledged else { return Ok(()) };
        let fields = format!("prev_log_index {prev_log_index}, prev_log_term {prev_log_term}");
        let witness = Witness::of(reply).with(fields).citing([begun]).term(term);
        // In these two cases, a lost entry does not explain the rejection.
        let for_rival = self.voted.filter(|(voted_in, vote)| {
            *voted_in == term && vote.caller() != reply.caller() && tip.shown.event < vote.event
        });
        if let Some((_, vote)) = for_rival {
            let witness = tip.contradicts(witness).note_action("In between", Some(vote));
            return witness.citing([vote.event]).breaks(&CONSISTENCY_CHECK);
        }
        if prev_log_index == 0 {
            let witness = witness.although("index 0 is the start of every log");
            return witness.citing([tip.shown.event]).breaks(&CONSISTENCY_CHECK);
        }
        let stood = self.stood.filter(|(stood_in, _)| *stood_in > term).map(|(_, request)| request);
        let witness = tip.contradicts(witness).note(Some(no_later_leader(tip)));
        witness.note_action("Before its rejection", stood).index(tip.index).breaks(&KEPT)
    }

    fn grants(&self, reply: Observed, asked: &RequestVote, begun: Number, warnings: &Warnings) -> Judged {
        let RequestVote { term, last_log_index, last_log_term, .. } = *asked;
        match self.tips(begun).find(|tip| tip.is_beyond(last_log_index, last_log_term)) {
            None => Ok(()),
            Some(tip) if tip.under == term => {
                warnings.habit(Habit::VoteAfterElection);
                Ok(())
            }
            Some(tip) => {
                let witness = Witness::of(reply).with(format_args!("the request had {}", last_entry(asked)));
                tip.contradicts(witness).citing([begun]).index(tip.index).term(term).breaks(&RESTRICTION)
            }
        }
    }
}

fn last_entry(asked: &RequestVote) -> String {
    format!("last_log_index {}, last_log_term {}", asked.last_log_index, asked.last_log_term)
}

fn no_later_leader(tip: Tip) -> String {
    format!("No leader's message with a term above {} had reached server {}", tip.under, tip.shown.by.server)
}
