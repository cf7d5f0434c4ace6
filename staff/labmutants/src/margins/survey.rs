//! [`Survey`]: builds a suite and makes the runs that its ledger lacks.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use lab_core::course::labs::{Lab, Package};
use lab_core::engine::protocol::Instructions;
use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::{Selection, Test};
use lab_core::engine::{Engine, Plan, Unit};
use lab_core::outcome::run::FinishedRun;
use lab_core::system::files::write_whole;
use labgrade_shared::progress::ProgressLine;
use labgrade_shared::tree::fingerprint;
use labgrade_shared::variant::Variant;
use suite_protocol::Order;

use super::ledger::{self, Ending, Ledger, MeasuredRun, RunsBySeed};
use super::report::{Pair, Report};
use crate::args::Args;
use crate::bench::Bench;
use crate::solution::Solution;
use crate::sources::Sources;
use crate::store;

/// It increases when a ledger records more about a run, so that older runs are made again.
const LEDGER_VERSION: u32 = 2;
/// The number of seeds for one process of a suite.
const UNIT_SEEDS: usize = 20;
/// How often the ledger is written. An interruption loses the runs since then.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Survey<'a> {
    bench: &'a Bench<'a>,
    args: &'a Args,
    sources: Sources<'a>,
}

/// The runs that are asked for in one suite.
pub(super) struct Scope<'a, 'b> {
    pub(super) solution: &'a Variant,
    pub(super) package: Package,
    /// Chooses among the tests of the command line, by their full names.
    pub(super) admits: &'b dyn Fn(&str) -> bool,
    pub(super) seeds: u32,
    /// Whether to ignore stored runs.
    pub(super) is_fresh: bool,
}

impl<'a> Survey<'a> {
    pub(super) fn new(bench: &'a Bench<'a>, args: &'a Args) -> Survey<'a> {
        Survey { bench, args, sources: Sources::new(&bench.reference) }
    }

    /// Adds the runs of `scope` to the report. Builds nothing if all of them are stored.
    pub(super) fn measure(
        &self,
        scope: &Scope<'a, '_>,
        report: &mut Report,
        progress: &ProgressLine,
    ) -> io::Result<()> {
        let Scope { solution, package, .. } = *scope;
        let title = format!("{}, {}", solution.name, package.name());
        // The names of all parts can be too long for a file.
        let id = format!("{:016x}", fingerprint([solution.differs_in.as_bytes()]));
        let file = self.bench.out.join("margins").join(&id).join(format!("{}.json", package.name()));
        let mut ledger = ledger::read(&file, self.key(scope), self.args.known);
        if scope.is_fresh {
            ledger
                .result
                .iter_mut()
                .filter(|(test, _)| self.is_asked(scope, test))
                .for_each(|(_, runs)| runs.clear());
        }
        let mut recorder = Recorder::new(&solution.name, ledger, file, progress);
        if recorder.ledger.result.is_empty() || !self.missing(scope, &recorder.ledger).is_empty() {
            progress.doing(&title);
            let mut buildable = Solution::correct(solution.clone());
            buildable.name = id;
            buildable.labs.retain(|lab| lab.package() == package);
            let begun = Instant::now();
            let suite = match self.bench.build(&buildable, &mut self.bench.scratch()?)? {
                Ok(mut suites) => suites.remove(0),
                Err(why) => {
                    report.add_broken(format!("{title}: {why}"));
                    return Ok(());
                }
            };
            let build_s = begun.elapsed().as_secs_f64();
            self.run(scope, &suite, &mut recorder)?;
            suite.remove();
            progress.print(&format!("ran       {title}: {} (built in {build_s:.1} s)", recorder.cost()));
        }
        for (test, mut runs) in recorder.ledger.result {
            if self.is_asked(scope, &test) {
                let seeds = self.seeds(scope, &runs);
                runs.retain(|seed, _| seeds.contains(seed));
                report.add(Pair { package, test, solution: solution.name.clone() }, runs);
            }
        }
        Ok(())
    }

    /// A fingerprint of everything that the runs depend on.
    fn key(&self, scope: &Scope<'a, '_>) -> u64 {
        let sources = self.sources.fingerprint(&scope.solution.tree, &[scope.package].into());
        self.bench.key(sources, &LEDGER_VERSION.to_string())
    }

    fn is_asked(&self, scope: &Scope<'_, '_>, test: &str) -> bool {
        scope.solution.labs.iter().any(|lab| lab.has(test))
            && (scope.admits)(test)
            && (self.args.test.is_empty() || self.args.test.iter().any(|part| test.contains(part)))
    }

    /// The seeds of a test. While all its runs miss the precondition, it gets one more, up to the default number of
    /// its lab. That shows whether a student's `cargo test` would meet the precondition.
    fn seeds(&self, scope: &Scope<'_, '_>, runs: &RunsBySeed) -> Range<u64> {
        let first = |count: u32| self.args.first_seed..self.args.first_seed.saturating_add(count.into());
        let is_missed =
            |seed| runs.get(&seed).is_some_and(|run| matches!(run.ending, Ending::NotExercised(_)));
        let mut count = scope.seeds;
        while count < scope.package.seeds() && first(count).all(is_missed) {
            count += 1;
        }
        first(count)
    }

    /// The runs that the ledger lacks. The tests are numbered in its order.
    fn missing(&self, scope: &Scope<'_, '_>, ledger: &Ledger) -> VecDeque<Unit> {
        let mut units = VecDeque::new();
        for (test, (name, runs)) in ledger.result.iter().enumerate() {
            if self.is_asked(scope, name) {
                let seeds = Vec::from_iter(self.seeds(scope, runs).filter(|seed| !runs.contains_key(seed)));
                units.extend(seeds.chunks(UNIT_SEEDS).map(|seeds| Unit { test, seeds: seeds.to_vec() }));
            }
        }
        units
    }

    fn run(&self, scope: &Scope<'_, '_>, suite: &Suite, recorder: &mut Recorder<'_>) -> io::Result<()> {
        let tests_of =
            |lab| suite.of(lab).into_iter().map(move |name| Test { name: name.into(), lab, suite: 0 });
        let mut tests =
            Vec::from_iter(Lab::all().filter(|lab| lab.package() == scope.package).flat_map(tests_of));
        // The ledger and the selection must have the same tests in the same order.
        tests.sort_by_key(|test| test.name.clone());
        let mut stored = std::mem::take(&mut recorder.ledger.result);
        let with_runs = |test: &Test| (test.name.clone(), stored.remove(&test.name).unwrap_or_default());
        recorder.ledger.result = tests.iter().map(with_runs).collect();
        let engine = Engine {
            selection: &Selection { suites: vec![suite.clone()], tests },
            time: Time::Sim,
            instructions: Instructions {
                order: Order { measures_limits: true, ..Order::default() },
                variables: vec![("LAB_TIMEOUT", self.args.limit.to_string())],
            },
            interrupts: &crossbeam_channel::never(),
        };
        loop {
            recorder.waiting = self.missing(scope, &recorder.ledger);
            if recorder.waiting.is_empty() {
                return recorder.save();
            }
            engine.carry_out(None, recorder)?;
        }
    }
}

/// Hands out the missing runs, and enters their results in the ledger.
struct Recorder<'a> {
    solution: &'a str,
    ledger: Ledger,
    file: PathBuf,
    progress: &'a ProgressLine,
    waiting: VecDeque<Unit>,
    saved_at: Instant,
    /// The CPU time of each test, by its number.
    cpu: BTreeMap<usize, Duration>,
}

impl<'a> Recorder<'a> {
    fn new(solution: &'a str, ledger: Ledger, file: PathBuf, progress: &'a ProgressLine) -> Recorder<'a> {
        Recorder {
            solution,
            ledger,
            file,
            progress,
            waiting: VecDeque::new(),
            saved_at: Instant::now(),
            cpu: BTreeMap::new(),
        }
    }

    /// The CPU time of the new runs, and the test that took most of it.
    fn cost(&self) -> String {
        let mut text = format!("{:.1} s CPU", self.cpu.values().sum::<Duration>().as_secs_f64());
        let tests = self.ledger.result.keys().enumerate();
        if let Some((cpu, name)) = tests.filter_map(|(test, name)| Some((self.cpu.get(&test)?, name))).max() {
            text += &format!(", {:.1} s of it in {name}", cpu.as_secs_f64());
        }
        text
    }

    fn save(&mut self) -> io::Result<()> {
        self.saved_at = Instant::now();
        store::write(&self.file, &self.ledger)
    }
}

impl Plan for Recorder<'_> {
    fn next(&mut self) -> Option<Unit> {
        self.waiting.pop_front()
    }

    fn ran(&mut self, test: usize, seed: u64, run: FinishedRun) -> io::Result<()> {
        let (test, runs) = self.ledger.result.iter_mut().nth(test).expect("the ledger has every test");
        let measured = MeasuredRun::of(seed, &run);
        if let Ending::FalsePositive(headline) = &measured.ending {
            let solution = self.solution;
            let output = self.file.with_file_name(format!("{}-seed-{seed}.txt", test.replace("::", ".")));
            write_whole(&output, format!("{}\n{}\n", run.output, run.text))?;
            self.progress.print(&format!("false positive: {solution}: {test} with seed {seed}: {headline}"));
            self.progress.print(&format!("          see {}", output.display()));
        }
        runs.insert(seed, measured);
        if self.saved_at.elapsed() >= SAVE_INTERVAL { self.save() } else { Ok(()) }
    }

    fn ended(&mut self, test: usize, cpu: Duration) -> io::Result<()> {
        *self.cpu.entry(test).or_default() += cpu;
        Ok(())
    }
}
