//! The checks of `next_index`, `match_index`, `commit_index` and `last_applied` (sections 5.3 and 5.4.2).

use test_cluster::events::{Content, EventKind};
use test_cluster::oracles::rules;

use super::log::only_append;
use super::{Check, Harm, Severity, Wrong};
use crate::facts::variable::Variable;
use crate::findings::finding::{Origin, WriteFault};
use crate::findings::steps::step::Step;
use test_cluster::events::ServerMessage;

pub(super) const PROGRESS_NOT_HELD: Check = Check {
    name: "progress_not_held",
    paper: "figure 2: nextIndex has, \"for each server, index of the next log entry to send to that \
            server\"",
    rule: &rules::NO_AGREEMENT,
    severity: Severity::Contradiction(&[]),
    finds: progress_not_held,
};

fn progress_not_held(step: &Step<'_>) -> Option<Wrong> {
    if !step.leads() {
        return None; // The two lists count only while the server leads.
    }
    let Some(request) = step.sent.iter().find(|message| {
        matches!(message.content, Content::AppendEntries(_)) && message.asked_in() == step.term()
    }) else {
        return None; // The step has not used them.
    };
    let (peer, servers) = (request.peer(), step.trace.servers);
    let (next, matched) = (&step.after.next_index, &step.after.match_index);
    let has_wrong_length = [next, matched].iter().any(|list| !list.is_empty() && list.len() != servers);
    let begins_at_zero = step.takes_lead && next.get(peer) == Some(&0);
    (has_wrong_length || begins_at_zero).then(|| Wrong {
        origin: Origin::Unknown,
        action: format!(
            "sent AppendEntries to server {peer} of {servers} with next_index {next:?} and match_index \
             {matched:?}"
        ),
    })
}

pub(super) const MATCH_NOT_ACKNOWLEDGED: Check = Check {
    name: "match_not_acknowledged",
    paper: "figure 2: matchIndex is the \"highest log entry known to be replicated on server\", and 0 \
            after an election",
    rule: &rules::COMMIT,
    severity: Severity::Unsafe,
    finds: match_not_acknowledged,
};

fn match_not_acknowledged(step: &Step<'_>) -> Option<Wrong> {
    let term = step.term();
    followers(step, &step.after.match_index).find_map(|(peer, matched)| {
        let acknowledged = step.known.acknowledged(term, peer);
        if matched <= acknowledged.unwrap_or(0) {
            return None;
        }
        let is_unchanged = step.before.match_index.get(peer) == Some(&matched);
        if !step.takes_lead && (is_unchanged || may_have_told_commit(step, peer, matched)) {
            return None; // An earlier step has justified the value, or the follower's commit index does.
        }
        let acknowledged = acknowledged.map_or("nothing".to_owned(), |index| format!("only index {index}"));
        Some(Wrong {
            origin: progress_write(step, Variable::Match),
            action: format!(
                "has match_index[{peer}] = {matched}, but the replies that it got from server {peer} \
                 acknowledge {acknowledged} in term {term}"
            ),
        })
    })
}

/// A reply with added fields may tell the follower's commit index, up to which all logs agree.
fn may_have_told_commit(step: &Step<'_>, follower: usize, index: u64) -> bool {
    let is_answer = |message: &ServerMessage<'_>| {
        message.peer() == follower && message.asked_in() == step.term() && !message.is_vote()
    };
    step.known.arrived.iter().any(is_answer)
        && step.earlier().any(|other| other.life.server == follower && other.to.values.commit_index >= index)
}

pub(super) const NEXT_OUT_OF_RANGE: Check = Check {
    name: "next_out_of_range",
    paper: "figure 2: nextIndex is the \"index of the next log entry to send to that server\"",
    rule: &rules::NO_AGREEMENT,
    severity: Severity::OF_PROGRESS,
    finds: next_out_of_range,
};

fn next_out_of_range(step: &Step<'_>) -> Option<Wrong> {
    let last = step.after.end().0;
    followers(step, &step.after.next_index).find_map(|(peer, next)| {
        let shown_match = step.after.match_index.get(peer).copied();
        let matched = shown_match.unwrap_or(0);
        // A follower that needs the snapshot may have any value within it.
        let needs_snapshot = (1..=step.after.snapshot_index).contains(&next);
        let stays_too_low = !needs_snapshot
            && next <= matched
            && step.stays(|values| values.next_index.get(peer).is_some_and(|later| *later <= matched));
        if !stays_too_low && next <= last + 1 {
            return None;
        }
        let origin = if step.takes_lead || step.before.next_index != step.after.next_index {
            progress_write(step, Variable::Next)
        } else {
            // No line has written next_index, so the mistake is an omission in the handler of the reply.
            step.arrived
                .iter()
                .rfind(|reply| reply.peer() == peer)
                .map_or(Origin::Unknown, |reply| Origin::handler(reply.event))
        };
        let and_match =
            shown_match.map(|matched| format!("match_index[{peer}] = {matched} and ")).unwrap_or_default();
        let action =
            format!("has next_index[{peer}] = {next}, with {and_match}a log that ends at index {last}");
        Some(Wrong { origin, action })
    })
}

pub(super) const MATCH_DECREASES: Check = Check {
    name: "match_decreases",
    paper: "figure 2: matchIndex \"increases monotonically\"",
    rule: &rules::COMMIT,
    severity: Severity::OF_PROGRESS,
    finds: match_decreases,
};

fn match_decreases(step: &Step<'_>) -> Option<Wrong> {
    if step.takes_lead || step.trace.members_can_change {
        return None; // A new leader begins at 0, and so does a member that is added again.
    }
    followers(step, &step.after.match_index).find_map(|(peer, new)| {
        let old = *step.before.match_index.get(peer)?;
        (new < old).then(|| Wrong {
            origin: step.write(Variable::Match, WriteFault::Handler),
            action: format!("lowered match_index[{peer}] from {old} to {new}"),
        })
    })
}

pub(super) const COMMIT_WITHOUT_MAJORITY: Check = Check {
    name: "commit_without_majority",
    paper: "figure 2: commit N only if \"a majority of matchIndex[i] >= N\"",
    rule: &rules::COMMIT,
    severity: Severity::Unsafe,
    finds: commit_without_majority,
};

fn commit_without_majority(step: &Step<'_>) -> Option<Wrong> {
    let index = leaders_commit(step)?;
    if step.trace.members_can_change {
        return None; // The size of a majority is unknown.
    }
    let (copies, servers) = (known_copies(step, index), step.trace.servers);
    (!step.trace.is_majority(copies) && !is_committed_elsewhere(step)).then(|| Wrong {
        origin: step.write(Variable::Commit, WriteFault::Value),
        action: format!("committed index {index}, knowing of {copies} of {servers} copies"),
    })
}

pub(super) const COMMIT_OF_OLDER_TERM: Check = Check {
    name: "commit_of_older_term",
    paper: "section 5.4.2: \"Raft never commits log entries from previous terms by counting replicas\"",
    rule: &rules::COMMIT,
    severity: Severity::Unsafe,
    finds: commit_of_older_term,
};

fn commit_of_older_term(step: &Step<'_>) -> Option<Wrong> {
    let index = leaders_commit(step)?;
    if known_copies(step, index) >= step.trace.servers {
        return None; // Section 5.4.2 allows it for an entry that every server stores.
    }
    let term = step.after.term_at(index)?;
    (term != step.term() && !is_committed_elsewhere(step)).then(|| Wrong {
        origin: step.write(Variable::Commit, WriteFault::Value),
        action: format!("committed entry {index} of term {term} as leader of term {}", step.term()),
    })
}

pub(super) const COMMIT_NOT_TOLD: Check = Check {
    name: "commit_not_told",
    paper: "figure 2: \"set commitIndex = min(leaderCommit, index of last new entry)\"",
    rule: &rules::APPLY,
    severity: Severity::Unsafe,
    finds: commit_not_told,
};

fn commit_not_told(step: &Step<'_>) -> Option<Wrong> {
    let index = own_commit(step)?;
    let was_leader = step.has_led_since(step.before.current_term) && step.exchange().is_none();
    if step.leads() || was_leader {
        return None; // A leader decides for itself, and may have done so just before it was deposed.
    }
    let allowed = step.known.told_committed.max(step.before.commit_index);
    (!is_committed_elsewhere(step)).then(|| Wrong {
        origin: step.write(Variable::Commit, WriteFault::Handler),
        action: format!(
            "raised commit_index to {index}, but the messages that it accepted allow only {allowed}"
        ),
    })
}

pub(super) const COMMIT_DECREASES: Check = Check {
    name: "commit_decreases",
    paper: "figure 2: commitIndex \"increases monotonically\"",
    rule: &rules::APPLY,
    severity: Severity::OF_PROGRESS,
    finds: commit_decreases,
};

fn commit_decreases(step: &Step<'_>) -> Option<Wrong> {
    let (old, new) = (step.before.commit_index, step.after.commit_index);
    (new < old).then(|| Wrong {
        origin: step.write(Variable::Commit, WriteFault::Handler),
        action: format!("lowered commit_index from {old} to {new}"),
    })
}

pub(super) const COMMIT_NOT_FOLLOWED: Check = Check {
    name: "commit_not_followed",
    paper: "figure 2: \"If leaderCommit > commitIndex, set commitIndex\"",
    rule: &rules::APPLY,
    severity: Severity::OF_PROGRESS,
    finds: commit_not_followed,
};

fn commit_not_followed(step: &Step<'_>) -> Option<Wrong> {
    let Some((request, append, true)) = only_append(step) else {
        return None; // The step is not the acceptance of one AppendEntries.
    };
    let (told, own) = (append.leader_commit.min(append.last_index()), step.after.commit_index);
    (own.max(step.after.snapshot_index) < told).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: format!("was told that index {told} is committed, and left commit_index at {own}"),
    })
}

pub(super) const APPLIED_OUT_OF_RANGE: Check = Check {
    name: "applied_out_of_range",
    paper: "figure 2: \"If commitIndex > lastApplied: increment lastApplied\"",
    rule: &rules::APPLIED_IN_ORDER,
    severity: Severity::Unsafe,
    finds: applied_out_of_range,
};

fn applied_out_of_range(step: &Step<'_>) -> Option<Wrong> {
    let (old, new, commit) = (step.before.last_applied, step.after.last_applied, step.after.commit_index);
    (new < old || new > old.max(step.known.highest_commit)).then(|| Wrong {
        origin: step.write(Variable::Applied, if new < old { WriteFault::Nearby } else { WriteFault::Value }),
        action: format!("moved last_applied from {old} to {new}, with commit_index {commit}"),
    })
}

pub(super) const COMMIT_NOT_HELD: Check = Check {
    name: "commit_not_held",
    paper: "figure 2: leaderCommit is the \"leader's commitIndex\", and a server applies no entry beyond \
            its own",
    rule: &rules::APPLY,
    severity: Severity::Contradiction(&[&rules::COMMIT, &rules::APPLY, &rules::STATE_MACHINE]),
    finds: commit_not_held,
};

fn commit_not_held(step: &Step<'_>) -> Option<Wrong> {
    if step.start.is_some() {
        return None; // Some of the events belong to the life before.
    }
    step.transition.events.iter().find_map(|event| {
        let (verb, index) = match (&event.what, event.seen().sent) {
            (EventKind::Apply { index, .. }, _) => ("applied index", *index),
            (_, Some((_, _, Content::AppendEntries(append)))) => ("sent leader_commit", append.leader_commit),
            _ => return None,
        };
        (index > step.known.highest_commit).then(|| Wrong {
            origin: Origin::Sender(event.clone()),
            action: format!("{verb} {index} with commit_index {}", step.after.commit_index),
        })
    })
}

pub(super) const OTHER_COMMAND_APPLIED: Check = Check {
    name: "other_command_applied",
    paper: "figure 2: \"apply log[lastApplied] to state machine\"",
    rule: &rules::APPLY,
    severity: Severity::Explains(Harm::Lasting, &[&rules::STATE_MACHINE]),
    finds: other_command_applied,
};

/// Variables show no commands, so this relies on the oracle that has detected a wrong one.
fn other_command_applied(step: &Step<'_>) -> Option<Wrong> {
    let objected = step.trace.event_that_broke(&rules::STATE_MACHINE)?;
    let Some(event) = step.transition.events.iter().find(|event| event.number == objected) else {
        return None; // The command was applied in another step.
    };
    let EventKind::Apply { index, ref command, .. } = event.what else { return None };
    let term = step.after.term_at(index)?;
    let mut all_events = step.trace.steps.iter().flat_map(|other| &other.events);
    let given = all_events.find_map(|event| match &event.what {
        EventKind::Accept { index: at, term: of, command, .. } if (*at, *of) == (index, term) => {
            Some(command)
        }
        _ => None,
    })?;
    if given == command {
        return None; // The other server has applied the wrong one.
    }
    // If the servers have committed different entries, the log is at fault, and not the applier.
    let all_values = step.trace.steps.iter().map(|other| &other.to.values);
    let logs_agree =
        all_values.filter(|values| values.commit_index >= index).all(|values| values.has(index, term));
    logs_agree.then(|| Wrong {
        origin: Origin::Sender(event.clone()),
        action: format!(
            "applied {command} as entry {index} of term {term}, but `start` gave that index and term to {given}"
        ),
    })
}

/// Each follower with its element of `indexes`, if the server leads.
fn followers<'a>(step: &'a Step<'a>, indexes: &'a [u64]) -> impl Iterator<Item = (usize, u64)> {
    indexes.iter().copied().enumerate().filter(|(peer, _)| *peer != step.me && step.leads())
}

/// A new leader's values come from the code that sets `next_index`, even if it has left the variable alone.
fn progress_write(step: &Step<'_>, variable: Variable) -> Origin {
    let is_written_in_term = |variable: &Variable| {
        let write = step.last_write(*variable).map(|position| &step.trace.steps[position]);
        write.is_some_and(|write| write.to.values.current_term == step.term())
    };
    match [variable, Variable::Next, Variable::Role].into_iter().find(is_written_in_term) {
        Some(written) if !step.takes_lead => step.write(written, WriteFault::Handler),
        Some(written) if written == variable => step.write(written, WriteFault::Value),
        Some(written) => step.write(written, WriteFault::Nearby),
        None => {
            let last_vote = step.known.arrived.iter().rfind(|message| message.is_vote());
            last_vote.map_or(Origin::Unknown, |message| Origin::handler(message.event))
        }
    }
}

/// The new commit index, if it is beyond what leaders have told the server.
fn own_commit(step: &Step<'_>) -> Option<u64> {
    let known = step.before.commit_index.max(step.known.told_committed).max(step.before.snapshot_index);
    (step.after.commit_index > known).then_some(step.after.commit_index)
}

/// The same for a leader. A step that began in an earlier term may have committed in that one.
fn leaders_commit(step: &Step<'_>) -> Option<u64> {
    own_commit(step).filter(|_| step.leads() && step.before.current_term == step.term())
}

/// The number of servers that have the leader's log up to this index, as far as it knows.
fn known_copies(step: &Step<'_>, index: u64) -> usize {
    1 + step.others().filter(|peer| step.known.acknowledged(step.known.led, *peer) >= Some(index)).count()
}

/// Added fields and RPCs may spread a commit index in other ways than figure 2. Then no oracle checks it.
fn is_committed_elsewhere(step: &Step<'_>) -> bool {
    let index = step.after.commit_index;
    let is_newly_committed = |objected: u64| step.before.commit_index < objected && objected <= index;
    let is_objected = step.trace.failure.is_some_and(|failure| {
        failure.violation.servers.first() == Some(&step.me)
            && failure.violation.index.is_some_and(is_newly_committed)
    });
    let Some(term) = step.after.term_at(index) else {
        return false; // The server does not even have the entry.
    };
    let mut earlier_values = step.earlier().map(|other| &other.to.values);
    !is_objected && earlier_values.any(|values| values.commit_index >= index && values.has(index, term))
}
