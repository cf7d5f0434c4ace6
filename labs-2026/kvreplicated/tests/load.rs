//! The load of most tests: clerks that compete for keys whatever the network and the servers do, in three rounds.

use std::sync::Arc;
use std::time::Duration;

use crate::config::{Config, ELECTION, ReplicatedStore, Round, Stop, Tally, keep_writing, scenarios};

const ROUNDS: usize = 3;

/// The clerks, their keys, and the faults that happen meanwhile.
#[derive(Clone, Copy)]
pub(crate) struct Load {
    round: Round,
    keys: usize,
    restarts: bool,
}

impl Load {
    /// This many clerks on one key, for 1 s in each round, without faults.
    pub(crate) fn of(clerks: usize) -> Load {
        let length = Duration::from_secs(1);
        let round = Round { workers: clerks, length, partitions: false, restarts: false };
        Load { round, keys: 1, restarts: false }
    }

    pub(crate) fn on_keys(self, keys: usize) -> Load {
        Load { keys, ..self }
    }

    /// Each round is then long enough for one partition to follow another.
    pub(crate) fn with_partitions(self) -> Load {
        Load { round: Round { partitions: true, length: Duration::from_secs(2), ..self.round }, ..self }
    }

    /// All servers crash after each round. As in MIT's tests, the clerks have ended by then.
    pub(crate) fn with_restarts(self) -> Load {
        Load { restarts: true, ..self }
    }

    /// Runs the rounds. After each, the version of a single key must fit the results of all puts so far. As in MIT's
    /// tests, only the history judges a load on many keys.
    pub(crate) fn run(self, cfg: &Config) {
        let keys: Arc<[String]> = (0..self.keys).map(|key| format!("k{key}")).collect();
        let mut tally = Tally::default();
        for round in 1..=ROUNDS {
            let (clone, keys) = (cfg.clone(), keys.clone());
            let work = move |_, stop: &Stop| keep_writing(&mut clone.clerk(), &keys, stop);
            tally += self.round.run(cfg, &format!("round {round} of {ROUNDS}"), work).into_iter().sum();
            if self.keys == 1 {
                tally.check(&mut cfg.clerk());
            }
            if self.restarts {
                restart_all(cfg, round);
            }
            cfg.check_logs_trimmed(cfg.all(), cfg.max_raft_state());
        }
        if cfg.max_raft_state().is_some() {
            cfg.reached(cfg.all().any(|server| cfg.snapshot_size(server) > 0), "no server made a snapshot");
        }
    }
}

fn restart_all(cfg: &Config, round: usize) {
    cfg.phase(format!("round {round} of {ROUNDS}: all servers crash"));
    cfg.all().for_each(|server| cfg.shut_down(server));
    cfg.sleep(ELECTION);
    cfg.phase(format!("round {round} of {ROUNDS}: all servers are back"));
    cfg.all().for_each(|server| cfg.start(server));
    cfg.connect_all();
}

/// Runs the test of speed with puts to one key, and checks the value that they leave.
pub(crate) fn speed(cfg: &Config) {
    let mut clerk =
        scenarios::speed(cfg, |clerk, number| clerk.write("x", &number.to_string(), number as u64));
    let writes = scenarios::SPEED_WRITES;
    clerk.check("x", &(writes - 1).to_string(), writes as u64);
}
