//! [`StressPlan`]: tries the seeds from 1 upwards, and advances all tests evenly.
//!
//! The user may stop the command at any moment. So each test gets one seed before any gets a second, and later no test
//! is more than half ahead of another.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use lab_core::engine::test_lines::TestLines;
use lab_core::engine::workspace::{Selection, Test};
use lab_core::engine::{Plan, Unit};
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::tally::Tally;

use super::state::State;
use super::time_left::{Estimate, roughly};

/// The maximum number of seeds that a process of a suite gets at a time.
pub(super) const UNIT: usize = 64;
/// The interval between writes of the results.
const WRITE_EVERY: Duration = Duration::from_secs(5);

/// The limits of a plan.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    /// The number of seeds for each test, including those of earlier sessions. Without it, the plan has no
    /// end.
    pub(super) seeds: Option<u64>,
    /// The maximum number of seeds for a process.
    pub(super) unit: usize,
    pub(super) until_fail: bool,
    /// The time limit of the tests.
    pub(super) time_max: Option<Duration>,
}

pub(super) struct StressPlan<'a> {
    selection: &'a Selection,
    state: &'a mut State,
    pace: Pace,
    lines: TestLines,
    tests: Vec<StressedTest>,
    /// The conclusive runs since `begun`, and those of them that failed.
    runs: u64,
    failed: u64,
    begun: Instant,
    written: Instant,
}

struct StressedTest {
    /// It includes the runs of earlier sessions, but not their CPU time.
    tally: Tally,
    /// All smaller seeds were tried or are being tried.
    next: u64,
    /// The number of seeds that were tried or are being tried, including those of earlier sessions.
    given: u64,
    units: u32,
}

impl<'a> StressPlan<'a> {
    pub(super) fn new(selection: &'a Selection, state: &'a mut State, pace: Pace) -> StressPlan<'a> {
        let resumed = |test: &Test| {
            let mut tally = state.of(&test.name).tally();
            // Without a limit, one seed is enough for a result.
            tally.wanted = pace.seeds.unwrap_or(1).try_into().unwrap_or(u32::MAX);
            StressedTest { next: 1, given: tally.tried().into(), units: 0, tally }
        };
        let tests = selection.tests.iter().map(resumed).collect();
        let (lines, now) = (TestLines::default(), Instant::now());
        StressPlan { selection, state, pace, lines, tests, runs: 0, failed: 0, begun: now, written: now }
    }

    /// Prints a line for each test, and returns the results.
    pub(super) fn into_tallies(mut self) -> Vec<Tally> {
        for (test, stressed) in self.selection.tests.iter().zip(&self.tests) {
            self.lines.finish(self.selection.name_of(test), &stressed.tally);
        }
        self.tests.into_iter().map(|test| test.tally).collect()
    }

    /// The next seeds to try with a test.
    fn seeds(&mut self, test: usize) -> Vec<u64> {
        let tried = &self.state.of(&self.selection.tests[test].name).tried;
        let test = &mut self.tests[test];
        let size = (test.given / 2).clamp(1, self.pace.unit as u64) as usize;
        let untried = (test.next..=self.pace.seeds.unwrap_or(u64::MAX)).filter(|seed| !tried.has(*seed));
        let seeds = Vec::from_iter(untried.take(size));
        test.next = seeds.last().copied().or(self.pace.seeds).map_or(u64::MAX, |last| last.saturating_add(1));
        test.given += seeds.len() as u64;
        test.tally.allow_seeds(&seeds);
        seeds
    }

    /// The number of runs that the limit on seeds asks for and that are still to do, if there is such a limit.
    fn runs_left(&self) -> Option<u64> {
        let seeds = self.pace.seeds?;
        let left = self.tests.iter().map(|test| seeds.saturating_sub(test.tally.tried().into()));
        Some(left.fold(0, u64::saturating_add))
    }

    /// The time that the command will still take, if it has a limit.
    pub(super) fn time_left(&self) -> Option<Duration> {
        let (elapsed, runs_left) = (self.begun.elapsed(), self.runs_left());
        Estimate { elapsed, runs: self.runs, runs_left, time_max: self.pace.time_max }.time_left()
    }

    /// The runs of this session, and how well they have used the processors.
    pub(super) fn speed(&self) -> String {
        let (runs, took) = (self.runs, self.begun.elapsed().as_secs_f64());
        let cpu = self.tests.iter().map(|test| test.tally.cpu).sum::<Duration>().as_secs_f64();
        let processors = thread::available_parallelism().map_or(1, usize::from);
        format!(
            "{runs} runs in {took:.1} s, {:.0} a second; {cpu:.1} s of CPU, {:.0} % of {processors} cores",
            runs as f64 / took,
            100.0 * cpu / (took * processors as f64)
        )
    }

    fn show(&mut self, test: usize) {
        let StressedTest { tally, units, .. } = &self.tests[test];
        self.lines.update(self.selection.name_of(&self.selection.tests[test]), tally, *units > 0);
        let done = self.pace.seeds.zip(self.runs_left()).map(|(seeds, left)| {
            let all = seeds as f64 * self.tests.len() as f64;
            format!("{:.0} % done, ", (100.0 * (all - left as f64) / all).floor())
        });
        let left = self.time_left().map(|time| format!("{} left, ", roughly(time)));
        let (done, left) = (done.unwrap_or_default(), left.unwrap_or_default());
        let (runs, failed, rate) =
            (self.runs, self.failed, self.runs as f64 / self.begun.elapsed().as_secs_f64());
        self.lines.board.whole(|| format!("{done}{left}{runs} runs, {failed} failed, {rate:.0} a second"));
    }
}

impl Plan for StressPlan<'_> {
    fn next(&mut self) -> Option<Unit> {
        // Start with the test that has advanced least, so that all advance evenly.
        let mut order: Vec<usize> = (0..self.tests.len()).collect();
        order.sort_by_key(|test| self.tests[*test].given);
        for test in order {
            let seeds = self.seeds(test);
            if !seeds.is_empty() {
                self.tests[test].units += 1;
                self.show(test);
                return Some(Unit { test, seeds });
            }
        }
        None
    }

    fn ran(&mut self, index: usize, seed: u64, run: FinishedRun) -> io::Result<()> {
        self.runs += u64::from(run.result != RunResult::Unknown);
        self.failed += u64::from(run.result == RunResult::Failed);
        let (test, tally) = (&self.selection.tests[index], &mut self.tests[index].tally);
        self.state.of(&test.name).count(seed, run, tally);
        self.lines.announce(self.selection.name_of(test), tally, true);
        self.show(index);
        if self.written.elapsed() >= WRITE_EVERY {
            self.written = Instant::now();
            self.state.write()?;
        }
        Ok(())
    }

    fn ended(&mut self, test: usize, cpu: Duration) -> io::Result<()> {
        self.tests[test].units -= 1;
        self.tests[test].tally.cpu += cpu;
        self.show(test);
        Ok(())
    }

    fn wait(&mut self) {
        self.lines.board.wait();
    }

    fn has_enough(&self) -> bool {
        self.pace.until_fail && self.failed > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TESTS: [&str; 3] = ["a_2A", "b_2A", "c_2A"];

    /// The units for three tests with 200 seeds, if an earlier session has tried so many seeds of the first.
    fn units(known: u64) -> Vec<(usize, Vec<u64>)> {
        let (selection, mut state) = (Selection::invented(&TESTS), State::default());
        (1..=known).for_each(|seed| state.of(TESTS[0]).tried.add(seed));
        let pace = Pace { seeds: Some(200), unit: UNIT, until_fail: false, time_max: None };
        let mut plan = StressPlan::new(&selection, &mut state, pace);
        std::iter::from_fn(|| plan.next()).map(|unit| (unit.test, unit.seeds)).collect()
    }

    #[test]
    fn no_test_is_far_ahead_of_another_at_any_moment() {
        let mut given = [0; 3];
        for (test, seeds) in units(0) {
            given[test] += seeds.len();
            let fewest = *given.iter().min().unwrap();
            assert!(given[test] <= fewest + (fewest / 2).max(1), "{given:?}");
        }
        assert_eq!(given, [200; 3]);
    }

    #[test]
    fn tests_that_are_behind_in_the_saved_results_catch_up_first() {
        let units = units(64);
        let first = units.iter().position(|(test, _)| *test == 0).unwrap();
        assert_eq!(units[first].1[0], 65);
        assert!(
            [1, 2]
                .iter()
                .all(|other| units[..first].iter().any(|(test, seeds)| test == other && seeds.contains(&64)))
        );
    }
}
