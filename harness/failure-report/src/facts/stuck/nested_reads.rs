//! Warns of threads that take a read lock which they already hold.

use labsim::ThreadDump;
use test_cluster::oracles::rules;

use crate::facts::backtrace;

/// One warning for each location in the solution. It names two callers, which may hold the first guard.
pub(crate) fn warnings(stacks: &[Vec<String>]) -> Vec<String> {
    let mut shown: Vec<String> = Vec::new();
    let warning = |stack: &Vec<String>| {
        let thread = ThreadDump { stack: stack.clone(), ..ThreadDump::default() };
        backtrace::caller_of_libraries(&thread).filter(|frame| backtrace::is_of_solution(frame))?;
        let frames = stack.iter().filter(|frame| backtrace::is_of_solution(frame));
        let locations: Vec<String> = frames.take(3).map(|frame| backtrace::tidy(frame)).collect();
        shown.push(locations.first().filter(|location| !shown.contains(location))?.clone());
        Some(format!(
            "a thread takes a read lock that it already holds: {}. If a writer comes between the two reads, \
             both threads wait forever (docs/rules/{}.md)",
            locations.join(", called by "),
            rules::NO_DEADLOCK.id,
        ))
    };
    stacks.iter().filter_map(warning).collect()
}

#[cfg(all(test, unix))]
mod tests {
    #[test]
    fn each_location_in_the_solution_gets_one_warning() {
        let stack = |file| vec![format!("leads at /l/{file}:1:2"), "state at /l/raft/src/a.rs:3:4".into()];
        let found = super::warnings(&["labrpc/src/a.rs", "raft/src/a.rs", "raft/src/a.rs"].map(stack));
        assert!(matches!(&found[..], [it] if it.contains("raft/src/a.rs:1:2, called by state")), "{found:?}");
    }
}
