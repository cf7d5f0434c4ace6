//! Mistakes that the original tests of the controller do not find: requests that come twice, ids that cannot
//! exist, a leader that does not know that it was replaced, and replicas that compute different results.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labrpc::{Fate, Faults, Kind, Notice};
use labtest::{Task, rules};
use parking_lot::Mutex;
use shardctrler::{Refused, SHARDS};

use crate::admin::Admin;
use crate::config::{Config, ELECTION, Endpoint, MESSAGE, SERVERS, ctrler_test, groups};
use crate::configurations::shown;

/// Many groups, with ids in no order. A solution that iterates over a hash map makes different configurations
/// on each server. The end of every test asks each server, as leader, for all of them.
#[test]
fn replicas_agree_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut admin = cfg.admin();
        admin.join(groups(&[907, 12, 5_000_000_000]));
        admin.join(groups(&[77]));
        admin.join(groups(&[31, 8]));
        admin.leave(&[12]);
        admin.join(groups(&[1, 2, 3, 4, 5, 6, 7]));
        admin.leave(&[77, 1, 4]);
        admin.join(groups(&[12]));
        cfg.check_groups(&mut admin, &[2, 3, 5, 6, 7, 8, 12, 31, 907, 5_000_000_000]);
    });
}

/// Each request arrives three times, and its first answer is lost. It still makes only one configuration.
#[test]
fn repeated_requests_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let answered = Mutex::new(HashSet::new());
        cfg.on_clerks_messages(move |envelope| match envelope.kind {
            Kind::Request => Fate::Duplicate(2),
            Kind::Reply if answered.lock().insert(envelope.args.to_vec()) => Fate::Drop(Notice::AtOnce),
            Kind::Reply => Fate::Deliver,
        });
        let mut admin = cfg.admin();
        let before = admin.latest().number;
        admin.join(groups(&[1]));
        admin.join(groups(&[2]));
        admin.move_shard(0, 2);
        admin.leave(&[1]);
        let made = cfg.check_groups(&mut admin, &[2]).number - before;
        cfg.check_under(&rules::EXECUTED_ONCE, made == 4, || {
            format!("four requests, each sent several times, made {made} configurations, expected 4")
        });

        cfg.phase("a group joins and leaves; then copies of all requests arrive late");
        cfg.repeat_later(|| {
            admin.join(groups(&[3]));
            admin.leave(&[3]);
        });
        let latest = cfg.admin().query_all().number;
        cfg.check_under(&rules::EXECUTED_ONCE, latest == before + 6, || {
            format!(
                "copies of two executed requests arrived late, and the latest configuration became {latest}, \
                 expected {}",
                before + 6
            )
        });
    });
}

/// A change and a query outlast a long outage.
#[test]
fn clerks_never_give_up_4A() {
    labtest::needs_virtual_time("the outage is long");
    ctrler_test(Faults::reliable(), |cfg| {
        let [mut changer, mut reader] = [cfg.admin(), cfg.admin()];
        changer.join(groups(&[1]));
        let first = reader.latest().number;
        let tasks = cfg.cluster().outage(
            |caller, _| caller.server().is_none(),
            || {
                let change = cfg.spawn("a change", move |_| changer.join(groups(&[2])));
                [change, cfg.spawn("a query", move |_| drop(reader.query(Some(first))))]
            },
        );
        tasks.into_iter().for_each(Task::join);
        cfg.check_groups(&mut cfg.admin(), &[1, 2]);
    });
}

/// Messages are lost, late and duplicated, while clerks change the configuration.
#[test]
fn unreliable_4A() {
    ctrler_test(Faults { duplicate: 0.1, long_request_delay: 0.05, ..Faults::unreliable() }, |cfg| {
        let clerk = |clerk: u64| {
            cfg.spawn(format!("clerk of group {clerk}"), move |cfg| {
                let mut admin = cfg.admin();
                for _ in 0..3 {
                    admin.join(groups(&[clerk, 100 + clerk]));
                    admin.leave(&[100 + clerk]);
                    admin.leave(&[clerk]);
                }
                admin.join(groups(&[clerk]));
            })
        };
        let clerks: Vec<_> = (1..=4).map(clerk).collect();
        clerks.into_iter().for_each(|clerk| clerk.join());
        let made = cfg.admin().query_all().number;
        cfg.check_under(&rules::EXECUTED_ONCE, made == 4 * 10, || {
            format!("40 requests made {made} configurations, expected 40")
        });
        cfg.check_groups(&mut cfg.admin(), &[1, 2, 3, 4]);
    });
}

/// A change that names an impossible group or shard is refused, and makes no configuration.
#[test]
fn refused_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut admin = cfg.admin();
        admin.join(groups(&[1, 2]));
        // Leave the shares uneven, so that any other change would move shards.
        admin.move_shard(0, 1);
        admin.move_shard(9, 1);
        let before = admin.query_all();
        type Change = fn(&mut Admin) -> Result<(), Refused>;
        let impossible: [(&str, Change); 6] = [
            ("a join of an existing group", |admin| admin.try_join(groups(&[3, 1]))),
            ("a join of group 0, which does not exist", |admin| admin.try_join(groups(&[0]))),
            ("a leave of an unknown group", |admin| admin.try_leave(&[2, 3])),
            ("a move to an unknown group", |admin| admin.try_move(4, 3)),
            ("a move to group 0, which does not exist", |admin| admin.try_move(4, 0)),
            ("a move of shard 10 of 0 to 9", |admin| admin.try_move(10, 1)),
        ];
        for (what, change) in impossible {
            let result = change(&mut admin);
            cfg.check_under(&rules::CHANGES_REFUSED, result.is_err(), || {
                format!("{what} was accepted, expected a refusal")
            });
            let after = admin.latest();
            cfg.check_under(&rules::CHANGES_REFUSED, after == before, || {
                format!("{what} was refused, but {} still became {}", shown(&before), shown(&after))
            });
        }
        cfg.phase("a leave that names an id twice is accepted");
        admin.leave(&[1, 1]);
        cfg.check_groups(&mut admin, &[2]);
    });
}

/// A change is refused that would be possible later. The refused request must stay refused: when its first
/// answer was lost and its clerk repeats it, and when a copy of it arrives long after.
///
/// "If it receives a command whose serial number has already been executed, it responds immediately without
/// re-executing the request" (section 8). A request that was refused counts as executed too.
#[test]
fn refused_for_good_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        type Change = fn(&mut Admin) -> Result<(), Refused>;
        let changes: [(&str, Change, Change); 3] = [
            (
                "a join of group 1, which was there,",
                |admin| admin.try_join(groups(&[1])),
                |admin| admin.try_leave(&[1]),
            ),
            (
                "a leave of group 3, which was not there,",
                |admin| admin.try_leave(&[3]),
                |admin| admin.try_join(groups(&[3])),
            ),
            (
                "a move to group 4, which was not there,",
                |admin| admin.try_move(0, 4),
                |admin| admin.try_join(groups(&[4])),
            ),
        ];
        let mut admin = cfg.admin();
        admin.join(groups(&[1, 2]));
        for (what, refused, possible_after) in changes {
            cfg.phase(format!("{what} is refused"));
            let mut after = None;
            cfg.repeat_later(|| {
                let result = refused(&mut cfg.admin());
                cfg.check_under(&rules::CHANGES_REFUSED, result.is_err(), || format!("{what} was accepted"));
                cfg.check(possible_after(&mut admin).is_ok(), || "a valid change was refused".to_owned());
                after = Some(admin.query_all());
            });
            let (after, latest) = (after.expect("it was asked for"), cfg.admin().query_all());
            cfg.check_under(&rules::EXECUTED_ONCE, after == latest, || {
                format!(
                    "{what} was refused, then became valid, and late copies of the requests arrived: {} became {}\n\
                     this test is about: A request must not be executed again, even if it was refused",
                    shown(&after),
                    shown(&latest)
                )
            });
        }

        repeat_a_refused_join(cfg, &mut admin);
    });
}

/// A join of group 2, which exists, must get the same answer after that group has left.
fn repeat_a_refused_join(cfg: &Config, admin: &mut Admin) {
    cfg.phase("a join is refused, and its answers are lost until it would be valid");
    let (mut unlucky, leader) = (cfg.admin(), cfg.leader());
    let term = || cfg.cluster().state(leader).map(|state| state.term);
    let (name, first_term) = (unlucky.name().to_owned(), term());
    let has_answered = Arc::new(AtomicBool::new(false));
    let answered = has_answered.clone();
    cfg.on_clerks_messages(move |envelope| {
        if envelope.to != name {
            return Fate::Deliver;
        }
        answered.fetch_or(Endpoint::of(envelope.from) == Endpoint::Server(leader), Ordering::SeqCst);
        Fate::Drop(Notice::AtOnce)
    });
    let join = cfg.spawn("a clerk without answers", move |_| unlucky.try_join(groups(&[2])));
    // A server may first answer that it is still at work, so the clerk gets time for several attempts.
    cfg.sleep(ELECTION / 2);
    let refusal = cfg.prepare(MESSAGE.duration(), "the leader did not answer the join in its term", || {
        (has_answered.load(Ordering::SeqCst) && term() == first_term).then_some(())
    });
    admin.leave(&[2]);
    let before = admin.query_all();
    cfg.on_clerks_messages(|_| Fate::Deliver);
    let (result, latest) = (join.join(), cfg.admin().query_all());
    if refusal.is_some() {
        cfg.check_under(&rules::EXECUTED_ONCE, result.is_err() && before == latest, || {
            format!(
                "a join of group 2, which was there, got no answer; the group left, and the clerk asked \
                 again: the answer is {result:?}, and {} became {}\n\
                 this test is about: A repeated request must get its first answer again, here the refusal",
                shown(&before),
                shown(&latest)
            )
        });
    }
}

/// There are more groups than shards, so some groups have none. Then all groups leave, and others join.
/// Each change must move as few shards as possible.
#[test]
fn more_groups_than_shards_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut admin = cfg.admin();
        let many: Vec<u64> = (1..=12).collect();
        for &id in &many {
            admin.join(groups(&[id]));
        }
        cfg.check_groups(&mut admin, &many);
        admin.leave(&many[..11]);
        cfg.check_groups(&mut admin, &[12]);
        admin.leave(&[12]);
        cfg.check_groups(&mut admin, &[]);
        admin.join(groups(&[13]));
        cfg.check_groups(&mut admin, &[13]);

        cfg.phase("moves leave one group with all shards; when another leaves, they are shared evenly again");
        admin.join(groups(&[14, 15]));
        (0..SHARDS).for_each(|shard| admin.move_shard(shard, 13));
        admin.leave(&[15]);
        cfg.check_groups(&mut admin, &[13, 14]);

        admin.join(groups(&Vec::from_iter(100..108)));
        five_more_come_and_go(cfg, &mut admin, 1);
        five_more_come_and_go(cfg, &mut admin, 5);
    });
}

/// Five groups join ten others, and leave again, `at_once` at a time. The record of configurations checks each change.
fn five_more_come_and_go(cfg: &Config, admin: &mut Admin, at_once: usize) {
    cfg.phase("five more groups join and leave: no shard moves between the others");
    // Some ids are lower than those of the other groups, and some are higher: the order of ids must not
    // decide which group keeps a shard.
    let ids = [1, 2, 3, 2004, 2005];
    ids.chunks(at_once).for_each(|ids| admin.join(groups(ids)));
    ids.chunks(at_once).for_each(|ids| admin.leave(ids));
    admin.query_all();
}

/// All servers crash at once, and know everything when they are back.
#[test]
fn restart_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut admin = cfg.admin();
        for id in 1..=5 {
            admin.join(groups(&[id]));
            let before = admin.query_all();
            (0..SERVERS).for_each(|server| cfg.shut_down(server));
            (0..SERVERS).for_each(|server| cfg.start(server));
            let after = admin.latest();
            cfg.check_under(&rules::SAME_CONFIGURATION, before == after, || {
                format!("the latest configuration was {}, and is now {}", shown(&before), shown(&after))
            });
        }
    });
}

/// A leader that was replaced and does not know it must not give an old configuration as the latest.
#[test]
fn deposed_leader_4A() {
    ctrler_test(Faults::reliable(), |cfg| {
        let mut admin = cfg.admin();
        admin.join(groups(&[1]));
        let old = cfg.leader();
        cfg.phase(format!("server {old} is cut off, and another leads"));
        cfg.cut_off(old);
        let others: Vec<usize> = (0..SERVERS).filter(|&server| server != old).collect();
        let mut elsewhere = cfg.admin_at(&others);
        elsewhere.join(groups(&[2]));
        let now = elsewhere.latest().number;
        let mut its = cfg.admin_at(&[old]);
        let was_asked = Arc::new(AtomicBool::new(false));
        let (asks, name) = (was_asked.clone(), its.name().to_owned());
        cfg.on_clerks_messages(move |envelope| {
            let is_query = envelope.from == name && Endpoint::of(envelope.to) == Endpoint::Server(old);
            asks.fetch_or(is_query, Ordering::SeqCst);
            Fate::Default
        });
        let asked = cfg.spawn("a clerk that reaches only the old leader", move |_| its.latest().number);
        let _ = cfg.prepare(MESSAGE.duration(), "the clerk did not ask the old leader", || {
            was_asked.load(Ordering::SeqCst).then_some(())
        });
        cfg.sleep(ELECTION);
        cfg.connect_all();
        // The old leader may lead again, or may have answered already. The clerk may also wait for ever.
        if asked.is_done_within(ELECTION) {
            let told = asked.join();
            cfg.check_under(&rules::SAME_CONFIGURATION, told >= now, || {
                format!(
                    "a clerk that first reached only server {old}, the old leader, got configuration {told} as the \
                     latest, but it is {now}"
                )
            });
        }
    });
}
