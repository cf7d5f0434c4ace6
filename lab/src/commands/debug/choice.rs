//! Finds the run to debug.
//!
//! Only code without optimisation has all its variables. It usually gives the same run as the ordinary build, but
//! not always: it may allocate more, and its threads do not stall where they release a mutex. The traces of the two
//! runs tell. If they differ, we look for a run that fails in the same way. The last resort is optimised code with
//! debug information, which behaves like the ordinary build.

use std::fs;
use std::io::{self, BufRead as _};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::Deserialize;

use crate::engine::builder::build_shown_with;
use crate::engine::recorded_run::{Recorded, Recording};
use crate::engine::seed::Seed;
use crate::engine::suite::Suite;
use crate::engine::time::Time;
use crate::engine::workspace::Selection;
use crate::engine::{Engine, Plan, Unit};
use crate::outcome::run::{Run, RunResult};
use crate::outcome::verdict::Verdict;
use crate::terminal::text::folded;

/// The file in which the harness describes a run for the scripts, and the version that they read.
const STOPS: &str = "stops.ndjson";
const VERSION: u32 = 1;
/// The other seeds to try, and the limit of real time for that.
const SEEDS: RangeInclusive<u64> = 1..=400;
const PATIENCE: Duration = Duration::from_secs(20);

/// The search for a run of the only test of `selection`. The chosen run leaves its files in `directory`.
pub(super) struct Search<'a> {
    pub(super) root: &'a Path,
    pub(super) selection: &'a Selection,
    pub(super) directory: &'a Path,
}

/// The run to debug.
pub(super) struct Chosen {
    pub(super) binary: PathBuf,
    /// With the build for which a later command finds this run again.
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

/// Two runs fail in the same way if these are equal.
#[derive(Deserialize, PartialEq, Eq)]
struct Kind {
    rule: Option<String>,
    place: Option<String>,
    diagnosis: Option<String>,
}

/// A run that was made for the debugger.
struct Made {
    head: Head,
    recorded: Recorded,
}

impl Made {
    fn fails(&self) -> bool {
        matches!(self.recorded.verdict, Verdict::Failed(_))
    }

    fn is_same_run(&self, other: &Made) -> bool {
        self.head.trace == other.head.trace && self.is_alike(other)
    }

    fn is_alike(&self, other: &Made) -> bool {
        self.fails() == other.fails() && self.head.kind == other.head.kind
    }
}

impl Search<'_> {
    /// Chooses the run, and says on standard error if it is not the one of `seed`. With `exact`, it takes no other.
    pub(super) fn choose(&self, seed: &Seed, exact: bool) -> io::Result<Chosen> {
        let (binary, suite) = self.build(false)?;
        let made = self.make(&suite, seed, self.directory)?;
        let of = |binary, seed: &Seed, made: &Made| {
            announce(made);
            Ok(Chosen { binary, seed: Seed { build: made.recorded.build.clone(), ..seed.clone() } })
        };
        if seed.build.is_some() && seed.build == made.recorded.build {
            return of(binary, seed, &made);
        }
        let aside = tempfile::tempdir()?;
        let ordinary = self.make(&self.selection.suites[0], seed, aside.path())?;
        if seed.build.is_some() && seed.build != ordinary.recorded.build {
            note(&format!("seed {} was found with another build, so this run may differ", seed.number));
        }
        if made.is_same_run(&ordinary) {
            return of(binary, seed, &ordinary);
        }
        if !exact && ordinary.fails() {
            let other = if made.is_alike(&ordinary) {
                Some(seed.clone())
            } else {
                self.search(&suite, seed, &ordinary)?
            };
            if let Some(other) = other {
                let made = self.make(&suite, &other, self.directory)?;
                note(&format!(
                    "this is another run than the one that you named. The build with all variables fails in the same \
                     way with seed {}, at other events. For the original run, add --exact",
                    other.number
                ));
                eprintln!("{}", made.recorded.places());
                return of(binary, &other, &made);
            }
        }
        note("only optimised code repeats this run, so some variables are optimised out");
        let (binary, suite) = self.build(true)?;
        if !self.make(&suite, seed, self.directory)?.is_same_run(&ordinary) {
            return Err(io::Error::other(format!(
                "no build with variables repeats this run. Does your code depend on something outside the run? \
                 `LAB_CHECK=1 cargo test {}` tells. Otherwise try another seed that fails",
                self.selection.tests[0].short_name()
            )));
        }
        of(binary, seed, &ordinary)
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

    /// Makes a run that leaves the files for the debugger in `directory`.
    fn make(&self, suite: &Suite, seed: &Seed, directory: &Path) -> io::Result<Made> {
        let stops = directory.join(STOPS);
        // The file of an earlier run must not pass for this one's.
        fs::write(&stops, "")?;
        let variables = vec![("LABSIM_DEBUG", directory.to_string_lossy().into_owned())];
        let (test, seed) = (&self.selection.tests[0].name, Seed { build: None, ..seed.clone() });
        let recorded = Recording { suite, test, seed, variables }.make_and_tell()?;
        let mut first = String::new();
        io::BufReader::new(fs::File::open(&stops)?).read_line(&mut first)?;
        let head = serde_json::from_str::<Head>(&first).ok().filter(|head| head.version == VERSION);
        match (head, &recorded.verdict) {
            (_, Verdict::Unknown(why)) => Err(io::Error::other(why.clone())),
            (Some(head), _) => Ok(Made { head, recorded }),
            (None, Verdict::Failed(failure)) if recorded.log.is_none() => Err(io::Error::other(format!(
                "the run left no events at which a debugger could stop: {}",
                failure.headline
            ))),
            (None, _) => Err(io::Error::other(labsim_protocol::MISMATCH)),
        }
    }

    /// A seed with which `suite` fails like the `ordinary` run. A simplified run has only one seed.
    fn search(&self, suite: &Suite, seed: &Seed, ordinary: &Made) -> io::Result<Option<Seed>> {
        if seed.trim.is_some() {
            return Ok(None);
        }
        note(&format!(
            "the build with all variables does not fail like this with seed {}; trying others",
            seed.number
        ));
        let selection = Selection::of_one(suite, &self.selection.tests[0].name)?;
        let interrupts = crossbeam_channel::never();
        let engine =
            Engine { selection: &selection, time: Time::Sim, variables: Vec::new(), interrupts: &interrupts };
        let mut plan = Alike { wanted: &ordinary.head.kind, left: SEEDS, found: None };
        engine.carry_out(Some(Instant::now() + PATIENCE), &mut plan)?;
        Ok(plan.found.map(Seed::from))
    }
}

/// Tries seeds until one fails in the wanted way.
struct Alike<'a> {
    wanted: &'a Kind,
    left: RangeInclusive<u64>,
    found: Option<u64>,
}

impl Plan for Alike<'_> {
    fn next(&mut self) -> Option<Unit> {
        let seeds: Vec<u64> = self.left.by_ref().take(4).collect();
        (!seeds.is_empty()).then_some(Unit { test: 0, seeds, trim: None })
    }

    fn ran(&mut self, _test: usize, seed: u64, run: Run) -> io::Result<()> {
        let kind = Kind { rule: run.objection.rule, place: run.objection.place, diagnosis: run.diagnosis };
        if run.became == RunResult::Failed && kind == *self.wanted {
            self.found.get_or_insert(seed);
        }
        Ok(())
    }

    fn has_enough(&self) -> bool {
        self.found.is_some()
    }
}

fn announce(made: &Made) {
    match &made.recorded.verdict {
        Verdict::Failed(failure) => {
            println!("{}", folded(&format!("The run fails: {}", failure.headline), 0))
        }
        _ => println!("The run passes."),
    }
}

fn note(text: &str) {
    eprintln!("{}", folded(&format!("note: {text}"), 6));
}
