//! Writes the recorded events as lines, in the format that `harness/failure-report/event-log.md` defines.

use std::fmt::Write;
use std::time::Duration;

use labrpc::{MessageId, Step};
use labsim::ThreadDump;
use litemap::LiteMap;
use suite_protocol::narration::Narration;
use test_cluster::events::cluster_state::{Changes, ClusterState, FollowerProgress, Peer, Standing};
use test_cluster::events::seen_log::Cell;
use test_cluster::events::{
    Activity, Command, Content, Endpoint, Entry, Event, EventKind, Events, MessageStep, Number, Party,
    Request, Save, ServerSet,
};
use test_cluster::rule::Violation;
use test_cluster::run::Failure;
use test_cluster::run::log_buffer::{Line, LogBuffer};
use test_cluster::text::is_shortened;

use super::json::{Object, array, number, quote};
use crate::facts::failure_scope::About;
use crate::facts::message_text::{shortened, whole};
use crate::facts::relevant_events::line_of;
use crate::facts::rows::Row;
use crate::facts::trail::{self, Trail};
use crate::findings::is_of_raft;
use crate::locations::Locations;
use crate::output::thread_list;
use crate::sort;

const SCHEMA: &str = "raft-labs-event-log";
const VERSION: u32 = 1;

/// How many entries of a message are shown.
const ENTRIES_SHOWN: usize = 16;
/// How many entries of a server's log are written in one line.
const CELLS_A_LINE: usize = 256;

/// The facts about the run in the first line.
#[derive(Default)]
pub(crate) struct Header {
    pub(crate) test: String,
    pub(crate) seed: u64,
    pub(crate) build: String,
    pub(crate) simulated: bool,
    pub(crate) servers: usize,
    /// The command that repeats the run.
    pub(crate) replay: String,
    /// The command that debugs it. There is none for a run in real time.
    pub(crate) debug: Option<String>,
    /// The command that takes it over, up to the number of the event. There is none outside of Raft's labs.
    pub(crate) play: Option<String>,
    /// The statements of a scenario before its first move.
    pub(crate) setup: Option<String>,
    /// The address of the lesson on the rule that the run has broken.
    pub(crate) lesson: Option<String>,
    /// The address of the project's manual.
    pub(crate) manual: Option<&'static str>,
    /// When the log was written, in seconds since 1970.
    pub(crate) written: u64,
}

/// Writes the whole log.
pub(crate) fn render(
    header: &Header,
    events: &Events,
    lines: &LogBuffer,
    failure: Option<&Failure>,
    stuck: &[ThreadDump],
    locations: &Locations,
    narration: &Narration,
) -> String {
    let mut writer = Writer {
        out: String::new(),
        cluster_state: events.before().clone(),
        applies: events.before().applies || events.kept().any(|event| is_application(&event.what)),
        shown: Vec::new(),
        said: Vec::new(),
        members: LiteMap::new(),
        evidence: failure.map_or(&[], |failure| &failure.violation.evidence),
        events,
        at: Duration::ZERO,
        n: 0,
    };
    let left_out = events.kept().next().map_or(events.next(), |event| event.number);
    writer.head(header, left_out);
    if let Some(first) = events.kept().next().filter(|first| first.number > 0) {
        (writer.at, writer.n) = (first.at, first.number);
        writer.everything();
    }
    let mut lines_left = lines.kept.iter().peekable();
    let mut saves_left = events.origins().saves().filter(|save| save.before >= left_out).peekable();
    let mut activities_left = events.activities().peekable();
    // Writes the log lines, saves and activities that came before an event and no later than `until`, in the order of
    // their times.
    let mut catch_up = |writer: &mut Writer<'_>, number: Number, until: Duration| loop {
        let is_due = |before, at| before < number || before == number && at <= until;
        let line =
            lines_left.peek().map(|line| (line.before, line.at)).filter(|(before, at)| is_due(*before, *at));
        let save = saves_left.peek().map(|save| (save.before, save.at));
        let is_next = |before, at| is_due(before, at) && line.is_none_or(|line| (before, at) < line);
        let is_first =
            |it: &&Activity| is_next(it.before, it.at) && save.is_none_or(|save| (it.before, it.at) < save);
        if let Some(activity) = activities_left.next_if(is_first) {
            (writer.at, writer.n) = (activity.at.max(writer.at), activity.before.max(left_out));
            writer.activity(activity);
        } else if let Some(save) = saves_left.next_if(|save| is_next(save.before, save.at)) {
            (writer.at, writer.n) = (save.at, save.before);
            writer.save(save);
        } else if let Some(line) = lines_left.next_if(|_| line.is_some()) {
            // A log line may belong before events that were forgotten. It gets the number of the first event that is
            // left.
            (writer.at, writer.n) = (line.at, line.before.max(left_out));
            writer.line(line);
        } else {
            break;
        }
    };
    let steps = if locations.fault.is_none() { &events.inspection().steps[..] } else { &[] };
    let steps = steps.iter().filter(|step| step.to.event >= left_out);
    let (mut steps_left, mut lives) = (steps.peekable(), Vec::new());
    // Does the same as `catch_up`, and writes each step's variables in between, at the time at which the step ended.
    let mut write_steps = |writer: &mut Writer<'_>, number: Number, until: Duration| {
        while let Some(step) = steps_left.next_if(|step| step.to.event <= number && step.to.at <= until) {
            catch_up(writer, step.to.event, step.to.at);
            let latest = events.get(number).map_or(Duration::MAX, |next| next.at);
            (writer.at, writer.n) = (step.to.at.min(latest).max(writer.at), step.to.event);
            let is_first = !lives.contains(&step.life);
            lives.extend(is_first.then_some(step.life));
            super::locations::variables(writer.object("variables"), step, is_first).end();
        }
        catch_up(writer, number, until);
    };
    let mut moves_left = narration.moves.iter().filter(|made| made.event >= left_out).peekable();
    // Writes all that is no event and came before this one. A move may cause no event, so its time decides its
    // position.
    let mut write_before = |writer: &mut Writer<'_>, number: Number| {
        while let Some(made) = moves_left.next_if(|made| made.event <= number) {
            write_steps(writer, made.event, made.at);
            (writer.at, writer.n) = (made.at.max(writer.at), made.event);
            super::narration::of_move(writer.object("move"), made).end();
        }
        write_steps(writer, number, Duration::MAX);
    };
    for event in events.kept() {
        write_before(&mut writer, event.number);
        (writer.at, writer.n) = (event.at, event.number);
        writer.event(event);
    }
    if let Some((server, index)) = events.disproved() {
        writer.disproved(server, index);
    }
    write_before(&mut writer, Number::MAX);
    writer.n = events.next();
    super::entries::write(&mut writer, events, failure);
    for code in &locations.executed {
        super::locations::executed(writer.object("code"), code).end();
    }
    if !narration.milestones.is_empty() {
        super::narration::milestones(writer.object("goal"), &narration.milestones).end();
    }
    if locations.headline().is_some() || locations.fault.is_some() || locations.advice.is_some() {
        let object = writer.object("diagnosis").optional("lesson", header.lesson.as_deref());
        super::locations::diagnosis(object, locations, events.next()).end();
    }
    if let Some(failure) = failure {
        writer.at = failure.at.max(writer.at);
        writer.failure(failure, events, stuck, locations, header.lesson.as_deref());
    }
    let left_out = (left_out, lines.made - lines.kept.len() as u64);
    writer.tail(failure.is_none(), events.next(), lines.made, left_out);
    writer.out
}

pub(super) struct Writer<'a> {
    out: String,
    cluster_state: ClusterState,
    /// Whether the run records applied entries.
    applies: bool,
    /// The state last written for each server.
    shown: Vec<Option<(Standing, [u64; 2])>>,
    /// The term and role that each server last reported about itself.
    said: Vec<Option<(u64, bool)>>,
    /// The configuration last written for each server; `None` if it was unknown.
    members: LiteMap<usize, Option<ServerSet>>,
    evidence: &'a [Number],
    events: &'a Events,
    /// The time of the next line.
    at: Duration,
    n: Number,
}

impl Writer<'_> {
    fn head(&mut self, header: &Header, left_out: u64) {
        let Header { test, seed, build, simulated, servers, replay, debug, play, setup, written, .. } =
            header;
        let head = Object::new(&mut self.out)
            .text("schema", SCHEMA)
            .plain("version", VERSION)
            .text("test", test)
            .plain("seed", seed)
            .text("build", build)
            .text("time", if *simulated { "sim" } else { "real" })
            .plain("servers", servers)
            .text("replay", replay)
            .maybe("debug", debug.as_deref())
            .optional("play", play.as_deref())
            .optional("setup", setup.as_deref())
            .optional("manual", header.manual)
            .plain("written", written)
            .plain("left_out", left_out);
        let Some(cast) = &self.cluster_state.cast else { return head.end() };
        let at_end = self.events.cluster_state();
        head.list("cast", 0..cast.actors.len().max(*servers), |out, server| {
            let actor = at_end.actor(server);
            let object = Object::new(out).text("name", &actor.name).optional("group", actor.group.as_deref());
            object.plain("raft", actor.has_raft).close();
        })
        .end();
    }

    fn tail(&mut self, ok: bool, events: u64, lines: u64, left_out: (u64, u64)) {
        let teardown = self.events.teardown;
        (teardown.iter().fold(self.object("end"), |object, first| object.plain("teardown", first)))
            .plain("ok", ok)
            .plain("events", events)
            .plain("lines", lines)
            .object("left_out", |it| it.plain("events", left_out.0).plain("lines", left_out.1))
            .end();
    }

    /// Begins a line of this kind, with the present time and event number.
    pub(super) fn object(&mut self, kind: &str) -> Object<'_> {
        Object::new(&mut self.out).text("kind", kind).plain("t", self.at.as_micros()).plain("n", self.n)
    }

    /// Writes the state of all servers.
    fn everything(&mut self) {
        self.links();
        for server in 0..self.cluster_state.servers.len() {
            if self.cluster_state.servers[server].life.is_none() {
                continue;
            }
            self.state(server);
            if self.cluster_state.servers[server].log.base().0 > 0 {
                self.compacted(server);
            }
            let first = self.cluster_state.servers[server].log.first();
            self.cells(server, first);
            for follower in 0..self.cluster_state.servers[server].progress.len() {
                self.progress(server, follower);
            }
        }
        self.configurations();
    }

    fn event(&mut self, event: &Event) {
        self.what(event);
        let mut changes = Changes::default();
        self.cluster_state.see(event, &mut changes);
        if let EventKind::Start { life, .. } = event.what {
            if let Some(shown) = self.shown.get_mut(life.server) {
                *shown = None;
            }
        }
        if let EventKind::Links { .. } = event.what {
            self.links();
        }
        for server in changes.compacted {
            self.compacted(server);
        }
        for (server, from) in changes.logs {
            self.cells(server, from);
        }
        for server in changes.servers {
            self.state(server);
        }
        for (leader, follower) in changes.progress {
            self.progress(leader, follower);
        }
        self.configurations();
    }

    /// Writes the event itself, without its effects.
    fn what(&mut self, event: &Event) {
        match &event.what {
            EventKind::Start { life, state_bytes, snapshot_bytes } => self
                .object("start")
                .plain("server", life.server)
                .plain("life", life.incarnation)
                .plain("state_bytes", state_bytes)
                .plain("snapshot_bytes", snapshot_bytes)
                .end(),
            EventKind::Crash { life, how } => self
                .object("crash")
                .plain("server", life.server)
                .plain("life", life.incarnation)
                .text("how", &how.to_string())
                .end(),
            EventKind::Freeze { life } => self.object("freeze").plain("server", life.server).end(),
            EventKind::Thaw { life } => self.object("thaw").plain("server", life.server).end(),
            EventKind::Links { .. } | EventKind::Snapshot { .. } => {}
            EventKind::Message(message) => self.message(message),
            EventKind::Apply { life, index, command } => self
                .object("apply")
                .plain("server", life.server)
                .plain("index", index)
                .text("command", &command.to_string())
                .end(),
            EventKind::ApplySnapshot { life, index, term } => self
                .object("apply-snapshot")
                .plain("server", life.server)
                .plain("index", index)
                .plain("term", term)
                .end(),
            EventKind::State { life, term, is_leader, .. } => {
                if self.said.len() <= life.server {
                    self.said.resize(life.server + 1, None);
                }
                let before = self.said[life.server].replace((*term, *is_leader));
                if before != Some((*term, *is_leader)) || self.evidence.contains(&event.number) {
                    self.object("says")
                        .plain("server", life.server)
                        .plain("term", term)
                        .plain("is_leader", is_leader)
                        .end();
                }
            }
            EventKind::Accept { life, index, term, command, .. } => {
                self.accept(life.server, *index, *term, command)
            }
            EventKind::Members { initial } => {
                self.object("initial").list("members", initial.iter(), number).end()
            }
            EventKind::Ask { life, request } => self.ask(life.server, *request),
            EventKind::Refuse { life, why } => {
                self.object("refuse").plain("server", life.server).text("why", &format!("{why:?}")).end();
            }
            EventKind::Phase { title } => self.object("phase").text("title", title).end(),
            EventKind::Call { id, client, op, key, value } => {
                let partitioning = self.cluster_state.cast.as_ref().and_then(|cast| cast.partitioning);
                let shard = partitioning.filter(|_| !is_shortened(key)).map(|parts| (parts.of_key)(key));
                let object =
                    self.object("op").plain("id", id).text("client", client).text("op", op).text("key", key);
                let object = object.optional("value", value.as_deref());
                shard.iter().fold(object, |object, shard| object.plain("shard", shard)).end();
            }
            EventKind::Return { id, value } => {
                self.object("op-end").plain("id", id).maybe("value", value.as_deref()).end();
            }
        }
    }

    fn accept(&mut self, server: usize, index: u64, term: u64, command: &Command) {
        let object = self.object("accept").plain("server", server).plain("index", index).plain("term", term);
        let object = object.text("command", &command.to_string());
        match command.members() {
            Some(members) => object.list("members", members.iter(), number).end(),
            None => object.end(),
        }
    }

    fn ask(&mut self, server: usize, request: Request) {
        let (request, target) = match request {
            Request::Add(target) => ("add", target),
            Request::Remove(target) => ("remove", target),
            Request::Transfer(target) => ("transfer", target),
        };
        self.object("ask").plain("server", server).text("request", request).plain("target", target).end();
    }

    /// Writes each server's latest configuration, if it has changed. It looks at all servers, because a message of one
    /// server can reveal what another one's log contains.
    fn configurations(&mut self) {
        if !self.cluster_state.members_can_change() {
            return;
        }
        for server in 0..self.cluster_state.servers.len() {
            let now = self.cluster_state.members_of(server);
            if self.cluster_state.servers[server].life.is_none()
                || self.members.insert(server, now) == Some(now)
            {
                continue;
            }
            let object = self.object("members").plain("server", server);
            match now {
                Some(members) => object.list("members", members.iter(), number).end(),
                None => object.plain("members", "null").end(),
            }
        }
    }

    fn message(&mut self, message: &MessageStep) {
        let MessageId(id) = message.id;
        match message.step {
            Step::Sent => self.sent(message),
            Step::Duplicated { of: MessageId(of) } => {
                self.object("duplicate").plain("id", id).plain("of", of).end();
            }
            Step::Delayed(by) => {
                self.object("delay").plain("id", id).plain("by", by.as_micros()).end();
            }
            Step::Held => self.object("hold").plain("id", id).end(),
            Step::Released => self.object("release").plain("id", id).end(),
            Step::Delivered => self.object("deliver").plain("id", id).end(),
            Step::Dropped(why) => {
                self.object("drop").plain("id", id).text("why", &format!("{why:?}")).end();
            }
        }
    }

    fn sent(&mut self, message: &MessageStep) {
        let MessageStep { id, call, method, from, to, bytes, content, client_name, is_reply, .. } = message;
        let client_name = client_name.as_deref().unwrap_or("client");
        let location = self.events.origins().of_call(*call).filter(|_| !is_reply);
        let text = self.events.payload(self.n).and_then(whole).map(|text| shortened(&text, None));
        let object = self.object("send").plain("id", id.0).plain("call", call.0);
        let object = party(party(object, "from", from, client_name), "to", to, client_name);
        let object = match content.name() {
            Some(name) => object.text("type", name),
            None if *is_reply => object.text("type", &format!("{method}Reply")),
            None => object.text("type", method),
        };
        let object = object.plain("bytes", bytes);
        let object =
            location.iter().fold(object, |object, location| object.text("place", &line_of(location)));
        fields(object, content).optional("text", text.as_deref()).end();
    }

    fn activity(&mut self, Activity { lane, name, .. }: &Activity) {
        let object = match Endpoint::of(lane).server() {
            Some(server) => self.object("activity").plain("server", server),
            None => self.object("activity").text("lane", lane),
        };
        object.maybe("name", name.as_deref()).end();
    }

    fn save(&mut self, save: &Save) {
        self.object("save")
            .plain("server", save.server)
            .plain("state_bytes", save.state_bytes)
            .text("place", &line_of(save.place))
            .end();
    }

    /// Corrects the log of a server that lacks the entry at `index`.
    fn disproved(&mut self, server: usize, index: u64) {
        self.cluster_state.disprove(server, index);
        self.cells(server, index);
        self.state(server);
        self.configurations();
        self.object("lacks").plain("server", server).plain("index", index).end();
    }

    fn links(&mut self) {
        let groups = std::mem::take(&mut self.cluster_state.groups);
        self.object("links").list("groups", &groups, |out, group| array(out, group, number)).end();
        self.cluster_state.groups = groups;
    }

    /// Writes the changes in a server's state.
    fn state(&mut self, server: usize) {
        let Peer { is, log, .. } = &self.cluster_state.servers[server];
        let now = (*is, [log.first(), log.last()]);
        if self.shown.len() <= server {
            self.shown.resize(server + 1, None);
        }
        let before = self.shown[server].replace(now);
        if before == Some(now) {
            return;
        }
        let (is, [first, last]) = now;
        let news = |name, value: String, old: Option<String>| {
            (old.as_ref() != Some(&value)).then_some((name, value))
        };
        let or_null = |server: Option<usize>| server.map_or("null".to_string(), |server| server.to_string());
        let applies = self.applies;
        let values = |(is, [first, last]): (Standing, [u64; 2])| {
            [
                ("role", format!("\"{}\"", is.role.name())),
                ("term", is.term.to_string()),
                ("voted_for", or_null(is.voted_for)),
                ("leader", or_null(is.leader)),
                ("commit", is.commit.to_string()),
                ("applied", if applies { is.applied.to_string() } else { "null".to_string() }),
                ("first", first.to_string()),
                ("last", last.to_string()),
            ]
        };
        let before = before.map(values);
        let fields = values((is, [first, last]));
        let changed = fields.into_iter().enumerate().filter_map(|(i, (name, value))| {
            news(name, value, before.as_ref().map(|before| before[i].1.clone()))
        });
        let object = self.object("state").plain("server", server);
        changed.fold(object, |object, (name, value)| object.plain(name, value)).end();
    }

    fn compacted(&mut self, server: usize) {
        let (index, term) = self.cluster_state.servers[server].log.base();
        self.object("compact").plain("server", server).plain("index", index).plain("term", term).end();
    }

    /// Writes a server's log from `from` on.
    fn cells(&mut self, server: usize, from: u64) {
        let from = from.max(self.cluster_state.servers[server].log.first());
        let cells: Vec<(u64, Cell)> =
            self.cluster_state.servers[server].log.from(from).map(|(index, cell)| (index, *cell)).collect();
        let mut rest = &cells[..];
        let mut next = from;
        loop {
            let (shown, more) = rest.split_at(rest.len().min(CELLS_A_LINE));
            self.object("log")
                .plain("server", server)
                .plain("from", next)
                .list("entries", shown, |out, (index, Cell { term, command })| {
                    entry(out, *index, *term, command.as_ref());
                })
                .end();
            next += shown.len() as u64;
            rest = more;
            if rest.is_empty() {
                return;
            }
        }
    }

    fn progress(&mut self, leader: usize, follower: usize) {
        let FollowerProgress { next, matched } = self.cluster_state.servers[leader].progress[follower];
        if next > 0 {
            self.object("progress")
                .plain("server", leader)
                .plain("follower", follower)
                .plain("next", next)
                .plain("match", matched)
                .end();
        }
    }

    fn line(&mut self, line: &Line) {
        let Line { server, who, level, target, text, .. } = line;
        let object = self.object("line");
        let object = match server {
            Some(server) => object.plain("server", server),
            None => object,
        };
        object
            .text("thread", who)
            .text("level", &level.as_str().to_ascii_lowercase())
            .text("target", target)
            .text("text", text)
            .end();
    }

    fn failure(
        &mut self,
        failure: &Failure,
        events: &Events,
        stuck: &[ThreadDump],
        locations: &Locations,
        lesson: Option<&str>,
    ) {
        let Failure { violation: Violation { text, rule, evidence, core, .. }, thread, .. } = failure;
        let about = About::of(failure, events);
        let object = self.object("failure").text("text", text).optional("lesson", lesson);
        let object = match rule {
            Some(rule) => super::rule::write(object, rule),
            None => object,
        };
        let object = object.optional("place", failure.violation.shown_place());
        let object = thread.iter().fold(object, |object, thread| object.text("thread", thread));
        let object = if stuck.is_empty() {
            object
        } else {
            object.list("stuck", thread_list::folded(stuck), |out, (text, _)| quote(out, &text))
        };
        let object = object.list("servers", &about.servers, number);
        let object = actor(failure).iter().fold(object, |object, server| object.plain("server", server));
        let object = match about.index {
            Some(index) => object.plain("index", index),
            None => object,
        };
        let object = match about.term {
            Some(term) => object.plain("term", term),
            None => object,
        };
        let object = object.list("answers", &events.answers, |out, (server, state)| {
            let object = Object::new(out).plain("server", server);
            object.plain("term", state.term).plain("is_leader", state.is_leader).close();
        });
        let mut trail = Trail::of(failure, events);
        trail.iter_mut().for_each(|trail| trail.suspect(locations.arrival()));
        trail.iter_mut().filter(|_| locations.interleaving.is_some()).for_each(Trail::keep_witness);
        let object = super::narration::rows(object, failure, events, trail.as_ref(), locations);
        let object = match trail {
            Some(trail) => object.object("focus", |object| focus(object, &trail, failure, events, locations)),
            None => object,
        };
        let marks = locations.life().into_iter().flat_map(|life| &life.marks);
        let evidence = sort::distinct(marks.filter(|mark| events.get(**mark).is_some()).chain(evidence));
        let object = super::locations::locations(object, locations).list("evidence", evidence, number);
        let object = locations.life().iter().fold(object, |object, life| {
            object.list("labels", &life.labels, |out, (event, text)| {
                Object::new(out).plain("event", event).text("text", text).close();
            })
        });
        if core.is_empty() { object.end() } else { object.list("core", core, number).end() }
    }
}

/// The server whose action a failure is about. A check that has evidence names it first.
fn actor(failure: &Failure) -> Option<usize> {
    let Violation { servers, evidence, .. } = &failure.violation;
    match servers[..] {
        [] => failure.server,
        [first, ..] => (servers.len() == 1 || !evidence.is_empty()).then_some(first),
    }
}

/// Writes the place at which a page opens, and the calls that the short report shows.
fn focus<'a>(
    object: Object<'a>,
    trail: &Trail,
    failure: &Failure,
    events: &Events,
    locations: &Locations,
) -> Object<'a> {
    let is_of_raft = is_of_raft(failure, events);
    let (calls, event): (Vec<_>, _) = match locations.findings.lead.as_ref().zip(locations.life()) {
        Some((lead, life)) if events.get(lead.event - 1).is_some() => {
            (life.calls.iter().map(|call| (*call, 1, 0)).collect(), Some(lead.event - 1))
        }
        _ if is_of_raft => (Vec::new(), failure.violation.evidence.last().copied()),
        _ => {
            let calls = |row: &Row| row.calls.map(|(call, times)| (call, times, row.moment.number));
            (trail.rows(trail::FEW).into_iter().filter_map(calls).collect(), trail.focus())
        }
    };
    let calls = || calls.iter().copied();
    object
        .plain("event", event.unwrap_or(events.next()))
        .optional("subject", trail.subject.as_deref().filter(|_| !is_of_raft))
        .list("calls", calls(), |out, (call, ..)| number(out, call.0))
        .list("repeats", calls().filter(|(_, times, _)| *times > 1), |out, (call, times, event)| {
            let object = Object::new(out).plain("call", call.0).plain("times", times).plain("event", event);
            object.plain("servers", trail.receivers[&event]).close();
        })
        .plain("raft", is_of_raft)
}

fn is_application(what: &EventKind) -> bool {
    matches!(what, EventKind::Apply { .. } | EventKind::ApplySnapshot { .. })
}

/// Writes the sender or receiver of a message.
fn party<'a>(object: Object<'a>, name: &str, party: &Party, client_name: &str) -> Object<'a> {
    match party {
        Party::Server(life) => object.plain(name, life.server),
        Party::Client => object.text(name, client_name),
    }
}

fn entry(out: &mut String, index: u64, term: u64, command: Option<&Command>) {
    let _ = write!(out, "[{index},{term},");
    match command {
        Some(command) => quote(out, &command.to_string()),
        None => out.push_str("null"),
    }
    if let Some(members) = command.and_then(Command::members) {
        out.push(',');
        array(out, members.iter(), number);
    }
    out.push(']');
}

/// Writes the fields of a message under their names in the paper.
fn fields<'a>(object: Object<'a>, content: &Content) -> Object<'a> {
    match content {
        Content::RequestVote(m) => object
            .plain("term", m.term)
            .plain("last_log_index", m.last_log_index)
            .plain("last_log_term", m.last_log_term),
        Content::RequestVoteReply(m) => object.plain("term", m.term).plain("vote_granted", m.granted),
        Content::AppendEntries(m) => {
            let hidden = m.entries.len().saturating_sub(ENTRIES_SHOWN);
            let shown = m.indexed().skip(hidden);
            object
                .plain("term", m.term)
                .plain("prev_log_index", m.prev_log_index)
                .plain("prev_log_term", m.prev_log_term)
                .plain("leader_commit", m.leader_commit)
                .plain("count", m.entries.len())
                .list("entries", shown, |out, (index, Entry { term, command })| {
                    entry(out, index, *term, Some(command));
                })
        }
        Content::AppendEntriesReply(m) => object.plain("term", m.term).plain("success", m.success),
        Content::InstallSnapshot(m) => object
            .plain("term", m.term)
            .plain("last_included_index", m.last_included_index)
            .plain("last_included_term", m.last_included_term)
            .plain("data_bytes", m.data_bytes),
        Content::InstallSnapshotReply { term, plain: true } => object.plain("term", term),
        Content::InstallSnapshotReply { term, plain: false } => {
            object.plain("term", term).plain("more_fields", true)
        }
        Content::Other => object,
    }
}

#[cfg(test)]
mod tests {
    use crate::script;

    use super::*;

    /// A question names the kinds of lines that it wants to see.
    #[test]
    fn the_log_follows_the_members() {
        script::check("eventlog.txt", |script, kinds| {
            let header = Header {
                lesson: None,
                manual: None,
                play: None,
                setup: None,
                test: String::new(),
                seed: 1,
                build: String::new(),
                simulated: true,
                servers: script.recorder.servers(),
                replay: String::new(),
                debug: None,
                written: 0,
            };
            let log = render(
                &header,
                &script.recorder,
                &LogBuffer::default(),
                None,
                &[],
                &Locations::default(),
                &Narration::default(),
            );
            let is_wanted = |line: &&str| {
                kinds.split(' ').any(|kind| line.starts_with(&format!("{{\"kind\":\"{kind}\",")))
            };
            log.split_inclusive('\n').filter(is_wanted).collect()
        });
    }
}
