//! The checks of saves and restarts.

use labcluster::events::{Content, EventKind};
use labcluster::oracles::rules;

use super::super::finding::{Blame::*, Origin};
use super::super::step::{Message, Step};
use super::super::variable::Variable::{self, *};
use super::Wrong;
use super::log::first_lost;
use crate::history::gets_snapshot;

pub(super) fn not_empty_at_first(s: &Step<'_>) -> Wrong {
    let (start, _) = s.start.filter(|_| s.arrived.is_empty() && !s.leads())?;
    let is_new = matches!(start.what, EventKind::Start { state_bytes: 0, snapshot_bytes: 0, .. });
    let variable =
        [Snapshot, Log, Commit, Applied].into_iter().find(|it| it.differs(s.after, &Default::default()))?;
    wrong!(
        is_new,
        Origin::Start(start.clone()),
        "started from an empty disk with {} {}",
        variable.name(),
        variable.of(s.after)
    )
}

/// The variable that a reply asks its receiver to rely on.
fn promised(reply: &Message<'_>) -> Option<Variable> {
    match reply.content {
        Content::RequestVoteReply(it) => it.granted.then_some(Vote),
        Content::AppendEntriesReply(it) => it.success.then_some(Log),
        _ => reply.acknowledges().map(|_| Snapshot),
    }
}

/// Only the student's code can read its disk, so this relies on the harness's trial restart.
pub(super) fn promise_not_saved(s: &Step<'_>) -> Wrong {
    let objection = &s.trace.failure?.objection;
    let answer =
        objection.evidence.last().filter(|_| objection.rule == Some(&rules::PERSIST_BEFORE_ANSWER))?;
    let variable = promised(s.sent.iter().find(|it| it.event.number == *answer)?)?;
    let latest = if s.last_write(Term) > s.last_write(variable) { Term } else { variable };
    wrong!(
        true,
        s.write(latest, Lost),
        "changed its {} and answered, but a restart from its disk loses the promise",
        latest.name()
    )
}

pub(super) fn snapshot_not_saved(s: &Step<'_>) -> Wrong {
    let base = Some(s.after.snapshot_index).filter(|it| *it > s.before.snapshot_index)?;
    // The snapshots of the test's service differ from index to index. A test that calls `snapshot` itself may repeat one.
    let differs = s.transition.events.iter().any(|it| gets_snapshot(s.me, base, it));
    wrong!(
        s.transition.saves.is_empty() || differs && s.transition.snapshot_save.is_none(),
        s.write(Snapshot, Occasion),
        "cut its log at index {base}, and saved no new snapshot"
    )
}

pub(super) fn snapshot_erased(s: &Step<'_>) -> Wrong {
    let (save, bytes) = s.transition.snapshot_save?;
    wrong!(bytes == 0, Origin::Save(save.place), "replaced the snapshot on its disk by an empty one")
}

pub(super) fn lost_in_restart(s: &Step<'_>) -> Wrong {
    let ((start, (term, index)), earlier) = (s.start?, &s.transition.from.values);
    let messages = Vec::from_iter(s.transition.events.iter().filter_map(Message::of));
    let may_replace = |term| messages.iter().any(|it| it.is_from_leader() && it.asked_in() > term);
    // The crash may have come before the server rested, so that only its answers show its last values.
    let is_broken = |reply: &&Message<'_>| match reply.request {
        _ if reply.event.number > start.number || reply.step.step != labrpc::Step::Sent => false,
        Some(Content::AppendEntries(it)) => {
            reply.acknowledges().is_some()
                && !earlier.has(it.last_index(), it.last_term())
                && !s.after.has(it.last_index(), it.last_term())
                && !may_replace(it.term)
        }
        _ => reply.is_vote() && s.term() <= reply.asked_in() && s.after.voted_for != Some(reply.peer),
    };
    if let Some(reply) = messages.iter().find(is_broken) {
        let request = messages.iter().find(|it| it.step.call == reply.step.call)?;
        return wrong!(true, request.handler(), "restarted without what its last answer had promised");
    }
    let has_voted = earlier.current_term == s.term() && earlier.voted_for.is_some();
    let variable = match first_lost(earlier, s.after, index).filter(|(_, term)| !may_replace(*term)) {
        _ if s.term() < term.min(earlier.current_term) => Term,
        _ if has_voted && earlier.voted_for != s.after.voted_for => Vote,
        Some((lost, _)) if lost == earlier.snapshot_index => Snapshot,
        Some(_) => Log,
        None => return None,
    };
    let [old, new] = [earlier, s.after].map(|it| variable.of(it));
    wrong!(true, s.write(variable, Lost), "restarted with {} {new}, and had {old} before", variable.name())
}

pub(super) fn restart_without_snapshot(s: &Step<'_>) -> Wrong {
    let has_none = matches!(s.start?.0.what, EventKind::Start { snapshot_bytes: 0, .. });
    wrong!(
        has_none && s.after.snapshot_index > 0 && s.transition.snapshot_save.is_none(),
        s.write(Snapshot, Lost),
        "restarted with a log that was cut, and no snapshot on its disk"
    )
}

pub(super) fn candidacy_lost(s: &Step<'_>) -> Wrong {
    let earlier = s.start.map(|_| &s.transition.from.values)?;
    wrong!(
        s.term() < earlier.current_term,
        s.write(Term, Lost),
        "restarted in term {}, and was in term {} before",
        s.term(),
        earlier.current_term
    )
}

pub(super) fn restart_skips_entries(s: &Step<'_>) -> Wrong {
    let (start, _) =
        s.start.filter(|(start, _)| s.arrived.is_empty() && s.transition.events[0].number == start.number)?;
    let (base, commit, applied) = (s.after.snapshot_index, s.after.commit_index, s.after.last_applied);
    let has_applied = s.transition.events.iter().any(|it| matches!(it.what, EventKind::Apply { .. }));
    let skips = commit > base.max(s.transition.from.values.commit_index) || applied > base && !has_applied;
    wrong!(
        skips && !s.leads(),
        Origin::Start(start.clone()),
        "restarted with commit_index {commit} and last_applied {applied}, from a snapshot up to index {base}"
    )
}
