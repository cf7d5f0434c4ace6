//! [`Order`]: all that a run is told beside its seed and the user's `LAB_` variables.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::Sealed;
use crate::counterexample::Counterexample;
use crate::play::ScenarioFile;

/// The instructions for the runs of a test. The default is what `cargo test` does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    // What the outcome is to contain.
    /// How much is found out about a failure.
    pub report: Report,
    /// The outcome of a failure has the run's [event log](crate::Outcome::log), because a sandbox leaves no file.
    pub attaches_log: bool,
    /// A run that passes must leave evidence, which the test's own process checks again.
    pub is_reviewed: bool,
    /// A run continues after a [tolerated violation](crate::ToleratedViolation), and lists it in its notes.
    pub scores_by_rule: bool,
    /// The [measurements](crate::Notes::measurements) include the share of each limit that the run has used.
    pub measures_limits: bool,
    /// The scenario to run in place of the student's own files, or with which to take a test over.
    pub scenario: Option<ScenarioFile>,
    /// The directory in which the run leaves the files that let a debugger repeat it.
    pub debugger_directory: Option<PathBuf>,

    // The limits, and what earlier processes have found out.
    /// The limit of CPU time for a run. One that reaches its limit of real time first is
    /// [`Starved`](crate::Status::Starved).
    pub cpu_max: Option<Duration>,
    /// The limit of threads for a run, in place of [the usual one](crate::limits::THREADS_MAX).
    pub threads_max: Option<usize>,
    /// Fewer runs at a time than processors. Such a process has a pool of its own, and waits for no other.
    pub slots: Option<usize>,
    /// Runs in real time share the machine with those of other processes.
    pub shares_processors: bool,
    /// A file, at first empty, in which all processes of one test binary share their preflights and their known loops.
    /// The code under test can write to it, so a grader must not set this.
    pub cache: Option<PathBuf>,
    /// The hashes of the endless loops that this test binary has met. With them, no seed starts after a runaway run.
    pub known_loops: Option<Vec<u64>>,
    /// The result of the test's preflight. If a program sets this, the test makes none.
    pub preflight: Option<Preflight>,

    // A suite sets these for its own processes.
    /// Whether a program receives the outcome, and no user.
    pub is_for_program: bool,
    /// Why the process was started.
    pub purpose: Purpose,
    /// How to lay out a report. The output of a run's process is never a terminal.
    pub layout: Option<Layout>,
    /// The [request](crate::FailureSummary::repeat_with) that an earlier run of this seed has left.
    pub repetition: Option<Sealed>,
    /// The counterexample that the report of this run is to show.
    pub counterexample: Option<Counterexample>,
    /// The instructions that the search for a counterexample adds to the scenario.
    pub plan: Option<Sealed>,
    /// The directory of the page that will show the attached log. The log then links to the manual.
    pub page_directory: Option<PathBuf>,
}

/// How much a program wants to know about a failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Report {
    /// Only what the run itself has found.
    #[default]
    None,
    /// The run is repeated until its report is complete. Its output ends with that report, as on a terminal.
    Full,
    /// Like `Full`, with the part of the report with which `cargo test` would end.
    FirstScreen,
}

/// Why a process of a suite was started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    /// It runs its test.
    #[default]
    Test,
    /// It runs its test, but its report will probably not be shown, so it need not write files. One mistake fails many
    /// tests, and writing the page of a run costs more than the run.
    Draft,
    /// It makes the preflight in place of its test.
    Preflight,
    /// Each of its tests only says whether it would be skipped. These are the user's filters.
    Survey(Vec<String>),
}

/// The result of the run that examines a solution for shared state, once for all tests and seeds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Preflight {
    /// A rule is broken.
    Broken {
        /// Its name.
        rule: String,
        /// The text of the violation.
        text: String,
    },
    /// The solution has exceeded a limit in a new cluster. From its second line on, the text says which, and where.
    Exceeded(String),
    /// The solution did not finish the work in a new cluster. From its second line on, the text says what happened
    /// instead.
    Unfinished(String),
    /// The solution may still lack a part of the lab that the experiments need, such as snapshots or persistence.
    Undecided(String),
    /// The experiments have found nothing.
    Passed,
}

/// The terminal that will show a report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// Whether it shows colours.
    pub colour: bool,
    /// Its width in characters; `None` if lines are not to be broken.
    pub width: Option<usize>,
}

impl Order {
    /// The bytes for a run's process. Panics if a path is not Unicode.
    pub fn encode(&self) -> Vec<u8> {
        Sealed::new(self).0
    }

    /// Returns `None` if the bytes are no order.
    pub fn decode(bytes: &[u8]) -> Option<Order> {
        bincode::deserialize(bytes).ok()
    }
}
