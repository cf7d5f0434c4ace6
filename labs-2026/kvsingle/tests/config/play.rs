//! The lab of this suite and its server, for scenarios, random moves and counterexamples. They do not use the lock.

use labtest::{Run, TestName};
pub(crate) use service_testbed::play::run_own_scenarios;
use service_testbed::play::{Lab, RandomMoves, Service, Store, StoreClerk};

use super::{Config, Net};

pub(crate) const LABS: &[Lab] = &[Lab {
    name: "KV2",
    store: Store::Versions,
    is_replicated: false,
    has_snapshots: false,
    sharding: None,
}];

pub(crate) const RANDOM_MOVES: RandomMoves = RandomMoves {
    labs: LABS,
    start,
    seeds: super::SEEDS,
    review: Some(service_testbed::versioned::review),
    probes: |_, _| vec![super::probe::of_store()],
};

pub(crate) fn start(run: &Run, name: TestName, _: &Lab, _: Option<usize>) -> Service {
    let cfg = Config::new(run, name, Net::Near);
    let testbed = cfg.testbed.clone();
    let clerk = move |_| StoreClerk::Versions(cfg.clerk());
    Service { testbed, clerk: Some(Box::new(clerk)), administrator: None, configuration: Default::default() }
}
