//! [`Waiters`]: the requests that wait until their commands are applied.

use std::collections::BTreeMap;

use futures::channel::oneshot::{self, Receiver, Sender};

use crate::messages::RequestId;

/// The requests that wait for a log index to be applied, by that index.
///
/// Each waiting handler holds the receiving end of a channel, and gets its answer there. If there will be no answer,
/// the sending end is dropped, which closes the channel. So no handler can be forgotten.
#[derive(Debug)]
pub struct Waiters<A = String> {
    commands: BTreeMap<u64, Waiter<A>>,
    /// The reads that wait until all entries up to an index are applied, by that index.
    reads: BTreeMap<u64, Vec<Sender<()>>>,
}

#[derive(Debug)]
struct Waiter<A> {
    id: RequestId,
    answer: Sender<A>,
}

impl<A> Default for Waiters<A> {
    fn default() -> Waiters<A> {
        Waiters { commands: BTreeMap::new(), reads: BTreeMap::new() }
    }
}

impl<A> Waiters<A> {
    /// Registers the request `id`, whose command is at `index` in the log. A request that was registered there in an
    /// earlier term gets no answer.
    pub fn add(&mut self, index: u64, id: RequestId) -> Receiver<A> {
        let (answer, receiver) = oneshot::channel();
        self.commands.insert(index, Waiter { id, answer });
        receiver
    }

    /// Registers a read that waits until all entries up to `index` are applied.
    pub fn add_read(&mut self, index: u64) -> Receiver<()> {
        let (applied, receiver) = oneshot::channel();
        self.reads.entry(index).or_default().push(applied);
        receiver
    }

    /// Wakes the reads that wait for `index` or an earlier one, which have all been applied.
    pub fn applied_up_to(&mut self, index: u64) {
        while let Some(first) = self.reads.first_entry().filter(|first| *first.key() <= index) {
            for read in first.remove() {
                // The read may have stopped waiting.
                let _ = read.send(());
            }
        }
    }

    /// Must be called when the request `id` is applied at `index`. Returns the channel of the handler that waits for
    /// exactly this request. A handler that waits there for another request, or at an earlier index, gets no answer:
    /// another leader has replaced its command.
    pub fn applied(&mut self, index: u64, id: RequestId) -> Option<Sender<A>> {
        let waiter = self.pop_up_to(index)?;
        (waiter.id == id).then_some(waiter.answer)
    }

    /// Must be called when a snapshot covers everything up to `index`. Requests up to there get no answer, because the
    /// snapshot does not show which commands were applied.
    pub fn skipped_to(&mut self, index: u64) {
        self.pop_up_to(index);
    }

    /// Drops all waiting requests and reads, because their commands may never be applied.
    pub fn clear(&mut self) {
        *self = Waiters::default();
    }

    #[cfg(test)]
    pub(crate) fn is_empty(&self) -> bool {
        self.commands.is_empty() && self.reads.is_empty()
    }

    /// Removes all waiters up to `index`, and returns the one at `index`.
    fn pop_up_to(&mut self, index: u64) -> Option<Waiter<A>> {
        while let Some(first) = self.commands.first_entry().filter(|first| *first.key() <= index) {
            let (place, waiter) = first.remove_entry();
            if place == index {
                return Some(waiter);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use futures::channel::oneshot::Canceled;

    use super::*;

    fn id(client: u64, seq: u64) -> RequestId {
        RequestId { client, seq }
    }

    #[test]
    fn an_answer_goes_to_whom_the_command_belongs() {
        let mut waiters: Waiters = Waiters::default();
        let mut answer = waiters.add(4, id(7, 1));
        assert!(waiters.applied(3, id(7, 1)).is_none(), "an earlier copy of the request, at another place");
        waiters.applied(4, id(7, 1)).unwrap().send("value".to_owned()).unwrap();
        assert_eq!(answer.try_recv(), Ok(Some("value".to_owned())));
        assert!(waiters.is_empty());
    }

    /// Matching by index alone would give one client the result of another client's request.
    #[test]
    fn another_command_at_the_place_is_no_answer() {
        for other in [id(8, 1), id(7, 2)] {
            let mut waiters: Waiters = Waiters::default();
            let mut answer = waiters.add(4, id(7, 1));
            assert!(waiters.applied(4, other).is_none());
            assert_eq!(answer.try_recv(), Err(Canceled));
        }
    }

    #[test]
    fn whoever_was_given_the_place_earlier_waits_in_vain() {
        let mut waiters: Waiters = Waiters::default();
        let mut earlier = waiters.add(4, id(7, 1));
        let mut now = waiters.add(4, id(8, 1));
        assert_eq!((earlier.try_recv(), now.try_recv()), (Err(Canceled), Ok(None)));
    }

    #[test]
    fn a_snapshot_ends_the_waiting_for_what_it_covers() {
        let mut waiters: Waiters = Waiters::default();
        let [mut a, mut b, mut c] = [3, 4, 5].map(|index| waiters.add(index, id(index, 1)));
        waiters.skipped_to(4);
        assert_eq!((a.try_recv(), b.try_recv(), c.try_recv()), (Err(Canceled), Err(Canceled), Ok(None)));
        waiters.clear();
        assert_eq!(c.try_recv(), Err(Canceled));
    }

    #[test]
    fn reads_wait_for_everything_up_to_their_index() {
        let mut waiters: Waiters = Waiters::default();
        let [mut a, mut b, mut c] = [4, 4, 6].map(|index| waiters.add_read(index));
        waiters.applied_up_to(3);
        assert_eq!(a.try_recv(), Ok(None));
        waiters.applied_up_to(5);
        assert_eq!((a.try_recv(), b.try_recv(), c.try_recv()), (Ok(Some(())), Ok(Some(())), Ok(None)));
        waiters.clear();
        assert_eq!(c.try_recv(), Err(Canceled));
    }
}
