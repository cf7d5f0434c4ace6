//! [`Walk`]: a scenario that has failed, and the experiment that asks a store for its keys.

use std::time::Duration;

use suite_protocol::Sealed;
use suite_protocol::counterexample::Symptom;
use suite_protocol::narration::Reading;
use test_runner::scenario::{FailedRun, Trial, Trials};

use crate::play::Plan;
use crate::play::moves::Scenario;

/// A run of moves that has shown a fault.
#[derive(Clone)]
pub(super) struct Walk {
    /// The moves that were made.
    pub(super) scenario: Scenario,
    pub(super) symptom: Symptom,
}

impl Walk {
    /// Makes the moves that apply, and gives each operation this `patience`.
    pub(super) fn make(
        scenario: &Scenario,
        seed: u64,
        patience: Duration,
        trials: &mut Trials<'_>,
    ) -> Option<Walk> {
        let plan = Some(Sealed::new(&Plan::Walk(patience)));
        let run =
            trials.failure(Trial { scenario: &scenario.text(""), seed, plan, finds_locations: false })?;
        let made = |positions: Vec<usize>| {
            positions.iter().filter_map(|made| scenario.moves.get(*made)).cloned().collect()
        };
        // After a deadlock, the run cannot say how far it got.
        let moves = run.chronicle.walked.open().map_or_else(|| scenario.moves.clone(), made);
        Some(Walk { scenario: Scenario { seed, moves, ..*scenario }, symptom: run.fault.symptom })
    }
}

/// The answers to new clerks for all keys of a scenario, after each of its moves.
pub(super) fn read_after_each_move(scenario: &Scenario, trials: &mut Trials<'_>) -> Vec<Option<Reading>> {
    let keys = scenario.keys();
    let after = |moves: usize| {
        let beginning = Scenario { moves: scenario.moves[..moves].to_vec(), ..scenario.clone() };
        // A shard may get stuck before the first operation on its key.
        (!keys.is_empty()).then(|| read(&beginning, &keys, trials)).flatten()
    };
    Vec::from_iter((1..=scenario.moves.len()).map(after))
}

/// The answers to new clerks after the moves of a scenario. `None` if the run fails for another reason.
fn read(scenario: &Scenario, keys: &[String], trials: &mut Trials<'_>) -> Option<Reading> {
    let plan = Some(Sealed::new(&Plan::Read(keys.to_vec())));
    let outcome =
        trials.run(Trial { scenario: &scenario.text(""), seed: scenario.seed, plan, finds_locations: false });
    let is_impossible = match FailedRun::of(&outcome).map(|run| run.fault.symptom) {
        None => false,
        Some(Symptom::WrongResult) => true,
        Some(_) => return None,
    };
    Some(Reading { answers: outcome.chronicle.answers?, is_impossible })
}
