//! Finders that follow a request through a service, and name the first stage at which it breaks a rule.
//!
//! The clerk sends a request, a handler gets it, it enters the log, it is committed, it takes effect, the handler
//! answers, and the clerk returns. Each [`Demand`](demands::Demand) is the rule of one stage, and has one owner.
//! The owner is the cause only if the run shows that its inputs were right.
//!
//! | module | asks |
//! |---|---|
//! | `answers` | Did a write return only after it was committed, and with the right result? |
//! | `reads` | Did the server have the right to answer a read that was wrong? |
//! | `second_copy` | Why did a write take effect twice? |
//! | `lost_write` | Has the store lost a write that a read lacks, and where? |
//! | `progress` | At which stage does an operation hang? |
//! | `owners` | Which code owns a stage? |

pub(super) mod answers;
mod demands;
pub(super) mod lost_write;
mod owners;
pub(super) mod progress;
pub(super) mod reads;
pub(super) mod second_copy;

use labcluster::events::{Events, Number};
use labcluster::run::Failure;

use super::case::Case;
use super::finder::{Finder, Layer, Needs, Rank, Seeks, When};
use super::finding::Finding;
use crate::facts::history::History;
use crate::facts::requests::Requests;
use crate::facts::requests::key::{Followed, Key};
use crate::facts::requests::life::Life;
use crate::facts::requests::new_reads::NewReads;
use crate::facts::requests::topic::Topic;
use crate::facts::requests::values::{Flaw, Writes, WrongRead};

/// A key that a failure is about, with its first wrong read.
pub(crate) struct Inquiry<'r, 'a> {
    key: Key<'r, 'a>,
    writes: Writes<'a>,
    wrong_read: Option<WrongRead>,
    /// The operations that the failure is about, as positions in the key's operations.
    suspected: Vec<usize>,
    /// The experiments that earlier repetitions of the run have made.
    new_reads: Option<&'r NewReads>,
}

impl<'r, 'a> Inquiry<'r, 'a> {
    /// One for each key of these operations, or for all keys.
    pub(super) fn all(
        requests: &'r Requests<'a>,
        suspected: Option<&[Number]>,
        new_reads: Option<&'r NewReads>,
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
            let mut writes = Writes::of(&key);
            let suspected = (0..key.operations.len())
                .filter(|at| is_suspected(key.operations[*at].operation.asked.number))
                .collect();
            Inquiry { wrong_read: writes.first_wrong_read(&key), key, writes, suspected, new_reads }
        };
        keys.into_iter().map(inquiry).collect()
    }

    fn suspected(&self) -> impl Iterator<Item = &Followed<'r, 'a>> {
        self.suspected.iter().map(|position| &self.key.operations[*position])
    }

    /// Whether the life of a request has a call of an operation that the failure is about.
    fn is_failure_in(&self, life: &Life) -> bool {
        let mut attempts = self.suspected().flat_map(|followed| &followed.operation.attempts);
        attempts.any(|attempt| life.calls.contains(&attempt.call()))
    }

    /// The first wrong read and the write that it is wrong about, if it has this flaw.
    fn flawed(&self, flaw: Flaw) -> Option<(&Followed<'r, 'a>, &Followed<'r, 'a>)> {
        let wrong = self.wrong_read.filter(|wrong| wrong.flaw == flaw)?;
        Some((&self.key.operations[wrong.read], &self.key.operations[wrong.write]))
    }

    /// Whether a snapshot or a shard has the write that the first wrong read is about.
    fn is_kept(&self, state: &[u8]) -> Option<bool> {
        self.writes.is_kept(self.wrong_read?.write, self.key.name, state)
    }
}

/// The operations that a failure is about. There are none if Raft is at fault.
pub(crate) fn suspected_operations(failure: &Failure, events: &Events) -> Vec<Number> {
    let Some(cast) = events.before().cast.as_ref().filter(|_| !events.has_objection()) else {
        return Vec::new();
    };
    let operations = History::of(events.before(), events.kept()).operations;
    // The operations that contradict each other may be older than the events that are kept.
    [Topic::of(failure, &operations, cast).operations, failure.objection.core.clone()].concat()
}

/// A row of the table for a rule that a request must never break. Among these rows, the earliest finding wins.
const fn safety(name: &'static str, find: fn(&Case<'_>) -> Option<Finding>) -> Finder {
    let (seeks, layer, needs) = (Seeks::Lead, Layer::Service, Needs::Transcript);
    Finder { name, seeks, layer, when: When::Always, needs, rank: Rank::BrokenRequest, find }
}

/// A row for a stage that a request must pass in time.
const fn liveness(name: &'static str, find: fn(&Case<'_>) -> Option<Finding>) -> Finder {
    Finder { when: When::NoProgress, rank: Rank::Missing, ..safety(name, find) }
}

/// The earliest finding for any key of the case.
fn earliest(case: &Case<'_>, find: &dyn Fn(&Inquiry<'_, '_>) -> Option<Finding>) -> Option<Finding> {
    let found = case.inquiries.iter().filter_map(|inquiry| {
        let finding = find(inquiry)?;
        let is_linked = finding.life.as_ref().is_some_and(|life| inquiry.is_failure_in(life));
        Some(Finding { is_linked, ..finding })
    });
    found.min_by_key(|finding| finding.event)
}
