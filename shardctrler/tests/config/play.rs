//! The lab of this suite and its servers, for scenarios, random moves and counterexamples.

use labrpc::Faults;
use labtest::{Run, TestName};
pub(crate) use service_testbed::play::run_own_scenarios;
use service_testbed::play::{Control, Lab, RandomMoves, Service, Sharding, Store};
use service_testbed::shards::{Configuration, Configurations};
use shardctrler::SHARDS;

use super::Config;

/// There may be more groups than shards.
const GROUPS: &[u64] = &[100, 101, 102, 103, 104, 105, 106, 107, 108, 109, 110, 111, 112];

/// The controller has no keys.
const SHARDING: Sharding =
    Sharding { groups: GROUPS, shards: SHARDS, shard_of: |_| 0, control: Control::Replicated };

pub(crate) const LABS: &[Lab] = &[Lab {
    name: "4A",
    store: Store::None,
    is_replicated: true,
    has_snapshots: false,
    sharding: Some(SHARDING),
}];

pub(crate) const RANDOM_MOVES: RandomMoves = RandomMoves {
    labs: LABS,
    start,
    seeds: super::SEEDS,
    review: None,
    probes: |_, _| vec![super::probe::probe()],
};

pub(crate) fn start(run: &Run, _: TestName, _: &Lab, _: Option<usize>) -> Service {
    let cfg = Config::new(run, Faults::reliable(), Configurations::new);
    let testbed = cfg.testbed.clone();
    let administrator = move |_| cfg.admin().into_administrator(cfg.cluster().groups());
    let configuration = Configuration { shards: vec![0; SHARDS], ..Configuration::default() };
    Service { testbed, clerk: None, administrator: Some(Box::new(administrator)), configuration }
}
