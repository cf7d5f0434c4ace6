//! The sizes of logs and snapshots on the servers' disks.

use test_runner::{Limit, Node, Violation, rules};

use crate::limits::RAFT_STATE;
use crate::testbed::Testbed;

impl<N: Node> Testbed<N> {
    /// Size of the newest snapshot on a server's disk, in bytes, or 0 without a snapshot.
    pub fn snapshot_size(&self, server: usize) -> usize {
        self.cluster().disk(server).snapshot_size()
    }

    /// Number of bytes on a server's disk.
    pub fn disk_size(&self, server: usize) -> usize {
        let disk = self.cluster().disk(server);
        disk.state_size() + disk.snapshot_size()
    }

    /// Fails if a snapshot has more than `max` bytes. `state` tells the student what a snapshot must contain.
    #[track_caller]
    pub fn check_snapshots_within(&self, max: usize, state: &str) {
        self.check_snapshots(
            Limit::count("snapshot", max as u64, ["bytes of a snapshot", "快照的字节数"]),
            state,
        );
    }

    #[track_caller]
    pub(crate) fn check_snapshots(&self, max: Limit, state: &str) {
        for server in self.all() {
            let size = self.snapshot_size(server);
            self.check_under(&rules::LOG_TRIMMED, self.is_within(max, size as u64), || {
                format!(
                    "the snapshot of server {server} has {size} bytes, more than {max}\n\
                     rule: a snapshot contains only {state}"
                )
            });
        }
    }

    /// Fails if one of these servers has more Raft state than [`RAFT_STATE`] allows, or has made a snapshot
    /// although `max_raft_state` is `None`.
    #[track_caller]
    pub fn check_logs_trimmed(
        &self,
        servers: impl IntoIterator<Item = usize>,
        max_raft_state: Option<usize>,
    ) {
        for server in servers {
            self.check_log_trimmed(server, max_raft_state);
        }
    }

    #[track_caller]
    pub(crate) fn check_log_trimmed(&self, server: usize, max_raft_state: Option<usize>) {
        let groups = self.cluster().groups();
        let (disk, group) = (self.cluster().disk(server), groups.id_of(server));
        let (state, snapshot) = (disk.state_size(), disk.snapshot_size());
        if max_raft_state.is_some_and(|max| self.is_within(RAFT_STATE.times(max as u64), state as u64)) {
            return;
        }
        let has_snapshot = |other: &usize| *other != server && self.snapshot_size(*other) > 0;
        let others: Vec<usize> = groups.members(group).filter(has_snapshot).collect();
        let leader = || self.cluster().leader(group).filter(|leader| others.contains(leader));
        if let Some(violation) = size_violation(server, state, snapshot, max_raft_state, &others, leader) {
            self.fail_under(&rules::LOG_TRIMMED, Violation::new(violation).server(server));
        }
    }
}

/// The violation in the sizes on a server's disk, if there is one. `others` are the other servers of its
/// group that have a snapshot, and `leader` tells which of them leads.
fn size_violation(
    server: usize,
    state: usize,
    snapshot: usize,
    max: Option<usize>,
    others: &[usize],
    leader: impl FnOnce() -> Option<usize>,
) -> Option<String> {
    match max {
        None => (snapshot > 0).then(|| {
            format!(
                "server {server} has saved a snapshot of {snapshot} bytes, but must make none: `max_raft_state` is \
                 `None`"
            )
        }),
        Some(max) => (state as u64 > RAFT_STATE.times(max as u64).amount()).then(|| {
            let found = match others.first() {
                _ if snapshot > 0 => format!("Its snapshot has {snapshot} bytes"),
                None => "No server of its group has a snapshot".to_owned(),
                Some(other) => match leader() {
                    Some(leader) => format!("It has no snapshot, but server {leader} has one, and says that it leads"),
                    None => format!("It has no snapshot, but server {other} has one"),
                },
            };
            format!(
                "the Raft state of server {server} has {state} bytes on disk, more than {RAFT_STATE} times \
                 `max_raft_state` ({max}). {found}"
            )
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::size_violation;

    #[test]
    fn a_log_that_is_not_trimmed_and_a_snapshot_that_is_not_wanted_are_named() {
        let untrimmed = size_violation(2, 8001, 9, Some(1000), &[], || None).unwrap();
        assert!(
            untrimmed.contains("server 2 has 8001 bytes") && untrimmed.contains("8 times"),
            "{untrimmed}"
        );
        let ignored = size_violation(2, 8001, 0, Some(1000), &[1, 3], || None).unwrap();
        assert!(ignored.contains("It has no snapshot, but server 1 has one"), "{ignored}");
        let of_leader = size_violation(2, 8001, 0, Some(1000), &[1, 3], || Some(3)).unwrap();
        assert!(of_leader.contains("server 3 has one, and says that it leads"), "{of_leader}");
        let unwanted = size_violation(1, 5, 7, None, &[], || None).unwrap();
        assert!(unwanted.contains("server 1 has saved a snapshot of 7 bytes"), "{unwanted}");
        assert_eq!(size_violation(0, 8000, 99, Some(1000), &[], || None), None);
        assert_eq!(size_violation(0, 1 << 20, 0, None, &[], || None), None);
    }
}
