//! [`Call`]: one execution of a suspected function, compared with its other executions.

use labcluster::events::{Content, Event, EventKind, Number, Party};
use labcluster::text::seconds;
use labrpc::Step;
use labsim::coverage::Line;

use super::execution::{Reaction, name_of};
use super::scene::Scene;
use super::sources::Function;
use super::vocabulary::Terms;
use crate::sort;

pub(crate) struct Call {
    /// The machine, the time and the trigger.
    pub(crate) occasion: String,
    /// The first and the last line of the function.
    pub(crate) extent: [u32; 2],
    /// The lines of which we know whether they ran.
    pub(crate) lines: Vec<LineInCall>,
    /// The number of other calls for the same kind of trigger, none of which made an event that shows the failure.
    pub(crate) others: usize,
    /// Where a debugger finds the values. `None` in a copy of the run.
    pub(crate) stop: Option<Stop>,
}

pub(crate) struct LineInCall {
    pub(crate) number: u32,
    pub(crate) has_run: bool,
    /// The number of the other calls in which it ran.
    pub(crate) in_others: usize,
}

/// A thread reaches this line directly before this event.
pub(crate) struct Stop {
    pub(crate) event: Number,
    pub(crate) thread: u32,
    pub(crate) line: u32,
}

/// The reaction in which a function had its greatest part in the failure. It prefers those that ran `line`.
pub(super) fn deciding<'a>(
    scene: &'a Scene<'a>,
    function: &Function,
    line: Line,
) -> Option<&'a Reaction<'a>> {
    let calls = scene.reactions().filter(|(it, _)| it.lines().any(|it| function.has(it)));
    let weighed = calls.map(|(it, part)| {
        let weight = part.suspicion + f64::from(part.decides) + f64::from(part.decides && part.is_accused);
        (it, weight * if it.has_run(line) { 4.0 } else { 1.0 })
    });
    weighed.max_by(|one, other| one.1.total_cmp(&other.1)).map(|(it, _)| it)
}

impl Call {
    /// With `is_last`, the thread went no further than `line`.
    pub(super) fn of(scene: &Scene<'_>, reaction: &Reaction<'_>, line: Line, is_last: bool) -> Call {
        let (function, execution) = (scene.sources.function_of(line), &scene.execution);
        let is_known =
            |reaction: &Reaction<'_>, it: Line| reaction.has_run(it) || execution.has_skipped(reaction, it);
        let lines = Vec::from_iter(function.body().filter(|&it| is_known(reaction, it)));
        let is_comparable = |other: &&Reaction<'_>| {
            !std::ptr::addr_eq(*other, reaction)
                && other.kind() == reaction.kind()
                && other.lines().any(|it| function.has(it))
                && lines.iter().all(|&it| is_known(other, it))
        };
        let others = scene.reactions().filter(|(_, part)| !(part.decides && part.is_accused));
        let others = Vec::from_iter(others.map(|(it, _)| it).filter(is_comparable));
        let in_call = |&line: &Line| LineInCall {
            number: line.number,
            has_run: reaction.has_run(line),
            in_others: others.iter().filter(|it| it.has_run(line)).count(),
        };
        // The variables of a line exist from the next line on.
        let steps =
            reaction.stretches.iter().flat_map(|stretch| stretch.lines.iter().map(move |&it| (stretch, it)));
        let steps = steps.filter(|&(stretch, it)| function.has(it) && stretch.node.is_some());
        let stop = steps
            .min_by_key(|(_, it)| (!is_last && it.number <= line.number, it.number.abs_diff(line.number)));
        Call {
            occasion: occasion(reaction),
            extent: [function.first.number, function.last],
            lines: lines.iter().map(in_call).collect(),
            others: others.len(),
            stop: stop.map(|(it, line)| Stop { event: it.label, thread: it.thread, line: line.number }),
        }
    }
}

fn occasion(reaction: &Reaction<'_>) -> String {
    let at = seconds(reaction.first().at);
    let Some(machine) = reaction.machine else { return format!("in a trial restart at {at}") };
    let trigger = match reaction.message() {
        Some(message) => {
            let name = message.answers.as_ref().map_or(&message.content, |it| &it.request).name();
            let reply = if message.is_reply { "the reply to " } else { "" };
            format!(", on {reply}{} from {}", name.unwrap_or(message.method), name_of(message.from, message))
        }
        None if reaction.trigger.is_some() => ", at its start".to_owned(),
        None => String::new(),
    };
    format!("{} at {at}{trigger}", if machine.is_empty() { "the test" } else { machine })
}

/// Describes what the function of `line` did in a reaction, as the end of a sentence. `topic` has the words of the failure.
pub(super) fn did(scene: &Scene<'_>, reaction: &Reaction<'_>, line: Line, topic: &Terms) -> String {
    let (sources, function) = (scene.sources, scene.sources.function_of(line));
    let mut ran = Vec::from_iter(function.body().filter(|&it| reaction.has_run(it)));
    sort::by_key(&mut ran, |it| it.number.abs_diff(line.number));
    let wrote = ran.iter().find_map(|&it| {
        let elsewhere = if it == line { String::new() } else { format!(" in line {}", it.number) };
        Some(format!("wrote `{}`{elsewhere}", sources.line(it).written_field()?))
    });
    let wrote = scene.execution.has_skipped(reaction, line).then(|| "skipped this line".to_owned()).or(wrote);
    let is_left_out = |callee: &&Function| {
        let mut compiled = callee.body().filter(|it| scene.execution.compiled.contains(it)).peekable();
        let name = Terms::of(&callee.name);
        name.len() > 1
            && name.is_within(topic)
            && function.body().any(|it| sources.line(it).is_call_of(&callee.name))
            && compiled.peek().is_some()
            && compiled.all(|it| scene.execution.has_skipped(reaction, it))
    };
    let is_handler = reaction.message().is_some_and(|it| !it.is_reply && function.name.contains(it.method));
    let mut events = (reaction.first().label..=reaction.last().label).filter_map(|it| scene.events.get(it));
    let is_reply = |it: &&Event| matches!(&it.what, EventKind::Message(message) if message.is_reply);
    let reply = events.clone().filter(is_reply).find_map(|it| outcome(it, reaction.machine?));
    let wrote = wrote.unwrap_or_else(|| "ran".to_owned());
    match (reply, events.find_map(|it| outcome(it, reaction.machine?)), reaction.machine) {
        (Some(reply), _, _) if is_handler => match sources.functions.iter().find(is_left_out) {
            Some(callee) => format!("{reply} without running `{}`", callee.name),
            None => reply,
        },
        (_, Some(outcome), Some(machine)) => format!("{wrote}, and {machine} {outcome}"),
        _ => wrote,
    }
}

/// A machine's action in an event, if it has one.
fn outcome(event: &Event, machine: &str) -> Option<String> {
    let (actor, did) = match &event.what {
        EventKind::Message(message) if message.step == Step::Sent => {
            let did = match &*message.content {
                Content::RequestVoteReply(it) => {
                    format!("{} the vote", if it.granted { "granted" } else { "refused" })
                }
                Content::AppendEntriesReply(it) => {
                    format!("answered with {}", if it.success { "success" } else { "a refusal" })
                }
                _ if message.is_reply => format!("answered {}", name_of(message.to, message)),
                content => format!("sent {}", content.name().unwrap_or(message.method)),
            };
            (name_of(message.from, message), did)
        }
        EventKind::Apply { life, index, .. } => {
            (Party::Server(*life).to_string(), format!("applied index {index}"))
        }
        EventKind::ApplySnapshot { life, .. } => {
            (Party::Server(*life).to_string(), "applied a snapshot".to_owned())
        }
        _ => return None,
    };
    (actor == machine).then_some(did)
}
