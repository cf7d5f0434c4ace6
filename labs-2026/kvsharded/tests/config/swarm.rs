//! Random faults for this lab, and random changes of the configuration for its controllers.

use kvsharded::{Config as Configuration, Gid, SHARDS};
use labtest::swarm::{Fault, Swarm, ask_each_replica};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom};
use service_testbed::Endpoint;
use service_testbed::mixed_faults::{Client, VERSIONED_OPERATIONS};

use super::{Config, STORE, Server, members};
use crate::load::Keys;

/// The groups that random changes use.
const GROUPS: [Gid; 3] = [1, 2, 3];

impl Config {
    /// Starts the groups 2 and 3, and returns a [`Swarm`] with this many clerks. The test adds the controllers.
    pub(crate) fn swarm(&self, clerks: usize) -> Swarm<'_, Server> {
        GROUPS[1..].iter().for_each(|&gid| self.start_group(gid));
        let mut swarm = Swarm::new(self, self.cluster(), Fault::USUAL);
        swarm.spare(STORE);
        let keys = Vec::from_iter((0..SHARDS).map(Keys::first_of));
        for cfg in vec![self.clone(); clerks] {
            swarm.client(Client::new(&keys, move || cfg.clerk()), VERSIONED_OPERATIONS);
        }
        swarm.action("late copies of a controller's calls", |moment| {
            let calls = if moment.random.random_ratio(1, 5) { self.group_calls() } else { Vec::new() };
            calls.choose(moment.random).inspect(|call| self.send_copies(call)).is_some()
        });
        swarm
    }

    /// Asks each replica of each current group for the keys that the swarm's clerks use.
    pub(crate) fn ask_all_replicas(&self) {
        let (config, mut clerk) = (self.controller().query(), self.clerk());
        for (gid, names) in &config.groups {
            let Some(group) = super::member(&names[0]).map(super::group_of) else { continue };
            let shards = (0..SHARDS).filter(|&shard| config.shards[shard] == *gid);
            let keys = Vec::from_iter(shards.map(Keys::first_of));
            ask_each_replica(self, self.cluster(), group, || {
                keys.iter().for_each(|key| drop(clerk.get(key)))
            });
        }
    }
}

/// The names of a group's servers.
pub(crate) fn server_names(gid: Gid) -> Vec<String> {
    members(gid).map(|server| Endpoint::Server(server).to_string()).collect()
}

/// A configuration that may follow `config`: a group joins or leaves, or up to three shards move.
pub(crate) fn random_successor(config: &Configuration, random: &mut StdRng) -> Configuration {
    let gid = *GROUPS.choose(random).expect("there are groups");
    let toggled = config.join(gid, server_names(gid)).or_else(|_| config.leave(gid));
    toggled.ok().filter(|_| random.random_ratio(2, 3)).unwrap_or_else(|| {
        let mut next = Configuration { num: config.num + 1, ..config.clone() };
        for _ in 0..random.random_range(0..=3) {
            next.shards[random.random_range(0..SHARDS)] =
                *config.groups.keys().choose(random).expect("one group stays");
        }
        next
    })
}
