//! Evidence: the part of a run's events that oracles look at, saved for a second review in another process.
//!
//! A run judges itself, because the harness and the code under test share a process. So a run that passes may leave its
//! stream of events, as far as oracles look at it. The process that started the run never executes code under test. It
//! shows the stream to oracles of its own ([`review`]), which nothing in the run can silence.
//!
//! The run's own process wrote the stream down. The review therefore catches a verdict that contradicts the record, but
//! not a record that was forged as a whole. The record is treated as hostile input: `labcodec` limits its size, and
//! this file checks the servers and references in it. The record is never stored, and lives only as long as its run.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use labcodec::Limits;
use labnode::membership::Refused;
use labrpc::{CallId, MessageId, Step};
use serde::{Deserialize, Serialize};
use suite_protocol::ToleratedViolation;

use super::{DisabledRules, Oracles, PerGroup, Tolerance, Warnings, is_scored_by_rule, rules};
use crate::events::{
    Answered, Command, Content, Death, Event, EventKind, Extra, Groups, Life, MessageStep, Number, Party,
    Request, ServerSet,
};
use crate::rule;

/// The largest cluster that oracles watch.
const SERVERS_MAX: usize = 64;
/// The limits allow for long runs: a log entry takes 40 bytes, and a step of a message 70.
const LIMITS: Limits = Limits::new().max_bytes(1 << 30).max_memory(4 << 30);

/// A lab suite's review of what the suite added to the evidence. The error says what is wrong with it.
pub type Review = fn(&[u8]) -> Result<(), String>;

/// `C` is the content of a message: borrowed when the record is written, owned when it is read.
#[derive(Serialize, Deserialize)]
pub(crate) struct Record<C> {
    /// The number of servers in each group.
    sizes: Vec<usize>,
    /// The number of the first event that the run has kept, whether or not oracles look at it.
    first: Number,
    /// Each message content once, shared by all steps of the message.
    contents: Vec<C>,
    events: Vec<(Number, Shown)>,
    /// The rules of the tolerated violations that the run has reported.
    tolerated: Vec<String>,
    #[serde(with = "serde_bytes")]
    of_suite: Vec<u8>,
}

/// An event, reduced to what oracles look at. Numbers refer to places in `contents`.
#[derive(Serialize, Deserialize)]
enum Shown {
    Start(Life),
    Crash(Life),
    Apply(Life, u64, Command),
    ApplySnapshot(Life, u64, u64),
    State(Life, Number, u64, bool),
    Accept(Life, Number, u64, u64, Command),
    Snapshot(Life, u64),
    Members(ServerSet),
    Ask(Life, Request),
    Refuse(Life),
    Message {
        from: Life,
        to: Life,
        sender_lives: bool,
        content: usize,
        /// `None` for most messages, which keeps the record short.
        extra: Option<Extra>,
        answers: Option<(usize, Number)>,
        call_began: Number,
        arrives: bool,
    },
}

/// Encodes the evidence: the events that oracles look at, on a cluster with these groups, and what the suite left.
pub(crate) fn encode<'a>(
    groups: &Groups,
    events: impl IntoIterator<Item = &'a Event>,
    tolerated: &[ToleratedViolation],
    of_suite: &[u8],
) -> Vec<u8> {
    let mut events = events.into_iter().peekable();
    let first = events.peek().map_or(0, |first| first.number);
    let (mut contents, mut places) = (Vec::new(), HashMap::new());
    // A content is identified by its address, which stays valid because the stream keeps every content.
    let mut place = |content: &'a Arc<Content>| {
        *places.entry(Arc::as_ptr(content)).or_insert_with(|| {
            contents.push(&**content);
            contents.len() - 1
        })
    };
    let shown =
        events.filter_map(|event| Some((event.number, Shown::of(&event.what, &mut place)?))).collect();
    let sizes = groups.iter().map(|(_, members)| members.len()).collect();
    let tolerated = tolerated.iter().map(|violation| violation.rule.clone()).collect();
    let record = Record { sizes, first, contents, events: shown, tolerated, of_suite: of_suite.to_vec() };
    // A record above the limits is left empty, and the process that reads it reports an error.
    LIMITS.encode(&record).unwrap_or_default()
}

/// Shows the events to the oracles, and passes what the suite left to `of_suite`.
pub fn review(evidence: &[u8], of_suite: Option<Review>) -> Result<(), String> {
    let (record, events) = read(evidence).ok_or("it cannot be read")?;
    if record.first != 0 {
        return Err("its beginning is missing".to_owned());
    }
    let groups = Groups::of_sizes(&record.sizes);
    let is_reported = move |violation: &rule::Violation| {
        let tolerable = violation.rule.filter(|rule| is_scored_by_rule() && rules::is_tolerable(rule));
        tolerable.is_some_and(|rule| record.tolerated.iter().any(|reported| reported == rule.id))
    };
    let tolerance = Tolerance::new(DisabledRules::default(), is_reported);
    let mut oracles =
        PerGroup::new(&groups, |members| Oracles::new(members, tolerance.clone(), Warnings::default()));
    events
        .iter()
        .try_for_each(|event| oracles.show(event, Oracles::see))
        .map_err(|violation| rule::in_words(&violation))?;
    of_suite.map_or(Ok(()), |review| review(&record.of_suite))
}

/// Reads the record and its events. Returns `None` if the record is incomplete or invalid.
pub(crate) fn read(evidence: &[u8]) -> Option<(Record<Content>, Vec<Event>)> {
    let mut record: Record<Content> = LIMITS.decode(evidence).ok()?;
    let servers = record.sizes.iter().try_fold(0_usize, |sum, size| sum.checked_add(*size))?;
    if servers.max(record.sizes.len()) > SERVERS_MAX {
        return None;
    }
    let contents: Vec<Arc<Content>> = record.contents.drain(..).map(Arc::new).collect();
    let event = |(number, shown): (Number, Shown)| {
        Some(Event { number, at: Duration::ZERO, what: shown.what(servers, &contents)? })
    };
    let events = std::mem::take(&mut record.events).into_iter().map(event).collect::<Option<_>>()?;
    Some((record, events))
}

impl Shown {
    /// Returns `None` for an event that no oracle looks at.
    fn of<'a>(what: &'a EventKind, place: &mut impl FnMut(&'a Arc<Content>) -> usize) -> Option<Shown> {
        Some(match what {
            EventKind::Start { life, .. } => Shown::Start(*life),
            EventKind::Crash { life, .. } => Shown::Crash(*life),
            EventKind::Apply { life, index, command } => Shown::Apply(*life, *index, *command),
            EventKind::ApplySnapshot { life, index, term } => Shown::ApplySnapshot(*life, *index, *term),
            EventKind::State { life, asked, term, is_leader } => {
                Shown::State(*life, *asked, *term, *is_leader)
            }
            EventKind::Accept { life, asked, index, term, command } => {
                Shown::Accept(*life, *asked, *index, *term, *command)
            }
            EventKind::Snapshot { life, index } => Shown::Snapshot(*life, *index),
            EventKind::Members { initial } => Shown::Members(*initial),
            EventKind::Ask { life, request } => Shown::Ask(*life, *request),
            EventKind::Refuse { life, .. } => Shown::Refuse(*life),
            EventKind::Message(MessageStep {
                from,
                to,
                sender_lives,
                content,
                extra,
                answers,
                step,
                call_began,
                ..
            }) => {
                let (Party::Server(from), Party::Server(to)) = (*from, *to) else { return None };
                let arrives = *step == Step::Delivered && answers.is_none();
                if !arrives && *step != Step::Sent {
                    return None;
                }
                let answers = answers.as_ref().map(|it| (place(&it.request), it.begun));
                Shown::Message {
                    from,
                    to,
                    sender_lives: *sender_lives,
                    content: place(content),
                    extra: Some(*extra).filter(|extra| *extra != Extra::default()),
                    answers,
                    call_began: *call_began,
                    arrives,
                }
            }
            _ => return None,
        })
    }

    /// Returns `None` if the event names a server or a content that does not exist.
    fn what(self, servers: usize, contents: &[Arc<Content>]) -> Option<EventKind> {
        let is_there = |life: Life| (life.server < servers).then_some(life);
        Some(match self {
            Shown::Start(life) => {
                EventKind::Start { life: is_there(life)?, state_bytes: 0, snapshot_bytes: 0 }
            }
            Shown::Crash(life) => EventKind::Crash { life: is_there(life)?, how: Death::Kill },
            Shown::Apply(life, index, command) => EventKind::Apply { life: is_there(life)?, index, command },
            Shown::ApplySnapshot(life, index, term) => {
                EventKind::ApplySnapshot { life: is_there(life)?, index, term }
            }
            Shown::State(life, asked, term, is_leader) => {
                EventKind::State { life: is_there(life)?, asked, term, is_leader }
            }
            Shown::Accept(life, asked, index, term, command) => {
                EventKind::Accept { life: is_there(life)?, asked, index, term, command }
            }
            Shown::Snapshot(life, index) => EventKind::Snapshot { life: is_there(life)?, index },
            Shown::Members(initial) => EventKind::Members { initial },
            Shown::Ask(life, request) => EventKind::Ask { life: is_there(life)?, request },
            Shown::Refuse(life) => EventKind::Refuse { life: is_there(life)?, why: Refused::Invalid },
            Shown::Message { from, to, sender_lives, content, extra, answers, call_began, arrives } => {
                let answered = |(request, begun): (usize, Number)| {
                    Some(Answered { request: contents.get(request)?.clone(), begun })
                };
                EventKind::Message(MessageStep {
                    // Oracles do not look at the fields from `id` to `bytes`.
                    id: MessageId(0),
                    call: CallId(0),
                    method: "",
                    client_name: None,
                    bytes: 0,
                    call_began,
                    from: Party::Server(is_there(from)?),
                    to: Party::Server(is_there(to)?),
                    is_reply: answers.is_some(),
                    sender_lives,
                    content: contents.get(content)?.clone(),
                    extra: extra.unwrap_or_default(),
                    answers: match answers {
                        Some(answers) => Some(answered(answers)?),
                        None => None,
                    },
                    step: if arrives { Step::Delivered } else { Step::Sent },
                })
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three starts. The histories of the oracles have none whose evidence consists of starts alone.
    fn starts() -> Vec<Event> {
        let start = |server| EventKind::Start {
            life: Life { server, incarnation: 0 },
            state_bytes: 0,
            snapshot_bytes: 0,
        };
        let event = |number| Event { number, at: Duration::ZERO, what: start(number as usize) };
        (0..3).map(event).collect()
    }

    #[test]
    fn the_suite_reviews_its_own_evidence() {
        let of_suite: Review = |left| if left == b"fine" { Ok(()) } else { Err("it is not".to_owned()) };
        assert_eq!(review(&encode(&Groups::single(3), &starts(), &[], b"fine"), Some(of_suite)), Ok(()));
        assert_eq!(
            review(&encode(&Groups::single(3), &starts(), &[], b"bad"), Some(of_suite)),
            Err("it is not".to_owned())
        );
        assert_eq!(review(&encode(&Groups::single(0), [], &[], b""), None), Ok(()), "a test without servers");
    }

    #[test]
    fn an_incomplete_record_is_refused_as_evidence() {
        let whole = encode(&Groups::single(3), &starts(), &[], b"");
        for cut in 0..whole.len() {
            assert!(review(&whole[..cut], None).is_err(), "cut at {cut}");
        }
        assert!(review(&encode(&Groups::single(2), &starts(), &[], b""), None).is_err(), "a server too many");
        assert!(
            review(&encode(&Groups::single(65), &starts(), &[], b""), None).is_err(),
            "more than oracles watch"
        );
        let late = encode(&Groups::single(3), &starts()[1..], &[], b"");
        assert_eq!(review(&late, None), Err("its beginning is missing".to_owned()));
    }
}
