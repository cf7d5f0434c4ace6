//! The harness of the suite: one server, and clerks that ask it. Most of it is [`service_testbed`].
//!
//! All answers to clerks are recorded, and judged when the run is over.

pub(crate) mod limits;
mod locks;
pub(crate) mod play;
mod probe;

use std::ops::Deref;

use kvsingle::{Clerk, KvClient, KvServer, KvService};
use labtest::{Probe, Run, TestName};
pub(crate) use service_testbed::mixed_faults::{Client, VERSIONED_OPERATIONS};
pub(crate) use service_testbed::scenarios::never_gives_up;
pub(crate) use service_testbed::versioned::{PutError, Tally, keep_writing};
use service_testbed::versioned::{TestClerk, TestClerks};
use service_testbed::{Actor, AnyServer, Cast, MessageControl, Setup, Testbed, versioned_store};
pub(crate) use service_testbed::{Net, PATIENCE, Workers, versioned};

pub(crate) use locks::{Answers, Locks, TestLock};

/// Number of seeds for each test, unless the environment sets another.
const SEEDS: u32 = 10;

/// Runs a test with an empty server on this network.
pub(crate) fn server_test<F: Fn(&Config) + Send + Sync + 'static>(net: Net, body: F) {
    run(net, probe::of_store(), body);
}

/// Like [`server_test`], for a test of the lock.
pub(crate) fn lock_test<F: Fn(&Config) + Send + Sync + 'static>(net: Net, body: F) {
    run(net, probe::of_lock(), body);
}

fn run<F: Fn(&Config) + Send + Sync + 'static>(net: Net, probe: Probe, body: F) {
    let name = TestName::of::<F>();
    service_testbed::play::offer_counterexamples(play::LABS);
    labtest::run_probed(name, SEEDS, Some(versioned::review), vec![probe], move |run| {
        body(&Config::new(run, name, net))
    });
}

/// A server under test. Clones refer to the same server.
#[derive(Clone)]
pub(crate) struct Config {
    testbed: Testbed<AnyServer>,
    clerks: TestClerks,
}

/// Tests use the test bed's run directly for phases, checks and time.
impl Deref for Config {
    type Target = Testbed<AnyServer>;

    fn deref(&self) -> &Testbed<AnyServer> {
        &self.testbed
    }
}

fn server() -> AnyServer {
    let server = KvServer::new();
    AnyServer::without_raft(move || server.clone().into_service())
}

impl Config {
    fn new(run: &Run, name: TestName, net: Net) -> Config {
        let testbed = Testbed::new(run, Setup::new(1, net), |_| server());
        run.set_cast(|| Cast::of([Actor::named("store")]));
        let clerks = TestClerks::new(&testbed, name);
        testbed.start_all();
        Config { testbed, clerks }
    }

    pub(crate) fn clerk(&self) -> TestClerk {
        self.clerks.clerk(self.clerk_host(&[0]), |mut servers| {
            versioned_store!(kvsingle, Clerk::new(KvClient::new(servers.remove(0))))
        })
    }

    /// Takes control of the network. Messages without a rule are delivered.
    pub(crate) fn control_messages(&self) -> MessageControl {
        MessageControl::new(&self.clerks)
    }
}
