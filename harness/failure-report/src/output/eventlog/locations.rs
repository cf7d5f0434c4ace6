//! The parts of the event log that come from the student's code: its variables, the diagnosis, and the locations.

use labrpc::MessageId;
use suite_protocol::interleaving::{Interleaving, Turn};
use test_cluster::events::{EventKind, Saved, Transition};

use super::json::{Object, array, number, quote};
use crate::facts::variable::Variable;
use crate::findings::{Kind, Origin};
use crate::locations::{ExecutedCall, ExecutedCode, Locations};

/// The variables that a step has changed, or all of them.
pub(super) fn variables<'a>(object: Object<'a>, step: &Transition, is_first: bool) -> Object<'a> {
    let (before, it) = (&step.from.values, &step.to.values);
    let or_null = |value: Option<u128>| value.map_or("null".to_owned(), |it| it.to_string());
    let object = object.plain("server", step.life.server);
    let is_new =
        |variable: &Variable| is_first || *variable == Variable::Timer || variable.differs(before, it);
    Variable::ALL.into_iter().filter(is_new).fold(object, |object, variable| {
        match (variable, variable.name()) {
            (Variable::Vote, name) => object.plain(name, or_null(it.voted_for.map(|it| it as u128))),
            (Variable::Votes, name) => object.plain(name, or_null(it.votes.map(|it| it as u128))),
            (Variable::Role, name) => {
                object.maybe(name, it.role.map(|_| variable.of(it).to_lowercase()).as_deref())
            }
            (Variable::Snapshot, name) => object.list(name, [it.snapshot_index, it.snapshot_term], number),
            (Variable::Log, name) => {
                object.list(name, &it.log, |out, (last, term)| array(out, [last, term], number))
            }
            (Variable::Timer, _) => {
                object.plain("time_left", or_null(step.to.time_left.map(|it| it.as_micros())))
            }
            (Variable::Notes, name) => object.text(name, &it.notes),
            (_, name) => object.plain(name, variable.of(it)),
        }
    })
}

pub(super) fn diagnosis<'a>(object: Object<'a>, locations: &Locations, end: u64) -> Object<'a> {
    let object = object.optional("fault", locations.fault.as_deref());
    let object = locations.advice.iter().fold(object, |object, advice| {
        object.object("advice", |object| {
            let object = object.text("kind", advice.kind).text("reason", &advice.reason);
            object.list("lines", &advice.lines, |out, line| quote(out, line)).text("text", &advice.text)
        })
    });
    let Some((headline, it)) = locations.headline().zip(locations.findings.lead.as_ref()) else {
        return object;
    };
    let object = object.text("text", &headline).plain("wrong_step", it.kind == Kind::WrongStep);
    let object = object.text("sentence", it.step.as_ref().map_or(&it.text, |step| &step.sentence));
    let mut object = object.optional("demand", it.step.as_ref().map(|step| step.paper));
    if let Some(rule) = it.step.as_ref().and_then(|step| step.rule) {
        object = super::rule::write(object, rule);
    }
    let object = it.server.iter().fold(object, |object, server| object.plain("server", server));
    let object = if it.has_right_inputs { object } else { object.plain("symptom", true) };
    let object = message_of(&it.origin).iter().fold(object, |object, id| object.plain("message", id.0));
    let object = it.action.iter().fold(object, |object, action| object.plain("at", action.at.as_micros()));
    let event = it.action.map_or(it.event, |action| action.next_event);
    object.plain("event", event.min(end)).list("details", it.details(), |out, line| quote(out, line))
}

/// The message that a finding's code has handled or made.
fn message_of(origin: &Origin) -> Option<MessageId> {
    let (Origin::Handler(event) | Origin::Sender(event) | Origin::Rpc(event)) = origin else { return None };
    if let EventKind::Message(message) = &event.what { Some(message.id) } else { None }
}

pub(super) fn locations<'a>(object: Object<'a>, locations: &Locations) -> Object<'a> {
    if locations.all.is_empty() {
        return object;
    }
    let object =
        object.plain("clear", locations.names_cause()).list("places", &locations.all, |out, location| {
            let object = Object::new(out)
                .text("at", &location.at)
                .text("function", &location.function)
                .text("did", &location.did);
            let object = object.text("basis", location.basis.name());
            let code = location.code.iter().chain(&location.code_after);
            let line = location.code.last().map_or(0, |(number, _)| *number);
            let object = object.plain("line", line).list("code", code, source_line);
            location
                .call
                .iter()
                .fold(object, |object, it| object.object("call", |object| call(object, it)))
                .close();
        });
    let object = object.list("saves", &locations.saves, saved);
    locations.interleaving.iter().fold(object, |object, Interleaving { turns, logged }| {
        object.object("interleaving", |object| {
            object.list("turns", turns, turn).list("logged", logged, |out, text| quote(out, text))
        })
    })
}

fn turn(out: &mut String, Turn { handler, lines }: &Turn) {
    Object::new(out).plain("handler", handler).list("lines", lines, source_line).close();
}

pub(super) fn executed<'a>(object: Object<'a>, code: &ExecutedCode) -> Object<'a> {
    let object = object.plain("move", code.number).plain("server", code.server);
    object.list("functions", &code.functions, |out, listing| {
        let object = Object::new(out).text("file", &listing.file).text("function", &listing.function);
        object.list("lines", &listing.lines, source_line).close();
    })
}

fn source_line(out: &mut String, (line, text): &(u32, String)) {
    /// A line of the log has at most 64 KiB, whatever the student's file looks like.
    const CHARACTERS_MAX: usize = 200;
    *out += &format!("[{line},");
    quote(out, &String::from_iter(text.chars().take(CHARACTERS_MAX)));
    out.push(']');
}

fn call<'a>(object: Object<'a>, call: &ExecutedCall) -> Object<'a> {
    let (thread, line, event) = call.stop;
    // The format of the log has `others`, and three numbers for a line.
    (object.text("occasion", &call.occasion).list("extent", call.extent, number).plain("others", 0))
        .list("lines", &call.lines, |out, line| array(out, [*line, 1, 0], number))
        .object("stop", |it| it.plain("event", event).plain("thread", thread).plain("line", line))
}

fn saved(out: &mut String, Saved { save, state, snapshot_bytes }: &Saved) {
    let object = Object::new(out).plain("t", save.at.as_micros()).plain("server", save.server);
    let object = object.text("at", &save.place.to_string()).list("state", state, number);
    object.plain("state_bytes", save.state_bytes).plain("snapshot_bytes", snapshot_bytes).close();
}
