//! [`RandomMoves`]: the test of a lab whose seeds are walks.

use std::sync::Arc;

use parking_lot::Mutex;
use suite_protocol::Sealed;
use test_runner::{Probe, Review, Run, TestName, observe};

use super::moves::Scenario;
use super::player::Player;
use super::{Lab, Service, Start, check_no_unwanted_snapshot, offer_counterexamples};
use crate::PATIENCE;
use crate::counterexample::draw::draw_for_test;

/// The tests of random moves for the labs of one suite. The player and the suite's own checks judge each walk.
#[derive(Clone, Copy)]
pub struct RandomMoves {
    /// The labs of the suite.
    pub labs: &'static [Lab],
    /// Starts their servers.
    pub start: Start,
    /// The number of seeds, unless the environment sets another.
    pub seeds: u32,
    /// The grader's second check: see [`test_runner::run_reviewed`].
    pub review: Option<Review>,
    /// The checks that machines share no state.
    pub probes: fn(TestName, &Lab) -> Vec<Probe>,
}

impl RandomMoves {
    /// Runs the test that contains the closure, for the lab in which its name ends. Each of a walk's `legs` has some
    /// twenty moves, and then ends all faults and reads the state.
    ///
    /// # Panics
    /// If the test fails, or its lab is none of the suite's.
    pub fn run<F: Fn()>(self, legs: u32, _closure: F) {
        self.run_named(TestName::of::<F>(), legs);
    }

    fn run_named(self, name: TestName, legs: u32) {
        let lab =
            Lab::of_test(self.labs, name.short()).unwrap_or_else(|| panic!("the lab of {name} has no moves"));
        test_runner::needs_virtual_time("moves are timed to the millisecond");
        offer_counterexamples(self.labs);
        test_runner::run_probed(name, self.seeds, self.review, (self.probes)(name, &lab), move |run| {
            let walk = observe(|| draw_for_test(lab, legs, run.seed()));
            make_moves(&(self.start)(run, name, &lab, walk.snapshots.max_raft_state()), &walk);
        });
    }
}

/// Makes the moves that apply. Each is a phase of the test.
fn make_moves(service: &Service, walk: &Scenario) {
    let made = keep_moves(&service.testbed, walk);
    let mut player = Player::new(walk.lab, service, PATIENCE);
    for one in &walk.moves {
        let Ok(servers) = player.resolve(one) else { continue };
        if player.is_pointless(&one.action, &servers) {
            continue;
        }
        observe(|| made.lock().moves.push(one.clone()));
        service.testbed.phase(one.to_string());
        if let Err(hang) = player.make(one, &servers) {
            player.fail(hang);
        }
        check_no_unwanted_snapshot(service, walk);
    }
}

/// A scenario for the moves that are made. The facts of a failure get its text, which the search then shrinks.
fn keep_moves(run: &Run, walk: &Scenario) -> Arc<Mutex<Scenario>> {
    let made = Arc::new(Mutex::new(Scenario { moves: Vec::new(), ..*walk }));
    let (over, all) = (run.clone(), made.clone());
    run.judge_afterwards(move || {
        over.attached(|attached| attached.chronicle.walked = Sealed::new(&all.lock().text("")));
        Ok(())
    });
    made
}
