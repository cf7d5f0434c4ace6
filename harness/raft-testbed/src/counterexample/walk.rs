//! [`Walk`]: a run of moves that has shown a fault.

use suite_protocol::Sealed;
use suite_protocol::counterexample::{Ingredients, Nature};
use test_runner::scenario::{FailedRun, SEED, Trial, Trials};

use super::moves::{Move, MoveKind, Plan, RecordedMove};

/// The first lines of the scenario of a walk or a counterexample.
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
    pub(super) made: Vec<RecordedMove>,
    pub(super) run: FailedRun,
}

impl Setting {
    pub(super) fn new(needs: Ingredients, check: Option<String>) -> Setting {
        Setting { servers: needs.servers, snapshots: needs.snapshots, checks_promises: needs.promises, check }
    }

    /// The scenario in which these statements follow.
    pub(super) fn scenario(&self, seed: u64, statements: &[String]) -> String {
        let Setting { servers, snapshots, checks_promises, check } = self;
        let promises = if *checks_promises { "check-promises\n" } else { "" };
        let snapshots = if *snapshots { "snapshots\n" } else { "" };
        let check = check.as_ref().map(|check| format!(" {check}")).unwrap_or_default();
        let head =
            format!("servers {servers}\n{snapshots}seed {seed}\ncounterexample{check}\n{promises}pause\n");
        statements.iter().fold(head, |text, statement| text + statement + "\n")
    }
}

impl Walk {
    /// Makes a walk. Returns it if it shows a fault.
    pub(super) fn make(setting: &Setting, plan: &Plan, trials: &mut Trials<'_>) -> Option<Walk> {
        let (scenario, plan) = (&setting.scenario(SEED, &[]), Some(Sealed::new(plan)));
        let run = trials.failure(Trial { scenario, seed: SEED, plan, finds_locations: false })?;
        let check = run.fault.wrong_step.as_ref().map(|step| step.check.clone());
        Some(Walk { setting: Setting { check, ..setting.clone() }, made: run.chronicle.walked.open()?, run })
    }

    pub(super) fn moves(&self) -> Vec<Move> {
        self.made.iter().map(|one| one.what).collect()
    }

    /// Whether the moves end before the fault, which then occurs somewhere in the recovery. For a cluster that is
    /// stuck, the recovery is the fault.
    pub(super) fn is_incomplete(&self) -> bool {
        self.ends_in_recovery() && self.run.fault.nature != Nature::Stall
    }

    pub(super) fn ends_in_recovery(&self) -> bool {
        self.until_fault()
            .last()
            .is_some_and(|last| matches!(last.what.kind, MoveKind::Recover | MoveKind::RecoverAfterLoss))
    }

    /// The moves that begin before the fault. Some checks need later ones as their evidence.
    pub(super) fn until_fault(&self) -> &[RecordedMove] {
        let event = self.run.fault.wrong_step.as_ref().map_or(u64::MAX, |step| step.event);
        &self.made[..self.made.partition_point(|one| one.event <= event)]
    }

    /// The statements of the moves. Commands that follow each other share one.
    pub(super) fn statements(&self) -> Vec<String> {
        let is_same_start = |one: &RecordedMove, next: &RecordedMove| {
            matches!(one.what.kind, MoveKind::Command(_)) && one.what.kind == next.what.kind
        };
        let joined = |series: &[RecordedMove]| {
            let further = series[1..].iter().filter_map(|one| one.statement.rsplit(' ').next());
            Vec::from_iter([&*series[0].statement].into_iter().chain(further)).join(" ")
        };
        self.made.chunk_by(is_same_start).map(joined).collect()
    }
}
