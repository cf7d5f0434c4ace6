//! The labs of this suite and their servers, for scenarios, random moves and counterexamples.

use labtest::{Run, TestName};
use service_testbed::kv::Store as _;
pub(crate) use service_testbed::play::run_own_scenarios;
use service_testbed::play::{Lab, RandomMoves, Service, Store, StoreClerk};

use super::{Config, Net, Setting, students};

pub(crate) const LABS: &[Lab] = &[
    Lab { name: "3A", store: Store::Appends, is_replicated: true, has_snapshots: false, sharding: None },
    Lab { name: "3B", store: Store::Appends, is_replicated: true, has_snapshots: true, sharding: None },
];

pub(crate) const RANDOM_MOVES: RandomMoves = RandomMoves {
    labs: LABS,
    start,
    seeds: super::SEEDS,
    review: Some(service_testbed::kv::review),
    probes: |_, lab| vec![super::probe::probe(lab.has_snapshots)],
};

pub(crate) fn start(run: &Run, name: TestName, _: &Lab, max_raft_state: Option<usize>) -> Service {
    let cfg = Config::new(run, name, Setting { servers: 3, net: Net::Near, max_raft_state, clerk: students });
    let testbed = cfg.testbed.clone();
    let clerk = move |_| {
        let mut clerk = cfg.supervised(&Vec::from_iter(cfg.all()));
        StoreClerk::Appends(Box::new(move |input| clerk.execute(input)))
    };
    Service { testbed, clerk: Some(Box::new(clerk)), administrator: None, configuration: Default::default() }
}
