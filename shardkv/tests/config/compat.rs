//! Names of earlier releases, for the hidden tests that courses have written.
#![allow(dead_code)]

use super::Config;

impl Config {
    /// Use [`whereabouts`](Config::whereabouts).
    pub(crate) fn why_not_served(&self, shard: usize) -> Option<String> {
        Some(self.whereabouts(shard))
    }
}
