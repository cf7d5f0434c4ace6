//! Finds the shortest counterexample of a failure: a few moves on a paused cluster that show the same fault.
//!
//! A *walk* is a run of random moves, in a process of its own. It ends when an oracle detects a violation, and
//! afterwards the checks of figure 2 look at its steps. A walk with the right fault is shrunk until no move and no
//! server can go. Every move is a statement of the scenario language, so the result is an ordinary scenario.
//!
//! | module | runs in | content |
//! |---|---|---|
//! | [`moves`] | both | moves in a form that still has a meaning when earlier ones are removed |
//! | [`walker`] | the walk | turns those moves into statements, and makes them |
//! | [`draw`] | the walk | chooses the moves of a new walk |
//! | [`walk`] | the test's process | starts a walk, and reads its moves |
//! | [`shrink`] | the test's process | removes moves and servers |
//! | [`recovery`] | both | gives moves to the messages that a fault needs and the final recovery would hide |
//! | [`search`] | the test's process | Raft's part of the search |
//! | [`random_moves`] | the walk | the test whose seeds are walks |

mod draw;
mod moves;
pub(crate) mod random_moves;
mod recovery;
mod search;
mod shrink;
mod walk;
mod walker;

use suite_protocol::Outcome;
use suite_protocol::counterexample::{Ingredients, LABS, Nature};
use suite_protocol::play::ScenarioFile;
use test_runner::process::Searched;
use test_runner::scenario::FailedRun;

use crate::scene::Scene;
use crate::testbed::Testbed;
pub(crate) use moves::Plan;
use search::RaftWalks;
use walker::Walker;

/// Searches for the counterexample of a failed test.
pub(crate) fn search(test: &str, outcome: &Outcome) -> Searched {
    let target =
        FailedRun::of(outcome).filter(|run| matches!(run.fault.nature, Nature::Wrong | Nature::Stall));
    let Some((target, allowed)) = target.zip(needs_of(test)) else { return Searched::Skipped };
    let had = target.fault.had;
    let needs = Ingredients {
        commands: had.commands && allowed.commands,
        restarts: had.restarts && allowed.restarts,
        snapshots: had.snapshots && allowed.snapshots,
        ..had
    };
    test_runner::scenario::search(test, &RaftWalks { target, needs })
}

/// All that a solution must be able to do for this test. `None` if the test's lab has no counterexamples.
fn needs_of(test: &str) -> Option<Ingredients> {
    let lab = LABS.into_iter().find(|lab| test.ends_with(lab))?;
    Some(Ingredients {
        commands: lab >= "2B",
        restarts: lab >= "2C",
        snapshots: lab >= "2D",
        ..Ingredients::default()
    })
}

/// Makes the moves of a walk, after the first lines of its scenario.
pub(crate) fn make_walk(cfg: &Testbed, mut scene: Scene<'_>, order: &ScenarioFile, plan: &Plan) {
    if scene.perform(&|_| ()).is_err() {
        cfg.fail(format!("{}: the walk cannot begin", order.file));
    }
    let mut walker = Walker::new(cfg, scene);
    match plan {
        Plan::Draw(recipe) => draw::walk(&mut walker, recipe),
        Plan::SpellOut(moves) => recovery::spell_out(&mut walker, moves, cfg.servers()),
        Plan::Replay(moves) => moves.iter().for_each(|one| _ = walker.replay(*one)),
    }
    // The variables of the servers are read while all threads wait.
    cfg.sleep(std::time::Duration::from_micros(1));
    cfg.stop();
    cfg.check_on();
}
