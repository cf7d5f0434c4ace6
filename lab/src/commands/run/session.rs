//! [`Session`]: selects and builds tests, stores their results, and reports them. `run` and `stress` share it, and
//! differ only in the plan that chooses the seeds.

use std::collections::BTreeSet;
use std::io;

use crossbeam_channel::Receiver;
use lab_core::course::labs::Lab;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::{Selection, Workspace};
use lab_core::engine::{Engine, Over};
use lab_core::grading::policy::Policy;
use lab_core::grading::preview::Preview;
use lab_core::outcome::tally::{Outcome, Tally};
use lab_core::outcome::warnings::RelaxedCheck;
use lab_core::system::exit;
use lab_core::system::signals::interrupts;
use lab_core::terminal::text::folded;

use super::failures::Reports;
use super::{costs, failed_tests, table, warnings};
use crate::commands::simplify;
use crate::tracking::saved_results::{Progress, Sources};
use crate::tracking::step_order::StepOrder;

pub(crate) struct Session<'a> {
    workspace: &'a Workspace,
    filters: &'a [String],
    pub(crate) selection: Selection,
    pub(crate) time: Time,
    pub(super) policy: Option<Policy>,
    /// These two are read before the build, because the student may continue to edit.
    sources: Sources,
    preview: Preview,
    interrupts: Receiver<()>,
}

pub(crate) struct ReportOptions {
    pub(crate) all_reports: bool,
    /// Whether to search for counterexamples.
    pub(crate) searches: bool,
    /// The limitations of the simulator that the self-tests have found, unless they are printed already.
    pub(crate) limitations: BTreeSet<RelaxedCheck>,
}

impl<'a> Session<'a> {
    /// Builds the tests that match the filters.
    pub(crate) fn begin(
        workspace: &'a Workspace,
        filters: &'a [String],
        time: Option<Time>,
        policy: Option<Policy>,
    ) -> io::Result<Session<'a>> {
        let root = workspace.root();
        let sources = Sources::read(root);
        let preview = if policy.is_some() { Preview::of(root) } else { Preview::in_course(root) };
        let selection = match &policy {
            Some(policy) => select_graded(workspace, filters, policy)?,
            None => workspace.select(filters)?,
        };
        let (time, interrupts) = (Time::choose(time), interrupts()?);
        Ok(Session { workspace, filters, selection, time, policy, sources, preview, interrupts })
    }

    pub(crate) fn engine(&self) -> Engine<'_> {
        let instructions = self.policy.as_ref().map(Policy::instructions).unwrap_or_default();
        Engine { selection: &self.selection, time: self.time, instructions, interrupts: &self.interrupts }
    }

    /// Stores results for `cargo lab status`. `note` gets the name, the sources and the index of each test.
    pub(crate) fn save_results(&self, note: impl Fn(&mut Progress, &str, u64, usize)) {
        let saved = Progress::update(self.workspace.root(), |progress| {
            for (index, test) in self.selection.tests.iter().enumerate() {
                note(progress, self.selection.name_of(test), self.sources.of(test.lab.package()), index);
            }
        });
        if let Err(error) = saved {
            eprintln!("warning: the results were not stored for `cargo lab status`: {error}");
        }
    }

    /// Prints the warnings, the failures and the tables. Returns the exit code.
    pub(crate) fn report(&self, tallies: &[Tally], over: Over, options: ReportOptions) -> io::Result<u8> {
        let Session { selection, policy, preview, .. } = self;
        print!("{}", warnings::report(selection, tallies, &options.limitations));
        let has_failures = tallies.iter().any(|tally| tally.first.is_some());
        if has_failures && over != Over::Interrupted {
            self.report_failures(tallies, &options)?;
        }
        let names = self.workspace.names()?;
        print!("\n{}", table::by_lab(selection, tallies, &names));
        if let Some(policy) = policy {
            print!("{}", table::points(selection, tallies, policy, preview, &names));
        }
        if self.time == Time::Sim && over != Over::Interrupted && (options.all_reports || !has_failures) {
            match costs::tables(self.workspace.root(), &self.engine(), tallies) {
                Ok(tables) => print!("{tables}"),
                Err(error) => eprintln!("warning: the costs cannot be shown: {error}"),
            }
        }
        if self.time == Time::Real {
            println!("{}", warnings::about_real_time(self.filters));
        }
        preview.text().iter().for_each(|text| println!("\n{}", folded(text, 0)));
        Ok(if over == Over::Interrupted { exit::INTERRUPTED } else { self.exit_code(tallies) })
    }

    fn report_failures(&self, tallies: &[Tally], options: &ReportOptions) -> io::Result<()> {
        let (root, selection, time) = (self.workspace.root(), &self.selection, self.time);
        // These commands also work in a tree without steps.
        let course = StepOrder::read_with(root, None, &Vec::from_iter(Lab::all())).ok();
        let failed = failed_tests::in_order(selection, tallies, course.as_ref());
        let reports = Reports {
            root,
            selection,
            time,
            policy: self.policy.as_ref(),
            tells_counterexamples: options.searches,
        };
        if !options.all_reports {
            return reports.print_clearest(&failed);
        }
        reports.print_all(&failed)?;
        // The search enforces all rules, so it cannot reach a failure that follows another broken rule in its run.
        let chosen = failed
            .iter()
            .filter(|failed| time == Time::Sim && options.searches && failed.first.after.is_empty());
        let runs = chosen.map(|failed| (failed.test, failed.first.failure.seed, &*failed.first.key));
        simplify::first_of_each_symptom(selection, runs, &self.interrupts)
    }

    fn exit_code(&self, tallies: &[Tally]) -> u8 {
        let is_refused = self.policy.is_some()
            && self.selection.tests.iter().any(|test| self.preview.refuses(test.lab.package()));
        if is_refused
            || tallies.iter().any(|tally| tally.outcome().is_failure() || has_tolerated_violations(tally))
        {
            exit::FAILED
        } else if tallies.iter().any(|tally| matches!(tally.outcome(), Outcome::Inconclusive { .. })) {
            exit::UNKNOWN
        } else {
            0
        }
    }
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

/// Whether a run has continued after a broken rule. The test would then have another result without a policy.
pub(super) fn has_tolerated_violations(tally: &Tally) -> bool {
    tally.breaches.list().iter().any(|violation| tally.first.is_none() || !violation.after.is_empty())
}
