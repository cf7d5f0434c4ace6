//! Lab 5A: one controller at a time moves shards between groups, and never fails.
//!
//! These are the counterparts of MIT's tests. As there, the groups make snapshots only in `delete_basic_5A`.

use kvsharded::{Config as Configuration, Gid, SHARDS};
use labtest::{rules, thousands};

use crate::config::limits::{GETS_IN_MOVES, GETS_IN_OUTAGE, SHARD_DELETED, SNAPSHOT_GROWTH};
use crate::config::{Config, NO_SNAPSHOTS, Net, TestClerk, Workers, empty_test, members, sharded_test};
use crate::load::{Keys, Writers};

/// The pause between two changes, in milliseconds.
const BETWEEN_CHANGES_MS: u64 = 200;

/// A controller reads the first configuration back.
#[test]
fn init_query_5A() {
    empty_test(|cfg| {
        cfg.init();
    });
}

/// One group has all shards, and its leader crashes.
#[test]
fn static_one_group_5A() {
    sharded_test(Net::Reliable, 1, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::sixty(&mut clerk, 0);
        keys.check(&mut clerk);
        cfg.phase("the leader crashes");
        cfg.shut_down(cfg.leader(1));
        keys.check(&mut clerk);
    });
}

/// A second group joins. Neither group can then serve all shards alone.
#[test]
fn join_basic_5A() {
    sharded_test(Net::Reliable, 2, NO_SNAPSHOTS, |cfg| {
        let keys = Keys::sixty(&mut cfg.clerk(), 0);
        cfg.join(2);
        keys.check_is_sharded(cfg, 1);
        keys.check_is_sharded(cfg, 2);
    });
}

/// A group deletes the shards that it has given away.
#[test]
fn delete_basic_5A() {
    const LIMIT: usize = 10_000;
    /// Writes to a group until each of its servers has made a new snapshot. Returns the size of the largest.
    #[track_caller]
    fn fresh_snapshot(cfg: &Config, clerk: &mut TestClerk, gid: Gid) -> usize {
        let shard =
            cfg.latest().shards.iter().position(|&owner| owner == gid).expect("the group has a shard");
        let snapshot = |server| cfg.cluster().disk(server).snapshot();
        let old: Vec<_> = members(gid).map(|server| (server, snapshot(server))).collect();
        for _ in (0..100).take_while(|_| old.iter().any(|(server, old)| snapshot(*server) == *old)) {
            clerk.set(&Keys::first_of(shard), &"+".repeat(1000));
        }
        members(gid).map(|server| cfg.snapshot_size(server)).max().unwrap_or(0)
    }
    sharded_test(Net::Near, 2, Some(LIMIT), |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::sixty(&mut clerk, 1000);
        // A snapshot that was under way may lack the last keys, so the second one counts.
        fresh_snapshot(cfg, &mut clerk, 1);
        let before = fresh_snapshot(cfg, &mut clerk, 1);
        cfg.reached(before > 0, "group 1 made no snapshot");
        cfg.join(2);
        // A follower may make a snapshot just before it applies the delete, so one look proves nothing.
        let (mut old, mut new) = (0, 0);
        let is_deleted = cfg.demand(SHARD_DELETED).wait(&mut || {
            cfg.sleep_ms(500);
            (old, new) = (fresh_snapshot(cfg, &mut clerk, 1), fresh_snapshot(cfg, &mut clerk, 2));
            cfg.is_within(SNAPSHOT_GROWTH, (old + new).saturating_sub(before) as u64)
        });
        cfg.check_under(&rules::GIVEN_AWAY_DELETED, is_deleted, || {
            let [before, old, new] = [before, old, new].map(|bytes| thousands(bytes as u64));
            format!(
                "group 1 had a snapshot of {before} bytes, and gave half of its shards to group 2. Now their \
                 snapshots have {old} and {new} bytes\nusual causes: a group keeps the keys of a deleted shard"
            )
        });
        keys.without_first().check(&mut clerk);
    });
}

/// The first group leaves and is shut down. Later it starts from its disks and joins again.
#[test]
fn join_leave_basic_5A() {
    sharded_test(Net::Reliable, 2, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::sixty(&mut clerk, 0);
        cfg.join(2);
        keys.check_is_sharded(cfg, 1);
        cfg.phase("group 1 leaves");
        cfg.leave(1);
        keys.check(&mut clerk);
        cfg.phase("group 1 joins again");
        cfg.join(1);
        keys.check_is_sharded(cfg, 2);
    });
}

#[track_caller]
fn eight_join(cfg: &Config) {
    cfg.phase("eight groups join");
    for gid in 2..=9 {
        cfg.join(gid);
        cfg.sleep_ms(BETWEEN_CHANGES_MS);
    }
}

#[track_caller]
fn eight_leave(cfg: &Config) {
    cfg.phase("the eight groups leave, and are shut down");
    for gid in 2..=9 {
        cfg.leave(gid);
        cfg.sleep_ms(BETWEEN_CHANGES_MS);
    }
}

/// Group 2 has an outage while all nine are members.
fn many_join_leave(cfg: &Config) {
    let mut clerk = cfg.clerk();
    let keys = Keys::sixty(&mut clerk, 0);
    eight_join(cfg);
    keys.check_is_sharded(cfg, 2);
    eight_leave(cfg);
    keys.check(&mut clerk);
}

/// Eight groups join one after the other, and leave again.
#[test]
fn many_join_leave_reliable_5A() {
    sharded_test(Net::Reliable, 9, NO_SNAPSHOTS, |cfg| {
        many_join_leave(cfg);
    });
}

/// Eight groups join and leave while messages are lost.
#[test]
fn many_join_leave_unreliable_5A() {
    sharded_test(Net::Unreliable, 9, NO_SNAPSHOTS, |cfg| {
        many_join_leave(cfg);
    });
}

/// All groups crash after shards have moved, and start from their disks.
#[test]
fn shutdown_5A() {
    sharded_test(Net::Reliable, 3, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::sixty(&mut clerk, 0);
        cfg.join(2);
        cfg.join(3);
        keys.check_is_sharded(cfg, 2);
        keys.check(&mut clerk);
        cfg.phase("all groups crash and are back");
        (1..=3).for_each(|gid| cfg.shut_down_group(gid));
        (1..=3).for_each(|gid| cfg.start_group(gid));
        keys.check(&mut clerk);
    });
}

/// Groups that are down do not delay the others.
#[test]
fn progress_shutdown_5A() {
    sharded_test(Net::Near, 5, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::sixty(&mut clerk, 0);
        (2..=5).for_each(|gid| cfg.join(gid));
        cfg.phase("groups 2 and 3 are down, and the keys of groups 4 and 5 are read");
        (2..=3).for_each(|gid| cfg.shut_down_group(gid));
        let owners = cfg.latest().shards;
        let keys = keys.select(|shard| owners[shard] >= 4);
        let count = keys.len();
        let reader = cfg.spawn("reader", move |_| keys.check(&mut clerk));
        cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&reader, GETS_IN_OUTAGE), || {
            format!("one clerk has not read {count} keys within {GETS_IN_OUTAGE}, although their groups run")
        });
    });
}

/// Shards that stay are served at full speed while others move.
#[test]
fn progress_join_5A() {
    const GETS: usize = 100;
    sharded_test(Net::Near, 3, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::in_shards(&mut clerk, 0..SHARDS);
        cfg.join(2);
        let without = cfg.latest();
        cfg.join(3);
        let with = cfg.latest();
        let staying = keys.select(|shard| with.shards[shard] == without.shards[shard]);
        cfg.phase("group 3 keeps leaving and joining, and a clerk reads the shards that stay");
        let clone = cfg.clone();
        let changes = Workers::start(cfg, "changes", 1, move |_, stop| {
            for config in [&without, &with].into_iter().cycle().take_while(|_| !stop.is_requested()) {
                clone.change(&Configuration { num: clone.latest().num + 1, ..config.clone() });
                clone.sleep_ms(BETWEEN_CHANGES_MS);
            }
        });
        let (demand, first, mut gets) = (cfg.demand(GETS_IN_MOVES), cfg.latest().num, 0);
        while gets < GETS {
            cfg.check_under(&rules::SHARDS_SERVED, !demand.is_overdue(), || {
                format!(
                    "only {gets} gets of shards that did not move were answered in {GETS_IN_MOVES}, expected \
                     {GETS} or more"
                )
            });
            staying.check(&mut clerk);
            gets += staying.len();
        }
        demand.met();
        while !demand.is_overdue() {
            // Without the pause, a fast solution would only burn processor time.
            cfg.sleep_ms(100);
            staying.check(&mut clerk);
        }
        cfg.reached(cfg.latest().num > first, "no change ended while the clerk was reading");
        changes.finish();
    });
}

fn clerks_during_changes(cfg: &Config, clerks: usize) {
    let writers = Writers::start(cfg, clerks);
    eight_join(cfg);
    eight_leave(cfg);
    writers.stop(cfg);
}

/// One clerk reads and writes one key while eight groups join and leave.
#[test]
fn one_clerk_reliable_5A() {
    sharded_test(Net::Reliable, 9, NO_SNAPSHOTS, |cfg| clerks_during_changes(cfg, 1));
}

/// Ten clerks compete for the key while eight groups join and leave.
#[test]
fn many_clerks_reliable_5A() {
    sharded_test(Net::Reliable, 9, NO_SNAPSHOTS, |cfg| clerks_during_changes(cfg, 10));
}

/// One clerk, while messages are lost.
#[test]
fn one_clerk_unreliable_5A() {
    sharded_test(Net::Unreliable, 9, NO_SNAPSHOTS, |cfg| clerks_during_changes(cfg, 1));
}

/// Ten clerks, while messages are lost.
#[test]
fn many_clerks_unreliable_5A() {
    sharded_test(Net::Unreliable, 9, NO_SNAPSHOTS, |cfg| clerks_during_changes(cfg, 10));
}
