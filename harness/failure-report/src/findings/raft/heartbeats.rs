//! The finder for a test that has waited for AppendEntries from a leader whose heartbeats are another RPC.

use test_cluster::events::{CustomHeartbeats, EventKind};
use test_cluster::oracles::rules;

use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Kind, Origin};

pub(crate) const CUSTOM_CALL: Finder = Finder {
    name: "heartbeats::custom_call",
    seeks: Seeks::Lead,
    layer: Layer::Raft,
    when: When::NoProgress,
    needs: Ingredients::Events,
    rank: Rank::WrongStep,
    find: custom_call,
};

fn custom_call(case: &Case<'_>) -> Option<Finding> {
    if case.events.before().cast.is_some() {
        return None; // The servers of a service have other RPCs for each other.
    }
    let mut heartbeats = CustomHeartbeats::default();
    let event = case.events.kept().find(|event| heartbeats.see(event) && event.at >= case.since())?;
    let EventKind::Message(message) = &event.what else { return None };
    let leader = event.seen().sent?.0.server;
    let text = format!(
        "server {leader} calls `{}` as regularly as a heartbeat, with no AppendEntries to that server in between",
        message.method
    );
    let finding =
        Finding::new(Kind::WrongStep, CUSTOM_CALL.name, Some(leader), text, Origin::Rpc(event.clone()));
    let rule = "rule heartbeats: the tests recognise only an AppendEntries as a heartbeat, as in the paper";
    Some(finding.with_note(rule).taught_by(&rules::HEARTBEATS))
}
