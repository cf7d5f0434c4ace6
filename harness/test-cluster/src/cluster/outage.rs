//! A long outage, which tests that callers never give up.

use std::time::Duration;

use labrpc::{Fate, Kind, Notice, Priority};

use super::{Cluster, Node};
use crate::events::Endpoint;
use crate::limit::Limit;

/// Each limit counts from the test's last fault, so a long fault is noted this often.
const STEP: Duration = Duration::from_secs(1);

impl<N: Node> Cluster<N> {
    /// Calls `begin`, and lets the calls that `suffers` selects by their caller and server go without success for
    /// [`Limit::OUTAGE`]. First they are lost, then they fail at once, and then only followers receive them.
    pub fn outage<T>(&self, suffers: fn(Endpoint, usize) -> bool, begin: impl FnOnce() -> T) -> T {
        let (run, rules) = (&self.inner.run, self.network().rules());
        let lose = |phase: &str, notice: Notice, spared: Vec<usize>| {
            run.phase(phase);
            rules.replace(Priority::High, "drop the requests of the outage", move |message| {
                let server = Endpoint::of(message.to).server().filter(|server| !spared.contains(server))?;
                let is_lost = message.kind == Kind::Request && suffers(Endpoint::of(message.from), server);
                is_lost.then_some(Fate::Drop(notice))
            });
        };
        let wait = |eighths: u64| {
            for _ in 0..Limit::OUTAGE.duration().as_secs() * eighths / 8 {
                run.sleep(STEP);
                run.note_fault();
            }
        };

        lose("a long outage begins: requests are lost", Notice::ByTimeout, Vec::new());
        let begun = begin();
        wait(2);
        lose("the outage goes on: calls fail at once", Notice::AtOnce, Vec::new());
        wait(3);
        let follows = |&server: &usize| self.state(server).is_some_and(|state| !state.is_leader);
        let followers = Vec::from_iter((0..self.servers()).filter(follows));
        if !followers.is_empty() {
            lose("the outage goes on: only followers answer", Notice::AtOnce, followers);
        }
        wait(3);
        run.phase("the outage is over");
        rules.clear();
        begun
    }
}
