//! Lets a run that is scored by rule continue after a broken rule. Each such [`ToleratedViolation`] is listed in the
//! run's notes.

use suite_protocol::ToleratedViolation;

use super::Run;
use crate::events::Number;
use crate::oracles::{self, rules};
use crate::rule::{Rule, Violation};

/// How many events a run with a tolerated violation may continue after a storm of RPCs has begun. The longest runs of
/// the reference solution have 60,000 events in all.
const STORM_EVENTS_MAX: Number = 200_000;

impl Run {
    /// If the run is scored by rule, records that `rule` was broken and returns true. Otherwise the caller must fail
    /// the run. Use it for checks that all tests share, when no client could have noticed the mistake.
    pub fn tolerate(&self, rule: &Rule, headline: &str) -> bool {
        labsim::observe(|| {
            let is_by_rule = oracles::is_scored_by_rule();
            let tolerated = &mut self.shared.notes.lock().tolerated;
            if is_by_rule && tolerated.iter().all(|violation| violation.rule != rule.id) {
                tolerated
                    .push(ToleratedViolation { rule: rule.id.to_owned(), headline: headline.to_owned() });
            }
            is_by_rule
        })
    }

    /// Whether the run continues after this violation found by an oracle.
    pub(crate) fn tolerates(&self, violation: &Violation) -> bool {
        violation
            .rule
            .is_some_and(|rule| rules::is_tolerable(rule) && self.tolerate(rule, violation.headline()))
    }

    /// Returns the first tolerated violation as a failure if a storm has lasted too long by event `number`. A follower
    /// that has lost entries may reject its leader for ever, and millions of RPCs would use up the grader's time and
    /// memory.
    pub(super) fn tolerated_in_long_storm(&self, number: Number) -> Option<Box<Violation>> {
        self.shared.storms.lock().first().filter(|first| number > first + STORM_EVENTS_MAX)?;
        self.first_tolerated_as_failure()
    }

    /// The failure of a run that has a tolerated violation, and whose servers then call each other without end.
    pub(super) fn first_tolerated_as_failure(&self) -> Option<Box<Violation>> {
        let ToleratedViolation { rule, headline } = self.shared.notes.lock().tolerated.first()?.clone();
        let text =
            format!("{headline}\nThe run continued, but then its servers called each other without end.");
        Some(Box::new(rules::named(&rule)?.broken(text)))
    }
}
