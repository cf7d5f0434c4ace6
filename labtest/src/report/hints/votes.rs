//! Hints for a vote that a server must not give.

use labrpc::Step;

use super::case::Case;
use crate::events::cluster_state::Role;
use crate::events::{Content, Event, EventKind, Number, Party};
use crate::text::count;

/// A server that votes twice in a term. The hint lists what happened to it between the votes.
pub(super) fn vote_forgotten(case: &Case<'_>) -> Option<String> {
    let (voter, term) = (*case.objection.servers.first()?, case.objection.term?);
    let until = *case.objection.evidence.last()?;
    // Each vote as two events: the server began to decide, and the vote was seen. A candidate votes for
    // itself when it asks the others, even if its requests arrive late.
    let own = case.history.elections.iter().find(|it| (it.server, it.term) == (voter, term));
    let own = own.map(|it| it.begun.number);
    let given = case.history.calls.iter().filter_map(|call| {
        let (asked, is_granted) = call.asked_vote()?;
        let vote = (call.arrived?.number, call.reply?.1.number);
        (call.to == voter && asked.term == term && is_granted && vote.1 <= until).then_some(vote)
    });
    let mut votes: Vec<_> = given.chain(own.map(|begun| (begun, begun))).collect();
    votes.sort_by_key(|(_, shown)| *shown);
    let (&(begun, first), &(next, _)) = (votes.first()?, votes.last().filter(|_| votes.len() > 1)?);
    let between = || case.history.events.iter().filter(|it| first < it.number && it.number < until);
    let disk = between().find_map(|event| match event.what {
        EventKind::Start { life, state_bytes, .. } if life.server == voter => Some(state_bytes),
        _ => None,
    });
    if let Some(bytes) = disk {
        return Some(format!(
            "it restarted between the votes, with {} on its disk. Each new term and each vote, also that for \
             itself, must be saved before a message shows it, and `new` must read both back (figure 2).",
            count(bytes, "byte")
        ));
    }
    let mut facts = Vec::from_iter(first_vote(case, voter, term, begun, own == Some(first)));
    if next < first {
        facts.push("the second request had arrived before it answered the first".to_owned());
    }
    let mut received: Vec<String> = Vec::new();
    for message in between().filter_map(|event| received_by(voter, event)) {
        if !received.contains(&message) {
            received.push(message);
        }
    }
    if !received.is_empty() {
        facts.push(format!("between the votes it received {}", received.join(", ")));
    }
    let facts = if facts.is_empty() {
        "it neither restarted nor heard from a leader in between".to_owned()
    } else {
        facts.join("; ")
    };
    Some(format!(
        "{facts}. Check and set votedFor in one step for every vote, and clear it only when the term rises \
         (figure 2)."
    ))
}

/// The circumstances of the first vote, on which the voter began to decide at the event `begun`.
fn first_vote(case: &Case<'_>, voter: usize, term: u64, begun: Number, is_own: bool) -> Option<String> {
    if is_own {
        let has_won = case.history.reigns.iter().any(|it| (it.server, it.term) == (voter, term));
        return Some(format!("its first vote was for itself{}", if has_won { ", and it won" } else { "" }));
    }
    let was = case.picture_until(|event| event.number >= begun).servers.get(voter)?.is;
    (was.role == Role::Leader).then(|| format!("it led term {} until its first vote", was.term))
}

/// Describes the message that the event delivers to the server, unless it is a request for a vote.
fn received_by(server: usize, event: &Event) -> Option<String> {
    let EventKind::Message(it) = &event.what else { return None };
    if it.step != Step::Delivered || !matches!(it.to, Party::Server(to) if to.server == server) {
        return None;
    }
    match (&*it.content, it.answers.as_ref().and_then(|answered| answered.request.term())) {
        (Content::AppendEntries(sent), _) => Some(format!("AppendEntries of term {}", sent.term)),
        (Content::InstallSnapshot(sent), _) => Some(format!("InstallSnapshot of term {}", sent.term)),
        (reply, Some(asked)) => reply
            .term()
            .filter(|said| *said != asked)
            .map(|said| format!("an answer of term {said} to its request of term {asked}")),
        _ => None,
    }
}

/// A voter that votes for a candidate with a less up-to-date log. The hint says what was special about it.
pub(super) fn wrong_comparison(case: &Case<'_>) -> Option<String> {
    let voter = *case.objection.servers.first()?;
    let log = &case.history.now.servers.get(voter)?.log;
    let granted = case.history.calls.iter().rfind(|call| {
        let is_it = call.to == voter && call.request.term() == case.objection.term;
        is_it && call.asked_vote().is_some_and(|(_, granted)| granted)
    })?;
    let ((asked, _), arrived) = (granted.asked_vote()?, granted.arrived?.number);
    // A call keeps only its last reply, and the refusal may have been the answer to a copy of it.
    let has_refused = case.history.events.iter().filter_map(|event| event.seen().answer).any(|answer| {
        let (Content::RequestVote(before), Content::RequestVoteReply(reply)) = (answer.request, answer.reply)
        else {
            return false;
        };
        answer.from.server == voter && before == asked && !reply.granted
    });
    let was = case.picture_until(|event| event.number >= arrived).servers.get(voter)?.is;
    let special = match log.base() {
        (index @ 1.., term) if log.last() == index => {
            format!("its last entry, {index} of term {term}, is only in its snapshot. ")
        }
        _ if has_refused => "it had refused this request before. ".to_owned(),
        _ if was.role == Role::Leader => format!("it led term {} until this request came. ", was.term),
        _ => String::new(),
    };
    Some(format!(
        "{special}For every request, a voter compares the candidate's last entry with its own, committed or \
         not: the later term wins, and with equal terms the higher index (section 5.4.1)."
    ))
}
