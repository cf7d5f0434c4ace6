//! The leader's lease (Ongaro's thesis, sections 4.2.3 and 6.2).
//!
//! A removed server gets no heartbeats, and would depose each leader with its growing term. So a server that
//! believes in a leader ignores candidates. In return, a leader that has lost its majority must step down,
//! or the followers that it still reaches would never vote again. Safety does not depend on these times.

use std::time::{Duration, Instant};

use crate::core::Core;
use crate::election::{ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MIN};
use crate::messages::RequestVoteArgs;

/// The time that a reachable follower gets for its disk. It replies to no heartbeat while it saves entries or a
/// snapshot, and the leader cannot know when it takes a snapshot.
const SAVE_TIME: Duration = Duration::from_millis(1500);

impl Core {
    /// Makes this follower ignore candidates for the shortest election timeout.
    pub(crate) fn renew_lease(&mut self, now: Instant) {
        if let Some(membership) = &mut self.membership {
            membership.lease_end = now + ELECTION_TIMEOUT_MIN;
        }
    }

    /// Whether a vote request must be rejected without a look at its term. An election that the leader has
    /// asked for is exempt.
    pub(crate) fn ignores_candidate(&self, args: &RequestVoteArgs, now: Instant) -> bool {
        let Some(membership) = &self.membership else { return false };
        let follows = now < membership.lease_end;
        (follows || self.is_leader()) && !args.transfer
    }

    /// Notes that `peer` has replied to a request of this term. That may have committed the leader's removal.
    pub(crate) fn hear_from_follower(&mut self, peer: usize, now: Instant) {
        let Some(membership) = &mut self.membership else { return };
        membership.answered[peer] = now;
        self.step_down_if_due(now);
    }

    /// Begins the time in which a majority must reply.
    pub(crate) fn expect_answers_from(&mut self, now: Instant) {
        if let Some(membership) = &mut self.membership {
            membership.answered.fill(now);
        }
    }

    /// Whether a majority has replied within an election timeout, not counting the time for its disks.
    fn has_quorum(&self, now: Instant) -> bool {
        let Some(membership) = &self.membership else { return true };
        let patience = |peer| {
            let saving = self.follower(peer).filter(|follower| follower.is_reachable).map(|_| SAVE_TIME);
            ELECTION_TIMEOUT_MAX + saving.max(self.vote_delay()).unwrap_or_default()
        };
        self.quorum().agrees(|peer| peer == self.me || now < membership.answered[peer] + patience(peer))
    }

    /// Ends the leadership if the majority is lost, or if the leader's own removal is committed (section 4.2.2).
    pub(super) fn step_down_if_due(&mut self, now: Instant) {
        let is_removed = !self.is_member(self.me) && self.configuration_is_committed();
        if self.is_leader() && (is_removed || !self.has_quorum(now)) {
            self.become_follower(now);
        }
    }
}

#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::tests::core;
    use crate::messages::AppendEntriesReply;

    /// The leader of two servers. It has lost one RPC, and the follower may have replied to a later one.
    fn leader_after_loss(is_answered: bool, now: Instant) -> Core {
        let mut core = core(0, 2, 0, &[]).with_members([0, 1].into(), now);
        core.become_candidate(now).unwrap();
        core.become_leader(now);
        let (_, sent) = core.append_entries_for(1, now).unwrap();
        core.handle_append_entries_lost(1, sent);
        if is_answered {
            let (_, sent) = core.append_entries_for(1, now).unwrap();
            let reply = AppendEntriesReply { term: 1, success: true, conflict: None };
            core.handle_append_entries_reply(1, sent, &reply, now);
        }
        core
    }

    #[test]
    fn a_follower_gets_time_for_its_disk_unless_its_calls_are_lost() {
        let now = Instant::now();
        for (is_answered, limit) in [(false, ELECTION_TIMEOUT_MAX), (true, ELECTION_TIMEOUT_MAX + SAVE_TIME)]
        {
            let core = leader_after_loss(is_answered, now);
            assert!(core.has_quorum(now + limit - Duration::from_millis(1)));
            assert!(!core.has_quorum(now + limit));
        }
    }

    #[test]
    fn a_restarted_server_waits_for_its_leader_before_it_takes_a_candidates_term() {
        let now = Instant::now();
        let request = core(2, 3, 8, &[]).become_candidate(now).unwrap();
        let mut restarted = core(0, 3, 1, &[1]).with_members([0, 1].into(), now);
        assert_eq!(restarted.handle_request_vote(&request, now).term, 1);
        assert_eq!(restarted.handle_request_vote(&request, now + ELECTION_TIMEOUT_MIN).term, 9);
    }
}
