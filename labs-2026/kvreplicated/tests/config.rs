//! The harness of the suites: a cluster of servers, each with its Raft peer, and clerks that ask them. Most of it is
//! [`service_testbed`].
//!
//! All answers to clerks are recorded, and judged when the run is over.

mod adapter;
mod limits;
pub(crate) mod play;
mod probe;

use std::ops::Deref;

use labtest::{Run, TestName};
pub(crate) use service_testbed::mixed_faults::{VERSIONED_OPERATIONS, replicated_store};
pub(crate) use service_testbed::scenarios::{
    ReplicatedStore, never_gives_up, one_partition, remembers_leader,
};
pub(crate) use service_testbed::versioned::{Tally, keep_writing};
use service_testbed::versioned::{TestClerk, TestClerks};
pub(crate) use service_testbed::{
    AnyServer as Server, ELECTION, NO_SNAPSHOTS, Net, Round, Stop, scenarios, versioned,
};
use service_testbed::{MessageControl, Setup, Testbed};

/// Number of seeds for each test, unless the environment sets another.
const SEEDS: u32 = 5;

/// Runs a test with this number of servers, all connected. They make a snapshot when their Raft state has
/// `max_raft_state` bytes.
pub(crate) fn kv_test<F>(servers: usize, net: Net, max_raft_state: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    run(TestName::of::<F>(), servers, net, max_raft_state, Box::new(body));
}

/// The body of a test. It is boxed so that the functions that run it are compiled once, and not for each test.
type Body = Box<dyn FnOnce(&Config) + Send>;

fn run(name: TestName, servers: usize, net: Net, max_raft_state: Option<usize>, body: Body) {
    service_testbed::play::offer_counterexamples(play::LABS);
    let probes = vec![probe::probe(max_raft_state.is_some())];
    labtest::run_probed(name, SEEDS, Some(versioned::review), probes, move |run| {
        body(&Config::new(run, name, servers, net, max_raft_state))
    });
}

/// A cluster under test. Clones refer to the same cluster.
#[derive(Clone)]
pub(crate) struct Config {
    testbed: Testbed<Server>,
    clerks: TestClerks,
    max_raft_state: Option<usize>,
}

/// Tests use the test bed directly for servers and links, and its run for phases, checks and time.
impl Deref for Config {
    type Target = Testbed<Server>;

    fn deref(&self) -> &Testbed<Server> {
        &self.testbed
    }
}

impl Config {
    fn new(run: &Run, name: TestName, servers: usize, net: Net, max_raft_state: Option<usize>) -> Config {
        let make = move |context| adapter::server(context, max_raft_state);
        let testbed = Testbed::new(run, Setup { decoder: adapter::decode, ..Setup::new(servers, net) }, make);
        let clerks = TestClerks::new(&testbed, name);
        testbed.start_all();
        Config { testbed, clerks, max_raft_state }
    }

    /// Makes a clerk that reaches all servers.
    pub(crate) fn clerk(&self) -> TestClerk {
        self.clerk_at(&Vec::from_iter(self.all()))
    }

    /// Takes control of the network. Messages without a rule are delivered.
    pub(crate) fn control_messages(&self) -> MessageControl {
        MessageControl::new(&self.clerks)
    }
}

impl ReplicatedStore for Config {
    type Server = Server;
    type Clerk = TestClerk;

    fn clerk_at(&self, servers: &[usize]) -> TestClerk {
        self.clerks.clerk(self.clerk_host(servers), adapter::store)
    }

    fn max_raft_state(&self) -> Option<usize> {
        self.max_raft_state
    }

    fn why_unanswered(&self) -> String {
        self.clerks.why_unanswered()
    }

    fn server_switches(&self) -> u64 {
        self.clerks.server_switches()
    }
}
