//! Finds the run to debug.
//!
//! Only unoptimised code keeps all its variables. It usually gives the same run as the ordinary build, but not always:
//! it may allocate more, and its threads do not stall where they release a mutex. So we compare the traces of the two
//! runs. If they differ, we look for a run that fails the same check. The last resort is optimised code with debug
//! information, which behaves like the ordinary build.

use std::io::{self, BufRead as _};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{env, fs, mem};

use lab_core::engine::builder::build_shown_with;
use lab_core::engine::protocol::Instructions;
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::Selection;
use lab_core::engine::{Engine, Plan, Unit};
use lab_core::outcome::run::{FinishedRun, RunResult};
use lab_core::outcome::verdict::TestVerdict;
use lab_core::system::files::write_whole;
use lab_core::terminal::progress_display::WAITING;
use lab_core::terminal::text::folded;
use serde::Deserialize;

/// The file in which the harness describes a run for the scripts, and the version that they read.
const STOPS: &str = "stops.ndjson";
const VERSION: u32 = 1;
/// The subdirectory for the event log and the page of a run. In `lab-reports`, they would replace the student's own.
const PAGES: &str = "debug";
/// The user's variable that applies to these runs, besides those that the engine keeps.
const KEPT: &str = "LAB_WITHOUT";
/// The other seeds to try, and the limit of real time for that.
const SEEDS: RangeInclusive<u64> = 1..=400;
const PATIENCE: Duration = Duration::from_secs(20);

/// The search for a run of the only test of `selection`. The chosen run leaves its files in `directory`.
pub(super) struct Search<'a> {
    pub(crate) root: &'a Path,
    pub(crate) selection: &'a Selection,
    pub(crate) directory: &'a Path,
}

/// The run to debug.
pub(super) struct Chosen {
    pub(super) binary: PathBuf,
    /// The seed, tagged with the build under which a later command finds this run again.
    pub(super) seed: Seed,
}

/// The first line of [`STOPS`].
#[derive(Deserialize)]
struct Head {
    version: u32,
    trace: u64,
    #[serde(flatten)]
    kind: Kind,
}

/// Two runs fail the same check if these are equal.
#[derive(Deserialize, PartialEq, Eq)]
struct Kind {
    rule: Option<String>,
    place: Option<String>,
    diagnosis: Option<String>,
}

/// The result and the files of a run that was recorded for the debugger.
struct DebugRun {
    head: Head,
    verdict: TestVerdict,
    /// The build, in the notation of seeds.
    build: Option<String>,
    /// The event log and the page.
    files: Vec<PathBuf>,
}

impl DebugRun {
    fn fails(&self) -> bool {
        matches!(self.verdict, TestVerdict::Failed(_))
    }

    fn is_same_run(&self, other: &DebugRun) -> bool {
        self.head.trace == other.head.trace && self.is_alike(other)
    }

    fn is_alike(&self, other: &DebugRun) -> bool {
        self.fails() == other.fails() && self.head.kind == other.head.kind
    }
}

impl Search<'_> {
    /// Chooses the run, and says on standard error if it is not the one of `seed`. `exact` forbids another run.
    pub(super) fn choose(&self, seed: &Seed, exact: bool) -> io::Result<Chosen> {
        let (binary, suite) = self.build(false)?;
        let debug_run = self.record(&suite, seed, self.directory)?;
        let of = |binary, seed: &Seed, debug_run: &DebugRun| {
            announce("The run", debug_run);
            Ok(Chosen { binary, seed: Seed { build: debug_run.build.clone(), ..seed.clone() } })
        };
        if seed.build.is_some() && seed.build == debug_run.build {
            return of(binary, seed, &debug_run);
        }
        let aside = tempfile::tempdir()?;
        let ordinary = self.record(&self.selection.suites[0], seed, aside.path())?;
        if seed.build.is_some() && seed.build != ordinary.build {
            note(&format!("seed {} was found with another build, so this run may differ", seed.number));
        }
        if debug_run.is_same_run(&ordinary) {
            return of(binary, seed, &ordinary);
        }
        if !exact && ordinary.fails() {
            let other = if debug_run.is_alike(&ordinary) {
                Some(seed.clone())
            } else {
                self.search(&suite, seed, &ordinary)?
            };
            if let Some(other) = other {
                let debug_run = self.record(&suite, &other, self.directory)?;
                note(&format!(
                    "this is another run than the one that you named: seed {} in the build with all variables. It \
                     fails the same check, at other events and perhaps for another reason. For your run, add --exact",
                    other.number
                ));
                keep_files(&debug_run, &suite.reports().join(PAGES))?;
                announce("Your run", &ordinary);
                announce("This run", &debug_run);
                return Ok(Chosen { binary, seed: Seed { build: debug_run.build, ..other } });
            }
        }
        note("only optimised code repeats this run, so some variables are optimised out");
        of(self.optimised(seed, &ordinary)?, seed, &ordinary)
    }

    fn optimised(&self, seed: &Seed, ordinary: &DebugRun) -> io::Result<PathBuf> {
        let (binary, suite) = self.build(true)?;
        if !self.record(&suite, seed, self.directory)?.is_same_run(ordinary) {
            return Err(io::Error::other(format!(
                "no build with variables repeats this run. Does your code depend on something outside the run? \
                 `cargo lab container env LAB_CHECK=1 cargo test {}` tells. Otherwise try another seed that fails",
                self.selection.name_of(&self.selection.tests[0])
            )));
        }
        Ok(binary)
    }

    /// Builds the suite with debug information for the student's crates. Cargo keeps builds with different settings
    /// side by side, and shares the harness between them.
    fn build(&self, optimised: bool) -> io::Result<(PathBuf, Suite)> {
        let package = self.selection.suites[0].package();
        let settings: &[&str] = if optimised { &["debug=2"] } else { &["debug=2", "opt-level=0"] };
        let options = package.builds_on().chain([package]).flat_map(|it| {
            settings
                .iter()
                .map(move |setting| format!("--config=profile.dev.package.{}.{setting}", it.name()))
        });
        let binary =
            build_shown_with(self.root, package, &Vec::from_iter(options)).map_err(io::Error::other)?;
        Ok((binary.clone(), Suite::open(binary, package, self.root)?))
    }

    /// Makes a run that leaves all its files in `directory`.
    fn record(&self, suite: &Suite, seed: &Seed, directory: &Path) -> io::Result<DebugRun> {
        let (stops, pages) = (directory.join(STOPS), directory.join(PAGES));
        // Empty the file, so that an earlier run's content is not mistaken for this one's.
        fs::write(&stops, "")?;
        if pages.exists() {
            fs::remove_dir_all(&pages)?;
        }
        fs::create_dir(&pages)?;
        let unit = Unit { test: 0, seeds: vec![seed.number] };
        let mut instructions = Instructions::default().with("LAB_TIMELINE", pages.display());
        instructions.order.debugger_directory = Some(directory.to_owned());
        let (_, run) = self
            .first(suite, vec![unit], instructions, None, None)?
            .ok_or_else(|| io::Error::other("the run gave no result"))?;
        let files = fs::read_dir(&pages)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
        let log = files.iter().find(|file| file.extension().is_some_and(|it| it == "ndjson"));
        let head = serde_json::from_str::<Head>(&first_line(&stops)?).ok().filter(|it| it.version == VERSION);
        match (head, log, TestVerdict::of(seed.number, &run)) {
            (_, _, TestVerdict::Unknown(why)) => Err(io::Error::other(why)),
            (Some(head), Some(log), verdict) => {
                let about: serde_json::Value = serde_json::from_str(&first_line(log)?)?;
                Ok(DebugRun { head, verdict, build: about["build"].as_str().map(str::to_owned), files })
            }
            (_, None, TestVerdict::Failed(failure)) => Err(io::Error::other(format!(
                "the run left no events at which a debugger could stop: {}",
                failure.headline
            ))),
            _ => Err(io::Error::other(suite_protocol::channel::MISMATCH)),
        }
    }

    /// A seed with which `suite` fails like the `ordinary` run.
    fn search(&self, suite: &Suite, seed: &Seed, ordinary: &DebugRun) -> io::Result<Option<Seed>> {
        note(&format!(
            "the build with all variables does not fail like this with seed {}; trying others",
            seed.number
        ));
        let units = Vec::from_iter(SEEDS).chunks(4).map(|it| Unit { test: 0, seeds: it.to_vec() }).collect();
        let found = self.first(
            suite,
            units,
            Instructions::default(),
            Some(&ordinary.head.kind),
            Some(Instant::now() + PATIENCE),
        )?;
        Ok(found.map(|(seed, _)| Seed::from(seed)))
    }

    /// The first run of `units`, or the first that fails as `wanted`.
    fn first(
        &self,
        suite: &Suite,
        units: Vec<Unit>,
        mut instructions: Instructions,
        wanted: Option<&Kind>,
        until: Option<Instant>,
    ) -> io::Result<Option<(u64, FinishedRun)>> {
        let selection = Selection::of_one(suite, &self.selection.tests[0].name)?;
        instructions.variables.extend(env::var(KEPT).map(|value| (KEPT, value)));
        let mut plan = First { wanted, left: units.into_iter(), found: None, has_waited: false };
        Engine {
            selection: &selection,
            time: Time::Sim,
            instructions,
            interrupts: &crossbeam_channel::never(),
        }
        .carry_out(until, &mut plan)?;
        Ok(plan.found)
    }
}

/// The plan of [`Search::first`].
struct First<'a> {
    wanted: Option<&'a Kind>,
    left: std::vec::IntoIter<Unit>,
    found: Option<(u64, FinishedRun)>,
    has_waited: bool,
}

impl Plan for First<'_> {
    fn next(&mut self) -> Option<Unit> {
        self.left.next()
    }

    fn ran(&mut self, _test: usize, seed: u64, run: FinishedRun) -> io::Result<()> {
        let (rule, place) = (run.violation.rule.clone(), run.violation.place.clone());
        let kind = Kind { rule, place, diagnosis: run.diagnosis.clone() };
        if self.wanted.is_none_or(|wanted| run.result == RunResult::Failed && kind == *wanted) {
            self.found.get_or_insert((seed, run));
        }
        Ok(())
    }

    fn has_enough(&self) -> bool {
        self.wanted.is_some() && self.found.is_some()
    }

    fn wait(&mut self) {
        if !mem::replace(&mut self.has_waited, true) {
            eprintln!("{WAITING}");
        }
    }
}

fn first_line(file: &Path) -> io::Result<String> {
    io::BufReader::new(fs::File::open(file)?).lines().next().unwrap_or(Ok(String::new()))
}

/// Copies the event log and the page of a run to `directory`, and prints their paths.
fn keep_files(debug_run: &DebugRun, directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    for file in &debug_run.files {
        let copy = directory.join(file.file_name().unwrap_or_default());
        write_whole(&copy, fs::read(file)?)?;
        eprintln!("  {}", copy.display());
    }
    Ok(())
}

fn announce(run: &str, debug_run: &DebugRun) {
    match &debug_run.verdict {
        TestVerdict::Failed(failure) => {
            println!("{}", folded(&format!("{run} fails: {}", failure.headline), 0))
        }
        _ => println!("{run} passes."),
    }
}

fn note(text: &str) {
    eprintln!("{}", folded(&format!("note: {text}"), 6));
}
