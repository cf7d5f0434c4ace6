//! [`Execution`]: the lines that ran, grouped by machine and by the message or timer that triggered them.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use labcluster::events::{Endpoint, Event, EventKind, Events, MessageStep, Number, Party};
use labrpc::Step;
use labsim::coverage::{self, Coverage, Line, Stretch};
use litemap::LiteMap;

/// Code takes almost no virtual time. After such a pause, a machine reacts to something else, such as a timer.
const PAUSE: Duration = Duration::from_micros(100);
/// Code that begins this long after a message has arrived is no reaction to it.
const DELAY: Duration = Duration::from_micros(300);

pub(super) struct Execution<'a> {
    /// In the order in which they began.
    pub(super) reactions: Vec<Reaction<'a>>,
    /// The lines that have machine code. Nothing is known about the others.
    pub(super) compiled: &'a BTreeSet<Line>,
    /// For a line that ran often: the label from which it is recorded only in complete reactions.
    frequent_from: LiteMap<Line, Number>,
}

/// The code that a machine runs at one moment, in any number of threads, until it waits or gets the next message.
pub(super) struct Reaction<'a> {
    /// The name of the server or clerk. `None` in a copy of the run, in which the harness tries a restart.
    pub(super) machine: Option<&'a str>,
    /// The arrival of a message, or the start of the server. `None` if a timer or the test is the cause.
    pub(super) trigger: Option<&'a Event>,
    /// Whether the machine was idle when the trigger came, so that no code for an earlier message runs here.
    pub(super) is_alone: bool,
    /// Never empty.
    pub(super) stretches: Vec<&'a Stretch>,
}

impl<'a> Execution<'a> {
    pub(super) fn of(coverage: &'a Coverage, events: &'a Events) -> Execution<'a> {
        let (mut reactions, mut frequent_from) = (Vec::<Reaction<'a>>::new(), LiteMap::new_vec());
        let (mut counts, mut latest, mut triggers) =
            (LiteMap::new_vec(), LiteMap::new_vec(), LiteMap::new_vec());
        let (mut unseen, mut woken) = (events.kept().peekable(), LiteMap::new_vec());
        for stretch in coverage.stretches.iter().filter(|it| it.label != Number::MAX) {
            while let Some(event) = unseen.next_if(|event| event.number < stretch.label) {
                if let Some(machine) = woken_by(event) {
                    let is_alone =
                        woken.insert(machine.clone(), event.at).is_none_or(|at| at + DELAY < event.at);
                    triggers.insert(machine, (event, is_alone));
                }
            }
            for &line in &stretch.lines {
                if *counts.entry(line).and_modify(|count| *count += 1).or_insert(1) == coverage::RARE {
                    frequent_from.insert(line, stretch.label);
                }
            }
            let machine = stretch.node.as_deref();
            let trigger =
                machine.and_then(|it| triggers.remove(it)).filter(|(it, _)| stretch.at <= it.at + DELAY);
            let (trigger, is_alone) = (trigger.map(|(it, _)| it), trigger.is_some_and(|(_, it)| it));
            match latest.get(&machine).map(|&place: &usize| &mut reactions[place]) {
                Some(it) if trigger.is_none() && stretch.at <= it.last().at + PAUSE => {
                    it.stretches.push(stretch)
                }
                _ => {
                    latest.insert(machine, reactions.len());
                    reactions.push(Reaction { machine, trigger, is_alone, stretches: vec![stretch] });
                }
            }
        }
        Execution { reactions, compiled: &coverage.lines, frequent_from }
    }

    /// Whether the record proves that a line did not run in a reaction.
    pub(super) fn has_skipped(&self, reaction: &Reaction<'_>, line: Line) -> bool {
        let is_recorded =
            reaction.stretches.iter().all(|it| it.is_complete) || self.is_rare(line, reaction.last().label);
        is_recorded && self.compiled.contains(&line) && !reaction.has_run(line)
    }

    /// Whether a line is recorded wherever it ran up to this event.
    pub(super) fn is_rare(&self, line: Line, until: Number) -> bool {
        self.frequent_from.get(&line).is_none_or(|from| until < *from)
    }

    /// The reactions of a machine that have code directly before one of these events.
    pub(super) fn during(&self, machine: &str, events: &RangeInclusive<Number>) -> Vec<&Reaction<'a>> {
        let overlaps =
            |it: &&Reaction<'_>| it.first().label <= *events.end() && *events.start() <= it.last().label;
        self.reactions.iter().filter(overlaps).filter(|it| it.machine == Some(machine)).collect()
    }
}

impl<'a> Reaction<'a> {
    pub(super) fn first(&self) -> &'a Stretch {
        self.stretches[0]
    }

    pub(super) fn last(&self) -> &'a Stretch {
        self.stretches[self.stretches.len() - 1]
    }

    /// The lines in their order. A line may occur again in a later stretch.
    pub(super) fn lines(&self) -> impl DoubleEndedIterator<Item = Line> {
        self.stretches.iter().flat_map(|it| it.lines.iter().copied())
    }

    pub(super) fn has_run(&self, line: Line) -> bool {
        self.stretches.iter().any(|it| it.lines.contains(&line))
    }

    pub(super) fn server(&self) -> Option<usize> {
        Endpoint::of(self.machine?).server()
    }

    /// The message to which the machine reacts.
    pub(super) fn message(&self) -> Option<&'a MessageStep> {
        let EventKind::Message(message) = &self.trigger?.what else { return None };
        Some(message)
    }

    /// The kind of trigger: a procedure, and whether this is its reply.
    pub(super) fn kind(&self) -> (&'static str, bool) {
        self.message().map_or(("", self.trigger.is_some()), |it| (it.method, it.is_reply))
    }

    pub(super) fn is_restart(&self) -> bool {
        self.trigger.is_some() && self.message().is_none() && !self.is_birth()
    }

    /// Whether this is the first start of a server, which is the same in every test.
    pub(super) fn is_birth(&self) -> bool {
        self.trigger
            .is_some_and(|it| matches!(it.what, EventKind::Start { life, .. } if life.incarnation == 0))
    }
}

/// The machine whose code runs because of an event.
fn woken_by(event: &Event) -> Option<String> {
    match &event.what {
        EventKind::Start { life, .. } => Some(Party::Server(*life).to_string()),
        EventKind::Message(message) if message.step == Step::Delivered => Some(name_of(message.to, message)),
        _ => None,
    }
}

/// The name of the sender or the receiver of a message.
pub(super) fn name_of(party: Party, message: &MessageStep) -> String {
    match (party, &message.stranger) {
        (Party::Client, Some(name)) => name.to_string(),
        _ => party.to_string(),
    }
}
