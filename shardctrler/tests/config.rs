//! The harness of the suite: the controller's servers, each with its Raft peer, and clerks that ask them. Most
//! of it is [`service_testbed`].

mod adapter;
mod limits;
pub(crate) mod play;
mod probe;

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use labrpc::{Envelope, Fate, Faults, Kind};
use labtest::{Run, TestName, rules};
use service_testbed::limits::LEADER;
pub(crate) use service_testbed::limits::MESSAGE;
pub(crate) use service_testbed::mixed_faults::STORM;
use service_testbed::shards::Configurations;
pub(crate) use service_testbed::{AnyServer as Server, ELECTION, Endpoint, shards};
use service_testbed::{HeldMessages, Net, Setup, Testbed, Watchdog};
use shardctrler::{Config as Configuration, SHARDS};

use crate::admin::Admin;
use crate::configurations::shown;

/// Number of the controller's servers.
pub(crate) const SERVERS: usize = 3;

/// Number of seeds for each test, unless the environment sets another.
const SEEDS: u32 = 8;

/// A cluster under test. Clones refer to the same cluster.
#[derive(Clone)]
pub(crate) struct Config {
    testbed: Testbed<Server>,
    configurations: Arc<Configurations>,
    watchdog: Watchdog,
}

/// Tests use the test bed directly for servers and links, and its run for phases, checks and time.
impl Deref for Config {
    type Target = Testbed<Server>;

    fn deref(&self) -> &Testbed<Server> {
        &self.testbed
    }
}

/// Runs a test on three servers, all connected. At its end, every server in turn leads and is asked for all
/// configurations, so that the state of every server is checked.
pub(crate) fn ctrler_test<F>(faults: Faults, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    let body = move |cfg: &Config| {
        body(cfg);
        cfg.check_all_servers();
    };
    run(TestName::of::<F>(), faults, Configurations::new, Box::new(body));
}

/// Runs one of MIT's tests. Unlike [`ctrler_test`], it adds no checks but one: answers for the same number are equal.
pub(crate) fn mit_test<F>(body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), Faults::reliable(), Configurations::comparing_only, Box::new(body));
}

/// The body is boxed so that this function is compiled once, and not for each test.
fn run(
    name: TestName,
    faults: Faults,
    record: fn(&Run) -> Configurations,
    body: Box<dyn FnOnce(&Config) + Send>,
) {
    service_testbed::play::offer_counterexamples(play::LABS);
    labtest::run_probed(name, SEEDS, None, vec![probe::probe()], move |run| {
        body(&Config::new(run, faults.clone(), record));
    });
}

/// Makes groups with these ids and with names for their servers.
pub(crate) fn groups(ids: &[u64]) -> BTreeMap<u64, Vec<String>> {
    ids.iter().map(|&id| (id, ["a", "b", "c"].map(|server| format!("{server}{id}")).to_vec())).collect()
}

service_testbed::impl_spawn!(Config);

impl Config {
    fn new(run: &Run, faults: Faults, record: fn(&Run) -> Configurations) -> Config {
        let setup = Setup { faults, decoder: adapter::decode, ..Setup::new(SERVERS, Net::Near) };
        let testbed = Testbed::new(run, setup, adapter::server);
        testbed.start_all();
        Config { testbed, configurations: Arc::new(record(run)), watchdog: Watchdog::start(run) }
    }

    /// Makes a clerk that reaches all servers.
    pub(crate) fn admin(&self) -> Admin {
        self.admin_at(&[0, 1, 2])
    }

    /// Makes a clerk that knows all servers, and reaches only these.
    pub(crate) fn admin_at(&self, servers: &[usize]) -> Admin {
        let host = self.clerk_host(servers);
        let name = host.endpoint().to_string();
        let clients = host.into_clients();
        let clerk = service_testbed::Deferred::new(move || adapter::clerk(clients));
        Admin::new(name, clerk, adapter::CONTRACT, &self.configurations, &self.watchdog)
    }

    /// Fails unless exactly these groups exist and share the shards evenly. Checks all earlier configurations
    /// too.
    #[track_caller]
    pub(crate) fn check_groups(&self, admin: &mut Admin, ids: &[u64]) -> Configuration {
        self.check_shared_by(admin.query_all(), ids)
    }

    /// Like [`check_groups`](Config::check_groups), without the earlier configurations.
    #[track_caller]
    pub(crate) fn check_latest(&self, admin: &mut Admin, ids: &[u64]) -> Configuration {
        self.check_shared_by(admin.latest(), ids)
    }

    #[track_caller]
    fn check_shared_by(&self, config: Configuration, ids: &[u64]) -> Configuration {
        self.check(config.groups.keys().eq(ids), || {
            format!("the latest configuration is {}, expected the groups {ids:?}", shown(&config))
        });
        let load = |id: &u64| config.shards.iter().filter(|&owner| owner == id).count();
        let (most, least) = (ids.iter().map(load).max(), ids.iter().map(load).min());
        let unknown = config.shards.iter().find(|owner| !ids.is_empty() && !ids.contains(owner));
        if let Some(owner) = unknown {
            let text =
                format!("in {}, a shard belongs to group {owner}, which does not exist", shown(&config));
            self.fail_under(&rules::SHARDS_BALANCED, text);
        }
        if most > least.map(|least| least + 1) {
            let text = format!("{} does not share {SHARDS} shards evenly", shown(&config));
            self.fail_under(&rules::SHARDS_BALANCED, text);
        }
        config
    }

    /// Lets `decide` set the fate of each message between clerks and servers.
    #[track_caller]
    pub(crate) fn on_clerks_messages(&self, decide: impl Fn(&Envelope<'_>) -> Fate + Send + Sync + 'static) {
        self.network().intercept(move |envelope| {
            let is_clerks =
                [envelope.from, envelope.to].iter().any(|end| Endpoint::of(end).clerk().is_some());
            if is_clerks { decide(envelope) } else { Fate::Default }
        });
    }

    /// Calls `ask`, and then delivers each clerk's request from that time once more, in the order in which
    /// they were sent.
    pub(crate) fn repeat_later(&self, ask: impl FnOnce()) {
        let held = HeldMessages::watch(self);
        self.on_clerks_messages(|envelope| match envelope.kind {
            Kind::Request => Fate::Keep,
            Kind::Reply => Fate::Deliver,
        });
        ask();
        self.on_clerks_messages(|_| Fate::Deliver);
        held.release_each(|| self.sleep(ELECTION / 20));
    }

    /// The server that leads the highest term. Fails if there is no leader within [`LEADER`].
    #[track_caller]
    pub(crate) fn leader(&self) -> usize {
        let Some(leader) = self.wait_for_leader(0) else {
            self.fail_under(&rules::NO_AGREEMENT, format!("no leader was elected within {LEADER}"))
        };
        leader
    }

    /// Starts a server from its disk, and connects it.
    pub(crate) fn start(&self, server: usize) {
        self.start_server(server);
    }

    /// Cuts a server off from the others. Clerks still reach it.
    pub(crate) fn cut_off(&self, server: usize) {
        let others: Vec<usize> = (0..SERVERS).filter(|&other| other != server).collect();
        self.cluster().partition(&[&others, &[server]]);
    }

    /// Connects all servers with each other. Clerks still reach the same servers as before.
    pub(crate) fn connect_all(&self) {
        (0..SERVERS).for_each(|server| self.cluster().connect(server));
    }

    /// Crashes one leader after the other, so that every server leads once. Asks each leader for all
    /// configurations, which must be the same as in all earlier answers.
    #[track_caller]
    fn check_all_servers(&self) {
        self.phase("every server, as leader, returns the same configurations");
        self.network().set_faults(Faults::reliable());
        self.connect_all();
        let crashed = |&server: &usize| self.cluster().node(server).is_none();
        (0..SERVERS).filter(crashed).for_each(|server| self.start(server));
        let mut admin = self.admin();
        let latest = admin.query_all();
        let mut to_lead: Vec<usize> = (0..SERVERS).collect();
        for _ in 0..3 * SERVERS {
            let leader = self.leader();
            if let Some(place) = to_lead.iter().position(|&server| server == leader) {
                to_lead.remove(place);
                let mut admin = self.admin();
                (0..=latest.number).for_each(|number| drop(admin.query(Some(number))));
            }
            if to_lead.is_empty() {
                return;
            }
            self.shut_down(leader);
            self.leader();
            self.start(leader);
        }
        self.check_relaxed(
            &rules::SAME_CONFIGURATION,
            "a server was not asked for its configurations, because it won no election",
        );
    }
}
