//! The work of clerks in most tests.

use rand::RngExt;

use crate::appends;
use crate::config::{Config, TestClerk, Workers};

/// Number of clerks at once, and number of keys: one in each shard.
pub(crate) const CLERKS: usize = 10;

/// Keys `"0"`, `"1"`, .. with their values, as one clerk has written them.
pub(crate) struct Keys {
    values: Vec<String>,
    length: usize,
}

impl Keys {
    /// Writes this number of keys, with random values of this length.
    #[track_caller]
    pub(crate) fn put(cfg: &Config, clerk: &mut TestClerk, count: usize, length: usize) -> Keys {
        let mut random = cfg.rng("values");
        let mut keys = Keys { values: Vec::new(), length };
        for key in 0..count {
            let value = text(&mut random, length);
            clerk.put(&key.to_string(), &value);
            keys.values.push(value);
        }
        keys
    }

    /// Fails unless all keys have the right values.
    #[track_caller]
    pub(crate) fn check(&self, clerk: &mut TestClerk) {
        self.check_first(clerk, self.values.len());
    }

    /// Fails unless the first `count` keys have the right values.
    #[track_caller]
    pub(crate) fn check_first(&self, clerk: &mut TestClerk, count: usize) {
        for (key, value) in self.values.iter().enumerate().take(count) {
            clerk.check(&key.to_string(), value);
        }
    }

    /// Like [`check`](Keys::check), and appends to each value.
    #[track_caller]
    pub(crate) fn check_and_append(&mut self, cfg: &Config, clerk: &mut TestClerk) {
        let mut random = cfg.rng("more values");
        for (key, value) in self.values.iter_mut().enumerate() {
            let key = key.to_string();
            clerk.check(&key, value);
            let more = text(&mut random, self.length);
            clerk.append(&key, &more);
            value.push_str(&more);
        }
    }
}

fn text(random: &mut impl RngExt, length: usize) -> String {
    (0..length).map(|_| char::from(random.random_range(b'a'..=b'z'))).collect()
}

/// Ten clerks that keep appending, each to a key of its own.
pub(crate) struct Appenders(Workers<usize>);

impl Appenders {
    /// Starts the clerks. Each pauses for `pause_ms` after each append.
    pub(crate) fn start(cfg: &Config, pause_ms: u64) -> Appenders {
        let clone = cfg.clone();
        Appenders(Workers::start(cfg, "appender", CLERKS, move |client, stop| {
            let (mut clerk, mut count) = (clone.clerk(), 0);
            while !stop.is_requested() {
                clerk.append(&client.to_string(), &appends::text(client, count));
                count += 1;
                if pause_ms > 0 {
                    clone.sleep_ms(pause_ms);
                }
            }
            count
        }))
    }

    /// Stops the clerks. Fails unless each key holds the texts that its clerk has appended, each once and in
    /// order.
    #[track_caller]
    pub(crate) fn stop(self, cfg: &Config) {
        cfg.phase("the clerks end, and each key holds all appends");
        let counts = self.0.finish();
        let mut clerk = cfg.clerk();
        for (client, count) in counts.into_iter().enumerate() {
            clerk.check_appends(&client.to_string(), client, count);
        }
    }
}
