//! The load of most tests: clerks that keep working whatever the network and the servers do, in three
//! iterations of five seconds.

use std::time::Duration;

use rand::RngExt;

use crate::appends;
use crate::config::{Config, Round, Stop, scenarios};

const ITERATIONS: usize = 3;
const ITERATION: Duration = Duration::from_secs(5);

/// The clients, their keys, and the faults that happen meanwhile.
#[derive(Clone, Copy)]
pub(crate) struct Load {
    pub(crate) clients: usize,
    /// Each operation uses a random key, among as many as there are clients. Otherwise each client has a key
    /// of its own.
    pub(crate) random_keys: bool,
    /// The partitions change every second or so, and some clerks reach only one side.
    pub(crate) partitions: bool,
    /// All servers crash at the end of each iteration, and start again a second later.
    pub(crate) restarts: bool,
}

impl Load {
    /// A load with this number of clients, each with a key of its own, and without faults.
    pub(crate) fn of(clients: usize) -> Load {
        Load { clients, random_keys: false, partitions: false, restarts: false }
    }

    pub(crate) fn on_random_keys(self) -> Load {
        Load { random_keys: true, ..self }
    }

    pub(crate) fn with_partitions(self) -> Load {
        Load { partitions: true, ..self }
    }

    pub(crate) fn with_restarts(self) -> Load {
        Load { restarts: true, ..self }
    }

    /// Runs the clients for three iterations, and checks the values that they read.
    pub(crate) fn run(self, cfg: &Config) {
        for iteration in 1..=ITERATIONS {
            self.iterate(cfg, iteration);
        }
    }

    fn iterate(self, cfg: &Config, iteration: usize) {
        let Load { clients, partitions, restarts, .. } = self;
        let round = Round { workers: clients, length: ITERATION, partitions, restarts };
        let clone = cfg.clone();
        let work = move |client, stop: &Stop| self.client(&clone, iteration, client, stop);
        let appended = round.run(cfg, &format!("iteration {iteration} of {ITERATIONS}"), work);
        let mut clerk = cfg.clerk();
        for (client, count) in appended.into_iter().enumerate() {
            let key = client.to_string();
            match self.random_keys {
                true => drop(clerk.get(&key)),
                false => clerk.check_appends(&key, client, count),
            }
        }
        cfg.check_log_sizes();
    }

    /// Runs one client until it is stopped. Returns the number of texts that it has written.
    fn client(self, cfg: &Config, iteration: usize, client: usize, stop: &Stop) -> usize {
        let mut random = cfg.rng(&format!("client {client} in iteration {iteration}"));
        let mut clerk = cfg.clerk();
        let own_key = client.to_string();
        // The value that its own key should have.
        let mut own_value = String::new();
        if !self.random_keys {
            clerk.put(&own_key, "");
        }
        let mut written = 0;
        while !stop.is_requested() {
            let key = match self.random_keys {
                true => random.random_range(0..self.clients).to_string(),
                false => own_key.clone(),
            };
            let text = appends::text(client, written);
            if random.random_bool(0.5) {
                clerk.append(&key, &text);
                own_value.push_str(&text);
                written += 1;
            } else if self.random_keys && random.random_bool(0.1) {
                clerk.put(&key, &text);
                written += 1;
            } else if self.random_keys {
                // The history will show whether this value is right.
                clerk.get(&key);
            } else {
                clerk.check(&key, &own_value);
            }
        }
        written
    }
}

/// Runs the test of speed with appends, and checks the value that they leave.
pub(crate) fn speed(cfg: &Config) {
    let text = |number| appends::text(0, number);
    let mut clerk = scenarios::speed(cfg, |clerk, number| clerk.append("x", &text(number)));
    clerk.check("x", &String::from_iter((0..scenarios::SPEED_WRITES).map(text)));
}
