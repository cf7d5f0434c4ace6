//! [`CodeLocation`]: a line of the student's code, with its part in a failure.

use std::fmt;
use std::time::Duration;

use labsim::coverage::{Line, Stretch};
use test_cluster::events::{Endpoint, Events, Number};
use test_cluster::text::seconds;
use test_cluster::wording::machine_name;

use super::locate::Found;
use super::sources::Sources;
use crate::facts::basis::Basis;

/// How many lines of code are kept before that of a location.
const LINES_BEFORE: u32 = 4;
/// How many lines the page shows after it.
const LINES_AFTER: u32 = 2;

pub(crate) struct CodeLocation {
    /// File, line and column.
    pub(crate) at: String,
    pub(crate) function: String,
    /// The line and those before it, with their numbers. A write may show a line late, or take several.
    pub(crate) code: Vec<(u32, String)>,
    pub(crate) code_after: Vec<(u32, String)>,
    /// The function's action, as the end of a sentence.
    pub(crate) did: String,
    pub(crate) basis: Basis,
    pub(crate) call: Option<ExecutedCall>,
}

/// The execution of a location's function.
pub(crate) struct ExecutedCall {
    /// The machine, and the time if it is that of the finding's own event.
    pub(crate) occasion: String,
    /// The first and the last line of the function.
    pub(crate) extent: [u32; 2],
    /// The lines that ran. In optimised code, others may have run too.
    pub(crate) lines: Vec<u32>,
    /// For a debugger: this thread reaches this line directly before this event.
    pub(crate) stop: (u32, u32, Number),
}

impl CodeLocation {
    pub(super) fn at(sources: &Sources, Found { line, did, basis }: Found) -> CodeLocation {
        let function = sources.function_of(line);
        let first = line.number.saturating_sub(LINES_BEFORE).max(function.first.number);
        let text = |number| (number, sources.line(Line { number, ..line }).text.clone());
        let code = (first..=line.number).map(text).collect();
        CodeLocation {
            at: sources.location(line),
            function: function.name.clone(),
            code,
            code_after: (line.number + 1..=function.last.min(line.number + LINES_AFTER)).map(text).collect(),
            did,
            basis,
            call: None,
        }
    }
}

impl fmt::Display for CodeLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: `{}` {}", self.at, self.function, self.did)
    }
}

/// Whether a report prints two times alike.
pub(super) fn is_same_time(one: Duration, other: Duration) -> bool {
    seconds(one) == seconds(other)
}

impl ExecutedCall {
    /// The last execution of a line by the thread that ran last. A call that never returns is this one, although only
    /// earlier ones have reached the next line.
    pub(super) fn last(
        stretches: &[&Stretch],
        sources: &Sources,
        line: Line,
        moment: Option<Duration>,
        events: &Events,
    ) -> Option<ExecutedCall> {
        let thread = stretches.last()?.thread;
        let last =
            stretches.iter().rfind(|stretch| stretch.thread == thread && stretch.lines.contains(&line))?;
        ExecutedCall::of(&[last], sources, line, moment, events)
    }

    /// The execution at the `moment` of the finding's own event. If the function did not run then, all its executions
    /// count, and none gives the time: they may belong to other messages.
    pub(super) fn of(
        stretches: &[&Stretch],
        sources: &Sources,
        line: Line,
        moment: Option<Duration>,
        events: &Events,
    ) -> Option<ExecutedCall> {
        let function = sources.function_of(line);
        let mut stretches = stretches.to_vec();
        stretches.retain(|stretch| stretch.lines.iter().any(|other| function.has(*other)));
        let moment =
            moment.filter(|moment| stretches.iter().any(|stretch| is_same_time(stretch.at, *moment)));
        stretches.retain(|stretch| moment.is_none_or(|moment| is_same_time(stretch.at, moment)));
        let ran =
            stretches.iter().flat_map(|stretch| stretch.lines.iter().map(move |other| (*stretch, *other)));
        // The variables of a line exist from the next line on.
        let distance = |other: Line| {
            (other.number <= line.number.max(function.open), other.number.abs_diff(line.number))
        };
        let (stretch, next) =
            ran.filter(|(_, other)| function.has(*other)).min_by_key(|(_, other)| distance(*other))?;
        let machine = stretch
            .node
            .as_deref()
            .filter(|node| Endpoint::of(node) != Endpoint::Other)
            .filter(|_| stretches.iter().all(|other| other.node == stretch.node))
            .map_or("a client".to_owned(), machine_name);
        Some(ExecutedCall {
            occasion: moment.map(|moment| format!("{machine} at {}", seconds(moment))).unwrap_or(machine),
            extent: [function.first.number, function.last],
            lines: function
                .body()
                .filter(|other| stretches.iter().any(|ran| ran.lines.contains(other)))
                .map(|other| other.number)
                .collect(),
            stop: (stretch.thread, next.number, stretch.label.min(events.next())),
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::script::Script;

    use super::*;

    #[test]
    fn a_call_that_never_returns_has_its_own_time() {
        let mut sources = Sources::at("".into());
        let file = sources
            .add("failure-report/src/a.rs".into(), "fn ask() {\n let reply = call();\n check(reply)\n}");
        let [call, check] = [2, 3].map(|number| Line { file, number });
        let stretch =
            |ms, line| Stretch { at: Duration::from_millis(ms), lines: vec![line], ..Stretch::default() };
        let stretches = [&stretch(600, call), &stretch(605, check), &stretch(627, call)];
        let moment = Some(Duration::from_millis(627));
        let found = ExecutedCall::last(&stretches, &sources, call, moment, &Script::of("servers 1").recorder);
        assert_eq!(found.expect("the line has run").occasion, "a client at 0.627 s");
    }

    /// Regression test: the report gave the time at which the applier had made an earlier message.
    #[test]
    fn a_location_has_the_time_of_its_own_event_or_none() {
        let mut sources = Sources::at("".into());
        let file = sources.add("failure-report/src/a.rs".into(), "fn apply() {\n make();\n send()\n}");
        let [make, send] = [2, 3].map(|number| Line { file, number });
        let stretch = |ms, label| Stretch {
            at: Duration::from_millis(ms),
            label,
            node: Some("server 0".to_owned()),
            lines: vec![make, send],
            ..Stretch::default()
        };
        let (stretches, script) = ([&stretch(6157, 1), &stretch(6160, 2)], Script::of("servers 3"));
        let call = |ms: Option<u64>| {
            ExecutedCall::of(&stretches, &sources, make, ms.map(Duration::from_millis), &script.recorder)
                .expect("it ran")
        };
        assert_eq!((&*call(Some(6160)).occasion, call(Some(6160)).stop.2), ("server 0 at 6.160 s", 2));
        assert_eq!([Some(6170), None].map(|ms| call(ms).occasion), ["server 0", "server 0"]);
    }
}
