//! [`Requests`]: the way of each request through a service, from the clerk to the log and back.
//!
//! It knows none of the student's types. `labcodec` writes a text as its length and its bytes, so keys and values can
//! be found in any message, command or snapshot.
//!
//! | module | reads |
//! |---|---|
//! | [`exchange`] | each call, with its fate and its reply |
//! | [`topic`] | the operations and the key that a failure is about |
//! | [`logs`] | the entries of each group, and when they were committed |
//! | [`loads`] | the snapshots that servers start from, or get |
//! | [`id`] | the id in a request |
//! | [`messages`] | whether a reply is a result or a refusal |
//! | [`key`] | all that concerns one key: its operations, their entries, and the messages that moved it |
//! | [`values`] | the write that a read lacks or has twice |
//! | [`effects`] | what happened in each move of a scenario |
//! | [`life`] | tells the way of one request |

pub(crate) mod bytes;
pub(crate) mod effects;
pub(crate) mod exchange;
pub(crate) mod id;
pub(crate) mod key;
pub(crate) mod life;
pub(crate) mod loads;
pub(crate) mod logs;
pub(crate) mod messages;
pub(crate) mod topic;
pub(crate) mod values;

use std::collections::BTreeSet;
use std::fmt;

use test_cluster::events::{
    Content, Event, EventKind, Events, Groups, Number, Outcome, Partitioning, Party, Transcript,
};
use test_cluster::wording::{machine_name, operation_text};

use super::history::Moment;
use exchange::{Exchange, exchanges_among};
use logs::{Entry, Logs};

/// The id of the group that keeps the configurations of a sharded store.
pub(crate) const CONTROLLER: u64 = 0;

pub(crate) struct Requests<'a> {
    pub(crate) transcript: &'a Transcript,
    pub(crate) groups: &'a Groups,
    pub(crate) partitioning: Option<Partitioning>,
    /// In the order in which they were called.
    pub(crate) operations: Vec<Operation<'a>>,
    /// The calls that belong to no operation, such as those that move a shard.
    pub(crate) internal: Vec<Exchange<'a>>,
    pub(crate) logs: Logs<'a>,
}

/// A client's operation, with its whole texts.
pub(crate) struct Operation<'a> {
    pub(crate) client: &'a str,
    pub(crate) name: &'static str,
    pub(crate) key: &'a str,
    pub(crate) value: Option<&'a str>,
    /// The version that a put expects.
    version: Option<u64>,
    pub(crate) asked: Moment,
    pub(crate) returned: Option<Moment>,
    pub(crate) outcome: Option<&'a Outcome>,
    /// The requests that have its key and its value, and the network's copies of them.
    pub(crate) attempts: Vec<Exchange<'a>>,
    /// The client's last call for something else, such as a configuration.
    pub(crate) last_query: Option<Moment>,
}

impl<'a> Requests<'a> {
    /// Returns `None` unless the run has a transcript.
    pub(crate) fn of(events: &'a Events) -> Option<Requests<'a>> {
        let (transcript, groups) = (events.transcript()?, events.groups()?);
        if events.servers() > groups.servers() {
            // The test has had a larger cluster before this one.
            return None;
        }
        let partitioning = events.before().cast.as_ref()?.partitioning;
        let (mut operations, mut internal) = (operations(transcript, events), Vec::new());
        for exchange in exchanges_among(&mut transcript.events().iter(), &|sent| transcript.payload(sent)) {
            match exchange.operation.and_then(|asked| position(&operations, asked)) {
                Some(position) => operations[position].add(exchange),
                None if exchange.is_of_clerk() => {}
                None => internal.push(exchange),
            }
        }
        let logs = Logs::of(transcript, groups);
        Some(Requests { transcript, groups, partitioning, operations, internal, logs })
    }

    pub(crate) fn event(&self, number: Number) -> &'a Event {
        &self.transcript.events()[number as usize]
    }

    /// The last moment of the run.
    pub(crate) fn end(&self) -> Option<Moment> {
        self.transcript.events().last().map(Moment::of)
    }

    /// The operation that began with this event.
    pub(crate) fn operation(&self, asked: Number) -> Option<&Operation<'a>> {
        Some(&self.operations[position(&self.operations, asked)?])
    }

    /// Whether servers must recognise a repeated write by its id. They need not if a put names the version that it
    /// replaces, and then its clerk returns a result.
    pub(crate) fn needs_ids(&self) -> bool {
        let has_result = |write: &Operation<'_>| {
            let event = write.returned.map(|returned| &self.event(returned.number).what);
            matches!(event, Some(EventKind::Return { value: Some(_), .. }))
        };
        !self.operations.iter().filter(|operation| !operation.is_read()).any(has_result)
    }

    /// The result of an operation in the words of its test. `None` if it has none, or has not returned.
    pub(crate) fn result_text(&self, operation: &Operation<'_>) -> Option<String> {
        let EventKind::Return { value: Some(words), .. } = &self.event(operation.returned?.number).what
        else {
            return None;
        };
        if operation.result() == Some(words) {
            return Some(format!("{words:?}"));
        }
        // The log repeats a put's version in its result, but a sentence has it in the call.
        let of_put = words.rsplit_once(" at version ").filter(|_| !operation.is_read());
        Some(of_put.map_or(words.as_str(), |(result, _)| result).to_owned())
    }

    /// The commit index in a leader's last AppendEntries.
    pub(crate) fn announced(&self, leader: usize) -> u64 {
        let last = self.transcript.events().iter().rev().find_map(|event| {
            let EventKind::Message(message) = &event.what else { return None };
            let Content::AppendEntries(request) = &*message.content else { return None };
            (server_of(message.from) == Some(leader)).then_some(request.leader_commit)
        });
        last.unwrap_or(0)
    }

    /// The last entry that a server has appended while it handled a call, and has committed before its reply.
    pub(crate) fn entry_of(&self, call: &Exchange<'_>) -> Option<&Entry<'a>> {
        let (arrived, reply) = (call.arrived?.number, call.reply?.moment.number);
        self.appended_after(call.server, arrived).take_while(|entry| entry.is_committed_before(reply)).last()
    }

    pub(crate) fn appended_after(&self, server: usize, event: Number) -> impl Iterator<Item = &Entry<'a>> {
        let earlier = self.logs.entries.partition_point(|entry| entry.appended.number < event);
        self.logs.entries[earlier..].iter().filter(move |entry| entry.leader == server)
    }

    pub(crate) fn keys(&self) -> BTreeSet<&'a str> {
        self.operations.iter().map(|operation| operation.key).collect()
    }

    /// A server's name in a sentence, with its group if there are several.
    pub(crate) fn name(&self, server: usize) -> String {
        if self.groups.is_single() {
            format!("server {server}")
        } else {
            format!("server {server} (group {})", self.groups.id_of(server))
        }
    }
}

pub(crate) fn server_of(party: Party) -> Option<usize> {
    if let Party::Server(life) = party { Some(life.server) } else { None }
}

fn position(operations: &[Operation<'_>], asked: Number) -> Option<usize> {
    operations.binary_search_by_key(&asked, |operation| operation.asked.number).ok()
}

pub(crate) fn operations<'a>(transcript: &'a Transcript, events: &Events) -> Vec<Operation<'a>> {
    let mut operations = Vec::new();
    for event in transcript.events() {
        match &event.what {
            EventKind::Call { client, op, .. } => {
                let Some(whole) = transcript.operation(event.number) else { continue };
                operations.push(Operation {
                    client,
                    name: op,
                    key: &whole.key,
                    value: whole.value.as_deref(),
                    version: events.expected_version(event.number),
                    asked: Moment::of(event),
                    returned: None,
                    outcome: whole.outcome.as_ref(),
                    attempts: Vec::new(),
                    last_query: None,
                });
            }
            EventKind::Return { id, .. } => {
                if let Some(position) = position(&operations, *id) {
                    operations[position].returned = Some(Moment::of(event));
                }
            }
            _ => {}
        }
    }
    operations
}

impl<'a> Operation<'a> {
    fn add(&mut self, exchange: Exchange<'a>) {
        if exchange.request.bytes().is_some_and(|request| self.is_in(request)) {
            self.attempts.push(exchange);
        } else {
            self.last_query = Some(exchange.request.moment);
        }
    }

    /// Whether a request or a command has the key and the value of this operation.
    pub(crate) fn is_in(&self, encoded: &[u8]) -> bool {
        bytes::has_text(encoded, self.key) && self.value.is_none_or(|value| bytes::has_text(encoded, value))
    }

    /// `append(k, x)`.
    pub(crate) fn call_text(&self) -> String {
        operation_text(self.name, self.key, self.value, self.version)
    }

    /// Whether the clerk has got the reply to this attempt, and has then asked again.
    pub(crate) fn goes_on_after(&self, attempt: &Exchange<'_>) -> bool {
        let last = self.attempts.iter().map(|other| other.request.moment.number).max();
        attempt.heard.is_some_and(|heard| Some(heard.number) < last)
    }

    pub(crate) fn is_read(&self) -> bool {
        self.value.is_none()
    }

    pub(crate) fn is_done(&self) -> bool {
        self.outcome == Some(&Outcome::Done)
    }

    pub(crate) fn is_append(&self) -> bool {
        self.name == "append"
    }

    /// The value that a read has returned.
    pub(crate) fn result(&self) -> Option<&'a str> {
        if let Some(Outcome::Read(value)) = self.outcome { Some(value) } else { None }
    }

    /// Whether a value has the text of this write: anywhere for an append, and at its beginning for a put.
    pub(crate) fn is_shown_by(&self, value: &str) -> bool {
        match (self.is_append(), self.value.unwrap_or_default()) {
            (true, text) => value.contains(text),
            (false, "") => value.is_empty(),
            (false, text) => value.starts_with(text),
        }
    }

    pub(crate) fn has_returned_before(&self, event: Number) -> bool {
        self.returned.is_some_and(|returned| returned.number < event)
    }

    /// The attempt whose reply was the last that the client got before it returned.
    pub(crate) fn last_heard(&self) -> Option<&Exchange<'a>> {
        let end = self.returned?.number;
        let heard =
            |attempt: &&Exchange<'_>| attempt.heard.map(|heard| heard.number).filter(|number| *number < end);
        self.attempts.iter().filter(|attempt| heard(attempt).is_some()).max_by_key(heard)
    }
}

/// Formats the operation as `clerk B's append(k, x)`.
impl fmt::Display for Operation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}'s {}", machine_name(self.client), self.call_text())
    }
}
