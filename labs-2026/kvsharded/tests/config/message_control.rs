//! Holds, loses and repeats the messages of controllers. The tests never decode or construct a message, because the
//! student defines their format.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use kvsharded::{Config as Configuration, ConfigError, Gid};
use labrpc::{Client, Envelope, Event, Fate, Kind, Method, Observer, Step};
use labtest::{Run, no_preempt, rules};
use parking_lot::Mutex;
use service_testbed::limits::OPERATION;
use service_testbed::{ELECTION, HeldMessages, LATE_COPY, PATIENCE, Testbed};

use super::controller::{Background, TestController, is_controller};
use super::{Config, Server, group_of, member, members};

/// Time for a leader to answer a repeated call.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);

/// Records the calls that controllers make on groups.
pub(super) struct Traffic {
    run: Run,
    held: HeldMessages,
    /// Oldest first. A call that a controller sends several times is here once.
    calls: Mutex<Vec<GroupCall>>,
    /// The clients that deliver repeated calls, one for each server.
    echo: Vec<Client>,
}

/// A call that a controller has made on a group.
#[derive(Clone)]
pub(crate) struct GroupCall {
    from: String,
    gid: Gid,
    method: &'static Method,
    args: Vec<u8>,
}

impl Traffic {
    pub(super) fn watch(testbed: &Testbed<Server>) -> Arc<Traffic> {
        let (run, held, echo) =
            (Run::clone(testbed), HeldMessages::watch(testbed), testbed.other_host(LATE_COPY));
        let traffic = Arc::new(Traffic { run, held, calls: Mutex::default(), echo });
        testbed.network().observe(traffic.clone());
        traffic
    }
}

impl Observer for Traffic {
    fn observe(&self, event: &Event<'_>) {
        let Envelope { from, to, method, args, .. } = event.envelope;
        if event.step != Step::Sent || !is_controller(from) {
            return;
        }
        let Some(gid) = member(to).map(group_of) else { return };
        no_preempt(|| {
            let mut calls = self.calls.lock();
            let is_same = |call: &GroupCall| {
                (call.gid, call.method.method) == (gid, method.method)
                    && call.from == from
                    && call.args == args
            };
            if !calls.iter().any(is_same) {
                calls.push(GroupCall { from: from.to_owned(), gid, method, args: args.to_vec() });
            }
        });
    }
}

/// The requests and replies of a controller that count as its steps.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Counted {
    All,
    WithGroups,
}

/// The fate of the messages that were held while a controller was paused.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Resume {
    /// They arrive. A reply may be out of date by then.
    Late,
    /// The controller's calls fail, so it must repeat them. Their requests arrive all the same.
    Failed,
}

impl Config {
    /// Lets `decide` set the fate of each message from now on. It replaces any earlier `decide`.
    #[track_caller]
    pub(crate) fn decide(&self, decide: impl Fn(&Envelope<'_>) -> Fate + Send + Sync + 'static) {
        self.network().intercept(decide);
    }

    /// Lets a new controller do `work`, and pauses it by holding its messages, from message number `step` on (counted
    /// from 0). Returns when the first message is held, or `None` if the controller succeeds before that step.
    #[track_caller]
    pub(crate) fn pause_at(
        &self,
        step: usize,
        counted: Counted,
        work: impl FnOnce(&mut TestController) -> Result<(), ConfigError> + Send + 'static,
    ) -> Option<Background> {
        self.pause(self.controller(), step, counted, work)
    }

    /// Like [`pause_at`](Config::pause_at), for a change by the [next controller](Config::next_controller).
    #[track_caller]
    pub(crate) fn pause_change_at(
        &self,
        step: usize,
        counted: Counted,
        new: &Configuration,
    ) -> Option<Background> {
        let new = new.clone();
        self.pause(self.next_controller(), step, counted, move |controller| controller.change_config_to(&new))
    }

    #[track_caller]
    fn pause(
        &self,
        controller: TestController,
        step: usize,
        counted: Counted,
        work: impl FnOnce(&mut TestController) -> Result<(), ConfigError> + Send + 'static,
    ) -> Option<Background> {
        let (name, run) = (controller.name.clone(), self.traffic.run.clone());
        let seen = Arc::new(AtomicUsize::new(0));
        let counter = seen.clone();
        self.decide(move |&Envelope { from, to, kind, .. }| {
            let (caller, server) = if kind == Kind::Request { (from, to) } else { (to, from) };
            if caller != name {
                return Fate::Default;
            }
            let counts = usize::from(counted == Counted::All || member(server).is_some());
            if counter.fetch_add(counts, Ordering::SeqCst) + counts <= step {
                return Fate::Default;
            }
            run.notify();
            Fate::Hold
        });
        let background = controller.in_background(work);
        let is_paused = || seen.load(Ordering::SeqCst) > step;
        self.wait_until(PATIENCE, || (is_paused() || background.has_returned()).then_some(()));
        if !is_paused() {
            self.calm();
            background.check_succeeds();
            return None;
        }
        // Requests that the controller sent before the pause may still be on their way.
        self.sleep_ms(5);
        Some(background)
    }

    /// The calls that controllers have made on groups so far, oldest first.
    pub(crate) fn group_calls(&self) -> Vec<GroupCall> {
        no_preempt(|| self.traffic.calls.lock().clone())
    }

    /// Sends a copy of a call to each server of its group, and does not wait.
    pub(super) fn send_copies(&self, call: &GroupCall) {
        for client in &self.traffic.echo[members(call.gid)] {
            drop(client.call_raw(call.method, call.args.clone()));
        }
    }

    /// Delivers a copy of a call to the current leader of its group, like a duplicate that the network has delayed.
    #[track_caller]
    pub(crate) fn repeat(&self, call: &GroupCall) {
        let GroupCall { from, gid, method, args } = call;
        self.phase(format!("group {gid} gets a late copy of the `{}` of {from}", method.method));
        let copy = self.traffic.echo[self.leader(*gid)].call_raw(method, args.clone());
        // The controller has long stopped waiting, so the answer does not matter.
        let _ = copy.timeout(ANSWER_LIMIT).wait();
    }
}

impl Background {
    /// Ends the pause of [`Config::pause_at`].
    pub(crate) fn resume(&self, how: Resume) {
        self.cfg.calm();
        if let Resume::Failed = how {
            self.cut_off();
            self.reconnect();
        }
        self.cfg.traffic.held.release();
    }

    /// Waits until the controller has begun to move shards.
    #[track_caller]
    pub(crate) fn wait_for_first_move(&self) {
        let Background { cfg, name, .. } = self;
        let has_begun = || (self.has_called(|_| true) || self.has_returned()).then_some(());
        cfg.must(OPERATION, has_begun, || {
            let text = format!("{name} has called no group within {OPERATION}, although shards must move");
            rules::CHANGES_FINISH.broken(text)
        });
    }

    /// Whether the controller has called one of these groups during its present work.
    pub(crate) fn has_called(&self, is_meant: impl Fn(Gid) -> bool) -> bool {
        no_preempt(|| {
            let calls = self.cfg.traffic.calls.lock();
            calls[self.earlier_calls..].iter().any(|call| call.from == self.name && is_meant(call.gid))
        })
    }

    /// Waits until the controller has called the group `down` or has returned, and 500 ms more.
    #[track_caller]
    pub(crate) fn wait_until_stuck_at(&self, down: Gid) {
        self.wait_for_first_move();
        let is_there = || (self.has_called(|gid| gid == down) || self.has_returned()).then_some(());
        let _ =
            self.cfg.prepare(5 * ELECTION, "the controller did not call the group that was down", is_there);
        self.cfg.sleep_ms(500);
    }

    /// Waits until the controller has called the group `down`, and 500 ms more. Fails if it has returned by then.
    #[track_caller]
    pub(crate) fn check_waits_for(&self, down: Gid) {
        self.wait_until_stuck_at(down);
        self.check_is_waiting(down);
    }

    /// Fails if the controller has returned. Its change needs the group `down`.
    #[track_caller]
    pub(crate) fn check_is_waiting(&self, down: Gid) {
        self.cfg.check_under(&rules::CHANGES_FINISH, !self.has_returned(), || {
            format!("{} has returned, but must wait for group {down}, which is down", self.name)
        });
    }
}
