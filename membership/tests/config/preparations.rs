//! Waits until an uncommitted entry is where a test needs it. The evidence comes from messages and disks, because the
//! answer of `members` is under test.

use labnode::membership::MemberChange;
use labtest::events::{Content, Event, EventView};

use super::{Config, ELECTIONS, HEARTBEATS};

impl Config {
    /// Waits until `follower` has acknowledged the entry that `leader` has at `index`. The reply need not arrive. If
    /// this returns false, the run is not exercised: a leader without a majority may step down before it sends.
    #[must_use]
    pub(crate) fn wait_acknowledged(&self, leader: usize, follower: usize, index: u64) -> bool {
        let is_proof = |event: &Event| {
            let EventView { sent: Some((from, to, _)), answer: Some(answer), .. } = event.seen() else {
                return false;
            };
            let (Content::AppendEntries(request), Content::AppendEntriesReply(reply)) =
                (answer.request, answer.reply)
            else {
                return false;
            };
            (from.server, to.server) == (follower, leader) && reply.success && request.last_index() >= index
        };
        let proof = || self.events(|events| events.kept().rev().any(is_proof)).then_some(());
        self.prepare(ELECTIONS, "a follower did not get the uncommitted change", proof).is_some()
    }

    /// Begins a change that cannot be committed, and waits until the leader has written to its disk. If this returns
    /// false, the run is not exercised: a leader need not save an entry before it counts its own copy.
    #[track_caller]
    #[must_use]
    pub(crate) fn begin_saved_change(&self, leader: usize, change: MemberChange) -> bool {
        let disk = self.cluster.disk(leader);
        let before = disk.state();
        self.begin_change(leader, change);
        self.sleep(HEARTBEATS / 2);
        let has_saved = || (disk.state() != before).then_some(());
        self.prepare(ELECTIONS, "the leader did not save its uncommitted change", has_saved).is_some()
    }

    /// Notes if a server has no snapshot on its disk.
    pub(crate) fn expect_snapshot(&self, server: usize) {
        let has_saved = || (self.cluster.disk(server).snapshot_size() > 0).then_some(());
        let _ = self.prepare(ELECTIONS, "a server saved no snapshot", has_saved);
    }

    /// Ends a test that has missed its precondition. The members must still agree.
    #[track_caller]
    pub(crate) fn end_early(&self) {
        self.phase("connect all running servers");
        self.heal();
        self.agree("last");
    }
}
