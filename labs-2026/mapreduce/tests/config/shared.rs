//! [`Shared`]: the state of a job that the test and all workers use.

use std::collections::BTreeSet;

use labtest::events::Suspect;
use labtest::{Rule, Subject, shielded};
use parking_lot::Mutex;

use super::journal::Journal;
use super::store::Store;
use super::workload::{Workload, check_lines};

pub(super) struct Shared {
    pub(super) workload: Workload,
    pub(super) checks: Checks,
    state: Mutex<State>,
}

/// What a test judges.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Checks {
    /// Each call of a worker and each output file, by the requirements of the guide.
    EachCall,
    /// Only the lines of all output files together, as at MIT.
    Output,
}

/// A worker's mistake that has not failed the run, because only the output is judged.
#[derive(Clone)]
pub(super) struct Mistake {
    pub(super) suspect: Suspect,
    /// A sentence about it.
    pub(super) text: String,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) store: Store,
    pub(super) journal: Journal,
    /// The inputs for which a call of `map` has returned.
    pub(super) mapped: BTreeSet<usize>,
    /// The workers that have started and not returned.
    pub(super) running: BTreeSet<usize>,
    /// Whether the coordinator has said that the job is done.
    pub(super) is_done: bool,
    /// A sentence about the last read of an unfinished file. Such a read is allowed, but may explain a failure.
    pub(super) unfinished_read: Option<String>,
    pub(super) first_mistake: Option<Mistake>,
}

/// The name of a reduce task's output.
pub(super) fn output(task: usize) -> String {
    format!("mr-out-{task}")
}

/// The reduce task whose output has this name.
pub(super) fn task_of_output(name: &str) -> Option<usize> {
    name.strip_prefix("mr-out-")?.parse().ok().filter(|task| output(*task) == name)
}

/// A part of the output: its name, the lines of a sequential run, and its bytes unless it is missing.
type Part = (String, BTreeSet<String>, Option<Vec<u8>>);

fn check_parts(parts: Vec<Part>) -> Result<(), String> {
    parts.into_iter().try_for_each(|(name, lines, bytes)| {
        let bytes = bytes.ok_or_else(|| format!("there is no file {name:?}"))?;
        check_lines(lines, &bytes).map_err(|what| format!("{name} {what}"))
    })
}

/// The grader's second check of the output.
pub(super) fn review(evidence: &[u8]) -> Result<(), String> {
    check_parts(labcodec::decode(evidence).map_err(|_| "the job's output cannot be read")?)
}

/// The lines of these parts as one part. A missing file counts as empty.
fn merged(parts: Vec<Part>) -> Part {
    let (mut all_lines, mut all_bytes) = (BTreeSet::new(), Vec::new());
    for (_, lines, bytes) in parts {
        all_lines.extend(lines);
        all_bytes.extend(bytes.unwrap_or_default());
        if all_bytes.last().is_some_and(|&last| last != b'\n') {
            all_bytes.push(b'\n');
        }
    }
    ("the merged output".to_owned(), all_lines, Some(all_bytes))
}

impl Shared {
    pub(super) fn new(workload: Workload, checks: Checks) -> Shared {
        let state = State { store: Store::with(&workload.inputs), ..State::default() };
        Shared { workload, checks, state: Mutex::new(state) }
    }

    /// Reads or changes the state. A crash does not stop a worker's thread while it does so.
    pub(super) fn state<T>(&self, f: impl FnOnce(&mut State) -> T) -> T {
        shielded(|| f(&mut self.state.lock()))
    }

    /// The record for [`review`]. It is empty unless the job is done.
    pub(super) fn evidence(&self) -> Vec<u8> {
        let parts = if self.state(|state| state.is_done) { self.parts() } else { Vec::new() };
        labcodec::encode(&parts).unwrap_or_default()
    }

    /// The output at this moment, in the parts that this test judges.
    fn parts(&self) -> Vec<Part> {
        let files = self.state(|state| {
            let bytes = |task| state.store.get(&output(task)).ok().map(|file| file.bytes.clone());
            let part = |task| (output(task), self.workload.lines(task), bytes(task));
            (0..self.workload.n_reduce()).map(part).collect()
        });
        match self.checks {
            Checks::EachCall => files,
            Checks::Output => vec![merged(files)],
        }
    }

    /// The name of an input for which no call of `map` has returned.
    pub(super) fn unmapped(&self) -> Option<&str> {
        let input =
            self.state(|state| (0..self.workload.inputs.len()).find(|it| !state.mapped.contains(it)))?;
        Some(&self.workload.inputs[input].0)
    }

    /// Checks that the job's output is complete. The error says what is missing or wrong.
    pub(super) fn check_outputs(&self) -> Result<(), String> {
        match self.unmapped() {
            Some(input) if self.checks == Checks::EachCall => Err(format!("{input:?} has not been mapped")),
            _ => check_parts(self.parts()),
        }
    }
}

/// Adds the workers' last steps to the report of a failure.
impl Subject for Shared {
    fn report(&self, _broken: Option<&'static Rule>) -> String {
        let Some(state) = self.state.try_lock().filter(|state| !state.journal.events.is_empty()) else {
            return String::new();
        };
        let read = state.unfinished_read.as_ref().map_or(String::new(), |read| format!("{read}\n"));
        format!(
            "last tasks (server 0 is the coordinator, the others are workers):\n{}{read}",
            state.journal.tail()
        )
    }

    fn summary(&self) -> String {
        let tasks = self.state(|state| state.journal.events.iter().filter(|it| it.point.is_task()).count());
        labtest::count(tasks, "task")
    }

    fn shut_down(&self) {}
}
