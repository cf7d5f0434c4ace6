//! Hints for a panic in a server. The place of the panic is known, so they say what was unusual about that moment.

use std::time::Duration;

use labrpc::Step;

use super::case::Case;
use crate::events::{Content, EventKind, Party};
use crate::text::seconds;

/// The time in which a server acts on a message, unless its threads stall.
const AT_ONCE: Duration = Duration::from_millis(2);
/// The longest stall of a thread in the tests of lab 2.
const STALL: Duration = Duration::from_millis(200);

/// The server that panicked, unless the panic is in the code of a service.
fn raft_server(case: &Case<'_>) -> Option<usize> {
    let place = case.objection.place.as_deref();
    case.server.filter(|_| case.history.now.applies || place.is_none_or(|place| place.starts_with("raft")))
}

/// Whether the server may still have been acting on an event of this time when it panicked.
fn is_recent(case: &Case<'_>, at: Duration) -> bool {
    case.at <= at + if case.stalls { STALL } else { AT_ONCE }
}

/// A server that panics while it handles AppendEntries that does not fit its log. The hint says how the two differ.
pub(super) fn unfit_entries(case: &Case<'_>) -> Option<String> {
    let server = raft_server(case)?;
    let last = case.history.events.iter().rev().find_map(|event| match &event.what {
        EventKind::Message(it) => {
            let party = if it.step == Step::Sent { it.from } else { it.to };
            let is_its = matches!(party, Party::Server(life) if life.server == server);
            (is_its && matches!(it.step, Step::Sent | Step::Delivered)).then_some((event, it))
        }
        _ => None,
    });
    let (event, message) =
        last.filter(|(event, it)| it.step == Step::Delivered && is_recent(case, event.at))?;
    let Content::AppendEntries(asked) = &*message.content else { return None };
    let (index, term) = (asked.prev_log_index, asked.prev_log_term);
    // The picture lacks the entries of handlers that have not answered yet.
    let open = case.calls().filter(|call| call.to == server && call.reply.is_none());
    if open.filter_map(|call| call.arrived).any(|it| it.number != event.number && is_recent(case, it.at)) {
        return None;
    }
    let picture = case.picture_until(|it| it.number >= event.number);
    let peer = picture.servers.get(server).filter(|peer| peer.is.term <= asked.term)?;
    let why = match super::log::cell(&picture, server, index).map(|cell| cell.term) {
        _ if index < peer.log.base().0 => {
            format!(
                "its snapshot already ends at index {}: skip the entries that it covers",
                peer.log.base().0
            )
        }
        None if index > peer.log.last() => {
            format!("its log ends with entry {}: check the length before you read the entry", peer.log.last())
        }
        Some(own) if own != term => format!(
            "its own entry {index} is of the {} term {own}: it must refuse",
            if own > term { "later" } else { "earlier" }
        ),
        _ => return None,
    };
    Some(format!(
        "server {server} was handling AppendEntries after entry {index} of term {term}, but {why} (figure 2, AppendEntries receiver 2)"
    ))
}

/// A server that panics after a snapshot has arrived, before it has applied an entry after that snapshot.
pub(super) fn after_snapshot(case: &Case<'_>) -> Option<String> {
    let server = case.server.filter(|_| case.history.now.applies)?;
    let (upto, at) = case.history.pending_snapshot(server, None)?;
    let since = case.history.events.iter().rev().take_while(|event| event.at >= at);
    let mut older = since.filter_map(|event| match event.what {
        EventKind::Apply { life, index, .. } if life.server == server && index < upto => {
            Some(format!(", and its service then still took entry {index}"))
        }
        EventKind::Snapshot { life, index } if life.server == server && index < upto => {
            Some(format!(", and its service then called `snapshot({index})`"))
        }
        _ => None,
    });
    Some(format!(
        "server {server} received a snapshot up to index {upto} at {}{}. It has applied no later entry yet. \
         Its log now starts after the snapshot, and neither that start nor last_applied may go back.",
        seconds(at),
        older.next().unwrap_or_default()
    ))
}
