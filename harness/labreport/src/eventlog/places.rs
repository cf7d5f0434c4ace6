//! The fields of the event log's failure that say where in the code it comes from.

use labcluster::events::Saved;

use super::json::{Object, array, number};
use crate::places::{Call, Places};

pub(super) fn places<'a>(object: Object<'a>, places: &Places) -> Object<'a> {
    if places.all.is_empty() {
        return object;
    }
    let object = object.plain("clear", places.is_clear).list("places", &places.all, |out, place| {
        let object =
            Object::new(out).text("at", &place.at).text("function", &place.function).text("did", &place.did);
        place.call.iter().fold(object, |object, it| object.object("call", |object| call(object, it))).close();
    });
    object.list("saves", &places.saves, saved)
}

fn call<'a>(object: Object<'a>, call: &Call) -> Object<'a> {
    let object = object
        .text("occasion", &call.occasion)
        .list("extent", call.extent, number)
        .plain("others", call.others);
    let object = object.list("lines", &call.lines, |out, line| {
        array(out, [line.number as usize, line.has_run.into(), line.in_others], number);
    });
    call.stop.iter().fold(object, |object, stop| {
        object.object("stop", |it| {
            it.plain("event", stop.event).plain("thread", stop.thread).plain("line", stop.line)
        })
    })
}

fn saved(out: &mut String, Saved { save, state, snapshot_bytes }: &Saved) {
    let object = Object::new(out).plain("t", save.at.as_micros()).plain("server", save.server);
    let object = object.text("at", &save.place.to_string()).list("state", state, number);
    object.plain("state_bytes", save.state_bytes).plain("snapshot_bytes", snapshot_bytes).close();
}
