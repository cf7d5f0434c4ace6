//! Leadership transfer (Ongaro's thesis, section 3.10): the leader brings another member up to date, and tells it to
//! start an election at once.

use std::time::Instant;

use labnode::membership::Refused;

use super::state::Transfer;
use crate::core::{Core, Role};
use crate::election::ELECTION_TIMEOUT_MAX;
use crate::messages::{RequestVoteArgs, TimeoutNowArgs};
use crate::progress::HEARTBEAT_INTERVAL;

impl Core {
    fn transfer(&self) -> Option<Transfer> {
        self.membership.as_ref()?.transfer.filter(|transfer| transfer.term == self.current_term)
    }

    fn set_transfer(&mut self, transfer: Option<Transfer>) {
        if let Some(membership) = &mut self.membership {
            membership.transfer = transfer;
        }
    }

    /// Whether a transfer is in progress. The leader takes no commands meanwhile, so that the target can catch up.
    pub(crate) fn is_transferring(&self) -> bool {
        self.transfer().is_some()
    }

    pub(crate) fn begin_transfer(&mut self, target: usize, now: Instant) -> Result<(), Refused> {
        if !self.is_leader() {
            return Err(Refused::NotLeader);
        }
        if target == self.me || !self.is_member(target) || self.membership.is_none() {
            return Err(Refused::Invalid);
        }
        if self.is_transferring() || !self.configuration_is_committed() {
            return Err(Refused::InProgress);
        }
        let (term, deadline) = (self.current_term, now + ELECTION_TIMEOUT_MAX);
        self.set_transfer(Some(Transfer { term, target, send_at: now, deadline }));
        Ok(())
    }

    /// Gives up a transfer that has taken an election timeout, so that the leader takes commands again.
    pub(super) fn abort_late_transfer(&mut self, now: Instant) {
        if self.transfer().is_some_and(|transfer| now >= transfer.deadline) {
            self.set_transfer(None);
        }
    }

    /// Whether TimeoutNow is due. The target must have the whole log, or it would lose the election.
    pub(crate) fn timeout_now_is_due(&self, now: Instant) -> bool {
        let (Some(transfer), Role::Leader { progress, .. }) = (self.transfer(), &self.role) else {
            return false;
        };
        progress[transfer.target].match_index == self.log.last_index() && now >= transfer.send_at
    }

    /// The target and its message, if that is due. It is repeated like a heartbeat, because it may be lost.
    pub(super) fn timeout_now(&mut self, now: Instant) -> Option<(usize, TimeoutNowArgs)> {
        let transfer = self.transfer().filter(|_| self.timeout_now_is_due(now))?;
        self.set_transfer(Some(Transfer { send_at: now + HEARTBEAT_INTERVAL, ..transfer }));
        Some((transfer.target, TimeoutNowArgs { term: transfer.term }))
    }

    /// Starts an election at the leader's request, and returns the vote request. A message of an earlier term is late
    /// or a copy, and must not depose the present leader.
    pub(crate) fn handle_timeout_now(
        &mut self,
        args: &TimeoutNowArgs,
        now: Instant,
    ) -> Option<RequestVoteArgs> {
        if args.term != self.current_term || self.membership.is_none() {
            return None;
        }
        Some(RequestVoteArgs { transfer: true, ..self.become_candidate(now)? })
    }
}
