//! Lab 4A: a service that assigns each shard to a group of servers.

use labrpc::Faults;
use labtest::rules;
use shardctrler::{Config as Configuration, SHARDS};

use crate::admin::Admin;
use crate::config::{Config, SERVERS, ctrler_test, groups};
use crate::configurations::shown;

/// Groups come and go, one at a time.
#[test]
fn basic_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut admin = cfg.admin();
        let mut history = vec![cfg.check_groups(&mut admin, &[])];

        cfg.phase("one group, then two, then one, then none");
        admin.join(groups(&[1]));
        history.push(cfg.check_groups(&mut admin, &[1]));
        admin.join(groups(&[2]));
        history.push(cfg.check_groups(&mut admin, &[1, 2]));
        let latest = admin.latest();
        cfg.check(latest.groups == groups(&[1, 2]), || {
            format!(
                "the groups are {:?}, expected the servers that joined, {:?}",
                latest.groups,
                groups(&[1, 2])
            )
        });
        admin.leave(&[1]);
        history.push(cfg.check_groups(&mut admin, &[2]));
        admin.leave(&[2]);
        history.push(cfg.check_groups(&mut admin, &[]));

        cfg.phase("old configurations are still known, whichever server is down");
        for server in 0..SERVERS {
            cfg.shut_down(server);
            for old in &history {
                let now = admin.query(Some(old.number));
                cfg.check_under(&rules::SAME_CONFIGURATION, now == *old, || {
                    format!(
                        "a clerk asked for configuration {} and got {}, but now gets {}: a query must see \
                         every change that has returned (section 8)",
                        old.number,
                        shown(old),
                        shown(&now)
                    )
                });
            }
            cfg.start(server);
        }

        moves(cfg, &mut admin);
        many_clerks(cfg, &mut admin, 1);
        check_survivors_keep_their_shards(cfg, &mut admin, 1);
    });
}

/// Several groups join or leave with one request.
#[test]
fn multi_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut admin = cfg.admin();
        cfg.check_groups(&mut admin, &[]);

        cfg.phase("two groups join at once, then one; two leave at once");
        admin.join(groups(&[1, 2]));
        cfg.check_groups(&mut admin, &[1, 2]);
        admin.join(groups(&[3]));
        cfg.check_groups(&mut admin, &[1, 2, 3]);
        admin.leave(&[1, 3]);
        cfg.check_groups(&mut admin, &[2]);
        admin.leave(&[2]);

        many_clerks(cfg, &mut admin, 3);
        check_survivors_keep_their_shards(cfg, &mut admin, 5);

        cfg.phase("the leader crashes, and the next one has the same configurations");
        let before = admin.latest();
        cfg.shut_down(cfg.leader());
        let after = admin.latest();
        cfg.check_under(&rules::SAME_CONFIGURATION, before == after, || {
            format!("the latest configuration was {}, and is now {}", shown(&before), shown(&after))
        });
    });
}

/// Each shard moves to the group that was named.
fn moves(cfg: &Config, admin: &mut Admin) {
    cfg.phase("shards are moved one by one");
    admin.join(groups(&[503, 504]));
    let home = |shard: usize| if shard < SHARDS / 2 { 503 } else { 504 };
    for shard in 0..SHARDS {
        let before = admin.latest();
        admin.move_shard(shard, home(shard));
        let after = admin.latest();
        cfg.check(before.shards[shard] == home(shard) || after.number > before.number, || {
            format!("shard {shard} was moved, but the latest configuration is still {}", before.number)
        });
    }
    let latest = admin.latest();
    let expected: Vec<u64> = (0..SHARDS).map(home).collect();
    cfg.check_under(&rules::SHARDS_BALANCED, latest.shards[..] == expected, || {
        format!("shards belong to {:?}, expected {expected:?}", latest.shards)
    });

    cfg.phase("moves leave one group with all shards; when another leaves, they are shared evenly again");
    admin.join(groups(&[505]));
    (0..SHARDS).for_each(|shard| admin.move_shard(shard, 503));
    admin.query_all();
    admin.leave(&[505]);
    cfg.check_groups(admin, &[503, 504]);
    admin.leave(&[503, 504]);
}

/// Ten clerks work at once. Each adds `each` groups that stay, and as many that leave again.
fn many_clerks(cfg: &Config, admin: &mut Admin, each: u64) {
    cfg.phase("ten clerks have groups join and leave, all at the same time");
    let ids = move |clerk: u64| -> Vec<u64> { (0..each).map(|nth| 100 + 10 * clerk + nth).collect() };
    let clerk = |clerk: u64| {
        cfg.spawn(format!("clerk of groups {:?}", ids(clerk)), move |cfg| {
            let mut admin = cfg.admin();
            let passing: Vec<u64> = ids(clerk).into_iter().map(|id| id + 1000).collect();
            admin.join(groups(&passing));
            admin.join(groups(&ids(clerk)));
            admin.leave(&passing);
        })
    };
    let clerks: Vec<_> = (0..10).map(clerk).collect();
    clerks.into_iter().for_each(|clerk| clerk.join());
    let stay: Vec<u64> = (0..10).flat_map(ids).collect();
    cfg.check_groups(admin, &stay);
}

/// Five groups join, and leave again, `at_once` at a time. No shard moves between groups that exist before
/// and after.
fn check_survivors_keep_their_shards(cfg: &Config, admin: &mut Admin, at_once: usize) {
    cfg.phase("five more groups join and leave: no shard moves between the others");
    let check = |before: &Configuration, after: &Configuration| {
        for shard in 0..SHARDS {
            let (from, to) = (before.shards[shard], after.shards[shard]);
            let both_stay =
                [from, to].iter().all(|id| before.groups.contains_key(id) && after.groups.contains_key(id));
            cfg.check_under(&rules::SHARDS_BALANCED, from == to || !both_stay, || {
                format!(
                    "shard {shard} moved from group {from} to {to}, although both groups existed before and after"
                )
            });
        }
    };
    // Some ids are lower than those of the other groups, and some are higher: the order of ids must not
    // decide which group keeps a shard.
    let ids = [1, 2, 3, 2004, 2005];
    let mut before = admin.query_all();
    for ids in ids.chunks(at_once) {
        admin.join(groups(ids));
        let after = admin.query_all();
        check(&before, &after);
        before = after;
    }
    for ids in ids.chunks(at_once) {
        admin.leave(ids);
        let after = admin.query_all();
        check(&before, &after);
        before = after;
    }
}
