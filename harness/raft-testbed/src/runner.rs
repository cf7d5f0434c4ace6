//! Runs a test of lab 2 with its seeds, and with the checks that its kind has.

use suite_protocol::Sealed;
use test_runner::process::search_with;
use test_runner::{DEFAULT_SEEDS, Probe, Run, TestName};

use crate::counterexample::random_moves;
use crate::scene::Scene;
use crate::scene::language::{Author, Scenario};
use crate::solution::{self, Solution, solution};
use crate::testbed::{Net, Testbed};
use crate::{counterexample, play, probe};

/// Number of seeds for a test of one schedule, unless the environment sets another.
const TARGETED_SEEDS: u32 = 8;

/// The body of a test. It is boxed so that the code around it is compiled once, and not for each test.
pub type Body = Box<dyn FnOnce(&Testbed) + Send>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A test with faults. It also fails after a needless election, or if a server does not catch up at the end.
    Ordinary,
    /// One particular schedule, which hardly depends on chance.
    Targeted,
    /// A test that only warns. Its findings do not depend on the seed.
    Advice,
    /// A student's own scenario. It may be meant for any lab, so it has no probe.
    Own,
}

/// How a test begins. All servers are running and connected.
#[derive(Clone, Copy)]
pub struct Setup {
    pub kind: Kind,
    pub servers: usize,
    pub net: Net,
    /// Whether the service makes snapshots.
    pub snapshots: bool,
}

/// Runs `body` once for each seed. Panics with the report if a run fails.
pub fn run(solution: &'static dyn Solution, name: TestName, setup: Setup, body: Body) {
    run_with_end(solution, name, setup, body, |cfg| {
        cfg.check_no_needless_election();
        cfg.end_in_silence();
    });
}

/// Like [`run`], for one of MIT's tests. These demand no more than their originals, apart from the oracles. So the run
/// ends with `body`, and a needless election gets only a warning.
pub fn run_mit(solution: &'static dyn Solution, name: TestName, setup: Setup, body: Body) {
    run_with_end(solution, name, setup, body, Testbed::warn_of_needless_election);
}

/// Only a test of [`Kind::Ordinary`] calls `end` after its body.
fn run_with_end(
    solution: &'static dyn Solution,
    name: TestName,
    setup: Setup,
    body: Body,
    end: fn(&Testbed),
) {
    solution::install(solution);
    search_with(counterexample::search);
    let Setup { kind, servers, net, snapshots } = setup;
    let one_run = move |run: &Run| {
        let cfg = Testbed::new(run, servers, net, snapshots);
        cfg.await_take_over();
        if kind != Kind::Ordinary {
            cfg.disturb();
            return body(&cfg);
        }
        if persists(name) {
            cfg.check_one_promise();
        }
        body(&cfg);
        end(&cfg);
    };
    let seeds = match kind {
        Kind::Ordinary => DEFAULT_SEEDS,
        Kind::Targeted => TARGETED_SEEDS,
        Kind::Advice => 1,
        Kind::Own => return test_runner::run_seeds(name, TARGETED_SEEDS, one_run),
    };
    test_runner::run_probed(name, seeds, None, probes(name, snapshots), one_run);
}

/// Whether the test expects servers to save their state. Labs 2A and 2B come before persistence.
fn persists(test: TestName) -> bool {
    !["2A", "2B"].iter().any(|lab| test.short().ends_with(lab))
}

fn probes(test: TestName, snapshots: bool) -> Vec<Probe> {
    let probe = Probe::of_replicas(|context, max_raft_state| {
        probe::start(context, max_raft_state, |peers, me, disk, apply| {
            solution().new_peer(peers, me, disk, apply)
        })
    });
    let durable = if persists(test) { probe.durable.clone() } else { 0..0 };
    vec![Probe { is_due: !test.short().ends_with("2A"), durable, snapshots, ..probe }]
}

fn setup_of(scenario: &Scenario, kind: Kind) -> Setup {
    Setup { kind, servers: scenario.servers, net: Net::Reliable, snapshots: scenario.snapshots }
}

/// Runs the scenario in `text` as a test.
pub fn run_scenario(solution: &'static dyn Solution, name: TestName, file: &'static str, text: &'static str) {
    let scenario = Scenario::parse(file, text, Author::Course, None).unwrap_or_else(|why| panic!("{why}"));
    let setup = setup_of(&scenario, Kind::Targeted);
    if scenario.is_paused() {
        test_runner::needs_virtual_time("real clocks cannot be paused");
    }
    let body = move |cfg: &Testbed| {
        if Scene::new(cfg, &scenario).complete(&|_| ()).is_err() {
            cfg.not_exercised(
                "the test could not set up the case that it is about, so this run checked only that the servers \
                 recover. In a few runs that is normal. In all runs, the cause is your design or a bug",
            );
        }
    };
    run(solution, name, setup, Box::new(body));
}

/// Runs the test whose seeds are walks of random moves. Each of their `legs` has 25 to 120 moves.
pub fn run_random_moves(solution: &'static dyn Solution, name: TestName, legs: u32) {
    test_runner::needs_virtual_time("real clocks cannot be paused");
    solution::install(solution);
    search_with(counterexample::search);
    let probes = probes(name, name.short().ends_with("2D"));
    test_runner::run_probed(name, DEFAULT_SEEDS, None, probes, move |run| {
        let needs = random_moves::needs(run, name.short());
        let cfg = Testbed::new(run, needs.servers, Net::Reliable, needs.snapshots);
        cfg.await_take_over();
        cfg.disturb();
        random_moves::walk(&cfg, needs, legs);
    });
}

/// Runs the scenario or the walk that this process has as its order, or else each of the student's own files.
pub fn run_own_scenarios(solution: &'static dyn Solution, name: TestName) {
    let Some(order) = &test_runner::order().scenario else { return test_runner::scenario::run_each_file() };
    let scenario = play::parse(order, None).unwrap_or_else(|why| panic!("{why}"));
    let setup = setup_of(&scenario, Kind::Own);
    let plan =
        test_runner::order().plan.as_ref().map(|plan| Sealed::open(plan).expect("a search has sealed it"));
    let body = move |cfg: &Testbed| match &plan {
        Some(plan) => counterexample::make_walk(cfg, Scene::new(cfg, &scenario), order, plan),
        None => play::play(cfg, Scene::new(cfg, &scenario), order),
    };
    run(solution, name, setup, Box::new(body));
}
