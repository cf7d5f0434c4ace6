//! Groups threads by the line at which they wait. A thread that hangs is usually alone at its line.

use labsim::ThreadDump;
use labsim::coverage::Line;
use test_cluster::text::count;

use super::sources::Sources;
use super::stops::lines_of;
use crate::facts::backtrace;
use crate::sort;

struct Wait {
    line: Line,
    /// The line of the threads' outermost call, which a thread's closure or a handler has.
    first: Line,
    threads: usize,
}

/// A row for each line, rare lines first. Below a service, Raft's own threads are left out.
pub(super) fn rows(threads: &[ThreadDump], sources: &mut Sources) -> Vec<String> {
    let mut waits = Vec::<Wait>::new();
    for thread in threads {
        let stack = lines_of(&backtrace::of_thread(thread), sources);
        let is_wanted = |line: &&Line| sources.is_tested(**line) || !sources.is_of_raft(**line);
        let Some((&line, &first)) = stack.iter().find(is_wanted).zip(stack.last()) else { continue };
        match waits.iter_mut().find(|wait| (wait.line, wait.first) == (line, first)) {
            Some(wait) => wait.threads += 1,
            None => waits.push(Wait { line, first, threads: 1 }),
        }
    }
    sort::by_key(&mut waits, |wait| (wait.threads, !sources.is_tested(wait.line), wait.line));
    let row = |&Wait { line, first, threads }: &Wait| {
        let (at, function) = (sources.location(line), &sources.function_of(line).name);
        format!("{at}: `{function}`, {}{}", count(threads, "thread"), origin(line, first, sources))
    };
    waits.iter().map(row).collect()
}

/// Where a thread that is at `line` has begun, as the end of a row.
pub(super) fn origin(line: Line, first: Line, sources: &Sources) -> String {
    let file = sources.path(first).rsplit('/').next().unwrap_or_default();
    if first == line { String::new() } else { format!(", from {file}:{}", first.number) }
}
