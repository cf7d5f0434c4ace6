//! `cargo lab simplify`: asks the suite for the counterexample of a failure, which is a few moves of `cargo lab play`.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use crossbeam_channel::Receiver;
use lab_core::engine::protocol::Instructions;
use lab_core::engine::recorded_run::{FoundCounterexample, Recording, usual_walks};
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::{Selection, Test, Workspace};
use lab_core::outcome::verdict::TestVerdict;
use lab_core::system::exit;
use lab_core::system::files::write_whole;
use lab_core::system::signals::is_closed;
use suite_protocol::counterexample::{Counterexample, WALKS};

use crate::commands::env_vars;
use crate::commands::play::{own_scenario, shown};
use crate::tracking::saved_results::named_or_last_run;

/// Searches longer for the counterexample of a failure
///
/// A counterexample is a few moves of `cargo lab play` that show the same bug. You can save it as a test, which stays
/// valid when you edit your code.
///
/// Exit code: 1 if the run fails, 0 if it passes and there is nothing to simplify, 2 if nothing could be run,
/// 3 if the run was inconclusive or --save has no counterexample.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab simplify                            the last failure that was reported
  cargo lab simplify --save late-append         keep its counterexample as a test
  cargo lab simplify backup_2B 7 --walks 5000   search for even longer")]
pub(crate) struct Args {
    /// The name of the test, or a part of it that occurs in no other test [default: that of the last failure]
    test: Option<String>,
    /// The seed of the failing run [default: the seed of the last failure]
    seed: Option<Seed>,
    /// Write the counterexample to scenarios/NAME.txt in the lab's crate, where `cargo test` runs it
    #[arg(long, value_name = "NAME")]
    save: Option<String>,
    /// The maximum number of random walks
    #[arg(long, value_name = "N", default_value = "1500")]
    walks: u32,
    /// Has no effect: --walks limits the search
    #[arg(long = "for", hide = true)]
    time: Option<String>,
}

/// For how many failures `run --all-reports` searches without being asked. Each has a different symptom.
const AUTOMATIC_MAX: usize = 3;

/// Runs `cargo lab simplify`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    env_vars::look(env_vars::Command::Simplify)?;
    if Time::choose(None) == Time::Real {
        return Err(io::Error::other("runs can be simplified only in virtual time: see `cargo lab doctor`"));
    }
    let workspace = Workspace::find()?;
    let (selection, seed) =
        named_or_last_run(&workspace, args.test.as_deref(), args.seed.as_ref(), "simplify")?;
    let test = &selection.tests[0];
    let (name, suite) = (selection.name_of(test), selection.suite(test));
    let file = args.save.as_deref().map(|name| new_file(workspace.root(), suite, test, name)).transpose()?;
    // A search may take a minute, so the failure comes first.
    match search(&selection, test, &seed, args.walks).result()? {
        TestVerdict::Failed(failure) => {
            println!("FAILED  {name} with seed {}: {}", seed.number, failure.headline)
        }
        TestVerdict::Passed => {
            println!("{name} passes with seed {seed}: there is nothing to simplify");
            return Ok(ExitCode::from(if file.is_some() { exit::UNKNOWN } else { 0 }));
        }
        TestVerdict::Unknown(why) => {
            eprintln!("error: the run with seed {seed} was inconclusive: {why}");
            return Ok(ExitCode::from(exit::UNKNOWN));
        }
    }
    match (tell(&selection, test, &seed, args.walks)?, file) {
        (Some(counterexample), Some(file)) => {
            write_whole(&file, &counterexample.file)?;
            println!(
                "Saved as {}. `cargo lab run own_scenarios` fails until this bug is repaired.",
                shown(&file)
            );
        }
        (Some(_), None) => println!("  keep    add --save NAME to this command"),
        (None, Some(_)) => {
            println!("Without a counterexample, nothing is saved.");
            return Ok(ExitCode::from(exit::UNKNOWN));
        }
        (None, None) if !suite.has_scenarios() => {
            println!("Lab {} has no counterexamples. Try `cargo lab replay {name} {seed}`.", test.lab);
        }
        (None, None) => println!("next: cargo lab replay {name} {seed}"),
    }
    Ok(ExitCode::from(exit::FAILED))
}

/// Prints the counterexample of the first failure under each rule or at each location. `failures` contains tests, each
/// with the seed and that symptom of its failure.
pub(crate) fn first_of_each_symptom<'a>(
    selection: &Selection,
    failures: impl IntoIterator<Item = (&'a Test, u64, &'a str)>,
    interrupts: &Receiver<()>,
) -> io::Result<()> {
    let mut seen = BTreeSet::new();
    let firsts = failures.into_iter().filter(|(.., symptom)| seen.insert(*symptom));
    for (test, number, _) in firsts.take(AUTOMATIC_MAX).take_while(|_| !is_closed(interrupts)) {
        tell(selection, test, &number.into(), usual_walks())?;
    }
    Ok(())
}

/// Searches with at most this many walks, and prints the counterexample.
fn tell(
    selection: &Selection,
    test: &Test,
    seed: &Seed,
    walks: u32,
) -> io::Result<Option<FoundCounterexample>> {
    if walks == 0 || !selection.suite(test).has_scenarios() {
        return Ok(None);
    }
    let recorded = search(selection, test, seed, walks).make_with_notice()?;
    let Some(counterexample) = recorded.counterexample else {
        println!("no counterexample was found");
        return Ok(None);
    };
    let text = Counterexample::text_in(&counterexample.file);
    print!("\n---- {} with seed {} ----\n{text}", selection.name_of(test), seed.number);
    println!("  play    cargo lab play {}", shown(&counterexample.path));
    Ok(Some(counterexample))
}

/// The run that searches.
fn search<'a>(selection: &'a Selection, test: &'a Test, seed: &Seed, walks: u32) -> Recording<'a> {
    let instructions = Instructions::default().with("LAB_TIME", Time::Sim).with(WALKS, walks);
    Recording { suite: selection.suite(test), test: &test.name, seed: seed.clone(), instructions }
}

/// The file for a counterexample of this name. Returns an error if the name is not plain, or is taken.
fn new_file(root: &Path, suite: &Suite, test: &Test, name: &str) -> io::Result<PathBuf> {
    if !suite.has_scenarios() {
        return Err(io::Error::other(format!(
            "--save needs a counterexample, and lab {} has none in this project",
            test.lab
        )));
    }
    let path = own_scenario(root, test.lab.package(), name)?;
    if path.exists() {
        return Err(io::Error::other(format!("{} exists already: choose another name", shown(&path))));
    }
    Ok(path)
}
