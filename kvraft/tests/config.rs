//! The harness of the suites: a cluster of key/value servers, each with its Raft peer, and clerks that ask
//! them. Most of it is [`labkit`].
//!
//! Many threads can use a [`Config`] at once. Its waits end when the run is over. Its checks fail the run
//! with a message for the student, at the line of the test. All answers to clerks are recorded, and judged
//! when the run is over.

mod clerk;
mod compat;
mod no_static_state;
mod probe;

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use kvraft::{KvClient, KvServer, KvService};
use labkit::scenarios::ReplicatedStore;
use labkit::{Clerks, Setup, Testbed, kv, raft_decoder};
pub(crate) use labkit::{ELECTION, End, MessageControl, NO_SNAPSHOTS, Net};
use labnode::{Persister, State};
use labrpc::Client;
use labtest::{Node, NodeContext, Run, Task, TestName};
use linearizability::models::KvStore;
use raft::{Raft, RaftClient, RaftService};

pub(crate) use clerk::{Op, Store, TestClerk, students};
pub(crate) use compat::Post;

/// Number of seeds for each test, unless the environment sets another. Clerks that work for 15 s make some
/// thousand operations, and a lab should take no longer than about ten seconds.
const SEEDS: u32 = 5;

/// Number of seeds for tests of one schedule, which hardly depend on chance.
const TARGETED_SEEDS: u32 = 8;

/// Everything that a snapshot must contain, for the report of one that is too large.
pub(crate) const SNAPSHOT_CONTENT: &str = "the current values and the latest request of each clerk";

/// Runs a test with this number of servers, all connected. They make a snapshot when their Raft state has
/// `max_raft_state` bytes.
pub(crate) fn kv_test<F>(servers: usize, net: Net, max_raft_state: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), SEEDS, servers, net, max_raft_state, body);
}

/// Runs a test of one schedule on a reliable network with a short latency. Only its [`MessageControl`]
/// disturbs the messages.
pub(crate) fn targeted_test<F>(servers: usize, max_raft_state: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), TARGETED_SEEDS, servers, Net::Near, max_raft_state, body);
}

/// Like [`targeted_test`], in virtual time only. In real time, prints that the test is skipped, and `why`.
pub(crate) fn virtual_test<F>(servers: usize, max_raft_state: Option<usize>, why: &'static str, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    let name = TestName::of::<F>();
    run(name, TARGETED_SEEDS, servers, Net::Near, max_raft_state, move |cfg| match labtest::is_simulated() {
        true => body(cfg),
        false => cfg.skipped(format!("skipped in real time: {why}")),
    });
}

fn run<F>(name: TestName, seeds: u32, servers: usize, net: Net, max_raft_state: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    let setting = Setting { servers, net, max_raft_state, clerk: students };
    let probes = vec![probe::probe(max_raft_state.is_some())];
    labtest::run_probed(name, seeds, Some(kv::review), probes, move |run| {
        body(&Config::new(run, name, setting))
    });
}

/// Runs a test that must fail, and returns its report, or `None` if the test passes. Its files go into the
/// directory `files`.
pub(crate) fn objection<F>(setting: Setting, files: &Path, body: F) -> Option<String>
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    let name = TestName::of::<F>();
    labtest::objection(name, Some(files.to_path_buf()), move |run| body(&Config::new(run, name, setting)))
}

/// The initial setting of a test.
#[derive(Clone, Copy)]
pub(crate) struct Setting {
    pub(crate) servers: usize,
    pub(crate) net: Net,
    pub(crate) max_raft_state: Option<usize>,
    /// Makes a clerk.
    pub(crate) clerk: fn(Vec<KvClient>) -> Store,
}

/// A cluster under test. Clones refer to the same cluster.
#[derive(Clone)]
pub(crate) struct Config {
    testbed: Testbed<Server>,
    clerks: Arc<Clerks<KvStore>>,
    setting: Setting,
}

/// Tests use the test bed directly for servers and links, and its run for phases, checks and time.
impl Deref for Config {
    type Target = Testbed<Server>;

    fn deref(&self) -> &Testbed<Server> {
        &self.testbed
    }
}

/// A living server, and its Raft peer.
#[derive(Clone)]
pub(crate) struct Server {
    kv: KvServer,
    raft: Raft,
}

impl Node for Server {
    fn services(&self) -> Vec<labrpc::Service> {
        vec![self.raft.clone().into_service(), self.kv.clone().into_service()]
    }

    fn state(&self) -> State {
        self.raft.state()
    }

    fn kill(&self) {
        self.kv.kill();
    }
}

impl Server {
    fn new(me: usize, peers: Vec<Client>, disk: Persister, max_raft_state: Option<usize>) -> Server {
        let kv = KvServer::new(peers.into_iter().map(RaftClient::new).collect(), me, disk, max_raft_state);
        Server { raft: kv.raft(), kv }
    }
}

impl Config {
    fn new(run: &Run, name: TestName, setting: Setting) -> Config {
        let setup = Setup { decoder: raft_decoder!(raft), ..Setup::new(setting.servers, setting.net) };
        let make = move |context: NodeContext| {
            Server::new(context.me, context.peers, context.disk, setting.max_raft_state)
        };
        let testbed = Testbed::new(run, setup, make);
        let clerks = Clerks::new(&testbed, name);
        testbed.start_all();
        Config { testbed, clerks, setting }
    }

    /// Runs `f` at the same time as the rest of the test.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        name: impl Into<String>,
        f: impl FnOnce(&Config) -> T + Send + 'static,
    ) -> Task<T> {
        let cfg = self.clone();
        self.testbed.spawn(name, move || f(&cfg))
    }

    /// Takes control of the network. Messages without a rule are delivered.
    pub(crate) fn control_messages(&self) -> MessageControl {
        MessageControl::new(&self.clerks)
    }

    /// The reason why the clerk that has waited longest gets no answer, as the end of a sentence.
    pub(crate) fn why_unanswered(&self) -> String {
        self.clerks.why_unanswered()
    }

    /// How many times a clerk has switched to another server.
    pub(crate) fn clerk_turns(&self) -> u64 {
        self.clerks.server_switches()
    }

    /// Fails if a Raft log was not trimmed, or if a service has made a snapshot although it should make none.
    #[track_caller]
    pub(crate) fn check_log_sizes(&self) {
        self.check_logs_trimmed(self.all(), self.setting.max_raft_state);
    }

    /// Fails if a snapshot has more than `max` bytes.
    #[track_caller]
    pub(crate) fn check_snapshot_sizes(&self, max: usize) {
        self.check_snapshots_within(max, SNAPSHOT_CONTENT);
    }
}

impl ReplicatedStore for Config {
    type Server = Server;
    type Clerk = TestClerk;

    fn clerk_at(&self, servers: &[usize]) -> TestClerk {
        Config::clerk_at(self, servers)
    }

    fn max_raft_state(&self) -> Option<usize> {
        self.setting.max_raft_state
    }

    fn why_unanswered(&self) -> String {
        Config::why_unanswered(self)
    }

    fn server_switches(&self) -> u64 {
        self.clerk_turns()
    }
}
