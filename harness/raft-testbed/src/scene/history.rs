//! [`EventsSoFar`]: what the events of a run show about terms, votes and commits.
//!
//! The events are messages, applied entries, and the answers of `start` and `state`. A solution's own variables are not
//! among them.

use std::time::Duration;

use labnode::State;
use labrpc::{MessageId, Step};
use test_runner::events::{
    self, AppendEntries, Content, Event, EventKind, Events, Number, ServerMessage, ServerSet,
};

use super::pattern::Command;

/// The events of a run up to some moment.
#[derive(Clone, Copy)]
pub(super) struct EventsSoFar<'a> {
    events: &'a Events,
    /// The number of the first event that does not belong to it.
    end: Number,
}

/// The index up to which a request lets its receiver commit, if only a leader sends it.
pub(super) fn committed_by(request: &Content) -> Option<u64> {
    match request {
        Content::AppendEntries(append) => Some(append.leader_commit.min(append.last_index())),
        Content::InstallSnapshot(snapshot) => Some(snapshot.last_included_index),
        _ => None,
    }
}

impl<'a> EventsSoFar<'a> {
    /// All events so far.
    pub(super) fn of(events: &'a Events) -> EventsSoFar<'a> {
        EventsSoFar { events, end: events.next() }
    }

    /// Whether the run has kept its first events. Otherwise a missing event proves nothing.
    pub(super) fn is_whole(self) -> bool {
        self.events.get(0).is_some()
    }

    /// The step in which a message was sent.
    pub(super) fn departure(self, id: MessageId) -> Option<ServerMessage<'a>> {
        self.hops(Step::Sent).rfind(|hop| hop.message.id == id)
    }

    /// The events that the sender of a message can have known when it made the message. For a reply, these end where
    /// its request arrived.
    pub(super) fn before_message(self, id: MessageId) -> EventsSoFar<'a> {
        let Some(sent) = self.departure(id) else { return self };
        let earlier = self.before(sent.event);
        let is_its_request =
            |hop: &ServerMessage<'_>| hop.message.call == sent.message.call && !hop.message.is_reply;
        earlier.hops(Step::Delivered).rfind(is_its_request).map_or(earlier, |hop| self.before(hop.event))
    }

    /// The events before a candidate first asked for votes in a term, in its present life. It may repeat that request
    /// at any later time.
    pub(super) fn before_candidacy(self, candidate: usize, term: u64) -> EventsSoFar<'a> {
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

    /// The last restart of a server, if it came after the event `since`.
    pub(super) fn restart_of(self, server: usize, since: Number) -> Option<&'a Event> {
        let start = self.events.get(self.start_of(server)).filter(|start| start.number > since)?;
        matches!(start.what, EventKind::Start { life, .. } if life.incarnation > 0).then_some(start)
    }

    /// Whether a server is on some side of the network.
    pub(super) fn is_connected(self, server: usize) -> bool {
        let sides = self.events().rev().find_map(|event| match &event.what {
            EventKind::Links { groups } => Some(groups),
            _ => None,
        });
        sides.is_none_or(|sides| sides.iter().any(|side| side.contains(&server)))
    }

    /// The last time that `state` of a server returned this.
    pub(super) fn last_answer(self, server: usize, state: State) -> Option<&'a Event> {
        self.events().rfind(|event| {
            matches!(event.what, EventKind::State { life, term, is_leader, .. }
                if life.server == server && State { term, is_leader } == state)
        })
    }

    /// The first event in which a server applied a command, by itself or in a snapshot.
    pub(super) fn application(self, server: usize, command: &Command) -> Option<&'a Event> {
        let summary = events::Command::of(&command.bytes);
        self.events().find(|event| match event.what {
            EventKind::Apply { life, command, .. } => life.server == server && command == summary,
            EventKind::ApplySnapshot { life, index, .. } => life.server == server && index >= command.index,
            _ => false,
        })
    }

    pub(super) fn before(self, event: &Event) -> EventsSoFar<'a> {
        EventsSoFar { end: event.number, ..self }
    }

    pub(super) fn events(self) -> impl DoubleEndedIterator<Item = &'a Event> {
        self.events.kept().filter(move |event| event.number < self.end)
    }

    pub(super) fn hops(self, step: Step) -> impl DoubleEndedIterator<Item = ServerMessage<'a>> {
        self.events().filter_map(ServerMessage::of).filter(move |hop| hop.step == step)
    }

    /// The messages that a server has sent, whether or not they arrived.
    pub(super) fn sent_by(self, server: usize) -> impl DoubleEndedIterator<Item = ServerMessage<'a>> {
        self.hops(Step::Sent).filter(move |hop| hop.from == server)
    }

    pub(super) fn delivered_to(self, server: usize) -> impl DoubleEndedIterator<Item = ServerMessage<'a>> {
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
        self.terms_known_by(server).map(|(term, _)| term).max().unwrap_or(0)
    }

    /// Each event that shows such a term.
    pub(super) fn terms_known_by(self, server: usize) -> impl DoubleEndedIterator<Item = (u64, &'a Event)> {
        self.events().filter_map(move |event| match event.what {
            EventKind::State { life, term, .. } if life.server == server => Some((term, event)),
            _ => {
                let hop =
                    ServerMessage::of(event).filter(|hop| hop.from == server && hop.step == Step::Sent)?;
                Some((hop.content.term().max(hop.request.and_then(Content::term_led))?, event))
            }
        })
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
        self.leaders().max()
    }

    /// The highest term in which a server has acted as leader.
    pub(super) fn last_term_led_by(self, server: usize) -> Option<u64> {
        self.leaders().filter(|(_, leader)| *leader == server).map(|(term, _)| term).max()
    }

    /// The term and the server of each answer of `state` and each message that only a leader gives.
    fn leaders(self) -> impl Iterator<Item = (u64, usize)> {
        self.events().filter_map(|event| match event.what {
            EventKind::State { life, term, is_leader: true, .. } => Some((term, life.server)),
            _ => ServerMessage::of(event).and_then(|hop| Some((hop.content.term_led()?, hop.from))),
        })
    }

    /// The last reply of a server, in `term` itself, to the leader of that term, and the time since.
    pub(super) fn last_reply_to_leader(
        self,
        server: usize,
        term: u64,
    ) -> Option<(ServerMessage<'a>, Duration)> {
        let is_to_leader = |hop: &ServerMessage<'_>| {
            hop.request.and_then(Content::term_led) == Some(term) && hop.content.term() == Some(term)
        };
        let now = self.events.get(self.end).or(self.events().next_back())?.at;
        let reply = self.sent_by(server).rfind(is_to_leader)?;
        Some((reply, now.saturating_sub(reply.event.at)))
    }

    /// The first message by which a server votes in a term for another server than `candidate`. A RequestVote is a
    /// vote for its sender.
    pub(super) fn other_vote(self, voter: usize, term: u64, candidate: usize) -> Option<ServerMessage<'a>> {
        self.sent_by(voter).find(|hop| match hop.asks_for_vote_in(term) {
            true => voter != candidate,
            false => hop.granted() == Some(term) && hop.to != candidate,
        })
    }

    /// The votes of other servers in a term that have reached a candidate.
    pub(super) fn votes_for(self, candidate: usize, term: u64) -> Vec<ServerMessage<'a>> {
        let is_vote = |hop: &ServerMessage<'_>| hop.granted() == Some(term) && hop.from != candidate;
        self.delivered_to(candidate).filter(is_vote).collect()
    }

    /// Whether a leader has appended an entry of this term at this index.
    pub(super) fn has_entry(self, entry: (u64, u64)) -> bool {
        self.events().any(
            |event| matches!(event.what, EventKind::Accept { index, term, .. } if (index, term) == entry),
        )
    }

    /// The replies that have reached a server and accept an AppendEntries up to `index` or beyond, with their requests.
    pub(super) fn acknowledgements(
        self,
        leader: usize,
        index: u64,
    ) -> Vec<(ServerMessage<'a>, &'a AppendEntries)> {
        let acknowledgement = |hop: ServerMessage<'a>| match hop.accepted()? {
            Content::AppendEntries(append) if append.last_index() >= index => Some((hop, append)),
            _ => None,
        };
        self.delivered_to(leader).filter_map(acknowledgement).collect()
    }

    /// Whether the replies that have reached a server let it commit `index` as leader: a majority has acknowledged an
    /// entry of its term, or all servers one of any term (section 5.4.2).
    pub(super) fn can_commit(self, leader: usize, index: u64) -> bool {
        let acknowledgements = self.acknowledgements(leader, index);
        let mut terms = Vec::from_iter(acknowledgements.iter().map(|(_, append)| append.term));
        terms.dedup();
        terms.into_iter().any(|term| {
            let holders = |of_own_entry: bool| {
                let in_term = acknowledgements.iter().filter(|(_, append)| append.term == term);
                let counted = in_term.filter(|(_, append)| !of_own_entry || append.last_term() == term);
                ServerSet::from_iter(counted.map(|(reply, _)| reply.from).chain([leader])).count()
            };
            self.is_majority(holders(true)) || holders(false) == self.servers()
        })
    }

    /// The first message that commits `index` and has reached a server, from a leader that it did not know to be
    /// deposed, unless the server has rejected it. A server may apply the entry before its reply leaves.
    pub(super) fn news_of_commit(self, server: usize, index: u64) -> Option<ServerMessage<'a>> {
        self.delivered_to(server).find(|request| {
            let rejects = |reply: ServerMessage<'_>| {
                reply.message.call == request.message.call && reply.accepted().is_none()
            };
            committed_by(request.content) >= Some(index)
                && Some(self.before(request.event).term_known_by(server)) <= request.content.term()
                && !self.sent_by(server).any(rejects)
        })
    }

    /// Whether the messages that have reached a server let it take `index` for committed.
    pub(super) fn knows_commit(self, server: usize, index: u64) -> bool {
        self.can_commit(server, index) || self.news_of_commit(server, index).is_some()
    }
}
