//! A group deletes a shard that it has given away, and not too early.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrpc::{Fate, Notice};
use labtest::rules;
use labtest::swarm::make_leader;

use super::{KEY, two_groups};
use crate::appends;
use crate::config::limits::{COPIES, DELETION, HEALTHY, SERVED};
use crate::config::{Config, End, GROUPS, NO_SNAPSHOTS, Net, TestClerk, members, shard_of, shard_test};
use crate::lab_4b::keys_of;

/// Two groups get shards from a third in the same change, and one of the two is down. The other must still
/// get its shards.
#[test]
fn other_taker_is_down_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        for (down, other) in [(101, 102), (102, 101)] {
            (0..10).for_each(|key| clerk.put(&key.to_string(), "here"));
            cfg.demand_all_shards();
            cfg.wait_for_deletions();
            cfg.phase(format!("groups 101 and 102 join, and {down} is down: {other} gets its shards"));
            cfg.shut_down(down);
            let config = cfg.join(&[101, 102]);
            let its = keys_of(&config, other);
            let gets = cfg.spawn("a clerk", move |cfg| {
                let mut clerk = cfg.clerk();
                its.iter().for_each(|key| clerk.check(key, "here"));
            });
            cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&gets, SERVED), || {
                format!(
                    "gets of the shards that go from group 100 to group {other} have not finished within {SERVED}, \
                     although both are running. Group {down}, which gets shards in the same change, is down"
                )
            });
            cfg.start(down);
            cfg.leave(&[101, 102]);
        }
    });
}

/// A leader is cut off from its group as the configuration changes, and the command that it puts into its log
/// is lost. Later it leads again.
#[test]
fn leads_again_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.append(KEY, &appends::text(0, 0));
        let old = cfg.leader(100);
        cfg.phase(format!(
            "server {old}, which leads group 100, is cut off from its group, and the shard moves"
        ));
        cfg.cut_off_from_group(old);
        // The server could not answer clerks, so they do not reach it.
        cfg.decide(move |letter| match (letter.from, letter.to) {
            (End::Clerk(_), End::Member(100, server)) if server == old => Fate::Drop(Notice::AtOnce),
            _ => Fate::Default,
        });
        // Otherwise the next leader may put the same command at the same index, and nothing is lost.
        clerk.append(KEY, &appends::text(0, 1));
        cfg.move_shard(shard, 101);
        clerk.append(KEY, &appends::text(0, 2));
        cfg.sleep_ms(1000);
        cfg.join_with_group(old);
        cfg.calm();
        cfg.demand_shard(shard);
        lead_again(cfg, old);
        cfg.phase(format!("server {old} leads again, and the shard comes back"));
        cfg.move_shard(shard, 100);
        let append = cfg.spawn("a clerk", move |cfg| {
            cfg.demand_shard(shard);
            clerk.append(KEY, &appends::text(0, 3));
            clerk.check_appends(KEY, 0, 4);
        });
        cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&append, SERVED), || {
            format!(
                "a get or an append has not returned within {SERVED} after its shard moved back to group 100\n\
                 this test is about: Server {old} is cut off as the leader during a change, and later leads again"
            )
        });
    });
}

/// The leader of the old owner hears that a shard has arrived, but the leader can no longer reach its own
/// group. The command that it puts into its log is lost. Later it leads again, and the shard must still be
/// deleted.
#[test]
fn lost_deletion_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        const VALUE: usize = 20_000;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, &"x".repeat(VALUE));
        let old = cfg.leader(100);
        let is_alone = Arc::new(AtomicBool::new(false));
        let alone = is_alone.clone();
        cfg.decide(move |letter| match (letter.from, letter.to) {
            (End::Member(100, from), End::Member(100, to))
                if (from == old || to == old) && alone.load(Ordering::SeqCst) =>
            {
                Fate::Drop(Notice::AtOnce)
            }
            (End::Member(100, server), End::Member(101, _))
            | (End::Member(101, _), End::Member(100, server)) => {
                if server == old {
                    Fate::Default
                } else {
                    Fate::Drop(Notice::AtOnce)
                }
            }
            // The shard is on its way into the log of its new owner.
            (End::Member(101, _), End::Member(101, _)) if letter.bytes >= VALUE => {
                alone.store(true, Ordering::SeqCst);
                Fate::Default
            }
            // The server could not answer clerks, so they do not reach it.
            (End::Clerk(_), End::Member(100, server)) if server == old && alone.load(Ordering::SeqCst) => {
                Fate::Drop(Notice::AtOnce)
            }
            _ => Fate::Default,
        });
        cfg.phase(format!(
            "the shard goes to group 101; then server {old}, which leads group 100, is cut off from its group"
        ));
        let config = cfg.move_shard(shard, 101);
        cfg.prepare_stage("the shard was not seen in the log of its new owner", &mut || {
            is_alone.load(Ordering::SeqCst)
        });
        clerk.append(KEY, "y");
        cfg.sleep_ms(1000);
        // The next leader puts another command at that place in the log.
        clerk.put(&keys_of(&config, 100)[0], "here");
        cfg.phase(format!("server {old} is back in its group, and leads again"));
        is_alone.store(false, Ordering::SeqCst);
        lead_again(cfg, old);
        cfg.calm();
        let why =
            format!("Server {old}, the leader at that time, was cut off and has stood for election again.");
        check_deleted(cfg, &mut clerk, VALUE, &why);
    });
}

/// Lets `server` lead group 100 again.
fn lead_again(cfg: &Config, server: usize) {
    cfg.reached(make_leader(cfg, cfg.cluster(), 100, server), "the deposed leader did not lead again");
}

/// Fails if group 100 still has a shard of this size.
#[track_caller]
pub(super) fn check_deleted(cfg: &Config, clerk: &mut TestClerk, bytes: usize, why: &str) {
    let config = cfg.move_shard(shard_of(KEY), 101);
    cfg.demand_shard(shard_of(KEY));
    // Writes to other shards make the servers take new snapshots.
    let keys = keys_of(&config, 100);
    let mut write = || keys.iter().cycle().take(20).for_each(|key| clerk.put(key, &"z".repeat(200)));
    let are_small = cfg.disks_shrink(&mut write, &|| largest_disk(cfg, &[100]).0 < bytes);
    cfg.check_under(&rules::GIVEN_AWAY_DELETED, are_small, || {
        let (size, server) = largest_disk(cfg, &[100]);
        format!(
            "server {server} has {size} bytes on its disk, but must have less than {bytes}. A shard of that size \
             moved from its group to group 101 over {DELETION} ago\nthis test is about: {why}\n\
             If deletion_4B fails too, start there."
        )
    });
}

/// The most bytes that a server of these groups has on its disk, and that server.
fn largest_disk(cfg: &Config, ids: &[u64]) -> (usize, usize) {
    let servers = ids.iter().copied().flat_map(members);
    servers.map(|server| (cfg.disk_size(server), server)).max().expect("a group has servers")
}

/// In a healthy network, a shard that moves is soon served again, and twenty moves leave no old copies.
#[test]
fn twenty_moves_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        const VALUE: usize = 5000;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, &"x".repeat(VALUE));
        // The first election of group 101 is not part of a move.
        cfg.leader(101);
        for round in 0..20 {
            cfg.move_shard(shard, GROUPS[(round + 1) % 2]);
            let mut its = cfg.clerk();
            let append = cfg.spawn("a clerk", move |_| its.append(KEY, "y"));
            cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&append, HEALTHY), || {
                format!("an append has not returned within {HEALTHY} after its shard moved, although nothing failed")
            });
        }
        let (max, largest) = (COPIES.times(VALUE as u64), || largest_disk(cfg, &[100, 101]));
        let are_small = cfg.disks_shrink(&mut || (), &|| cfg.is_within(max, largest().0 as u64));
        cfg.check_under(&rules::GIVEN_AWAY_DELETED, are_small, || {
            let ((size, server), max) = (largest(), max.amount());
            format!(
                "server {server} has {size} bytes on its disk after twenty moves of a shard of {VALUE} \
                 bytes, more than {max}"
            )
        });
    });
}
