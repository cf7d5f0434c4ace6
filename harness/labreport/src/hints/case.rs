//! [`Case`]: a failure with the history of its run, which is all that a hint may look at.

use std::time::Duration;

use labcluster::events::cluster_state::ClusterState;
use labcluster::rule::Objection;
use labcluster::run::{Busy, Failure, SlowCall};

use crate::history::{Call, Election, History, Operation};
use crate::sort;

/// How far back a hint looks for the reason why a run makes no progress.
pub(super) const RECENT: Duration = Duration::from_secs(10);
/// How often a pattern must repeat before a hint reports it.
pub(super) const OFTEN: usize = 5;
/// How many elections must show a pattern before a hint reports it.
pub(super) const ELECTIONS: usize = 2;
/// How long a server may take to act on a message.
pub(super) const SETTLED: Duration = Duration::from_secs(1);

/// A failure whose cause we look for.
pub(crate) struct Case<'a> {
    pub(crate) objection: &'a Objection,
    /// Whether a thread failed, rather than a time limit being exceeded.
    pub(crate) is_of_thread: bool,
    pub(crate) at: Duration,
    pub(crate) history: &'a History<'a>,
    pub(crate) slow: &'a [SlowCall],
    pub(crate) busy: Option<Busy>,
    /// Whether the test makes threads stall. Requests that belong together may then be sent far apart.
    pub(crate) stalls: bool,
}

impl<'a> Case<'a> {
    /// A failure of which only the history is known.
    pub(crate) fn of(failure: &'a Failure, history: &'a History<'a>) -> Case<'a> {
        Case {
            objection: &failure.objection,
            is_of_thread: failure.thread.is_some(),
            at: failure.at,
            history,
            slow: &[],
            busy: None,
            stalls: false,
        }
    }

    /// The operations of clients that contradict each other, in the order in which they returned.
    pub(super) fn contradicting(&self) -> Vec<&'a Operation<'a>> {
        let core = &self.objection.core;
        let is_in = |op: &&Operation<'_>| op.returned.is_some() && core.contains(&op.asked.number);
        let mut operations: Vec<_> = self.history.operations.iter().filter(is_in).collect();
        sort::by_key(&mut operations, |op| op.returned.map(|returned| returned.number));
        operations
    }

    pub(super) fn since(&self) -> Duration {
        self.at.saturating_sub(RECENT)
    }

    /// The recent calls between servers.
    pub(super) fn calls(&self) -> impl DoubleEndedIterator<Item = &'a Call<'a>> + use<'a> {
        let since = self.since();
        self.history.calls.iter().filter(move |call| call.sent.at >= since)
    }

    /// The recent elections.
    pub(super) fn elections(&self) -> impl DoubleEndedIterator<Item = &'a Election> + use<'a> {
        let since = self.since();
        self.history.elections.iter().filter(move |election| election.begun.at >= since)
    }

    /// The state of the servers at a given time.
    pub(super) fn picture_at(&self, time: Duration) -> ClusterState {
        self.history.picture_until(|event| event.at > time)
    }
}
