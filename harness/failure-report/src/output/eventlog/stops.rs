//! The places at which `cargo lab debug` can stop a run, as lines of JSON for its scripts in gdb.
//!
//! The first line describes the run. Then follows a line for each event, and one for the end of the run.
//!
//! | field | meaning |
//! |---|---|
//! | `t`, `text` | the time in microseconds, and the event as a report shows it |
//! | `trace` | the trace up to the event, by which the debugger knows that it has the same run |
//! | `server` | the server whose code and variables belong to the event, if there is one |
//! | `own` | whether that server's code acts in the event, and not the network or the test |
//! | `stop` | how to find the code: see `travel.py` of `cargo lab debug` |
//! | `table` | the table of servers, if it has changed |

use labrpc::{CallId, Step};
use labsim::debugger::Mark;
use litemap::LiteMap;
use test_cluster::cluster::table::table;
use test_cluster::events::cluster_state::Changes;
use test_cluster::events::{Event, EventKind, Events, MessageStep, Number, Party};
use test_cluster::run::Failure;

use super::json::{Object, number};
use crate::facts::failure_scope::About;
use crate::facts::history::History;
use crate::facts::relevant_events::{ANSWERS, EVIDENCE};

/// Changes with the meaning of this file, or with that of the facts which `labsim` gives a debugger.
const VERSION: u32 = 1;

/// Writes all lines. Returns `None` if the run has no marks, as in real time.
pub(super) fn render(events: &Events, failure: Option<&Failure>) -> Option<String> {
    let marks = events.origins().marks()?;
    let end = marks.get(events.next() as usize)?;
    let mut out = String::new();
    let violation = failure.map(|failure| &failure.violation);
    Object::new(&mut out)
        .plain("version", VERSION)
        .plain("trace", end.trace)
        .maybe("rule", violation.and_then(|violation| Some(violation.rule?.id)))
        .maybe("place", violation.and_then(|violation| violation.place.as_deref()))
        .maybe("diagnosis", failure.and_then(|it| it.diagnosis))
        .list("starred", failure.map_or_else(Vec::new, |it| starred(it, events)), number)
        .list("servers", failure.map_or_else(Vec::new, |it| About::of(it, events).servers), number)
        .end();
    let (mut cluster_state, mut changes) = (events.before().clone(), Changes::default());
    let (mut shown, mut handlers) = (String::new(), LiteMap::new());
    for (event, mark) in events.kept().zip(marks) {
        let line = Object::new(&mut out).plain("t", event.at.as_micros()).plain("trace", mark.trace);
        let line = stop(line.text("text", &event.what.to_string()), event, mark, &mut handlers);
        cluster_state.see(event, &mut changes);
        let may_differ = changes != Changes::default() || matches!(event.what, EventKind::Links { .. });
        match may_differ.then(|| table(&cluster_state)).filter(|now| *now != shown) {
            Some(now) => {
                line.text("table", &now).end();
                shown = now;
            }
            None => line.end(),
        }
    }
    let at = failure.map(|it| it.at).or(events.kept().next_back().map(|it| it.at)).unwrap_or_default();
    let text = violation
        .map_or("the test ends".to_owned(), |violation| format!("the failure: {}", violation.headline()));
    let line = Object::new(&mut out).plain("t", at.as_micros()).plain("trace", end.trace).text("text", &text);
    let line = failure.and_then(|it| it.server).into_iter().fold(line, |line, it| line.plain("server", it));
    line.text("table", &table(&events.cluster_state())).end();
    Some(out)
}

/// The events that the report stars. An operation that returns is replaced by the server's reply to it. The end of
/// the run counts too, if no event shows the failure or a server's thread has failed later.
fn starred(failure: &Failure, events: &Events) -> Vec<Number> {
    let Failure { violation, server, .. } = failure;
    let mut starred = violation.evidence[violation.evidence.len().saturating_sub(EVIDENCE)..].to_vec();
    let history = History::of(events.before(), events.kept());
    let answers = About::of(failure, events).answers;
    for answer in &answers[answers.len().saturating_sub(ANSWERS)..] {
        let operation = history.operations.iter().find(|it| it.asked.number == answer.asked);
        starred.extend(operation.and_then(|it| Some(it.answer()?.answered?.number)));
    }
    if starred.is_empty() || server.is_some() && !starred.iter().any(|it| it + 1 == events.next()) {
        starred.push(events.next());
    }
    starred.sort_unstable();
    starred.dedup();
    starred
}

/// Adds the event's server and the way to its code. `handlers` has the event at which a thread began to handle a call.
fn stop<'a>(
    line: Object<'a>,
    event: &Event,
    mark: &Mark,
    handlers: &mut LiteMap<(CallId, u32), Number>,
) -> Object<'a> {
    let of = |line: Object<'a>, party: Party, own: bool| match party {
        Party::Server(life) => line.plain("server", life.server).plain("own", own),
        Party::Client => line,
    };
    match event.what {
        EventKind::Message(MessageStep { call, from, to, is_reply, step, .. }) => match (step, is_reply) {
            (Step::Sent, false) => of(line, from, true),
            (Step::Delivered, false) => {
                handlers.insert((call, mark.thread), event.number);
                of(line, to, true).text("stop", "handler")
            }
            (Step::Sent, true) => match handlers.remove(&(call, mark.thread)) {
                Some(begun) => of(line, from, true).text("stop", "return").plain("begun", begun),
                None => of(line, from, true),
            },
            (Step::Delivered, true) => of(line, to, true).text("stop", "caller").plain("call", call.0),
            _ => of(line, from, false),
        },
        EventKind::Start { life, .. } => of(line, Party::Server(life), true).text("stop", "start"),
        EventKind::Crash { life, .. }
        | EventKind::Apply { life, .. }
        | EventKind::ApplySnapshot { life, .. }
        | EventKind::Accept { life, .. }
        | EventKind::Refuse { life, .. }
        | EventKind::Snapshot { life, .. } => of(line, Party::Server(life), true),
        EventKind::State { life, .. }
        | EventKind::Ask { life, .. }
        | EventKind::Freeze { life }
        | EventKind::Thaw { life } => of(line, Party::Server(life), false),
        _ => line,
    }
}
