//! The harness of the suites: a cluster of key/value servers, each with its Raft peer, and clerks that ask
//! them. Most of it is [`service_testbed`].
//!
//! Many threads can use a [`Config`] at once. Its waits end when the run is over. Its checks fail the run
//! with a message for the student, at the line of the test. All answers to clerks are recorded, and judged
//! when the run is over.

mod adapter;
mod clerk;
pub(crate) mod limits;
mod no_static_state;
pub(crate) mod play;
mod probe;

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use labtest::{NodeContext, Run, TestName};
use linearizability::models::KvStore;
pub(crate) use service_testbed::kv::appends;
pub(crate) use service_testbed::limits::{RAFT_STATE, THREADS_END};
pub(crate) use service_testbed::mixed_faults::{kv_operations, replicated_store};
use service_testbed::scenarios::ReplicatedStore;
pub(crate) use service_testbed::scenarios::{never_gives_up, one_partition, remembers_leader};
pub(crate) use service_testbed::{
    AnyServer as Server, ELECTION, End, Endpoint, MessageControl, NO_SNAPSHOTS, Net, Round, Stop, scenarios,
};
use service_testbed::{Clerks, Setup, Testbed, kv};

pub(crate) use adapter::{Servers, students};
pub(crate) use clerk::{Op, Store, TestClerk};

/// Number of seeds for each test, unless the environment sets another. Clerks that work for 15 s make some
/// thousand operations, and a lab should take no longer than about ten seconds.
const SEEDS: u32 = 5;

/// Number of seeds for tests of one schedule, which hardly depend on chance.
const TARGETED_SEEDS: u32 = 8;

/// Everything that a snapshot must contain, for the report of one that is too large.
pub(crate) const SNAPSHOT_CONTENT: &str = "the current values and the latest request of each clerk";

// The functions that take a test's body are inlined, so that each file of tests is compiled on its own.

/// Runs a test with this number of servers, all connected. They make a snapshot when their Raft state has
/// `max_raft_state` bytes.
#[inline(always)]
pub(crate) fn kv_test<F>(servers: usize, net: Net, max_raft_state: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), SEEDS, servers, net, max_raft_state, Box::new(body));
}

/// Runs a test of one schedule on a reliable network with a short latency. Only its [`MessageControl`]
/// disturbs the messages.
#[inline(always)]
pub(crate) fn targeted_test<F>(servers: usize, max_raft_state: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), TARGETED_SEEDS, servers, Net::Near, max_raft_state, Box::new(body));
}

/// Like [`targeted_test`], in virtual time only. In real time, the test is ignored, with the reason `why`.
#[inline(always)]
pub(crate) fn virtual_test<F>(servers: usize, max_raft_state: Option<usize>, why: &'static str, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    labtest::needs_virtual_time(why);
    run(TestName::of::<F>(), TARGETED_SEEDS, servers, Net::Near, max_raft_state, Box::new(body));
}

/// The body of a test. It is boxed so that the functions that run it are compiled once, and not for each test.
type Body = Box<dyn FnOnce(&Config) + Send>;

fn run(name: TestName, seeds: u32, servers: usize, net: Net, max_raft_state: Option<usize>, body: Body) {
    let setting = Setting { servers, net, max_raft_state, clerk: students };
    service_testbed::play::offer_counterexamples(play::LABS);
    let probes = vec![probe::probe(max_raft_state.is_some())];
    labtest::run_probed(name, seeds, Some(kv::review), probes, move |run| {
        body(&Config::new(run, name, setting))
    });
}

/// Runs a test that must fail, and returns its report, or `None` if the test passes. Its files go into the
/// directory `files`.
#[inline(always)]
pub(crate) fn failure_report<F>(setting: Setting, files: &Path, body: F) -> Option<String>
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    report_of(TestName::of::<F>(), setting, files, Box::new(body))
}

fn report_of(name: TestName, setting: Setting, files: &Path, body: Body) -> Option<String> {
    labtest::failure_report(name, Some(files.to_path_buf()), move |run| {
        body(&Config::new(run, name, setting))
    })
}

/// The initial setting of a test.
#[derive(Clone, Copy)]
pub(crate) struct Setting {
    pub(crate) servers: usize,
    pub(crate) net: Net,
    pub(crate) max_raft_state: Option<usize>,
    /// Makes a clerk.
    pub(crate) clerk: fn(Servers) -> Store,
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

service_testbed::impl_spawn!(Config);

impl Config {
    fn new(run: &Run, name: TestName, setting: Setting) -> Config {
        let setup = Setup { decoder: adapter::decode, ..Setup::new(setting.servers, setting.net) };
        let make = move |context: NodeContext| {
            adapter::server(context.me, context.peers, context.disk, setting.max_raft_state)
        };
        let testbed = Testbed::new(run, setup, make);
        let clerks = Clerks::new(&testbed, name);
        testbed.start_all();
        Config { testbed, clerks, setting }
    }

    /// Takes control of the network. Messages without a rule are delivered.
    pub(crate) fn control_messages(&self) -> MessageControl {
        MessageControl::new(&self.clerks)
    }

    /// The reason why the clerk that has waited longest gets no answer, as the end of a sentence.
    pub(crate) fn why_unanswered(&self) -> String {
        self.clerks.why_unanswered()
    }

    /// Fails if a Raft log was not trimmed, or if a service has made a snapshot although it should make none.
    #[track_caller]
    pub(crate) fn check_log_sizes(&self) {
        self.check_logs_trimmed(self.all(), self.setting.max_raft_state);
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
        self.clerks.server_switches()
    }
}
