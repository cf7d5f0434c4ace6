//! A thread that reads the clock or yields in a loop, and never sleeps.
//!
//! Such a loop lets virtual time pass, so no limit of the simulation ends it. But it keeps the threads of all servers
//! from their turns, and so breaks a different rule of progress in each test. All these failures are one mistake.

use std::time::Duration;

use test_cluster::oracles::rules;
use test_cluster::out_of_line::Acquire;
use test_cluster::rule::Violation;
use test_cluster::run::{Busy, Failure, Run};
use test_cluster::text::seconds;

use crate::facts::backtrace;

/// Event logs and grades store this name.
const DIAGNOSIS: &str = "slow_code::busy_loop";
const HEADLINE: &str = "busy loop: a thread reads the clock or yields again and again, instead of sleeping";

/// A thread counts as spinning if it has polled for this long, and for this part of the run. Libraries poll for a
/// moment before they wait. Threads that spin share the time, and each server may have several.
const POLLED_MIN: Duration = Duration::from_millis(500);
const POLLED_ONE_IN: u32 = 100;

/// A thread that spins, with the student's function in which it is now.
pub(crate) struct Spinner {
    busy: Busy,
    function: Option<String>,
}

impl Spinner {
    /// Call this during the run, as an observer, and without a lock of the harness.
    pub(crate) fn of(run: &Run) -> Option<Spinner> {
        let busy = run.busiest().filter(|busy| spins(busy, run.elapsed()))?;
        let lives = run.shared.lives.acquire().all.clone();
        let life = lives.iter().rfind(|life| life.server() == busy.server && life.is_alive())?;
        let thread = life.node().threads().into_iter().find(|thread| thread.name == busy.thread);
        Some(Spinner { function: thread.as_ref().and_then(backtrace::innermost), busy })
    }

    /// Makes the loop the failure, if delays can explain that. Returns whether they can.
    pub(crate) fn take_over(&self, failure: &mut Failure) -> bool {
        let Violation { rule, place, .. } = &failure.violation;
        // A failure without a rule is a time limit, unless it has a location: then it is a panic or an assertion.
        if !rule.map_or(place.is_none(), |rule| !rules::is_of_results(rule)) {
            return false;
        }
        let Busy { server, thread, time } = &self.busy;
        let function = self.function.as_ref().map(|function| format!(", in {function}")).unwrap_or_default();
        let text = format!(
            "{HEADLINE}\nthread `{thread}` of server {server} has spent {} on that{function}\nThe run then failed: {}",
            seconds(*time),
            failure.violation.text
        );
        *failure = Failure {
            diagnosis: Some(DIAGNOSIS),
            ..Failure::new(Violation::new(text).server(*server), failure.at)
        };
        true
    }
}

fn spins(busy: &Busy, elapsed: Duration) -> bool {
    busy.time >= POLLED_MIN.max(elapsed / POLLED_ONE_IN)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn busy(milliseconds: u64) -> Busy {
        Busy { server: 2, thread: "timer".into(), time: Duration::from_millis(milliseconds) }
    }

    #[test]
    fn a_thread_spins_if_it_polls_for_long_and_for_much_of_the_run() {
        let verdict = |(polled, elapsed)| spins(&busy(polled), Duration::from_secs(elapsed));
        assert_eq!([(400, 1), (600, 1), (600, 100), (6000, 100)].map(verdict), [false, true, false, true]);
    }

    #[test]
    fn failures_that_delays_explain_become_one_and_others_stay() {
        let after = |violation: Violation| {
            let mut failure = Failure::new(violation, Duration::from_secs(9));
            Spinner { busy: busy(3200), function: None }.take_over(&mut failure);
            failure.violation
        };
        let late = after(rules::NO_AGREEMENT.broken("x was not applied".into()));
        assert!(
            late.text.contains("`timer` of server 2 has spent 3.200 s") && late.text.ends_with("not applied")
        );
        for other in [rules::RPC_BUDGET.broken("too many".into()), Violation::new("the test has not ended")] {
            assert_eq!(after(other).key(), late.key());
        }
        let panic = Violation { place: Some("raft/src/raft.rs:1:2".into()), ..Violation::new("index") };
        for own in [rules::APPLIED_IN_ORDER.broken("2 before 1".into()), panic] {
            assert_eq!(after(own.clone()).key(), own.key());
        }
    }
}
