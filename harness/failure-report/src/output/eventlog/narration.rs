//! The parts of the event log that have the report's sentences: the moves of a scenario, and the events of a failure.

use suite_protocol::narration::{Bilingual, NarratedMove, Reading};
use test_cluster::events::Events;
use test_cluster::run::Failure;

use super::json::{Object, array, number};
use crate::facts::failure_scope::About;
use crate::facts::relevant_events;
use crate::facts::rows::{Row, Strand};
use crate::facts::trail::{self, Trail};
use crate::findings::is_of_raft;
use crate::locations::Locations;

fn bilingual<'a>(object: Object<'a>, text: &Bilingual) -> Object<'a> {
    object.text("text", &text.english).text("zh", &text.chinese)
}

pub(super) fn of_move<'a>(object: Object<'a>, made: &NarratedMove) -> Object<'a> {
    let mut object = bilingual(object.plain("number", made.number), &made.sentence);
    object = object.text("statement", &made.statement);
    if made.is_skipped {
        object = object.plain("skipped", true);
    }
    if let Some(server) = made.server {
        object = object.plain("server", server);
    }
    if let Some(message) = made.message {
        object = object.plain("message", message);
    }
    if let Some((sentence, moves)) = &made.group {
        object = object.object("group", |group| bilingual(group.plain("moves", moves), sentence));
    }
    object = object.optional("client", made.client.as_deref());
    if made.is_decisive {
        object = object.plain("decisive", true);
    }
    if !made.effects.is_empty() {
        object =
            object.list("effects", &made.effects, |out, effect| bilingual(Object::new(out), effect).close());
    }
    if let Some(found) = &made.reading {
        object = object.object("reading", |object| reading(object, found));
    }
    if made.cut_links.is_empty() {
        return object;
    }
    object.list("cut", &made.cut_links, |out, ends| array(out, ends, number))
}

fn reading<'a>(object: Object<'a>, reading: &Reading) -> Object<'a> {
    object.plain("impossible", reading.is_impossible).list("answers", &reading.answers, |out, answer| {
        let object = answer.group.iter().fold(Object::new(out), |object, group| object.plain("group", group));
        object.text("key", &answer.key).maybe("result", answer.result.as_deref()).close();
    })
}

pub(super) fn milestones<'a>(object: Object<'a>, all: &[(Bilingual, bool)]) -> Object<'a> {
    object.list("milestones", all, |out, (text, is_done)| {
        bilingual(Object::new(out), text).plain("done", is_done).close();
    })
}

/// The few events that the short report shows: the life of a request, the calls of a service, or Raft's events.
pub(super) fn rows<'a>(
    object: Object<'a>,
    failure: &Failure,
    events: &Events,
    trail: Option<&Trail>,
    locations: &Locations,
) -> Object<'a> {
    let rows = match (locations.life(), trail.filter(|_| !is_of_raft(failure, events))) {
        (Some(life), _) => life.rows(),
        (None, Some(trail)) => trail.rows(trail::FEW).into_iter().cloned().collect(),
        (None, None) => relevant_events::rows_of(failure, &About::of(failure, events), events),
    };
    object.list("rows", rows, |out, Row { moment, text, calls, strand, .. }| {
        let row = Object::new(out).plain("event", moment.number).text("text", &text);
        let part = match strand {
            Strand::Suspected => Some("witness"),
            Strand::Origin | Strand::Election => Some("origin"),
            _ => None,
        };
        let row = row.optional("part", part);
        calls.iter().fold(row, |row, (call, _)| row.plain("call", call.0)).close();
    })
}
