//! Decides whether a location may be called the cause of a wrong action.
//!
//! The checks show that an action was wrong although its message and its variables were right. So the mistake is in the
//! code that the action ran. It is in one function of that code, or in those that this one calls, only if no caller
//! had a part in the decision. A caller has one if it passes on a value of its own, or if the mistake may be that it
//! calls the function at all, or calls nothing else. A reader looks one call below a cause, so no deeper function may
//! have had a part either.

use labsim::coverage::Line;

use super::locate::{Execution, only_reads};
use super::sources::{Function, Sources, words};
use super::stages::call_at;
use crate::facts::variable::Variable;
use crate::findings::{Finding, Origin, WriteFault};

/// The test itself calls these functions of the contract, so their arguments are right.
const OF_CONTRACT: [&str; 2] = ["start", "snapshot"];
/// Parameters of these types name a server, a mode, the time or a part of the server. They carry no term and no index.
const PLAIN_TYPES: [&str; 5] = ["usize", "bool", "Instant", "Sender", "Arc"];

/// Whether the function of a finding's first line has made the whole decision.
pub(super) fn decides(line: Line, finding: &Finding, execution: &Execution<'_>) -> bool {
    if finding.life.is_some() {
        // The finders of a service judge the inputs of each stage themselves.
        return is_known_line(line, execution.sources());
    }
    let handlers = match finding.origin {
        Origin::Write(position, ..) => execution.handlers(&execution.events.inspection().steps[position]),
        _ => Vec::new(),
    };
    let sources = execution.sources();
    is_own_decision(line, &finding.origin, &handlers, sources)
        && !may_be_deeper(line, &finding.origin, &execution.path_to_write(), sources)
}

/// Whether the mistake may lie two or more calls below a line. `path` has the lines that ran up to the write.
///
/// The setter of a number only stores its argument. But each function that changes a log computes positions of its
/// own, and may get them wrong.
fn may_be_deeper(line: Line, origin: &Origin, path: &[Line], sources: &Sources) -> bool {
    if !matches!(origin, Origin::Write(_, Variable::Log | Variable::Snapshot, _)) {
        return false;
    }
    let own = sources.function_of(line);
    let is_called =
        |callee: &Function| own.body().any(|call| call_at(&sources.line(call).code, &callee.name).is_some());
    let mut later = path.iter().skip_while(|ran| **ran != line).map(|ran| sources.function_of(*ran));
    later.any(|function| function != own && !is_called(function) && !only_reads(function, sources))
}

/// If only the function is known, it may have left the decision to any code below it, or to another thread.
fn is_known_line(line: Line, sources: &Sources) -> bool {
    line != sources.function_of(line).first
}

fn is_own_decision(line: Line, origin: &Origin, handlers: &[&Function], sources: &Sources) -> bool {
    let function = sources.function_of(line);
    match origin {
        _ if !is_known_line(line, sources) => false,
        Origin::Write(..) if OF_CONTRACT.contains(&&*function.name) => true,
        Origin::Write(.., WriteFault::Value) | Origin::Sender(_) => !is_given_values(function, sources),
        Origin::Write(..) => handlers.contains(&function) && !is_given_values(function, sources),
        _ => false,
    }
}

/// Whether a function gets a value that no check has seen, such as the term of the request that a reply belongs to.
fn is_given_values(function: &Function, sources: &Sources) -> bool {
    let is_seen =
        |word: &str| PLAIN_TYPES.contains(&word) || word.ends_with("Args") || word.ends_with("Reply");
    let types = sources.parameter_types(function);
    types.iter().any(|name| !name.starts_with('&') && !words(name).any(|(_, word)| is_seen(word)))
}

/// Whether a function takes a lock before this line. Otherwise a thread that waits here has got its lock from a caller.
pub(super) fn locks_before(line: Line, sources: &Sources) -> bool {
    let mut earlier = sources.function_of(line).body().filter(|other| other.number < line.number);
    earlier.any(|other| {
        [".lock()", ".read()", ".write()"].iter().any(|call| sources.line(other).code.contains(call))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sources(code: &str) -> Sources {
        let mut sources = Sources::at("".into());
        sources.add("labreport/src/a.rs".into(), code);
        sources
    }

    fn is_cause(head: &str, fault: WriteFault, is_handler: bool) -> bool {
        let sources = sources(&format!("{head} {{\n write(Entry {{ term: 1 }})\n}}"));
        let function = &sources.functions[0];
        let (line, handlers) = (function.body().next().expect("a line"), is_handler.then_some(function));
        is_own_decision(line, &Origin::Write(0, Variable::Term, fault), handlers.as_slice(), &sources)
    }

    /// Regression test: `start` was called the cause of a commit that a function two calls below it had made.
    #[test]
    fn a_function_without_a_known_line_is_not_the_cause() {
        let sources = sources("pub fn start(&self) {\n append()\n}");
        let origin = Origin::Write(0, Variable::Commit, WriteFault::Value);
        let verdicts = [1, 2].map(|number| is_own_decision(Line { file: 0, number }, &origin, &[], &sources));
        assert_eq!(verdicts, [false, true]);
    }

    #[test]
    fn a_function_that_computes_a_wrong_value_is_the_cause_and_a_setter_is_not() {
        assert!(is_cause(
            "fn advance(&self, state: &mut State, now: time::Instant)",
            WriteFault::Value,
            false
        ));
        assert!(!is_cause("fn commit_to(&mut self, index:u64)", WriteFault::Value, false));
    }

    /// Regression test: `observe_term` was called the cause when its caller went on to send entries.
    #[test]
    fn only_the_handler_is_the_cause_of_something_that_is_missing() {
        assert!(!is_cause("fn observe_term(&self, state: &mut State, term: u64)", WriteFault::Nearby, false));
        assert!(!is_cause("fn become_follower(&mut self)", WriteFault::Nearby, false));
        let handler = "fn request_vote(&self, args: RequestVoteArgs) -> Result<Reply, Error>";
        assert!(is_cause(handler, WriteFault::Nearby, true));
        assert!(is_cause("pub fn snapshot(&self, index: u64, data: Vec<u8>)", WriteFault::Handler, false));
    }

    #[test]
    fn the_handler_of_a_reply_is_not_the_cause_if_the_sender_tells_it_what_was_sent() {
        let head = |sent| {
            format!("fn appended(\n&mut self,\npeer: usize,\nsent: {sent},\nreply: AppendEntriesReply,\n)")
        };
        let verdicts = ["u64", "Sent", "&AppendEntriesArgs"]
            .map(|sent| is_cause(&head(sent), WriteFault::Handler, true));
        assert_eq!(verdicts, [false, false, true]);
    }

    /// Regression test: a handler was called the cause of a log that a function two calls below it had cut wrongly.
    #[test]
    fn a_line_is_not_the_cause_if_a_function_two_calls_below_has_changed_the_log() {
        let sources = sources(
            "fn handle(&mut self) { self.reset() }\nfn reset(&mut self) { self.last(); self.cut() }\n\
             fn last(&self) -> u64 { 1 }\nfn cut(&mut self) { self.entries.clear() }",
        );
        let [handle, reset, last, cut] = [1, 2, 3, 4].map(|number| Line { file: 0, number });
        let is_deeper = |variable, path: &[Line]| {
            may_be_deeper(handle, &Origin::Write(0, variable, WriteFault::Handler), path, &sources)
        };
        assert!(is_deeper(Variable::Log, &[handle, reset, cut]));
        assert!(is_deeper(Variable::Snapshot, &[handle, reset, cut, reset]));
        assert!(!is_deeper(Variable::Log, &[cut, handle, reset, last, reset]));
        assert!(!is_deeper(Variable::Role, &[handle, reset, cut]));
    }

    #[test]
    fn a_wait_is_the_cause_only_in_the_function_that_holds_the_lock() {
        let sources = sources("fn apply() {\n m.lock();\n deliver();\n}\nfn deliver() {\n m.lock()\n}");
        assert_eq!([3, 6].map(|number| locks_before(Line { file: 0, number }, &sources)), [true, false]);
    }
}
