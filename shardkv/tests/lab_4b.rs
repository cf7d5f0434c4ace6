//! Lab 4B: groups of servers share the keys, and hand shards to each other when groups join and leave.
//!
//! These are MIT's tests, and check no more than those. Further checks belong in `targeted`.

use std::time::Duration;

use labtest::{Limit, rules};
use rand::RngExt;
use shardctrler::Config as Configuration;

use crate::appends;
use crate::config::limits::{HEALTHY, SERVED, SPARE_BYTES};
use crate::config::{
    Config, GROUPS, NO_SNAPSHOTS, Net, OPERATION, ask_each_shard, members, mit_test, shard_of,
};
use crate::load::{Appenders, CLERKS, Keys};

/// The shards do not move. While one of two groups is down, half of the keys are not served, and the others
/// are.
#[test]
fn static_shards_4B() {
    mit_test(Net::Reliable, NO_SNAPSHOTS, |cfg| {
        cfg.join(&[100]);
        let config = cfg.join(&[101]);
        let keys = Keys::put(cfg, &mut cfg.clerk(), CLERKS, 20);
        keys.check(&mut cfg.clerk());

        cfg.phase("one of two groups is down: ten clerks ask for a key of each shard, and five are answered");
        cfg.shut_down(101);
        cfg.check_log_sizes();
        let gets: Vec<_> = (0..CLERKS)
            .map(|key| cfg.spawn(format!("get of {key}"), move |cfg| drop(cfg.clerk().get(&key.to_string()))))
            .collect();
        let count_answered = || gets.iter().filter(|get| get.is_done_within(Duration::ZERO)).count();
        for served in 1..=keys_of(&config, 100).len() {
            let is_served = cfg.demand(HEALTHY).wait(&mut || count_answered() >= served);
            cfg.check_under(&rules::SHARDS_SERVED, is_served, || {
                format!(
                    "no waiting get for a shard of group 100 has returned for {HEALTHY}, while group 101 is down"
                )
            });
        }
        cfg.sleep(HEALTHY.duration());
        let answered = count_answered();
        cfg.check_under(&rules::ONE_OWNER, answered == CLERKS / 2, || {
            format!("{answered} of {CLERKS} gets were answered while one of two groups was down, expected half of \
                     them")
        });

        cfg.phase("it is back, and so are all keys");
        cfg.start(101);
        keys.check(&mut cfg.clerk());
        gets.into_iter().for_each(|get| get.join());
    });
}

/// A group joins and leaves, and shards move accordingly.
#[test]
fn join_leave_4B() {
    mit_test(Net::Reliable, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        let mut keys = Keys::put(cfg, &mut clerk, 10, 5);
        cfg.join(&[101]);
        keys.check_and_append(cfg, &mut clerk);
        cfg.leave(&[100]);
        keys.check_and_append(cfg, &mut clerk);
        cfg.demand_all_shards();
        cfg.check_log_sizes();
        cfg.phase("the group that has left is shut down");
        cfg.shut_down(100);
        keys.check(&mut clerk);
    });
}

/// Groups come and go, and restart from snapshots.
#[test]
fn snapshots_4B() {
    mit_test(Net::Reliable, Some(1000), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        let mut keys = Keys::put(cfg, &mut clerk, 30, 20);
        cfg.join(&[101]);
        cfg.join(&[102]);
        cfg.leave(&[100]);
        keys.check_and_append(cfg, &mut clerk);
        cfg.leave(&[101]);
        cfg.join(&[100]);
        keys.check_and_append(cfg, &mut clerk);
        cfg.sleep_ms(1000);
        keys.check(&mut clerk);
        cfg.sleep_ms(1000);
        cfg.check_log_sizes();
        cfg.phase("all groups crash and are back");
        GROUPS.into_iter().for_each(|id| cfg.shut_down(id));
        GROUPS.into_iter().for_each(|id| cfg.start(id));
        keys.check(&mut clerk);
    });
}

/// One server of each group misses changes of the configuration, and later another one does.
#[test]
fn missed_changes_4B() {
    mit_test(Net::Reliable, Some(1000), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        let mut keys = Keys::put(cfg, &mut clerk, 10, 20);
        cfg.join(&[101]);
        keys.check(&mut clerk);
        let one_of_each = |nth: usize| GROUPS.map(|id| members(id).start + nth);

        cfg.phase("the first server of each group is down");
        one_of_each(0).into_iter().for_each(|server| cfg.shut_down_server(server));
        cfg.join(&[102]);
        cfg.leave(&[101]);
        cfg.leave(&[100]);
        keys.check_and_append(cfg, &mut clerk);
        cfg.join(&[101]);
        keys.check_and_append(cfg, &mut clerk);
        one_of_each(0).into_iter().for_each(|server| cfg.start_server(server));
        keys.check_and_append(cfg, &mut clerk);
        cfg.sleep_ms(2000);

        cfg.phase("the second server of each group is down");
        one_of_each(1).into_iter().for_each(|server| cfg.shut_down_server(server));
        cfg.join(&[100]);
        cfg.leave(&[102]);
        keys.check_and_append(cfg, &mut clerk);
        one_of_each(1).into_iter().for_each(|server| cfg.start_server(server));
        keys.check(&mut clerk);
    });
}

/// Clerks continue while groups join, leave, crash and restart.
#[test]
fn concurrent_changes_4B() {
    mit_test(Net::Reliable, Some(100), |cfg| {
        cfg.join(&[100]);
        let appenders = Appenders::start(cfg, 10);
        cfg.sleep_ms(150);
        cfg.join(&[101]);
        cfg.sleep_ms(500);
        cfg.join(&[102]);
        cfg.sleep_ms(500);
        cfg.leave(&[100]);
        cfg.phase("the groups are shut down, one after the other, and all start again");
        for id in GROUPS {
            cfg.shut_down(id);
            cfg.sleep_ms(100);
        }
        cfg.leave(&[102]);
        cfg.sleep_ms(100);
        GROUPS.into_iter().for_each(|id| cfg.start(id));
        cfg.sleep_ms(100);
        cfg.join(&[100]);
        cfg.leave(&[101]);
        cfg.sleep_ms(500);
        cfg.join(&[101]);
        cfg.sleep_ms(1000);
        appenders.stop(cfg);
    });
}

/// Like `concurrent_changes_4B`, with long pauses between the changes. Groups are also down while nothing
/// changes.
#[test]
fn concurrent_slow_changes_4B() {
    mit_test(Net::Reliable, NO_SNAPSHOTS, |cfg| {
        cfg.join(&[101]);
        cfg.join(&[100]);
        cfg.join(&[102]);
        let appenders = Appenders::start(cfg, 100);
        cfg.leave(&[100]);
        cfg.leave(&[102]);
        cfg.sleep_ms(2000);
        cfg.join(&[100]);
        cfg.join(&[102]);
        cfg.leave(&[101]);
        cfg.sleep_ms(2000);
        cfg.join(&[101]);
        cfg.leave(&[100]);
        cfg.leave(&[102]);
        cfg.sleep_ms(2000);
        cfg.phase("two groups are down for a second");
        cfg.shut_down(101);
        cfg.shut_down(102);
        cfg.sleep_ms(1000);
        cfg.start(101);
        cfg.start(102);
        cfg.sleep_ms(2000);
        appenders.stop(cfg);
    });
}

/// All groups crash again and again while shards move.
#[test]
fn concurrent_restarts_4B() {
    mit_test(Net::Reliable, Some(300), |cfg| {
        let mut random = cfg.rng("pauses");
        cfg.join(&[100]);
        let appenders = Appenders::start(cfg, 30);
        for _ in 0..4 {
            cfg.join(&[102, 101]);
            cfg.sleep_ms(random.random_range(0..900));
            cfg.phase("all groups crash and are back");
            GROUPS.into_iter().for_each(|id| cfg.shut_down(id));
            GROUPS.into_iter().for_each(|id| cfg.start(id));
            cfg.sleep_ms(random.random_range(0..900));
            cfg.leave(&[101, 102]);
            cfg.sleep_ms(random.random_range(0..900));
        }
        cfg.sleep_ms(2000);
        appenders.stop(cfg);
    });
}

/// Messages between clerks, groups and the controller are lost.
#[test]
fn unreliable_4B() {
    mit_test(Net::Unreliable, Some(100), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        let mut keys = Keys::put(cfg, &mut clerk, 10, 20);
        cfg.join(&[101]);
        cfg.join(&[102]);
        cfg.leave(&[100]);
        for _ in 0..2 {
            keys.check_and_append(cfg, &mut clerk);
        }
        cfg.join(&[100]);
        cfg.leave(&[101]);
        for _ in 0..2 {
            keys.check(&mut clerk);
        }
    });
}

/// Like `unreliable_4B`, with many clerks at once.
#[test]
fn unreliable_concurrent_4B() {
    mit_test(Net::Unreliable, Some(100), |cfg| {
        cfg.join(&[100]);
        let appenders = Appenders::start(cfg, 0);
        change_again_and_again(cfg);
        cfg.network().set_faults(labrpc::Faults::reliable());
        appenders.stop(cfg);
    });
}

/// Clerks share keys, and read, put and append at random. The history tells whether the answers were right.
#[test]
fn unreliable_linearizable_4B() {
    mit_test(Net::Unreliable, Some(100), |cfg| {
        cfg.join(&[100]);
        let clerks: Vec<_> = (0..CLERKS)
            .map(|client| {
                cfg.spawn(format!("client {client}"), move |cfg| {
                    let (mut clerk, mut random) = (cfg.clerk(), cfg.rng(&format!("client {client}")));
                    for number in 0..40 {
                        let key = random.random_range(0..CLERKS).to_string();
                        let text = appends::text(client, number);
                        if random.random_bool(0.5) {
                            clerk.append(&key, &text);
                        } else if random.random_bool(0.1) {
                            clerk.put(&key, &text);
                        } else {
                            clerk.get(&key);
                        }
                    }
                })
            })
            .collect();
        change_again_and_again(cfg);
        clerks.into_iter().for_each(|clerk| clerk.join());
    });
}

fn change_again_and_again(cfg: &Config) {
    cfg.sleep_ms(150);
    cfg.join(&[101]);
    cfg.sleep_ms(500);
    cfg.join(&[102]);
    cfg.sleep_ms(500);
    cfg.leave(&[100]);
    cfg.sleep_ms(500);
    cfg.leave(&[101]);
    cfg.sleep_ms(500);
    cfg.join(&[101, 100]);
    cfg.sleep_ms(2000);
}

/// Challenge 1: a group deletes the shards that it has given away. All values together have 30,000 bytes.
#[test]
fn deletion_4B() {
    mit_test(Net::Reliable, Some(1), |cfg| {
        const KEYS: usize = 30;
        const LENGTH: usize = 1000;
        const NEEDED: usize = 3 * KEYS * LENGTH;
        /// The number of values that are read before the disks are measured. A server may keep its last answer for
        /// each clerk and shard (section 8). The limit has room for three such answers, but not for all earlier ones.
        const READ: usize = 3;
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        let keys = Keys::put(cfg, &mut clerk, KEYS, LENGTH);
        keys.check_first(&mut clerk, READ);
        for _ in 0..2 {
            cfg.join(&[101]);
            cfg.leave(&[100]);
            cfg.join(&[102]);
            cfg.sleep_ms(3000);
            keys.check_first(&mut clerk, READ);
            cfg.leave(&[101]);
            cfg.join(&[100]);
            cfg.leave(&[102]);
            cfg.sleep_ms(3000);
            keys.check_first(&mut clerk, READ);
        }
        cfg.join(&[101]);
        cfg.join(&[102]);
        for _ in 0..3 {
            cfg.sleep_ms(1000);
            keys.check_first(&mut clerk, READ);
        }
        let sizes =
            || Vec::from_iter(GROUPS.into_iter().flat_map(members).map(|server| cfg.disk_size(server)));
        let spare = || sizes().iter().sum::<usize>().saturating_sub(NEEDED) as u64;
        let are_small =
            cfg.disks_shrink(&mut || ask_each_shard(&mut clerk), &|| cfg.is_within(SPARE_BYTES, spare()));
        let (sizes, max) = (sizes(), NEEDED as u64 + SPARE_BYTES.amount());
        let total: usize = sizes.iter().sum();
        keys.check(&mut clerk);
        let is_uneven =
            |group: &[usize]| group.iter().any(|size| group.iter().any(|other| *size > 2 * other));
        cfg.check_under(&rules::GIVEN_AWAY_DELETED, are_small, || {
            format!(
                "the nine servers have {total} bytes on their disks, more than {max}, for values of {} bytes: \
                 {sizes:?}{}\n\
                 usual causes: a shard that stays at its old owner, or answers other than each clerk's last",
                KEYS * LENGTH,
                if sizes.chunks(3).any(is_uneven) {
                    ". The sizes within a group differ"
                } else {
                    ""
                }
            )
        });
    });
}

/// The keys among `"0"` to `"9"` whose shards a group owns.
pub(crate) fn keys_of(config: &Configuration, id: u64) -> Vec<String> {
    let keys = (0..CLERKS).map(|key| key.to_string());
    keys.filter(|key| config.shards[shard_of(key)] == id).collect()
}

/// Challenge 2: a change that can never be completed does not affect the shards that stay.
#[test]
fn unaffected_shards_4B() {
    mit_test(Net::Unreliable, Some(100), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        (0..CLERKS).for_each(|key| clerk.put(&key.to_string(), "100"));
        let config = cfg.join(&[101]);
        cfg.demand_all_shards();
        let keys = keys_of(&config, 101);
        keys.iter().for_each(|key| clerk.put(key, "101"));
        cfg.wait_for_deletions();
        cfg.phase("group 100 is down for good and leaves: group 101 still serves its own shards");
        cfg.shut_down(100);
        // No clerk is at work, so the next entry in the group's log is the new configuration.
        let logs = || Vec::from_iter(members(101).map(|server| cfg.cluster().disk(server).state()));
        let before = logs();
        cfg.leave(&[100]);
        cfg.prepare_stage("group 101 did not begin the change", &mut || logs() != before);
        cfg.sleep_ms(1000);
        for key in &keys {
            check_served_within(cfg, key, "101", OPERATION);
        }
    });
}

/// Challenge 2: each shard is served as soon as it has arrived, although others will never arrive.
#[test]
fn partial_migration_4B() {
    mit_test(Net::Unreliable, Some(100), |cfg| {
        let mut clerk = cfg.clerk();
        let config = cfg.join(&GROUPS);
        (0..CLERKS).for_each(|key| clerk.put(&key.to_string(), "100"));
        cfg.phase("group 100 is down for good and leaves with group 102: group 101 serves the shards of 102");
        cfg.shut_down(100);
        cfg.leave(&[100, 102]);
        cfg.sleep_ms(1000);
        for key in &keys_of(&config, 102) {
            check_served_within(cfg, key, "100", OPERATION);
        }
    });
}

/// Fails unless `key` has this value and can be written, within [`SERVED`].
#[track_caller]
pub(crate) fn check_served(cfg: &Config, key: &str, expected: &str) {
    check_served_within(cfg, key, expected, SERVED);
}

#[track_caller]
fn check_served_within(cfg: &Config, key: &str, expected: &str, limit: Limit) {
    let (asked, value) = (key.to_owned(), expected.to_owned());
    let served = cfg.spawn(format!("get and put of {key}"), move |cfg| {
        let mut clerk = cfg.clerk();
        clerk.check(&asked, &value);
        clerk.append(&asked, "+");
        clerk.check(&asked, &format!("{value}+"));
    });
    cfg.check_under(&rules::SHARDS_SERVED, cfg.finishes(&served, limit), || {
        format!(
            "two gets and an append of key {key:?} in shard {} have not finished within {limit}, although the \
             groups that they need are running\n\
             this test is about: A group hands over or serves each shard that it has, also while it waits for others",
            shard_of(key)
        )
    });
}
