//! Builds solutions and runs the suites on them.
//!
//! Everything is built in one scratch copy, so that cargo only compiles what a patch changes. This takes some
//! seconds for each solution. Each result is stored at once, so that an interrupted matrix can continue.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use lab::course::labs::{Lab, Package};
use lab::engine::suite::{RunOptions, Suite};
use lab::system::files::naming;
use lab::system::files::write_whole;
use labgrade_shared::progress::ProgressLine;
use labgrade_shared::tree::{Scratch, Tree, fingerprint};
use labgrade_shared::variant::Variant;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use suite_protocol::{WATCHED, is_watched};

use super::args::Args;
use super::catalogue::{Mutant, SolutionKind};
use super::planting::Planted;
use super::sources::Sources;
use super::table::{Line, extent};
use super::trial::{self, CorrectTrial, Done, FalsePositive, Measurement, Runnable, SeedBudget, WITHOUT};
use crate::trusted_build::{self, BuildError, build_suite};

/// The name of the reference solution in the list of correct solutions.
pub(super) const REFERENCE: &str = "reference";

/// The version of the JSON format. It increases when a field changes its meaning or is removed, but not when
/// a field is added.
const VERSION: u32 = 2;

/// The default number of seeds within which a pair or a generated mutant must be killed. A grade without a policy has
/// as many.
pub(super) const GRADE_SEEDS: u32 = 10;

/// A solution to try.
pub(super) struct Solution {
    pub(super) name: String,
    /// The patched sources, or the reason why the patch does not apply.
    tree: Result<Tree, String>,
    /// The labs to try. Never empty.
    pub(super) labs: Vec<Lab>,
    /// The difference between a correct variant and the reference solution.
    pub(super) differs_in: String,
    /// The mutant, or `None` if the solution is correct.
    pub(super) mutant: Option<Mutant>,
    /// For a pair, the short names of the tests that kill its mutant elsewhere. They run first.
    killers: BTreeSet<String>,
}

impl Solution {
    pub(super) fn mutant(mutant: Mutant, reference: &Tree, variants: &[Variant]) -> Solution {
        let tree = mutant.tree(reference, variants);
        let (name, labs) = (mutant.id.clone(), mutant.labs.clone());
        Solution {
            name,
            tree,
            labs,
            differs_in: String::new(),
            mutant: Some(mutant),
            killers: BTreeSet::new(),
        }
    }

    /// A mutant in a combination of variants and habits. It runs only in its own lab.
    pub(super) fn pair(planted: Planted, killers: BTreeSet<String>) -> Solution {
        let Planted { mutant, tree } = planted;
        let (name, labs) = (mutant.id.clone(), vec![mutant.labs[0]]);
        Solution { name, tree: Ok(tree), labs, differs_in: String::new(), mutant: Some(mutant), killers }
    }

    pub(super) fn correct(variant: Variant) -> Solution {
        let Variant { name, differs_in, labs, tree, .. } = variant;
        Solution { name, tree: Ok(tree), labs, differs_in, mutant: None, killers: BTreeSet::new() }
    }

    /// Sources that are in no catalogue, to be built for `labs`.
    pub(super) fn unlisted(name: &str, tree: Tree, labs: &[Lab]) -> Solution {
        let (name, labs) = (name.to_owned(), labs.to_vec());
        Solution {
            name,
            tree: Ok(tree),
            labs,
            differs_in: String::new(),
            mutant: None,
            killers: BTreeSet::new(),
        }
    }

    /// The correct variant that this is, or of which this is a mutant. `None` for the reference solution.
    fn base(&self) -> Option<&str> {
        match &self.mutant {
            Some(mutant) => mutant.variant.as_deref(),
            None => Some(&self.name).filter(|name| *name != REFERENCE).map(String::as_str),
        }
    }

    /// The crates whose suites are needed.
    fn packages(&self) -> BTreeSet<Package> {
        self.labs.iter().map(|lab| lab.package()).collect()
    }
}

#[derive(Serialize, Deserialize)]
struct Kept {
    /// A fingerprint of the sources and the settings.
    key: u64,
    #[serde(rename = "found")]
    measured: Measurement,
}

pub(super) struct Bench<'a> {
    args: &'a Args,
    /// The workspace's directory.
    pub(super) root: PathBuf,
    /// The directory for scratch files and results.
    pub(super) out: PathBuf,
    /// The directory with the result of each solution. The files about all of them have the same name with an
    /// extension. A matrix without a rule has its own name, so that it does not replace the complete one.
    pub(super) results: PathBuf,
    /// The sources of the workspace, without the mutants, variants and habits.
    pub(super) reference: Tree,
    pub(super) compiler: String,
    pub(super) options: RunOptions,
    /// Keeps other commands out of the directory, because they would build each other's mutants.
    _lock: File,
}

impl<'a> Bench<'a> {
    pub(super) fn set_up(args: &'a Args, root: PathBuf, reference: Tree) -> io::Result<Bench<'a>> {
        let out = args.out.clone().unwrap_or_else(|| root.join("target/mutants"));
        fs::create_dir_all(&out)?;
        let out = out.canonicalize()?;
        let lock = File::create(out.join("lock"))?;
        rustix::fs::flock(&lock, rustix::fs::FlockOperation::NonBlockingLockExclusive)
            .map_err(|_| io::Error::other(format!("another run is at work in {}", out.display())))?;
        // Remove what an interrupted run has left.
        fs::create_dir_all(out.join("binaries"))?;
        fs::remove_dir_all(out.join("binaries"))?;
        fs::create_dir(out.join("binaries"))?;
        if let Some(rule) = args.without.as_ref().filter(|rule| *rule != "all" && !is_watched(rule)) {
            let known = WATCHED.join(", ");
            return Err(io::Error::other(format!(
                "{rule:?} is neither `all` nor a rule that an oracle watches over; these are {known}"
            )));
        }
        let variables = args.without.iter().map(|rule| (WITHOUT, rule.clone())).collect();
        let options = RunOptions { limit: Duration::from_secs(args.limit), variables };
        let compiler = Command::new("rustc").arg("--version").output();
        let compiler = compiler.map_err(naming(Path::new("rustc")))?;
        let compiler = String::from_utf8_lossy(&compiler.stdout).trim().to_owned();
        let name = match &args.without {
            Some(rule) => format!("without-{rule}"),
            None if args.pairs => "pairs".to_owned(),
            None if args.generated => "generated".to_owned(),
            None => "matrix".to_owned(),
        };
        let results = out.join(name);
        Ok(Bench { args, root, out, results, reference, compiler, options, _lock: lock })
    }

    /// Compiles all solutions without running tests. Returns whether all of them compile.
    pub(super) fn check(&self, solutions: &[Solution]) -> io::Result<bool> {
        let mut scratch = self.scratch()?;
        let progress = ProgressLine::new(solutions.len());
        let mut wrong = 0;
        for solution in solutions {
            progress.doing(&solution.name);
            // A mutant only changes code inside the crates. A correct variant may have changed something that
            // the suites use, so compile them too.
            let suites = solution.mutant.is_none();
            let check =
                |root: &Path, target: &Path, package| trusted_build::check(root, target, package, suites);
            match self.compile(solution, &mut scratch, check)? {
                Ok(_) => progress.done(&format!("ok        {}", solution.name)),
                Err(why) => {
                    wrong += 1;
                    progress.done(&format!("BROKEN    {}: {why}", solution.name));
                }
            }
        }
        drop(progress);
        println!("{} of {} apply and compile", solutions.len() - wrong, solutions.len());
        Ok(wrong == 0)
    }

    /// Tries all solutions that have no result yet, and writes all measurements into the output directory.
    /// `unfit` contains the mutants that fit no correct variant.
    pub(super) fn try_all(&self, solutions: &[Solution], unfit: &[String]) -> io::Result<Vec<Line>> {
        let sources = Sources::new(&self.reference);
        let keys: Vec<u64> = solutions.iter().map(|solution| self.key(solution, &sources)).collect();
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
        for ((solution, key), Kept { key: with, measured }) in solutions.iter().zip(keys).zip(results) {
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

    pub(super) fn scratch(&self) -> io::Result<Scratch> {
        Scratch::open(&self.out.join("tree"))
    }

    /// Calls `compile` for each crate of a solution, with the scratch copy and the build directory. The inner
    /// error is caused by the solution.
    ///
    /// The build directory is not the workspace's own, because cargo cannot distinguish the crates of two
    /// copies of a workspace. It would use the build results of the scratch copy for the workspace, regardless
    /// of changes.
    fn compile<T>(
        &self,
        solution: &Solution,
        scratch: &mut Scratch,
        compile: impl Fn(&Path, &Path, Package) -> Result<T, BuildError>,
    ) -> io::Result<Result<Vec<T>, String>> {
        let tree = match &solution.tree {
            Ok(tree) => tree,
            Err(why) => return Ok(Err(why.clone())),
        };
        scratch.hold(tree)?;
        let target = self.out.join("build");
        let packages = solution.packages().into_iter();
        match packages.map(|package| compile(scratch.directory(), &target, package)).collect() {
            Ok(built) => Ok(Ok(built)),
            Err(BuildError::Failed(messages)) => Ok(Err(format!("it does not compile:\n{messages}"))),
            Err(other) => Err(io::Error::other(other)),
        }
    }

    /// Builds the suites of a solution. The inner error is caused by the solution.
    pub(super) fn build(
        &self,
        solution: &Solution,
        scratch: &mut Scratch,
    ) -> io::Result<Result<Vec<Suite>, String>> {
        let binaries = match self.compile(solution, scratch, build_suite)? {
            Ok(binaries) => binaries,
            Err(why) => return Ok(Err(why)),
        };
        let suites = solution.packages().into_iter().zip(binaries).map(|(package, binary)| {
            // Make room for the next build. Rename the binary instead of copying it, because a file that was
            // just written cannot be run while another process, started at that moment, still has it open.
            let own = self.out.join("binaries").join(format!("{}-{}", solution.name, package.name()));
            fs::rename(binary, &own)?;
            Suite::open(own, package, scratch.directory())
        });
        suites.collect::<io::Result<_>>().map(Ok)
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
            let trial = match self.args.pairs {
                true => trial::try_pair(runnable, solution.labs[0], &solution.killers, budget)?,
                false => trial::try_mutant(runnable, &solution.labs, budget)?,
            };
            return Ok(Measurement::Mutant(Done { done: trial::MutantTrial { build_s, ..trial } }));
        }
        // A thousand seeds take hours, so store and print intermediate results.
        let kept = self.read_kept(solution).filter(|kept| kept.key == key);
        let mut begun = match kept.map(|kept| kept.measured) {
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
        let trial = trial::try_correct(runnable, &solution.labs, first, seeds, begun, on_round)?;
        Ok(Measurement::Correct(Done { done: trial }))
    }

    /// The number of seeds for a mutant of this kind. Mutants without a safety bug may survive any number of
    /// seeds, and survivors cost the most time.
    pub(super) fn budget(&self, kind: SolutionKind) -> SeedBudget {
        let Args { first_seed, above, every_test, turns, .. } = *self.args;
        if self.args.pairs {
            let seeds = self.args.seeds.unwrap_or(GRADE_SEEDS);
            return SeedBudget { first_seed, seeds, listed: 0, above: 0, every_test: false, turns: 0 };
        }
        let seeds = self.args.seeds.unwrap_or(100);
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
    fn key(&self, solution: &Solution, sources: &Sources<'_>) -> u64 {
        let how = match &solution.mutant {
            Some(mutant) => format!("{:?}", self.budget_of(mutant)),
            None => self.args.first_seed.to_string(),
        };
        let (Args { without, .. }, labs) = (self.args, &solution.labs);
        let how = format!("{VERSION} {how} {labs:?} {:?} {without:?} {}", self.options.limit, self.compiler);
        let warning = solution.mutant.iter().flat_map(|mutant| &mutant.warning);
        let how = self.args.test.iter().chain(warning).fold(how, |how, text| format!("{how} {text:?}"));
        let tree = solution.tree.as_ref().map_or(0, |tree| sources.fingerprint(tree, &solution.packages()));
        fingerprint([&tree.to_le_bytes()[..], how.as_bytes()])
    }

    fn file_of(&self, solution: &Solution, extension: &str) -> PathBuf {
        self.results.join(format!("{}.{extension}", solution.name))
    }

    /// The stored result of an earlier run. `None` if the solution or the settings have changed.
    fn kept(&self, solution: &Solution, key: u64) -> Option<Kept> {
        let kept = self.read_kept(solution)?;
        let is_complete = match &kept.measured {
            Measurement::Correct(Done { done: trial }) => {
                let wanted = self.control_seeds();
                trial.labs.iter().all(|lab| lab.seeds >= wanted(lab.lab.package()))
            }
            _ => true,
        };
        (is_complete && (self.args.known || kept.key == key)).then_some(kept)
    }

    /// Reads the stored result, unless `--fresh` forbids it. Ignores files that cannot be read.
    fn read_kept(&self, solution: &Solution) -> Option<Kept> {
        let kept = (!self.args.fresh).then(|| fs::read(self.file_of(solution, "json")).ok())??;
        serde_json::from_slice(&kept).ok()
    }

    /// Stores a result, and the output of the first test that failed. Solutions that could not be tried are
    /// tried again next time.
    fn keep(&self, solution: &Solution, key: u64, measured: Measurement) -> io::Result<Kept> {
        let report = match &measured {
            Measurement::Mutant(Done { done: trial }) => &trial.report,
            Measurement::Correct(Done { done: trial }) => &trial.report,
            Measurement::Unbuilt(_) | Measurement::Broken(_) => return Ok(Kept { key, measured }),
        };
        if let Some(report) = report {
            write_whole(&self.file_of(solution, "txt"), report)?;
        }
        let kept = Kept { key, measured };
        write_whole(&self.file_of(solution, "json"), serde_json::to_string_pretty(&kept)?)?;
        Ok(kept)
    }
}
