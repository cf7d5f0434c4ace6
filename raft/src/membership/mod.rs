//! Lab 2E: changes of the members, one server at a time (Ongaro's thesis, chapter 4).
//!
//! Any majority of a configuration overlaps any majority of one that differs by a single server. So servers may switch
//! to a new configuration at different times, and there is still at most one leader in a term.
//!
//! The rules of figure 2 stay as they are, but count only members. For a server from `Raft::new`, all peers are members,
//! and no other rule here applies.

mod configurations;
mod transfer;

use std::time::Instant;

use labnode::membership::{self, MemberChange, Members, Refused};

use crate::core::Core;
use crate::election::{ELECTION_TIMEOUT_MAX, ELECTION_TIMEOUT_MIN};
use crate::log::Log;
use crate::messages::RequestVoteArgs;
pub(crate) use configurations::Configurations;
use transfer::Transfer;

/// The additional state of a server whose cluster can change. None of it is persistent.
#[derive(Debug)]
pub(crate) struct Membership {
    /// The members until the log has a configuration.
    initial: Members,
    /// When this server last received a message from the leader of its term.
    heard_leader: Option<Instant>,
    /// `answered[i]`: when peer `i` last answered this server in its current term, or became a member.
    answered: Vec<Instant>,
    transfer: Option<Transfer>,
}

/// The members, or `None` if they are fixed. A server always uses the latest configuration in its log, committed or not
/// (section 4.1). If it waited for the commit, a leader could not know when the others have switched.
pub(crate) fn configuration<'a>(membership: &'a Option<Membership>, log: &'a Log) -> Option<&'a Members> {
    let initial = &membership.as_ref()?.initial;
    Some(log.configurations.at(log.last_index()).unwrap_or(initial))
}

impl Core {
    /// Lets the members change, beginning with `initial`. With `None` they stay fixed.
    pub(crate) fn with_members(self, initial: Option<Members>, now: Instant) -> Core {
        let answered = vec![now; self.peer_count];
        let membership =
            initial.map(|initial| Membership { initial, heard_leader: None, answered, transfer: None });
        Core { membership, ..self }
    }

    fn configuration(&self) -> Option<&Members> {
        configuration(&self.membership, &self.log)
    }

    pub(crate) fn is_member(&self, peer: usize) -> bool {
        self.configuration().is_none_or(|members| members.contains(&peer))
    }

    pub(crate) fn member_count(&self) -> usize {
        self.configuration().map_or(self.peer_count, Members::len)
    }

    pub(crate) fn members(&self) -> Members {
        (0..self.peer_count).filter(|&peer| self.is_member(peer)).collect()
    }

    /// Sets the index of each server that is not a member to 0, so that it adds to no majority.
    pub(crate) fn count_only_members(&self, match_indexes: &mut [u64]) {
        (0..self.peer_count).filter(|&peer| !self.is_member(peer)).for_each(|peer| match_indexes[peer] = 0);
    }

    fn configuration_is_committed(&self) -> bool {
        self.log.configurations.latest_index() <= self.commit_index
    }

    /// Appends the configuration after `change`, and returns its index.
    pub(crate) fn change_members(&mut self, change: MemberChange, now: Instant) -> Result<u64, Refused> {
        if !self.is_leader() {
            return Err(Refused::NotLeader);
        }
        let members = self.configuration().ok_or(Refused::Invalid)?;
        // The correction of 2015. An earlier leader may have left a configuration on other servers, which differs from
        // the new one by two servers. Once an entry of this term is committed, those servers cannot win an election.
        if self.log.term_at(self.commit_index) != Some(self.current_term) {
            return Err(Refused::NotReady);
        }
        if !self.configuration_is_committed() || self.is_handing_over() {
            return Err(Refused::InProgress);
        }
        let members = change.applied_to(members, self.peer_count)?;
        // All members get a full timeout to answer, because the majority is now another.
        self.expect_answers_from(now);
        self.append_command(membership::encode(&members)).ok_or(Refused::NotLeader)
    }

    /// Whether this server may start an election. A server that was removed may, until it knows that its removal is
    /// committed: its log may be the only one that can win (section 4.2.2). Its own vote does not count then.
    pub(crate) fn may_stand(&self) -> bool {
        let Some(Membership { initial, .. }) = &self.membership else { return true };
        let before = self.log.configurations.latest_index().saturating_sub(1);
        let was_member = self.log.configurations.at(before).unwrap_or(initial).contains(&self.me);
        self.is_member(self.me) || was_member && !self.configuration_is_committed()
    }

    /// Notes an AppendEntries or InstallSnapshot with this term.
    pub(crate) fn note_leader(&mut self, term: u64, now: Instant) {
        if let Some(membership) = self.membership.as_mut().filter(|_| term >= self.current_term) {
            membership.heard_leader = Some(now);
        }
    }

    /// Whether a vote request must be refused without a look at its term. A removed server gets no heartbeats, and would
    /// depose each leader with its growing term. So a server that believes in a leader ignores candidates (section 4.2.3),
    /// unless the leader has asked for the election.
    pub(crate) fn ignores_candidate(&self, args: &RequestVoteArgs, now: Instant) -> bool {
        let Some(membership) = &self.membership else { return false };
        let follows = membership.heard_leader.is_some_and(|heard| now < heard + ELECTION_TIMEOUT_MIN);
        (follows || self.is_leader()) && !args.transfer
    }

    /// Notes that `peer` has answered a request of this term.
    pub(crate) fn note_answer(&mut self, peer: usize, asked_in: u64, now: Instant) {
        if let Some(membership) = self.membership.as_mut().filter(|_| asked_in == self.current_term) {
            membership.answered[peer] = now;
        }
    }

    /// Begins the time in which a majority must answer.
    pub(crate) fn expect_answers_from(&mut self, now: Instant) {
        if let Some(membership) = &mut self.membership {
            membership.answered.fill(now);
        }
    }

    /// Whether a majority has answered within an election timeout.
    fn has_quorum(&self, now: Instant) -> bool {
        let Some(membership) = &self.membership else { return true };
        let answers = |peer: usize| peer == self.me || now < membership.answered[peer] + ELECTION_TIMEOUT_MAX;
        self.members().into_iter().filter(|&peer| answers(peer)).count() >= self.majority()
    }

    /// Ends the leadership in two cases. A leader that has removed itself leads until that is committed (section
    /// 4.2.2). And a leader without a majority must go (section 6.2): the followers that it still reaches would ignore
    /// all candidates.
    pub(crate) fn step_down_if_due(&mut self, now: Instant) {
        let is_removed = !self.is_member(self.me) && self.configuration_is_committed();
        if self.is_leader() && (is_removed || !self.has_quorum(now)) {
            self.become_follower(now);
        }
    }
}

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
        assert_eq!((core.members(), core.commit_index), (Members::from([0]), 1));
        assert_eq!(core.change_members(Remove(0), now), Err(Refused::Invalid));
    }

    #[test]
    fn a_snapshot_has_the_configuration_of_its_own_index() {
        let now = Instant::now();
        let mut core = core(0, 3, 0, &[]).with_members(Some(Members::from([0])), now);
        core.become_candidate(now).unwrap();
        core.append_command(b"x".to_vec());
        assert_eq!(core.change_members(Add(1), now), Ok(2));
        core.take_snapshot(1);
        assert_eq!((core.log.snapshot_members(), core.members()), (None, Members::from([0, 1])));
        core.log.truncate_from(2);
        assert_eq!(core.members(), Members::from([0]));
    }
}
