//! The labs of this suite and their servers, for scenarios, random moves and counterexamples.

use labtest::{Run, TestName};
pub(crate) use service_testbed::play::run_own_scenarios;
use service_testbed::play::{Lab, RandomMoves, Service, Store, StoreClerk};

use super::{Config, Net};

pub(crate) const LABS: &[Lab] = &[
    Lab { name: "KV4", store: Store::Versions, is_replicated: true, has_snapshots: false, sharding: None },
    Lab { name: "4C", store: Store::Versions, is_replicated: true, has_snapshots: true, sharding: None },
];

pub(crate) const RANDOM_MOVES: RandomMoves = RandomMoves {
    labs: LABS,
    start,
    seeds: super::SEEDS,
    review: Some(service_testbed::versioned::review),
    probes: |_, lab| vec![super::probe::probe(lab.has_snapshots)],
};

pub(crate) fn start(run: &Run, name: TestName, _: &Lab, max_raft_state: Option<usize>) -> Service {
    let cfg = Config::new(run, name, 3, Net::Near, max_raft_state);
    let testbed = cfg.testbed.clone();
    let clerk = move |_| StoreClerk::Versions(cfg.clerk());
    Service { testbed, clerk: Some(Box::new(clerk)), administrator: None, configuration: Default::default() }
}
