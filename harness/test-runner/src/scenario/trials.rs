//! [`Trials`]: makes the runs of a search for a counterexample, and counts their work.

use std::path::PathBuf;
use std::time::Duration;

use labsim::process::Children;
use suite_protocol::counterexample::{Chronicle, Fault, LOG_MAX, Nature};
use suite_protocol::play::{ScenarioFile, TEST};
use suite_protocol::{FailureSummary, Order, Outcome, Purpose, Sealed, Status};
use test_cluster::order::order;

use crate::process::Runs;
use crate::run::TimelineSetting;

/// The limit of real time for a run. A walk takes milliseconds, unless a thread never waits.
const WALL_MAX: Duration = Duration::from_secs(10);

/// One run of a search.
pub struct Trial<'a> {
    /// The text of the scenario.
    pub scenario: &'a str,
    /// The seed of the run.
    pub seed: u64,
    /// The player's further instructions.
    pub plan: Option<Sealed>,
    /// Whether a failed run is repeated until its locations are known. Its outcome then has its event log.
    pub finds_locations: bool,
}

/// A run that has failed in a way that a counterexample can show.
#[derive(Clone, Debug, Default)]
pub struct FailedRun {
    /// Its symptom and its locations.
    pub summary: FailureSummary,
    /// The facts for the search.
    pub fault: Fault,
    /// Its moves.
    pub chronicle: Chronicle,
    /// Its packed event log, if its locations were sought and the log fits on a page.
    pub log: Option<String>,
}

/// Makes a run. Except in tests, it is [`Trial::run`].
type Runner<'a> = &'a dyn Fn(Trial<'_>) -> Outcome;

/// The runs of one search.
pub struct Trials<'a> {
    runner: Runner<'a>,
    /// The number of switches between threads that counts as a further run. An ordinary walk has fewer, but servers
    /// that hang may send without end.
    switches_per_run: u64,
    /// The work so far, in runs.
    pub runs: u64,
    /// Whether a run was ended from outside, as in a busy loop. That takes seconds, so the search ends.
    pub has_lost_run: bool,
}

impl<'a> Trials<'a> {
    /// No run has been made yet.
    pub fn new(runner: Runner<'a>, switches_per_run: u64) -> Trials<'a> {
        Trials { runner, switches_per_run, runs: 0, has_lost_run: false }
    }

    /// Makes a run.
    pub fn run(&mut self, trial: Trial<'_>) -> Outcome {
        let outcome = (self.runner)(trial);
        self.runs += 1 + outcome.switches / self.switches_per_run;
        let has_fault = outcome.summary.as_ref().is_some_and(|summary| summary.fault.is_some());
        self.has_lost_run |= outcome.status != Status::Passed && !has_fault;
        outcome
    }

    /// Makes a run, and returns it if it shows a fault.
    pub fn failure(&mut self, trial: Trial<'_>) -> Option<FailedRun> {
        FailedRun::of(&self.run(trial))
    }
}

impl FailedRun {
    /// Returns `None` if the run has passed, was lost, or says nothing about a mistake.
    pub fn of(Outcome { summary, chronicle, log, .. }: &Outcome) -> Option<FailedRun> {
        let mut summary = summary.clone()?;
        let fault = summary.fault.take().filter(|fault| fault.nature != Nature::Unjudged)?;
        let log = log.clone().filter(|log| log.len() <= LOG_MAX);
        Some(FailedRun { summary, fault, chronicle: chronicle.clone(), log })
    }
}

impl Trial<'_> {
    /// Makes the run in a process of its own. It is a draft, and its result counts for no verdict.
    pub fn run(Trial { scenario, seed, plan, finds_locations }: Trial<'_>) -> Outcome {
        let (file, text) = ("the counterexample".to_owned(), scenario.to_owned());
        let order = Order {
            scenario: Some(ScenarioFile { file, text, pauses: true, ..ScenarioFile::default() }),
            plan,
            purpose: Purpose::Draft,
            attaches_log: finds_locations,
            page_directory: finds_locations.then(page_directory).flatten(),
            ..order().clone()
        };
        // These replace the user's settings for the run that has failed.
        let quiet = [("LAB_TIMELINE", "never"), ("LAB_LOG", "off"), ("RUST_BACKTRACE", "0")];
        let variables = quiet.map(|(name, value)| (name, value.to_owned())).into();
        let children =
            Children { test: TEST.to_owned(), wall_max: WALL_MAX, variables, ..Children::default() };
        let runs = Runs { children, order, only_warns: false };
        let mut ran = runs.run(seed);
        if finds_locations {
            runs.repeat(&mut ran, |_| true);
        }
        ran.into_outcome()
    }
}

/// The directory of the failed test's page, which will show the counterexample's log too. `None` in a grade, whose page
/// is sent away from the project.
fn page_directory() -> Option<PathBuf> {
    if order().is_reviewed || order().attaches_log {
        return None;
    }
    TimelineSetting::read().ok()?.directory(true)?.ok().filter(|directory| directory.to_str().is_some())
}
