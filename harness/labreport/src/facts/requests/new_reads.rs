//! [`NewReads`]: experiments that ask a store whether it has a write.
//!
//! One read without a write does not show that the store has lost it: the answer alone may be wrong. So the run is
//! repeated up to that answer, and a new clerk reads the key there. If it misses the write too, further repetitions
//! search for the moment at which the write went, by bisection.

use std::fmt;

use labcluster::events::{Events, Number};

use super::Requests;
use super::key::Key;
use super::values::Writes;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewReads {
    /// The event with which the write began.
    pub(crate) write: Number,
    /// The last event at which a clerk was told of its effect, and that of the answer which lacks it.
    span: [Number; 2],
    /// How many reads may still be made. Each repeats the run.
    left: u64,
    /// The reads that have given a result, in the order in which they were made.
    results: Vec<NewRead>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NewRead {
    /// The event after which the clerk began.
    pub(crate) event: Number,
    pub(crate) has_write: bool,
    /// The server that answered.
    pub(crate) server: usize,
}

impl NewReads {
    pub(crate) fn plan(write: Number, span: [Number; 2], most: u64) -> NewReads {
        NewReads { write, span, left: most, results: Vec::new() }
    }

    /// The event after which the next read begins, or `None` if the search is over.
    pub(crate) fn next(&self) -> Option<Number> {
        let [told, lacking] = self.span;
        let event = match (self.last_with_write(), self.first_without()) {
            (None, None) => lacking,
            // The store has the write at the wrong answer.
            (Some(_), None) => return None,
            (None, Some(_)) => told,
            (Some(with), Some(without)) => with.event.midpoint(without.event),
        };
        let is_new = self.results.iter().all(|read| read.event != event);
        (self.left > 0 && is_new).then_some(event)
    }

    pub(crate) fn last_with_write(&self) -> Option<NewRead> {
        self.results.iter().copied().rfind(|read| read.has_write)
    }

    pub(crate) fn first_without(&self) -> Option<NewRead> {
        self.results.iter().copied().rfind(|read| !read.has_write)
    }

    /// The read at the wrong answer.
    pub(crate) fn at_answer(&self) -> Option<NewRead> {
        self.results.first().copied()
    }

    /// Whether a new clerk missed the write at the very moment at which another one was told of it.
    pub(crate) fn was_never_there(&self) -> bool {
        self.first_without().is_some_and(|read| read.event == self.span[0])
    }

    /// Adds the result of the next read. A read without a result ends the search.
    pub(crate) fn with(mut self, result: Option<NewRead>) -> NewReads {
        self.left = if result.is_some() { self.left.saturating_sub(1) } else { 0 };
        self.results.extend(result);
        self
    }

    /// The result of the next read, in the events of the run that has made it. `None` if the clerk got no answer, or
    /// one that decides nothing.
    pub(crate) fn result_in(&self, events: &Events) -> Option<NewRead> {
        let (event, requests) = (self.next()?, Requests::of(events)?);
        let key = Key::of(requests.operation(self.write)?.key, &requests);
        let position =
            |asked| key.operations.iter().position(|followed| followed.operation.asked.number == asked);
        // The test's own clerks stand still, so only the new one returns after the event.
        let mut operations = key.operations.iter().map(|followed| followed.operation);
        let read = operations.rfind(|read| read.asked.number > event && read.result().is_some())?;
        let has_write = Writes::of(&key).is_read_by(position(self.write)?, read, &key)?;
        Some(NewRead { event, has_write, server: read.last_heard()?.server })
    }

    /// Reads the text of `Display`.
    pub(crate) fn parse(text: &str) -> Option<NewReads> {
        let numbers: Vec<u64> = text.split(' ').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        let (&[write, told, lacking, left], rest) = numbers.split_first_chunk()?;
        let read =
            |part: &[u64]| NewRead { event: part[0], has_write: part[1] == 1, server: part[2] as usize };
        Some(NewReads {
            write,
            span: [told, lacking],
            left,
            results: rest.chunks_exact(3).map(read).collect(),
        })
    }
}

impl fmt::Display for NewReads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NewReads { write, span: [told, lacking], left, results } = self;
        write!(f, "{write} {told} {lacking} {left}")?;
        results
            .iter()
            .try_for_each(|read| write!(f, " {} {} {}", read.event, u8::from(read.has_write), read.server))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The events at which a store is asked that has the write before the event `gone`, and the final state.
    fn search(gone: Number, most: u64) -> (Vec<Number>, NewReads) {
        let (mut asked, mut reads) = (Vec::new(), NewReads::plan(3, [10, 26], most));
        while let Some(event) = reads.next() {
            asked.push(event);
            reads = reads.with(Some(NewRead { event, has_write: event < gone, server: 1 }));
            assert_eq!(NewReads::parse(&reads.to_string()).as_ref(), Some(&reads));
        }
        (asked, reads)
    }

    #[test]
    fn a_whole_store_is_asked_once() {
        assert_eq!(search(99, 8).0, [26]);
    }

    #[test]
    fn the_search_ends_at_the_event_after_which_the_write_is_gone() {
        let (asked, reads) = search(21, 8);
        assert_eq!(asked, [26, 10, 18, 22, 20, 21]);
        assert_eq!(
            [reads.last_with_write(), reads.first_without()].map(|read| read.unwrap().event),
            [20, 21]
        );
        assert!(!reads.was_never_there() && search(0, 8).1.was_never_there());
        assert_eq!(search(21, 3).0, [26, 10, 18]);
    }

    #[test]
    fn a_read_without_a_result_ends_the_search() {
        let reads = NewReads::plan(3, [10, 26], 8).with(None);
        assert_eq!((reads.next(), reads.at_answer()), (None, None));
    }
}
