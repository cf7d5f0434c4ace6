//! **No success for an outdated term.** "Reply false if term < currentTerm" (figure 2, RequestVote and AppendEntries,
//! receiver 1).
//!
//! Harm: a server votes in term 3, and then acknowledges an entry of the leader of term 2. That leader commits it, and
//! the leader of term 3 replaces it. A vote for an earlier term may be the server's second one there, since it
//! remembers only its latest.
//!
//! Why it has no false positives: a server's term counts as known only if the server showed it before its
//! handler began. So the oracle accepts a handler that took the lock before another message raised the term.
//! A rejection with a lower term is legal: a server that has just heard from a leader may ignore a request for its vote
//! (section 4.2.3 of the thesis). A reply that grants a vote may name a higher term, because the server may have read
//! its term after it gave the vote.

use super::rules::STALE_TERM as RULE;
use super::terms::Terms;
use super::{Judged, Witness};
use crate::events::{Content, EventView};

pub(crate) fn see(seen: &EventView<'_>, terms: &Terms) -> Judged {
    let Some(answer) = seen.answer.filter(|answer| answer.sender_lives) else { return Ok(()) };
    let term = match (answer.request, answer.reply) {
        (Content::RequestVote(asked), Content::RequestVoteReply(reply)) if reply.granted => asked.term,
        (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) if reply.success => asked.term,
        _ => return Ok(()),
    };
    match terms.before(answer.from.server, answer.begun).filter(|floor| floor.term > term) {
        Some(floor) => {
            Witness::of(seen.observed()).against(floor.shown).citing([answer.begun]).term(term).breaks(&RULE)
        }
        None => Ok(()),
    }
}
