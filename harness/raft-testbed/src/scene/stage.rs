//! The network as a scenario controls it: rules for single messages, and a record of all messages.
//!
//! The rules are the test's [script](labrpc::Network::script). If several match, the newest decides. Messages
//! without a rule are delivered. A solution's own kinds of messages are delivered too, unless a rule drops
//! messages of any kind.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use labnode::Persister;
use labrpc::{
    CallId, Envelope, Event, Fate, MessageId, MessageRules, Notice, Observer, Priority, RuleId, Step,
};
use parking_lot::Mutex;
use test_runner::Violation;
use test_runner::events::{Endpoint, Number};

use crate::scene::history::EventsSoFar;
use crate::scene::message::{Kind, Message, Place};
use crate::scene::pattern::{Names, Pattern};
use crate::scene::witness::Forbidden;
use crate::testbed::Testbed;

/// Controls a cluster's network. Clones refer to the same one.
#[derive(Clone)]
pub struct Stage {
    cfg: Testbed,
    rules: MessageRules,
    /// The rule that springs the traps, while there are any.
    power: MessageRules,
    inner: Arc<Mutex<Inner>>,
}

#[derive(Default)]
struct Inner {
    rules: Vec<RuleId>,
    /// The links that are cut, each with the rule that drops its messages.
    cut_links: Vec<([usize; 2], RuleId)>,
    forbidden: Vec<(Pattern, Names, Violation)>,
    traps: Vec<Trap>,
    requests: BTreeMap<CallId, Message>,
    /// Every copy of a message, in the order in which they were sent.
    messages: BTreeMap<MessageId, Message>,
    /// The copies that were sent or have moved, one after the other.
    changes: Vec<MessageId>,
    /// The forbidden messages that have not been judged yet, oldest first.
    offences: Vec<Offence>,
    /// Sender, term and last entry of each pre-vote so far.
    pre_votes: BTreeSet<(usize, u64, (u64, u64))>,
    /// Whether the solution's pre-votes name the sender's present term, and not the next one.
    pre_votes_lag: bool,
    /// Whether a solution's own kinds of messages are recorded too.
    records_all: bool,
}

/// A forbidden message that a server has sent.
pub(super) struct Offence {
    pub(super) forbidden: Forbidden,
    pub(super) violation: Violation,
}

/// How many offences wait to be judged. Each costs a pass over the events, and a storm of RPCs can have thousands.
const OFFENCES_MAX: usize = 32;

/// A moment at which a server loses its power.
struct Trap {
    server: usize,
    /// The message that leaves at that moment. `None`: the moment follows a write that shortens the log or
    /// replaces the snapshot.
    leaves: Option<(Pattern, Names)>,
    /// The message that sprang the trap, and the disk at that moment.
    sprung: Option<(Option<MessageId>, Persister)>,
}

impl Stage {
    /// Takes control of the network.
    pub fn on(cfg: &Testbed) -> Stage {
        let network = cfg.network();
        let stage = Stage {
            cfg: cfg.clone(),
            rules: network.script(),
            power: network.rules(),
            inner: Arc::default(),
        };
        network.observe(Arc::new(stage.clone()));
        stage.rules.replace(Priority::Low, "deliver all other messages", |_| Some(Fate::Deliver));
        stage
    }

    /// Sets the fate of the messages that the pattern selects.
    pub fn rule(&self, pattern: Pattern, names: &Names, fate: Fate) {
        let (stage, name, names) = (self.clone(), format!("{fate} {}", pattern.shown(names)), names.clone());
        let id = self.rules.add(Priority::Normal, name, move |envelope| {
            let [from, to] = ends(envelope);
            let is_meant = stage.with(|inner| match inner.messages.get(&envelope.id) {
                Some(message) => pattern.matches(message, &names),
                // A solution's own kind of message cannot be held, because nothing would release it.
                None => {
                    matches!(fate, Fate::Drop(_))
                        && from.zip(to).is_some_and(|(from, to)| pattern.matches_any(from, to, &names))
                }
            });
            is_meant.then_some(fate)
        });
        self.with(|inner| inner.rules.push(id));
    }

    /// Cuts the link between two servers, or repairs it. Returns the links that are cut now.
    pub(super) fn set_link(&self, mut servers: [usize; 2], is_cut: bool) -> Vec<[usize; 2]> {
        servers.sort_unstable();
        let earlier = self.with(|inner| {
            let position = inner.cut_links.iter().position(|(link, _)| *link == servers)?;
            Some(inner.cut_links.remove(position).1)
        });
        self.rules.remove(earlier.as_slice());
        if is_cut {
            let [one, other] = servers;
            let is_on_link = move |from, to| [from, to] == [one, other] || [to, from] == [one, other];
            let name = format!("drop all between {one} and {other}");
            let id = self.rules.add(Priority::Normal, name, move |envelope| match ends(envelope) {
                [Some(from), Some(to)] if is_on_link(from, to) => Some(Fate::Drop(Notice::AtOnce)),
                _ => None,
            });
            self.with(|inner| inner.cut_links.push((servers, id)));
            let is_lost =
                |message: &Message| message.place == Place::Held && is_on_link(message.from, message.to);
            for id in self.messages(|message| is_lost(message).then_some(message.id)) {
                self.cfg.network().discard_now(id);
            }
        }
        self.with(|inner| inner.cut_links.iter().map(|(link, _)| *link).collect())
    }

    /// Records messages of every kind from now on, and those that are held already.
    pub fn record_all(&self) {
        let now = test_runner::now();
        self.with(|inner| inner.records_all = true);
        self.cfg.network().for_each_held(|held| {
            let (from, to, bytes) = (held.to, held.from, Some(held.args));
            let request = Envelope { kind: labrpc::Kind::Request, from, to, bytes, ..*held };
            self.with(|inner| {
                if held.kind == labrpc::Kind::Reply {
                    inner.enter(&request, now);
                }
                inner.enter(held, now);
                inner.messages.entry(held.id).and_modify(|message| message.place = Place::Held);
            });
        });
    }

    /// Calls `f`, and then ends the rules that it has set.
    pub fn temporarily<T>(&self, f: impl FnOnce() -> T) -> T {
        let before = self.with(|inner| inner.rules.len());
        let result = f();
        self.rules.remove(&self.with(|inner| inner.rules.split_off(before.min(inner.rules.len()))));
        result
    }

    /// Whether a server has sent a pre-vote.
    pub fn has_pre_vote(&self) -> bool {
        self.with(|inner| !inner.pre_votes.is_empty())
    }

    /// Forbids the messages that the pattern selects. Sending one is a failure with this `violation`.
    pub fn forbid(&self, pattern: Pattern, names: &Names, violation: Violation) {
        self.with(|inner| inner.forbidden.push((pattern, names.clone(), violation)));
    }

    /// Ends all prohibitions.
    pub fn permit(&self) {
        self.with(|inner| inner.forbidden.clear());
    }

    /// Ends all rules, and repairs the links. Messages that are held stay held.
    pub fn calm(&self) {
        let cut_links = self.with(|inner| std::mem::take(&mut inner.cut_links));
        cut_links.into_iter().for_each(|(_, rule)| self.rules.remove(&[rule]));
        self.rules.remove(&self.with(|inner| std::mem::take(&mut inner.rules)));
    }

    /// Forgets all messages, rules, prohibitions and traps.
    pub fn clear(&self) {
        self.calm();
        self.power.clear();
        self.with(|inner| {
            inner.forbidden.clear();
            inner.traps.clear();
            inner.messages.clear();
            inner.changes.clear();
        });
    }

    /// Makes `server` lose its power as the first message that the pattern selects leaves it.
    pub fn trap(&self, server: usize, pattern: Pattern, names: &Names) {
        self.set(Trap { server, leaves: Some((pattern, names.clone())), sprung: None });
    }

    fn set(&self, trap: Trap) {
        let stage = self.clone();
        self.power.replace(
            Priority::High,
            "drop the messages of a server once it loses its power",
            move |it| stage.spring_traps(it),
        );
        self.with(|inner| inner.traps.push(trap));
    }

    /// Like [`trap_at_write`](Stage::trap_at_write), for a write that shortens the log or replaces the snapshot.
    pub fn trap_at_cut(&self, server: usize) {
        self.trap_at_write(server, |last, now| {
            now.state_size() < last.state_size() || now.snapshot() != last.snapshot()
        });
    }

    /// Makes `server` lose its power between two writes, right after the first one that `is_it` accepts by the
    /// disk before and after it. Do not use it if another trap was set for the server since it started. This one
    /// locks the stage while the disk is locked, and the other one locks the disk while the stage is locked.
    pub fn trap_at_write(&self, server: usize, is_it: fn(&Persister, &Persister) -> bool) {
        self.set(Trap { server, leaves: None, sprung: None });
        let stage = self.clone();
        self.cfg.on_write(server, move |last, disk| {
            if !is_it(last, disk) {
                return;
            }
            stage.with(|inner| {
                // The trap is gone if its time was up. Then the server continues.
                let is_set = |trap: &&mut Trap| {
                    trap.server == server && trap.leaves.is_none() && trap.sprung.is_none()
                };
                let Some(trap) = inner.traps.iter_mut().find(is_set) else { return };
                stage.cfg.take_for_lost(server);
                trap.sprung = Some((None, disk.clone()));
            });
            stage.cfg.notify();
        });
    }

    /// Whether a trap was set for `server`.
    pub fn has_trap(&self, server: usize) -> bool {
        self.with(|inner| inner.traps.iter().any(|trap| trap.server == server))
    }

    /// Waits until the trap of `server` has sprung and its message, if any, is no longer on its way. Returns
    /// the disk at the moment of the trap, and disconnects the server. Removes the trap, even if it did not spring
    /// within `limit`.
    pub fn sprung(&self, server: usize, limit: Duration) -> Option<Persister> {
        let end = |inner: &Inner| {
            let (id, disk) = inner.traps.iter().find(|trap| trap.server == server)?.sprung.as_ref()?;
            let ended = |id| matches!(inner.messages.get(id), Some(message) if message.place != Place::Sent);
            id.as_ref().is_none_or(ended).then(|| disk.clone())
        };
        let remove_trap = |inner: &mut Inner| inner.traps.retain(|trap| trap.server != server);
        let disk = self.cfg.wait_until(limit, || self.with(|inner| end(inner)));
        let disk = self.with(|inner| {
            // The trap may have sprung just as the time was up.
            let disk = disk.or_else(|| end(inner));
            if disk.is_none() {
                remove_trap(inner);
            }
            disk
        });
        if disk.is_some() {
            // The server still runs. Only the trap has kept it from acknowledging entries that `disk` lacks.
            self.cfg.disconnect(server);
            self.with(remove_trap);
        }
        if self.with(|inner| inner.traps.is_empty()) {
            self.power.clear();
        }
        disk
    }

    /// Waits up to `limit` for one message for each pattern, so that each name has one meaning. Returns all
    /// names with their meanings.
    pub fn wait(&self, patterns: &[Pattern], names: &Names, limit: Duration) -> Option<Names> {
        self.cfg.wait_until(limit, self.watch(patterns, names))
    }

    /// The condition for which [`wait`](Stage::wait) waits, for use in a demand or a preparation.
    pub fn watch(&self, patterns: &[Pattern], names: &Names) -> impl FnMut() -> Option<Names> {
        let since = self.with(|inner| inner.messages.keys().next_back().copied());
        let mut seen = 0;
        move || {
            self.with(|inner| {
                // Look only at messages that have moved. With heartbeats that go on for seconds, looking at
                // all messages each time would take seconds too.
                let is_news = |id| {
                    let message = inner.messages.get(id);
                    message.is_some_and(|it| patterns.iter().any(|pattern| pattern.may_match(it, names)))
                };
                let news = inner.changes.get(seen..).unwrap_or(&inner.changes).iter().any(is_news);
                seen = inner.changes.len();
                if !news {
                    return None;
                }
                let messages: Vec<&Message> = inner.messages.values().collect();
                fit(patterns, &messages, names, since)
            })
        }
    }

    /// Delivers the held messages that the pattern selects, in the order in which they were sent. Returns
    /// their number.
    pub fn release(&self, pattern: Option<&Pattern>, names: &Names) -> usize {
        self.held(pattern, names).into_iter().filter(|&id| self.cfg.network().release(id)).count()
    }

    /// The held messages that the pattern selects, in the order in which they were sent.
    pub fn held(&self, pattern: Option<&Pattern>, names: &Names) -> Vec<MessageId> {
        self.messages(|message| {
            let is_meant = || pattern.is_none_or(|pattern| pattern.matches(message, names));
            (message.place == Place::Held && is_meant()).then_some(message.id)
        })
    }

    /// Drops all messages of these kinds from now on, and tells the senders.
    pub fn drop_all(&self, kinds: &[Kind]) {
        for (name, _) in Kind::NAMES.iter().filter(|(_, kind)| kinds.contains(kind)) {
            let pattern = Pattern::parse(&[name, "*", "->", "*"]).expect("it is one");
            self.rule(pattern, &Names::default(), Fate::Drop(Notice::AtOnce));
        }
    }

    /// Number of messages of a kind that have arrived.
    pub fn delivered(&self, kind: Kind) -> usize {
        let arrived = |message: &&Message| message.kind == kind && message.place == Place::Delivered;
        self.with(|inner| inner.messages.values().filter(arrived).count())
    }

    /// Finds a server that granted its vote and asked for votes itself after a time within `soon`. Returns both
    /// messages.
    pub fn vote_and_candidacy(&self, soon: Range<Duration>) -> Option<[Message; 2]> {
        self.with(|inner| {
            let messages: Vec<&Message> = inner.messages.values().collect();
            messages.iter().enumerate().find_map(|(at, granted)| {
                let votes = granted.kind == Kind::VoteReply && granted.yes;
                let stands = |it: &&&Message| {
                    it.kind == Kind::Vote && it.from == granted.from && it.term > granted.asked_in
                };
                let later = messages[at + 1..].iter().filter(|_| votes).find(stands)?;
                let after = later.at.checked_sub(granted.at)?;
                soon.contains(&after).then(|| [Message::clone(granted), Message::clone(later)])
            })
        })
    }

    /// The events in which these messages were sent, as the evidence of a violation.
    pub fn departures(&self, messages: &[Message]) -> Vec<Number> {
        self.cfg.events(|events| {
            let hops = messages.iter().filter_map(|message| EventsSoFar::of(events).departure(message.id));
            hops.map(|hop| hop.event.number).collect()
        })
    }

    /// The result of `select` for each message, in the order in which they were sent.
    pub fn messages<T>(&self, select: impl Fn(&Message) -> Option<T>) -> Vec<T> {
        self.with(|inner| inner.messages.values().filter_map(select).collect())
    }

    /// Whether any server has granted a vote.
    pub fn has_granted_vote(&self) -> bool {
        self.with(|inner| inner.messages.values().any(|it| it.kind == Kind::VoteReply && it.yes))
    }

    /// The times between the beginnings of a server's elections.
    pub fn times_between_elections(&self, server: usize) -> Vec<Duration> {
        self.with(|inner| {
            let asks = inner.messages.values().filter(|it| it.kind == Kind::Vote && it.from == server);
            let mut firsts: Vec<&Message> = asks.collect();
            firsts.dedup_by_key(|request| request.term);
            firsts.windows(2).map(|pair| pair[1].at.saturating_sub(pair[0].at)).collect()
        })
    }

    /// The violation, if a forbidden message was sent.
    pub fn violation(&self) -> Option<Violation> {
        self.with(|inner| Some(inner.offences.first()?.violation.clone()))
    }

    /// The forbidden messages that were sent since the last call.
    pub(super) fn take_offences(&self) -> Vec<Offence> {
        self.with(|inner| std::mem::take(&mut inner.offences))
    }

    fn with<T>(&self, f: impl FnOnce(&mut Inner) -> T) -> T {
        test_runner::no_preempt(|| f(&mut self.inner.lock()))
    }

    /// Springs the traps that wait for this message, and drops the messages of servers whose trap has sprung.
    fn spring_traps(&self, envelope: &Envelope<'_>) -> Option<Fate> {
        let ends = ends(envelope);
        self.with(|inner| {
            if inner.traps.iter().any(|trap| trap.sprung.is_some() && ends.contains(&Some(trap.server))) {
                return Some(Fate::Drop(Notice::AtOnce));
            }
            let message = inner.messages.get(&envelope.id)?;
            for trap in &mut inner.traps {
                let Some((pattern, names)) = &trap.leaves else { continue };
                if trap.server == message.from && pattern.matches(message, names) {
                    self.cfg.take_for_lost(trap.server);
                    trap.sprung = Some((Some(message.id), self.cfg.disk(trap.server).fork()));
                }
            }
            None
        })
    }
}

/// The sender and the receiver, if they are servers.
fn ends(envelope: &Envelope<'_>) -> [Option<usize>; 2] {
    [envelope.from, envelope.to].map(|name| Endpoint::of(name).server())
}

impl Inner {
    /// Records a message that a server sends, whether or not it can arrive.
    fn enter(&mut self, envelope: &Envelope<'_>, now: Duration) {
        let known = Message::read(envelope, |call| self.requests.get(&call));
        let Some(message) = known.or_else(|| Message::unread(envelope).filter(|_| self.records_all)) else {
            return;
        };
        let mut message = Message { at: now, ..message };
        let mut is_news = true;
        if message.kind == Kind::PreVote {
            self.pre_votes_lag |= message.term == 0;
            message.term = message.term.saturating_add(self.pre_votes_lag.into());
            message.asked_in = message.term;
            // A server may repeat a pre-vote that it built before its log changed, since its term is still the same.
            is_news = self.pre_votes.insert((message.from, message.term, message.last));
        }
        if envelope.kind == labrpc::Kind::Request {
            self.requests.insert(message.call, message.clone());
        }
        for (pattern, names, violation) in &self.forbidden {
            if is_news && self.offences.len() < OFFENCES_MAX && pattern.matches(&message, names) {
                let forbidden = Forbidden::new(&message, pattern, names);
                self.offences.push(Offence { forbidden, violation: violation.clone() });
            }
        }
        self.changes.push(message.id);
        self.messages.insert(message.id, message);
    }
}

impl Observer for Stage {
    fn observe(&self, event: &Event<'_>) {
        let (id, now) = (event.envelope.id, test_runner::now());
        self.with(|inner| {
            let place = match event.step {
                Step::Sent => return inner.enter(&event.envelope, now),
                Step::Duplicated { of } => {
                    if let Some(copy) = inner.messages.get(&of).cloned() {
                        inner.changes.push(id);
                        inner.messages.insert(id, Message { id, place: Place::Sent, ..copy });
                    }
                    return;
                }
                Step::Delayed(_) | Step::Released => return,
                Step::Held => Place::Held,
                Step::Delivered => Place::Delivered,
                Step::Dropped(_) => Place::Dropped,
            };
            if let Some(message) = inner.messages.get_mut(&id) {
                message.place = place;
                inner.changes.push(id);
            }
        });
        self.cfg.notify();
    }
}

/// Finds one message for each pattern, so that each name has one meaning. Returns all names with their
/// meanings.
fn fit(
    patterns: &[Pattern],
    messages: &[&Message],
    names: &Names,
    since: Option<MessageId>,
) -> Option<Names> {
    let Some((first, rest)) = patterns.split_first() else { return Some(names.clone()) };
    let recent = messages.iter().filter(|message| !first.new || since.is_none_or(|since| message.id > since));
    recent
        .filter_map(|message| first.bind(message, names))
        .find_map(|given| fit(rest, messages, &given, since))
}
