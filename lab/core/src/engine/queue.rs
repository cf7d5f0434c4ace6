//! [`Queue`]: tries one seed of each test, and then the other seeds test by test, so that most failures show at
//! once. The result is one [`Tally`] for each test.
//! `cargo lab run` and `watch` use it, and so does [`Suite::run`], which runs a single test.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::time::Duration;

use crossbeam_channel::never;

use crate::engine::batches::Batches;
use crate::engine::protocol::Instructions;
use crate::engine::suite::{RunOptions, Seeds, Suite, TestResult};
use crate::engine::test_lines::TestLines;
use crate::engine::time::Time;
use crate::engine::workspace::{Selection, Test};
use crate::engine::{Engine, Plan, Unit, unit_size};
use crate::outcome::run::{FinishedRun, RunResult};
use crate::outcome::tally::{Outcome, Tally};
use crate::outcome::verdict::{FailedSeed, TestVerdict};

/// When this many runs of a test have failed and none has passed, the remaining seeds are skipped.
const HOPELESS: u32 = 8;
/// A run counts as slow if it uses this much CPU time. Most runs take a tenth of a second, but a new busy loop,
/// for example, is only detected after five seconds.
const SLOW: Duration = Duration::from_secs(3);
/// After this many slow failures under one rule or at one location, the queue stops.
const SLOW_MAX: u32 = 4;

/// When to skip the rest of the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// Never, because the tests are scored.
    Never,
    /// After `SLOW_MAX` slow failures with one symptom.
    AfterSlowFailures,
    AtFirstFailure,
}

struct QueuedTest {
    name: String,
    tally: Tally,
    waiting: VecDeque<u64>,
    /// The seeds that follow when those in `waiting` have their results.
    batches: Batches,
    /// Runs that failed in real time while other runs may have disturbed them. Each is repeated alone.
    doubtful: BTreeMap<u64, FinishedRun>,
    /// The number of failed runs for each rule or location.
    symptoms: BTreeMap<String, u32>,
    /// The number of processes that are running this test.
    units: u32,
    /// Whether the test failed when it last ran.
    failed_before: bool,
    has_begun: bool,
}

pub struct Queue {
    tests: Vec<QueuedTest>,
    time: Time,
    stop: Stop,
    /// `None` if the queue prints nothing.
    lines: Option<TestLines>,
}

impl Queue {
    /// A queue for the tests of the selection. `seeds` contains the seeds of each test.
    pub fn new(
        selection: &Selection,
        seeds: Vec<Batches>,
        time: Time,
        stop: Stop,
        lines: Option<TestLines>,
    ) -> Queue {
        let test = |(test, mut batches): (&Test, Batches)| {
            let mut tally = batches.tally();
            let waiting = batches.next(&mut tally).unwrap_or_default().into();
            let (name, doubtful, symptoms) =
                (selection.name_of(test).to_owned(), BTreeMap::new(), BTreeMap::new());
            QueuedTest {
                name,
                tally,
                waiting,
                batches,
                doubtful,
                symptoms,
                units: 0,
                failed_before: false,
                has_begun: false,
            }
        };
        let tests = selection.tests.iter().zip(seeds).map(test).collect();
        Queue { tests, time, stop, lines }
    }

    /// Starts with the tests that failed when they last ran, because they are the most likely to fail now.
    /// `failed_before` gets the unique name of a test.
    pub fn failed_first(mut self, failed_before: impl Fn(&str) -> bool) -> Queue {
        for test in &mut self.tests {
            test.failed_before = failed_before(&test.name);
        }
        self
    }

    /// If the queue has stopped because of slow failures, the number of those with one symptom.
    pub fn slow_failures(&self) -> Option<u32> {
        let slow =
            self.tests.iter().filter(|test| self.stop == Stop::AfterSlowFailures && test.fails_slowly());
        let mut symptoms: BTreeMap<&str, u32> = BTreeMap::new();
        for (symptom, times) in slow.flat_map(|test| &test.symptoms) {
            *symptoms.entry(symptom).or_default() += times;
        }
        symptoms.into_values().max().filter(|times| *times >= SLOW_MAX)
    }

    pub fn into_tallies(self) -> Vec<Tally> {
        let tally = |mut test: QueuedTest| {
            // An interruption may come before these runs were repeated.
            std::mem::take(&mut test.doubtful).into_iter().for_each(|(seed, run)| test.count(seed, run));
            test.tally
        };
        self.tests.into_iter().map(tally).collect()
    }

    /// Updates the display of a test and of the total.
    fn show(&mut self, test: usize) {
        let Some(lines) = &mut self.lines else { return };
        let (tests, test) = (&self.tests, &self.tests[test]);
        if test.is_over() {
            lines.finish(&test.name, &test.tally);
        } else {
            lines.update(&test.name, &test.tally, test.units > 0);
        }
        lines.board.whole(|| {
            let sum = |of: fn(&Tally) -> u32| tests.iter().map(|test| of(&test.tally)).sum::<u32>();
            let over = tests.iter().filter(|test| test.is_over()).count();
            let (tried, failed, wanted) =
                (sum(Tally::tried), sum(|tally| tally.failed), sum(|tally| tally.wanted));
            format!("{over} of {} tests, {tried} of {wanted} runs, {failed} failed", tests.len())
        });
    }
}

impl Suite {
    /// Runs a test over `seeds` up to the first failure. Blocks until the end.
    pub fn run(&self, test: &str, seeds: Seeds, options: &RunOptions) -> io::Result<TestResult> {
        let (selection, time) = (Selection::of_one(self, test)?, Time::choose(None));
        let instructions = Instructions { variables: options.variables.clone(), ..Instructions::default() };
        let instructions = instructions.with("LAB_TIMEOUT", options.limit.as_secs_f64());
        let engine = Engine { selection: &selection, time, instructions, interrupts: &never() };
        let seeds = (0..seeds.count).map(|number| seeds.first + u64::from(number)).collect();
        let mut queue = Queue::new(&selection, vec![Batches::one(seeds)], time, Stop::AtFirstFailure, None);
        engine.carry_out(None, &mut queue)?;
        let tally = queue.into_tallies().remove(0);
        let (verdict, output) = match tally.outcome() {
            Outcome::Passed | Outcome::Untested => (TestVerdict::Passed, String::new()),
            Outcome::Failed(first) => (TestVerdict::Failed(first.failure.clone()), first.report.clone()),
            Outcome::TooSlow(why) | Outcome::Inconclusive { why, .. } => {
                (TestVerdict::Unknown(why.clone()), why)
            }
            Outcome::Unfinished => (TestVerdict::Unknown("not all seeds were tried".into()), String::new()),
        };
        let (untested_runs, warnings) = (tally.warnings.untested_runs, tally.warnings.list);
        Ok(TestResult { verdict, cpu: tally.cpu, output, untested_runs, warnings })
    }
}

impl Plan for Queue {
    fn next(&mut self) -> Option<Unit> {
        let is_quiet = self.tests.iter().all(|test| test.units == 0 && test.waiting.is_empty());
        if let Some(test) = self.tests.iter().position(|test| is_quiet && !test.doubtful.is_empty()) {
            self.tests[test].units += 1;
            let seeds = self.tests[test].doubtful.keys().take(1).copied().collect();
            return Some(Unit { test, seeds });
        }
        let open = self.tests.iter_mut().enumerate().filter(|(_, queued)| !queued.waiting.is_empty());
        let (test, queued) = open
            .min_by_key(|(_, queued)| (queued.has_begun, queued.tally.failed == 0, !queued.failed_before))?;
        let size = unit_size(queued.tally.passed > 0, self.time);
        queued.has_begun = true;
        let seeds = queued.waiting.drain(..size.min(queued.waiting.len())).collect();
        queued.units += 1;
        self.show(test);
        Some(Unit { test, seeds })
    }

    fn ran(&mut self, test: usize, seed: u64, run: FinishedRun) -> io::Result<()> {
        let is_doubtful = run.may_blame_machine() && self.runs_together();
        let queued = &mut self.tests[test];
        match queued.doubtful.remove(&seed) {
            None if is_doubtful => drop(queued.doubtful.insert(seed, run)),
            earlier => {
                if let (Some(earlier), Some(lines)) = (earlier, &mut self.lines) {
                    let (name, headline) = (&queued.name, FailedSeed::new(seed, &earlier.violation).headline);
                    let alone = match run.result {
                        RunResult::Passed => "passed alone",
                        RunResult::Failed => "failed alone too",
                        RunResult::Unknown => "was inconclusive alone",
                    };
                    lines.board.print(&format!(
                        "{name}: seed {seed} failed in parallel with other tests, and {alone}. The failure \
                         was: {headline}"
                    ));
                }
                queued.count(seed, run);
            }
        }
        if let Some(lines) = &mut self.lines {
            lines.announce(&queued.name, &queued.tally, queued.tally.tried() < queued.tally.wanted);
        }
        self.show(test);
        Ok(())
    }

    fn ended(&mut self, test: usize, cpu: Duration) -> io::Result<()> {
        let queued = &mut self.tests[test];
        queued.units -= 1;
        queued.tally.cpu += cpu;
        if queued.is_over() {
            queued.waiting.extend(queued.batches.next(&mut queued.tally).unwrap_or_default());
        }
        self.show(test);
        Ok(())
    }

    fn runs_together(&self) -> bool {
        let runs = self.tests.iter().map(|test| test.tally.wanted).sum::<u32>();
        self.time == Time::Real && self.stop != Stop::AtFirstFailure && runs > 1
    }

    fn wait(&mut self) {
        self.lines.iter_mut().for_each(|lines| lines.board.wait());
    }

    fn has_enough(&self) -> bool {
        let has_failed = || self.tests.iter().any(|test| test.tally.has_first_failure());
        self.slow_failures().is_some() || self.stop == Stop::AtFirstFailure && has_failed()
    }
}

impl QueuedTest {
    fn is_over(&self) -> bool {
        self.units == 0 && self.waiting.is_empty() && self.doubtful.is_empty()
    }

    /// Whether all runs so far have failed slowly. Their CPU time arrives slightly later than their results.
    fn fails_slowly(&self) -> bool {
        self.tally.passed == 0 && self.tally.failed > 0 && self.tally.cpu >= SLOW * self.tally.failed
    }

    fn count(&mut self, seed: u64, run: FinishedRun) {
        if run.result == RunResult::Failed {
            *self.symptoms.entry(run.violation.key()).or_default() += 1;
        }
        self.tally.count(seed, run);
        if self.tally.passed == 0 && self.tally.failed >= HOPELESS {
            self.waiting.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::test_lines::line;

    fn plan(seeds: &[&[u64]]) -> Queue {
        let selection = Selection::invented(&["lab::a_2A", "lab::b_2A"][..seeds.len()]);
        let seeds = seeds.iter().map(|seeds| Batches::one(seeds.to_vec())).collect();
        Queue::new(&selection, seeds, Time::Sim, Stop::AfterSlowFailures, None)
    }

    fn run(run_result: RunResult) -> FinishedRun {
        FinishedRun { result: run_result, ..FinishedRun::unknown("it is wrong") }
    }

    /// Runs a queue in which `result_of` gives the result for each test and seed. Returns the number of runs.
    fn carried_out(plan: &mut Queue, result_of: impl Fn(usize, u64) -> RunResult) -> usize {
        carried_out_at(plan, Duration::from_millis(1), result_of)
    }

    /// Like [`carried_out`], with this CPU time for each run.
    fn carried_out_at(plan: &mut Queue, cpu: Duration, result_of: impl Fn(usize, u64) -> RunResult) -> usize {
        let mut runs = 0;
        while let Some(Unit { test, seeds, .. }) = plan.next().filter(|_| !plan.has_enough()) {
            let cpu = cpu * seeds.len() as u32;
            for seed in seeds {
                runs += 1;
                plan.ran(test, seed, run(result_of(test, seed))).unwrap();
            }
            plan.ended(test, cpu).unwrap();
        }
        runs
    }

    /// Regression test: after Ctrl-C, such a test was reported as `ok`, even if no seed had been tried.
    #[test]
    fn a_test_that_was_interrupted_is_not_ok() {
        let mut plan = plan(&[&[1, 2, 3]]);
        plan.next().unwrap();
        plan.ran(0, 1, run(RunResult::Passed)).unwrap();
        plan.ended(0, Duration::ZERO).unwrap();
        let line = line(&plan.into_tallies()[0], "a_2A", None);
        assert!(line.starts_with("stopped a_2A") && line.ends_with("1 of 3 seeds passed so far"), "{line}");
    }

    /// The order in which a queue tries its seeds, if one of them fails.
    fn order(mut plan: Queue, failing: u64) -> Vec<u64> {
        let order = std::cell::RefCell::new(Vec::new());
        carried_out(&mut plan, |_, seed| {
            order.borrow_mut().push(seed);
            if seed == failing { RunResult::Failed } else { RunResult::Passed }
        });
        order.into_inner()
    }

    #[test]
    fn each_test_gets_one_seed_first_and_a_failed_test_is_finished_next() {
        assert_eq!(order(plan(&[&[1, 2, 3], &[4, 5, 6]]), 1), [1, 4, 2, 3, 5, 6]);
        assert_eq!(order(plan(&[&[1, 2, 3], &[4, 5, 6]]), 4), [1, 4, 5, 6, 2, 3]);
    }

    #[test]
    fn a_test_that_failed_before_comes_first() {
        let plan = plan(&[&[1, 2, 3], &[4, 5, 6]]).failed_first(|test| test == "b_2A");
        assert_eq!(order(plan, 6), [4, 1, 5, 6, 2, 3]);
    }

    /// Regression test: the kill matrix named a later seed when the machine was busy.
    #[test]
    fn the_first_failure_is_known_when_all_smaller_seeds_have_ended() {
        let mut plan = Queue { stop: Stop::AtFirstFailure, ..plan(&[&[1, 2, 3]]) };
        for (seed, run_result, is_known) in
            [(2, RunResult::Failed, false), (3, RunResult::Failed, false), (1, RunResult::Passed, true)]
        {
            plan.ran(0, seed, run(run_result)).unwrap();
            assert_eq!(plan.has_enough(), is_known);
        }
    }

    #[test]
    fn a_test_that_always_fails_is_given_up_early() {
        let seeds: Vec<u64> = (1..=100).collect();
        let mut plan = plan(&[&seeds]);
        assert_eq!(carried_out(&mut plan, |_, _| RunResult::Failed), 8);
        let line = line(&plan.into_tallies()[0], "a_2A", None);
        assert!(line.contains("8 of 8 seeds failed (92 not tried)"), "{line}");
    }

    /// Regression test: twenty runs that each took many seconds to fail in the same way kept the command
    /// busy for six minutes.
    #[test]
    fn four_slow_failures_with_one_cause_end_the_queue() {
        let seeds: Vec<u64> = (1..=20).collect();
        let all = || plan(&[&seeds, &seeds]);
        let mut slow = all();
        assert_eq!(carried_out_at(&mut slow, SLOW, |_, _| RunResult::Failed), 4);
        assert_eq!(slow.slow_failures(), Some(4));
        let mut passes_too = all();
        let some_pass = |_, seed| if seed == 1 { RunResult::Passed } else { RunResult::Failed };
        assert_eq!(carried_out_at(&mut passes_too, SLOW, some_pass), 40);
        let mut graded = Queue { stop: Stop::Never, ..all() };
        assert_eq!(
            (carried_out_at(&mut graded, SLOW, |_, _| RunResult::Failed), graded.slow_failures()),
            (16, None)
        );
        assert!(all().slow_failures().is_none());
    }

    #[test]
    fn a_failure_that_no_busy_machine_explains_is_final() {
        let mut plan = Queue { time: Time::Real, ..plan(&[&[7], &[8]]) };
        assert_eq!(carried_out(&mut plan, |_, _| RunResult::Failed), 2);
    }

    #[test]
    fn a_late_run_among_parallel_runs_is_repeated_alone() {
        for (run_result, counts) in [(RunResult::Passed, (1, 0)), (RunResult::Failed, (0, 1))] {
            let mut plan = Queue { time: Time::Real, ..plan(&[&[7], &[8]]) };
            let (first, second) = (plan.next().unwrap(), plan.next().unwrap());
            let warnings = vec![suite_protocol::Warning::busy_machine()];
            plan.ran(0, 7, FinishedRun { warnings, ..run(RunResult::Failed) }).unwrap();
            plan.ended(0, Duration::ZERO).unwrap();
            assert!(plan.next().is_none(), "the other is under way");
            plan.ran(1, 8, run(RunResult::Passed)).unwrap();
            plan.ended(1, Duration::ZERO).unwrap();
            assert_eq!((plan.next(), second.test), (Some(first), 1));
            plan.ran(0, 7, run(run_result)).unwrap();
            plan.ended(0, Duration::ZERO).unwrap();
            assert!(plan.next().is_none());
            let tally = &plan.into_tallies()[0];
            assert_eq!((tally.passed, tally.failed), counts);
        }
    }

    /// Regression test: `cargo lab run --policy` ignored the limit for all runs of a test.
    #[test]
    fn a_graded_test_is_held_to_its_cpu_time() {
        let second = Duration::from_secs(1);
        let graded = |limit, may_lack_seeds| {
            let mut plan = Queue { stop: Stop::Never, ..plan(&[&[]]) };
            let mut batches = Batches::graded(&[1, 2, 3, 4, 5], 5, limit * second);
            batches.may_lack_seeds = may_lack_seeds;
            let test = &mut plan.tests[0];
            test.tally = batches.tally();
            test.waiting = batches.next(&mut test.tally).unwrap().into();
            test.batches = batches;
            let runs = carried_out_at(&mut plan, second, |_, _| RunResult::Passed);
            (runs, line(&plan.into_tallies()[0], "a_2A", None)[..8].trim().to_owned())
        };
        assert_eq!(graded(2, false), (3, "FAILED".into()));
        assert_eq!(graded(4, false), (5, "ok".into()));
        assert_eq!(graded(4, true), (5, "unknown".into()));
        assert_eq!(graded(5, true), (5, "ok".into()));
    }
}
