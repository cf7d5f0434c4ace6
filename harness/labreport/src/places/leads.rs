//! [`Leads`]: the machines and the moments that a failure's events make suspect. The search for the bug starts there.

use std::collections::BTreeSet;
use std::ops::Range;

use labcluster::events::{Endpoint, Event, EventKind, Events, MessageStep, Number};
use labcluster::run::Failure;
use labrpc::Step;

use super::execution::name_of;
use crate::failure_scope::About;
use crate::history::{History, Operation};
use crate::sort;
use crate::trail::{Handled, Trail};

/// How many operations of clients are followed. The last ones show the contradiction.
const OPERATIONS: usize = 4;
/// Every line is recorded for this many events before the failure, and on both sides of each decision. One event takes
/// about a third of a millisecond.
const BEFORE_FAILURE: Number = 900;
const AROUND: Number = 50;

#[derive(Default)]
pub(super) struct Leads {
    /// The machine that the failure blames.
    pub(super) accused: Option<String>,
    /// The servers that the failure is about, and the clerks whose operations it is about.
    pub(super) servers: BTreeSet<usize>,
    pub(super) clients: BTreeSet<String>,
    /// The code of these machines directly before these events has made what shows the failure. Oldest first.
    pub(super) decisions: Vec<(String, Number)>,
    /// The requests of those operations whose answers the clerks took.
    pub(super) answers: Vec<Handled>,
    /// Requests that came again, and may have changed what the operations saw, with their texts.
    pub(super) repeated: Vec<(Handled, String)>,
    /// Later events did not lead to the failure.
    pub(super) until: Number,
}

impl Leads {
    pub(super) fn of(failure: &Failure, events: &Events) -> Leads {
        let servers = About::of(failure, events).servers.into_iter().collect();
        let mut leads = Leads { servers, until: events.next(), ..Leads::default() };
        for event in failure.objection.evidence.iter().filter_map(|&number| events.get(number)) {
            leads.follow(event, events);
        }
        failure.server.into_iter().for_each(|server| leads.decide(server, events.next()));
        let named = failure
            .objection
            .headline()
            .split("server ")
            .skip(1)
            .find_map(|after| after.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok());
        let accused = named.filter(|it| leads.servers.contains(it)).or(failure.server);
        leads.accused = accused.map(|server| Endpoint::Server(server).to_string());
        if let Some(trail) = Trail::of(failure, events) {
            let history = History::of(events.before(), events.kept());
            let mut operations = Vec::from_iter(
                history.operations.iter().filter(|it| trail.operations.contains(&it.asked.number)),
            );
            sort::by_key(&mut operations, |it| it.returned.map_or(Number::MAX, |returned| returned.number));
            operations[operations.len().saturating_sub(OPERATIONS)..].iter().for_each(|it| leads.add(it));
            leads.until = operations.last().and_then(|it| it.returned).map_or(leads.until, |it| it.number);
            leads.repeated = trail.repeated;
            if let Some(last) = leads.answers.last().filter(|_| !failure.objection.core.is_empty()) {
                leads.accused = Some(Endpoint::Server(last.server).to_string());
            }
        }
        leads
    }

    /// Adds the decisions behind an event. A message was decided by its sender, and a reply also when its request came.
    fn follow(&mut self, event: &Event, events: &Events) {
        let earlier = |is_it: &dyn Fn(&MessageStep) -> bool| {
            let mut before = events.kept().rev().skip_while(|it| it.number > event.number);
            before
                .find(|it| matches!(&it.what, EventKind::Message(other) if is_it(other)))
                .map(|it| it.number)
        };
        match &event.what {
            EventKind::Message(message) => {
                let is_step = |it: &MessageStep, is_reply, step| {
                    (it.call, it.is_reply, it.step) == (message.call, is_reply, step)
                };
                let arrived = earlier(&|it| is_step(it, false, Step::Delivered)).filter(|_| message.is_reply);
                let sent = earlier(&|it| is_step(it, message.is_reply, Step::Sent));
                let moments = arrived.map(|number| number + 1).into_iter().chain(sent);
                self.decisions.extend(moments.map(|number| (name_of(message.from, message), number)));
            }
            EventKind::Apply { life, .. }
            | EventKind::ApplySnapshot { life, .. }
            | EventKind::State { life, .. }
            | EventKind::Accept { life, .. }
            | EventKind::Refuse { life, .. } => self.decide(life.server, event.number),
            EventKind::Start { life, .. } => self.decide(life.server, event.number + 1),
            _ => {}
        }
    }

    pub(super) fn accuses(&self, server: usize) -> bool {
        self.accused.as_deref().is_some_and(|it| Endpoint::of(it) == Endpoint::Server(server))
    }

    fn decide(&mut self, server: usize, event: Number) {
        self.decisions.push((Endpoint::Server(server).to_string(), event));
    }

    fn add(&mut self, operation: &Operation<'_>) {
        self.clients.insert(operation.client.to_owned());
        if operation.returned.is_none() {
            self.servers.extend(operation.requests.iter().map(|it| it.server));
        }
        let Some(request) = operation.answer() else { return };
        let Some((arrived, answered)) = request.arrived.first().zip(request.answered) else { return };
        let (server, arrived, answered) = (request.server, arrived.number, answered.number);
        self.servers.insert(server);
        self.decide(server, arrived + 1);
        self.decide(server, answered);
        self.answers.push(Handled { server, method: request.method, arrived, answered });
    }

    /// The events for which every line should be recorded.
    pub(super) fn detailed(&self) -> Vec<Range<Number>> {
        let around =
            |from: Number, to: Number| from.saturating_sub(AROUND)..to.min(from + BEFORE_FAILURE) + AROUND;
        let last = self.until.saturating_sub(BEFORE_FAILURE)..self.until + 1;
        let decisions = self.decisions.iter().map(|&(_, event)| around(event, event));
        let requests = self
            .answers
            .iter()
            .chain(self.repeated.iter().map(|(it, _)| it))
            .map(|it| around(it.arrived, it.answered));
        [last].into_iter().chain(decisions).chain(requests).collect()
    }
}
