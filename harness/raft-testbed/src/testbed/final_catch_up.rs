//! The end of a test: a few commands on a reliable network, and then no more. A server that has missed something by
//! then must catch up by itself, because no later command or crash helps it.

use std::fmt::Display;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use labnode::Start;
use labrpc::{Fate, Kind, Notice, Priority};
use test_runner::events::Endpoint;
use test_runner::{Violation, rules, servers};

use super::{Net, SNAPSHOT_INTERVAL, Testbed};
use crate::limits::{CATCH_UP, ELECT};

/// How often the test tries to get the commands applied under one leader.
const ATTEMPTS: u32 = 3;

impl Testbed {
    /// Ends all faults, gives a few commands, and fails unless every connected server applies them.
    ///
    /// "The leader retries AppendEntries RPCs indefinitely ... until all followers eventually store all log
    /// entries" (section 5.3), and "once a follower learns that a log entry is committed, it applies the
    /// entry". A solution that has applied nothing yet, as in lab 2A, is not checked.
    #[track_caller]
    pub fn end_in_silence(&self) {
        if self.highest_applied() == 0 {
            return;
        }
        self.end_faults();
        let is_up = |server: &usize| self.is_alive(*server) && self.is_connected(*server);
        if 2 * self.all().filter(is_up).count() <= self.servers() {
            // The test itself has left no majority, so the servers cannot commit anything.
            return;
        }
        for _ in 0..ATTEMPTS {
            let Some((leader, term)) = self.wait_for_leader(ELECT.duration(), |_| true) else { break };
            let followers: Vec<usize> =
                self.all().filter(|&server| server != leader && self.is_connected(server)).collect();
            let last = if self.snapshots && self.reconnects() && 2 * followers.len() > self.servers() {
                self.leave_one_behind(leader, &followers)
            } else {
                self.give_odd_commands(leader)
            };
            let Some(last) = last.filter(|last| last.term == term) else { continue };
            if self.all_apply(last.index, leader, term) {
                return;
            }
        }
        // The solution may have caused these elections itself, so it must at least agree on a command that is repeated.
        self.one_retry("at last", self.all().filter(is_up).count());
        self.check_relaxed(
            &rules::NO_AGREEMENT,
            "at the end of the test, no leader lasted until its last command was applied",
        );
    }

    /// Fails unless every connected server applies what the leader has applied, without a further command.
    pub(crate) fn check_followers_catch_up(&self) {
        // Without a leader, the next check fails.
        let Some((leader, term)) = self.wait_for_leader(ELECT.duration(), |_| true) else { return };
        if let index @ 1.. = self.last_applied(leader) {
            self.all_apply(index, leader, term);
        }
    }

    fn reconnects(&self) -> bool {
        self.reconnects.load(Ordering::Relaxed)
    }

    fn end_faults(&self) {
        self.phase("the test ends: no faults, a few commands, and then silence");
        self.set_net(Net::Reliable);
        self.deliver_all();
        for server in self.all().filter(|&server| self.is_alive(server)) {
            self.make_steady(server);
            for client in self.all().filter_map(|other| self.cluster().client(server, other)) {
                self.network().set_link_faults(&client, None);
            }
            if self.reconnects() && !self.is_connected(server) {
                self.connect(server);
            }
        }
    }

    /// Makes the network deliver every message, overriding the rules that the test has set.
    fn deliver_all(&self) {
        self.network().script().replace(Priority::High, "deliver all messages", |_| Some(Fate::Deliver));
    }

    /// Gives the leader unusual commands (two equal ones, an empty one and a long one), while the service of one server
    /// is busy. Returns the index and the term of the last command.
    fn give_odd_commands(&self, leader: usize) -> Option<Start> {
        let busy = self.random_server();
        self.set_busy(busy, true);
        let mut last = None;
        for command in ["twice", "twice", "", &"long".repeat(500)] {
            last = self.start(leader, command).ok();
            self.sleep(Duration::from_millis(self.random_below(4) * 30));
        }
        if self.chance(50) {
            last = self.start(leader, "").ok();
        }
        last
    }

    /// Disconnects a follower and gives commands, up to one after which the services make snapshots, so that
    /// the logs are empty then. The first snapshot that the follower is sent is lost without notice.
    fn leave_one_behind(&self, leader: usize, followers: &[usize]) -> Option<Start> {
        let away = followers[self.random_below(followers.len() as u64) as usize];
        self.disconnect(away);
        let mut last = self.start(leader, "").ok()?;
        let first = last.index;
        while last.index < first + SNAPSHOT_INTERVAL || (last.index + 1) % SNAPSHOT_INTERVAL != 0 {
            last = self.start(leader, self.random_command()).ok()?;
        }
        let others = followers.len();
        self.wait_until(CATCH_UP.duration(), || (self.appliers(last.index) >= others).then_some(()))?;
        let is_lost = AtomicBool::new(false);
        self.deliver_all();
        let name = format!("lose the next snapshot for server {away}");
        self.network().script().add(Priority::High, name, move |message| {
            let is_snapshot = message.kind == Kind::Request
                && message.method.method == "install_snapshot"
                && Endpoint::of(message.to) == Endpoint::Server(away);
            (is_snapshot && !is_lost.swap(true, Ordering::Relaxed)).then_some(Fate::Drop(Notice::ByTimeout))
        });
        self.connect(away);
        Some(last)
    }

    /// Number of living servers that have applied `index`.
    fn appliers(&self, index: u64) -> usize {
        self.cluster().applied().lock().living(index).len()
    }

    /// Waits until all connected servers have applied `index`, where `leader` put a command in `term`.
    /// Returns false if `leader` no longer leads that term, because a new leader commits nothing before it is
    /// given a command (section 5.4.2).
    #[track_caller]
    fn all_apply(&self, index: u64, leader: usize, term: u64) -> bool {
        let behind = || {
            let living = self.cluster().applied().lock().living(index);
            let behind = |server: &usize| self.is_connected(*server) && !living.contains(server);
            self.all().filter(behind).collect::<Vec<usize>>()
        };
        let demand = self.demand(CATCH_UP);
        if demand.wait_until(|| behind().is_empty().then_some(())).is_some() {
            demand.met();
            return true;
        }
        if !self.leads_term(leader, term) {
            demand.lapse();
            return false;
        }
        let violation = silent(&behind(), index, leader, term);
        // No client can see that a minority of followers is behind.
        let is_hidden = !behind().contains(&leader) && 2 * self.appliers(index) > self.servers();
        if !(is_hidden && self.tolerate(&rules::NO_AGREEMENT, violation.headline())) {
            self.fail_under(&rules::NO_AGREEMENT, violation);
        }
        true
    }
}

/// The violation if servers have not applied the last command.
fn silent(behind: &[usize], index: u64, leader: usize, term: impl Display) -> Violation {
    let text = format!(
        "{} did not apply index {index} within {CATCH_UP}, although server {leader} says that it leads term {term} \
         and nothing has failed since\n\
         this test is about: all servers apply the last command, without another one after it (section 5.3)",
        servers(behind)
    );
    Violation::new(text).servers(behind.iter().copied()).index(index)
}
