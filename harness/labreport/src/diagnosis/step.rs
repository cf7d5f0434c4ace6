//! [`Step`]: one step of a server, with all that the server had received and sent by its end.

use std::time::Duration;

use labcluster::events::{Content, Event, EventKind, MessageStep, Party, Transition, Values};
use labcluster::run::Failure;
use labnode::Role;

use super::finding::{Blame, Origin};
use super::variable::Variable;

/// A server that polls may act on a message this much later.
const SOON: Duration = Duration::from_millis(250);

/// A message between two servers.
#[derive(Clone, Copy)]
pub(super) struct Message<'a> {
    pub(super) event: &'a Event,
    pub(super) step: &'a MessageStep,
    /// The other server.
    pub(super) peer: usize,
    pub(super) content: &'a Content,
    /// The request that it answers.
    pub(super) request: Option<&'a Content>,
}

/// The facts about the whole run.
pub(super) struct Trace<'a> {
    pub(super) steps: &'a [Transition],
    pub(super) servers: usize,
    pub(super) members_can_change: bool,
    pub(super) failure: Option<&'a Failure>,
}

/// The messages of one life of a server, and what follows from them.
#[derive(Default)]
pub(super) struct Knowledge<'a> {
    pub(super) arrived: Vec<Message<'a>>,
    /// For each term and follower, the last index that it has acknowledged.
    acknowledged: Vec<(u64, usize, u64)>,
    /// The last term in which the server has asked for votes, and in which it has led.
    pub(super) stood: u64,
    pub(super) led: u64,
    /// The highest index that a leader has called committed, within the entries that the server accepted from it.
    pub(super) told_committed: u64,
    pub(super) highest_commit: u64,
    /// The highest term and index that others rely on.
    pub(super) promised: (u64, u64),
}

pub(super) struct Step<'a> {
    pub(super) trace: &'a Trace<'a>,
    pub(super) position: usize,
    pub(super) transition: &'a Transition,
    pub(super) me: usize,
    /// In the first step of a life, these are the same.
    pub(super) before: &'a Values,
    pub(super) after: &'a Values,
    pub(super) arrived: Vec<Message<'a>>,
    pub(super) sent: Vec<Message<'a>>,
    /// The event that begins the life, and the promises of the life before, if this is its first step.
    pub(super) start: Option<(&'a Event, (u64, u64))>,
    /// Whether it first asks for votes in a term, and whether it first shows that it leads one.
    pub(super) stands: bool,
    pub(super) takes_lead: bool,
    pub(super) known: Knowledge<'a>,
}

impl<'a> Message<'a> {
    pub(super) fn of(event: &'a Event) -> Option<Message<'a>> {
        let EventKind::Message(step) = &event.what else { return None };
        let Party::Server(peer) = (if step.step == labrpc::Step::Sent { step.to } else { step.from }) else {
            return None;
        };
        let request = step.answers.as_ref().map(|it| &*it.request);
        Some(Message { event, step, peer: peer.server, content: &step.content, request })
    }

    pub(super) fn is_from_leader(&self) -> bool {
        matches!(self.content, Content::AppendEntries(_) | Content::InstallSnapshot(_))
    }

    pub(super) fn is_vote(&self) -> bool {
        matches!(self.content, Content::RequestVoteReply(reply) if reply.granted)
    }

    /// The term of the request, also for a reply.
    pub(super) fn asked_in(&self) -> u64 {
        self.request.unwrap_or(self.content).term().unwrap_or(0)
    }

    /// The last index that this reply acknowledges.
    pub(super) fn acknowledges(&self) -> Option<u64> {
        match (self.request?, self.content) {
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) if reply.success => {
                Some(asked.last_index())
            }
            (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, .. })
                if *term <= asked.term =>
            {
                Some(asked.last_included_index)
            }
            _ => None,
        }
    }

    pub(super) fn handler(&self) -> Origin {
        Origin::Handler(self.event.clone())
    }

    pub(super) fn sender(&self) -> Origin {
        Origin::Sender(self.event.clone())
    }
}

impl<'a> Knowledge<'a> {
    fn receive(&mut self, message: Message<'a>) {
        self.arrived.push(message);
        if let Some(index) = message.acknowledges() {
            let new = (message.asked_in(), message.peer, index);
            match self.acknowledged.iter_mut().rfind(|it| (it.0, it.1) == (new.0, new.1)) {
                Some(known) => *known = new.max(*known),
                None => self.acknowledged.push(new),
            }
        }
    }

    fn send(&mut self, message: Message<'a>) {
        let term = message.asked_in();
        match (message.content, message.request, message.acknowledges()) {
            (Content::RequestVote(_), ..) => self.stood = self.stood.max(term),
            (_, Some(Content::AppendEntries(asked)), Some(index)) => {
                self.told_committed = self.told_committed.max(asked.leader_commit.min(index));
                self.promised = self.promised.max((term, index));
            }
            (_, _, Some(index)) => self.told_committed = self.told_committed.max(index),
            _ if message.is_from_leader() => self.led = self.led.max(term),
            _ if message.is_vote() => self.promised.0 = self.promised.0.max(term),
            _ => {}
        }
    }

    /// The last index that a follower has acknowledged to this leader in a term.
    pub(super) fn acknowledged(&self, term: u64, follower: usize) -> Option<u64> {
        self.acknowledged.iter().rfind(|it| (it.0, it.1) == (term, follower)).map(|it| it.2)
    }

    /// The other servers whose votes of a term have arrived.
    pub(super) fn voters(&self, term: u64, servers: usize) -> Vec<usize> {
        let votes = Vec::from_iter(self.arrived.iter().filter(|it| it.is_vote() && it.asked_in() == term));
        (0..servers).filter(|server| votes.iter().any(|it| it.peer == *server)).collect()
    }
}

impl<'a> Step<'a> {
    /// `known` is that of the server's previous step.
    pub(super) fn new(trace: &'a Trace<'a>, position: usize, mut known: Knowledge<'a>) -> Step<'a> {
        let transition = &trace.steps[position];
        let (me, after) = (transition.life.server, &*transition.to.values);
        let (mut arrived, mut sent, mut start, mut earlier) =
            (Vec::new(), Vec::new(), None, (known.stood, known.led));
        for event in &transition.events {
            match (&event.what, Message::of(event).filter(|it| it.peer != me)) {
                (EventKind::Start { .. }, _) => {
                    start = Some((event, known.promised));
                    known = Knowledge { promised: known.promised, ..Knowledge::default() };
                    (arrived, sent, earlier) = (Vec::new(), Vec::new(), (0, 0));
                }
                (EventKind::Accept { term, .. } | EventKind::State { term, is_leader: true, .. }, _) => {
                    known.led = known.led.max(*term)
                }
                (_, Some(message)) if message.step.step == labrpc::Step::Sent => {
                    known.send(message);
                    sent.push(message);
                }
                (_, Some(message)) => {
                    known.receive(message);
                    arrived.push(message);
                }
                _ => {}
            }
        }
        if after.role == Some(Role::Leader) {
            known.led = known.led.max(after.current_term);
        }
        known.highest_commit = known.highest_commit.max(after.commit_index).max(after.snapshot_index);
        known.promised = (known.promised.0.max(known.led), known.promised.1.max(known.highest_commit));
        let before = if start.is_some() { after } else { &transition.from.values };
        let (stands, takes_lead) = (known.stood > earlier.0, known.led > earlier.1);
        Step {
            trace,
            position,
            transition,
            me,
            before,
            after,
            arrived,
            sent,
            start,
            stands,
            takes_lead,
            known,
        }
    }

    pub(super) fn term(&self) -> u64 {
        self.after.current_term
    }

    pub(super) fn leads(&self) -> bool {
        self.known.led == self.term()
            && self.term() > 0
            && self.after.role.is_none_or(|it| it == Role::Leader)
    }

    pub(super) fn others(&self) -> impl Iterator<Item = usize> {
        (0..self.trace.servers).filter(|it| *it != self.me)
    }

    /// The only message that arrived, if no timer has begun an election beside it.
    pub(super) fn input(&self) -> Option<Message<'a>> {
        let [input] = self.arrived[..] else { return None };
        let is_alone = self.term() <= self.before.current_term.max(input.content.term()?);
        (is_alone && !self.stands && self.start.is_none()).then_some(input)
    }

    /// That message and its reply, if it is a request and the step has answered only this one.
    pub(super) fn exchange(&self) -> Option<(Message<'a>, Message<'a>)> {
        let (input, mut replies) = (self.input()?, self.sent.iter().filter(|it| it.request.is_some()));
        let reply = replies.next().filter(|it| it.step.call == input.step.call)?;
        replies.next().is_none().then_some((input, *reply))
    }

    /// The requests that have arrived in this step and were answered in it, with their replies. Unless there is an
    /// [`exchange`](Step::exchange), other inputs may have changed the variables too.
    pub(super) fn exchanges(&self) -> impl Iterator<Item = (Message<'a>, Message<'a>)> {
        let replies = self.sent.iter().filter(|it| it.request.is_some() && self.start.is_none());
        replies.filter_map(|reply| {
            Some((*self.arrived.iter().find(|it| it.step.call == reply.step.call)?, *reply))
        })
    }

    /// This step and the later ones of the same life, within a short time.
    pub(super) fn following(&self) -> impl Iterator<Item = &'a Transition> {
        let later = self.trace.steps[self.position..].iter();
        later
            .take_while(|it| it.to.at <= self.transition.to.at + SOON)
            .filter(|it| it.life == self.transition.life)
    }

    /// Whether the life goes on for longer than that.
    pub(super) fn outlasts(&self) -> bool {
        let mut later = self.trace.steps[self.position..].iter();
        later.any(|it| it.life == self.transition.life && it.to.at > self.transition.to.at + SOON)
    }

    /// Whether something stays true for a short time, or until the life ends.
    pub(super) fn stays(&self, is_true: &dyn Fn(&Values) -> bool) -> bool {
        self.following().all(|it| is_true(&it.to.values))
    }

    /// The position of this server's last step that changed a variable, other than a start.
    pub(super) fn last_write(&self, variable: Variable) -> Option<usize> {
        self.trace.steps[..=self.position].iter().rposition(|it| {
            it.life.server == self.me
                && variable.differs(&it.from.values, &it.to.values)
                && !it.events.iter().any(|event| matches!(event.what, EventKind::Start { .. }))
        })
    }

    pub(super) fn write(&self, variable: Variable, blame: Blame) -> Origin {
        self.last_write(variable).map_or(Origin::Unknown, |at| Origin::Write(at, variable, blame))
    }
}
