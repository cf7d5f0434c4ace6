//! The harness of the suite. Server 0 is your server of lab KV2, which stores the configurations. Servers 1
//! to 3 are group 1, servers 4 to 6 are group 2, and so on. A group's servers start when a test first needs
//! them.
//!
//! All answers to clerks are recorded, and checked for linearizability when the run is over. Most of this is
//! [`service_testbed`].

mod adapter;
mod controller;
pub(crate) mod limits;
mod message_control;
pub(crate) mod play;
mod probe;
mod published;
mod swarm;

use std::collections::BTreeMap;
use std::ops::{Deref, Range};
use std::sync::Arc;

use kvsharded::{Config as Configuration, Gid};
use labtest::{Run, TestName};
use parking_lot::Mutex;
pub(crate) use service_testbed::mixed_faults::STORM;
use service_testbed::shards::ShardedTestbed;
use service_testbed::versioned::TestClerks;
pub(crate) use service_testbed::versioned::{PutError, Tally, TestClerk, keep_writing};
use service_testbed::{Actor, Groups, Setup, Testbed};
pub(crate) use service_testbed::{
    AnyServer as Server, ELECTION, Endpoint, NO_SNAPSHOTS, Net, Workers, versioned,
};

use controller::Controllers;
pub(crate) use controller::{Background, TestController};
use message_control::Traffic;
pub(crate) use message_control::{Counted, Resume};
pub(crate) use swarm::{random_successor, server_names};

/// The server that stores the configurations.
const STORE: usize = 0;

/// Number of servers in a group.
const EACH: usize = 3;

/// The id and the size of each group that a test can use. The store of configurations counts as group 0.
static LAYOUT: [(Gid, usize); 10] = [
    (0, 1),
    (1, EACH),
    (2, EACH),
    (3, EACH),
    (4, EACH),
    (5, EACH),
    (6, EACH),
    (7, EACH),
    (8, EACH),
    (9, EACH),
];

/// Number of seeds for each test, unless the environment sets another.
const SEEDS: u32 = 5;

/// `max_raft_state` for most of our own tests. It is reached after some dozen operations.
pub(crate) const SNAPSHOTS: Option<usize> = Some(1000);

/// `max_raft_state` for tests that need a snapshot after each operation.
pub(crate) const CONSTANT_SNAPSHOTS: Option<usize> = Some(1);

/// Runs a test that begins with configuration 1, and may use the groups 1 to `groups`.
pub(crate) fn sharded_test<F>(net: Net, groups: usize, limit: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    let body = move |cfg: &Config| {
        cfg.start_group(1);
        cfg.init();
        body(cfg);
    };
    run(TestName::of::<F>(), net, groups, limit, Box::new(body));
}

/// Runs a test on a fast network, in which the groups 1 and 2 share the shards. The configuration names the
/// leader of each group first, so that most callers find it at once.
pub(crate) fn targeted_test<F>(limit: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    let body = move |cfg: &Config| {
        cfg.start_group(1);
        cfg.start_group(2);
        cfg.leader(1);
        cfg.leader(2);
        cfg.init();
        cfg.join(2);
        body(cfg);
    };
    run(TestName::of::<F>(), Net::Near, 2, limit, Box::new(body));
}

/// Runs a test that begins with an empty store, and may use the groups 1 and 2.
pub(crate) fn empty_test<F>(body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), Net::Near, 2, NO_SNAPSHOTS, Box::new(body));
}

/// The body is boxed so that this function is compiled once, and not for each test.
fn run(name: TestName, net: Net, groups: usize, limit: Option<usize>, body: Box<dyn FnOnce(&Config) + Send>) {
    let body = move |run: &Run| body(&Config::new(run, name, net, groups, limit));
    service_testbed::play::offer_counterexamples(play::LABS);
    labtest::run_probed(name, SEEDS, Some(versioned::review), probe::probes(name, limit.is_some()), body);
}

/// The servers, clerks and controllers under test. Clones refer to the same ones.
#[derive(Clone)]
pub(crate) struct Config {
    testbed: ShardedTestbed,
    clerks: TestClerks,
    controllers: Arc<Controllers>,
    traffic: Arc<Traffic>,
    /// The ids of groups that run under another id than their own.
    aliases: Arc<Mutex<BTreeMap<Gid, Gid>>>,
}

/// Tests use the test bed directly for servers and links, and its run for phases, checks and time.
impl Deref for Config {
    type Target = ShardedTestbed;

    fn deref(&self) -> &ShardedTestbed {
        &self.testbed
    }
}

service_testbed::impl_spawn!(Config);

impl Config {
    fn new(run: &Run, name: TestName, net: Net, groups: usize, limit: Option<usize>) -> Config {
        let setup =
            Setup { decoder: adapter::decode, ..Setup::in_groups(Groups::new(&LAYOUT[..=groups]), net) };
        let aliases: Arc<Mutex<BTreeMap<Gid, Gid>>> = Arc::default();
        let shared = aliases.clone();
        let testbed = Testbed::new(run, setup, move |context| {
            let alias = shared.lock().get(&group_of(context.me)).copied();
            adapter::server(context, limit, alias)
        });
        let store = |_| Actor::named("configuration store");
        let testbed = ShardedTestbed::new(testbed, store, kvsharded::shard_of, service_testbed::TOPIC);
        testbed.start_server(STORE);
        let clerks = TestClerks::new(&testbed, name);
        Config {
            clerks,
            controllers: Controllers::new(&testbed, name),
            traffic: Traffic::watch(&testbed),
            testbed,
            aliases,
        }
    }

    // Clerks.

    /// Makes a clerk of the sharded store.
    pub(crate) fn clerk(&self) -> TestClerk {
        self.clerk_with_routes(|server| server)
    }

    /// Makes a clerk whose requests go to the group `gid`, whichever group it means to ask.
    pub(crate) fn clerk_bound_to(&self, gid: Gid) -> TestClerk {
        self.clerk_with_routes(move |server| members(gid).start + (server - 1) % EACH)
    }

    fn clerk_with_routes(&self, route: impl Fn(usize) -> usize + Send + Sync + 'static) -> TestClerk {
        let host = self.clerk_host(&Vec::from_iter(self.all()));
        let clients = host.clients().to_vec();
        self.clerks.clerk(host, move |_| adapter::store(&clients, route))
    }

    // The configuration.

    /// Publishes configuration 1.
    #[track_caller]
    pub(crate) fn init(&self) {
        self.init_with(&Configuration::first(self.names(1)));
    }

    /// Adds a group to the configuration. Starts its servers first, unless they are running.
    #[track_caller]
    pub(crate) fn join(&self, gid: Gid) {
        if members(gid).all(|server| self.cluster().node(server).is_none()) {
            self.start_group(gid);
        }
        self.change(&self.toggled(&self.latest(), gid));
    }

    /// Removes a group, and shuts it down.
    #[track_caller]
    pub(crate) fn leave(&self, gid: Gid) {
        self.change(&self.toggled(&self.latest(), gid));
        self.shut_down_group(gid);
    }

    /// Changes the configuration to `new`. No other controller competes, so the change must succeed.
    #[track_caller]
    pub(crate) fn change(&self, new: &Configuration) {
        self.check_change(new, Ok(()), "no other controller has competed for this number");
    }

    /// The configuration after `config`, in which the group has joined, or has left if it was a member.
    pub(crate) fn toggled(&self, config: &Configuration, gid: Gid) -> Configuration {
        let next = if config.groups.contains_key(&gid) {
            config.leave(gid)
        } else {
            config.join(gid, self.names(gid))
        };
        next.expect("the given `Config` accepts this change")
    }

    /// The next configuration, in which these shards have gone from group 1 to group 2, or back.
    pub(crate) fn swapped(&self, shards: &[usize]) -> Configuration {
        let mut next = self.latest();
        next.num += 1;
        shards.iter().for_each(|&shard| next.shards[shard] = 3 - next.shards[shard]);
        next
    }

    /// The names of a group's servers, beginning with the leader if there is one.
    fn names(&self, gid: Gid) -> Vec<String> {
        let (mut servers, leader) = (Vec::from_iter(members(gid)), self.cluster().leader(gid));
        servers.sort_by_key(|&server| Some(server) != leader);
        servers.into_iter().map(|server| Endpoint::Server(server).to_string()).collect()
    }

    // Groups.

    /// Starts a group for the first time, and tells its servers that their id is `alias`.
    pub(crate) fn start_group_as(&self, gid: Gid, alias: Gid) {
        self.aliases.lock().insert(gid, alias);
        self.start_group(gid);
    }

    /// The leader of a group, and its two followers.
    #[track_caller]
    pub(crate) fn roles(&self, gid: Gid) -> (usize, [usize; 2]) {
        let (leader, first) = (self.leader(gid), members(gid).start);
        (leader, [1, 2].map(|step| first + (leader - first + step) % EACH))
    }

    /// Cuts a server off from the others of its group. Clerks and controllers still reach it.
    pub(crate) fn cut_off(&self, server: usize) {
        self.cut_off_from_group(server);
    }

    /// Connects a server with its group again.
    pub(crate) fn reconnect(&self, server: usize) {
        self.join_with_group(server);
    }
}

/// The servers of a group.
pub(crate) fn members(gid: Gid) -> Range<usize> {
    Groups::new(&LAYOUT).members(gid)
}

/// The group of a server.
pub(crate) fn group_of(server: usize) -> Gid {
    Groups::new(&LAYOUT).id_of(server)
}

/// The number of the machine with this name, if it is a server of a group.
pub(crate) fn member(name: &str) -> Option<usize> {
    Endpoint::of(name).server().filter(|&server| server != STORE)
}
