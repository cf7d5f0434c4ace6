//! [`Owner`]: the code that is responsible for one stage of a request.

use test_cluster::events::{Number, SavedSnapshot};

use crate::facts::requests::exchange::{Exchange, Sent};
use crate::facts::requests::loads::Load;
use crate::facts::requests::logs::Entry;
use crate::facts::requests::{Operation, Requests, server_of};
use crate::findings::finding::{Origin, Stage, WINDOW};

/// For how many events of a long operation the code of its clerk or its handler is recorded.
const OF_OPERATION: Number = 600;

pub(super) struct Owner {
    /// `None` for a clerk or a controller.
    pub(super) server: Option<usize>,
    pub(super) origin: Origin,
}

impl Owner {
    pub(super) fn new(server: Option<usize>, origin: Origin) -> Owner {
        Owner { server, origin }
    }

    /// The run does not tell which of two stages is at fault.
    pub(super) fn unknown(server: usize) -> Owner {
        Owner::new(Some(server), Origin::Unknown)
    }

    fn of(server: Option<usize>, stage: Stage, first: Number, last: Number) -> Owner {
        Owner::new(server, Origin::Stage(stage, first..=last))
    }

    /// The function that sends a request and reads its reply.
    pub(super) fn caller(attempt: &Exchange<'_>, requests: &Requests<'_>) -> Owner {
        Owner::new(
            server_of(attempt.request.message.from),
            Origin::Rpc(requests.event(attempt.request.moment.number).clone()),
        )
    }

    /// The clerk's function that chooses the result of an operation, which returned in this event.
    pub(super) fn result(operation: &Operation<'_>, returned: Number) -> Owner {
        let heard = operation.last_heard().and_then(|attempt| attempt.heard).unwrap_or(operation.asked);
        Owner::of(
            None,
            Stage::Returns,
            (heard.number + 1).max(returned.saturating_sub(OF_OPERATION)),
            returned,
        )
    }

    /// The function that creates the clerk of this attempt.
    pub(super) fn constructor(attempt: &Exchange<'_>) -> Owner {
        let sent = attempt.request.moment.number;
        Owner::of(None, Stage::Creates, sent, sent)
    }

    /// The function that builds a message.
    pub(super) fn builder(message: &Sent<'_>, server: Option<usize>) -> Owner {
        let whole = message.whole().unwrap_or_default();
        let whole = whole.trim_start_matches("Some(").trim_start_matches("Ok(").trim_start_matches('(');
        let literal = whole.find(['{', '(']).map_or("", |bracket| &whole[..=bracket]).to_owned();
        let sent = message.moment.number;
        Owner::of(server, Stage::Builds(literal), sent.saturating_sub(WINDOW), sent)
    }

    pub(super) fn handler(attempt: &Exchange<'_>, requests: &Requests<'_>) -> Owner {
        let arrival = attempt.arrived.map(|arrived| requests.event(arrived.number).clone());
        Owner::new(Some(attempt.server), arrival.map_or(Origin::Unknown, Origin::Handler))
    }

    /// The handler of an attempt, when it answers in this event.
    pub(super) fn waiter(attempt: &Exchange<'_>, reply: Number) -> Owner {
        let first = (attempt.moment().number + 1).max(reply.saturating_sub(OF_OPERATION));
        Owner::of(Some(attempt.server), Stage::Answers(attempt.request.message.method), first, reply)
    }

    /// The code that has run for an entry, before the next commit. All servers run the same code, so the leader's
    /// will do.
    pub(super) fn executor(entry: &Entry<'_>, requests: &Requests<'_>) -> Owner {
        let Some((leader, learned)) = entry.learned else { return Owner::unknown(entry.leader) };
        let later = requests.appended_after(leader, learned.number).find_map(|next| next.learned);
        let last = later.map_or(Number::MAX, |(_, next)| next.number).min(learned.number + WINDOW);
        Owner::of(Some(leader), Stage::Executes, learned.number + 1, last)
    }

    pub(super) fn restorer(load: &Load<'_>) -> Owner {
        Owner::of(Some(load.server), Stage::Restores, load.moment.number + 1, load.moment.number + WINDOW)
    }

    pub(super) fn maker(save: &SavedSnapshot) -> Owner {
        Owner::of(Some(save.server), Stage::Snapshots, save.before.saturating_sub(WINDOW), save.before)
    }
}
