//! Random mixes of faults and operations.

use labtest::swarm::{Fault, Operation, Swarm, ask_each_replica, warn_of_growth};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use shardctrler::SHARDS;

use crate::config::{Client, Config, GROUPS, Net, STORM, Server, kv_operations, shard_test};
use crate::load::Appenders;

/// The changes of a client that knows which groups have joined. One group always stays.
const CHANGES: &[Operation<(Config, Vec<u64>)>] = &[
    ("join or leave", |(cfg, joined), random| {
        let id = *GROUPS.choose(random).expect("there are groups");
        if !joined.contains(&id) {
            *joined = cfg.join(&[id]).groups.into_keys().collect();
        } else if joined.len() > 1 {
            *joined = cfg.leave(&[id]).groups.into_keys().collect();
        }
        pause_after_change(cfg, random);
    }),
    ("move a shard", |(cfg, joined), random| {
        cfg.move_shard(random.random_range(0..SHARDS), *joined.choose(random).expect("one group stays"));
        pause_after_change(cfg, random);
    }),
];

/// The longest pause after a change. Groups take changes one by one, and clerks wait until they have caught
/// up.
const CHANGE_PAUSE_MS: u64 = 1500;

/// A change may take away the shard for which a clerk waits, so the clerk's time counts from the last change.
fn pause_after_change(cfg: &Config, random: &mut StdRng) {
    cfg.note_fault();
    cfg.sleep_ms(random.random_range(0..CHANGE_PAUSE_MS));
}

/// The first client of a [`swarm`], which changes the configuration.
const CHANGER: usize = 0;

fn swarm(cfg: &Config) -> Swarm<'_, Server> {
    cfg.join(&GROUPS[..2]);
    let mut swarm = Swarm::new(cfg, cfg.cluster(), &[Fault::USUAL, &[Fault::ClientCopies]].concat());
    swarm.client((cfg.clone(), GROUPS[..2].to_vec()), CHANGES);
    swarm
}

/// Ten clerks append while shards move, on an unreliable network.
#[test]
fn all_at_once_4B() {
    shard_test(Net::Unreliable, Some(500), |cfg| {
        let mut swarm = swarm(cfg);
        let appenders = Appenders::start(cfg, 20);
        swarm.storm(STORM);
        let appends = cfg.spawn("the end of the appends", move |cfg| appenders.stop(cfg));
        swarm.keep_majorities();
        // The changes must end first. A slow group would never catch up with them.
        swarm.wait_for_client(CHANGER);
        appends.join();
        swarm.finish();
    });
}

/// All operations, with a check of each replica and of waste.
#[test]
fn random_faults_4B() {
    shard_test(Net::Near, Some(500), |cfg| {
        let (mut swarm, mut clerk) = (swarm(cfg), cfg.clerk());
        let keys = Vec::from_iter((0..SHARDS).map(|key| key.to_string()));
        for cfg in vec![cfg.clone(); 3] {
            swarm.client(Client::new(&keys, move || cfg.clerk()), &kv_operations());
        }
        for _ in swarm.rounds(3) {
            swarm.storm(STORM);
            swarm.keep_majorities();
            swarm.finish();
        }
        for id in GROUPS {
            ask_each_replica(cfg, cfg.cluster(), id, || keys.iter().for_each(|key| drop(clerk.get(key))));
        }
        swarm.round_without_leaders();
        warn_of_growth(cfg, cfg.cluster(), || clerk.put("steady", "value"));
    });
}
