//! The checks of saves and restarts (figure 2, "State", and section 7).

use test_cluster::events::{Content, Event, EventKind, Values};
use test_cluster::oracles::rules;

use super::{Check, Severity, Wrong};
use crate::facts::history::{gets_snapshot, snapshot_for};
use crate::facts::variable::{Variable, first_lost};
use crate::findings::finding::{Origin, WriteFault};
use crate::findings::steps::step::Step;
use test_cluster::events::ServerMessage;

pub(super) const NOT_EMPTY_AT_FIRST: Check = Check {
    name: "not_empty_at_first",
    paper: "figure 2: \"first index is 1\", so a placeholder is no entry; commitIndex and lastApplied are \
            \"initialized to 0\"",
    rule: &rules::APPLIED_IN_ORDER,
    severity: Severity::Contradiction(&[&rules::APPLIED_IN_ORDER]),
    finds: not_empty_at_first,
};

fn not_empty_at_first(step: &Step<'_>) -> Option<Wrong> {
    let (start, _) = step.start?;
    let EventKind::Start { state_bytes: 0, snapshot_bytes: 0, .. } = start.what else {
        return None; // The disk had something to restore.
    };
    if !step.arrived.is_empty() || step.leads() {
        return None; // The server may have got its first entry already.
    }
    let variable = [Variable::Snapshot, Variable::Log, Variable::Commit, Variable::Applied]
        .into_iter()
        .find(|variable| variable.differs(step.after, &Values::default()))?;
    Some(Wrong {
        origin: Origin::Start(start.clone()),
        action: format!("started from an empty disk with {} {}", variable.name(), variable.of(step.after)),
    })
}

pub(super) const LOST_IN_RESTART: Check = Check {
    name: "lost_in_restart",
    paper: "figure 2: currentTerm, votedFor and log are \"persistent state on all servers\"",
    rule: &rules::PERSIST_BEFORE_ANSWER,
    severity: Severity::Unsafe,
    finds: lost_in_restart,
};

fn lost_in_restart(step: &Step<'_>) -> Option<Wrong> {
    let (start, (promised_term, promised_index)) = step.start?;
    let (earlier, restored) = (&*step.transition.from.values, step.after);
    let messages = Vec::from_iter(step.transition.events.iter().filter_map(ServerMessage::of));
    // The leader of a later term may rightly have replaced an entry, just before the crash or just after it.
    let may_be_replaced =
        |term| messages.iter().any(|message| message.is_from_leader() && message.asked_in() > term);

    // The crash may have come before the server rested, so that only its replies show its last values.
    let is_broken_promise = |reply: &ServerMessage<'_>| match reply.request {
        Some(Content::AppendEntries(append)) => {
            reply.acknowledges().is_some()
                && !earlier.has(append.last_index(), append.last_term())
                && !restored.has(append.last_index(), append.last_term())
                && !may_be_replaced(append.term)
        }
        _ => {
            reply.is_vote()
                && step.term() <= reply.asked_in()
                && restored.voted_for != Some(reply.peer())
                && !step.is_vote_spare()
        }
    };
    let mut sent_before_crash =
        messages.iter().filter(|message| message.is_sent() && message.event.number <= start.number);
    if let Some(reply) = sent_before_crash.find(|reply| is_broken_promise(reply)) {
        let request = messages.iter().find(|message| message.message.call == reply.message.call)?;
        return Some(Wrong {
            origin: Origin::handler(request.event),
            action: "restarted without what one of its replies had promised".to_owned(),
        });
    }

    let has_voted = earlier.current_term == step.term() && earlier.voted_for.is_some();
    let variable = if step.term() < promised_term.min(earlier.current_term) {
        Variable::Term
    } else if has_voted && earlier.voted_for != restored.voted_for && !step.is_vote_spare() {
        Variable::Vote
    } else {
        let lost = first_lost(earlier, restored, promised_index);
        let Some((index, _)) = lost.filter(|(_, term)| !may_be_replaced(*term)) else {
            return None; // The server still has everything that others rely on.
        };
        if index == earlier.snapshot_index { Variable::Snapshot } else { Variable::Log }
    };
    let (name, old, new) = (variable.name(), variable.of(earlier), variable.of(restored));
    Some(Wrong {
        origin: step.write(variable, WriteFault::Lost),
        action: format!("restarted with {name} {new}, and had {old} before"),
    })
}

pub(super) const RESTART_WITHOUT_SNAPSHOT: Check = Check {
    name: "restart_without_snapshot",
    paper: "section 7: the snapshot is written to \"stable storage, then the entire log up to that point \
            is discarded\"",
    rule: &rules::LOG_TRIMMED,
    severity: Severity::OF_SNAPSHOTS,
    finds: restart_without_snapshot,
};

fn restart_without_snapshot(step: &Step<'_>) -> Option<Wrong> {
    let (start, _) = step.start?;
    let EventKind::Start { snapshot_bytes: 0, .. } = start.what else {
        return None; // The disk has a snapshot.
    };
    if step.transition.snapshot_save.is_some() {
        return None; // A snapshot may have come since the restart.
    }
    // The crash may have come before the server rested, so that no earlier step shows the write.
    let is_install = |event: &&Event| snapshot_for(step.me, event) == Some(step.after.snapshot_index);
    let install = step.transition.events.iter().find(is_install).cloned();
    (step.after.snapshot_index > 0).then(|| Wrong {
        origin: install.map_or_else(|| step.write(Variable::Snapshot, WriteFault::Lost), Origin::Handler),
        action: "restarted with a log that was cut, and no snapshot on its disk".to_owned(),
    })
}

pub(super) const CANDIDACY_LOST: Check = Check {
    name: "candidacy_lost",
    paper: "figure 2: currentTerm is \"persistent state on all servers\"",
    rule: &rules::PERSIST_BEFORE_ANSWER,
    severity: Severity::OF_TERMS,
    finds: candidacy_lost,
};

fn candidacy_lost(step: &Step<'_>) -> Option<Wrong> {
    let (old, new) = (step.transition.from.values.current_term, step.term());
    (step.start.is_some() && new < old).then(|| Wrong {
        origin: step.write(Variable::Term, WriteFault::Lost),
        action: format!("restarted in term {new}, and was in term {old} before"),
    })
}

pub(super) const RESTART_SKIPS_ENTRIES: Check = Check {
    name: "restart_skips_entries",
    paper: "figure 2: commitIndex and lastApplied are \"volatile state on all servers\"",
    rule: &rules::APPLIED_IN_ORDER,
    severity: Severity::Unsafe,
    finds: restart_skips_entries,
};

fn restart_skips_entries(step: &Step<'_>) -> Option<Wrong> {
    let (start, _) = step.start?;
    let events = &step.transition.events;
    let is_idle =
        |event: &Event| event.number >= start.number || matches!(event.what, EventKind::State { .. });
    if !events.iter().all(is_idle) {
        return None; // The crash came in the middle of a step, so the last commit index is unknown.
    }
    if !step.arrived.is_empty() || step.leads() {
        return None; // The server may have committed entries since the restart.
    }
    let (base, commit, applied) =
        (step.after.snapshot_index, step.after.commit_index, step.after.last_applied);
    // A design may save its commit index, and apply those entries at once.
    let commits_too_much = commit > base.max(step.transition.from.values.commit_index);
    let has_applied = events.iter().any(|event| matches!(event.what, EventKind::Apply { .. }));
    (commits_too_much || applied > base && !has_applied).then(|| Wrong {
        origin: Origin::Start(start.clone()),
        action: format!(
            "restarted with commit_index {commit}, last_applied {applied} and snapshot_index {base}"
        ),
    })
}

pub(super) const SNAPSHOT_NOT_SAVED: Check = Check {
    name: "snapshot_not_saved",
    paper: "section 7: \"Once a server completes writing a snapshot, it may delete all log entries\" that \
            it covers",
    rule: &rules::LOG_TRIMMED,
    severity: Severity::OF_SNAPSHOTS,
    finds: snapshot_not_saved,
};

fn snapshot_not_saved(step: &Step<'_>) -> Option<Wrong> {
    let base = step.new_snapshot_index()?;
    // The snapshots of the test's service differ from index to index. A test that calls `snapshot` itself may
    // repeat one, and then the bytes on the disk stay the same.
    let has_new_bytes = step.transition.events.iter().any(|event| gets_snapshot(step.me, base, event));
    let keeps_old_bytes = has_new_bytes && step.transition.snapshot_save.is_none();
    (step.transition.saves.is_empty() || keeps_old_bytes).then(|| Wrong {
        origin: step.write(Variable::Snapshot, WriteFault::Handler),
        action: format!("cut its log at index {base}, and saved no new snapshot"),
    })
}

pub(super) const SNAPSHOT_ERASED: Check = Check {
    name: "snapshot_erased",
    paper: "section 7: only \"once a server completes writing a snapshot\" may it delete \"any prior \
            snapshot\"",
    rule: &rules::LOG_TRIMMED,
    severity: Severity::OF_SNAPSHOTS,
    finds: snapshot_erased,
};

fn snapshot_erased(step: &Step<'_>) -> Option<Wrong> {
    let (save, bytes) = step.transition.snapshot_save?;
    (bytes == 0).then(|| Wrong {
        origin: Origin::Save(save.place),
        action: "replaced the snapshot on its disk by an empty one".to_owned(),
    })
}

pub(super) const PROMISE_NOT_SAVED: Check = Check {
    name: "promise_not_saved",
    paper: "figure 2: \"Updated on stable storage before responding to RPCs\"",
    rule: &rules::PERSIST_BEFORE_ANSWER,
    severity: Severity::Unsafe,
    finds: promise_not_saved,
};

/// Only the student's code can read its disk, so this relies on the harness's trial restart.
fn promise_not_saved(step: &Step<'_>) -> Option<Wrong> {
    let objected = step.trace.event_that_broke(&rules::PERSIST_BEFORE_ANSWER)?;
    let Some(reply) = step.sent.iter().find(|message| message.event.number == objected) else {
        return None; // The reply was given in another step.
    };
    let promised = promised_by(reply)?;
    // Every reply also promises its term. The later of the two changes is the one that was not saved.
    let is_term_later = step.last_write(Variable::Term) > step.last_write(promised);
    let variable = if is_term_later { Variable::Term } else { promised };
    let name = variable.name();
    Some(Wrong {
        origin: step.write(variable, WriteFault::Lost),
        action: format!("changed its {name} and replied, but a restart from its disk loses the promise"),
    })
}

/// The variable that a reply asks its receiver to rely on.
fn promised_by(reply: &ServerMessage<'_>) -> Option<Variable> {
    match reply.content {
        Content::RequestVoteReply(answer) => answer.granted.then_some(Variable::Vote),
        Content::AppendEntriesReply(answer) => answer.success.then_some(Variable::Log),
        _ => reply.acknowledges().map(|_| Variable::Snapshot),
    }
}
