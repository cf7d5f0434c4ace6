//! The two ways in which a test waits for a solution: it prepares a precondition, or it demands a result.
//!
//! | function | in a scenario | if the time runs out |
//! |---|---|---|
//! | [`Run::prepare`] | `wait` | the run counts as not exercised, and does not fail |
//! | [`Run::must`], [`Run::must_while`] | `must` | the run fails, by a [`Limit`] that the guide states |
//!
//! Code that does nothing misses every preparation. So a test must make a demand also when its preparation runs out.

use std::fmt::Display;
use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::time::Duration;

use labsim::node::{self, StallsSuspended};

use super::Run;
use super::busy_machine::IS_OVER_LIMIT;
use crate::events::{Event, EventKind};
use crate::limit::Limit;
use crate::oracles::rules;
use crate::rule::Violation;

/// Time between two looks at a condition. Some changes, such as that of a server's role, wake no thread.
const POLL: Duration = Duration::from_millis(10);

/// The clock of a demand, for a test that needs a loop of its own. Others use [`Run::must`].
///
/// It counts from the latest of its creation, the test's last [fault](Run::note_fault), and the end of the last stall.
/// Stalls that go on would put it off for ever. So after half the limit it suspends them, until it is dropped.
#[must_use]
pub struct Demand {
    run: Run,
    limit: Limit,
    begun: Duration,
    no_stalls: OnceLock<StallsSuspended>,
}

impl Demand {
    /// How long the caller may wait before it asks again. It is zero only if the limit is used up.
    pub fn next_wait(&self) -> Duration {
        let (now, limit) = (self.run.elapsed(), self.limit.duration());
        let halfway = self.last_fault() + limit / 2;
        if now < halfway {
            return halfway - now;
        }
        if self.run.last_stall_end() > self.begun {
            self.no_stalls.get_or_init(node::suspend_stalls);
        }
        let left = (self.counts_from() + limit).saturating_sub(now);
        IS_OVER_LIMIT.set(left.is_zero());
        left
    }

    /// Whether the limit is used up.
    pub fn is_overdue(&self) -> bool {
        self.next_wait().is_zero()
    }

    /// Records the share of the limit that the solution has needed.
    pub fn met(&self) {
        IS_OVER_LIMIT.set(false);
        self.run.note_time(self.limit, self.run.elapsed().saturating_sub(self.counts_from()));
    }

    /// Ends a demand that fails no test, because its premise is gone. In real time, the next failed check is then not
    /// taken for an exceeded limit.
    pub fn lapse(&self) {
        IS_OVER_LIMIT.set(false);
    }

    /// Waits until `is_ready` holds, and then records the share. Returns false if the limit is used up first.
    #[must_use]
    pub fn wait(&self, is_ready: &mut dyn FnMut() -> bool) -> bool {
        let is_met = self.run.poll(&|| self.next_wait(), is_ready);
        if is_met {
            self.met();
        }
        is_met
    }

    /// Like [`Run::wait_until`], by this clock. It records no share, because a value may also mean a failure.
    pub fn wait_until<T>(&self, mut ready: impl FnMut() -> Option<T>) -> Option<T> {
        loop {
            let answer = self.run.wait_until(self.next_wait(), &mut ready);
            if answer.is_some() || self.is_overdue() {
                return answer;
            }
        }
    }

    fn counts_from(&self) -> Duration {
        self.last_fault().max(self.run.last_stall_end())
    }

    fn last_fault(&self) -> Duration {
        self.begun.max(Duration::from_nanos(self.run.shared.last_fault_ns.load(Ordering::Relaxed)))
    }
}

impl Run {
    /// Waits up to `patience` for a precondition of the test. If `ready` returns no value by then, the run counts
    /// as [not exercised](Run::not_exercised). `missed` is the text for that, such as "no shard was handed over".
    #[must_use]
    pub fn prepare<T>(
        &self,
        patience: Duration,
        missed: impl Display,
        mut ready: impl FnMut() -> Option<T>,
    ) -> Option<T> {
        let (deadline, mut answer) = (self.elapsed() + patience, None);
        let is_reached = self.poll(&|| deadline.saturating_sub(self.elapsed()), &mut || {
            answer = ready();
            answer.is_some()
        });
        self.reached(is_reached, missed);
        answer
    }

    /// Like [`prepare`](Run::prepare), for a precondition that needs no waiting. Returns `is_reached`.
    pub fn reached(&self, is_reached: bool, missed: impl Display) -> bool {
        if !is_reached {
            self.not_exercised(format_args!("{missed}, so this run did not meet the test's precondition"));
        }
        is_reached
    }

    /// Waits until `ready` returns a value. Fails the run with `violation` if that takes longer than `limit`, by the
    /// clock of a [`Demand`].
    ///
    /// A timeout breaks no rule of safety, so the failure names the violation's rule only if it is one of progress. To
    /// check a state after a period of grace, wait with [`Demand::wait`], and then call [`Run::check_under`].
    #[track_caller]
    pub fn must<T>(
        &self,
        limit: Limit,
        mut ready: impl FnMut() -> Option<T>,
        violation: impl FnOnce() -> Violation,
    ) -> T {
        let mut answer = None;
        let _ = self.demand(limit).wait(&mut || {
            answer = ready();
            answer.is_some()
        });
        match answer {
            Some(answer) => answer,
            None => self.fail(as_timeout(violation())),
        }
    }

    /// Like [`must`](Run::must), for a demand with a premise, such as that a leader keeps its term. Returns `None` as
    /// soon as the premise is false. The caller then tries again, or notes that the run was not exercised.
    #[track_caller]
    #[must_use]
    pub fn must_while<T>(
        &self,
        limit: Limit,
        mut premise: impl FnMut() -> bool,
        mut ready: impl FnMut() -> Option<T>,
        violation: impl FnOnce() -> Violation,
    ) -> Option<T> {
        let (demand, mut answer) = (self.demand(limit), None);
        let has_ended = self.poll(&|| demand.next_wait(), &mut || {
            answer = ready();
            answer.is_some() || !premise()
        });
        if !has_ended {
            self.fail(as_timeout(violation()));
        }
        match answer {
            Some(_) => demand.met(),
            None => demand.lapse(),
        }
        answer
    }

    /// Starts the clock of a demand.
    pub fn demand(&self, limit: Limit) -> Demand {
        Demand { run: self.clone(), limit, begun: self.elapsed(), no_stalls: OnceLock::new() }
    }

    /// Notes that a fault of the test begins or ends, so that open demands count from now. Crashes, restarts, freezes,
    /// partitions of a cluster and changes of the network's rules are noted without this.
    pub fn note_fault(&self) {
        self.shared.last_fault_ns.store(self.elapsed().as_nanos() as u64, Ordering::Relaxed);
    }

    /// The end of the latest stall, since the start of the run. It is in the future while a thread stalls.
    pub fn last_stall_end(&self) -> Duration {
        node::last_stall_end().saturating_sub(Duration::from_nanos(self.shared.began_ns))
    }

    pub(super) fn note_if_fault(&self, event: Option<&Event>) {
        use EventKind::{Crash, Freeze, Links, Start, Thaw};
        if let Some(Start { .. } | Crash { .. } | Freeze { .. } | Thaw { .. } | Links { .. }) =
            event.map(|event| &event.what)
        {
            self.note_fault();
        }
    }

    /// Returns whether `is_ready` holds before `left` is zero. This is not generic, so that no suite compiles it.
    fn poll(&self, left: &dyn Fn() -> Duration, is_ready: &mut dyn FnMut() -> bool) -> bool {
        loop {
            let pause = left().min(POLL);
            if self.wait_until(pause, || is_ready().then_some(())).is_some() {
                return true;
            }
            if pause.is_zero() {
                return false;
            }
        }
    }
}

fn as_timeout(violation: Violation) -> Violation {
    Violation { rule: violation.rule.filter(|rule| !rules::is_of_safety(rule)), ..violation }
}
