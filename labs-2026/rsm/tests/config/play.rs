//! The lab of this suite and its servers, for scenarios, random moves and counterexamples.

use labtest::{Run, TestName};
pub(crate) use service_testbed::play::run_own_scenarios;
use service_testbed::play::{Lab, RandomMoves, Service, Store, StoreClerk};

use super::Config;

pub(crate) const LABS: &[Lab] = &[Lab {
    name: "RSM4",
    store: Store::Submissions,
    is_replicated: true,
    has_snapshots: true,
    sharding: None,
}];

pub(crate) const RANDOM_MOVES: RandomMoves = RandomMoves {
    labs: LABS,
    start,
    seeds: super::SEEDS,
    review: Some(super::counter::review),
    probes: |_, lab| vec![super::probe::probe(lab.has_snapshots)],
};

pub(crate) fn start(run: &Run, _: TestName, _: &Lab, max_raft_state: Option<usize>) -> Service {
    let cfg = Config::new(run, max_raft_state);
    let (testbed, over, ledger) = (cfg.testbed.clone(), run.clone(), cfg.ledger.clone());
    run.judge_afterwards(move || {
        over.leave_evidence(ledger.evidence());
        Ok(())
    });
    let clerk = move |_| {
        let cfg = cfg.clone();
        StoreClerk::Submissions(Box::new(move |submission, is_alone| {
            cfg.begin(submission)?.outcome(is_alone)
        }))
    };
    Service { testbed, clerk: Some(Box::new(clerk)), administrator: None, configuration: Default::default() }
}
