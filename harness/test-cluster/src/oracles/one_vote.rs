//! **One vote per term.** "Each server will vote for at most one candidate in a given term, on a
//! first-come-first-served basis" (section 5.2; figure 2, `votedFor`, which is persistent).
//!
//! Harm: two of three servers stand in one term, and the third votes for both, perhaps with a crash in between. Or the
//! two vote for each other. Both then lead.
//!
//! Why it has no false positives: a vote granted by a living server stays granted, whatever happens
//! afterwards. So two votes of one server for different candidates in the same term are wrong, whatever their order and
//! time. A candidate also votes for itself, with two exceptions:
//!
//! - some solutions ask themselves for a vote by RPC too. Then only the reply shows the vote, and until it is given
//!   the server may vote for another candidate.
//! - a candidate need not have saved its own vote when it asks the others: if it crashes, their replies
//!   cannot elect it. Once it leads, it must have saved the vote. So this rule forgets a candidate's own vote when the
//!   candidate crashes, unless it has led in that term.
//!
//! Habit: a server votes again after a message of the term's leader has reached it, and the leader was elected without
//! its vote. The leader's own voters are a majority, and they must still reject every rival.

use litemap::LiteMap;

use super::rules::ONE_VOTE as RULE;
use super::{Habit, Judged, Observed, Warnings, Witness};
use crate::events::{Content, EventKind, EventView, Life, Number};

#[derive(Default)]
pub(crate) struct OneVote {
    /// The vote of each server in each term.
    votes: LiteMap<(usize, u64), Vote>,
    /// Each server's last rejection of an AppendEntries of an earlier term.
    refused: LiteMap<usize, Observed>,
    /// The event by which the candidate last asked the voter for its vote, by voter and candidate.
    asked: LiteMap<(usize, usize), Number>,
    /// The leader whose message has reached a server, and the first such event, by server and term.
    leaders: LiteMap<(usize, u64), (usize, Number)>,
    /// Whether servers send RequestVote to themselves.
    asks_itself: bool,
}

#[derive(Clone, Copy)]
struct Vote {
    candidate: usize,
    /// The reply that grants the vote, or a request of the candidate itself.
    shown: Observed,
    /// The only life in which the vote counts, if the server may forget it in a crash.
    only_in: Option<Life>,
}

impl OneVote {
    pub(crate) fn see(&mut self, seen: &EventView<'_>, warnings: &Warnings) -> Judged {
        if let EventKind::Crash { life, .. } = *seen.what {
            self.votes.retain(|_, vote| vote.only_in != Some(life));
        }
        if let Some((arrival, term)) =
            seen.arrival.and_then(|arrival| Some((arrival, arrival.request.term_led()?)))
        {
            self.leaders.entry((arrival.to.server, term)).or_insert((arrival.from.server, seen.number));
        }
        if let Some((from, to, Content::RequestVote(_))) = seen.sent {
            self.asks_itself |= from.server == to.server;
        }
        if let Some(arrival) = seen.arrival.filter(|arrival| arrival.sender_lives && !self.asks_itself) {
            if let Content::RequestVote(asked) = arrival.request {
                let candidate = arrival.from.server;
                self.asked.insert((arrival.to.server, candidate), seen.number);
                let vote = Vote { candidate, shown: seen.observed(), only_in: Some(arrival.from) };
                self.vote(candidate, asked.term, vote, warnings)?;
            }
        }
        if let Some((life, term)) = seen.leads.filter(|_| !self.asks_itself) {
            // Another rule deals with a leader that never asked for votes.
            if let Some(vote) = self.votes.get_mut(&(life.server, term)) {
                if vote.candidate == life.server {
                    vote.only_in = None;
                }
            }
        }
        let Some(answer) = seen.answer.filter(|answer| answer.sender_lives) else { return Ok(()) };
        match (answer.request, answer.reply) {
            (Content::RequestVote(asked), Content::RequestVoteReply(reply)) if reply.granted => {
                let vote = Vote { candidate: answer.to.server, shown: seen.observed(), only_in: None };
                self.vote(answer.from.server, asked.term, vote, warnings)
            }
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply))
                if !reply.success && asked.term < reply.term =>
            {
                self.refused.insert(answer.from.server, seen.observed());
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Records a vote.
    fn vote(&mut self, voter: usize, term: u64, vote: Vote, warnings: &Warnings) -> Judged {
        let first = self.votes.entry((voter, term)).or_insert(vote);
        if first.candidate != vote.candidate {
            let leader = self.leaders.get(&(voter, term));
            if leader.is_some_and(|&(leader, heard)| first.candidate != leader || first.shown.event > heard) {
                warnings.habit(Habit::VoteAfterElection);
                return Ok(());
            }
            let first = *first;
            return self.two_votes(first, vote, term).term(term).breaks(&RULE);
        }
        if vote.only_in.is_none() {
            first.only_in = None;
        }
        Ok(())
    }

    fn two_votes(&self, first: Vote, second: Vote, term: u64) -> Witness {
        let voter = second.shown.by.server;
        // A handler that began before the rejection may have seen that the vote was free, and granted it late.
        let asked = self.asked.get(&(voter, second.candidate)).copied().unwrap_or_default();
        let is_between = |refused: &Observed| (first.shown.event..asked).contains(&refused.event);
        let witness = match first.shown.caller().and(second.shown.caller()) {
            Some(_) => Witness::of_two_votes(first.shown, second.shown, term),
            None => Witness::of(second.shown)
                .against(first.shown)
                .involving([first.candidate])
                .by_the_paper("figure 2: a candidate increments its term, and votes for itself"),
        };
        witness.note_action("In between", self.refused.get(&voter).copied().filter(is_between))
    }
}
