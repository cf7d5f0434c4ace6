//! The test of a lab whose seeds are walks.
//!
//! Only the oracles and the final recovery judge such a walk. The checks of the servers' variables explain its failure,
//! as in any other test.

use rand::RngExt;
use suite_protocol::counterexample::Ingredients;
use test_runner::Run;

use super::draw;
use super::moves::Recipe;
use super::walk::Setting;
use super::walker::Walker;
use crate::scene::Scene;
use crate::scene::language::{Author, Scenario};
use crate::testbed::Testbed;

/// One of this many seeds has five servers. Most faults need only three, and show sooner with those.
const LARGE_ONE_IN: u32 = 4;
/// Threads stall in one of this many legs. Their moves would otherwise crowd out the others.
const STALLS_ONE_IN: u32 = 3;

/// The cluster and the kinds of moves for one run of this test. They include nothing of a later lab.
pub(crate) fn needs(run: &Run, test: &str) -> Ingredients {
    let allowed = super::needs_of(test).unwrap_or_else(|| panic!("the lab of {test} has no moves"));
    Ingredients {
        servers: if run.rng("servers of the walk").random_ratio(1, LARGE_ONE_IN) { 5 } else { 3 },
        ..allowed
    }
}

/// Pauses a new cluster, makes the moves of the run's seed, and demands that the cluster recovers.
///
/// Each of the `legs` is like a walk of the search, with its own mix of moves. Later ones meet old logs and old
/// messages.
pub(crate) fn walk(cfg: &Testbed, needs: Ingredients, legs: u32) {
    let beginning = Setting::new(needs, None).scenario(cfg.seed(), &[]);
    let scenario =
        Scenario::parse("the walk", &beginning, Author::Student, None).unwrap_or_else(|why| panic!("{why}"));
    let mut scene = Scene::new(cfg, &scenario);
    cfg.phase("random moves on a paused cluster");
    if scene.perform(&|_| ()).is_err() {
        cfg.fail("the walk cannot begin");
    }
    let (mut walker, mut random) = (Walker::new(cfg, scene), cfg.rng("walk"));
    for _ in 0..legs {
        let needs = Ingredients { stalls: random.random_ratio(1, STALLS_ONE_IN), ..needs };
        draw::walk(&mut walker, &Recipe { number: random.random(), needs, recovers: false });
    }
    cfg.phase("no more faults");
    walker.recover();
    if needs.commands {
        // The recovery asks only for a leader if no server has accepted a command.
        cfg.one_retry("last", cfg.servers());
    }
}
