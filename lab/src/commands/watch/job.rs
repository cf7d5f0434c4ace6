//! [`Job`]: the tests that run after a save, in a thread that can be stopped at any time.
//!
//! A job runs the tests of the first step that is not done, and then of the next steps, as long as they pass.
//! After that, it repeats the tests that passed with earlier sources, with fewer seeds. The earlier steps of the
//! current lab also get one seed at the start, as a smoke test. At the first step of a lab, the previous lab is
//! repeated at the start instead. The job stores each result for `cargo lab status`. Before all tests, it runs the
//! counterexample of the last failure and the saved scenarios, which take only milliseconds.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::commands::play::{CounterexampleVerdict, saved, try_last_counterexample};
use crate::tracking::saved_results::{Progress, Sources, State};
use crate::tracking::step_order::{At, StepOrder};
use crossbeam_channel::{Receiver, Sender, bounded};
use lab_core::course::labs::{Lab, Package};
use lab_core::course::test_names;
use lab_core::engine::batches::Batches;
use lab_core::engine::compile::{BuildEvent, CompilerWarning, NotBuilt, build_reporting};
use lab_core::engine::protocol::Instructions;
use lab_core::engine::queue::{Queue, Stop};
use lab_core::engine::recorded_run::{Recorded, Recording, with_counterexample, with_first_screen};
use lab_core::engine::self_test;
use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::{Selection, Test, is_named_by_course};
use lab_core::engine::{Engine, Over, Plan, Unit, fresh_seed, usual_seeds};
use lab_core::grading::preview::Preview;
use lab_core::outcome::locations::InspectAdvice;
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::tally::{FirstFailure, Tally};
use lab_core::outcome::verdict::TestVerdict;
use lab_core::outcome::warnings::RelaxedCheck;
use lab_core::system::signals::is_closed;

/// The number of seeds for a test that has passed before.
const SEEDS_AGAIN: u32 = 3;

/// The log lines that the recording of a failure keeps.
const LOG_LEVEL: &str = "debug";

/// How thoroughly tests are tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Depth {
    /// One seed, which is too little to count as a pass.
    Smoke,
    /// [`SEEDS_AGAIN`] seeds.
    Again,
    /// As many seeds as in `cargo lab run`.
    Full,
}

/// Events that a job reports.
#[derive(Debug)]
pub(crate) enum News {
    Building(Package),
    /// `done` of the `of` crates that the package's suite needs are built.
    Compiled {
        package: Package,
        done: usize,
        of: usize,
    },
    Warned(CompilerWarning),
    /// A message about a file whose tests are not built.
    Unbuilt(String),
    /// The compiler's errors.
    NotBuilt(Vec<String>),
    /// A test is running. `over` of the `of` runs have ended, counted over all tests that run together.
    Trying {
        test: String,
        over: usize,
        of: usize,
    },
    /// The stored results have changed. These tests have passed.
    Noted(Vec<String>),
    Failed(Box<FailedTest>),
    /// The last counterexample was run with the present code.
    Counterexample(CounterexampleVerdict),
    /// A saved scenario did not pass.
    Scenario(saved::NotPassed),
    /// Mechanisms of the simulator that do not work, if any.
    Limitations(BTreeSet<RelaxedCheck>),
    /// The grader's notes on the tree.
    Checked(Preview),
    /// A problem with the machine or the tree.
    Trouble(String),
    Done,
}

impl News {
    /// Whether this is one of the frequent events that only advance a counter.
    pub(crate) fn is_progress(&self) -> bool {
        matches!(self, News::Compiled { .. } | News::Trying { over: 1.., .. })
    }
}

/// A failure to show to the user.
#[derive(Clone, Debug)]
pub(crate) struct FailedTest {
    /// The name of the test in commands.
    pub(crate) test: String,
    pub(crate) first: FirstFailure,
    /// The full recording of the failed run, once the run has been repeated.
    pub(crate) recorded: Option<Recorded>,
}

impl FailedTest {
    /// The first screen of the report, as `cargo test` shows it. `None` until the run has been recorded.
    pub(crate) fn first_screen(&self) -> Option<String> {
        let recorded = self.recorded.as_ref().filter(|run| matches!(run.verdict, TestVerdict::Failed(_)))?;
        // A small screen has no room for empty lines.
        Some(recorded.report_text().trim_start().replace("\n\n", "\n")).filter(|text| !text.is_empty())
    }

    pub(crate) fn inspect_advice(&self) -> Option<&InspectAdvice> {
        self.recorded.as_ref()?.located.diagnosis.advice.as_ref()
    }
}

/// Dropping a job also stops it soon.
#[derive(Debug)]
pub(crate) struct Job {
    /// Closed to stop the job.
    stop: Option<Sender<()>>,
    thread: JoinHandle<()>,
}

impl Job {
    /// Starts a job. With `all`, the earlier steps get as many seeds as the current one. `send` receives all
    /// events. The last one is [`News::Done`], unless the job is stopped.
    pub(crate) fn start(
        course: Arc<StepOrder>,
        all: bool,
        send: impl Fn(News) + Send + 'static,
    ) -> io::Result<Job> {
        let (stop, stopped) = bounded(0);
        let work = move || {
            let sources = Sources::read(&course.root);
            let root = course.root.clone();
            let preview = Some(thread::spawn(move || Preview::in_course(&root)));
            let mut work = Work {
                course,
                sources,
                preview,
                all,
                stopped,
                suites: BTreeMap::new(),
                has_build_errors: false,
                send: Box::new(send),
            };
            if let Err(error) = work.run() {
                (work.send)(News::Trouble(error.to_string()));
            }
            work.send_preview();
            if !is_closed(&work.stopped) {
                (work.send)(News::Done);
            }
        };
        let thread = thread::Builder::new().name("job".into()).spawn(work)?;
        Ok(Job { stop: Some(stop), thread })
    }

    /// Stops the job and waits up to one second for its end.
    pub(crate) fn end(mut self) {
        const PATIENCE: Duration = Duration::from_secs(1);
        self.stop = None;
        let begun = Instant::now();
        while !self.thread.is_finished() && begun.elapsed() < PATIENCE {
            thread::sleep(Duration::from_millis(5));
        }
    }
}

struct Work {
    course: Arc<StepOrder>,
    /// Read just before the build, so they may be slightly older than the built sources.
    sources: Sources,
    /// Makes the grader's checks while the first suite is built.
    preview: Option<JoinHandle<Preview>>,
    all: bool,
    stopped: Receiver<()>,
    suites: BTreeMap<Package, Suite>,
    has_build_errors: bool,
    send: Box<dyn Fn(News)>,
}

impl Work {
    fn run(&mut self) -> io::Result<()> {
        let course = self.course.clone();
        let root = &course.root;
        let mut tried = BTreeSet::new();
        let (mut all_passed, mut lab) = (true, None);
        while let Some(at) = course.present(&Progress::read(root)?, &self.sources) {
            // A lab is finished when all its tests pass with the same sources.
            if all_passed && lab.replace(at.lab).is_some_and(|lab| lab != at.lab) {
                all_passed = self.try_again(false)?;
            }
            // A step that was tried and is still open was inconclusive.
            if !all_passed || !tried.insert(at) {
                break;
            }
            all_passed = (tried.len() > 1 || self.try_previous_lab(at)? && self.smoke_test(at)?)
                && self.try_tests(course.lab(at), &course.step(at).tests, Depth::Full)?;
        }
        self.try_again(self.all)?;
        // Saved scenarios run when their suite is built, which no test may have needed.
        for package in Package::all().filter(|package| !saved::files(root, *package).is_empty()) {
            if !self.has_build_errors && !is_closed(&self.stopped) {
                self.suite(package)?;
            }
        }
        Ok(())
    }

    /// Repeats the previous lab, if this step is the first of its lab and has never passed. The student may still be
    /// editing the finished lab. The unwritten step fails with any code, so its failure would send them to the wrong
    /// task. Returns whether all passed.
    fn try_previous_lab(&mut self, at: At) -> io::Result<bool> {
        // In real time, a whole lab would delay the result of the step by minutes.
        if at.step > 0 || at.lab <= self.course.first.unwrap_or_default() || Time::choose(None) == Time::Real
        {
            return Ok(true);
        }
        let progress = Progress::read(&self.course.root)?;
        let tests = self.passed_tests(at.lab - 1, &progress, false);
        if tests.is_empty() || self.course.step(at).tests.iter().any(|test| progress.had_passed(test)) {
            return Ok(true);
        }
        self.try_tests(self.course.labs[at.lab - 1].0, &tests, Depth::Again)
    }

    /// Tries one seed of a step and of the earlier steps of its lab, so that a regression need not wait for
    /// all seeds of the step. Returns whether all passed.
    fn smoke_test(&mut self, at: At) -> io::Result<bool> {
        let step = &self.course.step(at).tests;
        let mut others = self.passed_tests(at.lab, &Progress::read(&self.course.root)?, false);
        others.retain(|test| self.course.find(test).is_some_and(|(its_step, _)| its_step < at));
        // In real time, the other tests would delay the result of the step by minutes.
        if others.is_empty() || Time::choose(None) == Time::Real {
            return Ok(true);
        }
        let tests = [step.clone(), others].concat();
        self.try_tests(self.course.lab(at), &tests, Depth::Smoke)
    }

    /// The tests of the lab with this index that passed with earlier sources, or with `all`, with any sources.
    fn passed_tests(&self, lab: usize, progress: &Progress, all: bool) -> Vec<String> {
        let (lab, steps) = &self.course.labs[lab];
        let tests = steps.steps.iter().flat_map(|step| &step.tests).filter(|test| {
            let state = progress.of(test, self.sources.of(lab.package()));
            state == State::Stale || all && matches!(state, State::Passed { .. })
        });
        tests.cloned().collect()
    }

    /// Repeats the tests that passed with earlier sources. With `all`, also repeats those that passed with
    /// the current ones. Builds suites only for labs whose failure would be shown. Returns whether all passed.
    fn try_again(&mut self, all: bool) -> io::Result<bool> {
        let course = self.course.clone();
        let mut all_passed = true;
        for (index, (lab, _)) in course.labs.iter().enumerate() {
            if is_closed(&self.stopped) || self.has_build_errors {
                return Ok(false);
            }
            let progress = Progress::read(&course.root)?;
            let last = course.present(&progress, &self.sources).map_or(index, |at| at.lab);
            let is_shown = (course.first.unwrap_or_default()..=last).contains(&index);
            let tests = self.passed_tests(index, &progress, all);
            if !tests.is_empty() && (is_shown || self.suites.contains_key(&lab.package())) {
                all_passed &= self.try_tests(*lab, &tests, if all { Depth::Full } else { Depth::Again })?;
            }
        }
        Ok(all_passed)
    }

    fn send_preview(&mut self) {
        match self.preview.take().map(JoinHandle::join) {
            Some(Ok(preview)) => (self.send)(News::Checked(preview)),
            Some(Err(_)) => {
                (self.send)(News::Trouble("the project could not be checked for the grader".into()))
            }
            None => {}
        }
    }

    /// The suite of a package, built if necessary. Returns `None` if the build fails or is stopped. A failure
    /// is reported as an event.
    fn suite(&mut self, package: Package) -> io::Result<Option<Suite>> {
        if let Some(suite) = self.suites.get(&package) {
            return Ok(Some(suite.clone()));
        }
        (self.send)(News::Building(package));
        let report = |event| match event {
            BuildEvent::Progress { done, of } => (self.send)(News::Compiled { package, done, of }),
            BuildEvent::Warning(warning) => (self.send)(News::Warned(warning)),
        };
        let built = build_reporting(&self.course.root, package, &self.stopped, &report);
        self.send_preview();
        test_names::unbuilt(&self.course.root, package).into_iter().map(News::Unbuilt).for_each(&self.send);
        match built {
            Ok(binary) => {
                let suite = Suite::open(binary, package, &self.course.root)?;
                self.suites.insert(package, suite.clone());
                let limitations = self_test::limitations(std::slice::from_ref(&suite), Time::choose(None));
                (self.send)(News::Limitations(limitations));
                if Time::choose(None) == Time::Sim {
                    try_last_counterexample(&suite)?
                        .into_iter()
                        .for_each(|verdict| (self.send)(News::Counterexample(verdict)));
                }
                self.try_scenarios(&suite)?;
                Ok(Some(suite))
            }
            Err(NotBuilt::Errors(errors)) => {
                self.has_build_errors = true;
                (self.send)(News::NotBuilt(errors));
                Ok(None)
            }
            Err(NotBuilt::Stopped) => Ok(None),
            Err(NotBuilt::Trouble(error)) => Err(io::Error::other(error)),
        }
    }

    /// Runs the saved scenarios, up to the first that neither passes nor is skipped.
    fn try_scenarios(&self, suite: &Suite) -> io::Result<()> {
        let files = saved::files(&self.course.root, suite.package());
        for file in files.iter().take_while(|_| !is_closed(&self.stopped)) {
            if let Some(result) = saved::run(suite, file, Time::choose(None))? {
                let is_skipped = result.is_skipped;
                (self.send)(News::Scenario(result));
                if !is_skipped {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Runs tests of a lab up to the first failure. Returns whether all passed.
    fn try_tests(&mut self, lab: Lab, names: &[String], depth: Depth) -> io::Result<bool> {
        let package = lab.package();
        let Some(suite) = self.suite(package)? else { return Ok(false) };
        let all = suite.of(lab);
        let full =
            names.iter().flat_map(|name| all.iter().filter(move |test| is_named_by_course(test, name)));
        let tests = Vec::from_iter(full.map(|name| Test { name: (*name).to_owned(), lab, suite: 0 }));
        if !names.iter().all(|name| tests.iter().any(|test| test.short_name() == name)) {
            return Err(io::Error::other(format!(
                "the steps of {lab} name tests that its suite does not have"
            )));
        }
        let selection = Selection { suites: vec![suite], tests };
        let names = &Vec::from_iter(selection.tests.iter().map(|test| selection.name_of(test).to_owned()));
        let time = Time::choose(None);
        let progress = Progress::read(&self.course.root)?;
        let first = fresh_seed()?;
        let count = match depth {
            Depth::Smoke => 1,
            Depth::Again => SEEDS_AGAIN,
            Depth::Full => usual_seeds(time, package),
        };
        let seeds = |name: &String| {
            // The seed of the last failure is the most likely to fail again.
            let fresh = (0..count).map(|number| first.wrapping_add(number.into()));
            let failed = progress.failed_seed(name);
            failed.into_iter().chain(fresh.filter(|seed| Some(*seed) != failed)).collect()
        };
        let seeds: Vec<Vec<u64>> = names.iter().map(seeds).collect();
        let of = seeds.iter().map(Vec::len).sum();
        (self.send)(News::Trying { test: names[0].clone(), over: 0, of });
        let batches = seeds.into_iter().map(Batches::one).collect();
        let queue = Queue::new(&selection, batches, time, Stop::AtFirstFailure, None)
            .failed_first(|test| progress.failed_seed(test).is_some());
        let mut reporting = ReportingQueue { queue, names, over: 0, of, send: &self.send };
        let engine = Engine {
            selection: &selection,
            time,
            instructions: Instructions::default(),
            interrupts: &self.stopped,
        };
        if engine.carry_out(None, &mut reporting)? == Over::Interrupted {
            return Ok(false);
        }
        let tallies = reporting.queue.into_tallies();
        let relaxed = tallies.iter().flat_map(|tally| tally.warnings.relaxed());
        (self.send)(News::Limitations(relaxed.filter(RelaxedCheck::is_limitation).collect()));
        self.note(package, names, &tallies, depth)?;
        let failed = tallies.iter().enumerate().find_map(|(at, tally)| Some((at, tally.first.as_ref()?)));
        let Some((place, first)) = failed else {
            return Ok(tallies.iter().all(|tally| tally.outcome().is_pass()));
        };
        let report = FailedTest { test: names[place].clone(), first: first.clone(), recorded: None };
        (self.send)(News::Failed(Box::new(report.clone())));
        if time == Time::Sim {
            self.record(&selection, place, report, time)?;
        }
        Ok(false)
    }

    /// Stores the results of all tests that were tried to the end. Of a smoke test, stores only failures.
    fn note(&self, package: Package, names: &[String], tallies: &[Tally], depth: Depth) -> io::Result<()> {
        let mut passed = Vec::new();
        Progress::update(&self.course.root, |progress| {
            for (name, tally) in names.iter().zip(tallies) {
                if tally.outcome().is_pass() {
                    let counts =
                        progress.accepts_pass(name, self.sources.of(package), tally, Time::choose(None));
                    if depth == Depth::Smoke || !counts {
                        continue;
                    }
                    // The test has also passed with the seed that failed before.
                    progress.take_back(name);
                    passed.push(name.clone());
                }
                progress.note_tally(name, self.sources.of(package), tally);
            }
        })?;
        (self.send)(News::Noted(passed));
        Ok(())
    }

    /// Repeats the failed run with everything recorded.
    fn record(
        &self,
        selection: &Selection,
        place: usize,
        mut report: FailedTest,
        time: Time,
    ) -> io::Result<()> {
        let test = &selection.tests[place];
        // Log everything that the code writes. This does not change the run.
        let mut instructions =
            with_first_screen(Instructions::default()).with("LAB_TIME", time).with("LAB_LOG", LOG_LEVEL);
        instructions.variables.push(with_counterexample());
        let (suite, seed) = (selection.suite(test), report.first.failure.seed);
        let recorded = Recording { suite, test: &test.name, seed: seed.into(), instructions }.make()?;
        // After a stop, the stored results belong to the next job.
        if let (TestVerdict::Failed(repeated), false) = (&recorded.verdict, is_closed(&self.stopped)) {
            report.first.failure.taught_rule.clone_from(&repeated.taught_rule);
            Progress::store_finding(&self.course.root, &report.test, repeated)?;
        }
        (self.send)(News::Failed(Box::new(FailedTest { recorded: Some(recorded), ..report })));
        Ok(())
    }
}

/// A queue that also reports its progress.
struct ReportingQueue<'a> {
    queue: Queue,
    names: &'a [String],
    over: usize,
    of: usize,
    send: &'a dyn Fn(News),
}

impl Plan for ReportingQueue<'_> {
    fn next(&mut self) -> Option<Unit> {
        self.queue.next()
    }

    fn ran(&mut self, test: usize, seed: u64, run: FinishedRun) -> io::Result<()> {
        let name = &self.names[test];
        if run.result == RunResult::Unknown {
            let why = format!("{name} with seed {seed} was inconclusive: {}", run.text);
            return Err(io::Error::other(why));
        }
        self.over += 1;
        (self.send)(News::Trying { test: name.clone(), over: self.over, of: self.of });
        self.queue.ran(test, seed, run)
    }

    fn ended(&mut self, test: usize, cpu: Duration) -> io::Result<()> {
        self.queue.ended(test, cpu)
    }

    fn has_enough(&self) -> bool {
        self.queue.has_enough()
    }
}
