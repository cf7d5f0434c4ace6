//! [`Transcript`]: the whole record of a service's run, with which a report follows a request.
//!
//! The event stream forgets old events, shortens values, and reduces commands to digests. A transcript keeps all of
//! them, and the snapshots. Only the repetition of a failed run makes one, so a run that passes pays nothing for it.

use std::time::Duration;

use labrpc::Envelope;
use rustc_hash::FxHashMap;

use super::{Command, Content, Event, Number, Payload};

/// The memory for a transcript, in bytes. A run that needs more has none.
const MEMORY_MAX: usize = 256 << 20;

/// The result of a client's operation, in terms that fit every store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It has read this value. A missing key has an empty one.
    Read(String),
    /// The write has taken effect.
    Done,
    /// The write has had no effect, because another one came first. Its own earlier attempt could be that write.
    Conflict,
    /// The write has had no effect, for another reason.
    Refused,
    /// The write may have taken effect.
    Uncertain,
}

/// A client's operation with its whole texts.
pub struct WholeOperation {
    /// The key.
    pub key: String,
    /// The value to put or append.
    pub value: Option<String>,
    /// `None` until the operation returns, and if the suite does not say.
    pub outcome: Option<Outcome>,
}

/// A write to a disk that has replaced its snapshot.
pub struct SavedSnapshot {
    /// The server that wrote.
    pub server: usize,
    /// The number of the next event.
    pub before: Number,
    /// Time since the run began.
    pub at: Duration,
    /// The new snapshot.
    pub snapshot: Box<[u8]>,
    /// Raft's state after the same write.
    pub state: Box<[u8]>,
}

/// Everything that a run has sent, answered and saved as a snapshot.
#[derive(Default)]
pub struct Transcript {
    events: Vec<Event>,
    /// All messages except Raft's, by the event that sent them.
    payloads: FxHashMap<Number, Payload>,
    operations: FxHashMap<Number, WholeOperation>,
    commands: FxHashMap<Command, Box<[u8]>>,
    snapshots: Vec<SavedSnapshot>,
    memory: usize,
}

impl Transcript {
    /// All events of the run, oldest first.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// The message that the event with this number sent, unless it is one of Raft's.
    pub fn payload(&self, sent: Number) -> Option<&Payload> {
        self.payloads.get(&sent)
    }

    /// The operation that began with this event.
    pub fn operation(&self, asked: Number) -> Option<&WholeOperation> {
        self.operations.get(&asked)
    }

    /// The bytes of a command that a leader has sent.
    pub fn command(&self, command: &Command) -> Option<&[u8]> {
        self.commands.get(command).map(|bytes| &**bytes)
    }

    /// The snapshots of all servers, oldest first.
    pub fn snapshots(&self) -> &[SavedSnapshot] {
        &self.snapshots
    }

    pub(super) fn is_full(&self) -> bool {
        self.memory > MEMORY_MAX
    }

    pub(super) fn see(&mut self, event: &Event, entries: usize) {
        self.memory += size_of::<Event>() + entries * size_of::<super::Entry>();
        self.events.push(event.clone());
    }

    pub(super) fn sent(&mut self, number: Number, envelope: &Envelope<'_>, content: &Content) {
        match content {
            Content::Other => {
                self.memory += size_of::<Payload>() + envelope.size();
                self.payloads.insert(number, Payload::of(number, envelope, usize::MAX));
            }
            Content::AppendEntries(request) => {
                // The commands are in the message in their order, whichever fields the student has added.
                let mut rest = envelope.bytes.unwrap_or_default();
                for entry in request.entries.iter() {
                    if self.commands.contains_key(&entry.command) {
                        continue;
                    }
                    if let Some(start) = entry.command.position_in(rest) {
                        let (command, after) = rest[start..].split_at(entry.command.size());
                        self.add_command(command);
                        rest = after;
                    }
                }
            }
            _ => {}
        }
    }

    pub fn add_command(&mut self, bytes: &[u8]) {
        self.memory += size_of::<Command>() + bytes.len();
        self.commands.insert(Command::of(bytes), bytes.into());
    }

    pub fn asked(&mut self, number: Number, key: &str, value: Option<&str>) {
        self.memory += key.len() + value.map_or(0, str::len);
        let operation =
            WholeOperation { key: key.to_owned(), value: value.map(str::to_owned), outcome: None };
        self.operations.insert(number, operation);
    }

    pub fn returned(&mut self, asked: Number, outcome: Option<Outcome>) {
        if let Some(Outcome::Read(value)) = &outcome {
            self.memory += value.len();
        }
        if let Some(operation) = self.operations.get_mut(&asked) {
            operation.outcome = outcome;
        }
    }

    pub fn saved(&mut self, before: Number, at: Duration, server: usize, state: &[u8], snapshot: &[u8]) {
        let last = self.snapshots.iter().rfind(|saved| saved.server == server);
        if last.map_or(&[][..], |last| &last.snapshot) != snapshot {
            self.memory += state.len() + snapshot.len();
            let (state, snapshot) = (state.into(), snapshot.into());
            self.snapshots.push(SavedSnapshot { server, before, at, snapshot, state });
        }
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{CallId, Kind, MessageId, Method};

    use super::*;
    use crate::events::{AppendEntries, Entry};

    #[test]
    fn commands_with_the_same_beginning_are_cut_out_of_their_message() {
        static METHOD: Method = Method::new::<(), ()>("raft", "append_entries");
        let commands = ["a beginning that both share: one", "a beginning that both share: two", "not sent"];
        let message = format!("term 1 {} term 1 {}", commands[0], commands[1]);
        let digests = commands.map(|command| Command::of(command.as_bytes()));
        let entries = digests[1..].iter().map(|&command| Entry { term: 1, command }).collect();
        let request =
            AppendEntries { term: 1, prev_log_index: 0, prev_log_term: 0, entries, leader_commit: 0 };
        let (id, call, bytes) = (MessageId(0), CallId(0), Some(message.as_bytes()));
        let envelope =
            Envelope { id, call, from: "", to: "", method: &METHOD, kind: Kind::Request, args: &[], bytes };
        let mut transcript = Transcript::default();
        transcript.sent(0, &envelope, &Content::AppendEntries(request));
        assert_eq!(
            digests.map(|digest| transcript.command(&digest)),
            [None, Some(commands[1].as_bytes()), None]
        );
    }
}
