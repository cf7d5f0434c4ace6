//! [`Case`]: a failure with the history of its run, which is all that a finder may look at.

use std::time::Duration;

use test_cluster::events::cluster_state::ClusterState;
use test_cluster::events::{Event, Events, Number, Transition};
use test_cluster::rule::Violation;
use test_cluster::run::{Failure, SlowCall};

use super::finding::{Finding, Origin};
use super::requests::Inquiry;
use crate::facts::history::{Election, History};
use crate::facts::stuck::Stuck;

/// How far back a finder looks for the reason why a run makes no progress.
pub(crate) const RECENT: Duration = Duration::from_secs(10);
/// How often a pattern must repeat before a finder reports it.
pub(crate) const OFTEN: usize = 5;
/// A handler that has not returned for this long hangs, and a loop that has paused for this long has ended.
pub(crate) const PATIENCE: Duration = Duration::from_secs(2);
/// How long a server may take to act on a message.
pub(crate) const SETTLED: Duration = Duration::from_secs(1);

/// A failure whose cause we look for.
pub(crate) struct Case<'a> {
    pub(crate) failure: &'a Failure,
    pub(crate) violation: &'a Violation,
    pub(crate) at: Duration,
    pub(crate) events: &'a Events,
    pub(crate) history: &'a History<'a>,
    pub(crate) slow: &'a [SlowCall],
    /// Whether the test makes threads stall. Requests that belong together may then be sent far apart.
    pub(crate) stalls: bool,
    /// `None` during the run, and if the variables cannot be trusted.
    pub(crate) variables: Option<CheckedVariables<'a>>,
    pub(crate) stuck: Option<&'a Stuck>,
    /// The keys that the failure is about, with their requests. Empty unless the run has a transcript.
    pub(crate) inquiries: &'a [Inquiry<'a, 'a>],
}

/// The servers' own variables, after the checks of figure 2.
#[derive(Clone, Copy)]
pub(crate) struct CheckedVariables<'a> {
    /// Empty unless the record is complete.
    pub(crate) steps: &'a [Transition],
    pub(crate) first_wrong_step: Option<&'a Finding>,
}

impl<'a> Case<'a> {
    /// A failure of which only the events are known.
    pub(crate) fn of(failure: &'a Failure, events: &'a Events, history: &'a History<'a>) -> Case<'a> {
        Case {
            failure,
            violation: &failure.violation,
            at: failure.at,
            events,
            history,
            slow: &[],
            stalls: false,
            variables: None,
            stuck: None,
            inquiries: &[],
        }
    }

    /// The servers' steps with their variables, or none.
    pub(crate) fn steps(&self) -> &'a [Transition] {
        self.variables.map_or(&[], |variables| variables.steps)
    }

    /// Whether the run failed although no answer was wrong, no oracle detected a violation, and no server's thread
    /// failed.
    pub(crate) fn lacks_progress(&self) -> bool {
        self.violation.core.is_empty() && !self.events.has_violation() && self.failure.server.is_none()
    }

    /// The origin of this kind in the event with this number, if the event is still kept.
    pub(crate) fn origin(&self, kind: fn(Event) -> Origin, event: Number) -> Origin {
        self.events.get(event).cloned().map_or(Origin::Unknown, kind)
    }

    pub(crate) fn since(&self) -> Duration {
        self.at.saturating_sub(RECENT)
    }

    /// The recent elections.
    pub(crate) fn elections(&self) -> impl DoubleEndedIterator<Item = &'a Election> + use<'a> {
        let since = self.since();
        self.history.elections.iter().filter(move |election| election.begun.at >= since)
    }

    /// The state of the servers at a given time.
    pub(crate) fn state_at(&self, time: Duration) -> ClusterState {
        self.history.state_until(|event| event.at > time)
    }
}
