//! `cargo lab replay`: repeats one run with everything recorded.

use std::io;
use std::process::ExitCode;

use crate::commands::env_vars;
use crate::engine::recorded_run::Recording;
use crate::engine::seed::Seed;
use crate::engine::time::Time;
use crate::outcome::verdict::TestVerdict;
use crate::system::exit;
use crate::tracking::saved_results::run_to_repeat;

/// Repeats a test run with a seed and records everything
///
/// In virtual time, the same build with the same seed gives exactly the same run. The command prints the
/// report of the run, and the paths of the report, the event log and the timeline.
///
/// Exit code: 0 if the run passes, 1 if it fails, 2 if it could not be started, 3 if it was inconclusive.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab replay basic_agree                  the last failure that `run` or `watch` has found
  cargo lab replay basic_agree 7
  cargo lab replay backup_2B 7@155f6068         as a report names it; tells if it is another build
  cargo lab replay backup_2B 7~p.d               what `cargo lab simplify` has found
  cargo lab replay backup_2B 7 --log debug      with all that you log from `debug` up
  cargo lab replay backup_2B 7 --log info,0,2   lines of servers 0 and 2 only")]
pub struct Args {
    /// The name of the test, or a part of it that occurs in no other test
    test: String,
    /// The seed, optionally with `@` and the build that found it [default: the seed of the last failure]
    seed: Option<Seed>,
    /// Also print the log messages of your code: a level, optionally with topics and servers, as in LAB_LOG
    #[arg(long, value_name = "SPEC")]
    log: Option<String>,
    /// Virtual time or the wall clock; a failure may not repeat on the wall clock
    #[arg(long, value_enum)]
    time: Option<Time>,
}

/// Runs `cargo lab replay`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    env_vars::look(env_vars::Command::Replay)?;
    let (selection, seed) = run_to_repeat(&args.test, args.seed.as_ref())?;
    let test = &selection.tests[0];
    let mut variables: Vec<(&str, String)> =
        args.time.iter().map(|time| ("LAB_TIME", time.to_string())).collect();
    variables.extend(args.log.iter().map(|spec| ("LAB_LOG", spec.clone())));
    let suite = selection.suite(test);
    let recording = Recording { suite, test: &test.name, seed, variables };
    let recorded = recording.make_with_notice()?;
    println!("{}\n\n{}", recorded.shown, recorded.places().trim_end());
    Ok(match recorded.verdict {
        TestVerdict::Passed => ExitCode::SUCCESS,
        TestVerdict::Failed(_) => ExitCode::from(exit::FAILED),
        TestVerdict::Unknown(why) => {
            eprintln!("error: {why}");
            ExitCode::from(exit::UNKNOWN)
        }
    })
}
