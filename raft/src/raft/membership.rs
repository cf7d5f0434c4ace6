//! The part of [`Raft`] that belongs to lab 2E: its functions, and one more thread. The rules are in `crate::membership`.

use std::sync::Arc;
use std::time::Instant;

use crossbeam_channel::Sender;
use labnode::membership::{MemberChange, Members, Refused};
use labnode::{ApplyMsg, Persister, Start};
use labrpc::RpcError;
use parking_lot::MutexGuard;

use super::{Raft, Shared};
use crate::core::Core;
use crate::messages::{RaftClient, TimeoutNowArgs};
use crate::progress::HEARTBEAT_INTERVAL;

impl Raft {
    /// Like [`new`](Raft::new), for a cluster whose members can change. `peers` lists all servers that may ever be
    /// members. `initial` is the cluster's first configuration: all servers get the same, also after a restart. A server
    /// outside of it waits until a leader adds it.
    ///
    /// The service receives each configuration as a command, which [`labnode::membership::decode`] recognises. It must
    /// not give such a command to [`start`](Raft::start).
    ///
    /// # Panics
    /// As `new`, and if `initial` is empty or has a server that is not among the peers.
    pub fn with_members(
        peers: Vec<RaftClient>,
        me: usize,
        initial: Members,
        persister: Persister,
        apply_ch: Sender<ApplyMsg>,
    ) -> Raft {
        assert!(
            initial.last().is_some_and(|&last| last < peers.len()),
            "Raft::with_members: `initial` is {initial:?}, expected at least one of the {} peers and no other server",
            peers.len()
        );
        let raft = Raft::launch(peers, me, Some(initial), persister, apply_ch);
        raft.shared.spawn("membership", Shared::supervise);
        raft
    }

    /// Starts agreement on a configuration with one server more or less, and returns at once. As with
    /// [`start`](Raft::start), the entry may never be committed.
    ///
    /// # Errors
    /// See [`Refused`]. The members of a server from [`new`](Raft::new) are fixed, so each change is `Invalid`.
    pub fn change(&self, change: MemberChange) -> Result<Start, Refused> {
        let mut locked = self.shared.lock().ok_or(Refused::NotLeader)?;
        let now = Instant::now();
        let index = locked.core.change_members(change, now)?;
        let start = Start { index, term: locked.core.current_term };
        self.shared.settle(&mut locked, now);
        Ok(start)
    }

    /// The latest configuration in this server's log, which may not be committed yet.
    pub fn members(&self) -> Members {
        self.shared.locked.lock().core.members()
    }

    /// Begins to hand the leadership to another member, and returns at once. This server takes no commands until the
    /// target has started its election, or for one election timeout if it does not.
    ///
    /// # Errors
    /// See [`Refused`].
    pub fn transfer(&self, target: usize) -> Result<(), Refused> {
        let mut locked = self.shared.lock().ok_or(Refused::NotLeader)?;
        let now = Instant::now();
        locked.core.begin_transfer(target, now)?;
        self.shared.settle(&mut locked, now);
        Ok(())
    }
}

impl Shared {
    /// The part of [`settle`](Shared::settle) that belongs to this lab.
    pub(super) fn settle_membership(&self, core: &mut Core, now: Instant) {
        core.step_down_if_due(now);
        if core.timeout_now_is_due(now) {
            self.supervisor.notify_one();
        }
    }

    /// The membership thread: sends TimeoutNow, and checks a leader's deadlines once in each heartbeat interval.
    fn supervise(self: &Arc<Self>) {
        let mut locked = self.locked.lock();
        while !self.is_dead() {
            let now = Instant::now();
            locked.core.abort_late_transfer(now);
            self.settle(&mut locked, now);
            if let Some((target, args)) = locked.core.timeout_now(now) {
                // The answer says nothing: the target's vote request shows that the message has arrived.
                MutexGuard::unlocked(&mut locked, || self.peers[target].timeout_now(&args).on_reply(drop));
            } else {
                self.supervisor.wait_for(&mut locked, HEARTBEAT_INTERVAL);
            }
        }
    }

    /// The handler of TimeoutNow.
    pub(super) fn stand_at_once(self: &Arc<Self>, args: &TimeoutNowArgs) -> labrpc::Result<()> {
        let mut locked = self.lock().ok_or(RpcError::Stopped)?;
        let now = Instant::now();
        if let Some(args) = locked.core.handle_timeout_now(args, now) {
            self.settle(&mut locked, now);
            drop(locked);
            self.request_votes(&args);
        }
        Ok(())
    }
}
