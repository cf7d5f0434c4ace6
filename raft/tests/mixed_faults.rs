//! Random mixes of faults, from the engine that all labs share. The oracles judge each message.

use std::time::Duration;

use labtest::swarm::{Fault, Swarm};
use labtest::{rules, servers};
use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::config::limits::RECOVERY;
use crate::config::{Config, Net, Server, raft_test, snapshot_test};

/// The length of a storm. Its longest faults outlast an election.
const STORM: Duration = Duration::from_secs(3);

#[test]
fn mixed_faults_2A() {
    raft_test(5, Net::Reliable, |cfg| {
        let mut swarm = swarm(cfg, false);
        for _ in swarm.rounds(4) {
            swarm.storm(STORM);
            let core = swarm.keep_majorities();
            check_recovers(cfg, &core, "elected no leader", || {
                let states = Vec::from_iter(core.iter().filter_map(|&server| cfg.state(server)));
                states.iter().any(|leader| leader.is_leader && states.iter().all(|it| it.term == leader.term))
            });
            swarm.finish();
        }
        cfg.check_one_leader();
    });
}

#[test]
fn mixed_faults_2B() {
    raft_test(3, Net::Reliable, |cfg| replicate(cfg, swarm(cfg, false), 4));
}

#[test]
fn mixed_faults_2C() {
    raft_test(5, Net::Reliable, |cfg| replicate(cfg, swarm(cfg, true), 6));
}

#[test]
fn mixed_faults_2D() {
    snapshot_test(3, Net::Reliable, |cfg| {
        let mut swarm = swarm(cfg, true);
        swarm.action("changes of the pace of snapshots", |moment| {
            let (server, pace) = (cfg.random_server(), moment.random.random_range(0..3));
            cfg.set_eager(server, pace == 0);
            cfg.set_hoards(server, pace == 1);
            true
        });
        replicate(cfg, swarm, 6);
        cfg.all().for_each(|server| cfg.set_eager(server, false));
    });
}

/// Labs 2A and 2B come before persistence, so their servers do not crash.
fn swarm(cfg: &Config, has_crashes: bool) -> Swarm<'_, Server> {
    let is_allowed = |fault: &Fault| match fault {
        Fault::Crash | Fault::GroupCrash => has_crashes,
        _ => *fault != Fault::UnreachableGroup,
    };
    cfg.swarm(&Vec::from_iter(Fault::USUAL.iter().copied().filter(is_allowed)))
}

/// Gives commands during storms. After each, a majority must apply one more while the others stay faulty.
fn replicate<'a>(cfg: &'a Config, mut swarm: Swarm<'a, Server>, rounds: u32) {
    for (name, one_in, count) in [("commands", 2, 1), ("bursts of commands", 12, 12)] {
        swarm.action(name, move |moment| {
            let is_due = moment.random.random_ratio(1, one_in);
            let give = |server| (0..count).all(|_| cfg.start(server, cfg.random_command()).is_ok());
            is_due && moment.awake.iter().filter(|&&server| give(server)).count() > 0
        });
    }
    swarm.action("slow services", |moment| {
        let Some(&server) = moment.awake.choose(moment.random) else { return false };
        let is_busy = moment.random.random_ratio(1, 4);
        cfg.set_busy(server, is_busy);
        is_busy
    });
    for round in swarm.rounds(rounds) {
        swarm.storm(STORM);
        cfg.all().for_each(|server| cfg.set_busy(server, false));
        let (core, command) = (swarm.keep_majorities(), format!("after storm {round}"));
        let mut last_term = 0;
        check_recovers(cfg, &core, "did not all apply a command", || {
            // Each leader gets the command once, and must then get it applied by itself.
            for &server in &core {
                if cfg.state(server).is_some_and(|state| state.is_leader && state.term > last_term) {
                    last_term = cfg.start(server, &command).map_or(last_term, |start| start.term);
                }
            }
            core.iter().all(|server| cfg.appliers_of(command.as_bytes()).contains(server))
        });
        swarm.finish();
    }
    cfg.one_retry("last", cfg.servers());
}

#[track_caller]
fn check_recovers(cfg: &Config, core: &[usize], failure: &str, mut is_done: impl FnMut() -> bool) {
    let done = || is_done().then_some(());
    cfg.must(RECOVERY, done, || {
        let named = servers(core);
        rules::NO_AGREEMENT
            .broken(format!(
                "{named} {failure} within {RECOVERY}, although they are a majority and reach each other"
            ))
            .servers(core.iter().copied())
    });
}
