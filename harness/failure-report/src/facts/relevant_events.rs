//! Selects the events that led to a failure. They are not simply the last ones, but those that concern the servers, the
//! index and the term of the failure.
//!
//! The inferred state of the servers only chooses the rows. A row says what a server sent, received or returned, and
//! marks anything beyond that as inferred.

use std::cmp::Reverse;
use std::time::Duration;

use labrpc::{Reason, Step};
use litemap::LiteMap;
use test_cluster::events::cluster_state::{Changes, ClusterState, Role, Standing};
use test_cluster::events::seen_log::Cell;
use test_cluster::events::{
    Answered, Content, Event, EventKind, Events, Life, MessageStep, Number, Party, Place, Request,
};
use test_cluster::run::Failure;
use test_cluster::text::{count, seconds, servers};
use test_cluster::wording::{machine_name, operation_text};

use super::failure_scope::About;
use super::history::{History, Moment};
use super::message_text;
use super::rows::{Row, Strand, select};
use crate::sort;

/// A server and a term in which it is leader or candidate.
type Reign = (usize, u64);

/// How many events are shown.
const MAX_SHOWN: usize = 11;
/// How many events are shown if the failure is about answers to clients. It is lower because the report also lists the
/// operations.
const MAX_SHOWN_OF_CLIENTS: usize = 9;
/// How many of the shown events may be evidence.
pub(crate) const EVIDENCE: usize = 8;
/// How many answers to clients are shown. If more answers contradict each other, the last ones are shown.
pub(crate) const ANSWERS: usize = 4;
/// The period in which messages are counted if a run failed because too little happened.
const RECENT: Duration = Duration::from_secs(2);
/// How many pairs of servers are listed with their messages.
const PAIRS: usize = 8;

/// An event that may be worth showing.
#[derive(Debug)]
struct Beat {
    number: Number,
    at: Duration,
    text: String,
    /// The servers concerned. An empty list stands for all servers.
    servers: Vec<usize>,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// The event shows the failure.
    Proof,
    /// The connections between servers changed.
    Links,
    Crash,
    Start,
    /// The server gets or makes a snapshot.
    Snapshot,
    /// The server's machine stalls, or runs again.
    Stall,
    /// The server asks for votes in this term.
    Asks(u64),
    /// The server acts as leader of this term.
    Leads(u64),
    Other,
}

/// The events that led to the failure, oldest first.
pub(crate) fn rows_of(failure: &Failure, about: &About, events: &Events) -> Vec<Row> {
    let Beats { mut beats, mut reigns, rivals } = beats(about, events);
    let evidence = &failure.violation.evidence[failure.violation.evidence.len().saturating_sub(EVIDENCE)..];
    // Include the servers that the failure names, in case they led the term that it names.
    reigns.extend(about.servers.iter().filter_map(|&server| Some((server, about.term?))));
    if evidence.is_empty() {
        beats.extend(failure.server.and_then(|server| last_heard(server, events)));
    }
    let concerns = |beat: &Beat| {
        let everybody = beat.servers.is_empty() || about.servers.is_empty();
        let is_about = |server: &usize| match beat.kind {
            Kind::Asks(_) | Kind::Leads(_) if rivals.contains(server) => true,
            // Any server may have caused a wrong answer to a client.
            Kind::Crash | Kind::Start | Kind::Stall if !about.answers.is_empty() => true,
            _ => about.servers.contains(server),
        };
        everybody || beat.servers.iter().any(is_about)
    };
    beats.retain(|beat| concerns(beat) && !evidence.contains(&beat.number));
    beats.retain(|beat| events.teardown.is_none_or(|first| beat.number < first));
    // Answers are judged when the run is over. Events after the last contradictory answer did not lead to the failure.
    if let Some(last) = about.answers.last() {
        beats.retain(|beat| beat.number <= last.returned);
    }
    let marked = Vec::from_iter(evidence.iter().filter_map(|&number| events.get(number)));
    for &number in evidence {
        let (at, text) = match events.get(number) {
            // The departure and the arrival of one request share a row.
            Some(event) if marked.iter().any(|sent| is_arrival_of(event, sent)) => continue,
            Some(event) => {
                let arrival = marked.iter().find(|arrival| is_arrival_of(arrival, event));
                let delivered = arrival.map(|arrival| format!(", delivered at {}", seconds(arrival.at)));
                (event.at, message_text::of_event(event, events) + &delivered.unwrap_or_default())
            }
            None => {
                let at = events.kept().next().map_or(Duration::ZERO, |first| first.at);
                (at, format!("(before this time: event {number}, whose details are no longer kept)"))
            }
        };
        beats.push(Beat { number, at, text, servers: Vec::new(), kind: Kind::Proof });
    }
    let has_failed =
        |server: &usize| failure.violation.servers.contains(server) || failure.server == Some(*server);
    for snapshot in last_snapshots(has_failed, events.next(), events) {
        beats.retain(|beat| beat.number != snapshot.number || beat.kind == Kind::Proof);
        beats.extend((!evidence.contains(&snapshot.number)).then_some(snapshot));
    }
    sort::by_key(&mut beats, |beat| beat.number);
    let beats = shorter(beats);
    // The last crash and restart are always shown, because the server may have read wrong data from its disk.
    let [crash, restart] = [Kind::Crash, Kind::Start].map(|kind| {
        let is_its = |beat: &&Beat| beat.kind == kind && beat.servers.iter().any(has_failed);
        beats.iter().rfind(is_its).map(|beat| beat.number)
    });
    let row = |Beat { number, at, text, servers, kind }| {
        let strand = match kind {
            Kind::Proof => Strand::Suspected,
            Kind::Snapshot => Strand::Origin,
            Kind::Crash | Kind::Start if [crash, restart].contains(&Some(number)) => Strand::Origin,
            Kind::Leads(term) if servers.iter().any(|&it| reigns.contains(&(it, term))) => Strand::Election,
            _ => Strand::Fault,
        };
        Row::new(Moment { number, at }, strand, text)
    };
    let rows = Vec::from_iter(beats.into_iter().map(row));
    // Evidence, origins and elections are always shown. The newest of the other events fill the rest.
    let mut turns = Vec::from_iter(rows.iter().map(|row| row.strand).filter(|it| *it != Strand::Fault));
    let most = turns.len().max(if about.answers.is_empty() { MAX_SHOWN } else { MAX_SHOWN_OF_CLIENTS });
    turns.resize(most, Strand::Fault);
    select(&rows, &turns, most).into_iter().cloned().collect()
}

/// The last snapshot that one of these servers has made, and the first arrivals of the last two that they have got.
/// The second may have arrived while the server still handled the first. Events after `until` do not count.
fn last_snapshots(is_meant: impl Fn(&usize) -> bool, until: Number, events: &Events) -> Vec<Beat> {
    let (mut made, mut got) = (None, Vec::new());
    for event in events.kept().take_while(|event| event.number <= until) {
        match (&event.what, event.seen().arrival) {
            (EventKind::Snapshot { life, .. }, _) if is_meant(&life.server) => {
                made = Some((event, life.server))
            }
            (_, Some(arrival)) if is_meant(&arrival.to.server) => {
                let Content::InstallSnapshot(install) = arrival.request else { continue };
                let snapshot = (arrival.to, install.last_included_index);
                if got.iter().all(|(known, _)| *known != snapshot) {
                    got.push((snapshot, event));
                }
            }
            _ => {}
        }
    }
    let got = got.into_iter().rev().take(2).map(|((life, _), event)| (event, life.server));
    let beat = |(event, server): (&Event, usize)| {
        let text = message_text::of_event(event, events);
        Beat { number: event.number, at: event.at, text, servers: vec![server], kind: Kind::Snapshot }
    };
    made.into_iter().chain(got).map(beat).collect()
}

/// The last crash, restart and snapshots of a server up to an event, oldest first.
pub(crate) fn origins(server: usize, until: Number, events: &Events) -> Vec<Row> {
    let mut shown = last_snapshots(|one| *one == server, until, events);
    let mut others = beats(&About::default(), events).beats;
    others.retain(|beat| beat.number <= until && beat.servers == [server]);
    for kind in [Kind::Crash, Kind::Start] {
        shown.extend(others.iter().rposition(|beat| beat.kind == kind).map(|last| others.remove(last)));
    }
    sort::by_key(&mut shown, |beat| beat.number);
    let row = |Beat { number, at, text, .. }| Row::new(Moment { number, at }, Strand::Origin, text);
    shown.into_iter().map(row).collect()
}

/// Whether `arrival` delivers the request that leaves in `sent`.
fn is_arrival_of(arrival: &Event, sent: &Event) -> bool {
    let call = |event: &Event, step| match &event.what {
        EventKind::Message(message) if message.step == step && !message.is_reply => Some(message.call),
        _ => None,
    };
    call(sent, Step::Sent).is_some_and(|sent| call(arrival, Step::Delivered) == Some(sent))
}

/// The faults, new leaders and snapshots that have affected these servers, or any server if none is given.
pub(crate) fn faults(servers: &[usize], events: &Events) -> Vec<Row> {
    let mut beats = beats(&About::default(), events).beats;
    let mut starts = Vec::new();
    for event in events.kept() {
        if matches!(event.what, EventKind::Start { .. }) {
            starts.push(event.at);
        }
        if let Some(arrival) =
            event.seen().arrival.filter(|it| matches!(it.request, Content::InstallSnapshot(_)))
        {
            let (text, servers) = (event.what.to_string(), vec![arrival.to.server]);
            beats.push(Beat { number: event.number, at: event.at, text, servers, kind: Kind::Other });
        }
    }
    beats.retain(|beat| match beat.kind {
        Kind::Asks(_) | Kind::Leads(1) => false,
        // A server is connected when it starts.
        Kind::Links => !starts.iter().any(|start| start.abs_diff(beat.at).as_millis() == 0),
        _ => servers.is_empty() || beat.servers.iter().any(|server| servers.contains(server)),
    });
    let named = |Beat { number, at, text, servers, .. }| {
        let text = match servers[..] {
            [one] => text.replacen(&format!("server {one}"), &events.before().actor(one).name, 1),
            _ => text,
        };
        Row::new(Moment { number, at }, Strand::Fault, text)
    };
    shorter(beats).into_iter().map(named).collect()
}

/// File and line, as editors take them.
pub(crate) fn line_of(place: Place) -> String {
    format!("{}:{}", place.file(), place.line())
}

/// Shortens the list. If several connections change at the same time, only the result is shown. Crashes at the same
/// time become one line, and so do restarts. A winner's request for votes is left out.
fn shorter(beats: Vec<Beat>) -> Vec<Beat> {
    let won: Vec<Reign> = beats
        .iter()
        .filter_map(|beat| match beat.kind {
            Kind::Leads(term) => Some((*beat.servers.first()?, term)),
            _ => None,
        })
        .collect();
    let mut last_links = LiteMap::new_vec();
    for beat in beats.iter().filter(|beat| beat.kind == Kind::Links) {
        last_links.insert(beat.at, beat.number);
    }
    let mut out: Vec<Beat> = Vec::new();
    for beat in beats {
        let is_told_later = match beat.kind {
            Kind::Links => last_links.get(&beat.at) != Some(&beat.number),
            Kind::Asks(term) => beat.servers.first().is_some_and(|&server| won.contains(&(server, term))),
            _ => false,
        };
        if is_told_later {
            continue;
        }
        let what = match beat.kind {
            Kind::Crash => "crash",
            Kind::Start => "start again",
            _ => "",
        };
        match out.last_mut() {
            Some(last) if !what.is_empty() && (last.kind, last.at) == (beat.kind, beat.at) => {
                last.servers.extend(beat.servers);
                last.text = format!("{} {what}", servers(&last.servers));
            }
            _ => out.push(beat),
        }
    }
    out
}

/// The last message that reached a server. It may have caused the failure of the server's thread.
fn last_heard(server: usize, events: &Events) -> Option<Beat> {
    let event = events.kept().rev().find(|event| match &event.what {
        EventKind::Message(message) => {
            matches!((message.to, message.step), (Party::Server(to), Step::Delivered) if to.server == server)
        }
        _ => false,
    })?;
    let (number, at, text) = (event.number, event.at, message_text::of_event(event, events));
    Some(Beat { number, at, text, servers: vec![server], kind: Kind::Other })
}

/// The kept events that may be worth showing.
struct Beats {
    beats: Vec<Beat>,
    /// Leaders that answered a client or lead at the end. Their elections are always shown.
    reigns: Vec<Reign>,
    /// The servers that seem to be leaders at the end, if a group has several.
    rivals: Vec<usize>,
}

fn beats(about: &About, events: &Events) -> Beats {
    let mut cluster_state = events.before().clone();
    let mut changes = Changes::default();
    let mut beats = Vec::new();
    let mut reigns = Vec::new();
    let history = History::of(events.before(), events.kept());
    let answers = &about.answers[about.answers.len().saturating_sub(ANSWERS)..];
    let mut begun = cluster_state.servers.iter().any(|peer| peer.is.term > 0);
    let mut crashed = false;
    for event in events.kept() {
        let before = Before::of(&cluster_state, about.index);
        cluster_state.see(event, &mut changes);
        let mut add = |kind: Kind, text: String, servers: Vec<usize>| {
            beats.push(Beat { number: event.number, at: event.at, text, servers, kind });
        };
        match &event.what {
            EventKind::Message(message) => {
                begun = true;
                let decisive =
                    about.index.and_then(|index| decisive(message, index, &before.cells, &cluster_state));
                if let Some(server) = decisive {
                    add(Kind::Other, message_text::of_event(event, events), vec![server]);
                }
            }
            EventKind::Start { life, .. } if life.incarnation > 0 => {
                add(Kind::Start, event.what.to_string(), vec![life.server])
            }
            EventKind::Crash { life, .. } => add(Kind::Crash, event.what.to_string(), vec![life.server]),
            EventKind::Freeze { life } | EventKind::Thaw { life } => {
                add(Kind::Stall, event.what.to_string(), vec![life.server]);
            }
            // A crash always disconnects the server, so that change is not shown.
            EventKind::Links { .. } if begun && !crashed => {
                add(Kind::Links, event.what.to_string(), Vec::new())
            }
            EventKind::Accept { life, command, .. } if command.members().is_some() => {
                add(Kind::Other, event.what.to_string(), vec![life.server]);
            }
            EventKind::Ask { life, request: Request::Transfer(target) } => {
                add(Kind::Other, event.what.to_string(), vec![life.server, *target]);
            }
            EventKind::Apply { life, index, .. }
            | EventKind::ApplySnapshot { life, index, .. }
            | EventKind::Accept { life, index, .. }
                if about.index == Some(*index) =>
            {
                add(Kind::Other, event.what.to_string(), vec![life.server]);
            }
            EventKind::Return { .. } => {
                let answer = answers.iter().find(|answer| answer.returned == event.number);
                if let Some((asked, server)) = answer.and_then(|it| Some((events.get(it.asked)?, it.server)))
                {
                    let is = cluster_state.servers[server].is;
                    if is.role == Role::Leader {
                        reigns.push((server, is.term));
                    }
                    let version = events.expected_version(asked.number);
                    add(Kind::Proof, answered(server, is, asked, version), vec![server]);
                }
            }
            _ => {}
        }
        crashed = matches!(event.what, EventKind::Crash { .. });
        for &server in &changes.servers {
            before.add_changes(server, &cluster_state, about.index, (event, &history), &mut add);
        }
    }
    let leading = cluster_state.servers.iter().enumerate().filter(|(_, peer)| peer.is.role == Role::Leader);
    let leading: Vec<Reign> = leading.map(|(server, peer)| (server, peer.is.term)).collect();
    let group = |server| events.groups().map(|groups| groups.id_of(server));
    let has_rival =
        |one: &usize| leading.iter().any(|(other, _)| other != one && group(*other) == group(*one));
    let rivals = leading.iter().map(|(server, _)| *server).filter(has_rival).collect();
    reigns.extend(leading);
    Beats { beats, reigns, rivals }
}

/// The server concerned, if the message decides about the entry at `index`. `had` has each server's entry at that index
/// before the message.
fn decisive(
    message: &MessageStep,
    index: u64,
    had: &[Option<Cell>],
    cluster_state: &ClusterState,
) -> Option<usize> {
    let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return None };
    match (message.step, &*message.content, &message.answers) {
        // A follower's handling of a snapshot shows at the snapshot's last index, where the follower applies it.
        (Step::Delivered, Content::InstallSnapshot(install), _) => {
            (install.last_included_index == index).then_some(to.server)
        }
        // The follower has replaced the entry by a snapshot.
        (Step::Sent, Content::InstallSnapshotReply { .. }, Some(_)) => {
            let had = had.get(from.server).copied().flatten();
            (had.is_some() && cell(cluster_state, from.server, Some(index)).is_none()).then_some(from.server)
        }
        // This is the reply to a message that the leader sent in an earlier term.
        (Step::Delivered, Content::AppendEntriesReply(reply), Some(answered)) if reply.success => {
            let Content::AppendEntries(asked) = &*answered.request else { return None };
            let is = cluster_state.servers.get(to.server)?.is;
            let is_late = is.role == Role::Leader && asked.term < is.term;
            (is_late && index <= asked.last_index()).then_some(to.server)
        }
        _ => None,
    }
}

/// Says that a server in this state answered a client's request. A put may expect a `version`.
fn answered(server: usize, is: Standing, asked: &Event, version: Option<u64>) -> String {
    let who = match is.role {
        // A service without Raft has no terms.
        _ if is.term == 0 => format!("server {server}"),
        Role::Leader => format!("server {server} (inferred: leader of term {})", is.term),
        role => format!("server {server} (inferred: {} in term {})", role.name(), is.term),
    };
    let EventKind::Call { client, op, key, value, .. } = &asked.what else { return who };
    let call = operation_text(op, key, value.as_deref(), version);
    format!("{who} answers {}'s {call} of {}", machine_name(client), seconds(asked.at))
}

/// The state of the servers before an event.
struct Before {
    standing: Vec<(Role, u64)>,
    /// Each server's entry at the index that the failure is about.
    cells: Vec<Option<Cell>>,
}

impl Before {
    fn of(cluster_state: &ClusterState, index: Option<u64>) -> Before {
        let standing = cluster_state.servers.iter().map(|peer| (peer.is.role, peer.is.term)).collect();
        Before {
            standing,
            cells: (0..cluster_state.servers.len())
                .map(|server| cell(cluster_state, server, index))
                .collect(),
        }
    }

    fn add_changes(
        &self,
        server: usize,
        cluster_state: &ClusterState,
        index: Option<u64>,
        (event, history): (&Event, &History<'_>),
        add: &mut impl FnMut(Kind, String, Vec<usize>),
    ) {
        let is = cluster_state.servers[server].is;
        let (role, term) = self.standing.get(server).copied().unwrap_or_default();
        match (role, is.role) {
            _ if (role, term) == (is.role, is.term) => {}
            (_, Role::Leader) => {
                let by = elected_by((server, is.term), event.number, history);
                add(Kind::Leads(is.term), action(server, event) + &by, vec![server]);
            }
            (_, Role::Candidate) => {
                let text = format!("server {server} asks for votes in term {}", is.term);
                add(Kind::Asks(is.term), text, vec![server]);
            }
            (Role::Leader, Role::Follower) => add(Kind::Other, action(server, event), vec![server]),
            _ => {}
        }
        let Some(index) = index else { return };
        let (before, now) =
            (self.cells.get(server).copied().flatten(), cell(cluster_state, server, Some(index)));
        if before == now {
            return;
        }
        // An entry that is accepted by `start` or applied has a row of its own.
        let Some((_, Life { server: other, .. }, _)) = event.seen().sent else { return };
        let answered = event.seen().answer.and_then(|answer| answer.request.name());
        let text = match (now, answered) {
            (Some(Cell { term, command: Some(command) }), None) => {
                format!("server {server} sends {command} of term {term} for index {index} to server {other}")
            }
            (Some(Cell { term, command: Some(command) }), Some(_)) => {
                format!("server {server} acknowledges {command} of term {term} at index {index}")
            }
            // This is shown only for answers: that a candidate has a shorter log is already shown.
            (None, Some(name)) if cluster_state.servers[server].log.last() < index => format!(
                "server {server} answers server {other}'s {name} (inferred: that deletes its entry {index})"
            ),
            _ => return,
        };
        add(Kind::Other, text, vec![server]);
    }
}

/// The event from which a new role of this server is inferred, with the term that it names.
fn action(server: usize, event: &Event) -> String {
    let EventKind::Message(message) = &event.what else { return event.what.to_string() };
    let name = |content: &Content| content.name().unwrap_or(message.method);
    let term = message.content.term().unwrap_or_default();
    match &message.answers {
        None => format!("server {server} sends {} with term {term}", name(&message.content)),
        Some(Answered { request, .. }) if message.step == Step::Sent => {
            let (name, asked_in) = (name(request), request.term().unwrap_or_default());
            format!("server {server} replies with term {term} to {}'s {name} of term {asked_in}", message.to)
        }
        Some(_) => format!("server {server} receives a reply with term {term} from {}", message.from),
    }
}

/// Names the servers whose votes the leader had received before this event, if that is known.
fn elected_by((server, term): Reign, until: Number, history: &History<'_>) -> String {
    if !history.elections.iter().any(|election| (election.server, election.term) == (server, term)) {
        return String::new();
    }
    let voter = |event: &&Event| {
        let EventKind::Message(reply) = &event.what else { return None };
        let (Party::Server(voter), Party::Server(to)) = (reply.from, reply.to) else { return None };
        let is_granted = matches!(&*reply.content, Content::RequestVoteReply(vote) if vote.granted);
        let is_for_it = to.server == server && reply.answers.as_ref()?.request.term() == Some(term);
        (is_granted && is_for_it && reply.step == Step::Delivered).then_some(voter.server)
    };
    let voters =
        sort::distinct(history.events.iter().take_while(|event| event.number <= until).filter_map(voter));
    match voters.len() {
        0 => ", and has received no vote".to_owned(),
        1 => format!(", after the vote of {}", servers(&voters)),
        _ => format!(", after the votes of {}", servers(&voters)),
    }
}

fn cell(cluster_state: &ClusterState, server: usize, index: Option<u64>) -> Option<Cell> {
    let (at, cell) = cluster_state.servers[server].log.from(index?).next()?;
    (Some(at) == index && cell.term > 0).then_some(*cell)
}

/// The messages between servers in the last seconds and the replies to them. They are shown if a run failed because too
/// little happened.
pub(crate) fn traffic(failure: &Failure, events: &Events) -> Vec<String> {
    /// Everything that can happen to a message, in the order in which reports list it.
    const FATES: [&str; 9] = [
        "sent",
        "did not arrive",
        "granted",
        "succeeded",
        "answered",
        "rejected",
        "got an error",
        "got no reply",
        "whose reply was lost",
    ];
    let history = History::of(events.before(), events.kept());
    let since = failure.at.saturating_sub(RECENT);
    let mut pairs: LiteMap<(usize, usize, &'static str), [usize; FATES.len()]> = LiteMap::new();
    for call in history.calls.iter().filter(|call| call.sent.at >= since) {
        let reply = call.reply.map(|(reply, _)| match reply {
            Content::RequestVoteReply(reply) if reply.granted => "granted",
            Content::AppendEntriesReply(reply) if reply.success => "succeeded",
            Content::RequestVoteReply(_) | Content::AppendEntriesReply(_) => "rejected",
            _ => "answered",
        });
        // One copy of a message may be lost while another arrives.
        let lost = call.lost.filter(|_| call.heard.is_none()).map(|reason| match reason {
            Reason::Unanswered | Reason::Panicked => "got an error",
            _ if call.reply.is_some() => "whose reply was lost",
            _ if call.arrived.is_some() => "got no reply",
            _ => "did not arrive",
        });
        let name = call.request.name().unwrap_or(call.method);
        let counts = pairs.entry((call.from, call.to, name)).or_default();
        let fates = [Some("sent"), reply, lost];
        FATES.iter().zip(counts).for_each(|(fate, n)| *n += usize::from(fates.contains(&Some(fate))));
    }
    let mut pairs: Vec<_> = pairs.into_iter().collect();
    // If there are too many pairs, a leader's messages are more informative than requests for votes.
    sort::by_key(&mut pairs, |((.., name), counts)| (*name == "RequestVote", Reverse(counts[0])));
    let more = pairs.len().saturating_sub(PAIRS);
    pairs.truncate(PAIRS);
    sort::by_key(&mut pairs, |(pair, _)| *pair);
    let line = |((from, to, name), counts): &((usize, usize, &str), [usize; FATES.len()])| {
        let counts = FATES.iter().zip(counts).filter(|(_, n)| **n > 0);
        let counts: Vec<String> = counts.map(|(fate, n)| format!("{n} {fate}")).collect();
        format!("  server {from} -> server {to}  {name}: {}", counts.join(", "))
    };
    let mut lines: Vec<String> = pairs.iter().map(line).collect();
    lines.extend((more > 0).then(|| format!("  ({})", count(more, "more kind"))));
    lines
}

#[cfg(test)]
mod tests {
    use crate::script::{self, Script};
    use test_cluster::rule::Violation;

    use super::*;

    /// Regression test: a report about a wrong snapshot from server 1 did not show which snapshot the server had been
    /// sent.
    #[test]
    fn the_snapshot_that_ends_at_the_index_is_shown() {
        let events = Script::of("servers 2\n0>1 snapshot 2 upto 5/2\n0>1 snapshot 2 upto 9/2").recorder;
        let violation = Violation::new("server 1 applied a snapshot up to index 9").index(9);
        let failure = Failure::new(violation, Duration::ZERO);
        let rows = rows_of(&failure, &About::of(&failure, &events), &events);
        let shown = Vec::from_iter(rows.iter().map(Row::to_string).filter(|row| row.contains("up to entry")));
        let snapshot = "InstallSnapshot term 2, up to entry 9 of term 2";
        assert!(
            shown.len() == 1 && shown[0].contains(snapshot) && shown[0].ends_with("delivered"),
            "{shown:?}"
        );
    }

    #[test]
    fn the_origins_of_a_server_are_its_own_and_come_before_the_failure() {
        let before = "servers 3\nrestart 1\nrestart 2\n0>1 snapshot 2 upto 5/2\n0>2 snapshot 2 upto 7/2";
        let until = Script::of(before).recorder.next() - 1;
        let events = Script::of(&format!("{before}\n0>1 snapshot 2 upto 9/2\nrestart 1")).recorder;
        let rows = origins(1, until, &events);
        let expected = ["server 1 crashes", "server 1 starts", "up to entry 5 "];
        assert_eq!(rows.len(), expected.len());
        for (row, expected) in rows.iter().zip(expected) {
            assert!(row.text.contains(expected) && row.moment.number <= until, "{row}");
        }
    }

    /// The question is `? index 2`, and the answer lists the messages that decide about that entry.
    #[test]
    fn messages_that_decide_about_an_entry_are_shown() {
        script::check("decisive.txt", |script, question| {
            let index = script::value(question, "index").expect("an index");
            let (mut cluster_state, mut changes) = (ClusterState::default(), Changes::default());
            let mut shown = String::new();
            for event in &script.events {
                let before = Before::of(&cluster_state, Some(index));
                cluster_state.see(event, &mut changes);
                if let EventKind::Message(message) = &event.what {
                    if decisive(message, index, &before.cells, &cluster_state).is_some() {
                        shown += &format!("{}\n", event.what);
                    }
                }
            }
            shown
        });
    }

    /// The question `? rows server 1 [index 2]` asks for the rows of a failure, and `? traffic` for the messages.
    #[test]
    fn rows_say_what_was_sent_and_not_what_a_server_is() {
        script::check("rows.txt", |script, question| {
            let server = script::value(question, "server").map(|server| server as usize);
            let mut violation = Violation::new("").servers(server);
            violation.index = script::value(question, "index");
            let (failure, events) = (Failure::new(violation, Duration::ZERO), &script.recorder);
            match question {
                "traffic" => traffic(&failure, events).join("\n"),
                _ => {
                    let rows = rows_of(&failure, &About::of(&failure, events), events);
                    rows.iter().map(|row| format!("{row}\n")).collect()
                }
            }
        });
    }

    /// Regression test: in lab 4 every server was called "follower in term 0".
    #[test]
    fn no_term_is_shown_for_a_server_with_unknown_messages() {
        let s = Script::of("servers 3\nclerk1: get k");
        let asked = s.events.iter().last().unwrap();
        let of =
            |term| answered(2, Standing { role: Role::Follower, term, ..Standing::default() }, asked, None);
        assert!(of(0).starts_with("server 2 answers clerk B's get"), "{}", of(0));
        assert!(of(3).starts_with("server 2 (inferred: follower in term 3) answers"), "{}", of(3));
    }
}
