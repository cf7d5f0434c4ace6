//! Finders for the code that a failed check has named as its [`Suspect`]. That is only where the bug showed.

use std::time::Duration;

use test_cluster::events::{Content, EventKind, Suspect, Suspicion};
use test_cluster::text::seconds;

use super::calls::hanging;
use crate::facts::history::Rpc;
use crate::facts::requests::exchange::exchanges;
use crate::facts::requests::server_of;
use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Origin, Stage, WINDOW};

/// The suspect of the check that has failed the run. It is innocent if the store has given impossible answers.
pub(crate) fn suspicion<'a>(case: &Case<'a>) -> Option<&'a Suspicion> {
    let checker = case.failure.thread.as_ref();
    let is_its = |suspicion: &&Suspicion| checker.is_none_or(|name| *name == suspicion.checker);
    case.events.suspicions().iter().find(is_its).filter(|_| case.violation.core.is_empty())
}

pub(crate) const ACTING_SUSPECT: Finder = Finder {
    name: "suspect::acting",
    seeks: Seeks::Lead,
    layer: Layer::Service,
    when: When::WrongResult,
    needs: Ingredients::Events,
    rank: Rank::BrokenRequest,
    find: acting,
};

/// Code that has made a wrong call, or has given a wrong result.
fn acting(case: &Case<'_>) -> Option<Finding> {
    let Suspicion { suspect, thread, .. } = suspicion(case)?;
    match *suspect {
        Suspect::Caller => Some(Finding::decision(None, "made this call", Origin::Stack(thread.clone()?))),
        Suspect::Function(name) => {
            Some(Finding::decision(None, "was called by the test", Origin::Function(name)))
        }
        Suspect::Executor(word) => executor(word, case),
        Suspect::Restorer(server) => restorer(server, case),
        _ => None,
    }
}

/// Code may wait for a handler or for Raft, so their finders come first.
pub(crate) const WAITING_SUSPECT: Finder = Finder {
    name: "suspect::waiting",
    when: When::Always,
    rank: Rank::Outcome,
    find: waiting,
    ..ACTING_SUSPECT
};

fn waiting(case: &Case<'_>) -> Option<Finding> {
    let Suspicion { suspect, thread, .. } = suspicion(case)?;
    match *suspect {
        Suspect::AnswerTo(server) => last_answer(server, None, case),
        Suspect::AnswerBefore(server, time) => last_answer(server, Some(time), case),
        Suspect::Waiting(_) => {
            let Some(operation) = hanging(case) else {
                return Some(Finding::decision(None, "waits or loops here", Origin::Stack(thread.clone()?)));
            };
            // A clerk must go on asking for as long as the servers of a group refuse it.
            let last =
                operation.requests.last().filter(|last| !case.history.now.actor(last.server).has_raft)?;
            Some(Finding::decision(None, "made the last call", case.origin(Origin::Rpc, last.sent.number)))
        }
        _ => acting(case),
    }
}

/// The handler of a server's last call, or the call itself if it has failed. Answers after `until` do not count.
fn last_answer(server: usize, until: Option<Duration>, case: &Case<'_>) -> Option<Finding> {
    let mut calls = exchanges(case.events);
    calls.retain(|call| server_of(call.request.message.from) == Some(server));
    calls.retain(|call| until.is_none_or(|until| call.heard.unwrap_or(call.request.moment).at <= until));
    let ended = calls.iter().filter(|call| call.heard.is_some() || call.lost.is_some());
    let last = ended.max_by_key(|call| (call.request.moment.number, call.heard.is_some()))?;
    let name = case.history.now.actor(server).name;
    Some(match last.heard.and(last.reply) {
        Some(reply) => {
            let by = until.map(|until| format!(" up to {}", seconds(until))).unwrap_or_default();
            let did = format!("gave {name} its last answer{by}: {}", reply.text(None));
            Finding::decision(Some(last.server), &did, case.origin(Origin::Handler, last.moment().number))
        }
        None => {
            let origin = case.origin(Origin::Rpc, last.request.moment.number);
            Finding::decision(Some(server), "made this call, and got no answer", origin)
        }
    })
}

/// The code that ran between the commit of the last such request and its answer.
fn executor(word: &str, case: &Case<'_>) -> Option<Finding> {
    exchanges(case.events).iter().rev().find_map(|call| {
        let (arrived, answered) = (call.arrived?.number, call.reply?.moment.number);
        let is_replication = |append: &Rpc<'_>| {
            append.from == call.server
                && append.heard.is_some_and(|heard| (arrived..answered).contains(&heard.number))
        };
        let origin = Origin::Stage(Stage::Executes, answered.saturating_sub(WINDOW).max(arrived)..=answered);
        let is_it = call.request_text(None).to_lowercase().contains(word)
            && case.history.calls.iter().any(is_replication);
        is_it.then(|| {
            Finding::decision(Some(call.server), &format!("ran while a {word} waited for its answer"), origin)
        })
    })
}

/// The code that ran when the server got its last snapshot, from its disk or from its leader.
fn restorer(server: usize, case: &Case<'_>) -> Option<Finding> {
    let load = case.events.kept().rev().find(|event| match (&event.what, event.seen().arrival) {
        (EventKind::Start { life, .. }, _) => life.server == server,
        (_, Some(arrival)) => {
            arrival.to.server == server && matches!(arrival.request, Content::InstallSnapshot(_))
        }
        _ => false,
    })?;
    let origin = Origin::Stage(Stage::Restores, load.number + 1..=load.number + WINDOW);
    let has_snapshot = !matches!(load.what, EventKind::Start { snapshot_bytes: 0, .. });
    has_snapshot
        .then(|| Finding::decision(Some(server), "ran when this server got its last snapshot", origin))
}
