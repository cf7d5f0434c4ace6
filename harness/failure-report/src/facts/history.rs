//! [`History`]: the events of a run, sorted once for all finders that look for the cause of a failure. It has the RPCs
//! between servers, the candidates, the leaders, and the operations of clients.

use std::fmt;
use std::time::Duration;

use labrpc::{CallId, Reason, Step};
use litemap::LiteMap;
use test_cluster::events::cluster_state::{Changes, ClusterState};
use test_cluster::events::{
    AppendEntries, AppendEntriesReply, Content, Event, EventKind, Events, Groups, Number, Party, RequestVote,
};
use test_cluster::wording::{machine_name, operation_text};

use crate::sort;

pub(crate) struct History<'a> {
    /// The state of the servers before the first event.
    pub(crate) before: &'a ClusterState,
    /// The state of the servers after the last event.
    pub(crate) now: ClusterState,
    /// The Raft groups, if there are several.
    pub(crate) groups: Option<Groups>,
    pub(crate) events: Vec<&'a Event>,
    /// The RPCs between servers, in the order in which they were made.
    pub(crate) calls: Vec<Rpc<'a>>,
    /// The candidacies, in the order in which they began.
    pub(crate) elections: Vec<Election>,
    /// The leaders and their terms, in the order of their first messages as leaders.
    pub(crate) reigns: Vec<Reign>,
    /// The operations of clients, in the order in which they were called.
    pub(crate) operations: Vec<Operation<'a>>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub(crate) number: Number,
    pub(crate) at: Duration,
}

impl Moment {
    pub(crate) fn of(event: &Event) -> Moment {
        Moment { number: event.number, at: event.at }
    }
}

/// An RPC from one server to another.
pub(crate) struct Rpc<'a> {
    pub(crate) from: usize,
    pub(crate) to: usize,
    pub(crate) method: &'static str,
    pub(crate) request: &'a Content,
    pub(crate) sent: Moment,
    /// When the request first reached its handler.
    pub(crate) arrived: Option<Moment>,
    /// The last reply, and when it was sent.
    pub(crate) reply: Option<(&'a Content, Moment)>,
    /// When the caller received the reply.
    pub(crate) heard: Option<Moment>,
    /// Why the request did not arrive, or why the reply did not.
    pub(crate) lost: Option<Reason>,
}

/// A server's candidacy in one term.
pub(crate) struct Election {
    pub(crate) server: usize,
    pub(crate) term: u64,
    pub(crate) begun: Moment,
    /// Each server that was asked for its vote, with the time of the first request.
    pub(crate) asked: Vec<(usize, Duration)>,
}

/// A server's leadership in one term.
pub(crate) struct Reign {
    pub(crate) server: usize,
    pub(crate) term: u64,
    /// When the server sent its last message as leader of this term.
    pub(crate) last: Moment,
}

/// A client's operation.
pub(crate) struct Operation<'a> {
    pub(crate) client: &'a str,
    pub(crate) op: &'a str,
    pub(crate) key: &'a str,
    pub(crate) value: Option<&'a str>,
    /// The version that a put expects.
    pub(crate) version: Option<u64>,
    pub(crate) asked: Moment,
    pub(crate) returned: Option<Moment>,
    /// The value that was read.
    pub(crate) result: Option<&'a str>,
    pub(crate) requests: Vec<Request>,
}

/// A client's request to a server.
pub(crate) struct Request {
    pub(crate) server: usize,
    pub(crate) sent: Moment,
    /// The arrivals of the request and its copies at the server.
    pub(crate) arrived: Vec<Moment>,
    /// When the server sent its answer.
    pub(crate) answered: Option<Moment>,
    /// When the client received the answer.
    pub(crate) heard: Option<Moment>,
}

impl<'a> History<'a> {
    pub(crate) fn of(before: &'a ClusterState, events: impl IntoIterator<Item = &'a Event>) -> History<'a> {
        let (now, events) = (before.clone(), events.into_iter().collect());
        let (calls, elections, reigns) = (Vec::new(), Vec::new(), Vec::new());
        let mut history =
            History { before, now, groups: None, events, calls, elections, reigns, operations: Vec::new() };
        let mut places = LiteMap::new();
        let mut changes = Changes::default();
        for event in history.events.clone() {
            history.now.see(event, &mut changes);
            history.see(event, &mut places);
        }
        history
    }

    /// Adds the versions of the puts, which are not part of their events.
    pub(crate) fn with_versions(mut self, events: &Events) -> History<'a> {
        for operation in &mut self.operations {
            operation.version = events.expected_version(operation.asked.number);
        }
        self
    }

    /// `places` maps a server's call to its place in `calls`, and a client's call to the place of its operation and
    /// that of the request within the operation.
    fn see(&mut self, event: &'a Event, places: &mut LiteMap<CallId, (usize, usize)>) {
        let now = Moment { number: event.number, at: event.at };
        let message = match &event.what {
            EventKind::Message(message) => message,
            EventKind::Call { client, op, key, value, .. } => {
                let value = value.as_deref();
                let (returned, result, requests) = (None, None, Vec::new());
                let operation = Operation {
                    client,
                    op,
                    key,
                    value,
                    version: None,
                    asked: now,
                    returned,
                    result,
                    requests,
                };
                return self.operations.push(operation);
            }
            EventKind::Return { id, value } => {
                if let Some(it) = self.operations.iter_mut().rfind(|it| it.asked.number == *id) {
                    (it.returned, it.result) = (Some(now), value.as_deref());
                }
                return;
            }
            _ => return,
        };
        let place = places.get(&message.call).copied();
        match (message.from, message.to) {
            (Party::Server(from), Party::Server(to)) => match (message.step, message.is_reply) {
                (Step::Sent, false) => {
                    places.insert(message.call, (self.calls.len(), 0));
                    let (from, to, request) = (from.server, to.server, &*message.content);
                    let (method, arrived, reply, heard, lost) = (message.method, None, None, None, None);
                    self.calls.push(Rpc {
                        from,
                        to,
                        method,
                        request,
                        sent: now,
                        arrived,
                        reply,
                        heard,
                        lost,
                    });
                    self.campaigns(from, to, request, now);
                }
                (step, is_reply) => {
                    let Some(call) = place.and_then(|(place, _)| self.calls.get_mut(place)) else { return };
                    match (step, is_reply) {
                        (Step::Delivered, false) => _ = call.arrived.get_or_insert(now),
                        (Step::Sent, true) => call.reply = Some((&*message.content, now)),
                        (Step::Delivered, true) => call.heard = Some(now),
                        (Step::Dropped(reason), _) => call.lost = Some(reason),
                        _ => {}
                    }
                }
            },
            (Party::Client, Party::Server(to)) if message.step == Step::Sent => {
                let client = message.client_name.as_deref();
                let Some(at) = self.operations.iter().rposition(|it| Some(it.client) == client) else {
                    return;
                };
                let requests = &mut self.operations[at].requests;
                places.insert(message.call, (at, requests.len()));
                let (arrived, answered, heard) = (Vec::new(), None, None);
                requests.push(Request { server: to.server, sent: now, arrived, answered, heard });
            }
            (Party::Client, _) | (_, Party::Client) => {
                let operation = place.and_then(|(at, _)| self.operations.get_mut(at));
                let request = operation.and_then(|it| it.requests.get_mut(place?.1));
                match (request, message.step, message.is_reply) {
                    (Some(request), Step::Delivered, false) => request.arrived.push(now),
                    (Some(request), Step::Sent, true) => request.answered = Some(now),
                    (Some(request), Step::Delivered, true) => _ = request.heard.get_or_insert(now),
                    _ => {}
                }
            }
        }
    }

    fn campaigns(&mut self, server: usize, to: usize, request: &Content, now: Moment) {
        match request {
            Content::RequestVote(RequestVote { term, .. }) => {
                let is_it = |it: &&mut Election| (it.server, it.term) == (server, *term);
                let asked = match self.elections.iter_mut().rfind(is_it) {
                    Some(known) => &mut known.asked,
                    None => {
                        self.elections.push(Election { server, term: *term, begun: now, asked: Vec::new() });
                        &mut self.elections.last_mut().expect("it was pushed").asked
                    }
                };
                if !asked.iter().any(|(other, _)| *other == to) {
                    asked.push((to, now.at));
                }
            }
            Content::AppendEntries(_) | Content::InstallSnapshot(_) => {
                let term = request.term().unwrap_or(0);
                match self.reigns.iter_mut().rfind(|it| (it.server, it.term) == (server, term)) {
                    Some(reign) => reign.last = now,
                    None => self.reigns.push(Reign { server, term, last: now }),
                }
            }
            _ => {}
        }
    }

    /// Calls `ask` with the history that finders may read. They compare terms and count majorities over all servers, so
    /// they do not get the content of Raft's messages if the cluster has several groups.
    pub(crate) fn with<T>(events: &Events, ask: impl FnOnce(&History<'_>) -> T) -> T {
        if events.groups().is_none_or(|groups| groups.is_single()) {
            return ask(&History::of(events.before(), events.kept()).with_versions(events));
        }
        let (before, kept) = events.undecoded();
        ask(&History {
            groups: events.groups().cloned(),
            ..History::of(&before, &kept).with_versions(events)
        })
    }

    /// The state of the servers before the first event for which `is_later` holds.
    pub(crate) fn state_until(&self, is_later: impl Fn(&Event) -> bool) -> ClusterState {
        let mut cluster_state = self.before.clone();
        let until = self.events.iter().take_while(|event| !is_later(event));
        until.for_each(|event| cluster_state.see(event, &mut Changes::default()));
        cluster_state
    }

    /// The event with this number, if it is still kept.
    pub(crate) fn event(&self, number: Number) -> Option<&'a Event> {
        Some(self.events[self.events.binary_search_by_key(&number, |event| event.number).ok()?])
    }

    pub(crate) fn is_sharded(&self) -> bool {
        self.groups.is_some()
    }

    /// The events in which a server starts or restarts, the earliest first.
    pub(crate) fn starts(&self, server: usize) -> impl DoubleEndedIterator<Item = &'a Event> {
        let is_it = move |event: &&Event| matches!(event.what, EventKind::Start { life, .. } if life.server == server);
        self.events.iter().copied().filter(is_it)
    }

    /// Whether a server started between these two events.
    pub(crate) fn starts_between(&self, server: usize, after: Number, before: Number) -> bool {
        self.starts(server).any(|start| after < start.number && start.number < before)
    }

    /// The last snapshot that a server was sent, if it reaches beyond everything that the service has applied since the
    /// server started. Returns the snapshot's last index and its arrival time. The entry applied at `except` does not
    /// count.
    pub(crate) fn pending_snapshot(&self, server: usize, except: Option<u64>) -> Option<(u64, Duration)> {
        let (mut applied, mut sent) = (0, None);
        for event in &self.events {
            match &event.what {
                EventKind::Apply { life, index, .. } | EventKind::ApplySnapshot { life, index, .. }
                    if life.server == server && Some(*index) != except =>
                {
                    applied = *index;
                    // An entry beyond the snapshot shows that the service has passed it. A busy service may still apply
                    // older entries after the snapshot arrived.
                    sent = sent.filter(|(upto, _)| upto >= index);
                }
                EventKind::Start { life, .. } if life.server == server => (applied, sent) = (0, None),
                _ => {}
            }
            let beyond = |upto: &u64| *upto > applied && except.is_none_or(|index| *upto < index);
            if let Some(upto) = snapshot_for(server, event).filter(beyond) {
                sent = Some((upto, event.at));
            }
        }
        sent
    }

    /// The event after which a candidate may no longer count the votes of an election: it sends or receives a higher
    /// term, or crashes.
    pub(crate) fn end_of(&self, election: &Election) -> Option<Moment> {
        let is_candidate = |party| matches!(party, Party::Server(life) if life.server == election.server);
        let ends_it = |event: &Event| match &event.what {
            EventKind::Crash { life, .. } => life.server == election.server,
            EventKind::Message(message) if message.content.term() > Some(election.term) => match message.step
            {
                Step::Sent => is_candidate(message.from),
                Step::Delivered => is_candidate(message.to),
                _ => false,
            },
            _ => false,
        };
        let end = self.events.iter().find(|event| event.number > election.begun.number && ends_it(event))?;
        Some(Moment { number: end.number, at: end.at })
    }
}

/// The last index of the snapshot that the event delivers to this server.
pub(crate) fn snapshot_for(server: usize, event: &Event) -> Option<u64> {
    let arrival = event.seen().arrival.filter(|arrival| arrival.to.server == server)?;
    let Content::InstallSnapshot(sent) = arrival.request else { return None };
    Some(sent.last_included_index)
}

/// The last index of the snapshot that the service of this server makes in the event.
fn snapshot_by(server: usize, event: &Event) -> Option<u64> {
    let EventKind::Snapshot { life, index } = event.what else { return None };
    (life.server == server).then_some(index)
}

/// Whether the server makes or receives the snapshot up to `upto` in the event.
pub(crate) fn gets_snapshot(server: usize, upto: u64, event: &Event) -> bool {
    snapshot_by(server, event).or_else(|| snapshot_for(server, event)) == Some(upto)
}

impl<'a> Rpc<'a> {
    /// The request and the reply, if this is an AppendEntries with a reply.
    pub(crate) fn appended(&self) -> Option<(&'a AppendEntries, &'a AppendEntriesReply)> {
        match (self.request, self.reply?.0) {
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) => Some((asked, reply)),
            _ => None,
        }
    }

    /// The request, if this is an AppendEntries that was rejected because it did not fit the log. Some solutions leave
    /// out the term in such a rejection, or send the one that they had before the request.
    pub(crate) fn refused(&self) -> Option<&'a AppendEntries> {
        let (asked, reply) = self.appended()?;
        (!reply.success && reply.term <= asked.term).then_some(asked)
    }

    /// The last index of the snapshot, if this is an InstallSnapshot that got a reply in the leader's term.
    pub(crate) fn installed(&self) -> Option<u64> {
        self.reply?
            .0
            .acknowledges(self.request)
            .filter(|_| matches!(self.request, Content::InstallSnapshot(_)))
    }

    /// The request and whether the vote was granted, if this is a RequestVote with a reply.
    pub(crate) fn asked_vote(&self) -> Option<(&'a RequestVote, bool)> {
        match (self.request, self.reply?.0) {
            (Content::RequestVote(asked), Content::RequestVoteReply(reply)) => Some((asked, reply.granted)),
            _ => None,
        }
    }
}

impl Operation<'_> {
    /// All arrivals of the operation's requests at servers, in order.
    pub(crate) fn arrivals(&self) -> Vec<(&Request, Moment)> {
        let mut all = Vec::new();
        self.requests.iter().for_each(|it| all.extend(it.arrived.iter().map(|&moment| (it, moment))));
        sort::by_key(&mut all, |(_, moment)| moment.number);
        all
    }

    /// `append(k, x)`.
    pub(crate) fn call_text(&self) -> String {
        operation_text(self.op, self.key, self.value, self.version)
    }

    /// The request whose answer was the last that the client received before the operation returned.
    pub(crate) fn answer(&self) -> Option<&Request> {
        let end = self.returned.map_or(Number::MAX, |it| it.number);
        let heard = self.requests.iter().filter(|it| it.heard.is_some_and(|heard| heard.number < end));
        heard.max_by_key(|it| it.heard.map(|heard| heard.number))
    }
}

/// Formats the operation as `clerk B's append(k, x)`.
impl fmt::Display for Operation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}'s {}", machine_name(self.client), self.call_text())
    }
}
