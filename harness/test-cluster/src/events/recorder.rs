//! [`Events`]: numbers the events, keeps the latest ones, and shows each to the oracles.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use labrpc::{AnyMessage, CallId, Kind, Method, Step};
use labsim::coverage;
use rustc_hash::FxHashSet;

use super::circumstances::{Circumstances, Tracker};
use super::cluster_state::{Changes, ClusterState};
use super::decode_cache::DecodeCache;
use super::in_flight::{InFlight, Known};
use super::payloads::Payloads;
use super::recent_events::RecentEvents;
use super::{
    Activity, Cast, Command, Content, Death, Endpoint, Event, EventKind, Groups, Inspection, Life,
    MessageStep, Number, Origins, Party, Payload, Place, Save, Transcript,
};
use crate::oracles::rules;
use crate::rule::{Judged, Violation};

/// How many events are kept, at about 180 bytes each.
const KEPT_EVENTS: usize = 60_000;

/// How many log entries are kept with the events, at 40 bytes each. The limit is needed because a lagging follower may
/// be sent the whole log again and again.
const KEPT_ENTRIES: usize = 1 << 18;

/// How many activities are kept.
const KEPT_ACTIVITIES: usize = 4_000;

/// How many versions of puts are kept.
const KEPT_VERSIONS: usize = 4_000;

/// How many names of clerks and other parties that are not servers are remembered.
const CLIENT_NAMES_MAX: usize = 64;

/// The event stream of a run. It is plain data: the caller locks it, as an observer.
///
/// It labels each [stretch of code](coverage::Stretch) with the number of the next event, and with [`Number::MAX`] once
/// recording has ended. A write to a disk ends a stretch too.
#[derive(Default)]
pub struct Events {
    next: Number,
    kept: RecentEvents,
    kept_entries: usize,
    flights: InFlight,
    reader: DecodeCache,
    servers: Vec<Server>,
    /// The names of parties that are not servers.
    client_names: Vec<Arc<str>>,
    watcher: Option<Watcher>,
    /// The number of servers to be judged, whether or not oracles watch them in this process.
    judged_servers: Option<usize>,
    groups: Option<Groups>,
    /// Whether all events are kept, because the run must leave them as evidence.
    keeps_all: bool,
    /// Whether recording has ended because the run has failed. Later events are only consequences of the failure.
    pub(crate) closed: bool,
    /// The number of the first event after the test's body. The crashes from there on only clean up.
    pub teardown: Option<Number>,
    /// The servers' answers of `state` for the table, which they gave after the failure.
    pub answers: Vec<(usize, labnode::State)>,
    hook: Option<Hook>,
    /// The state of the servers before the first event that is kept.
    before: ClusterState,
    origins: Origins,
    circumstances: Tracker,
    pub inspection: Inspection,
    payloads: Payloads,
    /// `None` unless it was asked for, and if it has grown too large.
    pub transcript: Option<Box<Transcript>>,
    activities: VecDeque<Activity>,
    /// The version that a put expects, by the number of its operation. [`EventKind::Call`] can get no new field.
    versions: VecDeque<(Number, u64)>,
    pub suspicions: Vec<super::Suspicion>,
    /// Whether an oracle has detected a violation.
    has_violation: bool,
    /// The commands that the test has given to `start`, whatever the answer was.
    offered: FxHashSet<Command>,
    /// A server, and the entry of its inferred log that the failure contradicts.
    disproved: Option<(usize, u64)>,
}

/// Judges each event as it is recorded.
pub type Watcher = Box<dyn FnMut(&Event) -> Judged + Send>;

/// Called at the moment when a promise leaves a server, on the thread that replies and with no lock held. The second
/// argument is the encoded request that the promise belongs to.
pub type Hook = Arc<dyn Fn(&Promise, &[u8]) + Send + Sync>;

#[derive(Default)]
struct Server {
    starts: u32,
    is_alive: bool,
}

/// A promise that a server has made by a reply. The server must have saved it to its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promise {
    /// The server.
    pub life: Life,
    /// The RPC that the server replied to.
    pub call: CallId,
    /// The promise itself.
    pub what: Promised,
}

/// The kinds of promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promised {
    /// The server has voted.
    Vote {
        /// The term of the vote.
        term: u64,
        /// The candidate that received the vote.
        candidate: usize,
    },
    /// The server has a leader's log up to an entry.
    Entries {
        /// The leader's term.
        term: u64,
        /// The last entry's index.
        index: u64,
        /// The last entry's term.
        entry_term: u64,
    },
    /// The server has a leader's snapshot, or a later state.
    Snapshot {
        /// The leader's term.
        term: u64,
        /// The last index the snapshot covers.
        index: u64,
        /// The term of the entry there.
        entry_term: u64,
    },
}

impl fmt::Display for Promised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Promised::Vote { term, candidate } => write!(f, "voted for server {candidate} in term {term}"),
            Promised::Entries { term, index, entry_term } => {
                write!(f, "acknowledged the log up to entry {index} of term {entry_term} in term {term}")
            }
            Promised::Snapshot { term, index, .. } => {
                write!(f, "acknowledged the snapshot up to index {index} in term {term}")
            }
        }
    }
}

/// The consequences of recording an event. They are handled after the stream is unlocked.
#[derive(Default)]
pub struct Consequences {
    /// The reason why the run has failed, if it has.
    pub violation: Option<Box<Violation>>,
    /// A promise that was made, and the hook to call with it.
    pub promise: Option<(Promise, Hook)>,
}

impl Events {
    /// The events that are still kept, oldest first.
    pub fn kept(&self) -> impl DoubleEndedIterator<Item = &Event> {
        self.kept.iter()
    }

    /// Looks up an event that is still kept.
    pub fn get(&self, number: Number) -> Option<&Event> {
        self.kept.get(number)
    }

    /// The state of the servers before the first event that is kept.
    pub fn before(&self) -> &ClusterState {
        &self.before
    }

    /// The state of the servers now, or before the teardown: its crashes are no faults of the test.
    pub fn cluster_state(&self) -> ClusterState {
        let mut cluster_state = self.before.clone();
        let mut changes = Changes::default();
        let of_test =
            self.kept.iter().take_while(|event| self.teardown.is_none_or(|first| event.number < first));
        of_test.for_each(|event| cluster_state.see(event, &mut changes));
        self.disproved.iter().for_each(|&(server, index)| cluster_state.disprove(server, index));
        cluster_state
    }

    /// A server, and the entry of its inferred log that the failure contradicts.
    pub fn disproved(&self) -> Option<(usize, u64)> {
        self.disproved
    }

    /// The lines of the code under test that made calls and saves.
    pub fn origins(&self) -> &Origins {
        &self.origins
    }

    /// The circumstances of the run up to its failure or its end.
    pub fn circumstances(&self) -> Circumstances {
        self.circumstances.seen
    }

    /// The servers' own variables.
    pub fn inspection(&self) -> &Inspection {
        &self.inspection
    }

    /// Records the variables of a living server whose threads rest.
    pub fn rest(&mut self, server: usize, at: Duration, variables: labnode::Variables) {
        if let Some(life) = self.life(server) {
            self.inspection.rest(life, self.next, at, variables);
        }
    }

    /// The message that was sent by the event with this number, if it is still kept.
    pub fn payload(&self, sent: Number) -> Option<&Payload> {
        self.payloads.get(sent)
    }

    /// Keeps a [`Transcript`]. It must be whole, so a call after the first event has no effect.
    pub fn transcribe(&mut self) {
        if self.next == 0 {
            self.transcript = Some(Box::default());
        }
    }

    /// The whole record of the run, if one was kept.
    pub fn transcript(&self) -> Option<&Transcript> {
        self.transcript.as_deref()
    }

    /// The latest activities, oldest first.
    pub fn activities(&self) -> impl DoubleEndedIterator<Item = &Activity> {
        self.activities.iter()
    }

    /// The code that failed checks have pointed to, oldest first.
    pub fn suspicions(&self) -> &[super::Suspicion] {
        &self.suspicions
    }

    /// Whether an oracle has detected a violation.
    pub fn has_violation(&self) -> bool {
        self.has_violation
    }

    pub fn set_cast(&mut self, cast: Cast) {
        self.before.cast = Some(cast);
    }

    /// Records the activity of a lane, if it has changed.
    pub(crate) fn activity(&mut self, at: Duration, lane: String, name: Option<String>) {
        let present = self.activities.iter().rfind(|it| it.lane == lane).and_then(|it| it.name.as_ref());
        if self.closed || present == name.as_ref() {
            return;
        }
        if self.activities.len() == KEPT_ACTIVITIES {
            self.activities.pop_front();
        }
        self.activities.push_back(Activity { before: self.next, at, lane, name });
    }

    pub(crate) fn expects_version(&mut self, operation: Number, version: u64) {
        if self.closed {
            return;
        }
        if self.versions.len() == KEPT_VERSIONS {
            self.versions.pop_front();
        }
        self.versions.push_back((operation, version));
    }

    /// The version that the put with this number expects. `None` if it names none, or was long ago.
    pub fn expected_version(&self, operation: Number) -> Option<u64> {
        let place = self.versions.binary_search_by_key(&operation, |(number, _)| *number).ok()?;
        Some(self.versions[place].1)
    }

    /// Records the location that makes an RPC.
    pub(crate) fn called(&mut self, call: CallId, place: Place) {
        if !self.closed {
            self.origins.call(call, place);
        }
    }

    /// Records that the test is about to give a command to `start`. Returns the number of the next event.
    pub(crate) fn offer(&mut self, command: &[u8]) -> Number {
        self.offered.insert(Command::of(command));
        self.next
    }

    /// The commands that the test itself has given to `start`.
    pub fn offered(&self) -> impl Iterator<Item = Command> {
        self.offered.iter().copied()
    }

    /// Records that a server writes to its disk.
    pub fn saved(&mut self, at: Duration, server: usize, place: Place, state: &[u8], snapshot: &[u8]) {
        let save = Save { before: self.next, at, server, place, state_bytes: state.len() };
        self.inspection.save(save, snapshot);
        if !self.closed {
            self.origins.save(save, state, snapshot);
            if !snapshot.is_empty() {
                self.circumstances.seen.snapshots = true;
            }
            if let Some(transcript) = &mut self.transcript {
                transcript.saved(self.next, at, server, state, snapshot);
            }
            coverage::checkpoint(self.next);
        }
    }

    /// How many servers have ever been started.
    pub fn servers(&self) -> usize {
        self.servers.len()
    }

    /// The Raft groups of the run's cluster. `None` before the test has made a cluster.
    pub fn groups(&self) -> Option<&Groups> {
        self.groups.as_ref()
    }

    pub fn set_groups(&mut self, groups: Groups) {
        self.groups = Some(groups);
    }

    /// Ends recording.
    pub fn close(&mut self) {
        self.closed = true;
        self.origins.mark(self.next);
        coverage::checkpoint(Number::MAX);
    }

    /// Notes that the test's body is over, and that its servers are shut down from now on.
    pub fn begin_teardown(&mut self) {
        self.teardown = Some(self.next);
    }

    /// Records an event that is not an action of a server.
    pub fn beside(&mut self, at: Duration, what: EventKind) -> Consequences {
        self.push(at, what)
    }

    /// From now on, lets `watcher` judge a cluster of `servers` servers.
    pub(crate) fn judge(&mut self, servers: usize, watcher: Option<Watcher>) {
        self.judged_servers = Some(servers);
        self.keeps_all = crate::order::order().is_reviewed;
        self.watcher = watcher;
    }

    /// The number of servers to be judged.
    pub(crate) fn judged_servers(&self) -> Option<usize> {
        self.judged_servers
    }

    pub fn hook(&mut self, hook: Hook) {
        self.hook = Some(hook);
    }

    /// The number that the next event will have.
    pub fn next(&self) -> Number {
        self.next
    }

    /// A server's present life, or its last one if it is dead. `None` if it was never started.
    fn life(&self, server: usize) -> Option<Life> {
        let incarnation = self.servers.get(server)?.starts.checked_sub(1)?;
        Some(Life { server, incarnation })
    }

    fn is_alive(&self, life: Life) -> bool {
        self.life(life.server) == Some(life) && self.servers[life.server].is_alive
    }

    pub fn start(
        &mut self,
        at: Duration,
        server: usize,
        state_bytes: usize,
        snapshot_bytes: usize,
    ) -> Consequences {
        if self.servers.len() <= server {
            self.servers.resize_with(server + 1, Server::default);
        }
        // A run without a cast tests Raft itself, and has no requests to follow.
        self.transcript.take_if(|_| self.before.cast.is_none());
        let slot = &mut self.servers[server];
        *slot = Server { starts: slot.starts + 1, is_alive: true };
        let life = Life { server, incarnation: slot.starts - 1 };
        self.push(at, EventKind::Start { life, state_bytes, snapshot_bytes })
    }

    pub fn crash(&mut self, at: Duration, server: usize, how: Death) -> Consequences {
        let Some(life) = self.life(server).filter(|&life| self.is_alive(life)) else {
            return Consequences::default();
        };
        self.servers[server].is_alive = false;
        self.activity(at, Endpoint::Server(server).to_string(), None);
        self.push(at, EventKind::Crash { life, how })
    }

    /// Records an action or statement of a living server. `what` builds the event from the server's present life.
    pub fn of_living(
        &mut self,
        at: Duration,
        server: usize,
        what: impl FnOnce(Life) -> EventKind,
    ) -> Consequences {
        match self.life(server).filter(|&life| self.is_alive(life)) {
            Some(life) => self.push(at, what(life)),
            None => Consequences::default(),
        }
    }

    pub fn message(
        &mut self,
        at: Duration,
        event: &labrpc::Event<'_>,
        neutral: fn(&Method, &dyn AnyMessage) -> Content,
    ) -> Consequences {
        let (envelope, step) = (&event.envelope, event.step);
        let (from, to) = (self.party(envelope.from), self.party(envelope.to));
        let client_name = match (from, to) {
            (Party::Client, _) => Some(self.client_name(envelope.from)),
            (_, Party::Client) => Some(self.client_name(envelope.to)),
            _ => None,
        };
        // No rule depends on messages from or to a clerk, so they are not decoded.
        let reader = &mut self.reader;
        let read = |answers_pre_vote| {
            if client_name.is_none() {
                reader.read(envelope, answers_pre_vote, neutral)
            } else {
                reader.opaque()
            }
        };
        let callee = if envelope.kind == Kind::Request { to } else { from };
        let known = self.flights.step(self.next, callee, envelope, step, read);
        let Some(Known { content: (content, extra), call_began, answered }) = known else {
            return Consequences::default();
        };
        let (from, answers) = match answered {
            Some((handler, answered)) => (handler, Some(answered)),
            None => (from, None),
        };
        if step == Step::Sent && !self.closed {
            self.payloads.keep(self.next, envelope);
            if let Some(transcript) = &mut self.transcript {
                transcript.sent(self.next, envelope, &content);
            }
        }
        let sender_lives = matches!(from, Party::Server(life) if self.is_alive(life));
        self.push(
            at,
            EventKind::Message(MessageStep {
                id: envelope.id,
                call: envelope.call,
                call_began,
                method: envelope.method.method,
                from,
                to,
                client_name,
                is_reply: envelope.kind == Kind::Reply,
                sender_lives,
                bytes: envelope.size(),
                content,
                extra,
                answers,
                step,
            }),
        )
    }

    /// The name of a party that is not a server. Equal names share their memory.
    fn client_name(&mut self, name: &str) -> Arc<str> {
        if let Some(known) = self.client_names.iter().find(|known| &***known == name) {
            return known.clone();
        }
        let name: Arc<str> = name.into();
        if self.client_names.len() < CLIENT_NAMES_MAX {
            self.client_names.push(name.clone());
        }
        name
    }

    fn party(&self, name: &str) -> Party {
        Endpoint::of(name).server().and_then(|server| self.life(server)).map_or(Party::Client, Party::Server)
    }

    fn push(&mut self, at: Duration, what: EventKind) -> Consequences {
        // The step in which a run fails goes on after the failure.
        if self.inspection.is_on {
            let event = Event { number: self.next, at, what: what.clone() };
            let entries = entries_in(&event);
            self.inspection.see(event, entries, self.closed);
        }
        if self.closed {
            return Consequences::default();
        }
        let event = self.kept.push(Event { number: self.next, at, what });
        self.origins.mark(self.next);
        self.next += 1;
        self.kept_entries += entries_in(event);
        self.circumstances.see(event, self.groups.as_ref());
        if let Some(transcript) = &mut self.transcript {
            transcript.see(event, entries_in(event));
            self.transcript.take_if(|transcript| transcript.is_full());
        }
        let promise = self.hook.as_ref().and_then(|hook| Some((promise_of(event)?, hook.clone())));
        let judged = self.watcher.as_mut().map_or(Ok(()), |watcher| watcher(event));
        let keeps_all = self.keeps_all || self.origins.marks().is_some();
        while !keeps_all && (self.kept.len() > KEPT_EVENTS || self.kept_entries > KEPT_ENTRIES) {
            let Some(oldest) = self.kept.pop() else { break };
            self.kept_entries -= entries_in(&oldest);
            self.before.see(&oldest, &mut Changes::default());
        }
        let violation = judged.err().map(|mut violation| {
            self.closed = true;
            self.has_violation = true;
            self.disproved = disproved_by(&violation);
            if !violation.evidence.contains(&(self.next - 1)) {
                violation.evidence.push(self.next - 1);
            }
            violation
        });
        coverage::checkpoint(if self.closed { Number::MAX } else { self.next });
        Consequences { violation, promise }
    }
}

/// The server and the entry, if the violation puts in doubt that the server has an entry that it has acknowledged.
fn disproved_by(violation: &Violation) -> Option<(usize, u64)> {
    violation.rule.filter(|rule| [&rules::ACKNOWLEDGED, &rules::CONSISTENCY_CHECK].contains(rule))?;
    Some((*violation.servers.first()?, violation.index?))
}

/// How many log entries the event adds to memory. All steps of a message share its entries.
fn entries_in(event: &Event) -> usize {
    match &event.what {
        EventKind::Message(MessageStep { content, step: Step::Sent, .. }) => match &**content {
            Content::AppendEntries(append) => append.entries.len(),
            _ => 0,
        },
        _ => 0,
    }
}

/// The promise that a server makes if this event is a reply that leaves it.
fn promise_of(event: &Event) -> Option<Promise> {
    let EventKind::Message(message) = &event.what else { return None };
    message.answers.as_ref()?;
    let answer = event.seen().answer.filter(|answer| answer.sender_lives)?;
    let what = match (answer.request, answer.reply) {
        (Content::RequestVote(asked), Content::RequestVoteReply(reply)) if reply.granted => {
            Promised::Vote { term: asked.term, candidate: answer.to.server }
        }
        (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) if reply.success => {
            Promised::Entries { term: asked.term, index: asked.last_index(), entry_term: asked.last_term() }
        }
        (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, plain: true })
            if *term == asked.term =>
        {
            Promised::Snapshot {
                term: asked.term,
                index: asked.last_included_index,
                entry_term: asked.last_included_term,
            }
        }
        _ => return None,
    };
    Some(Promise { life: answer.from, call: message.call, what })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::Answered;
    use crate::events::cluster_state::{Peer, Role};
    use crate::script::{self, Script};

    /// The question `? last` asks for the last event, `? promises` for all promises, and `? calls` for the number of
    /// RPCs that are not over.
    fn recorded(script: &Script, question: &str) -> String {
        let last = &script.events.last().expect("an event").what;
        match (question, last) {
            ("last", EventKind::Message(MessageStep { from, to, sender_lives, answers, .. })) => {
                let begun = answers.as_ref().map(|Answered { begun, .. }| format!("begun at event {begun}"));
                let life = match from {
                    Party::Server(life) => {
                        format!("life {} of {from}, lives: {sender_lives}", life.incarnation)
                    }
                    Party::Client => "a client".to_owned(),
                };
                format!("{last}\nfrom {life}; to {to}\n{}", begun.unwrap_or_default())
            }
            ("promises", _) => {
                let describe =
                    |it: &Promise| format!("server {}, call {}: {}\n", it.life.server, it.call.0, it.what);
                script.promises.iter().map(describe).collect()
            }
            _ => script.recorder.flights.len().to_string(),
        }
    }

    #[test]
    fn messages_are_recorded_with_their_requests_and_promises() {
        script::check("recorder.txt", recorded);
    }

    fn three_watched_servers() -> Script {
        let mut script = Script::of("servers 3");
        script.recorder.judge(
            3,
            crate::oracles::watcher(
                &Groups::single(3),
                Default::default(),
                Default::default(),
                Default::default(),
            ),
        );
        script
    }

    #[test]
    fn a_violation_names_its_evidence_and_is_the_last_event() {
        let mut script = three_watched_servers();
        ["0>2 vote 5 last 0/0 yes", "1>2 vote 5 last 0/0 yes", "wait 1"]
            .iter()
            .for_each(|it| script.line(it));
        let violation = script.violation.take().expect("a violation");
        assert_eq!(violation.text, "server 2 voted twice in term 5: for server 0 and for server 1");
        let shown =
            violation.evidence.iter().map(|&number| script.recorder.get(number).unwrap().what.to_string());
        let votes =
            [0, 1].map(|to| format!("server 2 -> server {to}  vote granted, term 5, to RequestVote term 5"));
        assert!(shown.zip(&votes).filter(|(shown, vote)| shown.starts_with(*vote)).count() == 2);
        assert_eq!(script.recorder.next() - 1, violation.evidence[1], "what comes after is not recorded");
    }

    /// Regression test: the follower was drawn with the entry that the failure was about.
    #[test]
    fn an_entry_that_the_failure_disproves_is_not_in_the_picture() {
        let mut script = three_watched_servers();
        script.line("0>1 vote 1 last 0/0 yes");
        script.line("0>1 append 1 after 0/0 1:a 1:b yes");
        assert_eq!(script.recorder.cluster_state().servers[1].log.last(), 2);
        script.line("0>1 append 1 after 2/1 no");
        let cluster_state = script.recorder.cluster_state();
        assert_eq!((cluster_state.servers[0].log.last(), cluster_state.servers[1].log.last()), (2, 1));
        assert!(
            crate::cluster::table::table(&cluster_state).contains("leaves open whether server 1 has entry 2")
        );
    }

    #[test]
    fn only_crashes_before_the_teardown_are_in_the_picture() {
        let mut script = Script::of("servers 2\ncrash 0");
        script.recorder.begin_teardown();
        script.line("crash 1");
        let roles = script.recorder.cluster_state().servers.into_iter().map(|peer| peer.is.role);
        assert!(roles.eq([Role::Dead, Role::Follower]));
    }

    #[test]
    fn the_oldest_events_are_forgotten() {
        let mut events = Script::of("servers 3").recorder;
        for _ in 0..KEPT_EVENTS {
            events.of_living(Duration::ZERO, 0, |life| EventKind::Thaw { life });
        }
        assert_eq!(events.kept.len(), KEPT_EVENTS);
        assert_eq!(events.kept().next().map(|event| event.number), Some(3));
        assert!(events.get(2).is_none() && events.get(3).is_some_and(|event| event.number == 3));
        let is_alive = |peer: &Peer| peer.is.role == Role::Follower;
        assert!(events.before.servers.len() == 3 && events.before.servers.iter().all(is_alive));
    }
}
