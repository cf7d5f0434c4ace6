//! `cargo lab mutants --pairs`: checks that no variant or habit hides a mutant by making its killers lapse.
//!
//! A mutant escapes in that way only if every test that kills it lapses, and so also the first one, which the kill
//! matrix names. Therefore we run these first killers on each correct solution, and plant a mutant wherever its first
//! killer lapses. That covers the mutants that only one or two tests kill, without a count of the killers.

mod listed;
mod report;
mod selection;

use std::collections::BTreeSet;
use std::io;
use std::process::ExitCode;

use lab_core::system::files::write_whole;
use labgrade_shared::variant::Variant;

use super::args::Args;
use super::bench::Bench;
use super::catalogue::{Catalogue, SolutionKind};
use super::combiner::Combiner;
use super::killers::Killers;
use super::margins::lapses::{Lapses, Request};
use super::planting::Forms;
use super::solution::Solution;
use crate::variants;
use report::{Origin, Outcome, Report, Row};
use selection::Selection;

/// A mutant, and a correct solution to plant it in.
struct Pair<'a> {
    mutant: Forms<'a>,
    solution: &'a Variant,
    origin: Origin,
    /// The recorded reason why the mutant does no harm in this solution.
    harmless: Option<String>,
}

/// Runs the command. Returns an error if it could not get any results.
pub(super) fn run(
    bench: &Bench<'_>,
    catalogue: &Catalogue,
    combiner: &Combiner,
    args: &Args,
) -> io::Result<ExitCode> {
    if args.control == 0 {
        return Err(io::Error::other("with --control 0, no test could be seen to lapse"));
    }
    let killers = Killers::read(&bench.root)?;
    let selection = Selection::new(bench, catalogue, combiner, args)?;
    let mut report = Report::default();
    let requests = requests(&selection, &killers, &mut report);
    if requests.is_empty() && selection.named.is_empty() {
        return Err(io::Error::other(
            "no such mutant both fits such a solution and fails a test in the kill matrix",
        ));
    }
    let lapses = Lapses::measure(bench, args, &requests)?;
    let pairs = pairs(&selection, &requests, &killers, &lapses);
    report.rows = try_pairs(bench, pairs, &killers)?;
    report.failures = lapses.failures;
    let (text, file) = (report.text(), bench.results.with_extension("txt"));
    write_whole(&file, &text)?;
    print!("{text}");
    eprintln!("see {}", file.display());
    Ok(ExitCode::from(u8::from(!report.is_good())))
}

/// The first killers of the mutants, for each solution. A suite costs a build, so it is left out if no mutant of its
/// labs fits a solution that the user has not chosen. The report gets what was left out.
fn requests<'a>(selection: &'a Selection<'_>, killers: &Killers, report: &mut Report) -> Vec<Request<'a>> {
    let mut requests = Vec::new();
    for solution in &selection.solutions {
        let mut tests = BTreeSet::new();
        for package in variants::packages(solution) {
            let is_for_suite = |mutant: &Forms<'_>| {
                mutant
                    .lab_in(solution)
                    .is_some_and(|lab| lab.package() == package && solution.labs.contains(&lab))
            };
            let mutants = selection.mutants.iter().copied().filter(is_for_suite);
            let (known, new): (Vec<_>, Vec<_>) = mutants.partition(|mutant| killers.knows(*mutant));
            report.unmeasured.extend(new.iter().map(|mutant| mutant.name().to_owned()));
            let killed =
                Vec::from_iter(known.into_iter().filter(|mutant| !killers.of(*mutant, solution).is_empty()));
            if selection.has_chosen_solutions || killed.iter().any(|mutant| mutant.plant(solution).is_ok()) {
                tests.extend(killed.iter().flat_map(|mutant| killers.of(*mutant, solution)));
            } else if !killed.is_empty() {
                report.unfit_suites.entry(package.name()).or_default().push(solution.name.clone());
            }
        }
        if !tests.is_empty() {
            requests.push(Request { solution, tests });
        }
    }
    requests
}

/// The pairs in which a first killer lapses, and the named ones.
fn pairs<'a>(
    selection: &'a Selection<'_>,
    requests: &[Request<'a>],
    killers: &Killers,
    lapses: &Lapses,
) -> Vec<Pair<'a>> {
    let mut pairs = Vec::new();
    for named in &selection.named {
        let (mutant, solution, harmless) = (named.mutant, &named.solution, named.harmless.clone());
        pairs.push(Pair { mutant, solution, origin: Origin::Named, harmless });
    }
    for &Request { solution, .. } in requests {
        for &mutant in &selection.mutants {
            let is_tried = mutant.lab_in(solution).is_some_and(|lab| solution.labs.contains(&lab));
            let lapse = killers.of(mutant, solution).into_iter().find_map(|test| {
                let warning = lapses.warning(solution, &test)?.to_owned();
                Some(Origin::Lapse {
                    is_only_killer: killers.is_only(&test, mutant, solution),
                    test,
                    warning,
                })
            });
            let is_named = selection.named.iter().any(|named| named.is(mutant, solution));
            if let Some(origin) = lapse.filter(|_| is_tried && !is_named) {
                pairs.push(Pair { mutant, solution, origin, harmless: None });
            }
        }
    }
    pairs
}

/// Plants each pair, and runs its lab until a test fails.
fn try_pairs(bench: &Bench<'_>, pairs: Vec<Pair<'_>>, killers: &Killers) -> io::Result<Vec<Row>> {
    let (mut rows, mut tried, mut solutions) = (Vec::new(), Vec::new(), Vec::new());
    for mut pair in pairs {
        match pair.mutant.plant(pair.solution) {
            Ok(planted) => {
                if planted.mutant.kind == SolutionKind::Equivalent {
                    pair.harmless.get_or_insert_with(|| planted.mutant.argument.clone());
                }
                solutions.push(Solution::pair(planted, killers.of(pair.mutant, pair.solution)));
                tried.push(pair);
            }
            Err(why) => rows.push(pair.row(Outcome::NotPlanted(why))),
        }
    }
    for (pair, line) in tried.into_iter().zip(bench.try_all(&solutions, &[])?) {
        let outcome = Outcome::of(&line, pair.harmless.as_deref());
        rows.push(pair.row(outcome));
    }
    Ok(rows)
}

impl Pair<'_> {
    fn row(self, outcome: Outcome) -> Row {
        let (mutant, number) = (self.mutant.name().to_owned(), self.mutant.number());
        Row { mutant, number, solution: self.solution.name.clone(), origin: self.origin, outcome }
    }
}
