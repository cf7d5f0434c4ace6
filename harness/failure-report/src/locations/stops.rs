//! The locations at which threads have panicked or hang.

use labsim::ThreadDump;
use labsim::coverage::Line;
use test_cluster::oracles::rules;
use test_cluster::run::Failure;

use super::locate::Found;
use super::location::CodeLocation;
use super::sources::{Function, Sources};
use super::stages::call_at;
use super::{LOCATIONS, waits};
use crate::facts::backtrace;
use crate::facts::ending::ran_last;

/// A longer function does more than to use its arguments.
const HELPER_LINES_MAX: usize = 10;
/// A longer function may compute the index that it gives to a helper, and not only pass it on.
const LOOKUP_LINES_MAX: usize = 6;

/// The line that panicked, and those at which threads hang.
pub(super) fn stops(
    report: &labsim::RunReport<String>,
    failure: Option<&Failure>,
    stuck: &[ThreadDump],
    sources: &mut Sources,
    is_unwritten: bool,
) -> Vec<CodeLocation> {
    let mut stops = Vec::new();
    if report.result.is_ok() {
        return stops;
    }
    let panic = failure.map_or(report.panics.first().map(|panic| &*panic.location), |failure| {
        failure.violation.place.as_deref()
    });
    if let Some((at, line)) = panic.and_then(|at| Some((at, sources.line_at(at)?))) {
        let did = match failure.and_then(|failure| failure.violation.rule) {
            _ if is_unwritten => "is not written yet",
            Some(_) => "broke the rule",
            None => "panicked",
        };
        stops.push(CodeLocation {
            at: at.replace('\\', "/"),
            ..CodeLocation::at(sources, Found::observed(line, did))
        });
    }
    // Threads that wait do not explain a wrong message.
    let is_safety = failure.and_then(|failure| failure.violation.rule).is_some_and(rules::is_of_safety);
    let last = Vec::from_iter(ran_last(report).iter().map(backtrace::of_thread));
    for thread in last.iter().chain(stuck.iter().filter(|_| !is_safety)) {
        if thread.waits_for(thread) {
            stops.extend(locked_twice(thread, sources));
            continue;
        }
        let did = match report.excess() {
            Some(_) => format!("is where thread `{}` was, on the way to the limit", thread.name),
            None => format!("is where thread `{}` waits", thread.name),
        };
        // The thread of an earlier lab goes on because the tested one has not ended it.
        let outlives = failure.is_some_and(|failure| failure.violation.rule == Some(&rules::KILL_ENDS));
        let stack = lines_of(thread, sources);
        let line = stack.iter().find(|line| !outlives || sources.is_tested(**line));
        if let Some((&line, &first)) = line.zip(stack.last()) {
            let did = did + &waits::origin(line, first, sources);
            stops.push(CodeLocation::at(sources, Found::observed(line, did)));
        }
    }
    stops
}

/// The line at which a thread asks for a mutex that it holds, and the nearest line on its stack that locks one before.
fn locked_twice(thread: &ThreadDump, sources: &mut Sources) -> Vec<CodeLocation> {
    let stack = lines_of(thread, sources);
    let Some(&second) = stack.first() else { return Vec::new() };
    let first = stack.iter().find_map(|call| {
        let mut before = sources.function_of(*call).body().filter(|line| line.number < call.number);
        Some((before.rfind(|line| sources.line(*line).code.contains(".lock()"))?, call))
    });
    let again = "locks a mutex that this thread holds";
    let found = match first {
        None => vec![Found::observed(second, again)],
        Some((first, call)) if *call == second => {
            vec![Found::observed(second, format!("{again}. It has also locked one at line {}", first.number))]
        }
        Some((first, call)) => vec![
            Found::observed(second, again),
            Found::inferred(first, format!("locked one here, before its call at line {}", call.number)),
        ],
    };
    found.into_iter().map(|found| CodeLocation::at(sources, found)).collect()
}

/// The student's lines in a thread's stack, the innermost first.
pub(super) fn lines_of(thread: &ThreadDump, sources: &mut Sources) -> Vec<Line> {
    thread.stack.iter().filter_map(|frame| sources.line_at(frame.rsplit_once(" at ")?.1)).collect()
}

/// The locations in the stack of a thread that the test has sent into the solution, the best first.
pub(super) fn of_stack(thread: &ThreadDump, did: &str, sources: &mut Sources) -> Vec<CodeLocation> {
    let mut lines = Vec::new();
    for frame in thread.stack.iter().rev().map(|frame| backtrace::tidy(frame)) {
        // A lock calls its clerk through the test, which has checked the clerk's answers.
        if !lines.is_empty() && frame.contains("/tests/") {
            break;
        }
        let line = frame.rsplit_once(" at ").and_then(|(_, location)| sources.line_at(location));
        lines.extend(line.filter(|line| sources.is_tested(*line)));
    }
    lines.reverse();
    // A helper with several callers only does what this one has asked for.
    let first = lines.iter().position(|line| !is_helper(sources.function_of(*line), sources));
    if let Some(first) = first.or(lines.len().checked_sub(1)) {
        lines[..=first].reverse();
    }
    let did = |position| if position == 0 { did } else { "is on the same stack" };
    lines
        .iter()
        .enumerate()
        .map(|(position, line)| CodeLocation::at(sources, Found::observed(*line, did(position))))
        .collect()
}

/// The calls that have led to a panic in a short helper, such as the lookup of an entry, the innermost first. The
/// helper's argument is then the likelier mistake, so they go outwards to the function that chose it. `ran` has the
/// last lines of the thread, in the order in which they first ran.
pub(super) fn calls_before_panic(panic: Line, ran: &[Line], sources: &Sources) -> Vec<Found> {
    let helper = sources.function_of(panic);
    if !takes_index(helper, sources) || helper.body().count() > HELPER_LINES_MAX {
        return Vec::new();
    }
    let (mut stack, mut calls) = (vec![helper], Vec::new());
    while let Some(line) = call_into(&stack, ran, sources) {
        let callees =
            String::from_iter(stack.iter().rev().map(|callee| format!("called `{}`, which ", callee.name)));
        calls.push(Found::inferred(line, callees + "panicked"));
        let caller = sources.function_of(line);
        if !takes_index(caller, sources) || !is_lookup(caller, sources) {
            break;
        }
        stack.push(caller);
    }
    // The panic needs one of the report's locations. The text of an outer call names the inner ones anyway.
    calls.split_off(calls.len().saturating_sub(LOCATIONS - 1))
}

/// The call of the last function in `stack`. If its caller has several, the first line of that caller.
fn call_into(stack: &[&Function], ran: &[Line], sources: &Sources) -> Option<Line> {
    let callee = stack.last()?;
    // Optimised code may leave no trace of the call's own line.
    let functions = ran.iter().rev().map(|line| sources.function_of(*line));
    for caller in functions.filter(|function| !stack.contains(function)) {
        let mut calls =
            caller.body().filter(|line| call_at(&sources.line(*line).code, &callee.name).is_some());
        match (calls.next(), calls.next()) {
            (Some(only), None) => return Some(only),
            (Some(_), Some(_)) => return Some(caller.first),
            // It may have computed an argument, and has returned.
            _ if is_lookup(caller, sources) => {}
            _ => break,
        }
    }
    None
}

fn takes_index(function: &Function, sources: &Sources) -> bool {
    ["u64", "usize"].iter().any(|number| sources.takes(function, number))
}

/// Whether a function is short, and changes none of its arguments.
fn is_lookup(function: &Function, sources: &Sources) -> bool {
    function.body().count() <= LOOKUP_LINES_MAX && !sources.takes(function, "mut")
}

fn is_helper(function: &Function, sources: &Sources) -> bool {
    let others =
        sources.functions.iter().filter(|other| *other != function && sources.is_tested(other.first));
    others
        .flat_map(Function::body)
        .filter(|line| call_at(&sources.line(*line).code, &function.name).is_some())
        .nth(1)
        .is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The functions that are named for a stack with these lines of one file. Line 0 is in the suite.
    fn named(stack: &[u32]) -> Vec<String> {
        let mut sources = Sources::at("".into());
        let code = "fn acquire() { poll() }\nfn poll() { insist() }\nfn get() { insist() }\nfn insist() {}";
        sources.add("failure-report/src/a.rs".into(), code);
        let frame = |line: &u32| {
            format!("f at failure-report/{}/a.rs:{line}:1", if *line == 0 { "tests" } else { "src" })
        };
        let thread = ThreadDump { stack: stack.iter().map(frame).collect(), ..ThreadDump::default() };
        of_stack(&thread, "waits", &mut sources).into_iter().map(|location| location.function).collect()
    }

    #[test]
    fn a_call_waits_in_its_innermost_function_that_is_no_shared_helper() {
        assert_eq!(named(&[4, 2, 1, 0]), ["poll", "insist", "acquire"]);
        assert_eq!(named(&[4, 0]), ["insist"]);
    }

    #[test]
    fn a_mutex_that_is_locked_twice_gets_both_lines() {
        let found = |stack: &[u32]| {
            let mut sources = Sources::at("".into());
            let code = "fn start() {\n m.lock();\n state();\n m.lock();\n}\nfn state() {\n m.lock()\n}";
            sources.add("failure-report/src/a.rs".into(), code);
            let stack = stack.iter().map(|line| format!("f at failure-report/src/a.rs:{line}:1")).collect();
            let locations = locked_twice(&ThreadDump { stack, ..ThreadDump::default() }, &mut sources);
            Vec::from_iter(
                locations.iter().map(|location| format!("{}: {}", location.function, location.did)),
            )
        };
        let in_caller = [
            "state: locks a mutex that this thread holds",
            "start: locked one here, before its call at line 3",
        ];
        assert_eq!(found(&[7, 3]), in_caller);
        assert_eq!(
            found(&[4]),
            ["start: locks a mutex that this thread holds. It has also locked one at line 2"]
        );
    }

    #[test]
    fn a_panic_in_a_lookup_leads_to_the_function_that_chose_the_index() {
        let mut sources = Sources::at("".into());
        let code = "fn send() { term_at(7); last() }\nfn term_at(index: u64) {}\nfn last() {}\nfn other() {}";
        let file = sources.add("failure-report/src/a.rs".into(), code);
        let caller = |ran: [u32; 2]| {
            let ran = ran.map(|number| Line { file, number });
            calls_before_panic(ran[1], &ran, &sources).pop().map(|found| found.line.number)
        };
        assert_eq!([[1, 2], [1, 3], [4, 2]].map(caller), [Some(1), None, None]);
    }

    /// Regression test: the report named only `term` and `pos`.
    #[test]
    fn a_panic_leads_outwards_through_lookups_and_no_further() {
        let mut sources = Sources::at("".into());
        let code = "fn send() { matched(1) }\nfn matched(&mut self, peer: usize) { term(last()) }\nfn last() {}\n\
                    fn term(index: u64) { pos(index) }\nfn pos(index: u64) {}";
        let file = sources.add("failure-report/src/a.rs".into(), code);
        let ran = [1, 2, 3, 4, 5].map(|number| Line { file, number });
        let expected = [
            Found::inferred(ran[3], "called `pos`, which panicked"),
            Found::inferred(ran[1], "called `term`, which called `pos`, which panicked"),
        ];
        assert_eq!(calls_before_panic(ran[4], &ran, &sources), expected);
    }

    /// Regression test: the callers took all locations of the report.
    #[test]
    fn a_long_chain_of_lookups_leaves_a_location_for_the_panic() {
        let mut sources = Sources::at("".into());
        let code = "fn send() { matches(1) }\nfn matches(i: u64) { term(i) }\nfn term(i: u64) { entry(i) }\n\
                    fn entry(i: u64) { pos(i) }\nfn pos(i: u64) {}";
        let file = sources.add("failure-report/src/a.rs".into(), code);
        let ran = [1, 2, 3, 4, 5].map(|number| Line { file, number });
        let calls = calls_before_panic(ran[4], &ran, &sources);
        assert_eq!(Vec::from_iter(calls.iter().map(|call| call.line.number)), [3, 2, 1]);
    }

    #[test]
    fn code_that_was_called_through_the_test_is_not_named() {
        assert_eq!(named(&[4, 3, 0, 1, 0]), ["acquire"]);
        assert!(named(&[0]).is_empty());
    }
}
