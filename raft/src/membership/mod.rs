//! Lab 2E: changes of the members, one server at a time (Ongaro's thesis, chapter 4).
//!
//! Any majority of a configuration overlaps any majority of one that differs by a single server. So servers may switch
//! to a new configuration at different times, and there is still at most one leader in a term.
//!
//! The rules of figure 2 stay as they are, but count only members. For a server from `Raft::new`, all peers are
//! members, and no other rule here applies.

mod backoff;
pub(crate) mod configurations;
mod lease;
pub(crate) mod state;
mod transfer;

use std::time::Instant;

use labnode::membership::{self, MemberChange, Members, Refused};

use crate::core::Core;
use crate::messages::TimeoutNowArgs;
use state::Membership;

impl Core {
    /// Lets the members change, beginning with `initial_members`.
    pub(crate) fn with_members(mut self, initial_members: Members, now: Instant) -> Core {
        self.log.track_configurations();
        let membership = Membership { lease_end: now, answered: vec![now; self.peer_count], transfer: None };
        let mut core = Core { initial_members, membership: Some(membership), ..self };
        // After a restart there may be a leader, whose heartbeat could come later than a removed server's request.
        if core.current_term > 0 {
            core.renew_lease(now);
        }
        let (members, peers) = (core.members(), core.peer_count);
        assert!(
            members.iter().all(|&member| member < peers),
            "the log has the members {members:?}, of {peers} peers"
        );
        core
    }

    /// A server always uses the latest configuration in its log, committed or not (section 4.1). If it waited
    /// for the commit, a leader could not know when the others have switched.
    pub(crate) fn members(&self) -> &Members {
        self.members_at(self.log.last_index())
    }

    fn members_at(&self, index: u64) -> &Members {
        self.membership.as_ref().and(self.log.configurations.at(index)).unwrap_or(&self.initial_members)
    }

    pub(crate) fn is_member(&self, peer: usize) -> bool {
        self.members().contains(&peer)
    }

    fn configuration_is_committed(&self) -> bool {
        self.log.configurations.latest_index() <= self.commit_index
    }

    /// Appends the configuration after `change`, and returns its index.
    pub(crate) fn change_members(&mut self, change: MemberChange, now: Instant) -> Result<u64, Refused> {
        if !self.is_leader() {
            return Err(Refused::NotLeader);
        }
        if self.membership.is_none() {
            return Err(Refused::Invalid);
        }
        // The correction of 2015. An earlier leader may have left a configuration on other servers, which differs from
        // the new one by two servers. Once an entry of this term is committed, those servers cannot win an election.
        if self.log.term_at(self.commit_index) != Some(self.current_term) {
            return Err(Refused::NotReady);
        }
        if !self.configuration_is_committed() || self.is_transferring() {
            return Err(Refused::InProgress);
        }
        let members = change.applied_to(self.members(), self.peer_count)?;
        // All members get a full timeout to reply, because the majority is now another.
        self.expect_answers_from(now);
        let index = self.append_command(membership::encode(&members)).ok_or(Refused::NotLeader)?;
        // The replies so far may be enough for the new majority, and no other reply may ever come.
        self.confirm_reads();
        Ok(index)
    }

    /// Whether this server may start an election. A server that was removed may, until it knows that its removal is
    /// committed: its log may be the only one that can win (section 4.2.2). Its own vote does not count then.
    pub(crate) fn may_stand(&self) -> bool {
        let before = self.log.configurations.latest_index().saturating_sub(1);
        let was_member = self.members_at(before).contains(&self.me);
        self.is_member(self.me) || was_member && !self.configuration_is_committed()
    }

    /// Checks a leader's deadlines. Returns the target of a transfer and its TimeoutNow, if that is due.
    pub(crate) fn supervise(&mut self, now: Instant) -> Option<(usize, TimeoutNowArgs)> {
        self.abort_late_transfer(now);
        self.step_down_if_due(now);
        self.timeout_now(now)
    }
}

#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use labnode::membership::MemberChange::{Add, Remove};

    use super::*;
    use crate::core::tests::core;

    #[test]
    fn fixed_members_cannot_change_and_no_command_is_a_configuration() {
        let now = Instant::now();
        let mut core = core(0, 1, 0, &[]);
        core.become_candidate(now).unwrap();
        core.append_command(membership::encode(&Members::from([4, 5])));
        assert_eq!((core.members(), core.commit_index), (&Members::from([0]), 1));
        assert_eq!(core.log.configurations.at(1), None);
        assert_eq!(core.change_members(Remove(0), now), Err(Refused::Invalid));
    }

    #[test]
    fn a_snapshot_has_the_configuration_of_its_own_index() {
        let now = Instant::now();
        let mut core = core(0, 3, 0, &[]).with_members(Members::from([0]), now);
        core.become_candidate(now).unwrap();
        core.append_command(b"x".to_vec());
        assert_eq!(core.change_members(Add(1), now), Ok(2));
        core.take_snapshot(1);
        assert_eq!((core.log.snapshot_members(), core.members()), (None, &Members::from([0, 1])));
        core.log.truncate_from(2);
        assert_eq!(core.members(), &Members::from([0]));
    }
}
