//! The checks of the log and the snapshot, and of the messages that describe them.

use labcluster::events::{AppendEntries, Content, Event, EventKind, InstallSnapshot, Values};

use super::super::finding::{Blame::*, Origin};
use super::super::step::{Message, Step};
use super::super::variable::Variable::*;
use super::Wrong;

/// An AppendEntries of the current term, and whether the step has accepted it.
pub(super) fn append<'a>(s: &Step<'a>) -> Option<(Message<'a>, &'a AppendEntries, bool)> {
    let (request, reply) = s.exchange()?;
    let Content::AppendEntries(it) = request.content else { return None };
    (it.term == s.term()).then(|| (request, it, reply.acknowledges().is_some()))
}

/// An InstallSnapshot of the current term that the step has answered.
fn install<'a>(s: &Step<'a>) -> Option<(Message<'a>, &'a InstallSnapshot)> {
    let (request, _) = s.exchange()?;
    let Content::InstallSnapshot(it) = request.content else { return None };
    (it.term == s.term()).then_some((request, it))
}

/// The first entry of `old`, up to `last`, that `new` lacks.
pub(super) fn first_lost(old: &Values, new: &Values, last: u64) -> Option<(u64, u64)> {
    if old.log == new.log
        && (old.snapshot_index, old.snapshot_term) == (new.snapshot_index, new.snapshot_term)
    {
        return None;
    }
    let mut entries = (old.snapshot_index..=last).map_while(|index| Some((index, old.term_at(index)?)));
    entries.find(|&(index, term)| !new.has(index, term))
}

fn at(values: &Values, index: u64) -> String {
    values.term_at(index).map_or(format!("no entry {index}"), |term| format!("entry {index} of term {term}"))
}

/// The handler's line that changed the log, or the handler itself if the log is the same.
fn change(s: &Step<'_>, request: Message<'_>) -> Origin {
    if s.before.log == s.after.log { request.handler() } else { s.write(Log, Occasion) }
}

/// The indexes that `start` has returned with the current term.
fn started(s: &Step<'_>) -> impl Iterator<Item = u64> {
    s.transition.events.iter().filter_map(|event| match event.what {
        EventKind::Accept { index, term, life, .. } if (life, term) == (s.transition.life, s.term()) => {
            Some(index)
        }
        _ => None,
    })
}

pub(super) fn command_of_other_term(s: &Step<'_>) -> Wrong {
    let index = started(s)
        .find(|it| *it > s.before.end().0 && s.after.term_at(*it).is_some_and(|term| term != s.term()))?;
    wrong!(true, s.write(Log, Occasion), "accepted a command in term {} as {}", s.term(), at(s.after, index))
}

pub(super) fn command_not_held(s: &Step<'_>) -> Wrong {
    let (index, last) = (started(s).last()?, s.after.end().0);
    let is_older = index <= s.before.end().0 && s.after.term_at(index).is_some_and(|term| term != s.term());
    wrong!(
        index > last || is_older,
        Origin::Function("start"),
        "returned index {index} from `start`, with a log that ends at {last}"
    )
}

pub(super) fn snapshot_not_held(s: &Step<'_>) -> Wrong {
    let (index, term) = (s.after.snapshot_index, s.after.snapshot_term);
    let is_given = s.transition.events.iter().any(|it| matches!(it.what, EventKind::Snapshot { .. }));
    let names_end = |it: &Message<'_>| matches!(it.content, Content::AppendEntries(it) if it.prev_log_index == index && it.prev_log_term > 0);
    let lacks = if index == 0 {
        is_given && s.after.end().0 < s.before.end().0 && s.leads()
    } else {
        term == 0 && s.sent.iter().any(names_end)
    };
    wrong!(lacks, Origin::Unknown, "used a snapshot with snapshot_index {index} and snapshot_term {term}")
}

/// The AppendEntries of the current term that the step has accepted. No other input may take their entries away.
fn accepted<'a>(s: &Step<'a>) -> impl Iterator<Item = (Message<'a>, &'a AppendEntries)> {
    s.exchanges().filter_map(|(request, reply)| match request.content {
        Content::AppendEntries(it) if it.term == s.term() && reply.acknowledges().is_some() => {
            Some((request, it))
        }
        _ => None,
    })
}

pub(super) fn mismatch_accepted(s: &Step<'_>) -> Wrong {
    accepted(s).find_map(|(request, &AppendEntries { prev_log_index: index, prev_log_term: term, .. })| {
        let brings = |it: &Message<'_>| it.step.call != request.step.call && it.acknowledges() >= Some(index);
        let is_own = (s.before.current_term..=s.known.led).contains(&term) && s.after.has(index, term);
        let lacks = !s.before.has(index, term) && !is_own && !s.sent.iter().any(brings);
        wrong!(
            lacks,
            request.handler(),
            "accepted a message after entry {index} of term {term}, but had {}",
            at(s.before, index)
        )
    })
}

pub(super) fn match_refused(s: &Step<'_>) -> Wrong {
    let (request, &AppendEntries { prev_log_index: index, prev_log_term: term, .. }, false) = append(s)?
    else {
        return None;
    };
    let has_it = s.before.term_at(index) == Some(term) && s.after.snapshot_index <= index;
    wrong!(has_it, request.handler(), "refused a message after entry {index} of term {term}, which it had")
}

pub(super) fn entry_not_stored(s: &Step<'_>) -> Wrong {
    accepted(s).find_map(|(request, it)| {
        let (index, entry) = it.indexed().find(|(index, entry)| !s.after.has(*index, entry.term))?;
        wrong!(
            true,
            change(s, request),
            "accepted entry {index} of term {}, but has {}",
            entry.term,
            at(s.after, index)
        )
    })
}

/// The first index at which a request contradicts the log.
fn conflict(it: &AppendEntries, log: &Values) -> Option<u64> {
    let entries = it.indexed().map(|(index, entry)| (index, entry.term));
    let mut named = [(it.prev_log_index, it.prev_log_term)].into_iter().chain(entries);
    named.find(|&(index, term)| log.term_at(index).is_some_and(|own| own != term)).map(|(index, _)| index)
}

pub(super) fn log_too_long(s: &Step<'_>) -> Wrong {
    // A leader may have appended a command just before the request deposed it.
    let (request, it, true) =
        append(s).filter(|_| s.known.led < s.after.end().1.max(1) || s.after.end() == s.before.end())?
    else {
        return None;
    };
    let due = it.last_index().max(if conflict(it, s.before).is_some() { 0 } else { s.before.end().0 });
    wrong!(
        s.after.end().0 > due,
        change(s, request),
        "has a log up to index {}, but after this message it must end at {due}",
        s.after.end().0
    )
}

pub(super) fn deleted_without_conflict(s: &Step<'_>) -> Wrong {
    // A snapshot has checks of its own.
    let (index, term) = first_lost(s.before, s.after, u64::MAX)
        .filter(|_| s.before.snapshot_index == s.after.snapshot_index)?;
    let allows = |request: &Content| match request {
        // An older term cannot follow the leader's last entry.
        Content::AppendEntries(it) => {
            conflict(it, s.before).is_some_and(|at| at <= index)
                || index > it.last_index() && term < it.last_term()
        }
        other => matches!(other, Content::InstallSnapshot(_) | Content::Other),
    };
    let mut requests = s.arrived.iter().map(|it| it.content).chain(s.sent.iter().filter_map(|it| it.request));
    wrong!(
        !requests.any(allows),
        s.write(Log, Occasion),
        "deleted entry {index} of term {term}, which no message contradicts"
    )
}

pub(super) fn compaction_changes_log(s: &Step<'_>) -> Wrong {
    let base = Some(s.after.snapshot_index).filter(|it| *it > s.before.snapshot_index)?;
    let appended = started(s).chain(s.sent.iter().filter_map(Message::acknowledges));
    let last = appended.fold(s.before.end().0, u64::max);
    let has_grown =
        s.after.end().0 > last && s.before.current_term == s.term() && !s.trace.members_can_change;
    let index = first_lost(s.before, s.after, u64::MAX).map(|it| it.0).or(has_grown.then_some(last + 1))?;
    let contradicts =
        |it: &Content| matches!(it, Content::AppendEntries(sent) if conflict(sent, s.before).is_some());
    let installs = |it: &Message<'_>| matches!(it.content, Content::InstallSnapshot(sent) if sent.last_included_index > s.before.snapshot_index);
    let is_asked =
        s.sent.iter().filter_map(|it| it.request).any(contradicts) || s.known.arrived.iter().any(installs);
    wrong!(
        !is_asked,
        s.write(Snapshot, Occasion),
        "had {} before its snapshot up to index {base}, and has {} now",
        at(s.before, index),
        at(s.after, index)
    )
}

pub(super) fn follower_appends(s: &Step<'_>) -> Wrong {
    let is_quiet =
        s.arrived.is_empty() && s.sent.is_empty() && s.before.snapshot_index == s.after.snapshot_index;
    let has_grown = s.before.end().0 < s.after.end().0 && s.known.led < s.before.current_term.max(1);
    wrong!(
        is_quiet && has_grown,
        s.write(Log, Occasion),
        "appended entry {}, although it does not lead",
        s.after.end().0
    )
}

pub(super) fn compaction_misplaced(s: &Step<'_>) -> Wrong {
    let base = Some(s.after.snapshot_index).filter(|it| *it > s.before.snapshot_index)?;
    s.transition.events.iter().find(|it| matches!(it.what, EventKind::Snapshot { .. }))?;
    let ends_there = |event: &Event| match (&event.what, event.seen().arrival.map(|it| it.request)) {
        (EventKind::Snapshot { index, .. }, _) => *index == base,
        (_, Some(Content::InstallSnapshot(it))) => it.last_included_index == base,
        _ => false,
    };
    let mut events = s.trace.steps[..=s.position]
        .iter()
        .rev()
        .filter(|it| it.life == s.transition.life)
        .flat_map(|it| &it.events);
    wrong!(
        !events.any(ends_there),
        s.write(Snapshot, Occasion),
        "cut its log at index {base}, where none of its snapshots ends"
    )
}

pub(super) fn snapshot_decreases(s: &Step<'_>) -> Wrong {
    let (old, new) = (s.before.snapshot_index, s.after.snapshot_index);
    wrong!(
        new < old,
        s.write(Snapshot, Occasion),
        "replaced its snapshot up to index {old} by one up to index {new}"
    )
}

pub(super) fn snapshot_misplaced(s: &Step<'_>) -> Wrong {
    let (request, &InstallSnapshot { last_included_index: index, last_included_term: term, .. }) =
        install(s)?;
    let due = if s.before.has(index, term) { s.before.end() } else { (index, term) };
    let has_changed = s.before.snapshot_index < s.after.snapshot_index || s.before.log != s.after.log;
    let is_wrong = has_changed
        && (s.after.end() != due || !s.after.has(index, term))
        && s.known.led < s.before.current_term.max(s.term());
    wrong!(
        is_wrong,
        change(s, request),
        "got a snapshot up to entry {index} of term {term}, so its log must include that, and end with entry {} of term {}",
        due.0,
        due.1
    )
}

pub(super) fn snapshot_not_installed(s: &Step<'_>) -> Wrong {
    let (request, &InstallSnapshot { last_included_index: index, last_included_term: term, .. }) =
        install(s)?;
    let is_whole = matches!(s.exchange()?.1.content, Content::InstallSnapshotReply { plain: true, .. });
    wrong!(
        is_whole && s.stays(&|it| !it.has(index, term)),
        request.handler(),
        "answered a snapshot up to index {index}, and did not install it"
    )
}

pub(super) fn message_misquotes_log(s: &Step<'_>) -> Wrong {
    s.sent.iter().filter(|it| it.asked_in() == s.term()).find_map(|sent| {
        let lacks = |&(index, term): &(u64, u64)| !s.after.has(index, term);
        let (index, term) = match sent.content {
            Content::RequestVote(it) if s.stands && s.arrived.is_empty() && s.before.current_term < s.term() => {
                let (told, (index, term)) = ((it.last_log_index, it.last_log_term), s.after.end());
                return wrong!(told != (index, term), sent.sender(), "asked for votes with last entry {} of term {}, but its log ends with entry {index} of term {term}", told.0, told.1);
            }
            Content::AppendEntries(it) => {
                let entries = it.indexed().map(|(index, entry)| (index, entry.term));
                [(it.prev_log_index, it.prev_log_term)].into_iter().chain(entries).find(lacks)?
            }
            Content::InstallSnapshot(it) if it.last_included_index > s.after.snapshot_index => {
                return wrong!(true, sent.sender(), "sent a snapshot as ending at index {}, but it ends at {}", it.last_included_index, s.after.snapshot_index);
            }
            Content::InstallSnapshot(it) => Some((it.last_included_index, it.last_included_term)).filter(lacks)?,
            _ => return None,
        };
        wrong!(true, sent.sender(), "named entry {index} of term {term} in a message, but has {}", at(s.after, index))
    })
}
