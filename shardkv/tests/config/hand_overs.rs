//! Waits for the stages of a hand-over, whichever group asks the other.
//!
//! A group serves a shard until it hears of the change. So an answer to a clerk that knows an earlier configuration
//! does not show that the shard has moved.

use std::sync::Arc;
use std::time::Duration;

use labrpc::{Event, Network, Observer, Step};
use labtest::{Run, observe};
use parking_lot::Mutex;
use shardctrler::SHARDS;

use super::limits::{DELETION, SERVED};
use super::{Config, End, Letter, TestClerk, shard_of};

/// How long a test waits for a stage that it only prepares.
const PATIENCE: Duration = SERVED.duration();

/// Time between two looks at the disks.
const DISK_POLL: Duration = Duration::from_millis(500);

/// The time of the last message from one group to another.
pub(super) struct LastContact {
    run: Run,
    /// Only observers lock this field.
    sent: Mutex<Duration>,
}

impl LastContact {
    pub(super) fn watch(run: &Run, network: &Network) -> Arc<LastContact> {
        let contact = Arc::new(LastContact { run: run.clone(), sent: Mutex::default() });
        network.observe(contact.clone());
        contact
    }
}

impl Observer for LastContact {
    fn observe(&self, event: &Event<'_>) {
        if event.step != Step::Sent {
            return;
        }
        let Letter { from, to, .. } = Letter::of(&event.envelope);
        if matches!((from, to), (End::Member(from, _), End::Member(to, _)) if from != to) {
            observe(|| *self.sent.lock() = self.run.elapsed());
        }
    }
}

impl Config {
    /// Demands that the shard's owner in the latest configuration serves it. A new clerk knows no other owner.
    #[track_caller]
    pub(crate) fn demand_shard(&self, shard: usize) {
        self.clerk().get(&unused_key(shard));
    }

    /// Like [`demand_shard`](Config::demand_shard), for all shards.
    #[track_caller]
    pub(crate) fn demand_all_shards(&self) {
        ask_each_shard(&mut self.clerk());
    }

    /// Moves a shard, and demands that it arrives.
    #[track_caller]
    pub(crate) fn complete_move(&self, shard: usize, id: u64) {
        self.move_shard(shard, id);
        self.demand_shard(shard);
    }

    /// Moves a shard, and waits for `pause_ms`, or longer if no group has called another by then.
    #[track_caller]
    pub(crate) fn begin_move(&self, shard: usize, id: u64, pause_ms: u64) {
        let begun = self.elapsed();
        self.move_shard(shard, id);
        self.sleep_ms(pause_ms);
        self.prepare_stage("no hand-over began", &mut || self.groups_have_talked_since(begun));
    }

    /// Waits for a stage. Without it the run counts as not exercised, so no later verdict may need it.
    pub(crate) fn prepare_stage(&self, missed: &str, is_reached: &mut dyn FnMut() -> bool) {
        let _ = self.prepare(PATIENCE, missed, || is_reached().then_some(()));
    }

    /// Whether a group has sent a message to another after this time.
    pub(crate) fn groups_have_talked_since(&self, time: Duration) -> bool {
        observe(|| *self.last_contact.sent.lock()) > time
    }

    /// Waits until no group has called another for `ms`. A hand-over goes on after its shard has arrived, because the
    /// old copy must be deleted. Returns false if the calls do not end, and the run then counts as not exercised.
    pub(crate) fn prepare_silence(&self, ms: u64) -> bool {
        let is_silent =
            || !self.groups_have_talked_since(self.elapsed().saturating_sub(Duration::from_millis(ms)));
        self.prepare(PATIENCE, "the groups never stopped calling each other", || is_silent().then_some(()))
            .is_some()
    }

    /// Demands that the disks are small within [`DELETION`]. Returns false if they are not. It calls `work` before each
    /// look, because a deletion may show only in the next snapshot.
    #[must_use]
    pub(crate) fn disks_shrink(&self, work: &mut dyn FnMut(), are_small: &dyn Fn() -> bool) -> bool {
        work();
        let demand = self.demand(DELETION);
        loop {
            self.sleep(DISK_POLL);
            if are_small() {
                demand.met();
                return true;
            }
            if demand.is_overdue() {
                return false;
            }
            work();
        }
    }
}

/// Reads a key without a value in each shard.
#[track_caller]
pub(crate) fn ask_each_shard(clerk: &mut TestClerk) {
    for shard in 0..SHARDS {
        clerk.get(&unused_key(shard));
    }
}

/// A key that no test writes. Reading it takes no space in a table of replies (section 8).
fn unused_key(shard: usize) -> String {
    let mut keys = (0..SHARDS).map(|digit| format!("{digit} unused"));
    keys.find(|key| shard_of(key) == shard).expect("each shard has a digit")
}
