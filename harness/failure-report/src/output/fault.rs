//! The [`Fault`] of a failed run, from which the search for a counterexample starts.

use suite_protocol::counterexample::{Fault, Ingredients, Nature, Symptom, WrongStep};
use test_cluster::events::{Circumstances, EventKind, Events};
use test_cluster::oracles::rules;
use test_cluster::rule::{Rule, Violation};
use test_cluster::run::Failure;

use crate::facts::record::RunRecord;
use crate::findings::Kind;
use crate::locations::Locations;

/// The rules of [`Nature::OfThreads`].
const OF_THREADS: [&Rule; 5] = [
    &rules::CALLS_RETURN,
    &rules::NO_DEADLOCK,
    &rules::NO_WAIT_WITH_LOCK,
    &rules::KILL_ENDS,
    &rules::NO_SHARED_STATE,
];

/// Returns `None` for a run that was ended from outside.
pub(super) fn of(record: &RunRecord<'_>, violation: &Violation, locations: &Locations) -> Option<Fault> {
    let (events, failure) = (record.events()?, record.failure());
    // The record of a deadlock names no rule, but the run's failure does.
    let rule = violation.rule.or(failure.and_then(|failure| failure.violation.rule));
    let fault = Fault {
        headline: violation.headline().to_owned(),
        diagnosis: locations.diagnosis(),
        ..Fault::default()
    };
    if events.before().cast.is_some() {
        let is_unjudged = locations.is_unwritten || rule == Some(&rules::NO_SHARED_STATE);
        return Some(Fault {
            nature: if is_unjudged { Nature::Unjudged } else { Nature::Wrong },
            symptom: symptom(events, failure?, rule, violation),
            had: ingredients_of_service(events, rule),
            ..fault
        });
    }
    if failure.is_none() && locations.violation.is_none() {
        return None;
    }
    let first = locations.findings.first();
    let wrong_step = first.and_then(|first| {
        Some(WrongStep { check: first.step.as_ref()?.check.to_owned(), event: first.event })
    });
    let is_of_threads = rule.is_some_and(|rule| OF_THREADS.contains(&rule))
        || first.is_some_and(|first| matches!(first.kind, Kind::HeldLock | Kind::SharedThread));
    let nature = match failure {
        _ if wrong_step.is_some() => Nature::Wrong,
        Some(_) if locations.is_unwritten => Nature::Unjudged,
        Some(_) if is_of_threads => Nature::OfThreads,
        Some(failure) if failure.server.is_some() || events.has_violation() => Nature::Wrong,
        Some(_) => Nature::Stall,
        None => Nature::Unjudged,
    };
    let stalls = record.has_stalls;
    let promises = violation.rule == Some(&rules::PERSIST_BEFORE_ANSWER);
    Some(Fault {
        wrong_step,
        nature,
        had: Ingredients { stalls, promises, ..ingredients_of_raft(events) },
        ..fault
    })
}

fn symptom(
    events: &Events,
    failure: &Failure,
    rule: Option<&'static Rule>,
    violation: &Violation,
) -> Symptom {
    let of_waiting = [&rules::CLERKS_ANSWERED, &rules::SHARDS_SERVED, &rules::CHANGES_FINISH];
    match rule {
        _ if events.has_violation() || failure.server.is_some() => Symptom::Other(violation.key()),
        Some(rule) if of_waiting.contains(&rule) => Symptom::Hang,
        Some(rule) if rules::is_of_results(rule) => Symptom::WrongResult,
        _ => Symptom::Other(violation.key()),
    }
}

fn ingredients_of_service(events: &Events, rule: Option<&'static Rule>) -> Ingredients {
    let Circumstances { message_faults, leader_changes, restarts, snapshots } = events.circumstances();
    let mut had =
        Ingredients { message_faults, leader_changes, restarts, snapshots, ..Ingredients::default() };
    had.restarts |= events.kept().any(|event| matches!(event.what, EventKind::Crash { .. }));
    had.snapshots |= rule == Some(&rules::LOG_TRIMMED);
    had
}

fn ingredients_of_raft(events: &Events) -> Ingredients {
    let servers = events.cluster_state().servers;
    Ingredients {
        servers: servers.len(),
        commands: servers.iter().any(|server| server.log.last() > 0)
            || events.kept().any(|event| matches!(event.what, EventKind::Accept { .. })),
        restarts: servers.iter().any(|server| server.life.is_some_and(|life| life.incarnation > 0)),
        snapshots: servers.iter().any(|server| server.log.base().0 > 0),
        ..Ingredients::default()
    }
}
