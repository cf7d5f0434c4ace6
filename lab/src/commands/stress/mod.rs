//! `cargo lab stress`: the [`Session`] of `cargo lab run`, with a plan that tries thousands of seeds.
//!
//! The results are kept in a file ([`state`]), so that an interrupted command can continue. Seeds that were
//! tried with the same build of a suite are not tried again. For each test and cause only the smallest
//! failing seeds are kept, so that memory stays bounded however long the command runs.

mod plan;
mod state;
mod time_left;

use std::collections::BTreeSet;
use std::io;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use lab_core::engine::time::{Time, duration};
use lab_core::engine::workspace::{Selection, Workspace};
use lab_core::engine::{Over, self_test};
use lab_core::outcome::tally::Tally;
use lab_core::terminal::text::{counted, folded};

use crate::commands::env_vars;
use crate::commands::run::session::{ReportOptions, Session};
use plan::{Pace, StressPlan};
use state::State;
use time_left::roughly;

/// The default number of seeds for each test.
const SEEDS: u64 = 1000;

/// Tries tests with thousands of seeds, on all cores
///
/// Like `cargo lab run`, but starts with seed 1, advances all tests evenly, and shows the time left. The report also
/// says how often each kind of failure occurred, how many tests ran, and the fewest seeds that one got. Ctrl-C ends the
/// command. If you start it again, it continues from there, as long as your code has not changed.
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
pub(crate) struct Args {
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
    let session = Session::begin(&workspace, &args.filter, args.time, None)?;
    let (selection, time) = (&session.selection, session.time);
    let mut state = State::open(selection, time, args.fresh)?;
    let known: u64 = selection.tests.iter().map(|test| state.of(&test.name).tried.count()).sum();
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
    let mut plan = StressPlan::new(selection, &mut state, pace);
    let over = session.engine().carry_out(pace.time_max.map(|time| Instant::now() + time), &mut plan)?;
    // With `--for`, the next session has the whole time again.
    let time_left = plan.time_left().filter(|_| args.time_max.is_none());
    let speed = plan.speed();
    let tallies = plan.into_tallies();
    state.write()?;
    // The passes include those of earlier sessions, and would count twice.
    session.save_results(|progress, name, sources, test| {
        if let Some(first) = &tallies[test].first {
            progress.note(name, sources, 0, Some(first.failure.clone()));
        }
    });
    for test in &selection.tests {
        print!("{}", state.of(&test.name).failures(selection.name_of(test)));
    }
    let options =
        ReportOptions { all_reports: false, searches: !args.no_simplify, limitations: BTreeSet::new() };
    let code = session.report(&tallies, over, options)?;
    println!("\n{}{speed}\nkept in {}", coverage(selection, &tallies), state.path().display());
    if over == Over::Interrupted {
        let left = time_left.map(|time| format!(", for {}", roughly(time))).unwrap_or_default();
        println!("interrupted; the same command continues from here{left}");
    }
    Ok(code.into())
}

/// The number of all seeds, and the fewest that one test got. The total alone would hide a test that got few or none.
fn coverage(selection: &Selection, tallies: &[Tally]) -> String {
    let least_tried = selection.tests.iter().zip(tallies).min_by_key(|(_, tally)| tally.tried());
    let Some((test, fewest)) = least_tried else { return String::new() };
    format!(
        "{} seeds were tried in all, {} of them failed\n{} of {} ran; the fewest seeds that one got: {} ({})\n",
        tallies.iter().map(Tally::tried).sum::<u32>(),
        tallies.iter().map(|tally| tally.failed).sum::<u32>(),
        tallies.iter().filter(|tally| tally.tried() > 0).count(),
        counted(tallies.len(), "test"),
        fewest.tried(),
        selection.name_of(test)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_test_with_the_fewest_seeds_is_named() {
        let selection = Selection::invented(&["lab::a_2A", "lab::b_2A", "lab::c_2A"]);
        let tally = |passed| {
            let mut tally = Tally::new(&[]);
            tally.passed = passed;
            tally
        };
        for (seeds, line) in [
            ([64, 0, 0], "\n1 of 3 tests ran; the fewest seeds that one got: 0 (b_2A)\n"),
            ([64, 2, 1], "\n3 of 3 tests ran; the fewest seeds that one got: 1 (c_2A)\n"),
        ] {
            let text = coverage(&selection, &seeds.map(tally));
            assert!(text.ends_with(line), "{text}");
        }
    }
}
