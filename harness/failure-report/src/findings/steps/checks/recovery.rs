//! [`Recovery`]: tells a step that may have stopped a run's progress from one that the run got over.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use test_cluster::events::Content;
use test_cluster::oracles::rules;

use super::Harm;
use crate::findings::steps::step::{Step, Trace};
use test_cluster::events::ServerMessage;

/// A leader is steady if followers have replied to it for this long at the failure: several election timeouts.
const STEADY_TERM: Duration = Duration::from_secs(2);
/// A majority must also have replied to it within this time before the failure.
const RECENTLY: Duration = Duration::from_secs(1);

/// How well a step that may be harmless explains the failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::findings::steps) enum Relevance {
    /// The whole cluster has got over it.
    Refuted,
    /// Its own server has got over it.
    Unlikely,
    Possible,
}

/// How far the cluster had got when the run failed.
pub(in crate::findings::steps) struct Recovery {
    /// Whether the failure may be a lack of progress. Later progress says nothing about any other broken rule.
    lacks_progress: bool,
    has_steady_leader: bool,
    /// For each server, the highest commit index that it has reached.
    commits: Vec<u64>,
}

impl Recovery {
    pub(in crate::findings::steps) fn of(trace: &Trace<'_>) -> Recovery {
        let no_progress = trace
            .failure
            .filter(|failure| failure.violation.rule.is_none_or(|rule| rule == &rules::NO_AGREEMENT));
        let highest_commit = |server| {
            let own_steps = trace.steps.iter().filter(|step| step.life.server == server);
            own_steps.map(|step| step.to.values.commit_index).max().unwrap_or(0)
        };
        Recovery {
            lacks_progress: no_progress.is_some(),
            has_steady_leader: no_progress.is_some_and(|failure| has_steady_leader(trace, failure.at)),
            commits: (0..trace.servers).map(highest_commit).collect(),
        }
    }

    pub(in crate::findings::steps) fn relevance(&self, harm: Harm, step: &Step<'_>) -> Relevance {
        if !self.lacks_progress || harm == Harm::Lasting {
            return Relevance::Possible;
        }
        if harm == Harm::DelaysElections && self.has_steady_leader {
            return Relevance::Refuted;
        }
        // To commit an entry that the server did not have yet, elections and replication must both have worked.
        let is_progress = |commit: &u64| *commit > step.after.end().0.max(step.known.highest_commit);
        if self.commits.iter().all(is_progress) {
            Relevance::Refuted
        } else if self.commits.get(step.me).is_some_and(is_progress) {
            Relevance::Unlikely
        } else {
            Relevance::Possible
        }
    }
}

fn has_steady_leader(trace: &Trace<'_>, end: Duration) -> bool {
    // For each term, the time of its leader's first reply from a follower, and the followers that replied recently.
    let mut terms = BTreeMap::new();
    for reply in trace.steps.iter().flat_map(|step| &step.events).filter_map(ServerMessage::of) {
        let is_to_leader =
            matches!(reply.request, Some(Content::AppendEntries(_) | Content::InstallSnapshot(_)));
        if reply.is_sent() || !is_to_leader || reply.content.term() > Some(reply.asked_in()) {
            continue;
        }
        let (_, followers) = terms.entry(reply.asked_in()).or_insert((reply.event.at, BTreeSet::new()));
        if reply.event.at + RECENTLY >= end {
            followers.insert(reply.peer());
        }
    }
    terms.last_key_value().is_some_and(|(_, (since, followers))| {
        *since + STEADY_TERM <= end && trace.is_majority(followers.len() + 1)
    })
}
