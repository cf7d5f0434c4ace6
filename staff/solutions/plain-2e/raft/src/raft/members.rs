//! Lab 2E: who is a member, how that changes, and how a leader hands over (thesis, chapter 4 and section 3.10).

use std::time::Instant;

use crossbeam_channel::Sender;
use labnode::membership::{self, MemberChange, Members, Refused};

use super::{LONGEST_TIMEOUT, Raft, RaftState, Role, SHORTEST_TIMEOUT};
use crate::messages::{RaftClient, TimeoutNowArgs};
use crate::{ApplyMsg, Persister, Start};

/// A leader's attempt to hand over.
pub(super) struct Transfer {
    target: usize,
    /// When the leader gives up.
    deadline: Instant,
}

impl RaftState {
    /// The server to which this leader is handing over right now.
    pub(super) fn successor(&self) -> Option<usize> {
        self.transfer
            .as_ref()
            .filter(|transfer| Instant::now() < transfer.deadline)
            .map(|transfer| transfer.target)
    }

    /// Are the members among these servers a majority?
    pub(super) fn is_majority(&self, counts: impl Fn(usize) -> bool) -> bool {
        self.log.members().iter().filter(|&&i| counts(i)).count() >= self.majority()
    }

    pub(super) fn majority(&self) -> usize {
        self.log.members().len() / 2 + 1
    }

    /// All members but `me`.
    pub(super) fn others(&self, me: usize) -> Vec<usize> {
        self.log.members().iter().copied().filter(|&i| i != me).collect()
    }

    /// Is the latest configuration committed, as far as this server knows?
    fn members_committed(&self) -> bool {
        self.log.members_index() <= self.commit_index
    }

    /// May `me` stand for election? A member may. So may a server that the latest configuration has removed, until it
    /// knows that this is committed: it may be the only one that has the entry.
    pub(super) fn may_stand(&self, me: usize) -> bool {
        self.log.members().contains(&me)
            || (!self.members_committed() && self.log.members_at(self.log.members_index() - 1).contains(&me))
    }

    /// A leader steps down when its own removal is committed.
    pub(super) fn resign_if_removed(&mut self, me: usize) {
        if self.members_committed() && !self.log.members().contains(&me) {
            log::debug!("steps down: it is removed");
            self.become_follower();
        }
    }
}

impl Raft {
    /// Like `new`, for a cluster whose first configuration is `initial`. `peers` are all that may ever be members.
    pub fn with_members(
        peers: Vec<RaftClient>,
        me: usize,
        initial: Members,
        persister: Persister,
        apply_ch: Sender<ApplyMsg>,
    ) -> Raft {
        Raft::launch(peers, me, initial, true, persister, apply_ch)
    }

    /// The latest configuration in this server's log, committed or not.
    pub fn members(&self) -> Members {
        self.shared.state.lock().log.members().clone()
    }

    /// Asks for one server to be added or removed, without waiting for it.
    pub fn change(&self, change: MemberChange) -> Result<Start, Refused> {
        let start = {
            let mut state = self.shared.state.lock();
            if self.is_dead() || state.role != Role::Leader {
                return Err(Refused::NotLeader);
            }
            // The bug of 2015: until then, the change of an earlier leader may still win.
            if state.log.term_at(state.commit_index) != Some(state.current_term) {
                return Err(Refused::NotReady);
            }
            if !state.members_committed() || state.successor().is_some() {
                return Err(Refused::InProgress);
            }
            let members = change.applied_to(state.log.members(), self.shared.peers.len())?;
            if let MemberChange::Add(server) = change {
                // It has not been asked yet, so its silence begins now.
                state.followers[server].answered = Some(Instant::now());
            }
            self.append(&mut state, membership::encode(&members))
        };
        self.replicate();
        Ok(start)
    }

    /// Begins to hand the leadership over to `target`, without waiting for it.
    pub fn transfer(&self, target: usize) -> Result<(), Refused> {
        {
            let mut state = self.shared.state.lock();
            if self.is_dead() || state.role != Role::Leader {
                return Err(Refused::NotLeader);
            }
            if !state.members_committed() || state.successor().is_some() {
                return Err(Refused::InProgress);
            }
            if target == self.shared.me || !state.log.members().contains(&target) {
                return Err(Refused::Invalid);
            }
            log::debug!("hands over to {target}");
            state.transfer = Some(Transfer { target, deadline: Instant::now() + LONGEST_TIMEOUT });
        }
        self.send_entries(target, true); // the answer leads to `hand_over`
        Ok(())
    }

    /// Tells `to` to stand, if it is the successor and has the whole log. This is called after each of its answers,
    /// so a lost message is repeated with the next heartbeat.
    pub(super) fn hand_over(&self, to: usize) {
        let args = {
            let state = self.shared.state.lock();
            if self.is_dead()
                || state.successor() != Some(to)
                || state.followers[to].match_index < state.log.last_index()
            {
                return;
            }
            TimeoutNowArgs { term: state.current_term }
        };
        let raft = self.clone();
        self.shared.peers[to].timeout_now(&args).on_reply(move |reply| {
            if let Ok(reply) = reply {
                raft.observe_term(&mut raft.shared.state.lock(), reply.term);
            }
        });
    }

    /// Does this server believe that there is a leader, and so ignore candidates?
    pub(super) fn sticks_to_leader(&self, state: &RaftState) -> bool {
        self.shared.sticky
            && (state.role == Role::Leader
                || state.leader_heard.is_some_and(|at| at.elapsed() < SHORTEST_TIMEOUT))
    }

    /// A leader that no majority answers steps down, so that its followers may vote again.
    pub(super) fn resign_if_alone(&self, state: &mut RaftState) {
        let answers = |i: usize| {
            i == self.shared.me
                || state.followers[i].answered.is_some_and(|at| at.elapsed() < LONGEST_TIMEOUT)
        };
        if self.shared.sticky && state.role == Role::Leader && !state.is_majority(answers) {
            log::debug!("steps down: no majority answers");
            state.become_follower();
        }
    }
}
