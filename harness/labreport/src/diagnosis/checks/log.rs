//! The checks of the log and the snapshot, and of the messages that describe them.

use labcluster::events::{AppendEntries, Content, EventKind, InstallSnapshot, Values};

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

pub(super) fn command_not_held(s: &Step<'_>) -> Wrong {
    s.transition.events.iter().find_map(|event| {
        let EventKind::Accept { index, term, life, .. } = event.what else { return None };
        let lacks = life == s.transition.life && term == s.term() && !s.after.has(index, term);
        wrong!(
            lacks,
            s.write(Log, Occasion),
            "returned index {index} of term {term} from `start`, but has {}",
            at(s.after, index)
        )
    })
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

pub(super) fn mismatch_accepted(s: &Step<'_>) -> Wrong {
    let (request, &AppendEntries { prev_log_index: index, prev_log_term: term, .. }, true) = append(s)?
    else {
        return None;
    };
    wrong!(
        !s.before.has(index, term),
        request.handler(),
        "accepted a message after entry {index} of term {term}, but had {}",
        at(s.before, index)
    )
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
    let (request, it, true) = append(s)? else { return None };
    let (index, entry) = it.indexed().find(|(index, entry)| !s.after.has(*index, entry.term))?;
    wrong!(
        true,
        change(s, request),
        "accepted entry {index} of term {}, but has {}",
        entry.term,
        at(s.after, index)
    )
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
    let (_, it, _) = append(s)?;
    let (index, term) =
        first_lost(s.before, s.after, conflict(it, s.before).unwrap_or(u64::MAX).saturating_sub(1))?;
    // A snapshot of the service has a check of its own. An older term cannot follow the leader's last entry.
    let is_free =
        s.before.snapshot_index != s.after.snapshot_index || index > it.last_index() && term < it.last_term();
    wrong!(
        !is_free,
        s.write(Log, Occasion),
        "deleted entry {index} of term {term}, which no entry of the message contradicts"
    )
}

pub(super) fn own_log_changed(s: &Step<'_>) -> Wrong {
    let base = s.after.snapshot_index;
    let is_asked = |it: &Message<'_>| match it.request.unwrap_or(it.content) {
        Content::AppendEntries(sent) => conflict(sent, s.before).is_some() || base == s.before.snapshot_index,
        Content::RequestVote(_) => false,
        _ => true,
    };
    let (index, term) = first_lost(s.before, s.after, u64::MAX).or_else(|| {
        let is_shifted = s.before.snapshot_index < base && s.before.end().0 < s.after.end().0 && !s.leads();
        (is_shifted && s.known.led < s.before.current_term && s.known.promised.1 < s.after.end().0)
            .then(|| s.before.end())
    })?;
    let mut requests = s
        .arrived
        .iter()
        .filter(|it| it.request.is_none())
        .chain(s.sent.iter().filter(|it| it.request.is_some()));
    let was_sent = |it: &Message<'_>| matches!(it.content, Content::InstallSnapshot(sent) if sent.last_included_index == base);
    let is_free =
        requests.any(is_asked) || base > s.before.snapshot_index && s.known.arrived.iter().any(was_sent);
    let variable = if base == s.before.snapshot_index { Log } else { Snapshot };
    wrong!(
        !is_free,
        s.write(variable, Value),
        "changed its log at entry {index} of term {term}, although no leader asked for that"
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
