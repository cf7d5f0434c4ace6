//! Plays scenarios on a service. `harness/raft-testbed/scenarios.md` describes their moves.
//!
//! A suite declares its [`Lab`]s, and says how to start a [`Service`]. The same player then serves the student's own
//! files, `cargo lab play`, the tests of [`RandomMoves`], and the search for counterexamples.
//!
//! | module | content |
//! |---|---|
//! | `lab` | the interface to a suite |
//! | `moves`, `language` | the statements, and their parser |
//! | `player` | makes the moves, and decides which operations must return |
//! | `wire`, `late_messages` | the fates of messages |
//! | `servers`, `clients`, `shards` | the player's state: faults, operations and configurations |
//! | `narrator`, `sentences` | the moves in words |
//! | `experiment` | asks each group for each key |
//! | `goal` | the goal of an exercise |
//! | `random_moves` | the test whose seeds are walks |

mod clients;
mod experiment;
mod goal;
pub(crate) mod lab;
pub(crate) mod language;
mod late_messages;
pub(crate) mod moves;
mod narrator;
mod player;
mod random_moves;
mod sentences;
mod servers;
mod shards;
#[cfg(test)]
pub(crate) mod test_labs;
mod wire;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use suite_protocol::Sealed;
use suite_protocol::narration::Reading;
use suite_protocol::play::{Goal, Note, Position, ScenarioFile};
use test_runner::scenario::{Progress, run_each_file};
use test_runner::{Run, TestName, observe};

use crate::PATIENCE;
pub use crate::counterexample::offer_counterexamples;
pub use lab::{Administrator, Control, Lab, Service, Sharding, Store, StoreClerk};
use language::Script;
pub use moves::{Change, Submission};
use moves::{Scenario, Snapshots};
pub use narrator::tell_wrong_answer;
use player::Player;
pub use random_moves::RandomMoves;

/// The seeds of a scenario without a line `seed`.
const SEEDS: u32 = 8;

/// Starts the servers of a lab. They make a snapshot when their Raft state has this many bytes.
pub type Start = fn(&Run, TestName, &Lab, Option<usize>) -> Service;

/// The instructions that the search for a counterexample adds to a scenario.
#[derive(Serialize, Deserialize)]
pub(crate) enum Plan {
    /// Skip the moves that do not apply, and note the positions of the others. An operation gets this time.
    Walk(Duration),
    /// Make the experiment for these keys after the last move.
    Read(Vec<String>),
    /// Add these results of the experiments to the moves. An operation gets this time.
    Tell(Vec<Option<Reading>>, Duration),
}

/// Runs the scenario that this process has as its order, or else each of the student's own files.
pub fn run_own_scenarios(name: TestName, labs: &'static [Lab], start: Start) {
    let Some(order) = &test_runner::order().scenario else { return run_each_file() };
    let script = Script::parse(&order.file, &order.text, labs).unwrap_or_else(|why| {
        Progress::begin(order).add(|| Note::Refused(why.clone()));
        panic!("{why}")
    });
    let sealed = test_runner::order().plan.clone();
    let plan: Option<Plan> = sealed.as_ref().map(|plan| plan.open().expect("a search has sealed it"));
    test_runner::run_planned(name, SEEDS, sealed, move |run| {
        let scenario = &script.scenario;
        let made = keep_positions(run);
        let service = start(run, name, &scenario.lab, scenario.snapshots.max_raft_state());
        play(&service, &script, order, plan.as_ref(), &made);
    });
}

fn play(
    service: &Service,
    script: &Script,
    order: &ScenarioFile,
    plan: Option<&Plan>,
    made: &Mutex<Vec<usize>>,
) {
    let (run, notes): (&Run, _) = (&service.testbed, Progress::begin(order));
    let is_walk = matches!(plan, Some(Plan::Walk(_)));
    let patience = match plan {
        Some(Plan::Walk(patience) | Plan::Tell(_, patience)) => *patience,
        _ => PATIENCE,
    };
    let mut player = Player::new(script.scenario.lab, service, patience);
    player.publish_moves();
    for (position, (one, &line)) in script.scenario.moves.iter().zip(&script.lines).enumerate() {
        notes.add(|| Note::Begins(line));
        let servers = match player.resolve(one) {
            Ok(servers) if !(is_walk && player.is_pointless(&one.action, &servers)) => servers,
            Err(why) if !is_walk => {
                notes.does_not_apply(run, script.is_counterexample, line, why);
                return stop(run);
            }
            _ => continue,
        };
        observe(|| made.lock().push(position));
        let outcome = player.make(one, &servers);
        player.narrator.add_reading(|| {
            if let Some(Plan::Tell(all, _)) = plan { all.get(position)?.clone() } else { None }
        });
        match outcome {
            // The experiment shows whether the store still answers others.
            Err(_) if matches!(plan, Some(Plan::Read(_))) => break,
            Err(hang) => player.fail(hang),
            Ok(()) => check_no_unwanted_snapshot(service, &script.scenario),
        }
    }
    if let Some(Plan::Read(keys)) = plan {
        experiment::read(&script.scenario.lab, service, &mut player, keys);
    }
    let goal = script.goal.as_ref().map(|(line, task)| (*line, goal::look(run, task)));
    match goal {
        Some((line, Goal { reached: None, .. })) if !order.pauses => {
            notes.does_not_apply(run, false, line, "the goal was not reached".to_owned());
        }
        _ => notes.add(|| {
            let (servers, goal) = (player.describe(), goal.map(|(_, goal)| goal));
            Note::Reached(Position { is_paused: true, servers, goal, ..Position::default() })
        }),
    }
    stop(run);
}

fn check_no_unwanted_snapshot(Service { testbed, .. }: &Service, scenario: &Scenario) {
    if scenario.snapshots == Snapshots::Never {
        testbed.check_logs_trimmed(testbed.all(), None);
    }
}

/// A list for the positions of the moves that are made. The facts of a failure get it.
fn keep_positions(run: &Run) -> Arc<Mutex<Vec<usize>>> {
    let made: Arc<Mutex<Vec<usize>>> = Arc::default();
    let (over, all) = (run.clone(), made.clone());
    run.judge_afterwards(move || {
        over.attached(|attached| attached.chronicle.walked = Sealed::new(&*all.lock()));
        Ok(())
    });
    made
}

/// Ends the run where it is, without waiting for operations that a fault keeps from returning.
fn stop(run: &Run) {
    run.stop();
    run.check_on();
}
