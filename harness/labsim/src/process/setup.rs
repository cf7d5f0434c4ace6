//! [`Setup`]: the options of a test after the user's variables, and one run of it in this process.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::panic::resume_unwind;
use std::sync::{Mutex, Once, PoisonError};
use std::time::Instant;

use super::child::Assignment;
use super::child_messages::Finished;
use super::children::Children;
use super::env_vars::EnvVars;
use super::host::{Host, known_loops};
use super::terminal::{is_captured, show};
use super::verdict::{self, Obstacle, Verdict};
use crate::platform::{self, give_up, real_time};
use crate::sim::options::{Options, Schedule};
use crate::sim::report::{RunFailure, RunReport};

/// The body of a test. It returns a summary of one line.
pub type Body = Box<dyn FnOnce(RunInfo) -> String + Send>;

/// Is called after a run, outside of it. It may change the result, and returns the [payload](Finished::payload).
pub type After<'a, Payload = Vec<u8>> = Box<dyn FnOnce(&mut RunReport<String>) -> Payload + 'a>;

/// Information for the body about its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunInfo {
    /// The test must derive all its random choices from this seed.
    pub seed: u64,
    /// Whether time is virtual.
    pub simulated: bool,
}

/// A test with all its settings.
#[derive(Debug)]
pub struct Setup {
    /// The test's full name.
    pub name: String,
    /// The options of each run, except for its seed.
    pub options: Options,
    /// The user's variables.
    pub vars: EnvVars,
    /// Whether runs take real time.
    pub real: bool,
    /// The notes and warnings about the environment.
    pub notes: Vec<String>,
}

impl Setup {
    /// Applies the user's variables to `options`. `known` are those that begin with `LAB_` and that other code reads.
    /// Fails the test if one is malformed.
    pub fn read(name: &str, mut options: Options, known: &[&str]) -> Setup {
        // A child gets its settings with its task.
        Assignment::received();
        let (vars, mut notes) = EnvVars::read(known).unwrap_or_else(|error| {
            eprintln!("{error}");
            resume_unwind(Box::new(error.to_string()))
        });
        options.handover = vars.handover;
        options.schedule = Schedule::of_environment().unwrap_or(options.schedule);
        // Under a debugger, real time passes while the user thinks.
        options.wall_max = if platform::debugged() {
            std::time::Duration::MAX
        } else {
            vars.timeout.unwrap_or(options.wall_max)
        };
        options.memory_max = vars.memory_max.unwrap_or(options.memory_max);
        options.cpu_max = Host::get().cpu_max.unwrap_or(options.cpu_max);
        let unsupported = platform::unsupported().filter(|_| !vars.real_time);
        notes.extend(unsupported.map(|reason| format!("note: runs take real time: {reason}")));
        Setup { name: name.to_owned(), options, real: vars.real_time || unsupported.is_some(), vars, notes }
    }

    /// The task of this process, if it is a child for this test.
    pub fn assignment(&self) -> Option<&'static Assignment> {
        Assignment::received().filter(|assignment| assignment.task.test == self.name)
    }

    /// Makes the run of a child, sends its result to the parent, and ends the process.
    pub fn carry_out(mut self, assignment: &Assignment, body: Body, after: After<'_>) -> ! {
        assignment.begin();
        self.options.record = assignment.task.record;
        assignment.answer(&self.run(assignment.task.seed, Some(&assignment.task.locks), body, after))
    }

    /// Shows the notes about the environment, unless another test has.
    pub fn show_notes(&self) {
        static ONCE: Once = Once::new();
        ONCE.call_once(|| self.notes.iter().for_each(|note| show(note)));
    }

    /// Whether the test must [run here](Self::run_here), as under a debugger.
    pub fn is_in_process(&self) -> bool {
        self.vars.in_process || platform::debugged()
    }

    /// The user's seeds, or else fresh ones. `usual` is their number in virtual time.
    pub fn seeds(&self, usual: u32) -> Vec<u64> {
        let (first, usual) = match &self.vars.seed {
            Some((seed, _)) => (*seed, 1),
            None => (fresh_seed(), if self.real { 1 } else { usual }),
        };
        (0..self.vars.runs.unwrap_or(usual)).map(|number| first.wrapping_add(number.into())).collect()
    }

    /// The way to start this test's children. Panics at the second call for a name, because all children would run
    /// the body of the first.
    pub fn children(&self) -> Children {
        static CALLED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
        let (test, wall_max) = (self.name.clone(), self.options.wall_max);
        let is_first = CALLED.lock().unwrap_or_else(PoisonError::into_inner).insert(test.clone());
        assert!(is_first, "labsim::Test::run was called twice under the name {test:?}");
        Children { test, wall_max, real: self.real, check: self.vars.check, variables: Vec::new() }
    }

    /// Makes a run without a process of its own.
    pub fn run_here(&self, seed: u64, body: Body, after: After<'_>) -> Finished {
        self.run(seed, None, body, after)
    }

    fn run(&self, seed: u64, locks: Option<&[u64]>, body: Body, after: After<'_>) -> Finished {
        let options = Options { seed, ..self.options.clone() };
        let run = RunInfo { seed, simulated: !self.real };
        let mut report = if self.real {
            real_time::run(&options, move || body(run))
        } else {
            platform::run(&options, locks, move || body(run))
        };
        if let Some(undecided) = obstacle(&report, &options) {
            return undecided;
        }
        // Read how the run has ended now, because `after` may replace its result.
        let is_late = matches!(report.result, Err(RunFailure::WallLimit(..)));
        let has_ended_process = matches!(report.result, Err(RunFailure::ProcessEnded(..)));
        let is_at_resource_limit =
            matches!(report.result, Err(RunFailure::MemoryLimit(..))) || report.excess().is_some();
        let is_runaway = is_runaway(&report);
        let payload = if report.unfinished { Vec::new() } else { after(&mut report) };
        Finished { is_late, has_ended_process, is_at_resource_limit, is_runaway, payload, ..finished(report) }
    }
}

/// Prints the text of a failed test, and unwinds without the message of a panic, which would show a location here.
pub fn fail_test(text: &str) -> ! {
    // The test harness ends the line of a captured output itself.
    print!("{text}{}", if is_captured() && !text.ends_with('\n') { "" } else { "\n" });
    resume_unwind(Box::new(String::new()))
}

/// The result of a run that has not passed, if the machine is the reason or may be.
fn obstacle(report: &RunReport<String>, options: &Options) -> Option<Finished> {
    match &report.result {
        Ok(_) => None,
        // In real time, a run that waits for ever looks the same as one that gets no processor.
        Err(RunFailure::WallLimit(wall, _)) if report.simulated => {
            let cpu = platform::cpu_with_children();
            let is_undecided =
                Verdict::of_late_run(cpu, options.wall_max, Host::get().cpu_max).is_undecided();
            is_undecided.then(|| Finished::undecided(Obstacle::NoTime, verdict::lack_of_time(cpu, *wall)))
        }
        Err(_) if report.excess().is_some() => None,
        Err(_) => give_up::noted_refusal().map(|why| Finished::undecided(Obstacle::Refusal, why.to_owned())),
    }
}

/// Whether a run has failed at a limit or with threads that hang. Its text then needs stacks, which take longer to
/// read than several runs that pass. A failed run that has filled much memory, as with a huge message of a panic, takes
/// as long.
fn is_runaway(report: &RunReport<String>) -> bool {
    const COSTLY_BYTES: usize = 128 << 20;
    match report.result {
        // A busy machine can cause this limit.
        Ok(_) | Err(RunFailure::WallLimit(..)) => false,
        Err(RunFailure::Reported(_) | RunFailure::Panicked(_)) => {
            !report.stuck.is_empty() || report.excess().is_some() || report.memory_peak >= COSTLY_BYTES
        }
        Err(_) => true,
    }
}

fn finished(report: RunReport<String>) -> Finished {
    let mut text = String::new();
    let verdict = if report.result.is_ok() { Verdict::Passed } else { Verdict::Failed };
    match &report.result {
        Ok(summary) => text += summary,
        Err(failure) => {
            // An earlier panic is the more likely cause.
            let reported = matches!(failure, RunFailure::Reported(_));
            if let Some(first) = report.panics.first().filter(|_| !reported) {
                if !failure.to_string().starts_with(&first.to_string()) {
                    let _ = writeln!(text, "first, {first}\nthen, ");
                }
            }
            let _ = write!(text, "{failure}");
            if !report.stuck.is_empty() {
                let _ = writeln!(text, "\nthreads that have waited long for a lock:");
                report.stuck.iter().for_each(|thread| text += &thread.to_string());
            }
        }
    }
    Finished {
        verdict,
        text,
        simulated: report.simulated,
        known_loops: known_loops(&[]),
        elapsed: report.elapsed,
        trace: report.trace,
        switches: report.switches,
        threads: report.threads as u64,
        names: report.names,
        locks: report.locks,
        unfinished: report.unfinished,
        steps: report.steps.iter().map(|step| [u64::from(step.thread), step.now, step.hash]).collect(),
        limitations: report.limitations.iter().map(ToString::to_string).collect(),
        ..Finished::default()
    }
}

/// A new seed, very likely unused before, and short enough to type.
fn fresh_seed() -> u64 {
    static DRAWN: Mutex<u64> = Mutex::new(0);
    let mut drawn = DRAWN.lock().unwrap_or_else(PoisonError::into_inner);
    *drawn += 1;
    let hasher = std::hash::RandomState::new();
    let draw = std::hash::BuildHasher::hash_one(&hasher, (*drawn, Instant::now()));
    draw >> 33
}
