//! The events of a run, as one stream: every step of every message, with its content in the paper's terms; starts and
//! crashes; applied entries; what servers say about themselves.
//!
//! | type | what it is |
//! |---|---|
//! | [`Event`] | one thing that happened, with its number and its time |
//! | [`Content`] | the content of a message, whatever type the code under test gives it |
//! | [`Endpoint`], [`Groups`] | the machine behind a name on the network, and the servers that form each Raft group |
//! | [`Configurations`] | the members of a group whose members can change |
//! | [`Events`] | the recorder: numbers the events, keeps the latest ones, and shows each to the oracles |
//! | [`Cast`], [`Activity`], [`Payload`] | the lab's own names, activities and messages, for readers |
//! | [`Circumstances`] | the kinds of fault that the run has had |
//! | [`Origins`] | the lines of the code under test that made calls and saves |
//! | [`Inspection`] | the servers' own variables, step by step; for readers |
//! | [`Transcript`] | all events of a service with whole values, commands and snapshots; for readers |
//! | `ClusterState` | the state of the servers, as far as the events show it; for readers, not for oracles |
//!
//! Recording only observes: it changes neither the schedule nor the clock of a run.

mod cast;
mod circumstances;
pub mod cluster_state;
mod configurations;
mod content;
mod custom_heartbeats;
mod decode_cache;
mod decoder;
mod endpoint;
mod extra;
mod groups;
mod in_flight;
mod inspection;
mod origins;
mod payloads;
mod placeholder;
mod recent_events;
mod recorder;
pub mod seen_log;
mod server_message;
mod server_set;
mod spare_vote;
mod suspect;
mod transcript;
mod undecoded;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use labnode::membership::Refused;
use labrpc::{CallId, MessageId, Step};
use serde::{Deserialize, Serialize};

use crate::text;
use crate::wording::{machine_name, operation_text};

#[doc(inline)]
pub use crate::__raft_decoder as raft_decoder;
pub use cast::{Activity, Actor, Cast, Partitioning};
pub use circumstances::Circumstances;
pub use configurations::Configurations;
pub use content::{
    AppendEntries, AppendEntriesReply, Command, Content, Entry, InstallSnapshot, RequestVote,
    RequestVoteReply,
};
pub use custom_heartbeats::CustomHeartbeats;
pub use decoder::is_of_the_paper;
pub use endpoint::Endpoint;
pub(crate) use extra::Extra;
pub use extra::is_pre_vote;
pub use groups::Groups;
pub use inspection::{IdleState, Inspection, Inspector, Transition, Values};
pub use origins::{Origins, Place, Save, Saved};
pub use payloads::Payload;
pub use recorder::{Consequences, Hook, Watcher};
pub use recorder::{Events, Promise, Promised};
pub use server_message::ServerMessage;
pub use server_set::ServerSet;
pub use spare_vote::is_vote_spare;
pub use suspect::{Suspect, Suspicion};
pub use transcript::{Outcome, SavedSnapshot, Transcript, WholeOperation};

/// The number of an event: its place in the stream. An effect always has a greater number than its cause.
pub type Number = u64;

/// One thing that happened.
#[derive(Clone, Debug)]
pub struct Event {
    /// Its place in the stream, from 0.
    pub number: Number,
    /// Time since the run began.
    pub at: Duration,
    /// What happened.
    pub what: EventKind,
}

/// One life of a server, between two crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Life {
    /// The server's number, from 0.
    pub server: usize,
    /// How many lives the server had before this one.
    pub incarnation: u32,
}

/// What happened.
#[derive(Clone, Debug)]
pub enum EventKind {
    /// A server starts.
    Start {
        /// The life that begins.
        life: Life,
        /// Size of the saved Raft state, in bytes.
        state_bytes: usize,
        /// Size of the saved snapshot, in bytes; 0 without a snapshot.
        snapshot_bytes: usize,
    },
    /// A server crashes. From now on its actions do not count.
    Crash {
        /// The life that ends.
        life: Life,
        /// The kind of crash.
        how: Death,
    },
    /// A server's machine stalls.
    Freeze {
        /// The server.
        life: Life,
    },
    /// The server's machine runs again.
    Thaw {
        /// The server.
        life: Life,
    },
    /// The network is divided. Servers reach each other only within a group; a server in no group is cut off.
    Links {
        /// The groups.
        groups: Vec<Vec<usize>>,
    },
    /// A step of a message.
    Message(MessageStep),
    /// A server applied a command.
    Apply {
        /// The server.
        life: Life,
        /// The index of the command.
        index: u64,
        /// The command.
        command: Command,
    },
    /// A server handed a snapshot to its service.
    ApplySnapshot {
        /// The server.
        life: Life,
        /// The last index that the snapshot covers.
        index: u64,
        /// The term of the entry there.
        term: u64,
    },
    /// A server answered `state`.
    State {
        /// The server.
        life: Life,
        /// The number of the first event after the question.
        asked: Number,
        /// Its term.
        term: u64,
        /// Whether the server says that it leads this term.
        is_leader: bool,
    },
    /// A server accepted a command as leader.
    Accept {
        /// The server.
        life: Life,
        /// The number of the first event after `start` was called.
        asked: Number,
        /// The index of the command in the server's log.
        index: u64,
        /// The term that the server says it leads.
        term: u64,
        /// The command.
        command: Command,
    },
    /// A service gave its server a snapshot, which replaces the log up to the snapshot's last index.
    Snapshot {
        /// The server.
        life: Life,
        /// The last index that the snapshot covers.
        index: u64,
    },
    /// The members of the cluster can change. This comes before any server starts.
    Members {
        /// The first configuration.
        initial: ServerSet,
    },
    /// The test calls `change` or `transfer`. A change that is accepted ends with [`EventKind::Accept`].
    Ask {
        /// The server that is asked.
        life: Life,
        /// The request.
        request: Request,
    },
    /// A server refused the request.
    Refuse {
        /// The server.
        life: Life,
        /// Its reason.
        why: Refused,
    },
    /// The test begins a new phase.
    Phase {
        /// The title of the phase in reports.
        title: String,
    },
    /// A client of the service begins an operation.
    Call {
        /// The number of the operation.
        id: u64,
        /// The name of the client.
        client: String,
        /// The kind of operation, such as `append`.
        op: &'static str,
        /// The key.
        key: String,
        /// The value to put or append.
        value: Option<String>,
    },
    /// An operation returns to its client.
    Return {
        /// The number of the operation.
        id: u64,
        /// The value that was read.
        value: Option<String>,
    },
}

/// An operator's request to a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// Add this server to the members.
    Add(usize),
    /// Remove this server from the members.
    Remove(usize),
    /// Hand the leadership to this server.
    Transfer(usize),
}

impl Request {
    fn is_change(self) -> bool {
        !matches!(self, Request::Transfer(_))
    }
}

/// How a life of a server ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Death {
    /// `kill` was called.
    Kill,
    /// The server stops at once: its threads never run again, and nothing is unwound.
    PowerCut,
    /// The test treats the machine as lost from this moment, and stops it later.
    Lost,
}

/// The sender or receiver of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Party {
    /// A server, in the life that it had at that time. For a dead server this is its last life.
    Server(Life),
    /// A client of the servers: a clerk, or the test itself.
    Client,
}

/// One step in the delivery of one copy of a message.
#[derive(Clone, Debug)]
pub struct MessageStep {
    /// Identifies the copy of the message.
    pub id: MessageId,
    /// The RPC that the message belongs to.
    pub call: CallId,
    /// The event by which the request of that RPC was sent.
    pub(crate) call_began: Number,
    /// The name of the procedure, such as `append_entries`.
    pub method: &'static str,
    /// The sender.
    pub from: Party,
    /// The receiver.
    pub to: Party,
    /// The name of the client, if the sender or the receiver is one.
    pub client_name: Option<Arc<str>>,
    /// Whether the message is a reply.
    pub is_reply: bool,
    /// Whether the sender is still in the life in which it sent the message. The threads of a crashed server may run on
    /// for a moment.
    pub(crate) sender_lives: bool,
    /// Size of the message, in bytes.
    pub bytes: usize,
    /// The content of the message.
    pub content: Arc<Content>,
    /// What the message can carry beyond its content.
    pub(crate) extra: Extra,
    /// For a reply: the request that it belongs to.
    pub answers: Option<Answered>,
    /// The step: what happened to the message.
    pub step: Step,
}

/// The request that a reply belongs to.
#[derive(Clone, Debug)]
pub struct Answered {
    /// The content of the request.
    pub request: Arc<Content>,
    /// The event at which the handler started; with several copies of the request, the first handler. The reply
    /// describes the server at some time between this event and the reply's own `Sent`.
    pub(crate) begun: Number,
}

/// A request that reaches its handler. It describes its sender at the time when the sender built it. That was earlier,
/// but in the sender's present life, since a crash drops all messages on their way.
#[derive(Clone, Copy, Debug)]
pub struct Arrival<'a> {
    pub(crate) number: Number,
    pub(crate) from: Life,
    pub to: Life,
    pub(crate) sender_lives: bool,
    pub request: &'a Content,
}

/// A reply that a server sends, whether or not it will arrive.
#[derive(Clone, Copy, Debug)]
pub struct Answer<'a> {
    pub(crate) number: Number,
    /// The server that replies.
    pub from: Life,
    /// The server that asked.
    pub(crate) to: Life,
    /// Whether the replying server is still in the same life. If not, other servers must not rely on the answer.
    pub(crate) sender_lives: bool,
    pub request: &'a Content,
    pub reply: &'a Content,
    /// The event at which the handler started.
    pub begun: Number,
}

/// An event as oracles look at it. For a message, it says what this step means. It is computed once for all oracles.
pub struct EventView<'a> {
    pub(crate) number: Number,
    pub(crate) what: &'a EventKind,
    /// A request or reply that one server sends to another: sender, receiver and content.
    pub sent: Option<(Life, Life, &'a Content)>,
    /// A request between servers whose handler starts.
    pub arrival: Option<Arrival<'a>>,
    /// A reply that one server sends to another.
    pub answer: Option<Answer<'a>>,
    /// The server that shows by this event that it leads a term, and the term.
    pub(crate) leads: Option<(Life, u64)>,
}

impl Event {
    pub fn seen(&self) -> EventView<'_> {
        let (number, what) = (self.number, &self.what);
        let mut seen = EventView { number, what, sent: None, arrival: None, answer: None, leads: None };
        let message = match what {
            EventKind::Message(message) => message,
            EventKind::State { life, term, is_leader: true, .. } | EventKind::Accept { life, term, .. } => {
                seen.leads = Some((*life, *term));
                return seen;
            }
            _ => return seen,
        };
        let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return seen };
        let (content, sender_lives) = (&*message.content, message.sender_lives);
        match (message.step, &message.answers) {
            (Step::Sent, answers) => {
                seen.sent = Some((from, to, content));
                seen.answer = answers.as_ref().map(|Answered { request, begun }| Answer {
                    number,
                    from,
                    to,
                    sender_lives,
                    request,
                    reply: content,
                    begun: *begun,
                });
            }
            (Step::Delivered, None) => {
                let arrival = Arrival { number, from, to, sender_lives, request: content };
                seen.arrival = Some(arrival);
                seen.leads = content.term_led().map(|term| (from, term));
            }
            _ => {}
        }
        seen
    }
}

impl EventView<'_> {
    /// For a message that one server sends to another: sender, receiver, and what it can carry beyond its content.
    pub(crate) fn extra(&self) -> Option<(usize, usize, Extra)> {
        let (Some((from, to, _)), EventKind::Message(message)) = (self.sent, self.what) else { return None };
        (from.server != to.server).then_some((from.server, to.server, message.extra))
    }

    /// Whether oracles need to look at the event. Many steps of a message tell them nothing.
    pub(crate) fn is_evidence(&self) -> bool {
        self.sent.is_some() || self.arrival.is_some() || !matches!(self.what, EventKind::Message(_))
    }
}

impl fmt::Display for Death {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Death::Kill => "kill",
            Death::PowerCut => "power cut",
            Death::Lost => "lost",
        })
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Request::Add(server) => write!(f, "add server {server}"),
            Request::Remove(server) => write!(f, "remove server {server}"),
            Request::Transfer(server) => write!(f, "hand over to server {server}"),
        }
    }
}

impl fmt::Display for Party {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Party::Server(life) => write!(f, "server {}", life.server),
            Party::Client => f.write_str("a client"),
        }
    }
}

/// Formats the event for the lists in reports: `server 1 -> server 2  RequestVote term 3, last entry 7 of term 2:
/// delivered`.
impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EventKind::Start { life, state_bytes, snapshot_bytes } => write!(
                f,
                "server {} starts with {} of state and a snapshot of {snapshot_bytes}",
                life.server,
                text::count(*state_bytes, "byte")
            ),
            EventKind::Crash { life, how } => write!(f, "server {} crashes ({how})", life.server),
            EventKind::Freeze { life } => write!(f, "server {} freezes", life.server),
            EventKind::Thaw { life } => write!(f, "server {} goes on", life.server),
            EventKind::Links { groups } => match &groups[..] {
                [] => f.write_str("all servers are cut off"),
                [only] if only.len() == 1 => write!(f, "all servers except server {} are cut off", only[0]),
                groups => {
                    let group = |group: &Vec<usize>| text::servers(group);
                    let groups: Vec<String> = groups.iter().map(group).collect();
                    write!(f, "who reaches whom: {}", groups.join(" | "))
                }
            },
            EventKind::Message(message) => message.fmt(f),
            EventKind::Apply { life, index, command } => {
                write!(f, "server {} applies {command} at index {index}", life.server)
            }
            EventKind::ApplySnapshot { life, index, term } => {
                write!(f, "server {} applies a snapshot up to index {index} of term {term}", life.server)
            }
            EventKind::State { life, term, is_leader, .. } => {
                let role = if *is_leader { "that it leads" } else { "that it does not lead" };
                write!(f, "server {} says {role} term {term}", life.server)
            }
            EventKind::Accept { life, index, term, command, .. } => {
                write!(f, "server {} accepts {command} at index {index} in term {term}", life.server)
            }
            EventKind::Snapshot { life, index } => {
                write!(f, "server {} is given a snapshot up to index {index} by its service", life.server)
            }
            EventKind::Members { initial } => write!(f, "the first members are {initial}"),
            EventKind::Ask { life, request } => write!(f, "server {} is asked to {request}", life.server),
            EventKind::Refuse { life, why } => write!(f, "server {} refuses with `{why:?}`", life.server),
            EventKind::Phase { title } => write!(f, "the test: {title}"),
            EventKind::Call { client, op, key, value, .. } => {
                write!(f, "{}: {}", machine_name(client), operation_text(op, key, value.as_deref(), None))
            }
            EventKind::Return { id, value } => {
                write!(f, "operation {id} returns")?;
                value.iter().try_for_each(|value| write!(f, " {value:?}"))
            }
        }
    }
}

impl fmt::Display for MessageStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} -> {}  ", self.from, self.to)?;
        match &*self.content {
            Content::Other if self.extra.is_pre_vote => f.write_str("pre-vote")?,
            Content::Other => f.write_str(self.method)?,
            content => content.fmt(f)?,
        }
        if let Some(answered) = &self.answers {
            match &*answered.request {
                Content::Other => f.write_str(", a reply")?,
                request => write!(f, ", to {request}")?,
            }
        }
        match self.step {
            Step::Sent => f.write_str(": sent"),
            Step::Duplicated { .. } => f.write_str(": duplicated"),
            Step::Delayed(delay) => write!(f, ": delayed by {delay:?}"),
            Step::Held => f.write_str(": held back"),
            Step::Released => f.write_str(": released"),
            Step::Delivered => f.write_str(": delivered"),
            Step::Dropped(reason) => write!(f, ": dropped ({reason:?})"),
        }
    }
}
