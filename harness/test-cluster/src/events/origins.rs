//! [`Origins`]: the lines of the code under test that made calls and saves, and the marks for a debugger.

use std::collections::VecDeque;
use std::panic::Location;
use std::time::Duration;

use labrpc::CallId;
use labsim::debugger::{self, Mark};

use super::Number;

/// How many calls are kept, and how many saves. There are fewer of each than events.
const KEPT: usize = 60_000;

/// A location in the sources.
pub type Place = &'static Location<'static>;

/// A write of a living server to its disk. It is no event, because no rule is about it.
#[derive(Clone, Copy, Debug)]
pub struct Save {
    /// The number of the next event.
    pub before: Number,
    /// Time since the run began.
    pub at: Duration,
    /// The server.
    pub server: usize,
    /// The call of `save` or `append`.
    pub place: Place,
    /// The size of the Raft state afterwards.
    pub state_bytes: usize,
}

/// The contents of a server's disk after a [`Save`].
#[derive(Clone, Debug)]
pub struct Saved {
    /// The write.
    pub save: Save,
    /// The Raft state. Of a long one, only its first and its last [`EXCERPT`](Saved::EXCERPT) bytes.
    pub state: Vec<u8>,
    /// The size of the snapshot.
    pub snapshot_bytes: usize,
}

impl Saved {
    /// How many bytes are kept from each end of a state.
    pub const EXCERPT: usize = 24;
}

/// The origins of a run's latest calls and saves.
pub struct Origins {
    /// In the order of their ids.
    calls: VecDeque<(CallId, Place)>,
    saves: VecDeque<Save>,
    /// The saves that have changed the size of a snapshot, indexed by server.
    snapshot_sizes: Vec<VecDeque<(Save, usize)>>,
    /// `None` unless the run repeats a failed one.
    contents: Option<VecDeque<Saved>>,
    /// `None` unless the run is for a debugger.
    marks: Option<Vec<Mark>>,
}

impl Default for Origins {
    fn default() -> Origins {
        let marks = labsim::observe(debugger::is_wanted).then(Vec::new);
        let contents = crate::order::order().repetition.is_some().then(VecDeque::new);
        Origins {
            calls: VecDeque::new(),
            saves: VecDeque::new(),
            snapshot_sizes: Vec::new(),
            contents,
            marks,
        }
    }
}

impl Origins {
    /// The location that made an RPC.
    pub fn of_call(&self, call: CallId) -> Option<Place> {
        self.calls.binary_search_by_key(&call, |(id, _)| *id).ok().map(|at| self.calls[at].1)
    }

    /// The saves, oldest first.
    pub fn saves(&self) -> impl DoubleEndedIterator<Item = &Save> {
        self.saves.iter()
    }

    /// The saves that have changed the size of a server's snapshot, with the new size in bytes. Oldest first.
    pub fn snapshot_sizes(&self, server: usize) -> impl DoubleEndedIterator<Item = &(Save, usize)> {
        self.snapshot_sizes.get(server).into_iter().flatten()
    }

    /// The saves with their contents, oldest first. Empty unless the run [repeats](suite_protocol::Order::repetition) a
    /// failed one.
    pub fn contents(&self) -> impl DoubleEndedIterator<Item = &Saved> {
        self.contents.iter().flatten()
    }

    /// The mark of each event, and one more for the end of recording. `None` unless the run is for a debugger.
    pub fn marks(&self) -> Option<&[Mark]> {
        self.marks.as_deref()
    }

    pub(super) fn call(&mut self, call: CallId, place: Place) {
        keep(&mut self.calls, (call, place));
    }

    pub(super) fn save(&mut self, save: Save, state: &[u8], snapshot: &[u8]) {
        keep(&mut self.saves, save);
        if self.snapshot_sizes(save.server).next_back().map_or(0, |(_, bytes)| *bytes) != snapshot.len() {
            self.snapshot_sizes.resize_with(self.snapshot_sizes.len().max(save.server + 1), VecDeque::new);
            keep(&mut self.snapshot_sizes[save.server], (save, snapshot.len()));
        }
        if let Some(contents) = &mut self.contents {
            let (first, rest) = state.split_at(state.len().min(Saved::EXCERPT));
            let state = [first, &rest[rest.len().saturating_sub(Saved::EXCERPT)..]].concat();
            keep(contents, Saved { save, state, snapshot_bytes: snapshot.len() });
        }
    }

    /// Lets a debugger stop at the event with this number, unless it has its mark already.
    pub(super) fn mark(&mut self, number: Number) {
        if let Some(marks) = self.marks.as_mut().filter(|marks| marks.len() as Number == number) {
            marks.extend(debugger::mark());
        }
    }
}

fn keep<T>(latest: &mut VecDeque<T>, item: T) {
    if latest.len() == KEPT {
        latest.pop_front();
    }
    latest.push_back(item);
}
