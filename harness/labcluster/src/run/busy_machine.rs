//! Decides whether a busy machine can explain a failure in real time. Only such a run may be repeated.
//!
//! A busy machine delays threads. So a correct solution may exceed a limit, or elect a leader that the test does not
//! expect. But no delay makes it break a rule that an oracle watches, give a client a wrong answer, or panic.
//!
//! The rule's kind alone does not decide this: a test that waits in vain may name the rule of safety that it suspects.

use std::cell::Cell;

use super::Run;
use crate::oracles::rules;
use crate::rule::{Rule, Violation};

/// A test's own checks of these rules assume that it knows the leader. The oracles assume no such thing.
const ASSUME_A_LEADER: [&Rule; 5] = [
    &rules::START_AND_STATE,
    &rules::STEP_DOWN,
    &rules::ELECTION_MAJORITY,
    &rules::COMMIT,
    &rules::LATEST_CONFIGURATION,
];

thread_local! {
    /// Whether the last limit that this thread has looked at was exceeded.
    pub(super) static IS_OVER_LIMIT: Cell<bool> = const { Cell::new(false) };
}

impl Run {
    pub(super) fn note_client(&self) {
        if !self.shared.is_simulated {
            self.progress(|progress| progress.has_clients = true);
        }
    }

    /// Notes whether delays can explain a failed check. Call it on the check's thread, before the failure is recorded.
    pub(super) fn note_failed_check(&self, check: &Violation) {
        if self.shared.is_simulated {
            return;
        }
        let assumes_a_leader = match check.rule {
            Some(rule) => ASSUME_A_LEADER.contains(&rule),
            // Clients find the leader by themselves, so no election excuses their answers.
            None => !self.progress(|progress| progress.has_clients),
        };
        if IS_OVER_LIMIT.get() || assumes_a_leader && self.has_had_second_election() {
            self.progress(|progress| progress.doubtful_checks.extend(check.place.clone()));
        }
    }

    fn has_had_second_election(&self) -> bool {
        self.events(|events| events.picture().servers.iter().any(|server| server.is.term > 1))
    }

    /// Whether the run has failed in real time, in a way that a busy machine can explain. Call it after the run.
    pub fn may_blame_machine(&self) -> bool {
        if self.shared.is_simulated {
            return false;
        }
        let Some(progress) = self.lock_after_end(&self.shared.progress) else { return false };
        let Some(failure) = &progress.failure else { return false };
        let Violation { rule, place, core, .. } = &failure.objection;
        // The clients' history is checked after any failure, and may add a wrong answer to it.
        if !core.is_empty() {
            return false;
        }
        rule.is_some_and(|rule| !rules::is_of_safety(rule))
            || place.as_ref().is_some_and(|place| progress.doubtful_checks.contains(place))
            || failure.at >= self.shared.limits.test
    }
}
