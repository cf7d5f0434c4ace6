//! Finds, from a service's calls alone, the one that is stuck, or the one that gave a wrong result.

use std::time::Duration;

use labcluster::events::cluster_state::Role;
use labcluster::events::{Endpoint, Events, Number};
use labcluster::oracles::rules;
use labcluster::run::Failure;
use labcluster::text::{count, seconds};

use super::finding::{Diagnosis, Kind, Origin};
use crate::history::{Call, History, Operation};
use crate::trail::Trail;
use crate::trail::exchange::{Exchange, exchanges};

/// A handler that has not returned for this long hangs, and a loop that has paused for this long has ended.
const PATIENCE: Duration = Duration::from_secs(2);
/// A call that repeats this often is a loop.
const LOOP: usize = 8;

fn handler(events: &Events, arrived: Number) -> Origin {
    events.get(arrived).cloned().map_or(Origin::Unknown, Origin::Handler)
}

fn call_site(events: &Events, sent: Number) -> Origin {
    events.get(sent).cloned().map_or(Origin::Unknown, Origin::Call)
}

fn blamed<'a>(trail: &Trail, history: &'a History<'a>) -> impl DoubleEndedIterator<Item = &'a Operation<'a>> {
    history.operations.iter().filter(|it| trail.operations.contains(&it.asked.number))
}

/// The missing link of an operation that does not return.
pub(super) fn stuck(failure: &Failure, events: &Events, history: &History<'_>) -> Option<Diagnosis> {
    left_behind(failure, events, history).or_else(|| {
        let trail = Trail::of(failure, events)?;
        let operation = blamed(&trail, history).find(|it| it.returned.is_none())?;
        let last = operation.requests.last()?;
        let open = operation.requests.iter().find(|it| {
            let is_alive = history.now.servers[it.server].life.is_some()
                && !history.starts_between(it.server, it.sent.number, Number::MAX);
            is_alive
                && it.answered.is_none()
                && it.arrived.first().is_some_and(|arrived| arrived.at + PATIENCE < failure.at)
        });
        let (link, server, text, origin) = match (failure.diagnosis, open) {
            (Some("clients::misses_leader"), _) => {
                ("asked", None, failure.causes.first()?.clone(), call_site(events, last.sent.number))
            }
            (_, Some(it)) => {
                let text = format!(
                    "`{}` of server {} has had {operation} since {}",
                    it.method,
                    it.server,
                    seconds(it.arrived[0].at)
                );
                ("answered", Some(it.server), text, Origin::Thread(it.method.to_owned()))
            }
            _ if last.sent.at + PATIENCE < failure.at => {
                let text = format!("{operation} has sent no request since {}", seconds(last.sent.at));
                ("asked", None, text, call_site(events, last.sent.number))
            }
            (Some("clients::no_result"), _) => {
                let leads = |server: usize| history.now.servers[server].is.role == Role::Leader;
                let (request, arrived) = operation
                    .arrivals()
                    .into_iter()
                    .rfind(|(it, _)| leads(it.server) && it.answered.is_some())?;
                (
                    "answered",
                    Some(request.server),
                    failure.causes.first()?.clone(),
                    handler(events, arrived.number),
                )
            }
            _ => return None,
        };
        Some(Diagnosis::new(Kind::StuckLink, link, server, text, origin))
    })
}

/// A server that still repeats a call, although another group got the same answer and soon stopped asking.
fn left_behind(failure: &Failure, events: &Events, history: &History<'_>) -> Option<Diagnosis> {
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
        let origin = call_site(events, call.request.moment.number);
        let found = Diagnosis::new(Kind::StuckLink, "acted on", server(call), text, origin);
        Some(Diagnosis { rule: Some(&rules::ONE_OWNER), ..found })
    })
}

/// The handler behind a wrong result, if the calls single one out.
pub(super) fn wrong_result(failure: &Failure, events: &Events, history: &History<'_>) -> Option<Diagnosis> {
    let trail = Trail::of(failure, events)?;
    let decision = |server, did: &str, origin| {
        Some(Diagnosis::new(Kind::Decision, "", Some(server), did.to_owned(), origin))
    };
    let answers = || {
        let answers =
            blamed(&trail, history).rev().filter_map(|operation| Some((operation, operation.answer()?)));
        answers.filter_map(|(operation, it)| {
            Some((operation, it.server, it.arrived.first()?.number..it.answered?.number))
        })
    };
    let (_, server, last) = answers().max_by_key(|(.., events)| events.end)?;
    if !history.now.actor(server).has_raft {
        return decision(server, "gave this answer", handler(events, last.start));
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
                handler(events, during.start),
            );
        }
    }
    // After a restart or the move of a shard, the state may have been wrong before any command was executed.
    if history.starts(server).count() > 1 {
        return None;
    }
    if let Some(request) = trail.repeated.first() {
        return decision(
            request.server,
            "got a request again that had been answered before",
            handler(events, request.arrived),
        );
    }
    let (_, server, during) =
        answers().find(|(operation, ..)| !operation.is_read()).filter(|_| !history.is_sharded())?;
    decision(server, "executed one of these operations", Origin::Executor(events.get(during.start)?.clone()))
}
