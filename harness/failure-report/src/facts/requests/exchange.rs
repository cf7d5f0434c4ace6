//! [`Exchange`]: one copy of a service's request, with its fate and its reply.

use std::time::Duration;

use labrpc::{CallId, Field, Reason, Step};
use litemap::LiteMap;
use test_cluster::events::{Endpoint, Event, EventKind, Events, MessageStep, Number, Party, Payload};
use test_cluster::run::panic_message;
use test_cluster::text::{count, seconds};
use test_cluster::wording::LATE_COPY;

use crate::facts::history::Moment;
use crate::facts::message_text::{Form, cut, outline, shortened, whole};

/// A request that takes this long to arrive is late. The usual latency is much lower on every network.
pub(crate) const LATE: Duration = Duration::from_millis(100);
/// How many characters of a request or a reply a report shows.
const SHOWN: usize = 160;
/// The room for a reply in a sentence, in characters.
const REPLY_WIDTH: usize = 56;

/// The sending of a message.
#[derive(Clone, Copy)]
pub(crate) struct Sent<'a> {
    pub(crate) message: &'a MessageStep,
    pub(crate) moment: Moment,
    payload: Option<&'a Payload>,
}

#[derive(Clone)]
pub(crate) struct Exchange<'a> {
    pub(crate) request: Sent<'a>,
    pub(crate) server: usize,
    /// The client's operation that made the call.
    pub(crate) operation: Option<Number>,
    pub(crate) arrived: Option<Moment>,
    pub(crate) reply: Option<Sent<'a>>,
    /// Why the request or the reply did not arrive.
    pub(crate) lost: Option<Reason>,
    /// When the caller received the reply.
    pub(crate) heard: Option<Moment>,
    /// Whether the network or the test has made it from another request.
    pub(crate) is_copy: bool,
    was_held: bool,
}

/// All calls except Raft's, in the order in which they were sent.
pub(crate) fn exchanges(events: &Events) -> Vec<Exchange<'_>> {
    exchanges_among(&mut events.kept(), &|sent| events.payload(sent))
}

/// All calls except Raft's among these events. `payload` finds the message that an event has sent.
pub(crate) fn exchanges_among<'a>(
    events: &mut dyn Iterator<Item = &'a Event>,
    payload: &dyn Fn(Number) -> Option<&'a Payload>,
) -> Vec<Exchange<'a>> {
    let mut all: Vec<Exchange<'_>> = Vec::new();
    // The place in `all` of each message, and of each request whose handler runs.
    let (mut places, mut handled) = (LiteMap::<u64, usize>::new(), Vec::<usize>::new());
    let mut operations: Vec<(&str, Number)> = Vec::new();
    for &Event { number, at, ref what } in events {
        match what {
            EventKind::Call { client, .. } => operations.push((client, number)),
            EventKind::Return { id, .. } => operations.retain(|(_, other)| other != id),
            _ => {}
        }
        let EventKind::Message(message) = what else { continue };
        if message.content.name().is_some() {
            continue;
        }
        let moment = Moment { number, at };
        let sent = Sent { message, moment, payload: payload(number) };
        let place = places.get(&message.id.0).copied();
        match (message.step, message.is_reply, place) {
            (Step::Sent, false, _) if message.client_name.as_deref() == Some(LATE_COPY) => {
                let Party::Server(life) = message.to else { continue };
                let original = all.iter().rfind(|other| other.request.bytes() == sent.bytes());
                let copy = Exchange::new(sent, life.server, original.and_then(|original| original.operation));
                places.insert(message.id.0, all.len());
                all.push(Exchange { is_copy: true, ..copy });
            }
            (Step::Sent, false, _) if sent.payload.is_none_or(|it| it.method.service != "raft") => {
                let Party::Server(life) = message.to else { continue };
                let operation =
                    operations.iter().rfind(|(client, _)| Some(*client) == message.client_name.as_deref());
                places.insert(message.id.0, all.len());
                all.push(Exchange::new(sent, life.server, operation.map(|(_, number)| *number)));
            }
            (Step::Duplicated { of }, false, _) => {
                let Some(original) = places.get(&of.0).map(|&place| &all[place]) else { continue };
                let copy = Exchange::new(original.request, original.server, original.operation);
                places.insert(message.id.0, all.len());
                all.push(Exchange { is_copy: true, ..copy });
            }
            (Step::Sent, true, _) => {
                let Some(rank) = handled.iter().position(|&it| all[it].call() == message.call) else {
                    continue;
                };
                places.insert(message.id.0, handled[rank]);
                all[handled.remove(rank)].reply = Some(sent);
            }
            (Step::Delivered, false, Some(place)) => {
                all[place].arrived = Some(moment);
                handled.push(place);
            }
            (Step::Delivered, true, Some(place)) if all[place].caller() != LATE_COPY => {
                all[place].heard = Some(moment);
            }
            (Step::Held, false, Some(place)) => all[place].was_held = true,
            (Step::Dropped(reason), _, Some(place)) => all[place].lost = Some(reason),
            _ => {}
        }
    }
    all.retain(|exchange| !exchange.is_copy || exchange.arrived.is_some());
    all
}

impl<'a> Sent<'a> {
    pub(crate) fn bytes(&self) -> Option<&'a [u8]> {
        self.payload?.bytes.as_deref()
    }

    pub(crate) fn whole(&self) -> Option<String> {
        whole(self.payload?)
    }

    /// The values in the message. `None` if it was not kept, or if the student's code for it panics.
    pub(crate) fn fields(&self) -> Option<Vec<Field>> {
        let (payload, mut fields) = (self.payload?, None);
        panic_message(|| fields = payload.message().map(|message| message.fields()));
        fields
    }

    pub(crate) fn text(&self, wanted: Option<&str>) -> String {
        self.text_in(Form::Raw, wanted)
    }

    pub(crate) fn text_in(&self, form: Form, wanted: Option<&str>) -> String {
        match self.whole() {
            Some(whole) => match form {
                Form::Raw => cut(shortened(&whole, wanted), SHOWN),
                Form::Outline { width } => cut(outline(&whole, wanted, width), SHOWN),
            },
            None if self.message.is_reply && self.message.bytes == 0 => "an error".to_owned(),
            None => format!("({})", count(self.message.bytes, "byte")),
        }
    }
}

impl<'a> Exchange<'a> {
    fn new(request: Sent<'a>, server: usize, operation: Option<Number>) -> Exchange<'a> {
        let (arrived, reply, lost, heard) = (None, None, None, None);
        Exchange { request, server, operation, arrived, reply, lost, heard, is_copy: false, was_held: false }
    }

    pub(crate) fn call(&self) -> CallId {
        self.request.message.call
    }

    /// The caller's name on the network.
    pub(crate) fn caller(&self) -> String {
        let MessageStep { client_name, from, .. } = self.request.message;
        client_name.as_deref().map_or_else(|| from.to_string(), str::to_owned)
    }

    pub(crate) fn is_of_clerk(&self) -> bool {
        Endpoint::of(&self.caller()).clerk().is_some()
    }

    /// When the request arrived, or else when it was sent.
    pub(crate) fn moment(&self) -> Moment {
        self.arrived.unwrap_or(self.request.moment)
    }

    /// Whether the request arrived out of its turn.
    pub(crate) fn is_stray(&self) -> bool {
        self.arrived.is_some_and(|it| self.is_copy || self.was_held || it.at >= self.request.moment.at + LATE)
    }

    /// When the caller received the reply, if that took long.
    fn slow_reply(&self) -> Option<Duration> {
        self.heard.map(|heard| heard.at).filter(|at| *at >= self.moment().at + LATE)
    }

    /// When the caller received the reply, if the network has delayed it.
    pub(crate) fn late_reply(&self) -> Option<Duration> {
        let sent = self.reply?.moment.at;
        self.heard.map(|heard| heard.at).filter(|at| *at >= sent + LATE)
    }

    /// Whether the same caller has sent the same request.
    pub(crate) fn asks_as(&self, other: &Exchange<'_>) -> bool {
        let (one, two) = (self.request.message, other.request.message);
        (one.from, &one.client_name, one.method, one.bytes)
            == (two.from, &two.client_name, two.method, two.bytes)
            && self.request.bytes() == other.request.bytes()
    }

    /// Whether both have the same fate and the same reply.
    pub(crate) fn ends_as(&self, other: &Exchange<'_>) -> bool {
        let fate =
            |it: &Exchange<'_>| (it.lost, it.arrived.is_some(), it.is_stray(), it.slow_reply().is_some());
        fate(self) == fate(other)
            && self.reply.as_ref().map(Sent::bytes) == other.reply.as_ref().map(Sent::bytes)
    }

    /// Whether the caller has got the same reply in both, but only this one took long.
    pub(crate) fn is_slow_form_of(&self, other: &Exchange<'_>) -> bool {
        let is_slow = |call: &Exchange<'_>| call.is_stray() || call.slow_reply().is_some();
        (is_slow(self) && !self.is_copy && !is_slow(other))
            && (self.heard.is_some() && other.heard.is_some())
            && self.reply.as_ref().map(Sent::bytes) == other.reply.as_ref().map(Sent::bytes)
    }

    /// `freeze { shard: 3, num: 2 }`. Collections keep the items that contain `wanted`.
    pub(crate) fn request_text(&self, wanted: Option<&str>) -> String {
        self.request_in(Form::Raw, wanted)
    }

    pub(crate) fn request_in(&self, form: Form, wanted: Option<&str>) -> String {
        let (method, request) = (self.request.message.method, self.request.text_in(form, wanted));
        // A type such as `FreezeArgs` only repeats the procedure.
        let (name, fields) = request.split_at(request.find([' ', '(']).unwrap_or(request.len()));
        let repeats = name.trim_end_matches("Args").eq_ignore_ascii_case(&method.replace('_', ""));
        if repeats { format!("{method}{fields}") } else { format!("{method} {request}") }
    }

    /// `freeze { shard: 3, num: 2 } -> WrongGroup`.
    pub(crate) fn text(&self, wanted: Option<&str>) -> String {
        format!("{} -> {}", self.request_text(wanted), self.result_in(Form::Raw, wanted))
    }

    /// A short form of the reply for a sentence, or the fate of a request without a reply.
    pub(crate) fn reply_text(&self) -> String {
        self.result_in(Form::Outline { width: REPLY_WIDTH }, None)
    }

    /// The reply, or why there is none.
    pub(crate) fn result_in(&self, form: Form, wanted: Option<&str>) -> String {
        match (self.reply, self.lost) {
            (Some(reply), _) => reply.text_in(form, wanted),
            (None, _) if self.arrived.is_some() => "no reply".to_owned(),
            (None, Some(Reason::NoServer | Reason::ServerDeleted)) => "the server is down".to_owned(),
            (None, Some(Reason::LinkDisabled | Reason::LinkCut)) => "the link is cut".to_owned(),
            (None, Some(_)) => "the request is lost".to_owned(),
            (None, None) => "still on its way".to_owned(),
        }
    }

    /// The network's faults on the request and the reply.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        if self.is_stray() {
            let kind = if self.is_copy { "a copy" } else { "late" };
            remarks.push(format!("{kind}, sent at {}", seconds(self.request.moment.at)));
        }
        remarks.extend(self.slow_reply().map(|at| format!("reply at {}", seconds(at))));
        if self.reply.is_some() && self.heard.is_none() && !self.is_copy {
            remarks.push("reply not received".to_owned());
        }
        remarks
    }
}
