//! Hints for work that overlaps at one server: a thread checks the state, releases the lock, and acts after another
//! thread has changed the state.
//!
//! Events do not show locks. So these hints state the overlap, and the rule that it must not break.

use std::time::Duration;

use labcluster::events::{Content, Event, EventKind, Party};
use labcluster::text::seconds;
use labrpc::Step;

use super::case::Case;

/// A former leader that says it leads a term in which it was no candidate. The hint says whether the call can have
/// overlapped the change of term.
pub(super) fn deposed_during_call(case: &Case<'_>) -> Option<String> {
    /// The time in which a server acts on a message, unless its threads stall.
    const HANDLED: Duration = Duration::from_millis(5);
    let (server, term) = (*case.objection.servers.first()?, case.objection.term?);
    let led = case.history.elections.iter().rfind(|it| it.server == server).filter(|it| it.term < term)?.term;
    case.history.reigns.iter().find(|it| it.server == server && it.term < term)?;
    let (asked, lock) = case.history.events.iter().rev().find_map(|event| match event.what {
        EventKind::State { life, asked, term: said, is_leader: true }
            if (life.server, said) == (server, term) =>
        {
            Some((asked, "`state` must read the term and the role under one lock"))
        }
        EventKind::Accept { life, asked, term: said, .. } if (life.server, said) == (server, term) => {
            Some((asked, "`start` must check the role, read the term and append the command under one lock"))
        }
        _ => None,
    })?;
    let receives_reply = |event: &&&Event| match &event.what {
        EventKind::Message(it) if it.step == Step::Delivered && it.content.term() > Some(led) => {
            matches!(it.to, Party::Server(to) if to.server == server)
        }
        _ => false,
    };
    let reply_event = case.history.events.iter().find(receives_reply)?;
    // The handler may still have been running when the call began. A stalled one runs long after its message has arrived.
    let may_overlap = case.stalls || case.at <= reply_event.at + HANDLED;
    Some(match (asked <= reply_event.number, may_overlap) {
        (true, _) => format!(
            "the call began before a higher term reached the server, at {}, and returned afterwards: {lock}",
            seconds(reply_event.at)
        ),
        (false, true) => format!(
            "a higher term reached it at {}, just before the call. A leader steps down in the same step in which it adopts a term, and {lock}.",
            seconds(reply_event.at)
        ),
        (false, false) => format!(
            "a higher term reached it at {}, before the call: a leader that learns of a higher term must step down, whether from a request \
             or from an answer (figure 2, rules for all servers)",
            seconds(reply_event.at)
        ),
    })
}

/// A leader that sends a command at another index than the one at which it accepted it.
pub(super) fn shifted_entries(case: &Case<'_>) -> Option<String> {
    let (server, index, term) =
        (*case.objection.servers.first()?, case.objection.index?, case.objection.term?);
    let arrival = case.history.events.iter().rev().find_map(|event| event.seen().arrival.filter(|_| {
        matches!(&event.what, EventKind::Message(it) if matches!(it.from, Party::Server(from) if from.server == server))
    }))?;
    let Content::AppendEntries(sent) = arrival.request else { return None };
    let (_, entry) = sent.indexed().find(|(at, _)| *at == index)?;
    // The index at which the leader accepted a command, if it accepted it only once.
    let place = |wanted| {
        let mut places = case.history.events.iter().filter_map(|event| match event.what {
            EventKind::Accept { life, index, term: of, command, .. } => {
                ((life.server, of, command) == (server, term, wanted)).then_some(index)
            }
            _ => None,
        });
        places.next().filter(|_| places.next().is_none())
    };
    let at = place(entry.command).filter(|at| *at != index)?;
    Some(format!(
        "server {server} had accepted {} at index {at}, but its message has it at index {index}. The entries of a \
         message must follow its prev_log_index, {}, without a gap.",
        entry.command, sent.prev_log_index
    ))
}
