//! Hints for work that overlaps at one server: a thread checks the state, releases the lock, and acts after another
//! thread has changed the state.
//!
//! Events do not show locks. So these hints state the overlap, and the rule that it must not break.

use std::time::Duration;

use labrpc::{CallId, Step};

use super::case::Case;
use crate::events::{AppendEntries, Content, Event, EventKind, Number, Party};
use crate::text::seconds;

/// The time from the arrival of one copy of a request until its answer.
struct Handler<'a> {
    call: CallId,
    request: &'a Content,
    begun: Number,
    /// The event of the answer, or [`Number::MAX`] if there is none yet.
    ended: Number,
}

impl<'a> Handler<'a> {
    fn overlaps(&self, other: &Handler<'_>) -> bool {
        self.begun != other.begun && self.begun < other.ended && other.begun < self.ended
    }

    fn append(&self) -> Option<&'a AppendEntries> {
        let Content::AppendEntries(asked) = self.request else { return None };
        Some(asked)
    }
}

/// The handlers of a server in the order of their arrival, without those that a crash has ended.
fn handlers<'a>(case: &Case<'a>, server: usize) -> Vec<Handler<'a>> {
    let mut all: Vec<Handler<'a>> = Vec::new();
    let is_at = |party| matches!(party, Party::Server(life) if life.server == server);
    for event in &case.history.events {
        match &event.what {
            EventKind::Start { life, .. } if life.server == server => all.retain(|it| it.ended < Number::MAX),
            EventKind::Message(it) if it.step == Step::Delivered && !it.is_reply && is_at(it.to) => {
                let (call, request, begun) = (it.call, &*it.content, event.number);
                all.push(Handler { call, request, begun, ended: Number::MAX });
            }
            EventKind::Message(it) if it.step == Step::Sent && it.is_reply && is_at(it.from) => {
                let open = all.iter_mut().rfind(|open| open.call == it.call && open.ended == Number::MAX);
                let Some(handler) = open else { continue };
                handler.ended = event.number;
            }
            _ => {}
        }
    }
    all
}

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

/// A vote or an acknowledgement that arrived in time, but seems to count in a later term.
pub(super) fn answer_counted_later(case: &Case<'_>) -> Option<String> {
    let (server, term) = (*case.objection.servers.first()?, case.objection.term.filter(|_| case.stalls)?);
    let stood = || case.history.elections.iter().filter(|it| it.server == server);
    // A server that leads a term without asking for votes has another mistake.
    stood().find(|it| it.term == term)?;
    case.history.calls.iter().rev().filter(|call| call.from == server).find_map(|call| {
        let (then, heard) = (call.request.term().filter(|then| *then < term)?, call.heard?);
        let what = match case.objection.index {
            None => call.asked_vote().filter(|(_, granted)| *granted).map(|_| "vote"),
            Some(index) => {
                let counts = call.appended().is_some_and(|(sent, reply)| reply.success && sent.last_index() >= index);
                counts.then_some("acknowledgement")
            }
        }?;
        (heard.number < stood().find(|it| it.term > then)?.begun.number).then(|| {
            format!(
                "the {what} of server {} in term {then} arrived at {}, before the next election of server {server}, whose threads \
                 stall in this test. It counts only in term {then}: check the term and count it under one lock.",
                call.to,
                seconds(heard.at)
            )
        })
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

/// An acknowledgement that is not on the disk, from a server that handled another AppendEntries at the same time.
pub(super) fn writes_at_once(case: &Case<'_>) -> Option<String> {
    let all = handlers(case, *case.objection.servers.first()?);
    let answer =
        all.iter().find(|it| case.objection.evidence.contains(&it.ended) && it.append().is_some())?;
    let others = all.iter().filter(|it| it.overlaps(answer)).filter_map(Handler::append);
    let last = others.filter(|sent| !sent.entries.is_empty()).map(AppendEntries::last_index).max()?;
    Some(format!(
        "at the same time it handled another AppendEntries, up to entry {last}. Every answer must wait until \
         its entries are on the disk, states must be written in order, and the disk must be valid between \
         any two writes."
    ))
}
