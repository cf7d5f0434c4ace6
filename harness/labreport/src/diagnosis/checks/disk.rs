//! The checks of saves and restarts.

use labcluster::events::{Content, EventKind};
use labcluster::oracles::rules;

use super::super::finding::{Blame::*, Origin};
use super::super::step::{Message, Step};
use super::super::variable::Variable::{self, *};
use super::Wrong;
use super::log::first_lost;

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
    let written = |it| s.last_write(it);
    let latest = if written(Term) > written(variable) { Term } else { variable };
    wrong!(
        true,
        s.write(latest, Lost),
        "changed its {} and answered, but a restart from its disk loses the promise",
        latest.name()
    )
}

pub(super) fn lost_in_restart(s: &Step<'_>) -> Wrong {
    // Otherwise it has received a message since the last values of its earlier life.
    let (_, (term, index)) = s.start.filter(|_| {
        s.transition.events.iter().filter_map(Message::of).all(|it| it.step.step == labrpc::Step::Sent)
    })?;
    let earlier = &s.transition.from.values;
    let has_voted = earlier.current_term == s.term() && earlier.voted_for.is_some();
    let variable = match first_lost(earlier, s.after, index) {
        _ if s.term() < term => Term,
        _ if has_voted && earlier.voted_for != s.after.voted_for => Vote,
        Some((lost, _)) if lost == earlier.snapshot_index => Snapshot,
        Some(_) => Log,
        None => return None,
    };
    wrong!(
        true,
        s.write(variable, Lost),
        "restarted with {} {}, and had {} before",
        variable.name(),
        variable.of(s.after),
        variable.of(earlier)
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
