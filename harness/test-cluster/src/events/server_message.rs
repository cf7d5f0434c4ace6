//! [`ServerMessage`]: one step of a message between two servers, and what it says in the paper's terms.

use labrpc::Step;

use super::{Content, Event, EventKind, MessageStep, Party};

/// One step of a message between two servers.
#[derive(Clone, Copy)]
pub struct ServerMessage<'a> {
    pub from: usize,
    pub to: usize,
    pub step: Step,
    pub content: &'a Content,
    /// For a reply, its request.
    pub request: Option<&'a Content>,
    pub message: &'a MessageStep,
    pub event: &'a Event,
}

impl<'a> ServerMessage<'a> {
    pub fn of(event: &'a Event) -> Option<ServerMessage<'a>> {
        let EventKind::Message(message) = &event.what else { return None };
        let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return None };
        let request = message.answers.as_ref().map(|answered| &*answered.request);
        let (step, content) = (message.step, &*message.content);
        Some(ServerMessage { from: from.server, to: to.server, step, content, request, message, event })
    }

    /// Whether the event is its departure.
    pub fn is_sent(&self) -> bool {
        self.step == Step::Sent
    }

    /// Its receiver at its departure, and its sender at any later step.
    pub fn peer(&self) -> usize {
        if self.is_sent() { self.to } else { self.from }
    }

    /// Whether it is a request that only a leader sends.
    pub fn is_from_leader(&self) -> bool {
        self.content.term_led().is_some()
    }

    /// Whether it is a reply that grants a vote.
    pub fn is_vote(&self) -> bool {
        matches!(self.content, Content::RequestVoteReply(reply) if reply.granted)
    }

    /// The term of the election, if it is a reply that grants a vote.
    pub fn granted(&self) -> Option<u64> {
        self.request.filter(|_| self.is_vote())?.term()
    }

    pub fn asks_for_vote_in(&self, term: u64) -> bool {
        matches!(self.content, Content::RequestVote(request) if request.term == term)
    }

    /// The term of the request, also for a reply.
    pub fn asked_in(&self) -> u64 {
        self.request.unwrap_or(self.content).term().unwrap_or(0)
    }

    /// The last index that it acknowledges, if it is a reply that accepts a leader's entries or its snapshot.
    pub fn acknowledges(&self) -> Option<u64> {
        self.content.acknowledges(self.request?)
    }

    /// The leader's request, if it is such a reply.
    pub fn accepted(&self) -> Option<&'a Content> {
        self.acknowledges().and(self.request)
    }
}

impl Content {
    /// The sender's term, if only a leader sends this message.
    pub fn term_led(&self) -> Option<u64> {
        self.term().filter(|_| matches!(self, Content::AppendEntries(_) | Content::InstallSnapshot(_)))
    }

    /// The last index that this reply to `request` acknowledges. The reply to a snapshot has only a term, which is not
    /// above the leader's if the follower has accepted it.
    pub fn acknowledges(&self, request: &Content) -> Option<u64> {
        match (request, self) {
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) => {
                reply.success.then(|| asked.last_index())
            }
            (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, .. }) => {
                (*term <= asked.term).then_some(asked.last_included_index)
            }
            _ => None,
        }
    }
}
