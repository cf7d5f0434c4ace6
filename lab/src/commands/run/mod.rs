//! `cargo lab run`: runs the labs' tests like `cargo test`, and also shows the progress of each test, how
//! many of its seeds fail, and its CPU time.
//!
//! The results come through the same channel as for the grader ([`crate::engine::protocol`]), without recordings.
//! Afterwards, the [`clearest`] early failure is repeated and recorded. In virtual time this is exactly
//! the same run.

mod clearest;
mod costs;
mod failed_tests;
mod failures;
mod scenarios;
mod table;
mod warnings;

use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use crate::commands::env_vars;
use crate::commands::simplify;
use crate::course::labs::Lab;
use crate::engine::batches::Batches;
use crate::engine::queue::{Queue, Stop};
use crate::engine::self_test;
use crate::engine::time::Time;
use crate::engine::workspace::{Selection, Test, Workspace};
use crate::engine::{Engine, Over, fresh_seed, usual_seeds};
use crate::grading::policy::Policy;
use crate::grading::preview::Preview;
use crate::outcome::tally::{Outcome, Tally};
use crate::system::exit;
use crate::system::signals::interrupts;
use crate::terminal::progress_display::Board;
use crate::terminal::text::folded;
use crate::tracking::saved_results::{Progress, Sources};
use crate::tracking::step_order::StepOrder;
use failures::Reports;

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
pub struct Args {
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
    let (sources, preview) = (Sources::read(workspace.root()), Preview::of(workspace.root()));
    let selection = match &policy {
        Some(policy) => select_graded(workspace, filters, policy)?,
        None => workspace.select(filters)?,
    };
    let time = Time::choose(args.time);
    let seeds = seeds(args, policy.as_ref(), &selection, time)?;
    let instructions = policy.as_ref().map(Policy::instructions).unwrap_or_default();
    let engine = Engine { selection: &selection, time, instructions, interrupts: &interrupts()? };
    if args.save_costs {
        return costs::save(workspace.root(), &engine).map(|()| 0);
    }
    let stop = if policy.is_some() { Stop::Never } else { Stop::AfterSlowFailures };
    // If the file cannot be read, `save_results` reports that.
    let progress = Progress::read(workspace.root()).unwrap_or_default();
    let mut queue = Queue::new(&selection, seeds, time, stop, Some(Board::new()))
        .failed_first(|test| progress.failed_seed(test).is_some());
    let limitations = self_test::limitations(&selection.suites, time);
    let over = engine.carry_out(None, &mut queue)?;
    let slow_failures = queue.slow_failures();
    let tallies = queue.into_tallies();
    if let Err(error) = save_results(workspace, &sources, &selection, &tallies) {
        eprintln!("warning: the results were not stored for `cargo lab status`: {error}");
    }
    print!("{}", warnings::report(&selection, &tallies, limitations));
    let has_failures = tallies.iter().any(|tally| tally.first.is_some());
    if has_failures && over != Over::Interrupted {
        // This command also works in a tree without steps.
        let course = StepOrder::read_with(workspace.root(), None, &Vec::from_iter(Lab::all())).ok();
        let failed = failed_tests::in_order(&selection, &tallies, course.as_ref());
        let tells_counterexamples = !args.no_simplify;
        let reports = Reports {
            root: workspace.root(),
            selection: &selection,
            time,
            policy: policy.as_ref(),
            tells_counterexamples,
        };
        if args.all_reports {
            reports.print_all(&failed)?;
            // The search enforces all rules, so it cannot reach a failure that follows another broken rule in its run.
            let chosen = failed
                .iter()
                .filter(|failed| time == Time::Sim && tells_counterexamples && failed.first.after.is_empty());
            let runs = chosen.map(|failed| (failed.test, failed.first.failure.seed, &*failed.first.key));
            simplify::first_of_each_symptom(&selection, runs, engine.interrupts)?;
        } else {
            reports.print_clearest(&failed)?;
        }
    }
    print!("\n{}", table::by_lab(&selection, &tallies, &workspace.names()?));
    if let Some(policy) = &policy {
        print!("{}", table::points(&selection, &tallies, policy, &preview, &workspace.names()?));
    }
    if time == Time::Sim && over != Over::Interrupted && (args.all_reports || !has_failures) {
        match costs::tables(workspace.root(), &engine, &tallies) {
            Ok(tables) => print!("{tables}"),
            Err(error) => eprintln!("warning: the costs cannot be shown: {error}"),
        }
    }
    if let Some(times) = slow_failures.filter(|_| tallies.iter().any(|tally| tally.tried() < tally.wanted)) {
        println!(
            "stopped: {times} slow failures under one rule or at one location; fix that, then run the rest"
        );
    }
    if time == Time::Real {
        println!("{}", warnings::about_real_time(&args.filter));
    }
    preview.text().iter().for_each(|text| println!("\n{}", folded(text, 0)));
    let any = |of: fn(&Outcome<'_>) -> bool| tallies.iter().any(|tally| of(&tally.outcome()));
    let has_tolerated_violations = tallies.iter().any(has_tolerated_violations);
    Ok(match over {
        Over::Interrupted => {
            println!("interrupted: not all seeds were tried");
            exit::INTERRUPTED
        }
        _ if any(|outcome| outcome.is_failure())
            || has_tolerated_violations
            || policy.is_some() && selection.tests.iter().any(|test| preview.refuses(test.lab.package())) =>
        {
            exit::FAILED
        }
        _ if any(|outcome| matches!(outcome, Outcome::Inconclusive { .. })) => exit::UNKNOWN,
        _ => 0,
    })
}

/// The tests of a policy that match the filters. Like the grader, builds no lab that the policy does not have.
fn select_graded(workspace: &Workspace, filters: &[String], policy: &Policy) -> io::Result<Selection> {
    let none = || io::Error::other("the policy has none of these tests");
    let labs = workspace.having(&policy.labs);
    let names: Vec<String> = labs.iter().map(ToString::to_string).collect();
    if labs.is_empty() {
        return Err(none());
    }
    let mut selection = workspace.select(if filters.is_empty() { &names } else { filters })?;
    if filters.is_empty() {
        let absent_labs =
            policy.labs.iter().filter(|lab| !labs.contains(lab)).map(|lab| format!("lab {lab}"));
        let is_absent = |name: &&str| {
            Lab::of_test(name).is_none_or(|lab| labs.contains(&lab))
                && !selection.tests.iter().any(|test| test.short_name() == *name)
        };
        let absent_tests = policy.named_tests().into_iter().filter(is_absent).map(str::to_owned);
        let absent: Vec<String> = absent_labs.chain(absent_tests).collect();
        if !absent.is_empty() {
            eprintln!(
                "warning: the points leave out what the policy has and this project has not: {}. `lab update` \
                 may bring it",
                absent.join(", ")
            );
        }
    }
    selection.tests.retain(|test| labs.contains(&test.lab) && policy.grades(&test.name));
    if selection.tests.is_empty() { Err(none()) } else { Ok(selection) }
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

/// Whether a run has continued after a broken rule. The test would then have another result without a policy.
fn has_tolerated_violations(tally: &Tally) -> bool {
    tally.breaches.list().iter().any(|violation| tally.first.is_none() || !violation.after.is_empty())
}

/// Stores the results for `cargo lab status`.
fn save_results(
    workspace: &Workspace,
    sources: &Sources,
    selection: &Selection,
    tallies: &[Tally],
) -> io::Result<()> {
    let results = selection.tests.iter().zip(tallies).filter(|(_, tally)| !has_tolerated_violations(tally));
    Progress::update(workspace.root(), |progress| {
        for (test, tally) in results {
            progress.note_tally(selection.name_of(test), sources.of(test.lab.package()), tally);
        }
    })
}
