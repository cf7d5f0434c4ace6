//! [`Links`]: the engine's rules for messages, and what it knows of their classes.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::events::Endpoint;
use crate::{Run, no_preempt};
use labrpc::{Envelope, Event, Fate, Kind, MessageRules, Network, Notice, Observer, Priority, RuleId, Step};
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
pub(crate) struct PassingMessage {
    pub(crate) class: Class,
    pub(crate) from: Option<usize>,
    pub(crate) to: Option<usize>,
}

/// Numbers of requests, by caller, server and class.
pub(crate) type Calls = BTreeMap<(String, Option<usize>, Class), u32>;

pub(crate) struct Links {
    run: Run,
    pub(crate) rules: MessageRules,
    state: Mutex<State>,
}

struct State {
    random: StdRng,
    /// The classes that have occurred, each with the time from which it may trigger a fault.
    classes: BTreeMap<Class, Duration>,
    trigger: Option<PassingMessage>,
    calls: Option<Calls>,
}

impl Links {
    pub(crate) fn watch(run: &Run, network: &Network) -> Arc<Links> {
        let state = State { random: run.rng("fates"), classes: BTreeMap::new(), trigger: None, calls: None };
        let links = Arc::new(Links { run: run.clone(), rules: network.rules(), state: Mutex::new(state) });
        network.observe(links.clone());
        links
    }

    fn with<T>(&self, f: impl FnOnce(&mut State) -> T) -> T {
        no_preempt(|| f(&mut self.state.lock()))
    }

    /// Adds a rule that may draw random numbers.
    pub(crate) fn add(
        self: &Arc<Self>,
        priority: Priority,
        name: &str,
        decide: impl Fn(PassingMessage, &mut StdRng) -> Option<Fate> + Send + Sync + 'static,
    ) -> RuleId {
        let links = self.clone();
        self.rules.add(priority, name, move |it| {
            links.with(|state| decide(PassingMessage::of(it), &mut state.random))
        })
    }

    /// One of the classes that have occurred. Rare ones are as likely as heartbeats.
    pub(crate) fn random_class(&self) -> Option<Class> {
        self.with(|state| state.classes.keys().copied().choose(&mut state.random))
    }

    /// Makes messages that no other rule stops trigger faults, with a mean time of `gap` between two.
    pub(crate) fn add_triggers(self: &Arc<Self>, gap: Duration) -> RuleId {
        self.take_trigger();
        let links = self.clone();
        self.rules.add(Priority::Low, "faults strike as messages are sent", move |envelope| {
            let (run, message) = (&links.run, PassingMessage::of(envelope));
            links.with(|state| {
                state.triggers(message.class, run.elapsed(), gap).then_some(())?;
                state.trigger = Some(message);
                run.notify();
                // Without the message, the fault strikes between a piece of work and the news of it.
                state.random.random_ratio(1, 3).then_some(LOST)
            })
        })
    }

    /// The message at which a fault should strike now, if there is one.
    pub(crate) fn take_trigger(&self) -> Option<PassingMessage> {
        self.with(|state| state.trigger.take())
    }

    /// Calls `wait`, and counts the requests that are delivered meanwhile.
    pub(crate) fn count_calls<T>(&self, wait: impl FnOnce() -> T) -> (Calls, T) {
        self.with(|state| state.calls = Some(Calls::new()));
        let result = wait();
        (self.with(|state| state.calls.take()).unwrap_or_default(), result)
    }
}

impl State {
    /// Each class rests after a trigger. So a rare message is often a trigger, and a heartbeat seldom.
    fn triggers(&mut self, class: Class, now: Duration, gap: Duration) -> bool {
        let classes = self.classes.len() as u32;
        let rested = self.classes.entry(class).or_default();
        if now < *rested {
            return false;
        }
        *rested = now + self.random.random_range(Duration::ZERO..=gap * classes);
        self.random.random()
    }
}

impl Observer for Links {
    fn observe(&self, event: &Event<'_>) {
        if event.step != Step::Delivered {
            return;
        }
        let message = PassingMessage::of(&event.envelope);
        self.with(|state| {
            state.classes.entry(message.class).or_default();
            if let Some(calls) = state.calls.as_mut().filter(|_| message.class.is_request) {
                *calls.entry((event.envelope.from.to_owned(), message.to, message.class)).or_default() += 1;
            }
        });
    }
}

impl PassingMessage {
    pub(crate) fn of(envelope: &Envelope<'_>) -> PassingMessage {
        let (service, method) = (envelope.method.service, envelope.method.method);
        let [from, to] = [envelope.from, envelope.to].map(|name| Endpoint::of(name).server());
        PassingMessage {
            class: Class { service, method, is_request: envelope.kind == Kind::Request },
            from,
            to,
        }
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
