//! Decides whether a busy machine can explain a failure in real time. Only such a run may be repeated.
//!
//! A busy machine delays threads. So a correct solution may exceed a limit, or elect a leader that the test does not
//! expect. But no delay makes it break a rule that an oracle watches, give a client a wrong answer, or panic.
//!
//! The rule's kind alone does not decide this: a test that waits in vain may name the rule of safety that it suspects.

use std::cell::Cell;

use super::Run;
use crate::events::cluster_state::{ClusterState, Role};
use crate::oracles::rules;
use crate::rule::{Rule, Violation};

/// A test's own checks of these rules assume that it knows the leader. The oracles assume no such thing.
const ASSUME_A_LEADER: [&Rule; 5] = [
    &rules::START_AND_STATE,
    &rules::STEP_DOWN,
    &rules::ELECTION_MAJORITY,
    &rules::COMMIT,
    &rules::LATEST_CONFIGURATION,
];

thread_local! {
    /// Whether the last limit that this thread has looked at was exceeded.
    pub(super) static IS_OVER_LIMIT: Cell<bool> = const { Cell::new(false) };
}

impl Run {
    pub(super) fn note_client(&self) {
        if !self.shared.is_simulated {
            self.progress(|progress| progress.has_clients = true);
        }
    }

    /// Notes that the test takes `server` for the leader of `term` from now on. As long as that is true, no election
    /// explains a failed check in real time.
    pub fn assume_leader(&self, server: usize, term: u64) {
        if !self.shared.is_simulated {
            self.progress(|progress| progress.assumed_leader = Some((server, term)));
        }
    }

    /// Notes whether delays can explain a failed check. Call it on the check's thread, before the failure is recorded.
    pub(super) fn note_failed_check(&self, check: &Violation) {
        if self.shared.is_simulated {
            return;
        }
        let assumes_a_leader = match check.rule {
            Some(rule) => ASSUME_A_LEADER.contains(&rule),
            // Clients find the leader by themselves, so no election excuses their answers.
            None => !self.progress(|progress| progress.has_clients),
        };
        if IS_OVER_LIMIT.get() || assumes_a_leader && self.may_have_missed_election() {
            self.progress(|progress| progress.doubtful_checks.extend(check.place.clone()));
        }
    }

    fn may_have_missed_election(&self) -> bool {
        let cluster = self.events(|events| events.cluster_state());
        match self.progress(|progress| progress.assumed_leader) {
            Some((server, term)) => !is_unchallenged(&cluster, server, term),
            None => cluster.servers.iter().any(|server| server.is.term > 1),
        }
    }

    /// Whether the run has failed in real time, in a way that a busy machine can explain. Call it after the run.
    pub fn may_blame_machine(&self) -> bool {
        if self.shared.is_simulated {
            return false;
        }
        let Some(progress) = self.lock_after_end(&self.shared.progress) else { return false };
        let Some(failure) = &progress.failure else { return false };
        let Violation { rule, place, core, .. } = &failure.violation;
        // The clients' history is checked after any failure, and may add a wrong answer to it.
        if !core.is_empty() {
            return false;
        }
        rule.is_some_and(|rule| !rules::is_of_safety(rule))
            || place.as_ref().is_some_and(|place| progress.doubtful_checks.contains(place))
            || failure.at >= self.shared.limits.test
    }
}

/// Whether `leader` still leads `term`, and no later term matters to it. A candidate that is cut off does not matter.
fn is_unchallenged(cluster: &ClusterState, leader: usize, term: u64) -> bool {
    let reaches_leader =
        |server| cluster.groups.iter().any(|side| side.contains(&server) && side.contains(&leader));
    let has_rival = cluster.servers.iter().enumerate().any(|(server, peer)| {
        let knows_a_leader = peer.is.role == Role::Leader || peer.is.leader.is_some();
        peer.is.term > term && (knows_a_leader || reaches_leader(server))
    });
    let leads =
        cluster.servers.get(leader).is_some_and(|peer| (peer.is.role, peer.is.term) == (Role::Leader, term));
    leads && !has_rival
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Servers with these roles and terms. The last one is cut off.
    fn cluster(servers: [(Role, u64); 3]) -> ClusterState {
        let mut cluster = ClusterState { groups: vec![vec![0, 1]], ..ClusterState::default() };
        cluster.servers.resize_with(servers.len(), Default::default);
        for (peer, (role, term)) in cluster.servers.iter_mut().zip(servers) {
            (peer.is.role, peer.is.term) = (role, term);
        }
        cluster
    }

    #[test]
    fn only_an_election_that_concerns_the_leader_explains_a_failure() {
        use Role::{Candidate, Follower, Leader};
        assert!(is_unchallenged(&cluster([(Leader, 3), (Follower, 3), (Candidate, 9)]), 0, 3));
        for servers in [
            [(Leader, 3), (Candidate, 4), (Follower, 3)],
            [(Leader, 3), (Follower, 3), (Leader, 4)],
            [(Follower, 3), (Follower, 3), (Follower, 3)],
            [(Leader, 5), (Follower, 3), (Follower, 3)],
        ] {
            assert!(!is_unchallenged(&cluster(servers), 0, 3), "{servers:?}");
        }
    }
}
