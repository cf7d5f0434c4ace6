//! [`Outcome`]: all that is known about a run when it has ended.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::counterexample::{Chronicle, Counterexample, Fault};
use crate::notes::shorten;
use crate::{Notes, Preflight, Sealed, Violation};

/// The maximum length of a run's text, of its output, and of the data about its failure, in bytes.
pub(crate) const PART_MAX: usize = 4 << 20;

/// The result of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The seed of the run.
    pub seed: u64,
    /// How it ended.
    pub status: Status,
    /// The duration on the run's own clock.
    pub elapsed: Duration,
    /// A hash of all that happened.
    pub trace: u64,
    /// The number of switches between threads. It measures the run's work in the same way on every machine.
    pub switches: u64,
    /// The summary of a run that passed, the report of a failure, or the reason why there is no verdict.
    pub text: String,
    /// All that the run printed.
    pub output: String,
    /// The findings beyond the status.
    pub notes: Notes,
    /// Why the run failed. `None` also if it has lost its process.
    pub violation: Option<Violation>,
    /// The event log of a failure, [packed](crate::page) as for a page, if the order has asked for it.
    pub log: Option<String>,
    /// The counterexample of a failure, if one was sought and found.
    pub counterexample: Option<Counterexample>,

    // Only the test's own process gets these.
    /// The facts by which a failure is grouped and shown.
    pub summary: Option<FailureSummary>,
    /// The moves of the run, if it is that of a scenario or a walk.
    pub chronicle: Chronicle,
    /// The record that a [review](crate::Order::is_reviewed) checks.
    #[serde(with = "serde_bytes")]
    pub evidence: Vec<u8>,
    /// Whether the run was a [draft](crate::Purpose::Draft), and has written no files.
    pub is_draft: bool,
    /// The result of a [preflight](crate::Purpose::Preflight).
    pub preflight: Option<Preflight>,
}

/// How a run ended. Only `Passed` and `Failed` say anything about the code under test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    /// All checks held.
    Passed,
    /// A check failed, or the process ended by itself before the test did.
    #[default]
    Failed,
    /// The process was killed from outside, or the system refused it a resource, such as a thread or memory.
    Killed,
    /// The system refused to create the process.
    NotStarted,
    /// The run reached its limit of real time before its limit of CPU time, because the machine was busy.
    Starved,
}

/// The facts about a failed run by which failures are grouped and shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureSummary {
    /// Failures with the same symptom are reported once.
    pub symptom: String,
    /// The failure in one line. Further lines are shown below it when the first failure is announced.
    pub headline: String,
    /// The locations in the code, the best first, each as a key and in words. Failures are also reported once if they
    /// share the first key.
    pub places: Vec<(String, String)>,
    /// The report without its command, for the end of the output. Without it, the run's own is shown.
    pub excerpt: Option<String>,
    /// The command that the user should try next.
    pub next: Option<String>,
    /// A file and its contents, by which that command finds this failure without arguments. It is written if the
    /// output ends with this report, or if the test prints the report itself.
    pub bookmark: Option<(PathBuf, String)>,
    /// If this is set and the failure will be shown, the seed is run again with this
    /// [request](crate::Order::repetition). If that run is the same, its report and its summary are shown.
    pub repeat_with: Option<Sealed>,
    /// The request for another attempt, if that run differs. It is not used if a run was killed or reached its limit of
    /// real time.
    pub fallback: Option<Sealed>,
    /// Whether that run may give another symptom, so that it is needed even if this one is known. A root does not need
    /// it.
    pub is_provisional: bool,
    /// Whether this is the mistake itself, and no consequence.
    pub is_root: bool,
    /// Whether the report names the cause, and not only where the failure showed.
    pub has_cause: bool,
    /// The symptom that this failure would have without its diagnosis. Other failures of which only that is known are
    /// counted with it.
    pub explains: Option<String>,
    /// The facts for the search for a counterexample. `None` if the run was ended from outside.
    pub fault: Option<Fault>,
}

impl FailureSummary {
    /// The symptom without the diagnosis.
    pub fn bare_symptom(&self) -> &str {
        self.explains.as_ref().unwrap_or(&self.symptom)
    }

    /// Whether both have the same first location, which makes them the same cause.
    pub fn has_location_of(&self, other: &FailureSummary) -> bool {
        self.places.first().zip(other.places.first()).is_some_and(|((own, _), (other, _))| own == other)
    }
}

impl Outcome {
    /// The bytes for the test's own process.
    pub fn encode(&self) -> Vec<u8> {
        Sealed::new(self).0
    }

    /// Returns `None` if the bytes are no outcome.
    pub fn decode(bytes: &[u8]) -> Option<Outcome> {
        bincode::deserialize(bytes).ok()
    }

    /// Drops the parts that no program gets, and cuts each text and list to its limit. Data that is too long is left
    /// out, because a part of it is useless.
    pub(crate) fn cut(&mut self) {
        (self.summary, self.chronicle, self.evidence, self.preflight) = Default::default();
        shorten(&mut self.text, PART_MAX);
        shorten(&mut self.output, PART_MAX);
        self.notes.cut();
        let size = bincode::serialized_size(&(&self.violation, &self.log, &self.counterexample));
        if !size.is_ok_and(|size| size <= PART_MAX as u64) {
            (self.violation, self.log, self.counterexample) = (None, None, None);
        }
    }
}
