//! Finds, from a service's calls alone, the one that is stuck, or the one that gave a wrong result.

use labcluster::events::cluster_state::Role;
use labcluster::events::{Endpoint, Number};
use labcluster::oracles::rules;
use labcluster::text::{count, seconds};

use crate::facts::history::{Call, History, Operation, Request};
use crate::facts::trail::Trail;
use crate::facts::trail::exchange::{Exchange, exchanges};
use crate::findings::case::{Case, PATIENCE};
use crate::findings::finder::{Finder, Layer, Needs, Rank, Seeks, When};
use crate::findings::finding::{Finding, Link, Origin};
use crate::findings::requests::Inquiry;

/// A call that repeats this often is a loop.
const LOOP: usize = 8;

fn blamed<'a>(trail: &Trail, history: &'a History<'a>) -> impl DoubleEndedIterator<Item = &'a Operation<'a>> {
    history.operations.iter().filter(|it| trail.operations.contains(&it.asked.number))
}

pub(crate) const UNANSWERED: Finder = Finder {
    name: "calls::unanswered",
    seeks: Seeks::Lead,
    layer: Layer::Service,
    when: When::Stalled,
    needs: Needs::Events,
    rank: Rank::Missing,
    find: unanswered,
};

/// An operation that does not return, because a handler hangs or because the client has stopped asking.
fn unanswered(case: &Case<'_>) -> Option<Finding> {
    let history = case.history;
    let trail = Trail::of(case.failure, case.events)?;
    let operation = blamed(&trail, history).find(|operation| operation.returned.is_none())?;
    let hangs = |request: &&Request| {
        let is_alive = history.now.servers[request.server].life.is_some()
            && !history.starts_between(request.server, request.sent.number, Number::MAX);
        let is_overdue = request.arrived.first().is_some_and(|arrived| arrived.at + PATIENCE < case.at);
        is_alive && is_overdue && request.answered.is_none()
    };
    if let Some(Request { method, server, arrived, .. }) = operation.requests.iter().find(hangs) {
        let text =
            format!("`{method}` of server {server} has had {operation} since {}", seconds(arrived[0].at));
        return Some(Finding::stuck(
            Link::Answered,
            Some(*server),
            text,
            Origin::Thread((*method).to_owned()),
        ));
    }
    let last = operation.requests.last().filter(|request| request.sent.at + PATIENCE < case.at)?;
    let text = format!("{operation} has sent no request since {}", seconds(last.sent.at));
    Some(Finding::stuck(Link::Asked, None, text, case.origin(Origin::Call, last.sent.number)))
}

pub(crate) const LEFT_BEHIND: Finder = Finder {
    name: "calls::left_behind",
    seeks: Seeks::Lead,
    layer: Layer::Service,
    when: When::Stalled,
    needs: Needs::Events,
    rank: Rank::Missing,
    find: left_behind,
};

/// A server that still repeats a call, although another group got the same answer and soon stopped asking.
fn left_behind(case: &Case<'_>) -> Option<Finding> {
    let Case { failure, events, history, .. } = *case;
    let (groups, mut calls) = (events.groups()?, exchanges(events));
    let server = |it: &Exchange<'_>| Endpoint::of(&it.caller()).server();
    calls.retain(|it| it.reply.is_some() && server(it).is_some());
    let group = |it: &Exchange<'_>| server(it).map(|it| groups.id_of(it));
    let recent = Vec::from_iter(calls.iter().rev().take_while(|it| it.moment().at + PATIENCE > failure.at));
    recent.iter().find_map(|call| {
        let same = Vec::from_iter(calls.iter().filter(|it| call.repeats(it)));
        let times = 1 + same.iter().filter(|it| it.asks_as(call)).count();
        let goes_on = |other: &&&Exchange<'_>| {
            let is_its = |it: &Exchange<'_>| group(it) == group(other);
            same.iter().filter(|it| is_its(it)).nth(LOOP).is_none()
                && server(other).is_some_and(|it| history.now.servers[it].is.role != Role::Dead)
                && !recent.iter().any(|it| is_its(it) && it.request.bytes() == call.request.bytes())
        };
        let other = same.iter().take(LOOP * LOOP).find(goes_on).filter(|_| times >= LOOP)?;
        let text = format!(
            "group {} is stuck: its {} got the same answer {}, after which group {} went on: {}",
            group(call)?,
            call.caller(),
            count(times, "time"),
            group(other)?,
            call.text(None)
        );
        let origin = case.origin(Origin::Call, call.request.moment.number);
        Some(Finding::stuck(Link::ActedOn, server(call), text, origin).taught_by(&rules::ONE_OWNER))
    })
}

pub(crate) const WRONG_RESULT: Finder = Finder {
    name: "calls::wrong_result",
    seeks: Seeks::Lead,
    layer: Layer::Service,
    when: When::WrongResult,
    needs: Needs::Events,
    rank: Rank::Outcome,
    find: wrong_result,
};

/// The handler behind a wrong result, if the service has no log, or if the handler has not used it.
fn wrong_result(case: &Case<'_>) -> Option<Finding> {
    let Case { failure, events, history, .. } = *case;
    let trail = Trail::of(failure, events)?;
    let decision = |server, did: &str, origin| Some(Finding::decision(Some(server), did, origin));
    let answers = || {
        let answers =
            blamed(&trail, history).rev().filter_map(|operation| Some((operation, operation.answer()?)));
        answers.filter_map(|(operation, it)| {
            Some((operation, it.server, it.arrived.first()?.number..it.answered?.number))
        })
    };
    let (_, server, last) = answers().max_by_key(|(.., events)| events.end)?;
    if !history.now.actor(server).has_raft {
        return decision(server, "gave this answer", case.origin(Origin::Handler, last.start));
    }
    // The finders that follow requests know more, and have found nothing.
    if case.inquiries.iter().any(Inquiry::has_reads) {
        return None;
    }
    for (operation, server, during) in answers() {
        let is_heard =
            |it: &Call<'_>| it.from == server && it.heard.is_some_and(|it| during.contains(&it.number));
        if operation.requests.iter().filter(|it| it.server == server).count() == 1
            && !history.calls.iter().any(is_heard)
        {
            return decision(
                server,
                "answered before any other server had answered it",
                case.origin(Origin::Handler, during.start),
            );
        }
    }
    None
}
