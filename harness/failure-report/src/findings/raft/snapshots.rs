//! Finders for snapshots that are sent, installed or applied wrongly.

use test_cluster::events::{Content, Event, EventKind};
use test_cluster::oracles::rules;
use test_cluster::text::seconds;

use crate::facts::action::Action;
use crate::facts::history::{gets_snapshot, snapshot_for};
use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Origin};

pub(crate) const SNAPSHOT_NOT_APPLIED: Finder = Finder {
    name: "snapshots::snapshot_not_applied",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Rule(&rules::APPLIED_IN_ORDER),
    needs: Ingredients::Events,
    rank: Rank::WrongStep,
    find: snapshot_not_applied,
};

/// A server has applied a wrong index after it got a snapshot.
fn snapshot_not_applied(case: &Case<'_>) -> Option<Finding> {
    let index = case.violation.index;
    let pending = |&server: &usize| Some((server, case.history.pending_snapshot(server, index)?));
    let (server, (upto, at)) = case.violation.servers.iter().find_map(pending)?;
    let is_passed = |event: &&Event| match event.what {
        EventKind::ApplySnapshot { life, index, .. } => (life.server, index) == (server, upto),
        _ => false,
    };
    let did = match case.history.events.iter().filter(|event| event.at >= at).any(is_passed) {
        true => "has passed it to its service",
        false => "has not passed it to its service",
    };
    Some(Finding::cause(format!(
        "server {server} got a snapshot up to index {upto} at {}, and {did}",
        seconds(at)
    )))
}

pub(crate) const LOST_BY_SNAPSHOT: Finder = Finder {
    name: "snapshots::lost_by_snapshot",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Rule(&rules::ACKNOWLEDGED),
    needs: Ingredients::Events,
    rank: Rank::WrongStep,
    find: lost_by_snapshot,
};

/// A server that lacks an entry that it had acknowledged, and has received an older snapshot since.
fn lost_by_snapshot(case: &Case<'_>) -> Option<Finding> {
    let (server, index) = (*case.violation.servers.first()?, case.violation.index?);
    let acknowledged = case.violation.evidence.iter().copied().min().unwrap_or(0);
    let since = || case.history.events.iter().filter(|event| event.number > acknowledged);
    // A snapshot that arrived earlier may have waited for a lock, so its reply counts too.
    let handled = |event: &Event| match event.seen().answer.map(|it| (it.from.server, it.request)) {
        Some((from, Content::InstallSnapshot(sent))) if from == server => Some(sent.last_included_index),
        _ => snapshot_for(server, event),
    };
    let older = since().rev().find_map(|event| Some((handled(event).filter(|upto| *upto < index)?, *event)));
    let restart = case.history.starts(server).rfind(|start| start.number > acknowledged);
    let (upto, event) = older?;
    let found = Finding::cause(format!(
        "at {} it {} a snapshot that ends before this entry, at index {upto}{}",
        seconds(event.at),
        if event.seen().answer.is_some() { "replied to" } else { "received" },
        if restart.is_some() { ", and it has also restarted" } else { "" }
    ));
    let found = found.with_note("rule of figure 13: the entries after a snapshot that matches the log stay");
    Some(found.shown_in(server, Action::behind(event, case.history).map_or(Origin::Unknown, Origin::from)))
}

pub(crate) const SNAPSHOT_MISLABELLED: Finder = Finder {
    name: "snapshots::snapshot_mislabelled",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Rule(&rules::SNAPSHOT_BOUNDARY),
    needs: Ingredients::Events,
    rank: Rank::WrongStep,
    find: snapshot_mislabelled,
};

/// A snapshot whose data ends at another index than its message says. The finding says who has had that data.
fn snapshot_mislabelled(case: &Case<'_>) -> Option<Finding> {
    let (server, data) = (*case.violation.servers.first()?, case.violation.index?);
    let events = &case.history.events;
    let named = events.iter().rev().find_map(|event| match event.what {
        EventKind::ApplySnapshot { life, index, .. } if life.server == server => Some(index),
        _ => None,
    });
    let named = named.filter(|named| *named != data)?;
    let (leader, sent) = case.history.calls.iter().rev().find_map(|call| match call.request {
        Content::InstallSnapshot(sent) if sent.last_included_index == named => {
            (call.to == server && call.arrived.is_some()).then_some((call.from, call.sent.number))
        }
        _ => None,
    })?;
    let has_had = |server| events.iter().any(|event| gets_snapshot(server, data, event));
    let fact = match (has_had(server), has_had(leader)) {
        (true, _) => format!("it has also made or received a snapshot up to index {data}"),
        (false, true) => {
            format!(
                "server {leader} sent it a snapshot with index {named}, and has made or received one up to index {data}"
            )
        }
        (false, false) => return None,
    };
    let found = Finding::cause(fact);
    Some(if has_had(server) { found } else { found.shown_in(leader, case.origin(Origin::Sender, sent)) })
}
