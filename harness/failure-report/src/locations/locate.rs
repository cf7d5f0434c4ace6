//! Turns the [`Origin`] of a finding into lines of the student's code.

use std::ops::Range;
use std::time::Duration;

use labrpc::Step;
use labsim::ThreadDump;
use labsim::coverage::{Coverage, Line, Stretch};
use test_cluster::events::{Endpoint, Event, EventKind, Events, MessageStep, Number, Party, Transition};

use super::inquiry::{Inquiry, Threads, WatchedValue, Watchpoint};
use super::location::is_same_time;
use super::recording::Recording;
use super::sources::{Function, Sources};
use super::stages::call_at;
use crate::facts::basis::Basis;
use crate::facts::variable::{Variable, first_lost};
use crate::findings::{Finding, Link, Origin, WINDOW, WriteFault};

/// For how many events lines are recorded from a request to its reply.
const WINDOW_MAX: Number = 1000;

/// For how many messages of one step the handlers are looked up.
const INPUTS_MAX: usize = 64;

/// A line that has a part in a failure.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) line: Line,
    /// Its action, as the end of a sentence.
    pub(super) did: String,
    pub(super) basis: Basis,
}

impl Found {
    pub(super) fn observed(line: Line, did: impl Into<String>) -> Found {
        Found { line, did: did.into(), basis: Basis::Observed }
    }

    pub(super) fn inferred(line: Line, did: impl Into<String>) -> Found {
        Found { line, did: did.into(), basis: Basis::Inferred }
    }
}

pub(super) fn has_timer(thread: &ThreadDump) -> bool {
    thread.state.contains(", until ")
}

fn message(event: &Event) -> Option<&MessageStep> {
    if let EventKind::Message(message) = &event.what { Some(message) } else { None }
}

/// The action of a location on a message. The code of a service may have had to act on another call than the one that
/// the finding quotes, so its procedure is named. Raft's findings quote their own message, and get `of_raft`.
fn with_method(event: &Event, verb: &str, of_raft: &str) -> String {
    let of_service = message(event).filter(|message| message.content.name().is_none());
    of_service.map_or_else(|| of_raft.to_owned(), |message| format!("{verb} the RPC `{}`", message.method))
}

/// Whether a function only returns a value, and changes nothing.
pub(super) fn only_reads(function: &Function, sources: &Sources) -> bool {
    let lines = (function.first.number..=function.last).map(|number| Line { number, ..function.first });
    let code = String::from_iter(lines.map(|line| &*sources.line(line).code));
    code.contains("->") && !["mut", "lock", "write", "store", "fetch"].iter().any(|word| code.contains(word))
}

/// The departure of the reply to a request that has arrived.
fn reply_to<'a>(arrival: &Event, events: &'a Events) -> Option<&'a Event> {
    let call = message(arrival)?.call;
    let mut later = (arrival.number..arrival.number + WINDOW_MAX).filter_map(|number| events.get(number));
    later.find(|event| message(event).is_some_and(|reply| reply.call == call && reply.step == Step::Sent))
}

/// The time of the origin's own event. A handler that does not reply at once has several, and so has a stage.
pub(super) fn moment(origin: &Origin, events: &Events) -> Option<Duration> {
    match origin {
        Origin::Write(position, ..) => {
            let step = &events.inspection().steps[*position];
            step.events.iter().all(|event| is_same_time(event.at, step.to.at)).then_some(step.to.at)
        }
        Origin::Handler(event) if message(event)?.is_reply => Some(event.at),
        Origin::Handler(event) => is_same_time(reply_to(event, events)?.at, event.at).then_some(event.at),
        Origin::Sender(event) | Origin::Rpc(event) | Origin::Start(event) | Origin::Restart(event) => {
            Some(event.at)
        }
        _ => None,
    }
}

/// The events before which the origin's code runs.
fn window(origin: &Origin, events: &Events) -> Range<Number> {
    let (first, last) = match origin {
        Origin::Unknown | Origin::Thread(_) | Origin::Stack(_) => return 0..0,
        Origin::Write(at, ..) => {
            let step = &events.inspection().steps[*at];
            (step.from.event, step.to.event)
        }
        Origin::Stage(_, window) => (*window.start(), *window.end()),
        Origin::Handler(event) => {
            (event.number + 1, reply_to(event, events).map_or(event.number + WINDOW, |reply| reply.number))
        }
        Origin::Sender(event) | Origin::Rpc(event) => (event.number.saturating_sub(WINDOW), event.number),
        // No line is needed, but the record also finds the sources.
        Origin::Function(_) | Origin::Save(_) => return 0..1,
        Origin::Start(event) | Origin::Restart(event) => (event.number + 1, event.number + 1),
    };
    // The code after the failure has the last label.
    first.min(events.next())..if last >= events.next() { Number::MAX } else { last + 1 }
}

/// The record that is needed to locate a finding.
pub(super) fn request(finding: &Finding, events: &Events) -> Inquiry {
    let watchpoint = if let Origin::Write(at, variable, fault) = finding.origin {
        let Transition { life, from, to, .. } = &events.inspection().steps[at];
        let during = from.at.as_nanos() as u64 + 1..to.at.as_nanos() as u64 + 1;
        let lost = first_lost(&from.values, &to.values, u64::MAX).filter(|_| fault == WriteFault::Deletion);
        let goal = lost.map_or_else(
            || WatchedValue::Value(variable.of(&to.values)),
            |(index, term)| WatchedValue::Lacks(index, term),
        );
        Some(Watchpoint { server: life.server, during, variable, goal })
    } else {
        None
    };
    // Handlers decide these links, so the server's other threads rightly wait.
    let threads = match finding.link() {
        None | Some(Link::Accepted | Link::Counted) => Threads::None,
        Some(_) if events.before().cast.is_some() => Threads::All,
        Some(_) => finding.server.map_or(Threads::None, Threads::Of),
    };
    let lines = finding.overlap.clone().unwrap_or_else(|| window(&finding.origin, events));
    Inquiry { lines, threads, watchpoint, ..Inquiry::default() }
}

/// The code that the origin's machine ran within the window.
pub(super) struct Execution<'a> {
    recording: &'a Recording,
    pub(super) events: &'a Events,
    pub(super) stretches: Vec<&'a Stretch>,
}

impl<'a> Execution<'a> {
    pub(super) fn of(
        finding: &Finding,
        recording: &'a Recording,
        coverage: &'a Coverage,
        events: &'a Events,
    ) -> Execution<'a> {
        let is_its = |it: &&Stretch| {
            it.node.as_ref().is_some_and(|node| Endpoint::of(node).server() == finding.server)
                && recording
                    .request
                    .watchpoint
                    .iter()
                    .all(|watch| watch.during.contains(&(it.at.as_nanos() as u64)))
        };
        let stretches = recording.requested(coverage).filter(is_its).collect();
        Execution { recording, events, stretches }
    }

    pub(super) fn sources(&self) -> &'a Sources {
        &self.recording.sources
    }

    pub(super) fn lines(&self) -> impl DoubleEndedIterator<Item = Line> {
        self.stretches.iter().flat_map(|it| it.lines.iter().copied())
    }

    fn functions(&self) -> impl DoubleEndedIterator<Item = &'a Function> {
        self.lines().map(|it| self.recording.sources.function_of(it))
    }

    /// The best location first.
    pub(super) fn locate(&self, origin: &Origin) -> Vec<Found> {
        let found = match origin {
            Origin::Write(at, variable, fault) => {
                return self.write(&self.events.inspection().steps[*at], *variable, *fault);
            }
            Origin::Handler(event) => {
                let did = &*with_method(event, "handled", "handled the message");
                self.handler(event).map(|function| Found::inferred(function.first, did))
            }
            Origin::Sender(event) => self.sender(event).map(|line| Found::inferred(line, "made the message")),
            Origin::Start(_) => return self.start(),
            Origin::Restart(event) => return self.start().into_iter().chain(self.last_save(event)).collect(),
            Origin::Function(name) => {
                self.recording.sources.contract(name).map(|line| Found::inferred(line, "was called"))
            }
            Origin::Save(location) => self
                .recording
                .sources
                .known_line(&location.to_string())
                .map(|line| Found::observed(line, "saved")),
            Origin::Rpc(event) => self
                .call_site()
                .map(|line| Found::inferred(line, with_method(event, "called", "made the call"))),
            Origin::Stage(stage, _) => return self.code_of(stage),
            Origin::Unknown | Origin::Thread(_) | Origin::Stack(_) => None,
        };
        Vec::from_iter(found)
    }

    /// Whether this thread makes messages of this type, and has a timer or ran in this execution. An event loop does
    /// everything, so it singles out nothing.
    pub(super) fn wakes_for(&self, thread: &ThreadDump, waits_at: Line, message: &str) -> bool {
        let sources = &self.recording.sources;
        let ran = self.stretches.iter().filter(|it| Some(it.thread) == thread.number);
        let mut lines = ran.flat_map(|it| &it.lines).chain(has_timer(thread).then_some(&waits_at));
        !self.publishes() && lines.any(|it| sources.find(sources.function_of(*it), message).is_some())
    }

    /// The function that got a message. The contract fixes the names of its type, its result and its procedure. A
    /// message may pass through several functions, and we take the one that ran most lines for it.
    fn handler(&self, arrival: &Event) -> Option<&'a Function> {
        let (message, sources) = (message(arrival)?, &self.recording.sources);
        let Some(name) = message.content.name() else {
            return self.functions().find(|it| it.name == message.method);
        };
        let parameter = if message.is_reply { name.to_owned() } else { format!("{name}Args") };
        let result = if message.method == "request_vote" { ".vote_granted" } else { ".success" };
        self.busiest(&|function| sources.takes(function, &parameter)).or_else(|| {
            self.busiest(&|function| {
                message.method != "install_snapshot" && sources.find(function, result).is_some()
            })
        })
    }

    /// The line that builds the value which an event sends.
    fn sender(&self, event: &Event) -> Option<Line> {
        let literal = match &event.what {
            EventKind::Apply { .. } => "ApplyMsg::Command".to_owned(),
            EventKind::ApplySnapshot { .. } => "ApplyMsg::Snapshot".to_owned(),
            _ => format!("{}Args {{", message(event)?.content.name()?),
        };
        self.functions().rev().find_map(|it| self.recording.sources.find(it, &literal))
    }

    /// The call that restores a starting server, and the line that decodes its disk. Without those, `new`.
    fn start(&self) -> Vec<Found> {
        let sources = self.sources();
        let decodes = self.functions().find_map(|function| sources.find(function, "decode"));
        let Some(decodes) = decodes else {
            return Vec::from_iter(
                sources.contract("new").map(|new| Found::inferred(new, "started the server")),
            );
        };
        let call = self
            .call_of(sources.function_of(decodes))
            .map(|call| Found::inferred(call, "started the server"));
        call.into_iter().chain([Found::inferred(decodes, "read the disk")]).collect()
    }

    /// A line that calls this function, in another one that ran.
    fn call_of(&self, callee: &Function) -> Option<Line> {
        let mut others = self.functions().filter(|function| *function != callee);
        let calls = |line: &Line| call_at(&self.sources().line(*line).code, &callee.name).is_some();
        others.find_map(|caller| caller.body().find(calls))
    }

    fn last_save(&self, restart: &Event) -> Option<Found> {
        let EventKind::Start { life, .. } = restart.what else { return None };
        let mut saves = self.events.origins().saves();
        let save = saves.rfind(|save| save.server == life.server && save.before <= restart.number)?;
        Some(Found::observed(
            self.sources().known_line(&save.place.to_string())?,
            "saved last before the crash",
        ))
    }

    /// The last line of the tested lab in the thread that ran last.
    pub(super) fn call_site(&self) -> Option<Line> {
        let thread = self.stretches.last()?.thread;
        let mut lines = self.stretches.iter().filter(|it| it.thread == thread).flat_map(|it| &it.lines);
        lines.rfind(|it| self.recording.sources.is_tested(**it)).copied()
    }

    /// Whether the server's own threads copy its variables for `inspect`. A watchpoint then sees only that copy.
    fn publishes(&self) -> bool {
        self.functions().any(|it| self.recording.sources.find(it, "Variables").is_some())
    }

    /// The functions that got the messages of a step.
    pub(super) fn handlers(&self, step: &Transition) -> Vec<&'a Function> {
        let is_input = |event: &&Event| {
            message(event).is_some_and(|input| input.step == Step::Delivered && input.from != Party::Client)
        };
        let mut handlers = Vec::from_iter(
            step.events.iter().filter(is_input).take(INPUTS_MAX).filter_map(|input| self.handler(input)),
        );
        handlers.dedup();
        handlers
    }

    fn write(&self, step: &Transition, variable: Variable, fault: WriteFault) -> Vec<Found> {
        let Recording { sources, path, saves_before_write, .. } = self.recording;
        let handlers = self.handlers(step);
        let write = path.last().zip(*saves_before_write).filter(|_| !self.publishes());
        let answered =
            step.events.iter().find(|it| it.seen().answer.is_some()).map_or(Number::MAX, |it| it.number);
        let save = step.saves.get(write.map_or(0, |(_, saves)| saves)).filter(|it| it.before <= answered);
        let unsaved = match (fault, save) {
            (WriteFault::Lost, Some(save)) => return self.save_and_restore(save.place),
            (WriteFault::Lost, None) => ", and no save followed before the action replied or ended",
            _ => "",
        };
        let Some((&(thread, line), _)) = write else {
            let did = format!("ran in the action that changed {}{unsaved}", variable.name());
            return Vec::from_iter(
                self.occasion(step, variable, &handlers).map(|line| Found::inferred(line, did)),
            );
        };
        let is_setter = matches!(fault, WriteFault::Handler | WriteFault::Deletion)
            || fault == WriteFault::Lost && variable != Variable::Term;
        let callers = self.callers(path.iter().filter(|(its, _)| *its == thread).map(|(_, line)| *line));
        let is_in_handler = |line: &&Line| handlers.iter().any(|handler| handler.has(**line));
        let in_handler = callers.iter().find(is_in_handler).filter(|_| is_setter);
        if only_reads(sources.function_of(line), sources) {
            // The optimiser has left no line of the write itself, which came after this lookup.
            let writer = callers.iter().find(|call| !only_reads(sources.function_of(**call), sources));
            let did = format!("led to the write of {}{unsaved}", variable.name());
            return Vec::from_iter(in_handler.or(writer).map(|call| Found::inferred(*call, did)));
        }
        let caller = in_handler.or(callers.get(1)).filter(|call| is_setter && **call != line);
        let caller = caller.map(|call| {
            Found::inferred(*call, format!("led to the write in `{}`", sources.function_of(line).name))
        });
        caller
            .into_iter()
            .chain([Found::observed(line, format!("wrote {}{unsaved}", variable.name()))])
            .collect()
    }

    /// The last line of a thread's path, and then the last one of each function that calls the one before.
    fn callers(&self, path: impl DoubleEndedIterator<Item = Line>) -> Vec<Line> {
        let (sources, mut stack) = (&self.recording.sources, Vec::<Line>::new());
        for line in path.rev() {
            let (function, callee) =
                (sources.function_of(line), stack.last().map(|it| sources.function_of(*it)));
            if callee
                .is_none_or(|it| it != function && sources.find(function, &format!("{}(", it.name)).is_some())
            {
                stack.push(line);
            }
        }
        stack
    }

    /// The function to which a step belongs, if it had only one kind of input.
    fn occasion(&self, step: &Transition, variable: Variable, handlers: &[&Function]) -> Option<Line> {
        let has = |is_it: fn(&EventKind) -> bool| step.events.iter().find(|it| is_it(&it.what));
        match handlers {
            _ if variable == Variable::Snapshot
                && has(|it| matches!(it, EventKind::Snapshot { .. })).is_some() =>
            {
                None
            }
            [only] => Some(only.first),
            [] if variable == Variable::Term => self.sender(has(|it| matches!(it, EventKind::Message(_)))?),
            [] => has(|it| matches!(it, EventKind::Accept { .. }))
                .and(self.busiest(&|it| it.name == "start"))
                .map(|it| it.first),
            _ => None,
        }
    }

    /// Of some functions, the one that ran most lines.
    fn busiest(&self, is_wanted: &dyn Fn(&Function) -> bool) -> Option<&'a Function> {
        let lines =
            |function: &&Function| function.body().filter(|it| self.lines().any(|ran| ran == *it)).count();
        self.recording.sources.functions.iter().filter(|it| is_wanted(it) && lines(it) > 0).max_by_key(lines)
    }

    /// The further suspects for a promise that a trial restart has lost, if its handler has saved something.
    pub(super) fn trial_restart(&self, lead: &Finding) -> Vec<Found> {
        let mut saves = self.events.origins().saves();
        let save = saves.rfind(|save| Some(save.server) == lead.server && save.before >= lead.event);
        match (&lead.origin, save) {
            (Origin::Handler(_), Some(save)) if lead.is_of_restart() => self.save_and_restore(save.place),
            _ => Vec::new(),
        }
    }

    /// Only the student's code can read its disk, so the save, the restore or the rest of `new` may lose a value.
    fn save_and_restore(&self, save: test_cluster::events::Place) -> Vec<Found> {
        let sources = &self.recording.sources;
        let saved = sources.known_line(&save.to_string()).map(|line| Found::observed(line, "wrote the disk"));
        let new = sources.contract("new").map(|line| Found::inferred(line, "had returned without the value"));
        saved.into_iter().chain(new).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::script::Script;

    use super::*;

    #[test]
    fn a_location_names_the_procedure_of_a_service() {
        let script = Script::of("service\nservers 3\nclerk3: append k x\nclerk3>0");
        let (event, call) = script.events.iter().find_map(|event| Some((event, message(event)?))).unwrap();
        assert_eq!(
            with_method(event, "called", "made the call"),
            format!("called the RPC `{}`", call.method)
        );
    }

    /// Regression test: a report said that `term_at` wrote the log.
    #[test]
    fn a_lookup_is_not_taken_for_the_line_that_wrote() {
        let mut sources = Sources::at("".into());
        let code = "fn push(&mut self) { add() }\nfn term_at(&self) -> u64 { get() }\n\
                    fn stand(&self) -> u64 { lock() }";
        sources.add("failure-report/src/a.rs".into(), code);
        let verdicts =
            Vec::from_iter(sources.functions.iter().map(|function| only_reads(function, &sources)));
        assert_eq!(verdicts, [false, true, false]);
    }
}
