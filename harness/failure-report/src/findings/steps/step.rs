//! [`Step`]: one step of a server, with all that the server had received and sent by its end.

use std::collections::BTreeMap;
use std::time::Duration;

use labnode::Role;
use test_cluster::events::{
    Content, Event, EventKind, Number, ServerMessage, Transition, Values, is_vote_spare,
};
use test_cluster::rule::Rule;
use test_cluster::run::Failure;

use crate::facts::variable::Variable;
use crate::findings::finding::{Origin, WriteFault};

/// A server that polls may act on a message this much later.
const SOON: Duration = Duration::from_millis(250);

/// The facts about the whole run.
pub(crate) struct Trace<'a> {
    pub(crate) steps: &'a [Transition],
    pub(crate) servers: usize,
    pub(crate) members_can_change: bool,
    pub(crate) failure: Option<&'a Failure>,
}

/// The messages of one life of a server, and what follows from them.
#[derive(Default)]
pub(crate) struct Knowledge<'a> {
    pub(crate) arrived: Vec<ServerMessage<'a>>,
    /// For each term and follower, the last index that the follower has acknowledged.
    acknowledged: BTreeMap<(u64, usize), u64>,
    /// The last term in which the server has asked for votes, or 0.
    pub(crate) stood: u64,
    /// The last term in which it has led, or 0.
    pub(crate) led: u64,
    /// The highest index that a leader has called committed, within the entries that the server accepted from it.
    pub(crate) told_committed: u64,
    /// The highest value that `commit_index` or `snapshot_index` has had.
    pub(crate) highest_commit: u64,
    /// The highest term and index that others rely on.
    pub(crate) promised: (u64, u64),
}

/// One step of a server, as the checks see it.
pub(crate) struct Step<'a> {
    pub(crate) trace: &'a Trace<'a>,
    /// Its position in the steps of the trace.
    pub(crate) position: usize,
    pub(crate) transition: &'a Transition,
    pub(crate) me: usize,
    /// The variables before and after the step. In the first step of a life, these are the same.
    pub(crate) before: &'a Values,
    pub(crate) after: &'a Values,
    pub(crate) arrived: Vec<ServerMessage<'a>>,
    pub(crate) sent: Vec<ServerMessage<'a>>,
    /// The event that begins the life, and the promises of the life before, if this is its first step.
    pub(crate) start: Option<(&'a Event, (u64, u64))>,
    /// Whether the server asks for votes in a term for the first time.
    pub(crate) stands: bool,
    /// Whether it shows for the first time that it leads a term.
    pub(crate) takes_lead: bool,
    /// Its knowledge at the end of the step.
    pub(crate) known: Knowledge<'a>,
}

impl Trace<'_> {
    pub(crate) fn is_majority(&self, servers: usize) -> bool {
        servers > self.servers / 2
    }

    /// The event at which an oracle has detected a violation, if the run failed under this rule.
    pub(crate) fn event_that_broke(&self, rule: &Rule) -> Option<Number> {
        let violation = &self.failure?.violation;
        violation.evidence.last().copied().filter(|_| violation.rule == Some(rule))
    }
}

impl<'a> Knowledge<'a> {
    fn receive(&mut self, message: ServerMessage<'a>) {
        self.arrived.push(message);
        if let Some(index) = message.acknowledges() {
            let highest = self.acknowledged.entry((message.asked_in(), message.peer())).or_default();
            *highest = index.max(*highest);
        }
    }

    fn send(&mut self, message: ServerMessage<'a>) {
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
    pub(crate) fn acknowledged(&self, term: u64, follower: usize) -> Option<u64> {
        self.acknowledged.get(&(term, follower)).copied()
    }
}

impl<'a> Step<'a> {
    /// `known` is that of the server's previous step.
    pub(crate) fn new(trace: &'a Trace<'a>, position: usize, mut known: Knowledge<'a>) -> Step<'a> {
        let transition = &trace.steps[position];
        let (me, after) = (transition.life.server, &*transition.to.values);
        let (mut arrived, mut sent) = (Vec::new(), Vec::new());
        let (mut stood_before, mut led_before) = (known.stood, known.led);
        let mut start = None;
        for event in &transition.events {
            match (&event.what, ServerMessage::of(event).filter(|message| message.peer() != me)) {
                // A new life knows nothing of the one before, but must keep its promises.
                (EventKind::Start { .. }, _) => {
                    start = Some((event, known.promised));
                    known = Knowledge { promised: known.promised, ..Knowledge::default() };
                    (stood_before, led_before) = (0, 0);
                    arrived.clear();
                    sent.clear();
                }
                (EventKind::Accept { term, .. } | EventKind::State { term, is_leader: true, .. }, _) => {
                    known.led = known.led.max(*term)
                }
                (_, Some(message)) if message.is_sent() => {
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
        let (promised_term, promised_index) = known.promised;
        known.promised = (promised_term.max(known.led), promised_index.max(known.highest_commit));
        Step {
            trace,
            position,
            transition,
            me,
            before: if start.is_some() { after } else { &transition.from.values },
            after,
            arrived,
            sent,
            start,
            stands: known.stood > stood_before,
            takes_lead: known.led > led_before,
            known,
        }
    }

    /// The server's term at the end of the step.
    pub(crate) fn term(&self) -> u64 {
        self.after.current_term
    }

    /// Whether the server leads at the end of the step.
    pub(crate) fn leads(&self) -> bool {
        self.known.led == self.term()
            && self.term() > 0
            && self.after.role.is_none_or(|role| role == Role::Leader)
    }

    /// How the step shows that the server leads a term, as the end of a sentence about it. Only `inspect` shows a role.
    pub(crate) fn sign_of_lead(&self, term: u64) -> String {
        if self.after.role == Some(Role::Leader) && self.term() == term {
            return format!("leads term {term}");
        }
        let sign = self.transition.events.iter().find_map(|event| match event.what {
            EventKind::State { term: its, is_leader: true, .. } if its == term => {
                Some("returned is_leader true from `state` in".to_owned())
            }
            EventKind::Accept { term: its, .. } if its == term => Some("accepted a command in".to_owned()),
            _ => {
                let message =
                    ServerMessage::of(event).filter(|sent| sent.is_sent() && sent.is_from_leader())?;
                let name = message.content.name().filter(|_| message.asked_in() == term)?;
                Some(format!("sent {name} with"))
            }
        });
        format!("{} term {term}", sign.as_deref().unwrap_or("acted as the leader of"))
    }

    /// Whether the server has led this term or a later one, in its present life. Term 0 has no leader.
    pub(crate) fn has_led_since(&self, term: u64) -> bool {
        self.known.led >= term.max(1)
    }

    pub(crate) fn contains(&self, event: &Event) -> bool {
        self.transition.events.iter().any(|own| own.number == event.number)
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = usize> {
        (0..self.trace.servers).filter(|server| *server != self.me)
    }

    /// The number of servers whose votes of a term have arrived, and one for the server's own vote.
    pub(crate) fn votes_in(&self, term: u64) -> usize {
        let votes =
            self.known.arrived.iter().filter(|message| message.is_vote() && message.asked_in() == term);
        let voters = Vec::from_iter(votes.map(|vote| vote.peer()));
        1 + self.others().filter(|server| voters.contains(server)).count()
    }

    /// Whether the server may change or forget its vote of the current term: see [`is_vote_spare`].
    pub(crate) fn is_vote_spare(&self) -> bool {
        let own_steps = self.trace.steps[..=self.position].iter().filter(|step| step.life.server == self.me);
        is_vote_spare(own_steps.flat_map(|step| &step.events), self.me, self.term())
    }

    /// The last index of the snapshot, if this step has raised it.
    pub(crate) fn new_snapshot_index(&self) -> Option<u64> {
        (self.after.snapshot_index > self.before.snapshot_index).then_some(self.after.snapshot_index)
    }

    /// The only message that arrived, if no timer has begun an election beside it.
    pub(crate) fn input(&self) -> Option<ServerMessage<'a>> {
        let [input] = self.arrived[..] else { return None };
        let explains_term = self.term() <= self.before.current_term.max(input.content.term()?);
        (explains_term && !self.stands && self.start.is_none()).then_some(input)
    }

    /// That message and its reply, if it is a request and the step has replied only to this one.
    pub(crate) fn exchange(&self) -> Option<(ServerMessage<'a>, ServerMessage<'a>)> {
        let request = self.input()?;
        let mut replies = self.replies();
        let reply = replies.next().filter(|reply| reply.message.call == request.message.call)?;
        replies.next().is_none().then_some((request, reply))
    }

    /// The requests that have arrived in this step and got a reply in it, with these replies. Unless there is an
    /// [`exchange`](Step::exchange), other inputs may have changed the variables too.
    pub(crate) fn exchanges(&self) -> impl Iterator<Item = (ServerMessage<'a>, ServerMessage<'a>)> {
        // The first step of a life has no earlier values to compare with.
        self.replies().filter(|_| self.start.is_none()).filter_map(|reply| {
            let request = self.arrived.iter().find(|request| request.message.call == reply.message.call)?;
            Some((*request, reply))
        })
    }

    fn replies(&self) -> impl Iterator<Item = ServerMessage<'a>> {
        self.sent.iter().copied().filter(|message| message.request.is_some())
    }

    /// The steps of all servers that began before this one ended. A step may last long if a thread stalls.
    pub(crate) fn earlier(&self) -> impl Iterator<Item = &'a Transition> {
        let (before, after) = (&self.trace.steps[..self.position], &self.trace.steps[self.position + 1..]);
        let end = self.transition.to.event;
        let overlaps =
            move |other: &&Transition| other.events.first().is_some_and(|first| first.number < end);
        before.iter().rev().chain(after.iter().filter(overlaps))
    }

    /// This step and the later ones of the same life, within [`SOON`].
    pub(crate) fn following(&self) -> impl Iterator<Item = &'a Transition> {
        self.trace.steps[self.position..]
            .iter()
            .take_while(|later| later.to.at <= self.transition.to.at + SOON)
            .filter(|later| later.life == self.transition.life)
    }

    /// Whether the life goes on for longer than [`SOON`].
    pub(crate) fn outlasts(&self) -> bool {
        self.trace.steps[self.position..]
            .iter()
            .any(|later| later.life == self.transition.life && later.to.at > self.transition.to.at + SOON)
    }

    /// Whether a condition holds for [`SOON`], or until the life ends.
    pub(crate) fn stays(&self, holds: impl Fn(&Values) -> bool) -> bool {
        self.following().all(|later| holds(&later.to.values))
    }

    /// The position of this server's last step that changed a variable, other than a start.
    pub(crate) fn last_write(&self, variable: Variable) -> Option<usize> {
        self.trace.steps[..=self.position].iter().rposition(|earlier| {
            earlier.life.server == self.me
                && variable.differs(&earlier.from.values, &earlier.to.values)
                && !earlier.events.iter().any(|event| matches!(event.what, EventKind::Start { .. }))
        })
    }

    /// The line that gave a variable its present value.
    pub(crate) fn write(&self, variable: Variable, fault: WriteFault) -> Origin {
        self.last_write(variable).map_or(Origin::Unknown, |position| Origin::Write(position, variable, fault))
    }
}
