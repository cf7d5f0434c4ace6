//! Keeps what the code under test prints, as log lines with the target `stdout` or `stderr`.
//!
//! `eprintln!` writes each part of its line separately. So a line is kept at its first write, and later writes of the
//! same thread extend it. A line that never ends is in the event log too.

use std::cell::Cell;

use crate::run::log_buffer::{self, Line};
use crate::run::{self, Run, threads};
use labsim::Stream;
use log::Level;

/// A line that a thread has begun to print.
#[derive(Clone, Copy)]
struct Unfinished {
    /// Its number among all log lines of the run, from 0.
    number: u64,
    /// The test's own thread works for one server after another.
    server: Option<usize>,
}

thread_local! {
    static ON_STDOUT: Cell<Option<Unfinished>> = const { Cell::new(None) };
    static ON_STDERR: Cell<Option<Unfinished>> = const { Cell::new(None) };
}

/// Keeps the bytes of one write. Only an observer in a simulated run may call this, so no other thread logs meanwhile.
pub(super) fn keep(stream: Stream, bytes: &[u8]) {
    let Some(run) = run::active() else { return };
    let (target, unfinished) = match stream {
        Stream::Stdout => ("stdout", &ON_STDOUT),
        Stream::Stderr => ("stderr", &ON_STDERR),
    };
    let server = threads::current_server();
    for part in String::from_utf8_lossy(bytes).split_inclusive('\n') {
        let text = part.lines().next().unwrap_or_default();
        let begun = unfinished.get().filter(|line| line.server == server);
        let extended = begun.filter(|line| run.shared.lines.lock().extend(line.number, text));
        let line = extended.unwrap_or_else(|| begin(&run, server, target, text));
        unfinished.set(Some(line).filter(|_| !part.ends_with('\n')));
    }
}

fn begin(run: &Run, server: Option<usize>, target: &str, text: &str) -> Unfinished {
    let number = run.shared.lines.lock().made;
    run.keep_line(|before, at| Line {
        before,
        at,
        server,
        who: threads::current(),
        level: Level::Info,
        target: target.to_string(),
        text: log_buffer::cut(format_args!("{text}")),
    });
    Unfinished { number, server }
}
