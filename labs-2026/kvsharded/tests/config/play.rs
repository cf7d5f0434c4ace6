//! The labs of this suite and their servers, for scenarios, random moves and counterexamples.

use std::cell::Cell;

use kvsharded::{Config as Configuration, ConfigError, SHARDS, shard_of};
use labtest::{Run, TestName};
use service_testbed::Testbed;
pub(crate) use service_testbed::play::run_own_scenarios;
use service_testbed::play::{
    Administrator, Change, Control, Lab, RandomMoves, Service, Sharding, Store, StoreClerk,
};
use service_testbed::shards;

use super::{Config, Net, TestController};

const GROUPS: &[u64] = &[1, 2, 3];
/// The letter of the controller that publishes the first configuration.
const FIRST: char = 'X';

pub(crate) const LABS: &[Lab] =
    &[lab("5A", Control::Single), lab("5B", Control::Successive), lab("5C", Control::Concurrent)];

const fn lab(name: &'static str, control: Control) -> Lab {
    let sharding = Some(Sharding { groups: GROUPS, shards: SHARDS, shard_of, control });
    Lab { name, store: Store::Versions, is_replicated: true, has_snapshots: true, sharding }
}

pub(crate) const RANDOM_MOVES: RandomMoves = RandomMoves {
    labs: LABS,
    start,
    seeds: super::SEEDS,
    review: Some(service_testbed::versioned::review),
    probes: |name, lab| super::probe::probes(name, lab.has_snapshots),
};

pub(crate) fn start(run: &Run, name: TestName, _: &Lab, limit: Option<usize>) -> Service {
    let cfg = Config::new(run, name, Net::Near, GROUPS.len(), limit);
    cfg.start_group(GROUPS[0]);
    let mut first = cfg.controller_named(FIRST);
    let result = first.init_config(&Configuration::first(cfg.names(GROUPS[0])));
    first.check_result(result, Ok(()), "this is the first configuration");
    let configuration = neutral(first.query());
    let (testbed, of_clerks, first) = (Testbed::clone(&cfg), cfg.clone(), Cell::new(Some(first)));
    let clerk = move |group: Option<u64>| {
        StoreClerk::Versions(group.map_or_else(|| of_clerks.clerk(), |gid| of_clerks.clerk_bound_to(gid)))
    };
    let administrator = move |letter| -> Box<dyn Administrator> {
        let first = if letter == FIRST { first.take() } else { None };
        let is_initialised = first.is_some();
        let controller = first.unwrap_or_else(|| cfg.controller_named(letter));
        Box::new(Controller { cfg: cfg.clone(), controller, is_initialised })
    };
    Service {
        testbed,
        clerk: Some(Box::new(clerk)),
        administrator: Some(Box::new(administrator)),
        configuration,
    }
}

struct Controller {
    cfg: Config,
    controller: TestController,
    /// Whether it has called `init_config` or `init_controller`.
    is_initialised: bool,
}

impl Controller {
    fn current(&mut self) -> Configuration {
        if !std::mem::replace(&mut self.is_initialised, true) {
            self.controller.init_controller();
        }
        self.controller.query()
    }
}

impl Administrator for Controller {
    fn change(&mut self, change: Change) -> Result<(), String> {
        let current = self.current();
        let new = match change {
            Change::Join(gids) => current.join(gids[0], self.cfg.names(gids[0])),
            Change::Leave(gids) => current.leave(gids[0]),
            Change::Move(_, gid) if !current.groups.contains_key(&gid) => Err(ConfigError::NoSuchGroup(gid)),
            Change::Move(shard, gid) => {
                let mut new = Configuration { num: current.num + 1, ..current };
                new.shards[shard] = gid;
                Ok(new)
            }
        };
        // Another controller may have made the change impossible.
        let new = new.map_err(|error| format!("{error:?}"))?;
        let result = self.controller.change_config_to(&new);
        if !matches!(result, Err(ConfigError::Superseded(_))) {
            self.controller.check_result(result, Ok(()), "a controller that loses returns `Superseded`");
        }
        result.map_err(|error| format!("{error:?}"))
    }

    fn query(&mut self) -> shards::Configuration {
        neutral(self.current())
    }
}

pub(super) fn neutral(Configuration { num, shards, groups }: Configuration) -> shards::Configuration {
    shards::Configuration { number: num, shards: shards.to_vec(), groups }
}
