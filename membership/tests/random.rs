//! Random mixes of changes, transfers, snapshots and faults. The oracles judge every event.

use std::time::Duration;

use labnode::membership::MemberChange::{Add, Remove};
use labrpc::Faults;
use labtest::swarm::Moment;
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use crate::config::{Config, HEARTBEATS, members_test};

/// The lengths of the storms. The shortest is one fault and one request, which meet a leader that is ready.
const STORMS_MS: [u64; 10] = [0, 0, 0, 0, 200, 0, 0, 0, 0, 2000];

#[test]
fn random_changes_2E() {
    members_test(3, 5, |cfg| {
        churn(cfg, Faults::reliable());
    });
}

#[test]
fn random_changes_unreliable_2E() {
    members_test(3, 6, |cfg| {
        churn(cfg, Faults { long_delays: true, ..Faults::unreliable() });
    });
}

fn churn(cfg: &Config, faults: Faults) {
    let mut swarm = cfg.swarm();
    swarm.action("add a server", |moment| ask_leader(cfg, moment, |leader, other| add(cfg, leader, other)));
    swarm.action("remove a follower", |moment| {
        ask_leader(cfg, moment, |leader, other| {
            other != leader && cfg.try_change(leader, Remove(other)).is_ok()
        })
    });
    swarm.action("remove the leader", |moment| {
        ask_leader(cfg, moment, |leader, other| match cfg.members(leader).len() {
            ..3 => add(cfg, leader, other),
            _ => cfg.try_change(leader, Remove(leader)).is_ok(),
        })
    });
    swarm.action("transfer", |moment| {
        ask_leader(cfg, moment, |leader, other| cfg.try_transfer(leader, other).is_ok())
    });
    swarm.action("snapshot", |moment| {
        let server = moment.awake.choose(moment.random).inspect(|&&server| cfg.snapshot(server));
        ask_leader(cfg, moment, |_, _| false);
        server.is_some()
    });
    for round in swarm.rounds(30) {
        cfg.agree(&format!("before round {round}"));
        cfg.set_faults(faults.clone());
        swarm.storm(Duration::from_millis(STORMS_MS[round as usize % STORMS_MS.len()]));
        cfg.wait_for_resignations(&swarm.awake());
        let possible = cfg.possible_configurations();
        let core = swarm.keep_core(|core| {
            possible
                .iter()
                .all(|members| 2 * core.iter().filter(|it| members.contains(it)).count() > members.len())
        });
        cfg.agree_among(&core, &format!("end of round {round}"));
        if core.len() < cfg.all().len() && round % 2 == 0 {
            cfg.phase("the leader gets a request after the faults have lasted for an election timeout");
            cfg.sleep(2 * HEARTBEATS);
            swarm.act();
            cfg.wait_for_resignations(&swarm.awake());
        }
        swarm.finish();
    }
    cfg.agree("by all members");
}

/// Checks all servers, and gives each leader a command. Then calls `request` with one leader and a random
/// server. The leader may refuse, and the harness fails the run if it accepts too early.
fn ask_leader(cfg: &Config, moment: Moment<'_>, request: impl Fn(usize, usize) -> bool) -> bool {
    let leaders = cfg.leaders_among(moment.awake);
    moment.awake.iter().for_each(|&server| cfg.check_configuration(server));
    for &leader in &leaders {
        cfg.start(leader, &format!("{} ms to {leader}", cfg.elapsed().as_millis()));
    }
    let other = moment.random.random_range(cfg.all());
    leaders.into_iter().choose(moment.random).is_some_and(|leader| request(leader, other))
}

/// Asks a leader to add the next server from `first` on that is not a member.
fn add(cfg: &Config, leader: usize, first: usize) -> bool {
    let members = cfg.members(leader);
    let spare = cfg.all().skip(first).chain(cfg.all()).find(|server| !members.contains(server));
    cfg.try_change(leader, Add(spare.unwrap_or(first))).is_ok()
}
