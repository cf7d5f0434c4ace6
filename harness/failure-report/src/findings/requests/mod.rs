//! Finders that follow a request through a service, and name the first stage at which it breaks a rule.
//!
//! The clerk sends a request, a handler gets it, it enters the log, it is committed, it takes effect, the handler
//! answers, and the clerk returns. Each [`Demand`](demands::Demand) is the rule of one stage, and has one owner.
//! A finding names an operation whose result is wrong, and then what the messages show about its way.
//!
//! | module | asks |
//! |---|---|
//! | `answers` | Did a write return only after it was committed, and with the right result? |
//! | `wrong_value` | Where was a write lost, or why did it take effect twice? |
//! | `hang` | How far has an operation got that does not return? |
//! | `owners` | Which code owns a stage? |

pub(super) mod answers;
mod demands;
pub(super) mod hang;
mod owners;
pub(super) mod wrong_value;

use test_cluster::events::{Events, Number};
use test_cluster::oracles::rules;
use test_cluster::run::Failure;

use super::case::Case;
use super::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use super::finding::Finding;
use crate::facts::history::History;
use crate::facts::requests::key::{Followed, Key};
use crate::facts::requests::topic::Topic;
use crate::facts::requests::{self, Requests};

/// A key that a failure is about.
pub(crate) struct Inquiry<'r, 'a> {
    key: Key<'r, 'a>,
    /// The operations that the failure is about, as positions in the key's operations.
    suspected: Vec<usize>,
    /// Whether the run is a counterexample, and so needs each of its faults.
    is_minimal: bool,
}

impl<'r, 'a> Inquiry<'r, 'a> {
    /// One for each key of these operations, or for all keys.
    pub(super) fn all(
        requests: &'r Requests<'a>,
        suspected: Option<&[Number]>,
        is_minimal: bool,
    ) -> Vec<Inquiry<'r, 'a>> {
        let is_suspected = |asked: Number| suspected.is_some_and(|suspected| suspected.contains(&asked));
        let keys = match suspected {
            Some(suspected) => {
                suspected.iter().filter_map(|asked| Some(requests.operation(*asked)?.key)).collect()
            }
            None => requests.keys(),
        };
        let inquiry = |name| {
            let key = Key::of(name, requests);
            let suspected = (0..key.operations.len())
                .filter(|at| is_suspected(key.operations[*at].operation.asked.number))
                .collect();
            Inquiry { key, suspected, is_minimal }
        };
        keys.into_iter().map(inquiry).collect()
    }

    fn suspected(&self) -> impl Iterator<Item = &Followed<'r, 'a>> {
        self.suspected.iter().map(|position| &self.key.operations[*position])
    }
}

/// The operations that a failure is about. There are none if Raft is at fault.
pub(crate) fn suspected_operations(failure: &Failure, events: &Events) -> Vec<Number> {
    let Some(cast) = events.before().cast.as_ref().filter(|_| !events.has_violation()) else {
        return Vec::new();
    };
    let operations = History::of(events.before(), events.kept()).operations;
    // The operations that contradict each other may be older than the events that are kept.
    let suspected =
        [Topic::of(failure, &operations, cast).operations, failure.violation.core.clone()].concat();
    // So may one that hangs.
    let transcript = events.transcript().filter(|_| suspected.is_empty() && is_hang(failure));
    let waiting = transcript
        .into_iter()
        .flat_map(|transcript| requests::operations(transcript, events))
        .filter(|operation| operation.returned.is_none());
    waiting.map(|operation| operation.asked.number).chain(suspected).collect()
}

/// Whether a clerk of a store has not got its answer in time.
pub(crate) fn is_hang(failure: &Failure) -> bool {
    let is_of_clerk = |rule| [&rules::CLERKS_ANSWERED, &rules::SHARDS_SERVED].contains(&rule);
    failure.server.is_none() && failure.violation.rule.is_some_and(is_of_clerk)
}

/// A row of the table for a rule that a request must never break. Among these rows, the earliest finding wins.
const fn safety(name: &'static str, find: fn(&Case<'_>) -> Option<Finding>) -> Finder {
    let (seeks, layer, needs) = (Seeks::Lead, Layer::Service, Ingredients::Transcript);
    Finder { name, seeks, layer, when: When::Always, needs, rank: Rank::BrokenRequest, find }
}

/// The earliest finding for any key of the case.
fn earliest(case: &Case<'_>, find: &dyn Fn(&Inquiry<'_, '_>) -> Option<Finding>) -> Option<Finding> {
    let found = case.inquiries.iter().filter_map(find);
    found.min_by_key(|finding| finding.event)
}
