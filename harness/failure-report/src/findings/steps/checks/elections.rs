//! The checks of terms, votes, roles and the election timer (sections 5.1, 5.2 and 5.4.1).

use labnode::Role;
use test_cluster::events::{Content, EventKind};
use test_cluster::oracles::rules;
use test_cluster::text::count;

use super::{Check, Severity, Wrong};
use crate::facts::variable::Variable;
use crate::findings::finding::{Origin, WriteFault};
use crate::findings::steps::step::Step;
use test_cluster::events::ServerMessage;

pub(super) const TERM_DECREASES: Check = Check {
    name: "term_decreases",
    paper: "figure 2: currentTerm \"increases monotonically\"",
    rule: &rules::STEP_DOWN,
    severity: Severity::Unsafe,
    finds: term_decreases,
};

fn term_decreases(step: &Step<'_>) -> Option<Wrong> {
    let (old, new) = (step.before.current_term, step.term());
    (new < old).then(|| Wrong {
        origin: step.write(Variable::Term, WriteFault::Handler),
        action: format!("went back from term {old} to term {new}"),
    })
}

pub(super) const TERM_NOT_HELD: Check = Check {
    name: "term_not_held",
    paper: "section 5.1: \"Current terms are exchanged whenever servers communicate\"",
    rule: &rules::STEP_DOWN,
    severity: Severity::Contradiction(&[]),
    finds: term_not_held,
};

fn term_not_held(step: &Step<'_>) -> Option<Wrong> {
    let term = step.term();
    let Some(sent) = step.sent.iter().filter_map(|message| message.content.term()).max() else {
        return None; // No message shows the term.
    };
    // A message may be older than the term, except the request of an election that has just begun.
    let has_timed_out = step.stands && step.arrived.is_empty() && step.before.current_term < term;
    (sent > term || has_timed_out && sent < term).then(|| Wrong {
        origin: Origin::Unknown,
        action: format!("sent term {sent} with current_term {term}"),
    })
}

pub(super) const STATE_MISREPORTS: Check = Check {
    name: "state_misreports",
    paper: "figure 2: currentTerm is the \"latest term server has seen\", and only a majority makes a \
            leader",
    rule: &rules::START_AND_STATE,
    severity: Severity::Contradiction(&[
        &rules::START_AND_STATE,
        &rules::TERMS,
        &rules::ELECTION_MAJORITY,
        &rules::ONE_LEADER,
    ]),
    finds: state_misreports,
};

fn state_misreports(step: &Step<'_>) -> Option<Wrong> {
    let is_steady = step.start.is_none()
        && step.arrived.is_empty()
        && step.before.role == step.after.role
        && step.before.current_term == step.term();
    if !is_steady {
        return None; // `state` may have seen values that held only in the middle of the step.
    }
    let has_other_role = step.after.role.is_some_and(|role| role != Role::Leader);
    step.transition.events.iter().find_map(|event| {
        let EventKind::State { term, is_leader, .. } = event.what else { return None };
        (term != step.term() || is_leader && has_other_role).then(|| Wrong {
            origin: Origin::Function("state"),
            action: format!("returned term {term} and is_leader {is_leader} from `state`"),
        })
    })
}

pub(super) const OLDER_TERM_OBEYED: Check = Check {
    name: "older_term_obeyed",
    paper: "figure 2: \"Reply false if term < currentTerm\"",
    rule: &rules::STALE_TERM,
    severity: Severity::Unsafe,
    finds: older_term_obeyed,
};

fn older_term_obeyed(step: &Step<'_>) -> Option<Wrong> {
    let own_term = step.before.current_term;
    step.exchanges().find_map(|(request, reply)| {
        let Some(older) = request.content.term().filter(|term| *term < own_term) else {
            return None; // The request is not out of date.
        };
        let has_accepted = matches!(reply.content, Content::AppendEntriesReply(answer) if answer.success);
        let has_installed = matches!(request.content, Content::InstallSnapshot(snapshot)
            if step.before.snapshot_index < snapshot.last_included_index
                && snapshot.last_included_index == step.after.snapshot_index);
        // A change is due to this request only if the step had no other input.
        let has_changed = step.exchange().is_some() && (has_installed || step.before.role != step.after.role);
        (reply.is_vote() || has_accepted || has_changed).then(|| Wrong {
            origin: Origin::handler(request.event),
            action: format!("obeyed a request of term {older} in term {own_term}"),
        })
    })
}

pub(super) const NEWER_TERM_IGNORED: Check = Check {
    name: "newer_term_ignored",
    paper: "figure 2: \"If RPC request or response contains term T > currentTerm: set currentTerm = T\"",
    rule: &rules::STEP_DOWN,
    severity: Severity::OF_TERMS,
    finds: newer_term_ignored,
};

fn newer_term_ignored(step: &Step<'_>) -> Option<Wrong> {
    let input = step.input()?;
    if step.trace.members_can_change && matches!(input.content, Content::RequestVote(_)) {
        return None; // Section 6: a server may disregard a candidate, which may have been removed.
    }
    let Some(newer) = input.content.term().filter(|term| *term > step.term()) else {
        return None; // The server's term is up to date.
    };
    // A reply shows that a request was handled. Any other message may still wait in a queue.
    let is_handled = step.exchange().is_some() || step.stays(|values| values.current_term < newer);
    is_handled.then(|| Wrong {
        origin: Origin::handler(input.event),
        action: format!("heard of term {newer}, and stayed in term {}", step.term()),
    })
}

pub(super) const REPLY_HIDES_TERM: Check = Check {
    name: "reply_hides_term",
    paper: "figure 2: a reply has \"currentTerm, for leader to update itself\"",
    rule: &rules::STEP_DOWN,
    severity: Severity::OF_TERMS,
    finds: reply_hides_term,
};

fn reply_hides_term(step: &Step<'_>) -> Option<Wrong> {
    let (request, reply) = step.exchange()?;
    if request.asked_in() >= step.before.current_term {
        return None; // The sender has no newer term to learn.
    }
    let answered = reply.content.term()?;
    if matches!(request.content, Content::RequestVote(_)) && answered == request.asked_in() {
        return None; // A candidate also learns the term from the next election or leader.
    }
    (answered < step.term()).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: format!("replied with term {answered} in term {}", step.term()),
    })
}

pub(super) const VOTE_CHANGES: Check = Check {
    name: "vote_changes",
    paper: "section 5.2: \"Each server will vote for at most one candidate in a given term\"",
    rule: &rules::ONE_VOTE,
    severity: Severity::Unsafe,
    finds: vote_changes,
};

fn vote_changes(step: &Step<'_>) -> Option<Wrong> {
    let term = step.term();
    if step.before.current_term != term {
        return None; // Each term has its own vote.
    }
    let Some(old) = step.before.voted_for else {
        return None; // The vote was still free.
    };
    if step.after.voted_for == Some(old) || step.is_vote_spare() {
        return None; // The vote stands, or the term's leader was elected without it.
    }
    let Some(new) = step.after.voted_for else {
        return Some(Wrong {
            origin: step.write(Variable::Vote, WriteFault::Nearby),
            action: format!("forgot its vote for server {old} within term {term}"),
        });
    };
    Some(Wrong {
        origin: step.write(Variable::Vote, WriteFault::Handler),
        action: format!("changed its vote of term {term} from server {old} to server {new}"),
    })
}

pub(super) const VOTE_OUTLIVES_TERM: Check = Check {
    name: "vote_outlives_term",
    paper: "figure 2: votedFor is the \"candidateId that received vote in current term\"",
    rule: &rules::ONE_VOTE,
    severity: Severity::OF_VOTES,
    finds: vote_outlives_term,
};

fn vote_outlives_term(step: &Step<'_>) -> Option<Wrong> {
    let term = step.term();
    if term <= step.before.current_term || step.before.voted_for != step.after.voted_for {
        return None; // The term is not new, or the vote is.
    }
    let Some(candidate) = step.after.voted_for else {
        return None; // There was no vote to keep.
    };
    if step.input().is_none() || step.after.role == Some(Role::Candidate) {
        return None; // The server may have begun an election, and voted for itself again.
    }
    let has_asked_again = step.arrived.iter().any(|message| {
        message.peer() == candidate && message.request.is_none() && message.asked_in() == term
    });
    (!has_asked_again).then(|| Wrong {
        origin: step.write(Variable::Term, WriteFault::Nearby),
        action: format!("entered term {term} and kept its vote for server {candidate}"),
    })
}

pub(super) const VOTE_NOT_NOTED: Check = Check {
    name: "vote_not_noted",
    paper: "figure 2: votedFor is the \"candidateId that received vote in current term\"",
    rule: &rules::ONE_VOTE,
    severity: Severity::Unsafe,
    finds: vote_not_noted,
};

fn vote_not_noted(step: &Step<'_>) -> Option<Wrong> {
    let (request, reply) = step.exchange()?;
    if !reply.is_vote() || request.asked_in() != step.term() {
        return None; // The server has granted no vote of its current term.
    }
    let (candidate, noted) = (request.peer(), step.after.voted_for);
    (noted != Some(candidate) && !step.is_vote_spare()).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: format!("voted for server {candidate}, but voted_for is {noted:?}"),
    })
}

pub(super) const OWN_VOTE_MISSING: Check = Check {
    name: "own_vote_missing",
    paper: "figure 2: on conversion to candidate, \"vote for self\"",
    rule: &rules::ONE_VOTE,
    severity: Severity::Unsafe,
    finds: own_vote_missing,
};

fn own_vote_missing(step: &Step<'_>) -> Option<Wrong> {
    let (term, vote) = (step.term(), step.after.voted_for);
    if !step.stands || step.known.stood != term {
        return None; // No election of the current term begins in this step.
    }
    if step.sent.iter().any(|reply| reply.is_vote() && Some(reply.peer()) == vote) {
        return None; // A stalled handler has replied in this step too, and may have overwritten the own vote.
    }
    (vote != Some(step.me) && !step.is_vote_spare()).then(|| Wrong {
        origin: step.write(Variable::Term, WriteFault::Nearby),
        action: format!("asked for votes in term {term} with voted_for {vote:?}"),
    })
}

pub(super) const VOTE_FOR_OLDER_LOG: Check = Check {
    name: "vote_for_older_log",
    paper: "section 5.4.1: \"the voter denies its vote if its own log is more up-to-date than that of the \
            candidate\"",
    rule: &rules::ELECTION_RESTRICTION,
    severity: Severity::Unsafe,
    finds: vote_for_older_log,
};

fn vote_for_older_log(step: &Step<'_>) -> Option<Wrong> {
    let Some((request, _)) = step.exchanges().find(|(_, reply)| reply.is_vote()) else {
        return None; // The server has granted no vote.
    };
    let Content::RequestVote(candidate) = request.content else { return None };
    if step.before.current_term == candidate.term && step.before.voted_for == Some(request.peer()) {
        return None; // It repeats a vote, and its log may have grown since.
    }
    let (index, term) = step.before.end();
    if term == candidate.term {
        return None; // The term has a leader already.
    }
    // Only the leader of a later term can have shortened the log within this step.
    let may_shorten = |reply: &ServerMessage<'_>| reply.acknowledges().is_some() && reply.asked_in() > term;
    if step.sent.iter().any(may_shorten) || !step.after.has(index, term) {
        return None; // The log at the moment of the vote is unknown.
    }
    ((candidate.last_log_term, candidate.last_log_index) < (term, index)).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: format!(
            "voted for a log that is older than its own, which ends with entry {index} of term {term}"
        ),
    })
}

pub(super) const VOTE_WITHHELD: Check = Check {
    name: "vote_withheld",
    paper: "figure 2: \"If votedFor is null or candidateId, and candidate's log is at least as up-to-date \
            [..], grant vote\"",
    rule: &rules::ONE_VOTE,
    severity: Severity::OF_VOTES,
    finds: vote_withheld,
};

fn vote_withheld(step: &Step<'_>) -> Option<Wrong> {
    let (request, reply) = step.exchange()?;
    let Content::RequestVote(candidate) = request.content else { return None };
    if reply.is_vote() || request.asked_in() != step.term() {
        return None; // The server has rejected no vote request of its current term.
    }
    if step.trace.members_can_change {
        return None; // Section 6: a server may disregard a candidate, which may have been removed.
    }
    let (index, term) = step.after.end();
    let is_free = step.after.voted_for.is_none_or(|vote| vote == request.peer());
    let is_up_to_date = (candidate.last_log_term, candidate.last_log_index) >= (term, index);
    // Once a term has a leader, a further vote is of no use.
    let shows_leader =
        |message: &ServerMessage<'_>| message.is_from_leader() && message.asked_in() == candidate.term;
    (is_free && is_up_to_date && !step.known.arrived.iter().any(shows_leader)).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: "denied a vote that was free, for a log at least as up-to-date as its own".to_owned(),
    })
}

pub(super) const VOTES_MISCOUNTED: Check = Check {
    name: "votes_miscounted",
    paper: "section 5.2: a candidate counts votes of different servers \"for the same term\"",
    rule: &rules::ELECTION_MAJORITY,
    severity: Severity::Unsafe,
    finds: votes_miscounted,
};

fn votes_miscounted(step: &Step<'_>) -> Option<Wrong> {
    let term = step.term();
    if step.after.role != Some(Role::Candidate) || step.known.stood != term {
        return None; // The count matters only during an election.
    }
    let Some(counted) = step.after.votes else {
        return None; // `inspect` shows no count.
    };
    if step.known.arrived.iter().any(|message| *message.content == Content::Other) {
        return None; // The count may be one of pre-votes, which come in the student's own messages.
    }
    let votes = step.votes_in(term);
    (counted > votes).then(|| Wrong {
        origin: if step.stands {
            step.write(Variable::Term, WriteFault::Nearby)
        } else {
            step.write(Variable::Votes, WriteFault::Handler)
        },
        action: format!("counts {counted} votes in term {term}, but has {votes}"),
    })
}

pub(super) const LEADS_WITHOUT_ELECTION: Check = Check {
    name: "leads_without_election",
    paper: "section 5.1: a leader whose term is out of date \"immediately reverts to follower state\"",
    rule: &rules::STEP_DOWN,
    severity: Severity::Unsafe,
    finds: leads_without_election,
};

fn leads_without_election(step: &Step<'_>) -> Option<Wrong> {
    let term = step.term();
    if !step.takes_lead || step.known.led != term {
        return None; // The server does not begin to lead its current term.
    }
    if step.known.stood >= term || step.after.voted_for == Some(step.me) {
        return None; // It was a candidate. A server that is alone asks nobody, and only votes for itself.
    }
    let has_other_role = step.after.role.is_some_and(|role| role != Role::Leader);
    // A server that keeps its role sends its next heartbeat later. A message in the same step suggests
    // that the sender has not checked the role.
    let may_have_stepped_down = step.after.role.is_none() && step.before.current_term < term;
    let origin = match (step.start, step.sent.iter().rfind(|message| message.is_from_leader())) {
        (Some((start, _)), _) => Origin::Start(start.clone()),
        (_, Some(message)) if has_other_role || may_have_stepped_down => Origin::sender(message.event),
        _ if step.before.role != step.after.role => step.write(Variable::Role, WriteFault::Handler),
        _ => step.write(Variable::Term, WriteFault::Nearby),
    };
    Some(Wrong { origin, action: format!("{}, in which it asked for no votes", step.sign_of_lead(term)) })
}

pub(super) const LEADS_WITHOUT_MAJORITY: Check = Check {
    name: "leads_without_majority",
    paper: "section 5.2: a candidate needs \"votes from a majority of the servers in the full cluster for \
            the same term\"",
    rule: &rules::ELECTION_MAJORITY,
    severity: Severity::Unsafe,
    finds: leads_without_majority,
};

fn leads_without_majority(step: &Step<'_>) -> Option<Wrong> {
    if !step.takes_lead || step.trace.members_can_change {
        return None; // No election ends here, or the size of a majority is unknown.
    }
    let (term, servers) = (step.known.led, step.trace.servers);
    let votes = step.votes_in(term);
    if step.trace.is_majority(votes) {
        return None;
    }
    let is_reply = |message: &&ServerMessage<'_>| matches!(message.content, Content::RequestVoteReply(_));
    let last_reply = step.known.arrived.iter().rfind(is_reply);
    let origin = match last_reply {
        _ if step.before.role != step.after.role => step.write(Variable::Role, WriteFault::Handler),
        Some(reply) if step.before.current_term == term && step.known.stood == term => {
            Origin::handler(reply.event)
        }
        _ => step.write(Variable::Term, WriteFault::Nearby),
    };
    let earlier = step.known.arrived.iter().rfind(|message| message.is_vote() && message.asked_in() < term);
    let earlier = earlier.map(|vote| format!(". Earlier, it got votes for term {}", vote.asked_in()));
    let action = format!(
        "{}, but has {} of {servers}, counting its own{}",
        step.sign_of_lead(term),
        count(votes, "vote"),
        earlier.unwrap_or_default()
    );
    Some(Wrong { origin, action })
}

pub(super) const MAJORITY_IGNORED: Check = Check {
    name: "majority_ignored",
    paper: "figure 2: \"If votes received from majority of servers: become leader\"",
    rule: &rules::ELECTION_MAJORITY,
    severity: Severity::OF_VOTES,
    finds: majority_ignored,
};

fn majority_ignored(step: &Step<'_>) -> Option<Wrong> {
    let (term, servers) = (step.term(), step.trace.servers);
    let Some(vote) = step.input().filter(|input| input.is_vote() && input.asked_in() == term) else {
        return None; // No vote of the current term has arrived.
    };
    if step.known.led >= term {
        return None; // The server has won already.
    }
    let votes = step.votes_in(term);
    if step.trace.members_can_change || !step.trace.is_majority(votes) {
        return None; // The votes are not known to be enough.
    }
    if !step.outlasts() {
        return None; // A server that polls may have had no time to count them.
    }
    let keeps_waiting = step.stays(|values| values.current_term == term && values.role != Some(Role::Leader));
    // A custom RPC may be a leader's message.
    let may_lead = |message: ServerMessage<'_>| {
        message.is_from_leader()
            || message.is_sent() && message.request.is_none() && *message.content == Content::Other
    };
    let mut messages = step.following().flat_map(|later| &later.events).filter_map(ServerMessage::of);
    let lack = if step.after.role.is_some() { "does not lead" } else { "sends no heartbeat" };
    (keeps_waiting && !messages.any(may_lead)).then(|| Wrong {
        origin: Origin::handler(vote.event),
        action: format!("has {votes} votes of {servers} in term {term}, and {lack}"),
    })
}

pub(super) const CANDIDATE_IGNORES_LEADER: Check = Check {
    name: "candidate_ignores_leader",
    paper: "figure 2: \"If AppendEntries RPC received from new leader: convert to follower\"",
    rule: &rules::STEP_DOWN,
    severity: Severity::OF_ELECTIONS,
    finds: candidate_ignores_leader,
};

fn candidate_ignores_leader(step: &Step<'_>) -> Option<Wrong> {
    let (request, _) = step.exchange()?;
    let is_from_own_leader = request.is_from_leader() && request.asked_in() == step.term();
    (is_from_own_leader && step.after.role == Some(Role::Candidate)).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: "heard from the leader of its term, and is still a candidate".to_owned(),
    })
}

pub(super) const TIMER_NOT_RESTARTED: Check = Check {
    name: "timer_not_restarted",
    paper: "figure 2: an election, an \"AppendEntries RPC from current leader or granting vote\" restarts \
            the timer",
    rule: &rules::ELECTION_TIMEOUT,
    severity: Severity::OF_ELECTIONS,
    finds: timer_not_restarted,
};

fn timer_not_restarted(step: &Step<'_>) -> Option<Wrong> {
    let due = step.before.election_due;
    if due.is_none() || step.after.election_due != due {
        return None; // `inspect` shows no timer, or the timer has moved.
    }
    let has_new_term = step.before.current_term != step.term();
    if step.stands && step.before.current_term < step.term() {
        return Some(Wrong {
            origin: step.write(Variable::Term, WriteFault::Nearby),
            action: "began an election, and did not restart its election timer".to_owned(),
        });
    }
    let (request, reply) = step.exchange()?;
    if request.asked_in() != step.term() {
        return None; // A request of another term must not delay an election.
    }
    let occasion = if reply.is_vote() && (has_new_term || step.before.voted_for != step.after.voted_for) {
        "granted its vote"
    } else if request.is_from_leader() {
        "heard from its leader"
    } else {
        return None; // A vote that is denied or repeated needs no new timer.
    };
    // A server that polls may note the message now, and move its timer later.
    let next_step = step.following().nth(1);
    let polls = next_step.is_some_and(|next| next.events.is_empty() && next.to.values.election_due != due);
    (!polls).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: format!("{occasion}, and did not restart its election timer"),
    })
}

pub(super) const TIMER_RESTARTED: Check = Check {
    name: "timer_restarted",
    paper: "figure 2: only an \"AppendEntries RPC from current leader or granting vote\" delays an \
            election",
    rule: &rules::ELECTION_TIMEOUT,
    severity: Severity::OF_ELECTIONS,
    finds: timer_restarted,
};

fn timer_restarted(step: &Step<'_>) -> Option<Wrong> {
    let (request, reply) = step.exchange()?;
    if step.has_led_since(step.before.current_term) {
        return None; // A leader that is deposed needs a new timer.
    }
    if reply.is_vote() || request.is_from_leader() && request.asked_in() == step.term() {
        return None; // These are the two occasions of figure 2.
    }
    (step.before.election_due != step.after.election_due).then(|| Wrong {
        origin: step.write(Variable::Timer, WriteFault::Handler),
        action: "restarted its election timer for a request that it rejected".to_owned(),
    })
}
