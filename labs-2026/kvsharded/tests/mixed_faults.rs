//! Random mixes of faults and operations, with one controller at a time.

use kvsharded::{Gid, SHARDS};
use labtest::swarm::{Operation, warn_of_growth};
use rand::RngExt;

use crate::config::{Config, Net, SNAPSHOTS, STORM, members, random_successor, server_names, sharded_test};
use crate::load::Keys;

const CHANGE: Operation<Config> =
    ("change the configuration", |cfg, random| cfg.change(&random_successor(&cfg.latest(), random)));

const ABANDONED_CHANGE: Operation<Config> = ("a controller dies during a change", |cfg, random| {
    let dying = cfg.begin_change(&random_successor(&cfg.latest(), random));
    cfg.sleep_ms(random.random_range(0..100));
    dying.cut_off();
    cfg.sleep_ms(random.random_range(50..500));
    cfg.successor().query();
});

/// Group 4 leaves, and its id returns with the servers of its twin, or the other way round.
const RETURN: Operation<Config> = ("an id returns with other servers", |cfg, _| {
    let Some(old) = cfg.latest().groups.remove(&4) else { return };
    remove_group_4(cfg);
    let servers = if old == server_names(4) { server_names(TWIN) } else { server_names(4) };
    cfg.change(&cfg.latest().join(4, servers).expect("the id is free"));
});

/// The servers of this group run under the id 4.
const TWIN: Gid = 5;

fn remove_group_4(cfg: &Config) {
    if cfg.latest().groups.len() == 1 {
        cfg.change(&cfg.latest().join(1, server_names(1)).expect("only group 4 has joined"));
    }
    cfg.change(&cfg.latest().leave(4).expect("another group stays"));
}

#[test]
fn mixed_faults_5A() {
    sharded_test(Net::Near, 5, SNAPSHOTS, |cfg| {
        cfg.start_group(4);
        cfg.start_group_as(TWIN, 4);
        let mut swarm = cfg.swarm(3);
        cfg.change(&cfg.latest().join(4, server_names(4)).expect("the id is free"));
        let controller = swarm.client(cfg.clone(), &[CHANGE, RETURN]);
        for _ in swarm.rounds(3) {
            swarm.storm(STORM);
            swarm.keep_majorities();
            swarm.wait_for_client(controller);
            swarm.finish();
        }
        // A controller that cannot follow the id has given the shards to its old servers, where no new clerk looks.
        let mut clerk = cfg.clerk();
        (0..SHARDS).for_each(|shard| drop(clerk.get(&Keys::first_of(shard))));
        if cfg.latest().groups.contains_key(&4) {
            remove_group_4(cfg);
        }
        cfg.ask_all_replicas();
        [4, TWIN].into_iter().for_each(|gid| members(gid).for_each(|server| swarm.spare(server)));
        [4, TWIN].into_iter().for_each(|gid| cfg.shut_down_group(gid));
        swarm.round_without_leaders();
        let mut clerk = cfg.clerk();
        warn_of_growth(cfg, cfg.cluster(), || _ = clerk.set("steady", "value"));
    });
}

#[test]
fn mixed_faults_5B() {
    sharded_test(Net::Near, 3, SNAPSHOTS, |cfg| {
        let mut swarm = cfg.swarm(1);
        swarm.client(cfg.clone(), &[ABANDONED_CHANGE]);
        swarm.round(STORM / 2);
        let mut clerk = cfg.clerk();
        (0..SHARDS).for_each(|shard| drop(clerk.get(&Keys::first_of(shard))));
    });
}
