//! [`Trials`]: starts the runs of a search, each in a process of its own, and counts their work.

use std::path::{Path, PathBuf};
use std::time::Duration;

use labrecord::play::{Order, TEST};
use labrecord::story::{self, Fault, Nature, Needs};
use labtest::{RunFinding, Trial};

use super::moves::{Deed, Made, Move, Plan};

/// The seed of all walks, and of the scenarios of stories.
pub(super) const SEED: u64 = 1;
/// The limit of real time for a run. A walk takes milliseconds, unless a thread never waits.
const WALL_MAX: Duration = Duration::from_secs(10);
/// The number of switches between threads that counts as a further run. An ordinary walk has fewer, but a cluster
/// that does not recover may send without end.
const SWITCHES_PER_RUN: u64 = 4000;

/// The first lines of the scenario of a walk or a story.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Setting {
    pub(super) servers: usize,
    pub(super) snapshots: bool,
    pub(super) checks_promises: bool,
    /// The check that counts even if its step may be harmless.
    pub(super) check: Option<String>,
}

/// A walk that has shown a fault.
#[derive(Clone, Debug)]
pub(super) struct Walk {
    pub(super) setting: Setting,
    /// An oracle ends a walk at once, but a wrong step does not.
    pub(super) made: Vec<Made>,
    pub(super) finding: RunFinding,
    pub(super) fault: Fault,
}

#[derive(Default)]
pub(super) struct Trials {
    /// The work so far, in runs.
    pub(super) runs: u64,
    /// Whether a run [was lost](is_lost). That may take seconds, so the search ends.
    pub(super) has_lost_run: bool,
    notes: Option<PathBuf>,
}

impl Trials {
    /// Trials whose walks write their statements to this file.
    pub(super) fn noting_in(notes: &Path) -> Trials {
        Trials { notes: Some(notes.to_owned()), ..Trials::default() }
    }

    /// Makes a walk. Returns it if it shows a fault.
    pub(super) fn walk(&mut self, setting: &Setting, plan: &Plan) -> Option<Walk> {
        Walk::of(&self.run(&setting.scenario(SEED, &[]), SEED, Some(plan)), setting)
    }

    /// Runs a scenario, or the first lines of one and then the walk of a plan.
    pub(super) fn run(&mut self, scenario: &str, seed: u64, plan: Option<&Plan>) -> Trial {
        let order = Order {
            file: "the story".to_owned(),
            text: scenario.to_owned(),
            notes: self.notes.clone(),
            pauses: true,
        };
        let of_order = order.variables().into_iter().flatten();
        let mut variables =
            Vec::from_iter(of_order.map(|(name, value)| (name, value.to_string_lossy().into_owned())));
        variables.extend(plan.map(Plan::variable));
        // These replace the user's settings for the run that has failed.
        let quiet =
            [("LAB_SEED", "1"), ("LAB_TIMELINE", "never"), ("LAB_LOG", "off"), ("RUST_BACKTRACE", "0")];
        variables.extend(quiet.map(|(name, value)| (name, value.to_owned())));
        let trial = Trial::run(TEST, seed, WALL_MAX, variables);
        self.runs += 1 + trial.switches() / SWITCHES_PER_RUN;
        self.has_lost_run |= is_lost(&trial);
        trial
    }
}

/// Whether a run has failed without leaving the facts of its fault, as in a busy loop.
pub(super) fn is_lost(trial: &Trial) -> bool {
    !trial.has_passed() && trial.finding().is_none_or(|finding| finding.facts.is_none())
}

/// Runs with the same symptom have the same fault. A run has none if it has passed, or has lost its process.
pub(super) fn symptom_of(trial: &Trial) -> Option<&str> {
    trial.finding().map(|finding| finding.symptom.as_str())
}

/// The finding of a run and its fault, if it has failed in a way that a story can show.
pub(super) fn fault_of(trial: &Trial) -> Option<(&RunFinding, Fault)> {
    let finding = trial.finding()?;
    let fault: Fault = story::decode(finding.facts.as_ref()?)?;
    (fault.nature != Nature::Unjudged).then_some((finding, fault))
}

impl Setting {
    pub(super) fn new(needs: Needs, check: Option<String>) -> Setting {
        Setting { servers: needs.servers, snapshots: needs.snapshots, checks_promises: needs.promises, check }
    }

    /// The scenario in which these statements follow.
    pub(super) fn scenario(&self, seed: u64, statements: &[String]) -> String {
        let Setting { servers, snapshots, checks_promises, check } = self;
        let promises = if *checks_promises { "check-promises\n" } else { "" };
        let snapshots = if *snapshots { "snapshots\n" } else { "" };
        let check = check.as_ref().map(|check| format!(" {check}")).unwrap_or_default();
        let head = format!("servers {servers}\n{snapshots}seed {seed}\nstory{check}\n{promises}pause\n");
        statements.iter().fold(head, |text, statement| text + statement + "\n")
    }
}

impl Walk {
    /// The walk of a run, if it shows a fault.
    pub(super) fn of(trial: &Trial, setting: &Setting) -> Option<Walk> {
        let (finding, fault) = fault_of(trial)?;
        let made = story::decode(&fault.chronicle.walked)?;
        let check = fault.wrong_step.as_ref().map(|step| step.check.clone());
        Some(Walk { setting: Setting { check, ..setting.clone() }, made, finding: finding.clone(), fault })
    }

    pub(super) fn moves(&self) -> Vec<Move> {
        self.made.iter().map(|one| one.what).collect()
    }

    /// Whether the moves end before the fault, which then occurs somewhere in the recovery. For a cluster that is
    /// stuck, the recovery is the fault.
    pub(super) fn is_incomplete(&self) -> bool {
        self.until_fault().last().is_some_and(|last| last.what.deed == Deed::Recover)
            && self.fault.nature != Nature::Stall
    }

    /// The moves that begin before the fault. Some checks need later ones as their evidence.
    pub(super) fn until_fault(&self) -> &[Made] {
        let event = self.fault.wrong_step.as_ref().map_or(u64::MAX, |step| step.event);
        &self.made[..self.made.partition_point(|one| one.event <= event)]
    }

    /// The statements of the moves. Commands that follow each other share one.
    pub(super) fn statements(&self) -> Vec<String> {
        let is_same_start = |one: &Made, next: &Made| {
            matches!(one.what.deed, Deed::Command(_)) && one.what.deed == next.what.deed
        };
        let joined = |series: &[Made]| {
            let further = series[1..].iter().filter_map(|one| one.statement.rsplit(' ').next());
            Vec::from_iter([&*series[0].statement].into_iter().chain(further)).join(" ")
        };
        self.made.chunk_by(is_same_start).map(joined).collect()
    }
}
