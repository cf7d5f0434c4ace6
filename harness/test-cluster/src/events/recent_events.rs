//! [`RecentEvents`]: the last events of a run.

use std::collections::VecDeque;

use super::{Event, Number};

/// How many events a piece holds, which takes about 90 KiB.
const PIECE: usize = 512;

/// Events with consecutive numbers. They are stored in pieces, so that no event moves when more are added. A piece
/// allocates all its memory at once: each run is a new process, in which a page fault for every page would cost more
/// than the rest of recording an event.
#[derive(Default)]
pub(crate) struct RecentEvents {
    /// All pieces are full except the last, which is still being filled, and the first, whose oldest events have been
    /// dropped.
    pieces: VecDeque<VecDeque<Event>>,
    len: usize,
}

impl RecentEvents {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// The events, oldest first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Event> {
        self.pieces.iter().flatten()
    }

    pub(crate) fn get(&self, number: Number) -> Option<&Event> {
        let first = self.pieces.front()?;
        let at = usize::try_from(number.checked_sub(first.front()?.number)?).ok()?;
        match at.checked_sub(first.len()) {
            None => first.get(at),
            Some(after) => self.pieces.get(1 + after / PIECE)?.get(after % PIECE),
        }
    }

    /// Adds an event, which must have the next number.
    pub(crate) fn push(&mut self, event: Event) -> &Event {
        if self.pieces.back().is_none_or(|last| last.len() == PIECE) {
            let mut piece = Vec::with_capacity(PIECE);
            labsim::populate(piece.spare_capacity_mut());
            self.pieces.push_back(piece.into());
        }
        self.len += 1;
        let last = self.pieces.back_mut().expect("one was made");
        last.push_back(event);
        last.back().expect("it was pushed")
    }

    /// Removes the oldest event.
    pub(crate) fn pop(&mut self) -> Option<Event> {
        let event = self.pieces.front_mut()?.pop_front()?;
        if self.pieces.front().is_some_and(VecDeque::is_empty) {
            self.pieces.pop_front();
        }
        self.len -= 1;
        Some(event)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::events::{EventKind, Life};

    #[test]
    fn events_are_found_by_number_after_others_were_removed() {
        let mut kept = RecentEvents::default();
        assert!(kept.pop().is_none() && kept.get(0).is_none());
        let what = EventKind::Thaw { life: Life { server: 0, incarnation: 0 } };
        let (mut oldest, mut next) = (7, 7);
        for (pushes, pops) in [(1, 1), (10, 4), (3 * PIECE, PIECE + 1), (PIECE, 3 * PIECE), (5, 1)] {
            for _ in 0..pushes {
                let event = Event { number: next, at: Duration::ZERO, what: what.clone() };
                assert_eq!(kept.push(event).number, next);
                next += 1;
            }
            for _ in 0..pops {
                assert_eq!(kept.pop().map(|event| event.number), Some(oldest));
                oldest += 1;
            }
            assert_eq!(kept.len() as u64, next - oldest);
            assert!(kept.iter().map(|event| event.number).eq(oldest..next));
            assert!((oldest..next).all(|number| kept.get(number).unwrap().number == number));
            assert!(kept.get(oldest - 1).is_none() && kept.get(next).is_none());
        }
    }
}
