//! Shards are served while others wait or move.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use labrpc::{Fate, Kind, Notice};
use labtest::{Task, rules};

use super::{KEY, two_groups};
use crate::config::limits::{SERVED, SLOWDOWN, WAITING_CALLS};
use crate::config::{End, Endpoint, GROUPS, NO_SNAPSHOTS, Net, shard_of, shard_test};
use crate::lab_4b::{check_served, keys_of};

/// A shard that does not move is served as fast as ever while others move without end. A group that is down
/// and not involved makes no difference.
#[test]
fn full_speed_meanwhile_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        const GETS: u32 = 100;
        const CALM_GETS: u32 = 20;
        let config = cfg.join(&[100, 101]);
        let mut clerk = cfg.clerk();
        let stays = keys_of(&config, 100).swap_remove(0);
        let moving = shard_of(&stays) + 1;
        clerk.put(&stays, "here");
        cfg.leader(101);
        // A clerk may look for the leader at each get. That time is not the group's.
        let begun = cfg.elapsed();
        (0..CALM_GETS).for_each(|_| clerk.check(&stays, "here"));
        let usual = (cfg.elapsed() - begun) * GETS / CALM_GETS;
        cfg.shut_down(102);
        let begun = cfg.elapsed();
        let enough = Arc::new(AtomicBool::new(false));
        let over = enough.clone();
        let changes = cfg.spawn("changes", move |cfg| {
            for round in 0.. {
                if over.load(Ordering::SeqCst) {
                    return;
                }
                cfg.move_shard(moving % 10, GROUPS[(round + 1) % 2]);
                cfg.sleep_ms(20);
            }
        });
        cfg.prepare_stage("no hand-over began", &mut || cfg.groups_have_talked_since(begun));
        let gets = cfg.spawn("a reader", move |_| (0..GETS).for_each(|_| clerk.check(&stays, "here")));
        let is_fast = gets.is_done_within(usual) || cfg.finishes(&gets, SLOWDOWN);
        cfg.check_under(&rules::SHARDS_SERVED, is_fast, || {
            format!(
                "{GETS} gets of a key took over {SLOWDOWN} longer than usual while other shards moved\n\
                 this test is about: A group keeps serving shards that do not move, even to clerks that know another \
                 configuration"
            )
        });
        enough.store(true, Ordering::SeqCst);
        changes.join();
    });
}

/// A shard cannot arrive while the group that has it is down, and arrives when that group is back. Clerks
/// that wait for the shard must pause between their calls. The group that has waited must be able to give the
/// shard away again.
#[test]
fn waiting_for_a_shard_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        clerk.put(KEY, "here");
        cfg.shut_down(100);
        cfg.join(&[101]);
        cfg.leave(&[100]);
        cfg.leader(101);
        cfg.sleep_ms(500);
        cfg.phase("a clerk asks for a shard that cannot arrive yet");
        let (calls, number) = (Arc::new(AtomicUsize::new(0)), clerk.number());
        let its = calls.clone();
        cfg.decide(move |letter| {
            if letter.from == End::Clerk(number) {
                its.fetch_add(1, Ordering::SeqCst);
            }
            Fate::Default
        });
        let get = cfg.spawn("a clerk", move |_| clerk.check(KEY, "here"));
        cfg.sleep_ms(2000);
        let calls = calls.load(Ordering::SeqCst);
        cfg.check_under(&rules::RPC_BUDGET, cfg.is_within(WAITING_CALLS, calls as u64), || {
            format!(
                "a clerk made {calls} calls in 2 s for a key that its group could not serve yet, more than \
                 {WAITING_CALLS}\nusual causes: a clerk that asks again without a pause"
            )
        });
        cfg.phase(
            "the waiting group loses its own messages for a moment, so that several reads wait at once",
        );
        cfg.decide_for(Fate::Drop(Notice::AtOnce), |letter| letter.is_within(101));
        cfg.sleep_ms(120);
        let other = cfg.spawn("another clerk", |cfg| cfg.clerk().check(KEY, "here"));
        cfg.sleep_ms(30);
        cfg.calm();
        cfg.phase("the group that has the shard is back");
        cfg.start(100);
        cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&get, SERVED), || {
            format!("a get has not returned within {SERVED} after its shard's old owner came back")
        });
        other.join();
        cfg.phase("the shard moves back");
        cfg.join(&[100]);
        cfg.leave(&[101]);
        cfg.sleep_ms(1000);
        let back = cfg.spawn("a clerk", |cfg| cfg.clerk().check(KEY, "here"));
        cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&back, SERVED), || {
            format!(
                "a get has not returned within {SERVED}, after group 101 left and its shard went back to group 100\n\
                 this test is about: A group hands a shard over after several reads have waited at its leader"
            )
        });
        check_served(cfg, KEY, "here");
    });
}

/// The group that is to get a shard is down for a while. The shard stays where it is until it is taken,
/// however long that takes.
#[test]
fn taker_is_down_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "here");
        cfg.phase("the shard goes to group 101, which is down for 20 s");
        cfg.shut_down(101);
        cfg.move_shard(shard, 101);
        cfg.sleep_ms(20_000);
        cfg.start(101);
        let get = cfg.spawn("a clerk", move |_| clerk.get(KEY));
        let value = cfg.finishes(&get, SERVED).then(|| get.join());
        cfg.check_under(&rules::SHARDS_WHOLE, value.as_deref() == Some("here"), || {
            let what = value.map_or(format!("has not returned within {SERVED}"), |value| {
                format!("returned {value:?}, not \"here\"")
            });
            format!(
                "group 101 was down for 20 s when it should get a shard, and now a get {what}\n\
                 this test is about: A group keeps a shard, and tries again until the new owner has it"
            )
        });
    });
}

/// When a shard has arrived, its new owner can no longer reach the old one. It must still serve the shard.
#[test]
fn giver_is_gone_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        const VALUE: usize = 5000;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        let value = "x".repeat(VALUE);
        clerk.put(KEY, &value);
        let has_come = Arc::new(AtomicBool::new(false));
        let come = has_come.clone();
        cfg.decide(move |letter| match (letter.from, letter.to) {
            // The shard is in the log, so the new owner has fetched everything that it needs, in one call or
            // several.
            (End::Member(101, _), End::Member(101, _)) if letter.bytes >= VALUE => {
                come.store(true, Ordering::SeqCst);
                Fate::Default
            }
            (End::Member(101, _), End::Member(100, _))
                if letter.kind == Kind::Request && come.load(Ordering::SeqCst) =>
            {
                Fate::Drop(Notice::ByTimeout)
            }
            _ => Fate::Default,
        });
        cfg.phase("the shard goes to group 101, which then cannot reach group 100");
        cfg.move_shard(shard, 101);
        cfg.prepare_stage("the shard was not seen in the log of its new owner", &mut || {
            has_come.load(Ordering::SeqCst)
        });
        let get = cfg.spawn("a clerk", move |cfg| cfg.clerk().check(KEY, &value));
        cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&get, SERVED), || {
            format!(
                "a get has not returned within {SERVED} after its shard moved to group 101: {}\n\
                 this test is about: A group serves a shard that has arrived, even if it cannot reach the old owner",
                cfg.whereabouts(shard)
            )
        });
    });
}

/// Clerks and a hand-over outlast a long outage of the calls to the groups.
#[test]
fn long_outage_4B() {
    labtest::needs_virtual_time("the outage is long");
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        cfg.join(&[100, 101]);
        let shard = shard_of(KEY);
        let config = cfg.move_shard(shard, 100);
        let stays = keys_of(&config, 101).swap_remove(0);
        let [mut writer, mut reader] = [cfg.clerk(), cfg.clerk()];
        writer.put(KEY, "before");
        reader.put(&stays, "before");
        let calls_a_group = |caller, server| match (End::of(caller), End::of(Endpoint::Server(server))) {
            (End::Member(from, _), End::Member(to, _)) => from != to,
            (_, callee) => callee != End::Controller,
        };
        let tasks = cfg.cluster().outage(calls_a_group, || {
            cfg.move_shard(shard, 101);
            let write = cfg.spawn("a writer", move |_| {
                writer.append(KEY, ", during");
                writer.check(KEY, "before, during");
            });
            [write, cfg.spawn("a reader", move |_| reader.check(&stays, "before"))]
        });
        tasks.into_iter().for_each(Task::join);
        cfg.demand_all_shards();
    });
}
