//! Tells a vote that an election may depend on from one that a server may safely forget.

use super::{Content, Event};

/// Whether a message of the leader of `term` has reached `voter`, which had not voted for it until then. The leader
/// has a majority without this server, so no further vote of the server can elect a rival. `events` are oldest first.
pub fn is_vote_spare<'a>(events: impl IntoIterator<Item = &'a Event>, voter: usize, term: u64) -> bool {
    let mut chosen = vec![voter];
    for seen in events.into_iter().map(Event::seen) {
        if let (Some(arrival), Some((leader, led))) = (seen.arrival, seen.leads) {
            if arrival.to.server == voter && led == term {
                return !chosen.contains(&leader.server);
            }
        }
        let Some(answer) = seen.answer.filter(|answer| answer.from.server == voter) else { continue };
        if matches!(answer.reply, Content::RequestVoteReply(reply) if reply.granted)
            && answer.request.term() == Some(term)
        {
            chosen.push(answer.to.server);
        }
    }
    false
}
