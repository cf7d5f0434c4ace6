//! The harness of the suites: a cluster of servers, each with its Raft peer, and clerks that ask them. Most of it is
//! [`labkit`].
//!
//! All answers to clerks are recorded, and judged when the run is over.

mod probe;

use std::ops::Deref;

use kvreplicated::{Clerk, KvClient, KvServer, KvService};
use labkit::scenarios::ReplicatedStore;
use labkit::versioned::{self, TestClerk, TestClerks};
use labkit::{MessageControl, Setup, Testbed, raft_decoder, versioned_store};
pub(crate) use labkit::{NO_SNAPSHOTS, Net};
use labnode::State;
use labtest::{Node, NodeContext, Run, TestName};
use raft::{Raft, RaftClient, RaftService};

/// Number of seeds for each test, unless the environment sets another.
const SEEDS: u32 = 5;

/// Runs a test with this number of servers, all connected. They make a snapshot when their Raft state has
/// `max_raft_state` bytes.
pub(crate) fn kv_test<F>(servers: usize, net: Net, max_raft_state: Option<usize>, body: F)
where
    F: Fn(&Config) + Send + Sync + 'static,
{
    let name = TestName::of::<F>();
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
    fn new(context: NodeContext, max_raft_state: Option<usize>) -> Server {
        let peers = context.peers.into_iter().map(RaftClient::new).collect();
        let kv = KvServer::new(peers, context.me, context.disk, max_raft_state);
        Server { raft: kv.raft(), kv }
    }
}

impl Config {
    fn new(run: &Run, name: TestName, servers: usize, net: Net, max_raft_state: Option<usize>) -> Config {
        let make = move |context| Server::new(context, max_raft_state);
        let testbed =
            Testbed::new(run, Setup { decoder: raft_decoder!(raft), ..Setup::new(servers, net) }, make);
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
        self.clerks.clerk(self.clerk_host(servers), |clients| {
            versioned_store!(kvsingle, Clerk::new(clients.into_iter().map(KvClient::new).collect()))
        })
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
