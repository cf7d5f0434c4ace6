//! [`Test`], the interface for `#[test]` functions: seeds, child processes, and one readable result.

use std::any::type_name;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use super::build_id::build_difference;
use super::child_messages::Ended;
use super::real_time_slots::together;
use super::setup::{Body, RunInfo, Setup, fail_test};
use super::summary::{failure_with_command, success, undecided};
use super::terminal::{is_new, print_output, show, show_wait};
use super::verdict::{NOT_JUDGED, Verdict};
use crate::sim::options::Options;
use crate::sim::report::RunReport;

/// One test. Its body runs once per seed, each time in a new process.
///
/// ```no_run
/// # fn body() {}
/// // In a #[test] function named `transfers`:
/// labsim::Test::new("transfers").runs(8).run(|run| {
///     // Threads, sleeps, locks: all in virtual time, in an order drawn from run.seed.
///     String::from("all transfers accounted for")
/// });
/// ```
pub struct Test {
    name: String,
    runs: u32,
    options: Options,
    after: super::After<'static, ()>,
}

impl Test {
    /// `name` is the test's full name, as `cargo test -- --list` shows it; see also [`name_of`].
    pub fn new(name: &str) -> Test {
        Test { name: name.to_owned(), runs: 1, options: Options::new(0), after: Box::new(|_| ()) }
    }

    /// The default number of seeds if the environment does not set it. 1 if this is not called, and in real
    /// time.
    pub fn runs(mut self, runs: u32) -> Test {
        self.runs = runs.max(1);
        self
    }

    /// Sets limits and the schedule. The environment determines the seed, the hand-over and the recording.
    pub fn options(mut self, options: Options) -> Test {
        self.options = options;
        self
    }

    /// Calls `after` after the run, outside of it but in the same process, whether it has passed or failed. Use it to
    /// write files or to check data from the run without taking virtual time. It may change the result.
    pub fn after(mut self, after: impl FnOnce(&mut RunReport<String>) + 'static) -> Test {
        self.after = Box::new(after);
        self
    }

    /// Runs the test. Returns if all seeds passed. Otherwise prints the failure and the command that
    /// reproduces it, and unwinds without a further message. `body` returns a one-line summary.
    ///
    /// If no seed fails, but [the machine](crate#limits) keeps one from a verdict, this says so and ends the process
    /// with the exit code 3.
    ///
    /// Call this only once, directly in a test function: in the child process it does not return.
    pub fn run(self, body: impl FnOnce(RunInfo) -> String + Send + 'static) {
        self.run_boxed(Box::new(body));
    }

    /// This function is not generic, so it is compiled once and not again for each test.
    fn run_boxed(self, body: Body) {
        let Test { name, runs, options, after } = self;
        let setup = Setup::read(&name, options, &[]);
        let after = Box::new(|report: &mut _| {
            after(report);
            Vec::new()
        });
        if let Some(assignment) = setup.assignment() {
            setup.carry_out(assignment, body, after);
        }
        setup.show_notes();
        if let Some((seed, Some(origin))) = &setup.vars.seed {
            build_difference(*seed, origin).iter().for_each(|note| println!("{note}"));
        }
        let seeds = setup.seeds(runs);
        let results = if setup.is_in_process() {
            vec![(seeds[0], Ended { finished: setup.run_here(seeds[0], body, after), output: String::new() })]
        } else {
            in_children(&setup, &seeds)
        };
        conclude(&setup, &results);
    }
}

/// The results in the order of the seeds. No run starts after one that has not passed.
fn in_children(setup: &Setup, seeds: &[u64]) -> Vec<(u64, Ended)> {
    let (children, results) = (setup.children(), Mutex::new(Vec::new()));
    let work = |seed| {
        let run = || children.run(seed, Vec::new());
        let ended = if setup.real { together(run).0 } else { run() };
        let has_passed = ended.finished.has_passed();
        results.lock().unwrap_or_else(PoisonError::into_inner).push((seed, ended));
        has_passed
    };
    children.for_each(seeds, &work, &show_wait);
    let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    results.sort_by_key(|(seed, _)| seed.wrapping_sub(seeds[0]));
    results
}

/// Shows the first run that has failed, or else the first without a verdict, or else the first.
fn conclude(Setup { name, real, .. }: &Setup, results: &[(u64, Ended)]) {
    let limitations = results.iter().flat_map(|(_, ended)| &ended.finished.limitations);
    limitations.filter(|text| is_new(text)).for_each(|text| show(&format!("note: {text}")));
    let rank = |(_, ended): &&(u64, Ended)| (!ended.finished.has_failed(), ended.finished.has_passed());
    let (seed, Ended { finished, output }) = results.iter().min_by_key(rank).expect("a test has a seed");
    match finished.verdict {
        Verdict::Passed => {
            print_output(output);
            println!("{}", success(name, *seed, results.len(), finished));
            // This is how any code under test can show a warning.
            let lines = results.iter().flat_map(|(_, ended)| ended.output.lines());
            BTreeSet::from_iter(lines.filter(|line| line.starts_with("warning: ")))
                .into_iter()
                .for_each(show);
        }
        Verdict::Failed => {
            print_output(output);
            let text = failure_with_command(name, *seed, *real, &finished.text);
            finished.abort_if_ending(|| text.clone());
            fail_test(&text);
        }
        Verdict::Undecided(_) => {
            // The test harness knows only "ok" and "FAILED", and both would be false.
            show(&format!("\n{}", undecided(name, &finished.text)));
            std::process::exit(NOT_JUDGED);
        }
    }
}

/// The test harness's name for the function that contains the closure `body`: `module::function`, without the
/// crate.
pub fn name_of<F>(_body: &F) -> String {
    let path = type_name::<F>();
    let path = path.split("::{{closure}}").next().unwrap_or(path);
    path.split_once("::").map_or(path, |(_, rest)| rest).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closure_names_its_function() {
        assert_eq!(name_of(&|| ()), "process::test::tests::a_closure_names_its_function");
        let nested = || name_of(&|| ());
        assert_eq!(nested(), "process::test::tests::a_closure_names_its_function");
    }
}
