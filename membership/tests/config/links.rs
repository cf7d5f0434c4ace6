//! Rules for the messages between two servers, whatever their content.

use std::sync::Arc;

use labrpc::{Envelope, Event, Fate, Kind, MessageId, Network, Notice, Observer, Step};
use labtest::events::Endpoint;
use labtest::no_preempt;
use parking_lot::Mutex;

/// Decides the fate of a message by its kind, sender and receiver.
type Rule = Box<dyn Fn(Kind, usize, usize) -> Option<Fate> + Send>;

/// Clones refer to the same rules.
#[derive(Clone, Default)]
pub(crate) struct Links(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    rules: Vec<Rule>,
    /// The only server whose requests are delivered, if there is such a limit.
    speaker: Option<usize>,
    /// The copies that [`Fate::Keep`] has put aside.
    kept: Vec<MessageId>,
    /// The servers that have made a call.
    callers: Vec<usize>,
}

/// A lost message makes its call fail soon, so that a design which waits for each call is not held up.
const LOST: Fate = Fate::Drop(Notice::AtOnce);

impl Links {
    pub(super) fn of(network: &Network) -> Links {
        let links = Links::default();
        network.observe(Arc::new(links.clone()));
        let rules = links.clone();
        network.intercept(move |envelope| rules.decide(envelope).unwrap_or(Fate::Default));
        links
    }

    /// Loses all messages between two servers.
    pub(crate) fn cut(&self, one: usize, other: usize) {
        self.add(move |_, from, to| [(one, other), (other, one)].contains(&(from, to)).then_some(LOST));
    }

    /// Loses all replies to a server. Its requests still arrive.
    pub(crate) fn lose_replies_to(&self, server: usize) {
        self.add(move |kind, _, to| (kind == Kind::Reply && to == server).then_some(LOST));
    }

    /// Delivers the requests from one server to another, and keeps a copy of each.
    pub(crate) fn keep_copies(&self, sender: usize, receiver: usize) {
        self.add(move |kind, from, to| {
            ((kind, from, to) == (Kind::Request, sender, receiver)).then_some(Fate::Keep)
        });
    }

    /// Ends the rules above.
    pub(crate) fn calm(&self) {
        self.with(|state| state.rules.clear());
    }

    /// Loses the requests of all servers but `speaker`, until this is called with `None`.
    pub(super) fn set_speaker(&self, speaker: Option<usize>) {
        self.with(|state| state.speaker = speaker);
    }

    /// The servers that have made a call since the last time that this was asked.
    pub(crate) fn take_callers(&self) -> Vec<usize> {
        self.with(|state| std::mem::take(&mut state.callers))
    }

    fn add(&self, rule: impl Fn(Kind, usize, usize) -> Option<Fate> + Send + 'static) {
        self.with(|state| state.rules.push(Box::new(rule)));
    }

    fn with<T>(&self, f: impl FnOnce(&mut State) -> T) -> T {
        no_preempt(|| f(&mut self.0.lock()))
    }

    fn decide(&self, envelope: &Envelope<'_>) -> Option<Fate> {
        let (from, to) = (Endpoint::of(envelope.from).server()?, Endpoint::of(envelope.to).server()?);
        self.with(|state| {
            let is_request = envelope.kind == Kind::Request;
            if is_request && !state.callers.contains(&from) {
                state.callers.push(from);
            }
            let is_muted = is_request && state.speaker.is_some_and(|speaker| speaker != from);
            is_muted
                .then_some(LOST)
                .or_else(|| state.rules.iter().find_map(|rule| rule(envelope.kind, from, to)))
        })
    }
}

impl Observer for Links {
    fn observe(&self, event: &Event<'_>) {
        if event.step == Step::Held {
            self.with(|state| state.kept.push(event.envelope.id));
        }
    }
}

impl super::Config {
    /// Delivers the copies that [`Links::keep_copies`] has kept.
    pub(crate) fn release_copies(&self) {
        for id in self.links.with(|state| std::mem::take(&mut state.kept)) {
            self.cluster.network().release(id);
        }
    }
}
