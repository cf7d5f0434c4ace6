//! [`Lapses`]: the tests that pass on a correct solution without having checked everything.
//!
//! A run lapses if it passes with a warning of any kind: it missed its precondition, a check was relaxed, or a demand
//! ended in a warning. Advice about a solution cannot be told from the last, so it counts too.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use lab_core::course::labs::Lab;
use lab_core::engine::workspace::short_name;
use labgrade_shared::progress::ProgressLine;
use labgrade_shared::variant::Variant;

use super::report::Report;
use super::survey::{Scope, Survey};
use crate::args::Args;
use crate::bench::Bench;

/// The tests to run on one solution, by their short names.
pub(crate) struct Request<'a> {
    pub(crate) solution: &'a Variant,
    pub(crate) tests: BTreeSet<String>,
}

pub(crate) struct Lapses {
    /// The first warning of each test that has lapsed, by the name of the solution and the short name of the test.
    warnings: BTreeMap<(String, String), String>,
    /// The reasons why the result is incomplete, such as a correct solution that fails a test.
    pub(crate) failures: Vec<String>,
}

impl Lapses {
    /// Makes the runs that the margins have not stored yet.
    pub(crate) fn measure(bench: &Bench<'_>, args: &Args, requests: &[Request<'_>]) -> io::Result<Lapses> {
        let survey = Survey::new(bench, args);
        let mut report = Report::default();
        let progress = ProgressLine::new(requests.len());
        for Request { solution, tests } in requests {
            let admits = &|test: &str| tests.contains(short_name(test));
            let packages =
                BTreeSet::from_iter(tests.iter().filter_map(|test| Lab::of_test(test)).map(Lab::package));
            for package in packages {
                let scope = Scope { solution, package, admits, seeds: args.control, is_fresh: args.fresh };
                survey.measure(&scope, &mut report, &progress)?;
            }
            progress.done(&format!("measured  {}", solution.name));
        }
        Ok(Lapses::of(&report, requests))
    }

    fn of(report: &Report, requests: &[Request<'_>]) -> Lapses {
        let mut lapses = Lapses { warnings: BTreeMap::new(), failures: report.failures() };
        let mut measured = BTreeSet::new();
        for (pair, runs) in report.runs() {
            let test = short_name(&pair.test);
            measured.insert(test);
            let passed = runs.iter().filter(|(_, run)| run.has_passed());
            if let Some((seed, warning)) =
                passed.filter_map(|(seed, run)| Some((seed, run.warnings.first()?))).next()
            {
                lapses
                    .warnings
                    .insert((pair.solution.clone(), test.to_owned()), format!("seed {seed}: {warning}"));
            }
        }
        let requested = BTreeSet::from_iter(requests.iter().flat_map(|request| &request.tests));
        for test in requested.into_iter().filter(|test| !measured.contains(test.as_str())) {
            lapses
                .failures
                .push(format!("NOT RUN   {test}: the kill matrix names it, but no built suite has it"));
        }
        lapses
    }

    /// The seed and the warning of the first run in which this test lapsed on this solution.
    pub(crate) fn warning(&self, solution: &Variant, test: &str) -> Option<&str> {
        self.warnings.get(&(solution.name.clone(), test.to_owned())).map(String::as_str)
    }
}
