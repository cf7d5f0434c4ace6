//! Tries many solutions side by side. Each result is stored at once, so that an interrupted matrix can continue.

use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Instant;
use std::{io, thread};

use lab_core::course::labs::Package;
use lab_core::engine::suite::Suite;
use lab_core::system::files::write_whole;
use labgrade_shared::progress::ProgressLine;
use serde_json::{Value, json};

use super::args::Args;
use super::bench::{Bench, GRADE_SEEDS};
use super::catalogue::{Mutant, SolutionKind};
use super::solution::Solution;
use super::sources::Sources;
use super::store::{self, Stored};
use super::table::{Line, extent};
use super::trial::correct::{CorrectTrial, FalsePositive, try_correct};
use super::trial::mutant::{MutantTrial, SeedBudget, try_mutant, try_until_killed};
use super::trial::{Done, Measurement, Runnable};

/// The version of the JSON format. It increases when a field changes its meaning or is removed, but not when
/// a field is added.
const VERSION: u32 = 2;

type Kept = Stored<Measurement>;

impl Bench<'_> {
    /// Tries all solutions that have no result yet, and writes all measurements into the output directory.
    /// `unfit` contains the mutants that fit no correct variant.
    pub(super) fn try_all(&self, solutions: &[Solution], unfit: &[String]) -> io::Result<Vec<Line>> {
        let sources = Sources::new(&self.reference);
        let keys: Vec<u64> = solutions.iter().map(|solution| self.key_of(solution, &sources)).collect();
        let mut kept: Vec<Option<Kept>> =
            solutions.iter().zip(&keys).map(|(solution, key)| self.kept(solution, *key)).collect();
        let mut waiting: Vec<usize> = (0..kept.len()).filter(|place| kept[*place].is_none()).collect();
        // Build similar solutions one after another. A build takes several times as long after one of another
        // variant or of an earlier lab. The last one in the list is built first.
        waiting.sort_by_key(|place| (solutions[*place].base(), solutions[*place].packages()));
        waiting.reverse();
        if waiting.len() < solutions.len() {
            let known = solutions.len() - waiting.len();
            eprintln!("{known} of {} are known already; --fresh tries them again", solutions.len());
        }
        let progress = ProgressLine::new(waiting.len());
        let jobs = self.args.jobs.map(usize::from);
        let jobs = jobs.unwrap_or_else(|| thread::available_parallelism().map_or(1, Into::into));
        // One thread builds while the others run the suites that they have built.
        let builds = Mutex::new((waiting, self.scratch()?));
        let results = Mutex::new(&mut kept);
        let next = || -> io::Result<bool> {
            let (place, begun, built) = {
                let (waiting, scratch) = &mut *builds.lock().expect("no other thread has panicked");
                let Some(place) = waiting.pop() else { return Ok(false) };
                progress.doing(&format!("building {}", solutions[place].name));
                (place, Instant::now(), self.build(&solutions[place], scratch)?)
            };
            let (solution, key) = (&solutions[place], keys[place]);
            let measured = built.map_or_else(Measurement::Unbuilt, |suites| {
                let warning = solution.mutant.as_ref().and_then(|mutant| mutant.warning.clone());
                let runnable =
                    Runnable { suites, options: self.options.clone(), only: self.args.test.clone(), warning };
                let measured = self.run(solution, key, begun.elapsed().as_secs_f64(), &runnable, &progress);
                runnable.suites.iter().for_each(Suite::remove);
                measured
                    .unwrap_or_else(|error| Measurement::Broken(format!("its tests cannot be run: {error}")))
            });
            progress.done(&Line::new(solution, &measured).message(&measured));
            let result = self.keep(solution, key, measured)?;
            results.lock().expect("no other thread has panicked")[place] = Some(result);
            Ok(true)
        };
        let work = || loop {
            match next() {
                Ok(true) => {}
                Ok(false) => return Ok(()),
                Err(error) => {
                    // Leave nothing for the other threads, so that the command ends soon.
                    builds.lock().expect("no other thread has panicked").0.clear();
                    return Err(error);
                }
            }
        };
        thread::scope(|scope| {
            let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
            let join = |thread: thread::ScopedJoinHandle<'_, _>| thread.join().expect("a thread panicked");
            threads.into_iter().try_for_each(join)
        })?;
        drop(progress);
        self.write_json(solutions, &keys, kept.into_iter().flatten(), unfit)
    }

    /// Writes all measurements, and returns the lines of the table.
    fn write_json(
        &self,
        solutions: &[Solution],
        keys: &[u64],
        results: impl Iterator<Item = Kept>,
        unfit: &[String],
    ) -> io::Result<Vec<Line>> {
        let [mut mutants, mut correct, mut earlier] = [const { Vec::new() }; 3];
        let mut lines = Vec::new();
        for ((solution, key), Stored { key: with, result: measured }) in
            solutions.iter().zip(keys).zip(results)
        {
            let mut line = Line::new(solution, &measured);
            line.earlier = with != *key;
            earlier.extend(line.earlier.then(|| Value::from(solution.name.as_str())));
            lines.push(line);
            let (mut json, list) = match &solution.mutant {
                Some(mutant) => (serde_json::to_value(mutant)?, &mut mutants),
                None => (json!({ "name": solution.name, "differs_in": solution.differs_in }), &mut correct),
            };
            json["result"] = match measured {
                Measurement::Mutant(trial) => serde_json::to_value(trial)?,
                Measurement::Correct(trial) => serde_json::to_value(trial)?,
                Measurement::Unbuilt(why) | Measurement::Broken(why) => json!({ "broken": why }),
            };
            list.push(json);
        }
        let json = json!({
            "version": VERSION, "pursuit": self.budget(SolutionKind::Safety), "others": self.args.others,
            "without": self.args.without, "compiler": self.compiler, "mutants": mutants, "unfit": unfit,
            "correct": correct, "earlier": earlier,
        });
        write_whole(&self.results.with_extension("json"), serde_json::to_string_pretty(&json)?)?;
        Ok(lines)
    }

    fn run(
        &self,
        solution: &Solution,
        key: u64,
        build_s: f64,
        runnable: &Runnable,
        progress: &ProgressLine,
    ) -> io::Result<Measurement> {
        if let Some(mutant) = &solution.mutant {
            let budget = self.budget_of(mutant);
            let trial = match self.args.stops_at_first_kill() {
                true => try_until_killed(runnable, solution.labs[0], &solution.killers, budget)?,
                false => try_mutant(runnable, &solution.labs, budget)?,
            };
            return Ok(Measurement::Mutant(Done { done: MutantTrial { build_s, ..trial } }));
        }
        // A thousand seeds take hours, so store and print intermediate results.
        let kept = self.read_kept(solution).filter(|kept| kept.key == key);
        let mut begun = match kept.map(|kept| kept.result) {
            Some(Measurement::Correct(Done { done: trial })) => trial,
            _ => CorrectTrial::default(),
        };
        begun.build_s = build_s;
        let mut printed = begun.false_positives.len();
        let on_round = |trial: &CorrectTrial| {
            progress.doing(&format!("{}: {}", solution.name, extent(trial)));
            for FalsePositive { test, failure } in &trial.false_positives[printed..] {
                let said = format!("{test} with seed {}: {}", failure.seed, failure.headline);
                progress.print(&format!("false positive: {}: {said}", solution.name));
            }
            printed = trial.false_positives.len();
            self.keep(solution, key, Measurement::Correct(Done { done: trial.clone() })).map(drop)
        };
        let (first, seeds) = (self.args.first_seed, self.control_seeds());
        let trial = try_correct(runnable, &solution.labs, first, seeds, begun, on_round)?;
        Ok(Measurement::Correct(Done { done: trial }))
    }

    /// The number of seeds for a mutant of this kind. Mutants without a safety bug may survive any number of
    /// seeds, and survivors cost the most time.
    pub(super) fn budget(&self, kind: SolutionKind) -> SeedBudget {
        let Args { first_seed, above, every_test, turns, .. } = *self.args;
        let seeds = self.args.seeds.unwrap_or(if self.args.pairs { GRADE_SEEDS } else { 100 });
        if self.args.stops_at_first_kill() {
            return SeedBudget { first_seed, seeds, listed: 0, above: 0, every_test: false, turns: 0 };
        }
        let seeds = if kind == SolutionKind::Safety { seeds } else { seeds.min(self.args.others) };
        // Skip this if one rule is already switched off for all mutants.
        let turns = if self.args.without.is_some() { 0 } else { turns };
        SeedBudget { first_seed, seeds, listed: seeds.min(self.args.others), above, every_test, turns }
    }

    /// The number of seeds for this mutant. Mutants of a variant only test whether the suite of their own lab
    /// fits more than one solution.
    fn budget_of(&self, mutant: &Mutant) -> SeedBudget {
        let budget = self.budget(mutant.kind);
        if mutant.variant.is_some() { SeedBudget { above: 0, ..budget } } else { budget }
    }

    /// The number of seeds for a correct solution in each lab of a crate.
    fn control_seeds(&self) -> impl Fn(Package) -> u32 {
        let Args { correct, seeds, control, kv_seeds, .. } = *self.args;
        let seeds = if correct { seeds.unwrap_or(1000) } else { control };
        let kv_seeds = kv_seeds.unwrap_or(seeds.min(5));
        move |package| if package.written_in().name() == "raft" { seeds } else { kv_seeds }
    }

    /// A fingerprint of everything that the result depends on.
    fn key_of(&self, solution: &Solution, sources: &Sources<'_>) -> u64 {
        let seeds = match &solution.mutant {
            Some(mutant) => format!("{:?} {:?}", self.budget_of(mutant), mutant.warning),
            None => self.args.first_seed.to_string(),
        };
        let tree = solution.tree.as_ref().map_or(0, |tree| sources.fingerprint(tree, &solution.packages()));
        self.key(tree, &format!("{VERSION} {seeds} {:?} {:?}", solution.labs, self.args.test))
    }

    fn file_of(&self, solution: &Solution, extension: &str) -> PathBuf {
        self.results.join(format!("{}.{extension}", solution.name))
    }

    /// The stored result of an earlier run. `None` if the solution or the settings have changed.
    fn kept(&self, solution: &Solution, key: u64) -> Option<Kept> {
        let kept = self.read_kept(solution)?;
        let is_complete = match &kept.result {
            Measurement::Correct(Done { done: trial }) => {
                let wanted = self.control_seeds();
                trial.labs.iter().all(|lab| lab.seeds >= wanted(lab.lab.package()))
            }
            _ => true,
        };
        (is_complete && (self.args.known || kept.key == key)).then_some(kept)
    }

    /// Reads the stored result, unless `--fresh` forbids it.
    fn read_kept(&self, solution: &Solution) -> Option<Kept> {
        store::read(&self.file_of(solution, "json")).filter(|_| !self.args.fresh)
    }

    /// Stores a result, and the output of the first test that failed. Solutions that could not be tried are
    /// tried again next time.
    fn keep(&self, solution: &Solution, key: u64, measured: Measurement) -> io::Result<Kept> {
        let report = match &measured {
            Measurement::Mutant(Done { done: trial }) => &trial.report,
            Measurement::Correct(Done { done: trial }) => &trial.report,
            Measurement::Unbuilt(_) | Measurement::Broken(_) => return Ok(Stored { key, result: measured }),
        };
        if let Some(report) = report {
            write_whole(&self.file_of(solution, "txt"), report)?;
        }
        let kept = Stored { key, result: measured };
        store::write(&self.file_of(solution, "json"), &kept)?;
        Ok(kept)
    }
}
