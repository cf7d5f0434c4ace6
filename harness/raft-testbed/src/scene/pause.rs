//! [`Pause`]: a cluster in which nothing happens unless a statement asks for it.
//!
//! Every message is held, and the servers' clocks stand still. A server still handles a message that it gets. So the
//! outcome of a move hardly depends on the seed, or on the timeouts that a solution has chosen.

use std::collections::BTreeSet;
use std::time::Duration;

use labrpc::{Fate, Faults, MessageId, MessageRules, Priority};

use super::language::{Action, Move};
use super::pattern::{Names, Pattern, pattern};
use super::stage::Stage;
use crate::testbed::Testbed;

/// The time in which the servers do all that follows from one message or timer. Computing takes no virtual time.
const MOMENT: Duration = Duration::from_millis(1);

/// The time between two waiting messages that arrive one by one. It is less than the latency of a new message.
const SPACING: Duration = Duration::from_micros(200);

/// A little more than the usual time between heartbeats, and less than any election timeout.
const HEARTBEAT: Duration = Duration::from_millis(120);

/// How long a move waits for a message. A solution may wait for a held RPC first, which takes 7 s to fail.
const PATIENCE: Duration = Duration::from_secs(8);

pub(super) struct Pause {
    cfg: Testbed,
    rules: MessageRules,
    /// The messages that stay held while time passes.
    aside: BTreeSet<MessageId>,
    /// The servers on which a move has preempted a thread, and no move has resumed it.
    pub(super) preempted: BTreeSet<usize>,
}

impl Pause {
    /// Holds all messages, including those on their way, and stops the clocks.
    pub(super) fn begin(cfg: &Testbed) -> Pause {
        let (aside, preempted) = Default::default();
        let pause = Pause { cfg: cfg.clone(), rules: cfg.network().rules(), aside, preempted };
        // An RPC to a server that is cut off must not take seconds to fail.
        cfg.set_faults(Faults::reliable());
        pause.hold(Priority::Low);
        pause
    }

    /// Like [`begin`](Pause::begin), in the middle of a test. Ends the test's rules, stalls and wrong clocks. Crashes
    /// and partitions stay.
    pub(super) fn take_over(cfg: &Testbed) -> (Stage, Pause) {
        let pause = Pause::begin(cfg);
        pause.hold(Priority::High);
        // The test's threads continue up to their next wait.
        cfg.sleep(MOMENT);
        pause.rules.remove_others();
        for server in cfg.all() {
            if cfg.events(|events| events.cluster_state().servers[server].frozen) {
                cfg.thaw(server);
            }
            cfg.make_steady(server);
        }
        let stage = Stage::on(cfg);
        pause.hold(Priority::Low);
        (stage, pause)
    }

    /// Holds all messages and stops the clocks, also after a [`resume`](Pause::resume).
    pub(super) fn hold(&self, priority: Priority) {
        self.rules.replace(priority, "hold all other messages", |_| Some(Fate::Hold));
        self.rules.hold_in_transit();
        self.run_clocks(|_| false);
    }

    /// Lets the cluster run. Messages that were put aside stay held.
    ///
    /// The others arrive in one instant, or `one_by_one`. A check of actions needs the latter: if a leader gets two
    /// replies at once, its variables do not show that it has committed after the first.
    pub(super) fn resume(&self, one_by_one: bool) {
        self.rules.clear();
        self.run_clocks(|_| true);
        for id in self.in_flight() {
            self.cfg.network().release(id);
            if one_by_one {
                self.cfg.sleep(SPACING);
            }
        }
    }

    /// Lets the clocks of the servers that `runs` selects run, and stops the others.
    pub(super) fn run_clocks(&self, runs: impl Fn(usize) -> bool) {
        self.cfg.all().for_each(|server| self.cfg.set_clock_stopped(server, !runs(server)));
    }

    /// Call this before anything that can end an RPC. That wakes the caller's executor on our own thread, which may have
    /// to wait for a lock that a preempted thread holds. Its stall ends only if its clock runs.
    pub(super) fn run_clocks_of_preempted(&self) {
        self.preempted.iter().for_each(|&server| self.cfg.set_clock_stopped(server, false));
    }

    /// Lets the servers finish what a statement has caused, and records their terms and roles.
    pub(super) fn settle(&self) {
        self.run_clocks(|_| false);
        self.cfg.sleep(MOMENT);
        for server in self.cfg.all() {
            // The reply may have to wait for a thread that sleeps.
            self.cfg.set_clock_stopped(server, false);
            self.cfg.state(server);
            self.cfg.set_clock_stopped(server, true);
        }
    }

    /// The messages that arrive as soon as time passes, oldest first.
    pub(super) fn in_flight(&self) -> impl Iterator<Item = MessageId> {
        self.rules.held().into_iter().filter(|id| !self.aside.contains(id))
    }

    /// Makes a move, and returns the message that it acts on. The error says why it does not apply.
    pub(super) fn make(
        &mut self,
        what: &Move,
        stage: &Stage,
        names: &Names,
    ) -> Result<Option<MessageId>, String> {
        let network = self.cfg.network();
        match what {
            Move::Message { action, pattern, nth } => {
                let find = || stage.held(Some(pattern), names).get(nth - 1).copied();
                // Another solution may send the message only with its next heartbeat.
                let wait = || self.timers_of(pattern, names, || self.cfg.wait_until(PATIENCE, find));
                let id = find()
                    .or_else(wait)
                    .ok_or("no such message waits, and none comes if its sender's timers fire")?;
                self.run_clocks_of_preempted();
                match action {
                    Action::Deliver => _ = network.release(id),
                    Action::Discard => _ = network.discard(id),
                    Action::DiscardNow => _ = network.discard_now(id),
                    Action::Duplicate => self.aside.extend(network.duplicate(id)),
                    Action::Delay => _ = self.aside.insert(id),
                }
                Ok(Some(id))
            }
            Move::Timeout(name) => {
                let server = names.server(name)?;
                if !self.cfg.is_alive(server) {
                    return Err(format!("server {server} is crashed"));
                }
                self.timeout(server, stage, names)
                    .ok_or(format!("server {server} sends nothing within 8 s"))?;
                Ok(None)
            }
            Move::Next => match self.in_flight().next() {
                Some(id) => {
                    network.release(id);
                    Ok(Some(id))
                }
                None => {
                    let sent = [pattern("any * -> * new")];
                    let found = self.timers_of(&sent[0], names, || stage.wait(&sent, names, PATIENCE));
                    found.map(|_| None).ok_or("no server sends anything within 8 s".to_owned())
                }
            },
        }
    }

    /// Lets a server's clock run until it sends a message. A leader may have a timer for each follower, so the clock
    /// continues until each has been sent one.
    fn timeout(&self, server: usize, stage: &Stage, names: &Names) -> Option<()> {
        let sent = [pattern(&format!("any {server} -> * new"))];
        let receivers = || stage.messages(|message| (message.from == server).then_some(message.to));
        let earlier = receivers().len();
        self.timers_of(&sent[0], names, || {
            stage.wait(&sent, names, PATIENCE)?;
            self.cfg.wait_until(HEARTBEAT, || {
                let new = receivers().split_off(earlier);
                self.cfg.all().all(|other| other == server || new.contains(&other)).then_some(())
            });
            Some(())
        })
    }

    /// Lets the clock of one server run until `find` has a result.
    pub(super) fn wait_for<T>(&self, server: usize, find: impl FnMut() -> Option<T>) -> Option<T> {
        self.with_clocks(|other| other == server, || self.cfg.wait_until(PATIENCE, find))
    }

    /// Lets the clocks of the pattern's senders run during `wait`.
    fn timers_of<T>(&self, pattern: &Pattern, names: &Names, wait: impl FnOnce() -> T) -> T {
        self.with_clocks(|server| pattern.may_be_from(server, names), wait)
    }

    fn with_clocks<T>(&self, runs: impl Fn(usize) -> bool, wait: impl FnOnce() -> T) -> T {
        self.run_clocks(runs);
        let found = wait();
        // Timers that were set together are not due in the same microsecond.
        self.cfg.sleep(MOMENT);
        self.run_clocks(|_| false);
        found
    }
}
