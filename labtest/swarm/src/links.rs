//! [`Links`]: gives messages their fates, and tells the engine of those at which a fault should strike.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, mem};

use labrpc::{Envelope, Event, Fate, Kind, MessageId, Network, Notice, Observer, Step};
use labtest::events::Endpoint;
use labtest::{Run, no_preempt};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;

pub(crate) const LOST: Fate = Fate::Drop(Notice::AtOnce);

/// The requests, or the replies, of one procedure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Class {
    service: &'static str,
    method: &'static str,
    pub(crate) is_request: bool,
}

/// A message without its content. A party is `None` if it is a client.
#[derive(Clone, Copy)]
pub(crate) struct Message {
    pub(crate) class: Class,
    pub(crate) from: Option<usize>,
    pub(crate) to: Option<usize>,
}

/// Returns the fate of the messages to which it applies.
pub(crate) type Filter = Arc<dyn Fn(Message, &mut StdRng) -> Option<Fate> + Send + Sync>;

/// Numbers of requests, by caller, server and class.
pub(crate) type Calls = BTreeMap<(String, Option<usize>, Class), u32>;

pub(crate) struct Links {
    run: Run,
    state: Mutex<State>,
}

struct State {
    random: StdRng,
    filters: Vec<Filter>,
    /// The classes that have occurred, each with the time from which it may trigger a fault.
    classes: BTreeMap<Class, Duration>,
    /// The mean time between two triggers, while there are any.
    trigger_gap: Option<Duration>,
    trigger: Option<Message>,
    held: Vec<MessageId>,
    calls: Option<Calls>,
}

impl Links {
    pub(crate) fn watch(run: &Run, network: &Network) -> Arc<Links> {
        let state = Mutex::new(State {
            random: run.rng("fates"),
            filters: Vec::new(),
            classes: BTreeMap::new(),
            trigger_gap: None,
            trigger: None,
            held: Vec::new(),
            calls: None,
        });
        let links = Arc::new(Links { run: run.clone(), state });
        network.observe(links.clone());
        links
    }

    fn with<T>(&self, f: impl FnOnce(&mut State) -> T) -> T {
        no_preempt(|| f(&mut self.state.lock()))
    }

    /// Takes control of the network. The first filter that applies to a message decides.
    pub(crate) fn set_filters(self: &Arc<Self>, network: &Network, filters: Vec<Filter>) {
        self.with(|state| state.filters = filters);
        let links = self.clone();
        network.intercept(move |envelope| links.decide(envelope));
    }

    /// One of the classes that have occurred. Rare ones are as likely as heartbeats.
    pub(crate) fn random_class(&self) -> Option<Class> {
        self.with(|state| state.classes.keys().copied().choose(&mut state.random))
    }

    pub(crate) fn set_trigger_gap(&self, gap: Option<Duration>) {
        self.with(|state| (state.trigger_gap, state.trigger) = (gap, None));
    }

    /// The message at which a fault should strike now, if there is one.
    pub(crate) fn take_trigger(&self) -> Option<Message> {
        self.with(|state| state.trigger.take())
    }

    /// Delivers the held messages and copies.
    pub(crate) fn release(&self, network: &Network) {
        self.with(|state| mem::take(&mut state.held)).into_iter().for_each(|id| _ = network.release(id));
    }

    /// Waits for `time`, and counts the requests that no filter stops.
    pub(crate) fn count_calls(&self, time: Duration) -> Calls {
        self.with(|state| state.calls = Some(Calls::new()));
        self.run.sleep(time);
        self.with(|state| state.calls.take()).unwrap_or_default()
    }

    fn decide(&self, envelope: &Envelope<'_>) -> Fate {
        let message = Message::of(envelope);
        self.with(|state| {
            if let Some(fate) = state.filters.iter().find_map(|filter| filter(message, &mut state.random)) {
                return fate;
            }
            if let Some(calls) = state.calls.as_mut().filter(|_| message.class.is_request) {
                *calls.entry((envelope.from.to_owned(), message.to, message.class)).or_default() += 1;
            }
            if !state.triggers(message.class, self.run.elapsed()) {
                return Fate::Default;
            }
            state.trigger = Some(message);
            self.run.notify();
            // Without the message, the fault strikes between a piece of work and the news of it.
            if state.random.random_ratio(1, 3) && self.run.does(true) { LOST } else { Fate::Default }
        })
    }
}

impl State {
    /// Each class rests after a trigger. So a rare message is often a trigger, and a heartbeat seldom.
    fn triggers(&mut self, class: Class, now: Duration) -> bool {
        let classes = self.classes.len() as u32;
        let rested = self.classes.entry(class).or_default();
        let Some(gap) = self.trigger_gap.filter(|_| now >= *rested) else { return false };
        *rested = now + self.random.random_range(Duration::ZERO..=gap * classes);
        self.random.random()
    }
}

impl Observer for Links {
    fn observe(&self, event: &Event<'_>) {
        if event.step == Step::Held {
            self.with(|state| state.held.push(event.envelope.id));
        }
    }
}

impl Message {
    pub(crate) fn of(envelope: &Envelope<'_>) -> Message {
        let (service, method) = (envelope.method.service, envelope.method.method);
        let [from, to] = [envelope.from, envelope.to].map(|name| Endpoint::of(name).server());
        Message { class: Class { service, method, is_request: envelope.kind == Kind::Request }, from, to }
    }

    /// Whether the sender is one of these servers, and whether the receiver is.
    pub(crate) fn ends_in(self, servers: &[usize]) -> [bool; 2] {
        [self.from, self.to].map(|party| party.is_some_and(|server| servers.contains(&server)))
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = if self.is_request { "requests" } else { "replies" };
        write!(f, "{kind} of `{}.{}`", self.service, self.method)
    }
}
