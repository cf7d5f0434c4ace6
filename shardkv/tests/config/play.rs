//! The lab of this suite and its servers, for scenarios, random moves and counterexamples.

use labtest::{Run, TestName};
use service_testbed::Testbed;
use service_testbed::kv::Store as _;
pub(crate) use service_testbed::play::run_own_scenarios;
use service_testbed::play::{Control, Lab, RandomMoves, Service, Sharding, Store, StoreClerk};
use service_testbed::shards::Configurations;
use shardctrler::SHARDS;

use super::adapter::{self, Admin, CONTRACT};
use super::{CONTROLLER, Config, GROUPS, Net, SERVERS, shard_of};

const SHARDING: Sharding =
    Sharding { groups: &GROUPS, shards: SHARDS, shard_of, control: Control::Replicated };

pub(crate) const LABS: &[Lab] = &[Lab {
    name: "4B",
    store: Store::Appends,
    is_replicated: true,
    has_snapshots: true,
    sharding: Some(SHARDING),
}];

pub(crate) const RANDOM_MOVES: RandomMoves = RandomMoves {
    labs: LABS,
    start,
    seeds: super::SEEDS,
    review: Some(service_testbed::kv::review),
    probes: |_, lab| vec![super::probe::probe(lab.has_snapshots)],
};

pub(crate) fn start(run: &Run, name: TestName, _: &Lab, limit: Option<usize>) -> Service {
    // The scenarios of lab 4A check how the controller assigns the shards.
    let cfg =
        Config::new(run, name, Net::Near, limit, Configurations::comparing_only, &[CONTROLLER, GROUPS[0]]);
    let configuration = adapter::configuration(&cfg.join(&GROUPS[..1]));
    let (testbed, of_clerks) = (Testbed::clone(&cfg), cfg.clone());
    let clerk = move |group| {
        let mut clerk = of_clerks.supervised(group);
        StoreClerk::Appends(Box::new(move |input| clerk.execute(input)))
    };
    let administrator = move |_| {
        let host = cfg.clerk_host(&Vec::from_iter(cfg.all()));
        let (name, clients) = (host.endpoint().to_string(), host.into_clients());
        let clerk = service_testbed::Deferred::new(move || adapter::controller_clerk(&clients));
        Admin::new(name, clerk, CONTRACT, &cfg.configurations, &cfg.watchdog).into_administrator(&SERVERS)
    };
    Service {
        testbed,
        clerk: Some(Box::new(clerk)),
        administrator: Some(Box::new(administrator)),
        configuration,
    }
}
