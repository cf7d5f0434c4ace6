//! [`Tenures`]: checks when leaders step down, and what they accept during a change or a transfer.
//!
//! A change of role causes no event, so most checks run whenever a test asks whether a server leads.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use labnode::membership::MemberChange;
use labrpc::{Event, Kind, Observer, Step};
use labtest::events::Endpoint;
use labtest::{Incarnation, Violation, now, observe, rules};
use parking_lot::Mutex;

use super::limits::STEP_DOWN;
use super::{Config, HEARTBEATS};

/// No election timeout is shorter than this.
const TIMEOUT_MIN: Duration = Duration::from_millis(90);

/// Only observers lock the fields. All times are those of [`now`].
#[derive(Default)]
pub(super) struct Tenures {
    by_leader: Mutex<BTreeMap<usize, Tenure>>,
    /// The time of the last reply, by its receiver and sender.
    replies: Mutex<BTreeMap<(usize, usize), Duration>>,
}

#[derive(Clone)]
struct Tenure {
    life: Arc<Incarnation>,
    term: u64,
    /// When the last accepted call of `change` began, and that of `transfer`.
    change: Option<Duration>,
    transfer: Option<Duration>,
    /// The server that the last change has added.
    added: Option<usize>,
}

/// A call that only a leader accepts.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum LeaderCall {
    Start,
    Change(MemberChange),
    Transfer,
}

impl Observer for Tenures {
    fn observe(&self, event: &Event<'_>) {
        if (event.envelope.kind, event.step) == (Kind::Reply, Step::Delivered) {
            let [to, from] = [event.envelope.to, event.envelope.from].map(|name| Endpoint::of(name).server());
            observe(|| self.replies.lock().extend(to.zip(from).map(|link| (link, now()))));
        }
    }
}

impl Tenures {
    fn set(&self, server: usize, tenure: Tenure) {
        observe(|| self.by_leader.lock().insert(server, tenure));
    }

    /// Removes the record of a server, for example because its clock is slow.
    pub(super) fn forget(&self, server: usize) {
        observe(|| self.by_leader.lock().remove(&server));
    }

    fn get(&self, server: usize, term: u64) -> Option<Tenure> {
        let tenure = observe(|| self.by_leader.lock().get(&server).cloned());
        tenure.filter(|tenure| tenure.term == term && tenure.life.is_alive())
    }
}

impl Config {
    /// The term of a server, if it says that it leads.
    pub(crate) fn leads(&self, server: usize) -> Option<u64> {
        let ((_, life), state) = (self.cluster.node(server)?, self.cluster.state(server)?);
        match (self.tenures.get(server, state.term), state.is_leader) {
            (Some(tenure), false) => self.warn_if_hasty(server, &tenure),
            (None, true) if labtest::is_simulated() => {
                self.tenures.set(
                    server,
                    Tenure { life, term: state.term, change: None, transfer: None, added: None },
                );
            }
            (None, true) => {
                let why = "in real time the tests do not keep track of how long a server has led";
                self.check_relaxed(&rules::LEADER_RESIGNS, why);
                self.check_relaxed(&rules::TRANSFER_ENDS, why);
            }
            (Some(_), true) | (None, false) => {}
        }
        state.is_leader.then_some(state.term)
    }

    /// The leaders among the servers that are `awake`. The others may be frozen.
    pub(crate) fn leaders_among(&self, awake: &[usize]) -> Vec<usize> {
        self.all().filter(|server| !awake.contains(server)).for_each(|server| self.tenures.forget(server));
        awake.iter().copied().filter(|&server| self.leads(server).is_some()).collect()
    }

    /// Demands that each leader either hears from a majority or steps down.
    #[track_caller]
    pub(crate) fn wait_for_resignations(&self, awake: &[usize]) {
        // Replies that are on their way do not count.
        let since = now() + HEARTBEATS / 10;
        let mut unheard = None;
        let _ = self.demand(STEP_DOWN).wait(&mut || {
            unheard = self.leaders_among(awake).into_iter().find(|&leader| !self.has_majority(leader, since));
            unheard.is_none()
        });
        if let Some(leader) = unheard {
            let members = self.members(leader);
            let text = format!(
                "server {leader} still says that it leads, although no majority of {members:?} has replied to it \
                 for {STEP_DOWN}"
            );
            self.fail_if_virtual(&rules::LEADER_RESIGNS, Violation::new(text).server(leader));
        }
    }

    /// Whether a majority of a leader's members has replied to it since this time.
    fn has_majority(&self, leader: usize, since: Duration) -> bool {
        self.has_majority_with(leader, leader, since)
    }

    /// Like `has_majority`, but counts `excused` as having replied.
    fn has_majority_with(&self, leader: usize, excused: usize, since: Duration) -> bool {
        let members = self.members(leader);
        let last_reply = |member| observe(|| self.tenures.replies.lock().get(&(leader, member)).copied());
        2 * members
            .iter()
            .filter(|&&it| [leader, excused].contains(&it) || last_reply(it) >= Some(since))
            .count()
            > members.len()
    }

    /// If a leader is still in its term, then no other leader has changed its members.
    fn is_in_term(&self, server: usize, term: u64) -> bool {
        self.cluster.state(server).is_some_and(|state| state.term == term)
    }

    /// Judges a leader that has stepped down without hearing of a higher term.
    fn warn_if_hasty(&self, server: usize, tenure: &Tenure) {
        self.tenures.forget(server);
        let Some(change) = tenure.change.filter(|change| now() < *change + TIMEOUT_MIN) else { return };
        let lately = now().saturating_sub(2 * TIMEOUT_MIN);
        let had_majority = tenure.added.is_some_and(|added| self.has_majority_with(server, added, lately));
        let is_member = self.members(server).contains(&server) && self.is_in_term(server, tenure.term);
        if had_majority && is_member && tenure.transfer < Some(change) {
            self.warn(
                "a leader stepped down within 90 ms of an addition, although the others replied: a new \
                 member must get time to reply (docs/rules/leader-resigns.md)",
            );
        }
    }

    /// Makes a `call`, and fails if the server accepts it when it must not.
    pub(super) fn request<T, E>(
        &self,
        server: usize,
        request: LeaderCall,
        call: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let (term, asked) = (self.leads(server), now());
        let answer = call()?;
        let Some(mut tenure) = term.and_then(|term| self.tenures.get(server, term)) else {
            return Ok(answer);
        };
        let refuse_if = |is_wrong: bool, what: &str| {
            self.check_under(
                &rules::TRANSFER_ENDS,
                !is_wrong || !self.is_in_term(server, tenure.term),
                || {
                    Violation::new(format!("server {server} accepted {what}"))
                        .server(server)
                        .term(tenure.term)
                },
            );
        };
        let is_handing_over = tenure.transfer.is_some_and(|transfer| now() < transfer + TIMEOUT_MIN);
        refuse_if(
            is_handing_over,
            "a request during its transfer, which lasts for the longest election timeout",
        );
        match request {
            LeaderCall::Start => {}
            LeaderCall::Change(change) => {
                tenure.change = Some(asked);
                tenure.added = if let MemberChange::Add(server) = change { Some(server) } else { None };
            }
            LeaderCall::Transfer => {
                let is_uncommitted = tenure.change.is_some_and(|change| !self.has_majority(server, change));
                refuse_if(is_uncommitted, "a transfer before its latest configuration was committed");
                tenure.transfer = Some(asked);
            }
        }
        self.tenures.set(server, tenure);
        Ok(answer)
    }
}
