//! Names of earlier releases, for the hidden tests that courses have written.
#![allow(dead_code)]

use labrpc::{Fate, Notice};

use super::{Config, End};

impl Config {
    /// Loses all messages between the controller and its callers without notice, until the next
    /// [`decide`](Config::decide).
    pub(crate) fn silence_controller(&self) {
        self.note("the controller is silent");
        self.decide_for(Fate::Drop(Notice::ByTimeout), |letter| {
            (letter.from == End::Controller) != (letter.to == End::Controller)
        });
    }

    /// Use [`whereabouts`](Config::whereabouts).
    pub(crate) fn why_not_served(&self, shard: usize) -> Option<String> {
        Some(self.whereabouts(shard))
    }
}
