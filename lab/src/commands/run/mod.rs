//! `cargo lab run`: runs the labs' tests like `cargo test`, and also shows the progress of each test, how
//! many of its seeds fail, and its CPU time.
//!
//! The results come through the same channel as for the grader ([`lab_core::engine::protocol`]), without recordings.
//! Afterwards, the [`clearest`] early failure is repeated and recorded. In virtual time this is exactly
//! the same run.

mod clearest;
mod costs;
mod failed_tests;
mod failures;
mod scenarios;
pub(super) mod session;
mod table;
mod warnings;

use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use lab_core::engine::batches::Batches;
use lab_core::engine::queue::{Queue, Stop};
use lab_core::engine::self_test;
use lab_core::engine::test_lines::TestLines;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::{Selection, Test, Workspace};
use lab_core::engine::{Over, fresh_seed, usual_seeds};
use lab_core::grading::policy::Policy;
use lab_core::system::exit;
use lab_core::system::signals::interrupts;

use crate::commands::env_vars;
use crate::tracking::saved_results::Progress;
use session::{ReportOptions, Session, has_tolerated_violations};

/// Runs tests over many seeds, with progress and a summary
///
/// Shows a line for each test, and a table at the end. If tests fail, it prints one report: usually that of
/// the earliest step in the guide, with the path of its timeline and one next command.
/// The other reports go to a file. It also prints the warnings of runs that passed, and whatever the grader
/// would refuse or ignore in this project. If a speed test has passed and no run has failed, it shows your costs
/// beside those of the reference solution.
///
/// Exit code: 0 if all runs passed, 1 if some failed or broke a rule or, with --policy, the grader would refuse the
/// project, 2 if nothing could be run (no such test, code that does not compile), 3 if some runs were inconclusive and
/// no other failed, 130 after Ctrl-C.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab run 2B                       a lab
  cargo lab run basic_agree rejoin       tests by name
  cargo lab run 2A 2B --seeds 200        more seeds
  cargo lab run --policy student.toml    what the course has published of its policy, scored
  cargo lab run 2A --time real           on the wall clock")]
pub(crate) struct Args {
    /// Labs, parts of test names, or own_scenarios for your saved scenarios [default: all, except optional labs]
    filter: Vec<String>,
    /// Number of seeds for each test [default: 5 to 20, depending on the lab; 1 in real time]
    #[arg(
        long,
        value_name = "N",
        value_parser = clap::value_parser!(u32).range(1..=1_000_000),
        conflicts_with = "policy"
    )]
    seeds: Option<u32>,
    /// The first seed; the others follow it [default: random]
    #[arg(long, value_name = "SEED", conflicts_with = "policy")]
    first_seed: Option<u64>,
    /// Virtual time or the wall clock [default: virtual time if the system supports it]
    #[arg(long, value_enum)]
    time: Option<Time>,
    /// Print the report of each different failure, its counterexample, and the costs
    #[arg(long)]
    all_reports: bool,
    /// Do not look for a counterexample; see `cargo lab simplify`
    #[arg(long)]
    no_simplify: bool,
    /// Take labs, tests, seeds, limits and points from a grading policy published by the course
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// For `make generate`: only measure the tests, and make their costs the reference figures of their labs
    #[arg(long, hide = true, requires = "filter")]
    save_costs: bool,
}

/// Runs `cargo lab run`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let read = |path| Policy::read_for_tree(path, Workspace::find()?.root());
    let policy = args.policy.as_deref().map(read).transpose()?;
    env_vars::look(if policy.is_some() { env_vars::Command::RunPolicy } else { env_vars::Command::Run })?;
    let workspace = Workspace::find()?;
    let (named, filters): (Vec<_>, Vec<_>) =
        args.filter.iter().cloned().partition(|word| word == scenarios::FILTER && policy.is_none());
    if !named.is_empty() {
        scenarios::require(workspace.root())?;
    }
    let with_scenarios = !named.is_empty() || filters.is_empty() && policy.is_none();
    let mut of_tests = 0;
    if named.is_empty() || !filters.is_empty() {
        of_tests = run_tests(args, &workspace, &filters, policy)?;
    }
    if !with_scenarios || of_tests == exit::INTERRUPTED {
        return Ok(of_tests.into());
    }
    let of_scenarios =
        scenarios::run(workspace.root(), Time::choose(args.time), !named.is_empty(), &interrupts()?)?;
    Ok(exit::worst(&[of_tests, of_scenarios]).into())
}

/// Runs the course's tests that match the filters, and prints their results. Returns the exit code.
fn run_tests(
    args: &Args,
    workspace: &Workspace,
    filters: &[String],
    policy: Option<Policy>,
) -> io::Result<u8> {
    let session = Session::begin(workspace, filters, args.time, policy)?;
    let seeds = seeds(args, session.policy.as_ref(), &session.selection, session.time)?;
    if args.save_costs {
        return costs::save(workspace.root(), &session.engine()).map(|()| 0);
    }
    let stop = if session.policy.is_some() { Stop::Never } else { Stop::AfterSlowFailures };
    // If the file cannot be read, `save_results` reports that.
    let progress = Progress::read(workspace.root()).unwrap_or_default();
    let limitations = self_test::limitations(&session.selection.suites, session.time);
    let mut queue = Queue::new(&session.selection, seeds, session.time, stop, Some(TestLines::default()))
        .failed_first(|test| progress.failed_seed(test).is_some());
    let over = session.engine().carry_out(None, &mut queue)?;
    let slow_failures = queue.slow_failures();
    let tallies = queue.into_tallies();
    session.save_results(|progress, name, sources, test| {
        if !has_tolerated_violations(&tallies[test]) {
            progress.note_tally(name, sources, &tallies[test]);
        }
    });
    let options = ReportOptions { all_reports: args.all_reports, searches: !args.no_simplify, limitations };
    let code = session.report(&tallies, over, options)?;
    if let Some(times) = slow_failures.filter(|_| tallies.iter().any(|tally| tally.tried() < tally.wanted)) {
        println!(
            "stopped: {times} slow failures under one rule or at one location; fix that, then run the rest"
        );
    }
    if over == Over::Interrupted {
        println!("interrupted: not all seeds were tried");
    }
    Ok(code)
}

/// The seeds of each test of the selection.
fn seeds(
    args: &Args,
    policy: Option<&Policy>,
    selection: &Selection,
    time: Time,
) -> io::Result<Vec<Batches>> {
    let first = args.first_seed.map_or_else(fresh_seed, Ok)?;
    let seeds = |test: &Test| match policy {
        Some(policy) => {
            let mut batches = policy.batches_of(&test.name);
            batches.may_lack_seeds = policy.may_lack_seeds();
            batches
        }
        None => {
            let count = args.seeds.unwrap_or_else(|| usual_seeds(time, test.lab.package()));
            Batches::one((0..count).map(|number| first.wrapping_add(number.into())).collect())
        }
    };
    Ok(selection.tests.iter().map(seeds).collect())
}
