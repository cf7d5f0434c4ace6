//! [`PendingCalls`]: the calls of one link that have not ended.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use crate::mailbox::Mailbox;
use crate::observe::CallId;

/// A call that has not ended.
pub(crate) struct Pending {
    pub(crate) mailbox: Arc<Mailbox>,
    /// The time at which the call times out, unless its handler is still running.
    pub(crate) deadline: Instant,
    /// The time at which the caller gives up, even if the handler is still running.
    pub(crate) patience: Option<Instant>,
    /// The number of handlers running for the call: more than one if the request was duplicated.
    pub(crate) running: u32,
    /// The result is already determined, so cutting the link does not change it.
    pub(crate) settled: bool,
}

/// Calls in the order of their numbers. Most calls end in that order, too. The others leave a gap, so that no
/// call has to move.
#[derive(Default)]
pub(crate) struct PendingCalls {
    // invariant: the first place holds a call, and at most half of the places are gaps
    calls: VecDeque<(CallId, Option<Pending>)>,
    gaps: usize,
}

impl PendingCalls {
    pub(crate) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Pending> {
        self.calls.iter().filter_map(|(_, pending)| pending.as_ref())
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Pending> {
        self.calls.iter_mut().filter_map(|(_, pending)| pending.as_mut())
    }

    /// Adds a call whose number is higher than all before.
    pub(crate) fn push(&mut self, call: CallId, pending: Pending) {
        self.calls.push_back((call, Some(pending)));
    }

    pub(crate) fn get_mut(&mut self, call: CallId) -> Option<&mut Pending> {
        self.place(call)?.as_mut()
    }

    pub(crate) fn remove(&mut self, call: CallId) -> Option<Pending> {
        let pending = self.place(call)?.take()?;
        self.gaps += 1;
        while let Some((_, None)) = self.calls.front() {
            self.calls.pop_front();
            self.gaps -= 1;
        }
        if 2 * self.gaps > self.calls.len() {
            self.remove_all(|_| false, drop);
        }
        Some(pending)
    }

    /// Removes the calls that `which` selects, and passes them to `removed` in order.
    pub(crate) fn remove_all(&mut self, which: impl Fn(&Pending) -> bool, mut removed: impl FnMut(Pending)) {
        self.calls.retain_mut(|(_, place)| {
            if let Some(pending) = place.take_if(|pending| which(pending)) {
                removed(pending);
            }
            place.is_some()
        });
        self.gaps = 0;
    }

    fn place(&mut self, call: CallId) -> Option<&mut Option<Pending>> {
        let at = if self.calls.front()?.0 == call {
            0
        } else {
            self.calls.binary_search_by_key(&call, |(id, _)| *id).ok()?
        };
        Some(&mut self.calls[at].1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_end_once_in_any_order_and_gaps_do_not_pile_up() {
        let (mut calls, deadline) = (PendingCalls::default(), Instant::now());
        for running in 0..101 {
            let pending =
                Pending { mailbox: Mailbox::new(), deadline, patience: None, running, settled: false };
            calls.push(CallId(running.into()), pending);
        }
        // Call 0 ends last.
        for step in 1..=101 {
            let number = step * 37 % 101;
            assert_eq!(calls.remove(CallId(number.into())).map(|pending| pending.running), Some(number));
            assert!(
                calls.remove(CallId(number.into())).is_none()
                    && calls.get_mut(CallId(number.into())).is_none()
            );
            let left = 101 - step as usize;
            assert_eq!(calls.iter().count(), left);
            assert!(calls.calls.len() <= 2 * left);
        }
        assert!(calls.is_empty());
    }
}
