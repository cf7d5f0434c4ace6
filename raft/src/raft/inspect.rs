//! Shows the state of figure 2 to the reports of failures and to `cargo lab play`.

use labnode::{Inspect, Variables};

use super::Raft;
use crate::core::Role;

impl Inspect for Raft {
    fn inspect(&self) -> Variables {
        let locked = self.shared.locked.lock();
        let (core, log) = (&locked.core, &locked.core.log);
        let (role, votes, progress) = match &core.role {
            Role::Follower => (labnode::Role::Follower, None, &[][..]),
            Role::Candidate { votes } => (labnode::Role::Candidate, Some(votes), &[][..]),
            Role::Leader { progress, .. } => (labnode::Role::Leader, None, &progress[..]),
        };
        Variables {
            current_term: core.current_term,
            voted_for: core.voted_for,
            role: Some(role),
            votes: votes.map(|votes| votes.iter().filter(|&&is_granted| is_granted).count()),
            election_due: Some(core.election_deadline),
            snapshot_index: log.snapshot_index(),
            snapshot_term: log.snapshot_term(),
            log_terms: log.entries_from(log.snapshot_index() + 1).iter().map(|entry| entry.term).collect(),
            commit_index: core.commit_index,
            last_applied: core.last_applied,
            next_index: progress.iter().map(|follower| follower.next_index).collect(),
            match_index: progress.iter().map(|follower| follower.match_index).collect(),
            ..Variables::default()
        }
    }
}
