//! Random changes and transfers, with crashes, partitions and snapshots. The oracles judge every event.

use std::time::Duration;

use labnode::membership::MemberChange::{Add, Remove};
use labrpc::Faults;
use rand::RngExt;
use rand::rngs::StdRng;

use crate::config::{Config, members_test};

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
    let mut random = cfg.rng("test");
    cfg.set_faults(faults);
    for round in 0..cfg.rounds(6) {
        cfg.phase(format!("round {round}: change the members during faults"));
        for step in 0..30 {
            for server in cfg.all() {
                if cfg.start(server, &format!("{round}.{step} to {server}")).is_some() {
                    ask(cfg, server, &mut random);
                }
                cfg.check_configuration(server);
            }
            disturb(cfg, &mut random);
            // Short pauses let a fault hit a change in progress, and long ones allow for an election.
            let longest_ms = if random.random_ratio(1, 4) { 600 } else { 40 };
            cfg.sleep(Duration::from_millis(random.random_range(0..longest_ms)));
        }
        cfg.phase(format!("round {round}: all servers run, members or not, and the members agree"));
        cfg.restart(&Vec::from_iter(cfg.all().filter(|&server| !cfg.is_alive(server))));
        cfg.heal();
        cfg.agree(&format!("end of round {round}"));
    }
}

/// Asks a leader for a change or a transfer. It may refuse, and the oracles object if it accepts too early.
fn ask(cfg: &Config, leader: usize, random: &mut StdRng) {
    let (server, members) = (random.random_range(cfg.all()), cfg.members(leader));
    if random.random_ratio(1, 10) {
        let _ = cfg.try_transfer(leader, server);
    } else if !members.contains(&server) {
        let _ = cfg.try_change(leader, Add(server));
    } else if members.len() > 3 || random.random_ratio(1, 3) {
        let _ = cfg.try_change(leader, Remove(server));
    }
}

fn disturb(cfg: &Config, random: &mut StdRng) {
    let server = random.random_range(cfg.all());
    match random.random_range(0..20) {
        0 => cfg.crash(&[server]),
        1 => {
            let (one, other): (Vec<usize>, Vec<usize>) = cfg.all().partition(|_| random.random_bool(0.5));
            cfg.partition(&[&one, &other]);
        }
        2..5 => cfg.heal(),
        5 => cfg.restart(&[server]),
        6..11 => cfg.snapshot(server),
        _ if !cfg.is_alive(server) => cfg.restart(&[server]),
        _ => {}
    }
}
