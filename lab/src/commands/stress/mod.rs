//! `cargo lab stress`: tries thousands of seeds on all processors until it is told to stop.
//!
//! The results are kept in a file ([`state`]), so that an interrupted command can continue. Seeds that were
//! tried with the same build of a suite are not tried again. For each test and cause only the smallest
//! failing seeds are kept, so that memory stays bounded however long the command runs.

mod plan;
mod state;
mod time_left;

use std::io;
use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use crate::commands::env_vars;
use crate::commands::simplify;
use crate::engine::protocol::Instructions;
use crate::engine::self_test;
use crate::engine::time::{Time, duration};
use crate::engine::workspace::Workspace;
use crate::engine::{Engine, Over};
use crate::system::exit;
use crate::system::signals::interrupts;
use crate::terminal::progress_display::Board;
use crate::terminal::text::folded;
use crate::tracking::saved_results::{Progress, Sources};
use plan::{Pace, StressPlan};
use state::State;
use time_left::roughly;

/// The default number of seeds for each test.
const SEEDS: u64 = 1000;

/// Tries tests with thousands of seeds, on all cores
///
/// Starts with seed 1, advances all tests evenly, and shows the time left. Groups the failures of a test by the broken
/// rule or the location in the code, and by the diagnosis if there is one. One group may still contain several bugs.
/// Also counts warnings. Ctrl-C ends the command with a summary, which says how many tests ran and the fewest seeds
/// that one got. If you start it again, it continues from there, as long as your code has not changed.
///
/// Exit code: 0 if no run has failed, 1 if some have, in this session or before, 2 if nothing could be run, 3
/// if some runs were inconclusive and no other failed, 130 after Ctrl-C.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab stress 2B --for 5m           as many seeds as fit into five minutes
  cargo lab stress 2B                    1000 seeds for each test of a lab, which may take hours
  cargo lab stress 2B --seeds 20000      so many, counting those that were tried before
  cargo lab stress figure8 --until-fail  up to the first failure
  cargo lab stress 2B --fresh            from the beginning, whatever was found before")]
pub struct Args {
    /// Labs, or parts of test names [default: all tests, except those of optional labs]
    filter: Vec<String>,
    /// Number of seeds for each test [default: 1000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: Option<u64>,
    /// Stop after this time, such as 90s, 10m or 2h
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    time_max: Option<Duration>,
    /// Stop at the first failure
    #[arg(long)]
    until_fail: bool,
    /// Do not look for counterexamples; see `cargo lab simplify`
    #[arg(long)]
    no_simplify: bool,
    /// Forget earlier results
    #[arg(long)]
    fresh: bool,
    /// Virtual time or the wall clock [default: virtual time if the system supports it]
    #[arg(long, value_enum)]
    time: Option<Time>,
}

/// Runs `cargo lab stress`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    env_vars::look(env_vars::Command::Stress)?;
    let workspace = Workspace::find()?;
    let sources = Sources::read(workspace.root());
    let selection = workspace.select(&args.filter)?;
    let time = Time::choose(args.time);
    let state = State::open(&selection, time, args.fresh)?;
    let known: u64 = state.tests().map(|(_, found)| found.tried.count()).sum();
    if known > 0 {
        eprintln!("{known} runs of this build are known already; --fresh tries them again");
    }
    // The search may take hours, so this comes first.
    let limitations = self_test::limitations(&selection.suites, time);
    self_test::notes(&limitations).iter().for_each(|note| println!("note: {}", folded(note, 6)));
    let without_end = args.time_max.is_some() || args.until_fail;
    let pace = Pace {
        seeds: args.seeds.or((!without_end).then_some(SEEDS)),
        unit: if time == Time::Real { 1 } else { plan::UNIT },
        until_fail: args.until_fail,
        time_max: args.time_max,
    };
    let engine = Engine {
        selection: &selection,
        time,
        instructions: Instructions::default(),
        interrupts: &interrupts()?,
    };
    let begun = Instant::now();
    let until = pace.time_max.map(|time| begun + time);
    let mut plan = StressPlan::new(&selection, state, pace, Board::new());
    let over = engine.carry_out(until, &mut plan)?;
    // With `--for`, the next session has the whole time again.
    let time_left = plan.time_left().filter(|_| args.time_max.is_none());
    let (state, session) = plan.finish();
    state.write()?;
    Progress::update(workspace.root(), |progress| {
        for (test, failure) in &session.first_failures {
            let test = &selection.tests[*test];
            progress.note(selection.name_of(test), sources.of(test.lab.package()), 0, Some(failure.clone()));
        }
    })?;
    let took = begun.elapsed().as_secs_f64();
    print!("{}{}", state.summary(), state.coverage());
    if time == Time::Sim && !args.no_simplify && over != Over::Interrupted {
        let new = session.new.iter().map(|(test, seed, cause)| (&selection.tests[*test], *seed, &**cause));
        simplify::first_of_each_symptom(&selection, new, engine.interrupts)?;
    }
    let failed = state.has_failure();
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let (runs, cpu) = (session.runs, session.cpu.as_secs_f64());
    println!(
        "{runs} runs in {took:.1} s, {:.0} a second; {cpu:.1} s of CPU, {:.0} % of {processors} cores",
        runs as f64 / took,
        100.0 * cpu / (took * processors as f64)
    );
    println!("kept in {}", state.path().display());
    if session.unknown > 0 {
        println!("{} runs were inconclusive: {}", session.unknown, session.why_unknown);
    }
    Ok(match over {
        Over::Interrupted => {
            let left = time_left.map(|time| format!(", for {}", roughly(time))).unwrap_or_default();
            println!("interrupted; the same command continues from here{left}");
            ExitCode::from(exit::INTERRUPTED)
        }
        _ if failed => ExitCode::from(exit::FAILED),
        _ if session.unknown > 0 => ExitCode::from(exit::UNKNOWN),
        _ => ExitCode::SUCCESS,
    })
}
