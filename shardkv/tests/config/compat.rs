//! Names of earlier releases, for the hidden tests that courses have written.
#![allow(dead_code)]

use std::time::Duration;

use labrpc::{Fate, Notice};
use labtest::Rule;

use super::{Config, End};

impl Config {
    /// Waits until `holds` returns true. Fails because of `rule` if that takes longer than `ms`.
    #[track_caller]
    pub(crate) fn within_ms(
        &self,
        ms: u64,
        rule: &'static Rule,
        what: &str,
        mut holds: impl FnMut() -> bool,
    ) {
        let until = self.elapsed() + Duration::from_millis(ms);
        while !holds() {
            self.check_under(rule, self.elapsed() < until, || format!("not within {ms} ms: {what}"));
            self.sleep_ms(10);
        }
    }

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
