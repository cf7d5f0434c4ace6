//! [`Observed`]: an action of a server that an oracle remembers, and its one wording.
//!
//! A message is not a state. A follower with a bug may send AppendEntries, and a voter may grant a vote for a term that
//! it never adopts. So the wording says what the server sent, returned or applied, and never which role, term or log
//! it had.

use std::fmt;

use labrpc::Step;

use crate::events::{Content, EventKind, EventView, Life, MessageStep, Number, Party};

/// An action of a server. It is displayed without its subject, in a form that also fits after "had".
#[derive(Clone, Copy)]
pub(crate) struct Observed {
    /// The event at which the oracles saw the action. For most requests, that is their arrival.
    pub(crate) event: Number,
    /// The event at which the server acted. For a message, that is its departure.
    pub(crate) acted: Number,
    pub(crate) by: Life,
    action: Action,
}

#[derive(Clone, Copy)]
enum Action {
    Request {
        rpc: Rpc,
        term: u64,
        to: usize,
    },
    /// `asked_in` is the term of the request, and `term` that of the reply.
    Reply {
        rpc: Rpc,
        asked_in: u64,
        term: u64,
        to: usize,
        success: Option<bool>,
    },
    State {
        term: u64,
        is_leader: bool,
    },
    Accept {
        index: u64,
        term: u64,
        is_change: bool,
    },
    Apply {
        index: u64,
    },
    ApplySnapshot {
        index: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rpc {
    RequestVote,
    AppendEntries,
    InstallSnapshot,
}

impl EventView<'_> {
    /// The action that this event shows.
    ///
    /// Panics unless the event is one of the paper's messages between servers, a result of `state`, `start` or
    /// `change`, or an applied entry or snapshot. An oracle calls it after it has matched the event as one of these.
    pub(crate) fn observed(&self) -> Observed {
        Observed::of(self.number, self.what).expect("the oracle has matched an action of a server")
    }
}

impl Observed {
    /// The action that an event shows, if it shows one.
    pub(crate) fn of(event: Number, what: &EventKind) -> Option<Observed> {
        let (by, action) = match *what {
            EventKind::Message(ref message) => return Observed::of_message(event, message),
            EventKind::State { life, term, is_leader, .. } => (life, Action::State { term, is_leader }),
            EventKind::Accept { life, index, term, command, .. } => {
                (life, Action::Accept { index, term, is_change: command.members().is_some() })
            }
            EventKind::Apply { life, index, .. } => (life, Action::Apply { index }),
            EventKind::ApplySnapshot { life, index, .. } => (life, Action::ApplySnapshot { index }),
            _ => return None,
        };
        Some(Observed { event, acted: event, by, action })
    }

    fn of_message(event: Number, message: &MessageStep) -> Option<Observed> {
        let (Party::Server(by), Party::Server(Life { server: to, .. })) = (message.from, message.to) else {
            return None;
        };
        let term = message.content.term()?;
        if let Some(rpc) = Rpc::of(&message.content) {
            let action = Action::Request { rpc, term, to };
            return Some(Observed { event, acted: message.call_began, by, action });
        }
        let answered = message.answers.as_ref()?;
        let success = match &*message.content {
            Content::RequestVoteReply(reply) => Some(reply.granted),
            Content::AppendEntriesReply(reply) => Some(reply.success),
            _ => None,
        };
        let (rpc, asked_in) = (Rpc::of(&answered.request)?, answered.request.term()?);
        let action = Action::Reply { rpc, asked_in, term, to, success };
        (message.step == Step::Sent).then_some(Observed { event, acted: event, by, action })
    }

    /// Leaves a reply's success out of the wording, for a check that compares only its term.
    pub(crate) fn for_its_term(mut self) -> Observed {
        if let Action::Reply { success, .. } = &mut self.action {
            *success = None;
        }
        self
    }

    /// For a reply, the server that asked.
    pub(crate) fn caller(&self) -> Option<usize> {
        match self.action {
            Action::Reply { to, .. } => Some(to),
            _ => None,
        }
    }
}

impl Rpc {
    fn of(request: &Content) -> Option<Rpc> {
        match request {
            Content::RequestVote(_) => Some(Rpc::RequestVote),
            Content::AppendEntries(_) => Some(Rpc::AppendEntries),
            Content::InstallSnapshot(_) => Some(Rpc::InstallSnapshot),
            _ => None,
        }
    }
}

impl fmt::Display for Observed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Request { rpc, term, to } => write!(f, "sent {rpc:?} with term {term} to server {to}"),
            Action::Reply { rpc, asked_in, term, to, success: None } => {
                write!(f, "replied with term {term} to server {to}'s {rpc:?} of term {asked_in}")
            }
            Action::Reply { rpc, asked_in, term, to, success: Some(success) } => {
                match (rpc, success) {
                    (Rpc::RequestVote, true) => {
                        write!(f, "granted server {to} its vote for term {asked_in}")?
                    }
                    (_, true) => write!(f, "accepted server {to}'s {rpc:?} of term {asked_in}")?,
                    (_, false) => write!(f, "rejected server {to}'s {rpc:?} of term {asked_in}")?,
                }
                if term == asked_in { Ok(()) } else { write!(f, " in a reply with term {term}") }
            }
            Action::State { term, is_leader: true } => {
                write!(f, "returned term {term} and `is_leader` from `state`")
            }
            Action::State { term, is_leader: false } => write!(f, "returned term {term} from `state`"),
            Action::Accept { index, term, is_change } => {
                let function = if is_change { "change" } else { "start" };
                write!(f, "returned index {index} and term {term} from `{function}`")
            }
            Action::Apply { index } => write!(f, "applied entry {index}"),
            Action::ApplySnapshot { index } => write!(f, "applied a snapshot up to index {index}"),
        }
    }
}
