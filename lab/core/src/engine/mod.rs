//! The engine of all commands that run tests: it tries seeds in several processes of the suites at a time.
//! Each process gets a few seeds of one test, and runs each seed in a child process. All suites of a user
//! together run as many tests at a time as there are processors; see `labsim`'s slots.
//!
//! A [`Plan`] decides what to try next, and gets the result of each run as soon as the run ends. The engine
//! itself tries inconclusive runs again ([`protocol::retry`]), so that a plan gets one result for each seed.

pub mod batches;
pub mod builder;
pub mod compile;
pub mod launch;
pub mod protocol;
pub mod queue;
pub mod recorded_run;
pub mod seed;
pub mod self_test;
pub mod suite;
pub mod test_lines;
pub mod time;
pub mod workspace;

use std::collections::BTreeSet;
use std::io;
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, after, never, select, unbounded};

use crate::course::labs::Package;
use crate::engine::time::Time;
use crate::engine::workspace::Selection;
use crate::outcome::run::FinishedRun;
use crate::system::away_from_the_terminal;
use launch::Running;
use protocol::Instructions;

/// The user's `LAB_` variables that also apply to these runs. The others are for single runs, or are set
/// here.
const KEPT: [&str; 5] = ["LAB_TIME", "LAB_TIMEOUT", "LAB_MEMORY", "LAB_HANDOVER", "LAB_ENV"];
/// The number of parallel runs per processor in real time, if the plan allows parallel runs. There can be
/// several, because they mostly sleep.
const TOGETHER: usize = 8;
/// The number of seeds that a process of a suite gets at a time. More seeds would save process starts. Fewer would
/// report the CPU time sooner, because it is known only when the process ends.
const UNIT: usize = 8;

/// The default number of seeds for each test, the same as for most tests under `cargo test`.
pub fn usual_seeds(time: Time, package: Package) -> u32 {
    if time == Time::Real { 1 } else { package.seeds() }
}

/// A random seed, short enough to type. It was most likely not tried before.
pub fn fresh_seed() -> io::Result<u64> {
    let mut bytes = [0; 4];
    getrandom::fill(&mut bytes)?;
    Ok(u32::from_le_bytes(bytes).into())
}

/// The number of seeds in the next unit of a test. It is one until a run has passed, so that failures show early,
/// also slow ones.
pub(crate) fn unit_size(has_passed: bool, time: Time) -> usize {
    if has_passed && time == Time::Sim { UNIT } else { 1 }
}

/// A unit of work: some seeds of one test, which one process runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unit {
    /// The index of the test in the selection.
    pub test: usize,
    pub seeds: Vec<u64>,
}

/// Decides which seeds to try.
pub trait Plan {
    /// The next unit to try, or `None` if there is nothing to do now. The engine asks again after each event.
    fn next(&mut self) -> Option<Unit>;
    /// Receives the result of a seed. It is inconclusive only if every attempt was.
    fn ran(&mut self, test: usize, seed: u64, run: FinishedRun) -> io::Result<()>;
    /// Receives the end of a unit, with the user and system time of its first attempt. After an interruption,
    /// some of its seeds have no result.
    fn ended(&mut self, _test: usize, _cpu: Duration) -> io::Result<()> {
        Ok(())
    }
    /// Whether to stop early, as after an interruption. The engine asks after each event.
    fn has_enough(&self) -> bool {
        false
    }
    /// Whether runs in real time may run in parallel.
    fn runs_together(&self) -> bool {
        false
    }
    /// Called when no run can continue until the next event, because other test runs use all processors.
    fn wait(&mut self) {}
}

/// The reason why the engine has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Over {
    /// The plan has no more units.
    Done,
    /// The plan has enough results, or the time is up.
    Enough,
    Interrupted,
}

/// Runs the tests of a selection.
pub struct Engine<'a> {
    pub selection: &'a Selection,
    pub time: Time,
    /// For all processes.
    pub instructions: Instructions,
    pub interrupts: &'a Receiver<()>,
}

/// A message from a unit to the engine.
#[allow(clippy::large_enum_variant, reason = "most events are runs")]
enum UnitEvent {
    /// It waits for a processor.
    Waits,
    Ran(u64, FinishedRun),
    Ended(Duration),
}

impl Engine<'_> {
    /// Tries the units of `plan`. Blocks until the plan is done. After an interruption, or at `until`, kills
    /// the running processes, reports their end to the plan, and returns.
    pub fn carry_out(&self, until: Option<Instant>, plan: &mut impl Plan) -> io::Result<Over> {
        let processors = thread::available_parallelism().map_or(1, usize::from);
        // Start one process more than can run, so that the next is ready when one ends.
        let together = self.time == Time::Real && plan.runs_together();
        let at_a_time = match self.time {
            Time::Sim => processors + 1,
            Time::Real if together => TOGETHER * processors,
            Time::Real => 1,
        };
        let running = Running::default();
        let (sender, events) = unbounded();
        let time_up =
            until.map_or_else(never, |until| after(until.saturating_duration_since(Instant::now())));
        thread::scope(|scope| {
            // Units are numbered in the order of their start.
            let (mut begun, mut under_way, mut waiting) = (0, 0, BTreeSet::new());
            let mut over: Option<io::Result<Over>> = None;
            loop {
                while over.is_none() && under_way < at_a_time {
                    let Some(unit) = plan.next() else { break };
                    let (sender, running, number, test) = (sender.clone(), &running, begun, unit.test);
                    // Sending cannot fail, because the receiver lives until all units have ended.
                    let send = move |event| drop(sender.send((number, test, event)));
                    scope.spawn(move || self.run_unit(running, &unit, together, send));
                    (begun, under_way) = (begun + 1, under_way + 1);
                }
                if under_way == 0 {
                    return over.unwrap_or(Ok(Over::Done));
                }
                let mut message = None;
                let mut end = None;
                if over.is_none() {
                    select! {
                        recv(events) -> event => message = event.ok(),
                        recv(self.interrupts) -> _ => end = Some(Ok(Over::Interrupted)),
                        recv(time_up) -> _ => end = Some(Ok(Over::Enough)),
                    }
                } else {
                    message = events.recv().ok();
                }
                if let Some((number, test, event)) = message {
                    let received = match event {
                        UnitEvent::Waits => {
                            waiting.insert(number);
                            // If some units are running, the others are waiting for those.
                            if waiting.len() == under_way {
                                plan.wait();
                            }
                            continue;
                        }
                        UnitEvent::Ran(seed, run) => plan.ran(test, seed, run),
                        UnitEvent::Ended(cpu) => {
                            under_way -= 1;
                            plan.ended(test, cpu)
                        }
                    };
                    waiting.remove(&number);
                    end = match received {
                        Ok(()) => plan.has_enough().then_some(Ok(Over::Enough)),
                        Err(error) => Some(Err(error)),
                    };
                }
                if let (None, Some(end)) = (&over, end) {
                    over = Some(end);
                    running.kill_all();
                }
            }
        })
    }

    /// Runs the seeds of a unit in a process of the suite, retries inconclusive ones, and passes each event to `send`.
    fn run_unit(&self, running: &Running, unit: &Unit, together: bool, send: impl Fn(UnitEvent) + Sync) {
        let test = &self.selection.tests[unit.test];
        let suite = self.selection.suite(test);
        let mut instructions = suite.sharing(&self.instructions);
        instructions.order.shares_processors = together;
        let command = || {
            let mut command = suite.command(&test.name, |name| KEPT.contains(&name));
            command.env("LAB_TIME", self.time.to_string()).envs(suite::UNRECORDED);
            away_from_the_terminal(&mut command);
            command
        };
        // As in the grader, only the first attempt counts against the limit, because the machine caused the others.
        let mut cpu = None;
        let attempt = |seeds: &[u64], each: &mut dyn FnMut(u64, FinishedRun)| {
            let tried = running.try_seeds(command(), &instructions, seeds, each, || send(UnitEvent::Waits));
            // If the process could not be started, the only result is the reason.
            let (used, broken) = tried.unwrap_or_else(|error| (Duration::ZERO, Some(error.to_string())));
            cpu.get_or_insert(used);
            if running.is_stopped() { Err(io::ErrorKind::Interrupted.into()) } else { Ok(broken) }
        };
        // The only possible error is the interruption, which the plan knows about.
        let _ = protocol::retry(protocol::ATTEMPTS, &unit.seeds, attempt, |seed, run| {
            send(UnitEvent::Ran(seed, run));
        });
        send(UnitEvent::Ended(cpu.unwrap_or_default()));
    }
}
