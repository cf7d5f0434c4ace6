//! Finds, from a service's calls alone, the one that is stuck, or the one that gave a wrong result.

use std::ops::Range;

use labrpc::Step;
use test_cluster::events::cluster_state::Role;
use test_cluster::events::{EventKind, Number, Party};
use test_cluster::text::seconds;

use super::suspect::suspicion;
use crate::facts::history::{Operation, Request};
use crate::facts::requests::exchange::{Exchange, exchanges};
use crate::findings::case::{Case, PATIENCE};
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Link, Origin};
use crate::findings::requests::suspected_operations;

/// The operations that the failure is about.
fn suspected<'a>(case: &Case<'a>) -> impl Iterator<Item = &'a Operation<'a>> {
    let numbers = suspected_operations(case.failure, case.events);
    case.history.operations.iter().filter(move |operation| numbers.contains(&operation.asked.number))
}

/// The operation that the failure is about, if it has not returned.
pub(super) fn hanging<'a>(case: &Case<'a>) -> Option<&'a Operation<'a>> {
    suspected(case).find(|operation| operation.returned.is_none())
}

pub(crate) const UNANSWERED: Finder = Finder {
    name: "calls::unanswered",
    seeks: Seeks::Lead,
    layer: Layer::Service,
    when: When::NoProgress,
    needs: Ingredients::Events,
    rank: Rank::Missing,
    find: unanswered,
};

/// A call that does not return, because a handler hangs or because the client has stopped asking.
fn unanswered(case: &Case<'_>) -> Option<Finding> {
    let (operation, suspicion) = (hanging(case), suspicion(case));
    if operation.is_none() && suspicion.is_none() {
        return None;
    }
    let mut calls = exchanges(case.events);
    calls.retain(|call| call.operation == operation.map(|operation| operation.asked.number));
    let is_last = |call: &Exchange<'_>| calls.last().is_some_and(|last| last.call() == call.call());
    if let Some(call) = calls.iter().find(|call| hangs(call, is_last(call), case)) {
        let (method, server) = (call.request.message.method, case.history.now.actor(call.server).name);
        let request = operation
            .map_or_else(|| call.request.text(None), |operation| format!("a request of {operation}"));
        let text = format!("`{method}` of {server} has had {request} since {}", seconds(call.moment().at));
        return Some(Finding::stuck(
            Link::Answered,
            Some(call.server),
            text,
            Origin::Thread(method.to_owned()),
        ));
    }
    let (operation, last) = (operation?, calls.last().map(|call| call.request.moment));
    let since = last.unwrap_or(operation.asked);
    let text = format!("{operation} has sent no request since {}", seconds(since.at));
    let origin = match suspicion.and_then(|suspicion| suspicion.thread.clone()) {
        Some(thread) => Origin::Stack(thread),
        None => case.origin(Origin::Rpc, last?.number),
    };
    (since.at + PATIENCE < case.at).then(|| Finding::stuck(Link::Asked, None, text, origin))
}

/// Whether the handler of a call has run for long. One of a deposed leader matters only if its caller still waits.
fn hangs(call: &Exchange<'_>, is_awaited: bool, case: &Case<'_>) -> bool {
    let (history, server) = (case.history, &case.history.now.servers[call.server]);
    call.reply.is_none()
        && call.arrived.is_some_and(|arrived| arrived.at + PATIENCE < case.at)
        && server.life.is_some()
        && (is_awaited || server.is.role == Role::Leader || !history.now.actor(call.server).has_raft)
        && !history.starts_between(call.server, call.request.moment.number, Number::MAX)
}

pub(crate) const WRONG_RESULT: Finder = Finder {
    name: "calls::wrong_result",
    seeks: Seeks::Lead,
    layer: Layer::Service,
    when: When::WrongResult,
    needs: Ingredients::Events,
    rank: Rank::Outcome,
    find: wrong_result,
};

/// The handler behind a wrong result of a service without a log. An earlier request may have damaged its state.
fn wrong_result(case: &Case<'_>) -> Option<Finding> {
    let answers = Vec::from_iter(suspected(case).filter_map(Operation::answer));
    let last = answers.iter().max_by_key(|request| request.answered.map(|answered| answered.number))?;
    let origin = case.origin(Origin::Handler, last.arrived.first()?.number);
    let has_log = case.history.now.actor(last.server).has_raft;
    let overlap = answers.iter().find_map(|other| overlap(other, last, case));
    let found = Finding::decision(Some(last.server), "answered this request", origin);
    (!has_log).then_some(Finding { overlap, ..found })
}

/// The events before which a server's code ran for both requests, if the second arrived before the first was answered.
/// `None` if it received or answered a third one meanwhile, whose lines could be taken for theirs.
fn overlap(first: &Request, second: &Request, case: &Case<'_>) -> Option<Range<Number>> {
    let arrivals = [first.arrived.first()?.number, second.arrived.first()?.number];
    let (answered, end) = (first.answered?.number, second.answered?.number);
    if first.server != second.server || answered == end || answered < arrivals[1] {
        return None;
    }
    let events = arrivals[0].min(arrivals[1])..end + 1;
    let is_of_handler = |number: &Number| {
        let Some(EventKind::Message(message)) = case.events.get(*number).map(|event| &event.what) else {
            return false;
        };
        let (party, step) =
            if message.is_reply { (message.from, Step::Sent) } else { (message.to, Step::Delivered) };
        message.step == step && matches!(party, Party::Server(life) if life.server == first.server)
    };
    // A line has the number of the next event, so those with the first number ran before the arrival.
    (events.clone().filter(is_of_handler).count() == 4).then_some(events.start + 1..events.end)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::script::Script;
    use test_cluster::run::Failure;

    use super::*;
    use crate::facts::history::History;

    /// Whether the requests of the first two of three clerks overlap, after these messages.
    fn overlaps(messages: &str) -> bool {
        let asked = "clerk1: get k\nclerk2: get k\nclerk3: get k";
        let script = Script::of(&format!("service\nservers 1\n{asked}\n{}", messages.replace("; ", "\n")));
        let (events, failure) = (&script.recorder, Failure::new("it is wrong", Duration::ZERO));
        let history = History::of(events.before(), events.kept());
        let [first, second] = [0, 1].map(|clerk| &history.operations[clerk].requests[0]);
        overlap(first, second, &Case::of(&failure, events, &history)).is_some()
    }

    #[test]
    fn two_handlers_overlap_only_if_no_third_one_could_be_taken_for_them() {
        assert!(overlaps("clerk1>0; clerk2>0; clerk1<0 Ok; clerk2<0 Ok"));
        assert!(!overlaps("clerk1>0; clerk1<0 Ok; clerk2>0; clerk2<0 Ok"));
        assert!(!overlaps("clerk1>0; clerk2>0; clerk3>0; clerk1<0 Ok; clerk2<0 Ok"));
    }
}
