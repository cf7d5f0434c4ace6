//! [`Load`]: a moment at which a server must replace its state by a snapshot.

use test_cluster::events::{Content, Event, EventKind, SavedSnapshot};

use super::{Requests, server_of};
use crate::facts::history::Moment;

pub(crate) struct Load<'a> {
    pub(crate) server: usize,
    /// The start of the server, or the arrival of its leader's snapshot.
    pub(crate) moment: Moment,
    pub(crate) is_restart: bool,
    /// The first save of that snapshot, which is its maker's.
    pub(crate) snapshot: &'a SavedSnapshot,
}

impl<'a> Requests<'a> {
    /// Oldest first.
    pub(crate) fn loads(&self) -> impl Iterator<Item = Load<'a>> {
        let saves = self.transcript.snapshots();
        self.transcript.events().iter().filter_map(move |event| {
            let (server, source, size) = transfer(event)?;
            let earlier = &saves[..saves.partition_point(|save| save.before <= event.number)];
            let last = earlier.iter().rfind(|save| save.server == source && save.snapshot.len() == size)?;
            let snapshot = earlier.iter().find(|save| save.snapshot == last.snapshot)?;
            Some(Load { server, moment: Moment::of(event), is_restart: server == source, snapshot })
        })
    }
}

/// The server that gets a snapshot in this event, the one whose disk has it, and its size.
fn transfer(event: &Event) -> Option<(usize, usize, usize)> {
    match (&event.what, event.seen().arrival.map(|arrival| arrival.request)) {
        (EventKind::Start { life, snapshot_bytes, .. }, _) => {
            Some((life.server, life.server, *snapshot_bytes))
        }
        (EventKind::Message(message), Some(Content::InstallSnapshot(sent))) => {
            Some((server_of(message.to)?, server_of(message.from)?, sent.data_bytes))
        }
        _ => None,
    }
}
