//! The harness of the suite: a controller of three servers, three groups of three servers, and clerks. All
//! servers are on one network. Servers 0 to 2 are the controller's, 3 to 5 are those of group 100, and so on.
//!
//! All answers to clerks are recorded, and checked for linearizability when the run is over. The group that answered a
//! write must have owned its shard, according to the configurations. Most of this is [`service_testbed`].

mod adapter;
mod clerk;
mod hand_overs;
pub(crate) mod limits;
mod message_control;
mod owners;
pub(crate) mod play;
mod probe;
mod shard_table;

use std::collections::BTreeMap;
use std::ops::{Deref, Range};
use std::sync::Arc;

use labrpc::Faults;
use labtest::{Run, TestName};
use linearizability::models::KvStore;
use parking_lot::Mutex;
pub(crate) use service_testbed::kv::appends;
pub(crate) use service_testbed::limits::OPERATION;
pub(crate) use service_testbed::mixed_faults::{Client, STORM, kv_operations};
use service_testbed::shards::{Configurations, ShardedTestbed};
use service_testbed::{Actor, ClerkHistory, Groups, RecentCalls, Setup, Testbed, Watchdog, kv};
pub(crate) use service_testbed::{AnyServer as Server, Endpoint, NO_SNAPSHOTS, Net, Workers};
use shardctrler::{Config as Configuration, SHARDS};

use adapter::{Admin, CONTRACT, configuration};
pub(crate) use clerk::TestClerk;
use hand_overs::LastContact;
pub(crate) use hand_overs::ask_each_shard;
pub(crate) use message_control::{End, Letter};
use owners::Owners;
use shard_table::ShardTable;

/// The ids of the groups.
pub(crate) const GROUPS: [u64; 3] = [100, 101, 102];

/// After this time without a message between groups, the next one is taken to belong to the next hand-over.
pub(crate) const ROUND_GAP_MS: u64 = 150;

/// After this time without a message between groups, none waits for another. It is ten of the guide's pauses.
pub(crate) const SETTLED_MS: u64 = 1000;

/// The id under which the harness knows the controller's servers. No group can have it.
const CONTROLLER: u64 = 0;

/// Number of servers of the controller, and of each group.
const EACH: usize = 3;

const SERVERS: Groups =
    Groups::new(&[(CONTROLLER, EACH), (GROUPS[0], EACH), (GROUPS[1], EACH), (GROUPS[2], EACH)]);

/// Number of seeds for each test, unless the environment sets another.
const SEEDS: u32 = 5;

/// The controller, the groups and the clerks under test. Clones refer to the same ones.
#[derive(Clone)]
pub(crate) struct Config {
    testbed: ShardedTestbed,
    configurations: Arc<Configurations>,
    watchdog: Watchdog,
    history: Arc<ClerkHistory<KvStore>>,
    owners: Arc<Owners>,
    /// The calls of each clerk to groups.
    calls: Arc<RecentCalls<usize>>,
    last_contact: Arc<LastContact>,
    /// The clerk of the controller with which the test changes the configuration.
    admin: Arc<Mutex<Admin>>,
    limit: Option<usize>,
}

/// Tests use the test bed directly for servers and links, and its run for phases, checks and time.
impl Deref for Config {
    type Target = ShardedTestbed;

    fn deref(&self) -> &ShardedTestbed {
        &self.testbed
    }
}

/// Runs a test in which the groups make a snapshot when their Raft state has `limit` bytes.
pub(crate) fn shard_test<F>(net: Net, limit: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), net, limit, Configurations::new, Box::new(body));
}

/// Like [`shard_test`], for one of MIT's tests. Those do not check how the controller assigns the shards.
pub(crate) fn mit_test<F>(net: Net, limit: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), net, limit, Configurations::comparing_only, Box::new(body));
}

/// The body is boxed so that this function is compiled once, and not for each test.
fn run(
    name: TestName,
    net: Net,
    limit: Option<usize>,
    record: fn(&Run) -> Configurations,
    body: Box<dyn FnOnce(&Config) + Send>,
) {
    service_testbed::play::offer_counterexamples(play::LABS);
    labtest::run_probed(name, SEEDS, Some(kv::review), vec![probe::probe(limit.is_some())], move |run| {
        let cfg = Config::new(run, name, net, limit, record, &[CONTROLLER, GROUPS[0], GROUPS[1], GROUPS[2]]);
        body(&cfg);
        cfg.phase("answers by group");
        cfg.network().set_faults(Faults::reliable());
        cfg.admin.lock().query_all();
        cfg.owners.check(run, &cfg.configurations.all());
    });
}

service_testbed::impl_spawn!(Config);

impl Config {
    fn new(
        run: &Run,
        name: TestName,
        net: Net,
        limit: Option<usize>,
        record: fn(&Run) -> Configurations,
        started: &[u64],
    ) -> Config {
        let setup = Setup { decoder: adapter::decode, ..Setup::in_groups(SERVERS, net) };
        let testbed = Testbed::new(run, setup, move |context| adapter::server(context, limit));
        // The timeline shows the notes of this topic.
        let testbed =
            ShardedTestbed::new(testbed, |server| Actor::replica(server, "controller"), shard_of, "note");
        let servers = || started.iter().copied().flat_map(members);
        servers().for_each(|server| testbed.cluster().start(server));
        servers().for_each(|server| testbed.cluster().connect(server));
        let configurations = Arc::new(record(run));
        let watchdog = Watchdog::start(run);
        let owners = Owners::watch(testbed.network());
        let calls = RecentCalls::watch(run, testbed.network(), |caller, called| {
            caller.clerk().filter(|_| matches!(End::of(called), End::Member(..)))
        });
        run.attach(Arc::new(ShardTable(configurations.clone())));
        let last_contact = LastContact::watch(run, testbed.network());
        let history = ClerkHistory::new(&testbed, name);
        let clients = testbed.other_host("admin");
        let clerk = service_testbed::Deferred::new(move || adapter::controller_clerk(&clients));
        let admin = Admin::new("the test".to_owned(), clerk, CONTRACT, &configurations, &watchdog);
        let admin = Arc::new(Mutex::new(admin));
        Config { testbed, configurations, watchdog, history, owners, calls, last_contact, admin, limit }
    }

    // The configuration.

    /// Adds these groups.
    #[track_caller]
    pub(crate) fn join(&self, ids: &[u64]) -> Configuration {
        let names = |id: u64| members(id).map(|server| Endpoint::Server(server).to_string()).collect();
        let groups: BTreeMap<u64, Vec<String>> = ids.iter().map(|&id| (id, names(id))).collect();
        self.change(format!("join {ids:?}"), |admin| admin.join(groups))
    }

    /// Removes these groups.
    #[track_caller]
    pub(crate) fn leave(&self, ids: &[u64]) -> Configuration {
        self.change(format!("leave {ids:?}"), |admin| admin.leave(ids))
    }

    /// Moves a shard to a group.
    #[track_caller]
    pub(crate) fn move_shard(&self, shard: usize, id: u64) -> Configuration {
        self.change(format!("move shard {shard} to {id}"), |admin| admin.move_shard(shard, id))
    }

    #[track_caller]
    fn change(&self, what: String, change: impl FnOnce(&mut Admin)) -> Configuration {
        let mut admin = self.admin.lock();
        change(&mut admin);
        let now = admin.latest();
        let config = configuration(&now);
        self.owners.changed(&config);
        self.announce(format!("{what}: {config}"));
        now
    }

    /// The group that answered the last write to `key`.
    pub(crate) fn last_writer(&self, key: &str) -> Option<u64> {
        self.owners.last_writer(key)
    }

    // Servers and their network.

    /// Shuts down all servers of a group.
    pub(crate) fn shut_down(&self, id: u64) {
        self.shut_down_group(id);
    }

    /// Starts all servers of a group from their disks.
    pub(crate) fn start(&self, id: u64) {
        self.start_group(id);
    }

    /// Crashes one server. Its disk stays.
    pub(crate) fn shut_down_server(&self, server: usize) {
        self.announce(format!("server {server} crashes"));
        self.cluster().crash(server);
    }

    /// Says which group owns a shard, and whether it has been served.
    pub(crate) fn whereabouts(&self, shard: usize) -> String {
        let latest = self.configurations.all().pop_last().unwrap_or_default().1;
        let mut text = match latest.shards.get(shard) {
            None | Some(0) => format!("shard {shard} belongs to no group"),
            Some(owner) => format!("configuration {} gives shard {shard} to group {owner}", latest.number),
        };
        if !self.owners.was_served(shard) {
            return text + ", and no write to it has been answered yet";
        }
        if self.owners.was_unassigned(shard) {
            text += ". All groups have left since its last write";
        }
        text
    }

    /// Fails if a Raft log was not trimmed, or if a group has made a snapshot although it should make none.
    #[track_caller]
    pub(crate) fn check_log_sizes(&self) {
        self.check_logs_trimmed(GROUPS.into_iter().flat_map(members), self.limit);
    }
}

/// The servers of a group.
pub(crate) fn members(id: u64) -> Range<usize> {
    SERVERS.members(id)
}

/// The shard of a key.
pub(crate) fn shard_of(key: &str) -> usize {
    key.bytes().next().map_or(0, |first| usize::from(first) % SHARDS)
}
