//! [`PerGroup`]: one observer for each Raft group of a cluster. Terms, logs and majorities exist only within a group.

use std::ops::Range;

use super::Judged;
use crate::events::{Event, EventKind, Groups, Party};

/// Keeps a `T` for each group, and shows it only the events of that group. Servers keep their numbers.
pub(crate) struct PerGroup<T> {
    observers: Vec<T>,
    /// The place in `observers` of each server's group.
    places: Vec<usize>,
}

impl<T> PerGroup<T> {
    /// Calls `make` with the servers of each group.
    pub(crate) fn new(groups: &Groups, mut make: impl FnMut(Range<usize>) -> T) -> PerGroup<T> {
        let (mut observers, mut places) = (Vec::new(), Vec::new());
        for (_, members) in groups.iter() {
            places.resize(members.end, observers.len());
            observers.push(make(members));
        }
        PerGroup { observers, places }
    }

    /// Shows an event to the group that it concerns, or to all groups if it names no server. No group sees a message
    /// between two groups: the oracles would take it for a custom message of Raft.
    #[inline]
    pub(crate) fn show(&mut self, event: &Event, see: impl Fn(&mut T, &Event) -> Judged) -> Judged {
        if let [only] = &mut self.observers[..] {
            return see(only, event);
        }
        let life = match &event.what {
            EventKind::Message(message) => match (message.from, message.to) {
                (Party::Server(from), Party::Server(to))
                    if self.places[from.server] == self.places[to.server] =>
                {
                    from
                }
                (Party::Server(life), Party::Client) | (Party::Client, Party::Server(life)) => life,
                _ => return Ok(()),
            },
            EventKind::Start { life, .. }
            | EventKind::Crash { life, .. }
            | EventKind::Freeze { life }
            | EventKind::Thaw { life }
            | EventKind::Apply { life, .. }
            | EventKind::ApplySnapshot { life, .. }
            | EventKind::State { life, .. }
            | EventKind::Accept { life, .. }
            | EventKind::Ask { life, .. }
            | EventKind::Refuse { life, .. }
            | EventKind::Snapshot { life, .. } => *life,
            _ => return self.observers.iter_mut().try_for_each(|observer| see(observer, event)),
        };
        see(&mut self.observers[self.places[life.server]], event)
    }
}
