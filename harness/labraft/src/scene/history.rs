//! [`History`]: what the events of a run show about terms, votes and commits.
//!
//! The events are messages, applied entries, and the answers of `start` and `state`. A solution's own variables are not
//! among them.

use std::time::Duration;

use labrpc::{MessageId, Step};
use labrunner::events::{Content, Event, EventKind, Events, MessageStep, Number, Party, ServerSet};

/// The events of a run up to some moment.
#[derive(Clone, Copy)]
pub(super) struct History<'a> {
    events: &'a Events,
    /// The number of the first event that does not belong to it.
    end: Number,
}

/// One step of a message between two servers.
pub(super) struct Hop<'a> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) step: Step,
    pub(super) content: &'a Content,
    /// For a reply, its request.
    pub(super) request: Option<&'a Content>,
    pub(super) message: &'a MessageStep,
    event: &'a Event,
}

impl<'a> Hop<'a> {
    pub(super) fn of(event: &'a Event) -> Option<Hop<'a>> {
        let EventKind::Message(message) = &event.what else { return None };
        let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return None };
        let request = message.answers.as_ref().map(|answered| &*answered.request);
        let (step, content) = (message.step, &*message.content);
        Some(Hop { from: from.server, to: to.server, step, content, request, message, event })
    }

    /// The leader's request, if this is a reply that accepts its entries or its snapshot.
    pub(super) fn accepted(&self) -> Option<&'a Content> {
        self.request.filter(|request| match self.content {
            Content::AppendEntriesReply(reply) => reply.success,
            Content::InstallSnapshotReply { term, .. } => Some(*term) <= request.term(),
            _ => false,
        })
    }

    /// The term of the election, if this is a reply that grants a vote.
    fn granted(&self) -> Option<u64> {
        let is_granted = matches!(self.content, Content::RequestVoteReply(reply) if reply.granted);
        self.request.filter(|_| is_granted)?.term()
    }

    fn asks_for_vote_in(&self, term: u64) -> bool {
        matches!(self.content, Content::RequestVote(request) if request.term == term)
    }
}

/// The sender's term, if only a leader sends this message.
pub(super) fn term_led(content: &Content) -> Option<u64> {
    content.term().filter(|_| matches!(content, Content::AppendEntries(_) | Content::InstallSnapshot(_)))
}

impl<'a> History<'a> {
    /// All events so far.
    pub(super) fn of(events: &'a Events) -> History<'a> {
        History { events, end: events.next() }
    }

    /// The events that the sender of a message can have known when it made the message. For a reply, these end where
    /// its request arrived.
    pub(super) fn before_message(self, id: MessageId) -> History<'a> {
        let Some(sent) = self.hops(Step::Sent).rfind(|hop| hop.message.id == id) else { return self };
        let earlier = self.before(sent.event);
        let is_its_request = |hop: &Hop<'_>| hop.message.call == sent.message.call && !hop.message.is_reply;
        earlier.hops(Step::Delivered).rfind(is_its_request).map_or(earlier, |hop| self.before(hop.event))
    }

    /// The events before a candidate first asked for votes in a term, in its present life. It may repeat that request
    /// at any later time.
    pub(super) fn before_candidacy(self, candidate: usize, term: u64) -> History<'a> {
        let started = self.start_of(candidate);
        let mut requests = self.sent_by(candidate).filter(|hop| hop.asks_for_vote_in(term));
        requests.find(|hop| hop.event.number > started).map_or(self, |first| self.before(first.event))
    }

    /// The event that began the present life of a server.
    pub(super) fn start_of(self, server: usize) -> Number {
        let is_start =
            |event: &&Event| matches!(event.what, EventKind::Start { life, .. } if life.server == server);
        self.events().rfind(is_start).map_or(0, |event| event.number)
    }

    fn before(self, event: &Event) -> History<'a> {
        History { end: event.number, ..self }
    }

    pub(super) fn events(self) -> impl DoubleEndedIterator<Item = &'a Event> {
        self.events.kept().filter(move |event| event.number < self.end)
    }

    fn hops(self, step: Step) -> impl DoubleEndedIterator<Item = Hop<'a>> {
        self.events().filter_map(Hop::of).filter(move |hop| hop.step == step)
    }

    /// The messages that a server has sent, whether or not they arrived.
    fn sent_by(self, server: usize) -> impl DoubleEndedIterator<Item = Hop<'a>> {
        self.hops(Step::Sent).filter(move |hop| hop.from == server)
    }

    fn delivered_to(self, server: usize) -> impl Iterator<Item = Hop<'a>> {
        self.hops(Step::Delivered).filter(move |hop| hop.to == server)
    }

    pub(super) fn servers(self) -> usize {
        self.events.servers()
    }

    pub(super) fn is_majority(self, servers: usize) -> bool {
        2 * servers > self.servers()
    }

    /// The highest term that a server has named, or in which it has replied to a leader.
    pub(super) fn term_known_by(self, server: usize) -> u64 {
        let stated = self.events().filter_map(|event| match event.what {
            EventKind::State { life, term, .. } if life.server == server => Some(term),
            _ => None,
        });
        let sent =
            self.sent_by(server).filter_map(|hop| hop.content.term().max(hop.request.and_then(term_led)));
        stated.chain(sent).max().unwrap_or(0)
    }

    /// The highest term in a message that has reached a server.
    pub(super) fn term_delivered_to(self, server: usize) -> u64 {
        self.delivered_to(server).filter_map(|hop| hop.content.term()).max().unwrap_or(0)
    }

    /// The highest term in a message of a server that has reached another one.
    pub(super) fn term_delivered_from(self, server: usize) -> u64 {
        let delivered = self.hops(Step::Delivered).filter(|hop| hop.from == server);
        delivered.filter_map(|hop| hop.content.term()).max().unwrap_or(0)
    }

    /// The highest term that has had a leader, and that leader.
    pub(super) fn newest_leader(self) -> Option<(u64, usize)> {
        let leads = |event: &Event| match event.what {
            EventKind::State { life, term, is_leader: true, .. } => Some((term, life.server)),
            _ => Hop::of(event).and_then(|hop| Some((term_led(hop.content)?, hop.from))),
        };
        self.events().filter_map(leads).max()
    }

    /// The time since a server, in `term` itself, last replied to the leader of that term.
    pub(super) fn silence_of_leader(self, server: usize, term: u64) -> Option<Duration> {
        let is_to_leader =
            |hop: &Hop<'_>| hop.request.and_then(term_led) == Some(term) && hop.content.term() == Some(term);
        let now = self.events.get(self.end).or(self.events().next_back())?.at;
        Some(now.saturating_sub(self.sent_by(server).rfind(is_to_leader)?.event.at))
    }

    /// The servers that a server has voted for in a term. A candidate votes for itself.
    pub(super) fn votes_of(self, voter: usize, term: u64) -> ServerSet {
        let votes = self.sent_by(voter).filter_map(|hop| match hop.asks_for_vote_in(term) {
            true => Some(voter),
            false => (hop.granted() == Some(term)).then_some(hop.to),
        });
        votes.collect()
    }

    /// The servers whose votes in a term have reached a candidate, and the candidate itself.
    pub(super) fn voters_of(self, candidate: usize, term: u64) -> ServerSet {
        let votes = self.delivered_to(candidate).filter(|hop| hop.granted() == Some(term));
        votes.map(|hop| hop.from).chain([candidate]).collect()
    }

    /// Whether a leader has appended an entry of this term at this index.
    pub(super) fn has_entry(self, entry: (u64, u64)) -> bool {
        self.events().any(
            |event| matches!(event.what, EventKind::Accept { index, term, .. } if (index, term) == entry),
        )
    }

    /// Whether the replies that have reached a server let it commit `index` as leader: a majority has acknowledged an
    /// entry of its term, or all servers one of any term (section 5.4.2).
    pub(super) fn can_commit(self, leader: usize, index: u64) -> bool {
        let acknowledgements =
            Vec::from_iter(self.delivered_to(leader).filter_map(|hop| match hop.accepted()? {
                Content::AppendEntries(append) if append.last_index() >= index => Some((hop.from, append)),
                _ => None,
            }));
        let mut terms = Vec::from_iter(acknowledgements.iter().map(|(_, append)| append.term));
        terms.dedup();
        terms.into_iter().any(|term| {
            let holders = |of_own_entry: bool| {
                let in_term = acknowledgements.iter().filter(|(_, append)| append.term == term);
                let counted = in_term.filter(|(_, append)| !of_own_entry || append.last_term() == term);
                ServerSet::from_iter(counted.map(|(follower, _)| *follower).chain([leader])).count()
            };
            self.is_majority(holders(true)) || holders(false) == self.servers()
        })
    }

    /// Whether a message that commits `index` has reached a server, from a leader that it did not know to be deposed,
    /// and the server has not rejected it. A server may apply the entry before its reply leaves.
    pub(super) fn was_told_of_commit(self, server: usize, index: u64) -> bool {
        self.delivered_to(server).any(|request| {
            let (term, committed) = match request.content {
                Content::AppendEntries(append) => {
                    (append.term, append.leader_commit.min(append.last_index()))
                }
                Content::InstallSnapshot(snapshot) => (snapshot.term, snapshot.last_included_index),
                _ => return false,
            };
            let rejects =
                |reply: Hop<'_>| reply.message.call == request.message.call && reply.accepted().is_none();
            committed >= index
                && self.before(request.event).term_known_by(server) <= term
                && !self.sent_by(server).any(rejects)
        })
    }
}
