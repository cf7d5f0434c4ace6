//! The checks of terms, votes, roles and the election timer.

use labcluster::events::{Content, EventKind};
use labcluster::text::count;
use labnode::Role;

use super::super::finding::{Blame::*, Origin};
use super::super::step::{Message, Step};
use super::super::variable::Variable::*;
use super::Wrong;

pub(super) fn term_not_held(s: &Step<'_>) -> Wrong {
    let has_raised = s.stands && s.arrived.is_empty() && s.before.current_term < s.term();
    let sent = s.sent.iter().filter_map(|it| it.content.term()).max()?;
    wrong!(
        sent > s.term() || has_raised && sent < s.term(),
        Origin::Unknown,
        "sent term {sent} with current_term {}",
        s.term()
    )
}

pub(super) fn term_decreases(s: &Step<'_>) -> Wrong {
    let (old, new) = (s.before.current_term, s.term());
    wrong!(new < old, s.write(Term, Occasion), "went back from term {old} to term {new}")
}

pub(super) fn newer_term_ignored(s: &Step<'_>) -> Wrong {
    let input = s
        .input()
        .filter(|it| !(s.trace.members_can_change && matches!(it.content, Content::RequestVote(_))))?;
    let newer = input.content.term()?;
    let is_ignored = s.term() < newer && (s.exchange().is_some() || s.stays(&|it| it.current_term < newer));
    wrong!(is_ignored, input.handler(), "heard of term {newer}, and stayed in term {}", s.term())
}

pub(super) fn older_term_obeyed(s: &Step<'_>) -> Wrong {
    s.exchanges().filter(|(it, _)| it.content.term().is_some_and(|term| term < s.before.current_term)).find_map(|(request, reply)| {
        let has_installed = matches!(request.content, Content::InstallSnapshot(it)
            if s.before.snapshot_index < it.last_included_index && it.last_included_index == s.after.snapshot_index);
        let has_accepted = matches!(reply.content, Content::AppendEntriesReply(it) if it.success);
        let has_changed = s.exchange().is_some() && (has_installed || s.before.role != s.after.role);
        let (old, new) = (request.asked_in(), s.before.current_term);
        wrong!(reply.is_vote() || has_accepted || has_changed, request.handler(), "obeyed a request of term {old} in term {new}")
    })
}

pub(super) fn state_misreports(s: &Step<'_>) -> Wrong {
    s.transition.events.iter().filter(|_| s.start.is_none()).find_map(|event| {
        let EventKind::State { term, is_leader, .. } = event.what else { return None };
        let is_steady =
            s.before.role == s.after.role && s.before.current_term == s.term() && s.arrived.is_empty();
        let role = s.after.role.filter(|_| is_steady);
        let is_wrong =
            is_steady && term != s.term() || is_leader && role.is_some_and(|it| it != Role::Leader);
        wrong!(
            is_wrong,
            Origin::Function("state"),
            "returned term {term} and is_leader {is_leader} from `state`"
        )
    })
}

pub(super) fn reply_hides_term(s: &Step<'_>) -> Wrong {
    let (request, reply) = s.exchange().filter(|(it, _)| it.asked_in() < s.before.current_term)?;
    let told = reply.content.term()?;
    wrong!(told < s.term(), request.handler(), "answered with term {told} in term {}", s.term())
}

pub(super) fn vote_outlives_term(s: &Step<'_>) -> Wrong {
    let vote = s
        .after
        .voted_for
        .filter(|_| s.before.current_term < s.term() && s.before.voted_for == s.after.voted_for)?;
    let asks = |it: &Message<'_>| it.peer == vote && it.request.is_none() && it.asked_in() == s.term();
    let is_adopted = s.input().is_some() && s.after.role != Some(Role::Candidate);
    wrong!(
        is_adopted && !s.arrived.iter().any(asks),
        s.write(Term, Value),
        "entered term {} and kept its vote for server {vote}",
        s.term()
    )
}

pub(super) fn vote_changes(s: &Step<'_>) -> Wrong {
    let vote = s.before.voted_for.filter(|_| s.before.current_term == s.term())?;
    let Some(new) = s.after.voted_for else {
        return wrong!(
            true,
            s.write(Vote, Value),
            "forgot its vote for server {vote} within term {}",
            s.term()
        );
    };
    // A vote for the term's leader changes nothing.
    let is_free = new == vote || s.arrived.iter().any(|it| it.peer == new && it.is_from_leader());
    wrong!(
        !is_free,
        s.write(Vote, Occasion),
        "changed its vote of term {} from server {vote} to server {new}",
        s.term()
    )
}

pub(super) fn vote_not_noted(s: &Step<'_>) -> Wrong {
    let (request, _) = s.exchange().filter(|(it, reply)| reply.is_vote() && it.asked_in() == s.term())?;
    let (candidate, noted) = (request.peer, s.after.voted_for);
    wrong!(
        noted != Some(candidate),
        request.handler(),
        "voted for server {candidate}, but voted_for is {noted:?}"
    )
}

pub(super) fn own_vote_missing(s: &Step<'_>) -> Wrong {
    let is_missing = s.stands && s.known.stood == s.term() && s.after.voted_for != Some(s.me);
    wrong!(
        is_missing,
        s.write(Term, Value),
        "asked for votes in term {} with voted_for {:?}",
        s.term(),
        s.after.voted_for
    )
}

pub(super) fn vote_for_older_log(s: &Step<'_>) -> Wrong {
    let (request, _) = s.exchanges().find(|(_, reply)| reply.is_vote())?;
    let (Content::RequestVote(it), (index, term)) = (request.content, s.before.end()) else { return None };
    // Only the leader of a later term can have shortened the log within this step.
    let may_shorten = |it: &Message<'_>| it.acknowledges().is_some() && it.asked_in() > term;
    let is_repeated = s.before.current_term == it.term && s.before.voted_for == Some(request.peer);
    let is_older = (it.last_log_term, it.last_log_index) < (term, index) && !is_repeated;
    wrong!(
        is_older && !s.sent.iter().any(may_shorten) && s.after.has(index, term),
        request.handler(),
        "voted for a log that is older than its own, which ends with entry {index} of term {term}"
    )
}

pub(super) fn vote_withheld(s: &Step<'_>) -> Wrong {
    let (request, _) = s.exchange().filter(|(it, reply)| !reply.is_vote() && it.asked_in() == s.term())?;
    let (Content::RequestVote(it), (index, term)) = (request.content, s.after.end()) else { return None };
    let is_due = s.after.voted_for.is_none_or(|vote| vote == request.peer)
        && (it.last_log_term, it.last_log_index) >= (term, index)
        && !s.trace.members_can_change
        && !s.known.arrived.iter().any(|other| other.is_from_leader() && other.asked_in() == it.term);
    wrong!(
        is_due,
        request.handler(),
        "refused a vote that was free, for a log at least as up-to-date as its own"
    )
}

pub(super) fn votes_miscounted(s: &Step<'_>) -> Wrong {
    let counted =
        s.after.votes.filter(|_| s.after.role == Some(Role::Candidate) && s.known.stood == s.term())?;
    let has_pre_votes = s.known.arrived.iter().any(|it| *it.content == Content::Other);
    let got = s.known.voters(s.term(), s.trace.servers).len() + 1;
    let origin = || if s.stands { s.write(Term, Value) } else { s.write(Votes, Occasion) };
    wrong!(
        counted > got && !has_pre_votes,
        origin(),
        "counts {counted} votes in term {}, but has {got}",
        s.term()
    )
}

pub(super) fn leads_without_election(s: &Step<'_>) -> Wrong {
    let has_not_stood = s.takes_lead && s.known.stood < s.known.led && s.after.voted_for != Some(s.me);
    let origin = || match (s.start, s.sent.iter().rfind(|it| it.is_from_leader())) {
        (Some((start, _)), _) => Origin::Start(start.clone()),
        (_, Some(sent)) if s.after.role.is_some_and(|it| it != Role::Leader) => sent.sender(),
        _ if s.before.role != s.after.role => s.write(Role, Occasion),
        _ => s.write(Term, Value),
    };
    wrong!(
        has_not_stood && s.known.led == s.term(),
        origin(),
        "leads term {}, in which it was no candidate",
        s.term()
    )
}

pub(super) fn leads_without_majority(s: &Step<'_>) -> Wrong {
    let (term, servers) = (s.known.led, s.trace.servers);
    let votes =
        (s.takes_lead && !s.trace.members_can_change).then(|| s.known.voters(term, servers).len() + 1)?;
    let last = s.known.arrived.iter().rfind(|it| matches!(it.content, Content::RequestVoteReply(_)));
    let origin = match last.filter(|_| s.before.current_term == term) {
        _ if s.before.role != s.after.role => s.write(Role, Occasion),
        Some(reply) => reply.handler(),
        None => s.write(Term, Value),
    };
    wrong!(
        votes <= servers / 2,
        origin,
        "leads term {term} with {} of {servers}, counting its own",
        count(votes, "vote")
    )
}

pub(super) fn majority_ignored(s: &Step<'_>) -> Wrong {
    let vote = s.input().filter(|it| it.is_vote() && it.asked_in() == s.term() && s.known.led < s.term())?;
    let (votes, servers) = (s.known.voters(s.term(), s.trace.servers).len() + 1, s.trace.servers);
    let mut later = s.following().flat_map(|it| &it.events).filter_map(Message::of);
    let waits = s.stays(&|it| it.current_term == s.term() && it.role != Some(Role::Leader))
        && !later.any(|it| it.is_from_leader());
    let is_due = votes > servers / 2 && !s.trace.members_can_change && s.outlasts();
    wrong!(
        is_due && waits,
        vote.handler(),
        "has {votes} votes of {servers} in term {}, and does not lead",
        s.term()
    )
}

pub(super) fn candidate_ignores_leader(s: &Step<'_>) -> Wrong {
    let (request, _) = s.exchange().filter(|(it, _)| it.is_from_leader() && it.asked_in() == s.term())?;
    wrong!(
        s.after.role == Some(Role::Candidate),
        request.handler(),
        "heard from the leader of its term, and is still a candidate"
    )
}

pub(super) fn timer_not_restarted(s: &Step<'_>) -> Wrong {
    let due = s.before.election_due.filter(|due| s.after.election_due == Some(*due))?;
    if s.stands && s.before.current_term < s.term() {
        return wrong!(
            true,
            s.write(Term, Value),
            "began an election, and did not restart its election timer"
        );
    }
    let (request, reply) = s.exchange().filter(|(it, _)| it.asked_in() == s.term())?;
    let is_new_vote =
        reply.is_vote() && (s.before.voted_for, s.before.current_term) != (s.after.voted_for, s.term());
    let did = if is_new_vote { "granted its vote" } else { "heard from its leader" };
    // A server that polls may note the message now, and move its timer later.
    let polls =
        s.following().nth(1).is_some_and(|it| it.events.is_empty() && it.to.values.election_due != Some(due));
    wrong!(
        (is_new_vote || request.is_from_leader()) && !polls,
        request.handler(),
        "{did}, and did not restart its election timer"
    )
}

pub(super) fn timer_restarted(s: &Step<'_>) -> Wrong {
    // A leader that is deposed needs a new timer.
    let (request, reply) = s.exchange().filter(|_| s.known.led < s.before.current_term.max(1))?;
    let is_due = reply.is_vote() || request.is_from_leader() && request.asked_in() == s.term();
    let has_moved = s.before.election_due != s.after.election_due;
    wrong!(
        has_moved && !is_due,
        s.write(Timer, Occasion),
        "restarted its election timer for a request that it refused"
    )
}
