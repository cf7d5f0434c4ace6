//! The checks of `next_index`, `match_index`, `commit_index` and `last_applied`.

use labcluster::events::{Content, EventKind};
use labcluster::oracles::rules;

use super::super::finding::{Blame::*, Origin};
use super::super::step::Step;
use super::super::variable::Variable::{self, *};
use super::Wrong;
use super::log::append;

/// Each follower with its element of `indexes`, if the server leads.
fn followers<'a>(s: &'a Step<'a>, indexes: &'a [u64]) -> impl Iterator<Item = (usize, u64)> {
    indexes.iter().copied().enumerate().filter(|(peer, _)| *peer != s.me && s.leads())
}

/// A new leader's values come from the code that sets `next_index`, even if it has left the variable alone.
fn progress_write(s: &Step<'_>, variable: Variable) -> Origin {
    let is_of_term =
        |it| s.last_write(it).is_some_and(|at| s.trace.steps[at].to.values.current_term == s.term());
    match [variable, Next, Role].into_iter().find(|it| is_of_term(*it)) {
        Some(written) => s.write(written, if s.takes_lead { Value } else { Occasion }),
        None => s.known.arrived.iter().rfind(|it| it.is_vote()).map_or(Origin::Unknown, |it| it.handler()),
    }
}

pub(super) fn progress_not_held(s: &Step<'_>) -> Wrong {
    let sent =
        s.sent.iter().find(|it| matches!(it.content, Content::AppendEntries(it) if it.term == s.term()))?;
    let (next, matched) = (&s.after.next_index, &s.after.match_index);
    let is_odd = [next, matched].iter().any(|it| !it.is_empty() && it.len() != s.trace.servers)
        || s.takes_lead && next.get(sent.peer) == Some(&0);
    wrong!(
        is_odd && s.leads(),
        Origin::Unknown,
        "sent AppendEntries to server {} of {} with next_index {next:?} and match_index {matched:?}",
        sent.peer,
        s.trace.servers
    )
}

pub(super) fn commit_not_held(s: &Step<'_>) -> Wrong {
    s.transition.events.iter().filter(|_| s.start.is_none()).find_map(|event| {
        let (did, index) = match (&event.what, event.seen().sent) {
            (EventKind::Apply { index, .. }, _) => ("applied index", *index),
            (_, Some((_, _, Content::AppendEntries(it)))) => ("sent leader_commit", it.leader_commit),
            _ => return None,
        };
        wrong!(
            index > s.known.highest_commit,
            Origin::Sender(event.clone()),
            "{did} {index} with commit_index {}",
            s.after.commit_index
        )
    })
}

pub(super) fn match_not_acknowledged(s: &Step<'_>) -> Wrong {
    followers(s, &s.after.match_index).find_map(|(peer, matched)| {
        let acknowledged = s.known.acknowledged(s.term(), peer);
        // A reply with added fields may tell the follower's commit index, up to which all logs agree.
        let is_told = || {
            s.known.arrived.iter().any(|it| it.peer == peer && it.asked_in() == s.term() && !it.is_vote())
                && s.trace.steps[..s.position]
                    .iter()
                    .any(|it| it.life.server == peer && it.to.values.commit_index >= matched)
        };
        wrong!(
            matched > acknowledged.unwrap_or(0)
                && (s.takes_lead || s.before.match_index.get(peer) != Some(&matched) && !is_told()),
            progress_write(s, Match),
            "has match_index[{peer}] = {matched}, but server {peer} has acknowledged {} in term {}",
            acknowledged.map_or("nothing".to_owned(), |index| format!("only index {index}")),
            s.term()
        )
    })
}

pub(super) fn match_decreases(s: &Step<'_>) -> Wrong {
    followers(s, &s.after.match_index).filter(|_| !s.takes_lead && !s.trace.members_can_change).find_map(
        |(peer, new)| {
            let old = *s.before.match_index.get(peer)?;
            wrong!(new < old, s.write(Match, Occasion), "lowered match_index[{peer}] from {old} to {new}")
        },
    )
}

pub(super) fn next_out_of_range(s: &Step<'_>) -> Wrong {
    followers(s, &s.after.next_index).find_map(|(peer, next)| {
        let (matched, last) = (s.after.match_index.get(peer).copied().unwrap_or(0), s.after.end().0);
        // A follower that needs the snapshot may have any such value.
        let is_stuck = (next == 0 || s.after.snapshot_index < next) && next <= matched && s.stays(&|it| it.next_index.get(peer).is_some_and(|next| *next <= matched));
        let has_moved = s.takes_lead || s.before.next_index != s.after.next_index;
        let origin = || if has_moved { progress_write(s, Next) } else { s.write(Match, Occasion) };
        wrong!(is_stuck || next > last + 1, origin(), "has next_index[{peer}] = {next}, with match_index[{peer}] = {matched} and a log that ends at {last}")
    })
}

pub(super) fn commit_decreases(s: &Step<'_>) -> Wrong {
    let (old, new) = (s.before.commit_index, s.after.commit_index);
    wrong!(new < old, s.write(Commit, Occasion), "lowered commit_index from {old} to {new}")
}

/// The new commit index, if it is beyond what leaders have told the server.
fn own_commit(s: &Step<'_>) -> Option<u64> {
    Some(s.after.commit_index)
        .filter(|it| *it > s.before.commit_index.max(s.known.told_committed).max(s.before.snapshot_index))
}

/// The same for a leader. A step that began in an earlier term may have committed in that one.
fn leaders_commit(s: &Step<'_>) -> Option<u64> {
    own_commit(s).filter(|_| s.leads() && s.before.current_term == s.term())
}

/// The number of servers that have the leader's log up to this index, as far as it knows.
fn holders(s: &Step<'_>, index: u64) -> usize {
    1 + s.others().filter(|peer| s.known.acknowledged(s.known.led, *peer) >= Some(index)).count()
}

pub(super) fn commit_without_majority(s: &Step<'_>) -> Wrong {
    let index = leaders_commit(s).filter(|_| !s.trace.members_can_change)?;
    let (holders, servers) = (holders(s, index), s.trace.servers);
    let is_early = holders <= servers / 2 && !is_committed_elsewhere(s);
    wrong!(
        is_early,
        s.write(Commit, Value),
        "committed index {index}, knowing of {holders} of {servers} copies"
    )
}

pub(super) fn commit_of_older_term(s: &Step<'_>) -> Wrong {
    let index = leaders_commit(s).filter(|it| holders(s, *it) < s.trace.servers)?;
    let term = s.after.term_at(index).filter(|term| *term != s.term())?;
    wrong!(
        !is_committed_elsewhere(s),
        s.write(Commit, Value),
        "committed entry {index} of term {term} as leader of term {}",
        s.term()
    )
}

/// Added fields and calls may spread a commit index in other ways than figure 2. Then no oracle objects to it.
fn is_committed_elsewhere(s: &Step<'_>) -> bool {
    let index = s.after.commit_index;
    let is_objected = s.trace.failure.is_some_and(|it| {
        it.objection.servers.first() == Some(&s.me)
            && it.objection.index.is_some_and(|at| s.before.commit_index < at && at <= index)
    });
    let mut earlier = s.trace.steps[..s.position].iter().rev().map(|it| &it.to.values);
    !is_objected
        && s.after
            .term_at(index)
            .is_some_and(|term| earlier.any(|it| it.commit_index >= index && it.has(index, term)))
}

pub(super) fn commit_not_told(s: &Step<'_>) -> Wrong {
    let has_led = s.known.led >= s.before.current_term.max(1) && s.exchange().is_none();
    let index = own_commit(s).filter(|_| !has_led && !s.leads() && !is_committed_elsewhere(s))?;
    wrong!(
        true,
        s.write(Commit, Occasion),
        "raised commit_index to {index}, but the messages that it accepted allow only {}",
        s.known.told_committed.max(s.before.commit_index)
    )
}

pub(super) fn commit_not_followed(s: &Step<'_>) -> Wrong {
    let (request, it, true) = append(s)? else { return None };
    let due = it.leader_commit.min(it.last_index());
    let stays = s.after.commit_index.max(s.after.snapshot_index) < due;
    wrong!(
        stays,
        request.handler(),
        "was told that index {due} is committed, and left commit_index at {}",
        s.after.commit_index
    )
}

pub(super) fn applied_out_of_range(s: &Step<'_>) -> Wrong {
    let (old, new) = (s.before.last_applied, s.after.last_applied);
    let is_wrong = new < old || new > old.max(s.known.highest_commit);
    wrong!(
        is_wrong,
        s.write(Applied, Value),
        "moved last_applied from {old} to {new}, with commit_index {}",
        s.after.commit_index
    )
}

/// Variables show no commands, so this relies on the oracle that has objected to one.
pub(super) fn other_command_applied(s: &Step<'_>) -> Wrong {
    let objection = &s.trace.failure?.objection;
    let applied = objection.evidence.last().filter(|_| objection.rule == Some(&rules::STATE_MACHINE))?;
    let event = s.transition.events.iter().find(|it| it.number == *applied)?;
    let EventKind::Apply { index, command, .. } = &event.what else { return None };
    let term = s.after.term_at(*index)?;
    let mut committed = s.trace.steps.iter().map(|it| &it.to.values).filter(|it| it.commit_index >= *index);
    wrong!(
        committed.all(|it| it.has(*index, term)),
        Origin::Sender(event.clone()),
        "has the committed entry {index} of term {term}, but applied another command: {command}"
    )
}
