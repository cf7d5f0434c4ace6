//! The messages between a parent and a child process: the task and the result.

use std::io::{self, Read};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::host::Host;
use super::verdict::{Obstacle, Verdict};

/// The task of a child process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// The full name of the test.
    pub test: String,
    /// The seed of the run.
    pub seed: u64,
    /// The harness's own instructions.
    #[serde(with = "serde_bytes")]
    pub payload: Vec<u8>,
    /// Whether an earlier run of this seed is repeated.
    pub(super) is_repetition: bool,
    /// Whether each switch is recorded.
    pub(super) record: bool,
    /// Mutexes from an earlier run of this seed. They are watched, so that the failure shows which threads
    /// hold them.
    pub(super) locks: Vec<u64>,
    pub(super) known_loops: Vec<u64>,
    pub(super) host: Host,
}

impl Task {
    pub(super) fn encode(&self) -> Vec<u8> {
        bincode::serialize(self).expect("numbers and texts can be written to memory")
    }

    /// Reads the task of this process, and takes over its settings.
    ///
    /// Panics if it is damaged. A process that ignored its task would do other work, and report success.
    pub(super) fn receive(from: &mut dyn Read) -> Task {
        let task: Task = bincode::deserialize_from(io::BufReader::new(from))
            .unwrap_or_else(|error| panic!("{} is set, but there is no task: {error}", super::CHILD));
        task.host.clone().install();
        super::known_loops(&task.known_loops);
        task
    }
}

/// The result of a child process.
#[derive(Clone, Debug, Default)]
pub struct Ended {
    /// The result of the run. If the child sent none, the text says why.
    pub finished: Finished,
    /// All output of the child on standard output and standard error, in order.
    pub output: String,
}

/// The result of a run, as the parent receives it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finished {
    /// Whether the run has passed.
    pub verdict: Verdict,
    /// The summary returned by the test, the description of the failure, or the reason why there is no verdict.
    pub text: String,
    /// Whether time was virtual.
    pub simulated: bool,
    /// The run failed at its limit of real time, and so at a point that depends on the machine.
    pub is_late: bool,
    /// The run failed in a way that costs much time: by a deadlock, at a limit, or after it had filled much memory.
    pub is_runaway: bool,
    /// The run failed at its limit of memory, threads or files.
    pub is_at_resource_limit: bool,
    /// One of the run's threads would have ended this very process.
    #[serde(skip)]
    pub(super) has_ended_process: bool,
    /// The duration on the run's own clock.
    pub elapsed: Duration,
    /// See [`RunReport::trace`](crate::RunReport::trace).
    pub trace: u64,
    /// The number of switches between threads. It measures the run's work in the same way on every machine.
    pub switches: u64,
    /// The number of threads.
    pub threads: u64,
    /// The texts of the run's [`Limitation`](crate::Limitation)s.
    pub limitations: Vec<String>,
    /// The harness's own findings. Empty if the run has lost its process, or has no verdict.
    #[serde(with = "serde_bytes")]
    pub payload: Vec<u8>,
    /// The hashes of the endless loops that were known at the end of the run.
    pub(super) known_loops: Vec<u64>,
    /// The run must be repeated with `locks`.
    pub(super) unfinished: bool,
    /// The names of the threads, if switches were recorded.
    pub(super) names: Vec<String>,
    /// The thread, the time and the hash of each switch, if they were recorded.
    pub(super) steps: Vec<[u64; 3]>,
    /// Mutexes whose holders a second run should find.
    pub(super) locks: Vec<u64>,
}

impl Finished {
    /// A failed run without further information.
    pub fn failed(text: String) -> Finished {
        Finished { text, ..Finished::default() }
    }

    /// A run without a verdict.
    pub fn undecided(obstacle: Obstacle, reason: String) -> Finished {
        Finished { verdict: Verdict::Undecided(obstacle), text: reason, ..Finished::default() }
    }

    /// Whether all checks held.
    pub fn has_passed(&self) -> bool {
        self.verdict == Verdict::Passed
    }

    /// Whether a check failed. A run without a verdict has neither passed nor failed.
    pub fn has_failed(&self) -> bool {
        self.verdict == Verdict::Failed
    }

    /// If the run was made in this process and has begun to end it, shows `text` and aborts. The standard library then
    /// considers the process as ending: other threads that end or call `exit` would wait for ever.
    pub fn abort_if_ending(&self, text: impl FnOnce() -> String) {
        if self.has_ended_process {
            super::terminal::show(&text());
            std::process::abort();
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        bincode::serialize(self).expect("numbers and texts can be written to memory")
    }

    /// Returns `None` if the message is incomplete, because the child ended while writing it.
    pub(super) fn decode(bytes: &[u8]) -> Option<Finished> {
        bincode::deserialize(bytes).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::{Finished, Obstacle};

    #[test]
    fn a_complete_message_is_read_and_an_incomplete_one_is_refused() {
        let finished = Finished { locks: vec![7], ..Finished::undecided(Obstacle::NoTime, "läuft".into()) };
        let bytes = finished.encode();
        assert_eq!(Finished::decode(&bytes), Some(finished));
        for cut in 0..bytes.len() {
            assert_eq!(Finished::decode(&bytes[..cut]), None, "cut at {cut}");
        }
    }
}
