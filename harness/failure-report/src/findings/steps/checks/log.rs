//! The checks of the log and the snapshot, and of the messages that describe them (sections 5.3 and 7).

use test_cluster::events::{AppendEntries, Content, Event, EventKind, InstallSnapshot, Transition, Values};
use test_cluster::oracles::rules;

use super::{Check, Severity, Wrong};
use crate::facts::variable::{Variable, first_lost};
use crate::findings::finding::{Origin, WriteFault};
use crate::findings::steps::step::Step;
use test_cluster::events::ServerMessage;

pub(super) const SNAPSHOT_NOT_HELD: Check = Check {
    name: "snapshot_not_held",
    paper: "section 7: a snapshot has \"the last included index\" and \"the last included term\"",
    rule: &rules::SNAPSHOT_BOUNDARY,
    severity: Severity::Contradiction(&[]),
    finds: snapshot_not_held,
};

fn snapshot_not_held(step: &Step<'_>) -> Option<Wrong> {
    let (index, term) = (step.after.snapshot_index, step.after.snapshot_term);
    let is_missing = if index == 0 {
        // Only a snapshot shortens a leader's log.
        is_given_snapshot(step) && step.after.end().0 < step.before.end().0 && step.leads()
    } else {
        let names_last_term = |message: &ServerMessage<'_>| {
            matches!(message.content, Content::AppendEntries(append)
                if append.prev_log_index == index && append.prev_log_term > 0)
        };
        term == 0 && step.sent.iter().any(names_last_term)
    };
    is_missing.then(|| Wrong {
        origin: Origin::Unknown,
        action: format!("used a snapshot with snapshot_index {index} and snapshot_term {term}"),
    })
}

pub(super) const SNAPSHOT_DECREASES: Check = Check {
    name: "snapshot_decreases",
    paper: "figure 13: \"discard any existing or partial snapshot with a smaller index\"",
    rule: &rules::SNAPSHOT_BOUNDARY,
    severity: Severity::Unsafe,
    finds: snapshot_decreases,
};

fn snapshot_decreases(step: &Step<'_>) -> Option<Wrong> {
    let (old, new) = (step.before.snapshot_index, step.after.snapshot_index);
    (new < old).then(|| Wrong {
        origin: step.write(Variable::Snapshot, WriteFault::Handler),
        action: format!("replaced its snapshot up to index {old} by one up to index {new}"),
    })
}

pub(super) const FOLLOWER_APPENDS: Check = Check {
    name: "follower_appends",
    paper: "section 1: \"log entries only flow from the leader to other servers\"",
    rule: &rules::START_AND_STATE,
    severity: Severity::Unsafe,
    finds: follower_appends,
};

fn follower_appends(step: &Step<'_>) -> Option<Wrong> {
    let is_quiet = step.arrived.is_empty()
        && step.sent.is_empty()
        && step.before.snapshot_index == step.after.snapshot_index;
    if !is_quiet {
        return None; // A leader's message may have brought the entry.
    }
    let last = step.after.end().0;
    (last > step.before.end().0 && !step.has_led_since(step.before.current_term)).then(|| Wrong {
        origin: step.write(Variable::Log, WriteFault::Handler),
        action: format!("appended entry {last}, although it does not lead"),
    })
}

pub(super) const COMPACTION_MISPLACED: Check = Check {
    name: "compaction_misplaced",
    paper: "section 7: the last included index is that of \"the last entry the state machine had applied\"",
    rule: &rules::LOG_TRIMMED,
    severity: Severity::OF_SNAPSHOTS,
    finds: compaction_misplaced,
};

fn compaction_misplaced(step: &Step<'_>) -> Option<Wrong> {
    let base = step.new_snapshot_index()?;
    if !is_given_snapshot(step) {
        return None; // A leader's snapshot has checks of its own.
    }
    let ends_there = |event: &Event| match (&event.what, event.seen().arrival.map(|arrival| arrival.request))
    {
        (EventKind::Snapshot { index, .. }, _) => *index == base,
        (_, Some(Content::InstallSnapshot(snapshot))) => snapshot.last_included_index == base,
        _ => false,
    };
    // A design may put off the cut, so every snapshot of this life counts.
    let mut events_of_life = step.trace.steps[..=step.position]
        .iter()
        .rev()
        .filter(|earlier| earlier.life == step.transition.life)
        .flat_map(|earlier| &earlier.events);
    (!events_of_life.any(ends_there)).then(|| Wrong {
        origin: step.write(Variable::Snapshot, WriteFault::Handler),
        action: format!("cut its log at index {base}, where none of its snapshots ends"),
    })
}

pub(super) const COMPACTION_CHANGES_LOG: Check = Check {
    name: "compaction_changes_log",
    paper: "section 7: a snapshot replaces \"all log entries up through the last included index\", and no \
            others",
    rule: &rules::LOG_TRIMMED,
    severity: Severity::Unsafe,
    finds: compaction_changes_log,
};

fn compaction_changes_log(step: &Step<'_>) -> Option<Wrong> {
    let base = step.new_snapshot_index()?;
    let appended = started_indexes(step).chain(step.sent.iter().filter_map(ServerMessage::acknowledges));
    let expected_end = appended.fold(step.before.end().0, u64::max);
    // A new leader, and a change of members, may add an entry that `start` never returned.
    let has_grown = step.after.end().0 > expected_end
        && step.before.current_term == step.term()
        && !step.trace.members_can_change;
    let index = match first_lost(step.before, step.after, u64::MAX) {
        Some((lost, _)) => lost,
        None if has_grown => expected_end + 1,
        None => return None,
    };
    let has_conflict = step.sent.iter().any(|reply| {
        matches!(reply.request, Some(Content::AppendEntries(append))
            if first_conflict(append, step.before).is_some())
    });
    let has_newer_snapshot = step.known.arrived.iter().any(|message| {
        matches!(message.content, Content::InstallSnapshot(snapshot)
            if snapshot.last_included_index > step.before.snapshot_index)
    });
    if has_conflict || has_newer_snapshot {
        return None; // A leader has asked for the change.
    }
    let (old, new) = (entry_at(step.before, index), entry_at(step.after, index));
    Some(Wrong {
        origin: step.write(Variable::Snapshot, WriteFault::Handler),
        action: format!("had {old} before its snapshot up to index {base}, and has {new} now"),
    })
}

pub(super) const COMMAND_OF_OTHER_TERM: Check = Check {
    name: "command_of_other_term",
    paper: "figure 2: each entry has the \"term when entry was received by leader\"",
    rule: &rules::START_AND_STATE,
    severity: Severity::Unsafe,
    finds: command_of_other_term,
};

fn command_of_other_term(step: &Step<'_>) -> Option<Wrong> {
    let is_new = |index| index > step.before.end().0;
    let index = started_indexes(step).find(|&index| is_new(index) && has_other_term(step, index))?;
    Some(Wrong {
        origin: step.write(Variable::Log, WriteFault::Handler),
        action: format!("accepted a command in term {} as {}", step.term(), entry_at(step.after, index)),
    })
}

pub(super) const COMMAND_NOT_HELD: Check = Check {
    name: "command_not_held",
    paper: "figure 2: \"If command received from client: append entry to local log\"",
    rule: &rules::START_AND_STATE,
    severity: Severity::Contradiction(&[&rules::START_AND_STATE]),
    finds: command_not_held,
};

fn command_not_held(step: &Step<'_>) -> Option<Wrong> {
    let (index, last) = (started_indexes(step).last()?, step.after.end().0);
    let is_older_entry = index <= step.before.end().0 && has_other_term(step, index);
    (index > last || is_older_entry).then(|| Wrong {
        origin: Origin::Function("start"),
        action: format!("returned index {index} from `start`, with a log that ends at index {last}"),
    })
}

pub(super) const MISMATCH_ACCEPTED: Check = Check {
    name: "mismatch_accepted",
    paper: "figure 2: \"Reply false if log doesn't contain an entry at prevLogIndex whose term matches \
            prevLogTerm\"",
    rule: &rules::CONSISTENCY_CHECK,
    severity: Severity::Unsafe,
    finds: mismatch_accepted,
};

fn mismatch_accepted(step: &Step<'_>) -> Option<Wrong> {
    accepted_appends(step).find_map(|(request, append)| {
        let (index, term) = (append.prev_log_index, append.prev_log_term);
        if step.before.has(index, term) {
            return None;
        }
        if (step.before.current_term..=step.known.led).contains(&term) && step.after.has(index, term) {
            return None; // The server may have appended the entry in this step, while it still led.
        }
        let brings_entry = |reply: &ServerMessage<'_>| {
            reply.message.call != request.message.call && reply.acknowledges() >= Some(index)
        };
        if step.sent.iter().any(brings_entry) {
            return None; // Another request of this step may have come first.
        }
        let own = entry_at(step.before, index);
        Some(Wrong {
            origin: Origin::handler(request.event),
            action: format!("accepted a message after entry {index} of term {term}, but had {own}"),
        })
    })
}

pub(super) const MATCH_REFUSED: Check = Check {
    name: "match_refused",
    paper: "figure 2: success is \"true if follower contained entry matching prevLogIndex and \
            prevLogTerm\"",
    rule: &rules::CONSISTENCY_CHECK,
    severity: Severity::OF_LOGS,
    finds: match_refused,
};

fn match_refused(step: &Step<'_>) -> Option<Wrong> {
    let (request, append, is_accepted) = only_append(step)?;
    let (index, term) = (append.prev_log_index, append.prev_log_term);
    if step.after.snapshot_index > index {
        return None; // A follower may reject a message that begins within its snapshot.
    }
    (!is_accepted && step.before.term_at(index) == Some(term)).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: format!("rejected a message after entry {index} of term {term}, which it had"),
    })
}

pub(super) const DELETED_WITHOUT_CONFLICT: Check = Check {
    name: "deleted_without_conflict",
    paper: "figure 2: delete only \"if an existing entry conflicts with a new one (same index but \
            different terms)\"",
    rule: &rules::ACKNOWLEDGED,
    severity: Severity::Unsafe,
    finds: deleted_without_conflict,
};

fn deleted_without_conflict(step: &Step<'_>) -> Option<Wrong> {
    older_entry_deleted(step).or_else(|| new_entry_deleted(step))
}

/// Finds a deleted entry that the log had before the step.
fn older_entry_deleted(step: &Step<'_>) -> Option<Wrong> {
    if step.before.snapshot_index != step.after.snapshot_index {
        return None; // A snapshot has checks of its own.
    }
    let (index, term) = first_lost(step.before, step.after, u64::MAX)?;
    let allows_deletion = |request: &Content| match request {
        Content::AppendEntries(append) => {
            let conflicts = first_conflict(append, step.before).is_some_and(|conflict| conflict <= index);
            // An older term cannot follow the leader's last entry.
            conflicts || index > append.last_index() && term < append.last_term()
        }
        Content::InstallSnapshot(_) | Content::Other => true,
        _ => false,
    };
    let arrived = step.arrived.iter().map(|message| message.content);
    let answered = step.sent.iter().filter_map(|reply| reply.request);
    (!arrived.chain(answered).any(allows_deletion)).then(|| Wrong {
        origin: step.write(Variable::Log, WriteFault::Deletion),
        action: format!("deleted entry {index} of term {term}, which no message contradicts"),
    })
}

/// Finds an entry that one request of the step has brought, and a shorter one has cut off. The variables never show
/// that entry, so the sentence has only the two replies, and no write of the log is known to be wrong.
fn new_entry_deleted(step: &Step<'_>) -> Option<Wrong> {
    let end = step.after.end().0;
    let (longer, entry) = accepted_appends(step).find_map(|(request, append)| {
        let (_, entry) = append.indexed().find(|(index, _)| *index == end + 1)?;
        Some((request, entry))
    })?;
    let is_answered_later = |request: &ServerMessage<'_>| {
        step.sent.iter().any(|reply| {
            reply.message.call == request.message.call && reply.event.number > longer.event.number
        })
    };
    let Some((shorter, _)) = accepted_appends(step)
        .find(|(request, append)| append.last_index() == end && is_answered_later(request))
    else {
        return None; // No request that can have been handled later ends where the log ends.
    };
    if !step.trace.steps.iter().any(stores_whole_request) {
        return None; // The handler may never store the entry in the first place.
    }
    Some(Wrong {
        origin: Origin::handler(shorter.event),
        action: format!(
            "acknowledged entry {0} of term {1}, also accepted a message that ends at index {end}, and has no \
             entry {0}",
            end + 1,
            entry.term
        ),
    })
}

/// Whether the log has grown up to the last entry of a request that the step has accepted.
fn stores_whole_request(transition: &Transition) -> bool {
    let end = transition.to.values.end().0;
    let is_stored = |reply: ServerMessage<'_>| {
        let Some(Content::AppendEntries(append)) = reply.request else { return false };
        reply.is_sent() && !append.entries.is_empty() && reply.acknowledges() == Some(end)
    };
    end > transition.from.values.end().0
        && transition.events.iter().filter_map(ServerMessage::of).any(is_stored)
}

pub(super) const ENTRY_NOT_STORED: Check = Check {
    name: "entry_not_stored",
    paper: "figure 2: \"Append any new entries not already in the log\"",
    rule: &rules::CONSISTENCY_CHECK,
    severity: Severity::Unsafe,
    finds: entry_not_stored,
};

fn entry_not_stored(step: &Step<'_>) -> Option<Wrong> {
    accepted_appends(step).find_map(|(request, append)| {
        let (index, entry) = append.indexed().find(|(index, entry)| !step.after.has(*index, entry.term))?;
        let own = entry_at(step.after, index);
        Some(Wrong {
            origin: log_change(step, request),
            action: format!("accepted entry {index} of term {}, but has {own}", entry.term),
        })
    })
}

pub(super) const LOG_TOO_LONG: Check = Check {
    name: "log_too_long",
    paper: "figure 2: at a conflict, \"delete the existing entry and all that follow it\"; append only new \
            entries",
    rule: &rules::CONSISTENCY_CHECK,
    severity: Severity::Unsafe,
    finds: log_too_long,
};

fn log_too_long(step: &Step<'_>) -> Option<Wrong> {
    let Some((request, append, true)) = only_append(step) else {
        return None; // The step is not the acceptance of one AppendEntries.
    };
    let (last, last_term) = step.after.end();
    if step.has_led_since(last_term) && step.after.end() != step.before.end() {
        return None; // A leader may have appended a command just before the request deposed it.
    }
    let expected_end = match first_conflict(append, step.before) {
        Some(_) => append.last_index(),
        None => append.last_index().max(step.before.end().0),
    };
    (last > expected_end).then(|| Wrong {
        origin: log_change(step, request),
        action: format!(
            "has a log up to index {last} after it accepted a message that ends at index {}. Before, its log \
             ended at index {}",
            append.last_index(),
            step.before.end().0
        ),
    })
}

pub(super) const SNAPSHOT_MISPLACED: Check = Check {
    name: "snapshot_misplaced",
    paper: "figure 13: if an entry matches the snapshot's last, \"retain log entries following it\"; else \
            \"discard the entire log\"",
    rule: &rules::SNAPSHOT_BOUNDARY,
    severity: Severity::Unsafe,
    finds: snapshot_misplaced,
};

fn snapshot_misplaced(step: &Step<'_>) -> Option<Wrong> {
    let (request, snapshot) = only_install(step)?;
    if step.after.snapshot_index <= step.before.snapshot_index && step.before.log == step.after.log {
        return None; // The server has not installed it, or not yet.
    }
    if step.known.led >= step.before.current_term.max(step.term()) {
        return None; // A leader may have appended a command in the same step.
    }
    let (index, term) = (snapshot.last_included_index, snapshot.last_included_term);
    let expected_end = if step.before.has(index, term) { step.before.end() } else { (index, term) };
    let outcome = if !step.after.has(index, term) {
        format!("has {}", entry_at(step.after, index))
    } else if step.after.end() != expected_end {
        let (old, new) = (step.before.end().0, step.after.end().0);
        format!(
            "the end of its log went from {} to {}",
            entry_at(step.before, old),
            entry_at(step.after, new)
        )
    } else {
        return None;
    };
    let had = if step.before.has(index, term) { "had" } else { "did not have" };
    Some(Wrong {
        origin: log_change(step, request),
        action: format!("got a snapshot up to entry {index} of term {term}, which it {had}, and {outcome}"),
    })
}

pub(super) const SNAPSHOT_NOT_INSTALLED: Check = Check {
    name: "snapshot_not_installed",
    paper: "figure 13: \"Save snapshot file\", and \"reset state machine using snapshot contents\"",
    rule: &rules::SNAPSHOT_BOUNDARY,
    severity: Severity::OF_LOGS,
    finds: snapshot_not_installed,
};

fn snapshot_not_installed(step: &Step<'_>) -> Option<Wrong> {
    let (request, snapshot) = only_install(step)?;
    let (_, reply) = step.exchange()?;
    let Content::InstallSnapshotReply { plain: true, .. } = reply.content else {
        return None; // Added fields may say that this was only one chunk of the snapshot.
    };
    let (index, term) = (snapshot.last_included_index, snapshot.last_included_term);
    step.stays(|values| !values.has(index, term)).then(|| Wrong {
        origin: Origin::handler(request.event),
        action: format!("replied to a snapshot up to index {index}, and did not install it"),
    })
}

pub(super) const MESSAGE_MISQUOTES_LOG: Check = Check {
    name: "message_misquotes_log",
    paper: "figure 2: a request has the \"term of candidate's last log entry\", or the \"term of \
            prevLogIndex entry\"",
    rule: &rules::CONSISTENCY_CHECK,
    severity: Severity::Unsafe,
    finds: message_misquotes_log,
};

fn message_misquotes_log(step: &Step<'_>) -> Option<Wrong> {
    // A message of an earlier term describes the log of that time.
    let mut of_this_term = step.sent.iter().filter(|message| message.asked_in() == step.term());
    of_this_term.find_map(|message| {
        Some(Wrong { action: misquote(step, message.content)?, origin: Origin::sender(message.event) })
    })
}

/// The difference between a request and its sender's log, as the action of a [`Wrong`].
fn misquote(step: &Step<'_>, request: &Content) -> Option<String> {
    let is_missing = |&(index, term): &(u64, u64)| !step.after.has(index, term);
    let (index, term) = match request {
        Content::RequestVote(candidate) => {
            if !step.stands || !step.arrived.is_empty() || step.before.current_term >= step.term() {
                return None; // The log may have changed since the election began.
            }
            let (named_index, named_term) = (candidate.last_log_index, candidate.last_log_term);
            let (index, term) = step.after.end();
            return ((named_index, named_term) != (index, term)).then(|| {
                format!(
                    "asked for votes with last entry {named_index} of term {named_term}, but its log ends \
                     with entry {index} of term {term}"
                )
            });
        }
        Content::AppendEntries(append) if gives_index_0_a_term(append) && !ignores_term_of_index_0(step) => {
            let term = append.prev_log_term;
            return Some(format!(
                "sent prev_log_term {term} with prev_log_index 0, where no log has an entry, and no server accepted \
                 such a message"
            ));
        }
        Content::AppendEntries(append) => named_entries(append).find(is_missing)?,
        Content::InstallSnapshot(snapshot) => {
            let (named, own) = (snapshot.last_included_index, step.after.snapshot_index);
            if named > own {
                return Some(format!("sent a snapshot as ending at index {named}, but it ends at {own}"));
            }
            Some((named, snapshot.last_included_term)).filter(is_missing)?
        }
        _ => return None,
    };
    Some(format!("named entry {index} of term {term} in a message, but has {}", entry_at(step.after, index)))
}

/// Whether a request names a real term for the position before the first entry.
fn gives_index_0_a_term(append: &AppendEntries) -> bool {
    append.prev_log_index == 0 && (1..=append.term).contains(&append.prev_log_term)
}

/// Whether the design may ignore `prev_log_term` at index 0, as a correct one can. The run speaks against that only if
/// it has failed, such a request has arrived, and none was accepted.
fn ignores_term_of_index_0(step: &Step<'_>) -> bool {
    let is_such =
        |request: &Content| matches!(request, Content::AppendEntries(append) if gives_index_0_a_term(append));
    let mut seen = step.trace.steps.iter().flat_map(|step| &step.events).map(Event::seen);
    let has_arrived = seen.clone().any(|seen| seen.arrival.is_some_and(|arrival| is_such(arrival.request)));
    step.trace.failure.is_none()
        || !has_arrived
        || seen.any(|seen| {
            seen.answer.is_some_and(|answer| match answer.reply {
                Content::AppendEntriesReply(reply) => reply.success && is_such(answer.request),
                _ => false,
            })
        })
}

/// The step's only input, if it is an AppendEntries of the current term, and whether the server has accepted it.
pub(super) fn only_append<'a>(step: &Step<'a>) -> Option<(ServerMessage<'a>, &'a AppendEntries, bool)> {
    let (request, reply) = step.exchange()?;
    let Content::AppendEntries(append) = request.content else { return None };
    (append.term == step.term()).then(|| (request, append, reply.acknowledges().is_some()))
}

/// The step's only input, if it is an InstallSnapshot of the current term that the server has replied to.
fn only_install<'a>(step: &Step<'a>) -> Option<(ServerMessage<'a>, &'a InstallSnapshot)> {
    let (request, _) = step.exchange()?;
    let Content::InstallSnapshot(snapshot) = request.content else { return None };
    (snapshot.term == step.term()).then_some((request, snapshot))
}

/// The AppendEntries of the current term that the step has accepted. No other input may take their entries away.
fn accepted_appends<'a>(step: &Step<'a>) -> impl Iterator<Item = (ServerMessage<'a>, &'a AppendEntries)> {
    step.exchanges().filter_map(|(request, reply)| {
        let Content::AppendEntries(append) = request.content else { return None };
        (append.term == step.term() && reply.acknowledges().is_some()).then_some((request, append))
    })
}

/// The indexes that `start` has returned in this step, with the current term.
fn started_indexes(step: &Step<'_>) -> impl Iterator<Item = u64> {
    step.transition.events.iter().filter_map(|event| {
        let EventKind::Accept { index, term, life, .. } = event.what else { return None };
        (life == step.transition.life && term == step.term()).then_some(index)
    })
}

/// Whether the service has called `snapshot` in this step.
fn is_given_snapshot(step: &Step<'_>) -> bool {
    step.transition.events.iter().any(|event| matches!(event.what, EventKind::Snapshot { .. }))
}

/// Whether the log has an entry at this index that is not of the current term.
fn has_other_term(step: &Step<'_>, index: u64) -> bool {
    step.after.term_at(index).is_some_and(|term| term != step.term())
}

/// The index and the term of a request's previous entry, and of each entry that it carries.
fn named_entries(append: &AppendEntries) -> impl Iterator<Item = (u64, u64)> {
    let carried = append.indexed().map(|(index, entry)| (index, entry.term));
    [(append.prev_log_index, append.prev_log_term)].into_iter().chain(carried)
}

/// The first index at which a request contradicts the log.
fn first_conflict(append: &AppendEntries, values: &Values) -> Option<u64> {
    named_entries(append)
        .find(|&(index, term)| values.term_at(index).is_some_and(|own| own != term))
        .map(|(index, _)| index)
}

/// `entry 4 of term 2`, or `no entry 4`
fn entry_at(values: &Values, index: u64) -> String {
    match values.term_at(index) {
        Some(term) => format!("entry {index} of term {term}"),
        None => format!("no entry {index}"),
    }
}

/// The handler's line that changed the log, or the handler itself if the log is the same.
fn log_change(step: &Step<'_>, request: ServerMessage<'_>) -> Origin {
    if step.before.log == step.after.log {
        Origin::handler(request.event)
    } else {
        step.write(Variable::Log, WriteFault::Handler)
    }
}
