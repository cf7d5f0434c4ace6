//! `cargo lab mutants --margins`: measures how close correct solutions come to failing.

pub(super) mod lapses;
mod ledger;
mod report;
mod survey;

use std::io;
use std::process::ExitCode;

use lab_core::system::files::write_whole;
use labgrade_shared::progress::ProgressLine;
use labgrade_shared::variant::Variant;

use super::args::Args;
use super::bench::Bench;
use super::combiner::Combiner;
use crate::variants;
use report::Report;
use survey::{Scope, Survey};

/// The default number of seeds for each test.
const SEEDS: u32 = 3;
/// The number of tests that `--tightest` tries again.
const TIGHTEST: usize = 10;

/// Runs the command. Returns an error if it could not get any results.
pub(super) fn run(bench: &Bench<'_>, combiner: &Combiner, args: &Args) -> io::Result<ExitCode> {
    let solutions = select(bench, combiner, args)?;
    let survey = Survey::new(bench, args);
    let mut report = Report::default();
    let progress = ProgressLine::new(solutions.len());
    for solution in &solutions {
        for package in variants::packages(solution) {
            let of_services = args.kv_seeds.filter(|_| package.written_in().name() != "raft");
            let seeds = of_services.or(args.seeds).unwrap_or(SEEDS);
            let scope = Scope { solution, package, admits: &|_| true, seeds, is_fresh: args.fresh };
            survey.measure(&scope, &mut report, &progress)?;
        }
        progress.done(&format!("measured  {}", solution.name));
        write(&report, bench, &solutions)?;
    }
    drop(progress);
    if report.is_empty() {
        return Err(io::Error::other("these solutions affect no such lab or test"));
    }
    if let Some(seeds) = args.tightest {
        let tightest = report.tightest(TIGHTEST);
        let progress = ProgressLine::new(tightest.len());
        for solution in &solutions {
            for pair in tightest.iter().filter(|pair| pair.solution == solution.name) {
                let (package, admits) = (pair.package, &|test: &str| test == pair.test);
                survey.measure(
                    &Scope { solution, package, admits, seeds, is_fresh: false },
                    &mut report,
                    &progress,
                )?;
                progress.done(&format!("measured  {}: {} with {seeds} seeds", pair.solution, pair.test));
                write(&report, bench, &solutions)?;
            }
        }
    }
    print!("{}", report.text(&solutions));
    eprintln!("see {}, and margins.csv beside it", bench.out.join("margins.txt").display());
    Ok(ExitCode::from(u8::from(!report.is_good())))
}

/// The solutions that the command line asks for, each with the labs to try.
fn select(bench: &Bench<'_>, combiner: &Combiner, args: &Args) -> io::Result<Vec<Variant>> {
    let mut names = [args.filter.clone(), args.drawn()].concat();
    if names.is_empty() {
        names = combiner.names();
    }
    let mut solutions = names.iter().map(|name| combiner.named(name)).collect::<io::Result<Vec<_>>>()?;
    for solution in &mut solutions {
        variants::keep_affected_labs(solution, &bench.reference);
        solution.labs.retain(|lab| args.asks_for_lab(*lab));
    }
    solutions.retain(|solution| !solution.labs.is_empty());
    // A build is faster after that of a similar solution.
    solutions.sort_by_key(|solution| solution.differs_in.clone());
    Ok(solutions)
}

fn write(report: &Report, bench: &Bench<'_>, solutions: &[Variant]) -> io::Result<()> {
    write_whole(&bench.out.join("margins.txt"), report.text(solutions))?;
    write_whole(&bench.out.join("margins.csv"), report.csv()?)
}
