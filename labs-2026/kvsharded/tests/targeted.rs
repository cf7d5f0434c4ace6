//! Moments at which a clerk or a group can go wrong, and which rarely occur by chance.
//!
//! Most tests begin with two groups. Group 1 then has the shards 0 to 5, and group 2 the others.

use std::sync::Arc;
use std::time::Duration;

use kvsharded::{Config as Configuration, ConfigError, Gid, SHARDS};
use kvsingle::{MAX_KEY_BYTES, MAX_VALUE_BYTES};
use labrpc::{Fate, Kind, Notice};
use labtest::{Task, no_preempt, rules};
use parking_lot::Mutex;

use crate::config::versioned::scenarios;
use crate::config::{
    CONSTANT_SNAPSHOTS, Config, Counted, ELECTION, Endpoint, NO_SNAPSHOTS, Net, PutError, Resume, SNAPSHOTS,
    TestClerk, empty_test, group_of, member, members, sharded_test, targeted_test,
};
use crate::load::{Keys, keys_in};

/// The shard that moves in these tests.
const MOVING: usize = 0;
/// A shard that group 1 keeps.
const OF_FIRST: usize = 1;
/// A shard that group 2 keeps.
const OF_SECOND: usize = SHARDS - 1;

/// Impossible configurations and oversized puts get errors, and leave no trace. A query of the empty store
/// returns.
#[test]
fn wrong_use_5A() {
    empty_test(|cfg| {
        let mut controller = cfg.controller();
        controller.query();
        let first = Configuration::first(vec![Endpoint::Server(1).to_string()]);
        let mut init = |config: &Configuration, error, why| {
            let result = controller.init_config(config);
            controller.check_result(result, Err(error), why);
        };
        init(&Configuration { num: 2, ..first.clone() }, ConfigError::NotFirst, "the first number is 1");
        cfg.start_group(1);
        cfg.start_group(2);
        cfg.init();
        init(&first, ConfigError::Superseded(1), "the store has another first configuration");
        controller.query();

        let mut clerk = cfg.clerk();
        let mut keys = Keys::in_shards(&mut clerk, 0..SHARDS);
        let next = cfg.toggled(&cfg.latest(), 2);
        for (wrong, error) in [
            (Configuration { num: 3, ..next.clone() }, ConfigError::WrongNumber { expected: 2, found: 3 }),
            (Configuration { num: 1, ..next.clone() }, ConfigError::Superseded(1)),
            (Configuration { shards: [7; SHARDS], ..next.clone() }, ConfigError::NoSuchGroup(7)),
        ] {
            cfg.check_change(&wrong, Err(error), "`Config::check_follows` refuses this configuration");
        }
        let (long_key, long_value) = ("k".repeat(MAX_KEY_BYTES + 1), "v".repeat(MAX_VALUE_BYTES + 1));
        clerk.check_put(&long_key, "v", 0, Err(PutError::TooLarge), "the key is too long");
        clerk.check_put("k", &long_value, 0, Err(PutError::TooLarge), "the value is too long");
        clerk.check_put("k", "v", 1, Err(PutError::NoKey), "only version 0 creates a key");

        cfg.phase("nothing was frozen or stored, so the right change still works");
        keys.check_and_write(&mut clerk);
        cfg.change(&next);
        keys.check(&mut clerk);
    });
}

/// A group may refuse a put only if its shard is too large to move. This shard has about a tenth of that size,
/// although its keys are the longest, and more than an install can hold was written to it.
#[test]
fn longest_keys_5A() {
    const KEYS: usize = 40;
    const WRITES: u64 = 18;
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let prefix = "k".repeat(MAX_KEY_BYTES - 4);
        let longest = keys_in(MOVING, &prefix).filter(|key| key.len() == MAX_KEY_BYTES);
        let (keys, value) = (Vec::from_iter(longest.take(KEYS)), "v".repeat(MAX_VALUE_BYTES));
        cfg.phase(format!("shard {MOVING} gets {KEYS} keys of the greatest length"));
        keys.iter().for_each(|key| clerk.write(key, "", 0));
        cfg.phase(format!("one of them is given the longest value {WRITES} times"));
        (1..=WRITES).for_each(|version| clerk.write(&keys[0], &value, version));
        cfg.leave(1);
        clerk.check(&keys[0], &value, WRITES + 1);
    });
}

/// Sends a get and a put to a group that lacks their shard. Fails if one of them returns within 1 s after
/// both have asked the leader.
#[track_caller]
fn check_refused(cfg: &Config, gid: Gid, shard: usize, why: &str) {
    cfg.phase(format!("a get and a put for shard {shard} are sent to group {gid}, which {why}"));
    let (key, same_key) = (Keys::first_of(shard), Keys::first_of(shard));
    let (mut getter, mut putter) = (cfg.clerk_bound_to(gid), cfg.clerk_bound_to(gid));
    let yet_to_ask = Arc::new(Mutex::new(vec![getter.number(), putter.number()]));
    let (clerks, leader) = (yet_to_ask.clone(), cfg.leader(gid));
    cfg.decide(move |message| {
        if member(message.to) == Some(leader) {
            no_preempt(|| clerks.lock().retain(|&clerk| Endpoint::of(message.from).clerk() != Some(clerk)));
        }
        Fate::Default
    });
    let get = cfg.spawn("stray get", move |_| format!("{:?}", getter.get(&key)));
    let put = cfg.spawn("stray put", move |_| format!("{:?}", putter.put(&same_key, "stray", 0)));
    let have_asked = || no_preempt(|| yet_to_ask.lock().is_empty()).then_some(());
    let _ = cfg.prepare(5 * ELECTION, "a clerk did not ask the leader of the wrong group", have_asked);
    cfg.calm();
    cfg.sleep_ms(1000);
    for (name, operation) in [("get", get), ("put", put)] {
        if operation.is_done_within(Duration::ZERO) {
            let text = format!(
                "a {name} for shard {shard} returned {}, although it reached only group {gid}, which {why}\n\
                 rule: such a group answers `WrongGroup`, and the clerk keeps trying",
                operation.join()
            );
            cfg.fail_under(&rules::ONE_OWNER, text);
        }
    }
}

/// Gives each of the two groups 12,000 bytes of commands, which a log with a limit cannot keep.
fn write_to_both_groups(clerk: &mut TestClerk) {
    for shard in [OF_FIRST, OF_SECOND] {
        let key = keys_in(shard, "filling").next().expect("the keys never end");
        (0..40).for_each(|version| clerk.write(&key, &"+".repeat(300), version));
    }
}

/// A group refuses the shards that it never had, and those that it has given away. Without
/// `max_raft_state`, it makes no snapshots.
#[test]
fn absent_shards_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        Keys::in_shards(&mut clerk, [OF_FIRST, OF_SECOND]);
        clerk.check_missing("no such key");
        write_to_both_groups(&mut clerk);
        cfg.check_logs_trimmed((1..=2).flat_map(members), NO_SNAPSHOTS);
        check_refused(cfg, 2, OF_FIRST, "never had that shard");
        check_refused(cfg, 1, OF_SECOND, "has given that shard away");
    });
}

/// While a group is down, exactly its shards wait. A change waits for the group that gives its shards away. Then all
/// groups start from their snapshots.
#[test]
fn outages_5A() {
    sharded_test(Net::Near, 3, SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let mut keys = Keys::sixty(&mut clerk, 0);
        cfg.phase("group 2 should join while group 1 is down");
        cfg.start_group(2);
        cfg.shut_down_group(1);
        let controller = cfg.begin_change(&cfg.toggled(&cfg.latest(), 2));
        controller.check_waits_for(1);
        cfg.start_group(1);
        controller.check_succeeds();
        cfg.join(3);
        (1..=2).for_each(|gid| keys.check_outage(cfg, gid));
        keys.check_and_write(&mut clerk);
        cfg.phase("all groups crash and are back");
        (1..=3).for_each(|gid| cfg.shut_down_group(gid));
        (1..=3).for_each(|gid| cfg.start_group(gid));
        keys.check(&mut clerk);
    });
}

/// A move is stuck after its freeze. A put to the shard must not get lost, and the other shards are served.
#[test]
fn frozen_shard_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let mut moving = Keys::in_shards(&mut clerk, [MOVING]);
        let mut staying = Keys::in_shards(&mut clerk, [OF_FIRST]);
        cfg.phase("a shard should move to group 2, which is down; clerks write to it and to one that stays");
        cfg.shut_down_group(2);
        let controller = cfg.begin_change(&cfg.swapped(&[MOVING]));
        controller.check_waits_for(2);
        let writer = cfg.spawn("writer", move |cfg| {
            moving.write(&mut cfg.clerk());
            moving
        });
        staying.check_and_write(&mut clerk);
        cfg.sleep_ms(1000);
        cfg.phase("group 2 is back");
        cfg.start_group(2);
        controller.check_succeeds();
        writer.join().check(&mut clerk);
    });
}

/// A shard moves back and forth. After each move, every call that a controller has ever made arrives again.
#[test]
fn late_calls_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let (mut clerk, mut behind) = (cfg.clerk(), cfg.clerk());
        let mut keys = Keys::in_shards(&mut clerk, [MOVING]);
        let of_join = cfg.group_calls().len();
        for _ in 0..4 {
            // This clerk asks the shard's old group first, if it remembers the configuration.
            keys.check(&mut behind);
            cfg.change(&cfg.swapped(&[MOVING]));
            keys.check_and_write(&mut clerk);
            // The oldest come last, so that no later call repairs their damage.
            for call in cfg.group_calls()[of_join..].iter().rev() {
                cfg.repeat(call);
                keys.check_and_write(&mut clerk);
            }
        }
        keys.check(&mut behind);
    });
}

/// The groups keep their logs short. A server misses two moves, learns of them from a snapshot, and becomes the leader.
#[test]
fn lagging_server_5A() {
    targeted_test(CONSTANT_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let mut keys = Keys::in_shards(&mut clerk, [MOVING, OF_FIRST, OF_SECOND]);
        write_to_both_groups(&mut clerk);
        cfg.sleep_ms(300);
        // Even an empty log may exceed 8 times this test's `max_raft_state`, so the usual limit applies.
        cfg.check_logs_trimmed((1..=2).flat_map(members), SNAPSHOTS);
        let (_, [lagging, _]) = cfg.roles(1);
        cfg.phase(format!("server {lagging} is cut off while its group loses one shard and gets another"));
        cfg.cut_off(lagging);
        cfg.change(&cfg.swapped(&[MOVING, OF_SECOND]));
        keys.check_and_write(&mut clerk);
        cfg.reconnect(lagging);
        cfg.sleep_ms(1000);

        cfg.phase(format!("server {lagging} has caught up, and is the only server that can be elected"));
        let (leader, followers) = cfg.roles(1);
        if let Some(&other) = followers.iter().find(|&&other| other != lagging && leader != lagging) {
            cfg.cut_off(other);
            keys.check_and_write(&mut clerk);
            cfg.shut_down(leader);
            cfg.reconnect(other);
        }
        keys.check_and_write(&mut clerk);
        cfg.reached(cfg.leader(1) == lagging, "the server that had lagged was not elected");
        check_refused(cfg, 1, MOVING, "has given that shard away");
    });
}

/// Clerks and controllers still reach a leader that its group does not.
#[test]
fn cut_off_leader_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerks = [cfg.clerk(), cfg.clerk(), cfg.clerk()];
        let mut keys = Keys::in_shards(&mut clerks[0], [MOVING]);
        clerks.iter_mut().for_each(|clerk| keys.check(clerk));
        cfg.phase("both leaders are cut off from their groups: one clerk writes, and another reads");
        let old = cfg.leader(1);
        cfg.cut_off(old);
        cfg.cut_off(cfg.leader(2));
        keys.write(&mut clerks[0]);
        cfg.ask_old_leader(old, || keys.check(&mut clerks[1]));
        cfg.phase("the shard moves, and a third clerk still knows only the old leader of the old group");
        cfg.change(&cfg.swapped(&[MOVING]));
        keys.write(&mut clerks[0]);
        keys.check(&mut clerks[2]);
    });
}

/// The old group executes a put, its answers are lost, and the shard moves. The new group then says `Version`, so the
/// clerk returns `Maybe`. If the results of puts move with their shard, it says `Ok`, which is true too.
#[test]
fn lost_answer_and_move_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let (mut clerk, mut watcher, key) = (cfg.clerk(), cfg.clerk(), Keys::first_of(MOVING));
        for version in 0..4 {
            let (old, name) = (cfg.latest().shards[MOVING], Endpoint::Clerk(clerk.number()).to_string());
            cfg.phase(format!("group {old} executes a put, but none of its answers reaches the clerk"));
            cfg.decide(move |message| match member(message.from).map(group_of) {
                Some(gid) if gid == old && message.to == name => Fate::Drop(Notice::AtOnce),
                _ => Fate::Default,
            });
            let written = key.clone();
            let put = cfg.spawn("writer", move |_| {
                clerk.write(&written, "v", version);
                clerk
            });
            // If the put is never executed, its clerk's time limit ends this loop.
            while watcher.version(&key) == version {
                cfg.sleep_ms(50);
            }
            cfg.phase(format!("the shard moves, and group {old} stays silent"));
            cfg.change(&cfg.swapped(&[MOVING]));
            clerk = put.join();
        }
    });
}

/// A leader appends a put, loses its lead, and answers `WrongLeader`. The next leader commits the put.
#[test]
fn wrong_leader_is_uncertain_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        Keys::in_shards(&mut clerk, [OF_FIRST]);
        for _ in 0..2 {
            let (leader, [follower, outsider]) = cfg.roles(1);
            clerk = scenarios::deposed_leader(
                cfg,
                [leader, follower, outsider],
                clerk,
                &Keys::first_of(OF_FIRST),
            );
        }
    });
}

/// The servers that a clerk has asked, if each replied before the next request.
fn answered_in_turn(messages: &[(Kind, usize)]) -> Option<Vec<usize>> {
    let server = |exchange: &[(Kind, usize)]| match *exchange {
        [(Kind::Request, asked), (Kind::Reply, replier)] if asked == replier => Some(asked),
        _ => None,
    };
    messages.chunks(2).map(server).collect()
}

/// A put with an old version gets `WrongGroup` from one leader and `Version` from another. Nothing is in
/// doubt.
#[test]
fn wrong_group_is_certain_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let (mut clerk, mut judged) = (cfg.clerk(), false);
        let keys = Keys::in_shards(&mut clerk, [MOVING, OF_FIRST, OF_SECOND]);
        // The server of each request and each reply, in the order in which they were sent.
        let (messages, name) =
            (Arc::new(Mutex::new(Vec::new())), Endpoint::Clerk(clerk.number()).to_string());
        let list = messages.clone();
        cfg.decide(move |message| {
            if message.from == name || message.to == name {
                let server = member(message.from).or(member(message.to));
                no_preempt(|| list.lock().extend(server.map(|server| (message.kind, server))));
            }
            Fate::Default
        });
        for _ in 0..6 {
            keys.check(&mut clerk);
            cfg.change(&cfg.swapped(&[MOVING]));
            let leaders = [cfg.leader(1), cfg.leader(2)];
            no_preempt(|| messages.lock().clear());
            let result = clerk.put(&Keys::first_of(MOVING), "too late", 0);
            let Some(asked) = answered_in_turn(&no_preempt(|| messages.lock().clone())) else { continue };
            let only_leaders = asked.len() <= 2 && asked.iter().all(|server| leaders.contains(server));
            if only_leaders && leaders == [cfg.leader(1), cfg.leader(2)] {
                judged = true;
                // The history shows any result that is false.
                cfg.check_under(&rules::UNCERTAIN_PUT, result != Err(PutError::Maybe), || {
                    format!(
                        "a put with an old version returned `Maybe`, expected `Version`: the clerk asked only \
                         leaders ({}), and each answered\nrule: `WrongGroup` means that the put had no effect",
                        labtest::servers(&asked)
                    )
                });
            }
        }
        cfg.reached(judged, "the clerk always asked a follower too, or did not wait for a reply");
    });
}

/// Clerks and controllers never give up, however long a group is out of reach.
#[test]
fn long_outage_5A() {
    labtest::needs_virtual_time("the outage is long");
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let [moving, written, read] =
            [MOVING, SHARDS - 2, SHARDS - 1].map(|shard| Keys::in_shards(&mut clerk, [shard]));
        let write = |mut keys: Keys| {
            move |cfg: &Config| {
                keys.write(&mut cfg.clerk());
                keys.check(&mut cfg.clerk());
            }
        };
        let calls_group_2 =
            |caller: Endpoint, server| caller.server().is_none() && members(2).contains(&server);
        let (controller, clerks) = cfg.cluster().outage(calls_group_2, || {
            let controller = cfg.begin_change(&cfg.swapped(&[MOVING]));
            controller.check_waits_for(2);
            let clerks = [
                cfg.spawn("writer of the frozen shard", write(moving)),
                cfg.spawn("writer", write(written)),
                cfg.spawn("reader", move |cfg| read.check(&mut cfg.clerk())),
            ];
            (controller, clerks)
        });
        controller.check_succeeds();
        clerks.into_iter().for_each(Task::join);
    });
}

/// A full shard refuses puts, and keeps what it has.
#[test]
fn full_shard_5A() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let mut keys = Keys::in_shards(&mut clerk, [MOVING]);
        keys.write(&mut clerk);
        cfg.phase("a shard fills up, and a put names an old version");
        let (mut large, value) = (keys_in(MOVING, "large").take(20), "v".repeat(MAX_VALUE_BYTES));
        if large.any(|key| clerk.put(&key, &value, 0) == Err(PutError::TooLarge)) {
            let result = clerk.put(&Keys::first_of(MOVING), &value, 1);
            cfg.check(result != Err(PutError::TooLarge), || {
                "a put with an old version returned `TooLarge` from a full shard, so a repeated put that has taken \
                 effect would too\nrule: compare the version first"
            });
        }
        keys.check(&mut clerk);
    });
}

/// Lets two controllers make the same change, and demands that both return. Returns whether the second one lost.
pub(crate) fn loses_against_same_change(cfg: &Config) -> bool {
    cfg.phase("a controller pauses, and another one makes the same change");
    let (mut second, new) = (cfg.successor(), cfg.swapped(&[MOVING]));
    let Some(first) = cfg.pause_change_at(0, Counted::WithGroups, &new) else {
        cfg.not_exercised("the controller has called no group");
        return false;
    };
    let loses = second.change_config_to(&new).is_err();
    first.resume(Resume::Late);
    first.check_returns();
    loses
}

/// Two controllers may want the very same configuration. Neither may wait for the other.
#[test]
fn same_change_5C() {
    targeted_test(NO_SNAPSHOTS, |cfg| {
        loses_against_same_change(cfg);
    });
}
