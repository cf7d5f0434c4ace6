//! [`Shared`]: the state of a job that the test and all workers use.

use std::collections::BTreeSet;

use labtest::{Rule, Subject, shielded};
use parking_lot::Mutex;

use super::journal::Journal;
use super::store::Store;
use super::workload::{Workload, check_lines};

pub(super) struct Shared {
    pub(super) workload: Workload,
    state: Mutex<State>,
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
}

/// The name of a reduce task's output.
pub(super) fn output(task: usize) -> String {
    format!("mr-out-{task}")
}

/// The reduce task whose output has this name.
pub(super) fn task_of_output(name: &str) -> Option<usize> {
    name.strip_prefix("mr-out-")?.parse().ok().filter(|task| output(*task) == name)
}

/// For each reduce task of a job that is done: the lines of a sequential run, and the output.
type Evidence = Vec<(BTreeSet<String>, Option<Vec<u8>>)>;

/// The grader's second check of the output.
pub(super) fn review(evidence: &[u8]) -> Result<(), String> {
    let tasks: Evidence = labcodec::decode(evidence).map_err(|_| "the job's output cannot be read")?;
    tasks.into_iter().enumerate().try_for_each(|(task, (lines, bytes))| {
        let checked = bytes.map_or(Err("is missing".to_owned()), |bytes| check_lines(lines, &bytes));
        checked.map_err(|what| format!("{} {what}", output(task)))
    })
}

impl Shared {
    pub(super) fn new(workload: Workload) -> Shared {
        let state = State { store: Store::with(&workload.inputs), ..State::default() };
        Shared { workload, state: Mutex::new(state) }
    }

    /// Reads or changes the state. A crash does not stop a worker's thread while it does so.
    pub(super) fn state<T>(&self, f: impl FnOnce(&mut State) -> T) -> T {
        shielded(|| f(&mut self.state.lock()))
    }

    /// The record for [`review`].
    pub(super) fn evidence(&self) -> Vec<u8> {
        let tasks: Evidence = self.state(|state| {
            let file = |task| state.store.get(&output(task)).ok().map(|file| file.bytes.clone());
            let tasks = (0..self.workload.n_reduce()).filter(|_| state.is_done);
            tasks.map(|task| (self.workload.lines(task), file(task))).collect()
        });
        labcodec::encode(&tasks).unwrap_or_default()
    }

    /// The name of an input for which no call of `map` has returned.
    pub(super) fn unmapped(&self) -> Option<&str> {
        let input =
            self.state(|state| (0..self.workload.inputs.len()).find(|it| !state.mapped.contains(it)))?;
        Some(&self.workload.inputs[input].0)
    }

    /// Checks that the job's output is complete. The error says what is missing or wrong.
    pub(super) fn check_outputs(&self) -> Result<(), String> {
        if let Some(input) = self.unmapped() {
            return Err(format!("{input:?} has not been mapped"));
        }
        (0..self.workload.n_reduce()).try_for_each(|task| {
            let bytes = self.state(|state| state.store.get(&output(task)).map(|file| file.bytes.clone()));
            let bytes = bytes.map_err(|error| error.to_string())?;
            self.workload.check_output(task, &bytes).map_err(|what| format!("{} {what}", output(task)))
        })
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
