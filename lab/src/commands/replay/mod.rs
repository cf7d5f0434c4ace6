//! `cargo lab replay`: repeats one run with everything recorded, and shows the code that led to its failure.
//!
//! The harness finds the locations, and writes them to the event log. [`listing`] turns them into source code.

pub(crate) mod listing;

use std::process::ExitCode;
use std::{fs, io};

use lab_core::engine::protocol::Instructions;
use lab_core::engine::recorded_run::{Recording, with_first_screen};
use lab_core::engine::seed::Seed;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::Workspace;
use lab_core::outcome::verdict::TestVerdict;
use lab_core::system::exit;

use crate::commands::env_vars;
use crate::tracking::saved_results::named_or_last_run;

/// Repeats a test run, and shows the lines that led to its failure
///
/// In virtual time, the same build with the same seed gives exactly the same run. The command prints the diagnosis
/// and the lines that ran. It writes the full report, the event log and the timeline, and prints their paths.
///
/// Exit code: 0 if the run passes, 1 if it fails, 2 if it could not be started, 3 if it was inconclusive. Under the
/// name `explain`: 0 if the run could be repeated, 2 if not.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab replay                              the last failure that was reported, or that `watch` shows
  cargo lab replay basic_agree 7
  cargo lab replay backup_2B 7@155f6068         as a report names it; tells if it is another build
  cargo lab replay backup_2B 7 --log debug      with all that you log from `debug` up
  cargo lab replay backup_2B 7 --log info,0,2   lines of servers 0 and 2 only")]
pub(crate) struct Args {
    /// The name of the test, or a part of it that occurs in no other test [default: that of the last failure]
    test: Option<String>,
    /// The seed, optionally with `@` and the build that found it [default: the seed of the last failure]
    seed: Option<Seed>,
    /// Also print the log messages of your code: a level, optionally with topics and servers, as in LAB_LOG
    #[arg(long, value_name = "SPEC")]
    log: Option<String>,
    /// Virtual time or the wall clock; a failure may not repeat on the wall clock
    #[arg(long, value_enum)]
    time: Option<Time>,
    /// Has no effect: only `cargo lab debug` reads values with gdb
    #[arg(long, hide = true)]
    no_values: bool,
}

/// Runs `cargo lab replay`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    Ok(match replay(args)? {
        TestVerdict::Passed => ExitCode::SUCCESS,
        TestVerdict::Failed(_) => ExitCode::from(exit::FAILED),
        TestVerdict::Unknown(why) => {
            eprintln!("error: {why}");
            ExitCode::from(exit::UNKNOWN)
        }
    })
}

/// Runs `cargo lab explain`, which also succeeds if the run fails.
pub(crate) fn explain(args: &Args) -> io::Result<ExitCode> {
    match replay(args)? {
        TestVerdict::Unknown(why) => Err(io::Error::other(why)),
        TestVerdict::Passed | TestVerdict::Failed(_) => Ok(ExitCode::SUCCESS),
    }
}

fn replay(args: &Args) -> io::Result<TestVerdict> {
    env_vars::look(env_vars::Command::Replay)?;
    let workspace = Workspace::find()?;
    let (selection, seed) =
        named_or_last_run(&workspace, args.test.as_deref(), args.seed.as_ref(), "replay")?;
    let test = &selection.tests[0];
    let name = format!("{} {}", selection.name_of(test), Seed { build: None, ..seed.clone() });
    let heading = format!("---- {} with seed {} ----", selection.name_of(test), seed.number);
    let mut instructions = with_first_screen(Instructions::default());
    instructions.variables.extend(args.time.iter().map(|time| ("LAB_TIME", time.to_string())));
    instructions.variables.extend(args.log.iter().map(|spec| ("LAB_LOG", spec.clone())));
    let recording = Recording { suite: selection.suite(test), test: &test.name, seed, instructions };
    let recorded = recording.make_with_notice()?;
    println!("{heading}\n{}\n{}", recorded.shown, recorded.unnamed_files(&recorded.shown).trim_end());
    if let TestVerdict::Failed(_) = recorded.verdict {
        let read = |file: &str| fs::read_to_string(workspace.root().join(file)).ok();
        print!("{}", listing::of(&recorded.located, &recorded.shown, read));
        if Time::choose(args.time) == Time::Sim {
            println!("\nall variables: cargo lab debug {name} --print");
        }
    }
    Ok(recorded.verdict)
}
