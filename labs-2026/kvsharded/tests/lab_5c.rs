//! Lab 5C: several controllers run at once, and a controller that was replaced comes back.

use std::collections::BTreeSet;

use kvsharded::{ConfigError, Gid, SHARDS};
use labtest::rules;
use labtest::swarm::Operation;
use rand::rngs::StdRng;

use crate::config::limits::REPLACED_CONTROLLER;
use crate::config::{
    Config, NO_SNAPSHOTS, Net, SNAPSHOTS, STORM, TestController, Workers, random_successor, sharded_test,
};
use crate::lab_5b::{replace_controller, replace_stuck_controller};
use crate::load::{Keys, Writers};

/// Starts four controllers. Each keeps adding and removing one of the groups 2 to 5, and returns the numbers
/// that it has competed for.
fn start_rivals(cfg: &Config) -> Workers<BTreeSet<u64>> {
    (2..=5).for_each(|gid| cfg.start_group(gid));
    cfg.phase("four controllers compete: each adds and removes a group of its own");
    let clone = cfg.clone();
    Workers::start(cfg, "rival", 4, move |rival, stop| {
        let mut numbers = BTreeSet::new();
        while !stop.is_requested() {
            let mut controller = clone.successor();
            let new = clone.toggled(&controller.query(), 2 + rival as Gid);
            numbers.insert(new.num);
            match controller.change_config_to(&new) {
                Err(ConfigError::Superseded(_)) => clone.sleep_ms(clone.random_below(100)),
                result => {
                    controller.check_result(result, Ok(()), "a controller that loses returns `Superseded`")
                }
            }
        }
        numbers
    })
}

/// Stops the controllers. As at MIT, none of them need have won: `rival_at_each_step_5C` demands that.
#[track_caller]
fn stop_rivals(cfg: &Config, rivals: Workers<BTreeSet<u64>>) {
    cfg.phase("the controllers end");
    let wanted = Vec::from_iter(rivals.finish().into_iter().flatten());
    let numbers = BTreeSet::from_iter(wanted.iter().copied());
    cfg.reached(numbers.len() < wanted.len(), "no two controllers wanted the same number");
    cfg.reached(cfg.latest().num > 1, "no controller won a number");
}

/// Fails unless the configuration with this number is current. All controllers that wanted it have returned.
#[track_caller]
pub(crate) fn check_one_has_won(cfg: &Config, num: u64) {
    let found = cfg.controller().query().num;
    cfg.check_under(&rules::CHANGES_FINISH, found == num, || {
        format!(
            "all controllers that competed for number {num} have returned, but configuration {found} is current\n\
             rule: one of them wins, and finishes its change"
        )
    });
}

fn compete(cfg: &Config) {
    let mut clerk = cfg.clerk();
    let keys = Keys::sixty(&mut clerk, 0);
    let rivals = start_rivals(cfg);
    cfg.sleep_ms(2000);
    stop_rivals(cfg, rivals);
    keys.check(&mut clerk);
}

/// Four controllers want different configurations with the same number.
#[test]
fn concurrent_reliable_5C() {
    sharded_test(Net::Reliable, 5, NO_SNAPSHOTS, |cfg| {
        compete(cfg);
    });
}

/// Four controllers compete while messages are lost, so that puts to the store return `Maybe`.
#[test]
fn concurrent_unreliable_5C() {
    sharded_test(Net::Unreliable, 5, NO_SNAPSHOTS, |cfg| {
        compete(cfg);
    });
}

/// In each round a second controller finishes a join or a leave, and the first comes back for a while. As at MIT,
/// the group has left by then, the first controller need not return, and concurrent clerks have the only key.
fn partition_recovery(cfg: &Config, rounds: usize, clerks: usize) {
    let mut clerk = cfg.clerk();
    let keys = Keys::in_shards(&mut clerk, if clerks == 0 { 0..SHARDS } else { 0..0 });
    let writers = Writers::start(cfg, clerks);
    for round in 0..rounds {
        let interrupts_join = round % 2 == 0;
        if !interrupts_join {
            cfg.phase("group 2 joins");
            cfg.join(2);
        }
        let old = replace_controller(cfg, round);
        if interrupts_join {
            cfg.phase("group 2 leaves, and is shut down");
            cfg.leave(2);
        }
        cfg.phase("the old controller is back");
        old.reconnect();
        cfg.sleep_ms(100);
        keys.check(&mut clerk);
        old.cut_off();
    }
    writers.stop(cfg);
}

/// A controller comes back after another one has finished its join.
#[test]
fn partition_controller_join_5C() {
    sharded_test(Net::Reliable, 2, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::in_shards(&mut clerk, 0..SHARDS);
        let old = replace_stuck_controller(cfg);
        cfg.phase("the old controller is back");
        old.reconnect();
        old.check_returns_by(REPLACED_CONTROLLER);
        keys.check(&mut clerk);
    });
}

/// Five controllers are replaced and come back, during joins and leaves.
#[test]
fn partition_recovery_reliable_5C() {
    sharded_test(Net::Reliable, 2, NO_SNAPSHOTS, |cfg| partition_recovery(cfg, 5, 0));
}

/// Three controllers are replaced and come back while messages are lost.
#[test]
fn partition_recovery_unreliable_5C() {
    sharded_test(Net::Unreliable, 2, NO_SNAPSHOTS, |cfg| partition_recovery(cfg, 3, 0));
}

/// Five times, while five clerks compete for a key whose shard stays.
#[test]
fn partition_recovery_reliable_clerks_5C() {
    sharded_test(Net::Reliable, 2, NO_SNAPSHOTS, |cfg| partition_recovery(cfg, 5, 5));
}

/// Three times, with five clerks, while messages are lost.
#[test]
fn partition_recovery_unreliable_clerks_5C() {
    sharded_test(Net::Unreliable, 2, NO_SNAPSHOTS, |cfg| partition_recovery(cfg, 3, 5));
}

/// The group that an old controller waits for has joined, left and been shut down when the controller is
/// back.
#[test]
fn group_is_gone_5C() {
    sharded_test(Net::Near, 2, SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let keys = Keys::in_shards(&mut clerk, 0..SHARDS);
        let old = replace_stuck_controller(cfg);
        cfg.leave(2);
        cfg.phase("group 2 has left for good, and the old controller is back");
        old.reconnect();
        old.check_returns();
        keys.check(&mut clerk);
    });
}

/// The operations of a controller that has rivals.
const RIVAL_OPERATIONS: &[Operation<(Config, TestController)>] = &[
    ("compete for a change", |(_, controller), random| compete_at_random(controller, random)),
    ("a new controller takes over", |(cfg, controller), random| {
        *controller = cfg.successor();
        compete_at_random(controller, random);
    }),
];

fn compete_at_random(controller: &mut TestController, random: &mut StdRng) {
    let new = random_successor(&controller.query(), random);
    let result = controller.change_config_to(&new);
    if !matches!(result, Err(ConfigError::Superseded(_))) {
        controller.check_result(result, Ok(()), "a controller that loses returns `Superseded`");
    }
}

/// Controllers compete and clerks write, in random mixes of faults.
#[test]
fn all_at_once_5C() {
    sharded_test(Net::Near, 3, SNAPSHOTS, |cfg| {
        let mut swarm = cfg.swarm(3);
        (0..3).for_each(|_| _ = swarm.client((cfg.clone(), cfg.successor()), RIVAL_OPERATIONS));
        swarm.rounds(3).for_each(|_| swarm.round(STORM));
        cfg.ask_all_replicas();
        cfg.phase("all rivals have returned, so the next number is free");
        cfg.change(&random_successor(&cfg.latest(), &mut cfg.rng("last change")));
    });
}
