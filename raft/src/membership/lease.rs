//! The leader's lease (Ongaro's thesis, sections 4.2.3 and 6.2).
//!
//! A removed server gets no heartbeats, and would depose each leader with its growing term. So a server that
//! believes in a leader ignores candidates. In return, a leader that has lost its majority must step down,
//! or the followers that it still reaches would never vote again. Safety does not depend on these times.

use std::time::{Duration, Instant};

use crate::core::Core;
use crate::election::{ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MIN};
use crate::messages::RequestVoteArgs;
use crate::progress::Progress;

/// The time that a follower gets to save entries. It cannot answer later heartbeats before that either.
const SAVE_TIME: Duration = Duration::from_millis(1500);

impl Core {
    /// Makes this follower ignore candidates for the shortest election timeout.
    pub(crate) fn renew_lease(&mut self, now: Instant) {
        if let Some(membership) = &mut self.membership {
            membership.lease_end = now + ELECTION_TIMEOUT_MIN;
        }
    }

    /// Whether a vote request must be refused without a look at its term. An election that the leader has
    /// asked for is exempt.
    pub(crate) fn ignores_candidate(&self, args: &RequestVoteArgs, now: Instant) -> bool {
        let Some(membership) = &self.membership else { return false };
        let follows = now < membership.lease_end;
        (follows || self.is_leader()) && !args.transfer
    }

    /// Notes that `peer` has answered a request of this term. That may have committed the leader's removal.
    pub(crate) fn hear_from_follower(&mut self, peer: usize, now: Instant) {
        let Some(membership) = &mut self.membership else { return };
        membership.answered[peer] = now;
        self.step_down_if_due(now);
    }

    /// Begins the time in which a majority must answer.
    pub(crate) fn expect_answers_from(&mut self, now: Instant) {
        if let Some(membership) = &mut self.membership {
            membership.answered.fill(now);
        }
    }

    /// Whether a majority has answered within an election timeout, not counting the time for its disks.
    fn has_quorum(&self, now: Instant) -> bool {
        let Some(membership) = &self.membership else { return true };
        let patience = |peer| {
            let saving = self.follower(peer).is_some_and(Progress::may_be_saving).then_some(SAVE_TIME);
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
