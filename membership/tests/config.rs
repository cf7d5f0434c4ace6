//! The harness of lab 2E: all possible servers on a network, of which some are members.
//!
//! The tests choose their leaders with [`Config::elect`], so each server has the same part in every run.

mod adapter;
mod agreement;
pub(crate) mod limits;
mod links;
mod preparations;
mod requests;
mod tenure;

use std::ops::{Deref, Range};
use std::sync::Arc;
use std::time::Duration;

use labnode::membership::Members;
use labrpc::{Faults, Network, NetworkOptions};
use labtest::swarm::{Fault, Swarm};
use labtest::{Cluster, Probe, Run, TestName};
use parking_lot::Mutex;
use raft_testbed::Peer;
pub(crate) use raft_testbed::Server;

use crate::contract;
use links::Links;
use tenure::Tenures;

/// Time for a few heartbeats, in which a leader's news reaches its followers.
pub(crate) const HEARTBEATS: Duration = Duration::from_millis(300);

/// Time for several elections.
pub(crate) const ELECTIONS: Duration = Duration::from_secs(3);

/// Runs a test with `peers` servers, all running and connected. The first `members` of them are the initial
/// configuration.
pub(crate) fn members_test<F: Fn(&Config) + Send + Sync + 'static>(members: usize, peers: usize, body: F) {
    run(TestName::of::<F>(), (0..members).collect(), peers, Box::new(body));
}

/// The body is boxed so that this function is compiled once, and not for each test.
fn run(name: TestName, initial: Members, peers: usize, body: Box<dyn Fn(&Config) + Send + Sync>) {
    if !labtest::skips_optional(name, contract::is_begun()) {
        labtest::run_probed(name, labtest::DEFAULT_SEEDS, None, vec![probe()], move |run| {
            body(&Config::new(run, initial.clone(), peers))
        });
    }
}

/// The check that machines share no state. All its servers are members.
fn probe() -> Probe {
    Probe::of_replicas(|context, _| {
        raft_testbed::probe::start(context, None, |peers, me, disk, apply| {
            let members = (0..peers.len()).collect();
            adapter::new_peer(peers, me, members, disk, apply)
        })
    })
}

/// A cluster under test.
pub(crate) struct Config {
    run: Run,
    cluster: Cluster<Server>,
    initial: Members,
    /// Each configuration that a leader has accepted, with its index. Not all of them are committed.
    accepted: Mutex<Vec<(u64, Members)>>,
    tenures: Arc<Tenures>,
    pub(crate) links: Links,
}

/// Tests use the run directly for their phases, checks and time.
impl Deref for Config {
    type Target = Run;

    fn deref(&self) -> &Run {
        &self.run
    }
}

impl Config {
    fn new(run: &Run, initial: Members, peers: usize) -> Config {
        let options = NetworkOptions {
            seed: run.seed(),
            clock: Cluster::<Server>::clock(),
            ..NetworkOptions::default()
        };
        let first = initial.clone();
        let cluster = Cluster::new(run, Network::new(options), peers, move |context| {
            let members = first.clone();
            Server::new(
                context,
                |peers, me, disk, apply| adapter::new_peer(peers, me, members, disk, apply),
                |_, _| (),
            )
        });
        cluster.watch(adapter::decode);
        cluster.set_initial_members(&initial);
        let links = Links::of(cluster.network());
        let tenures = Arc::new(Tenures::default());
        cluster.network().observe(tenures.clone());
        (0..peers).for_each(|server| cluster.start(server));
        (0..peers).for_each(|server| cluster.connect(server));
        Config { run: run.clone(), cluster, initial, accepted: Mutex::default(), tenures, links }
    }

    /// Makes a [`Swarm`], which injects random faults into the cluster.
    pub(crate) fn swarm(&self) -> Swarm<'_, Server> {
        let faults = Fault::USUAL.iter().copied().filter(|&fault| fault != Fault::UnreachableGroup);
        let mut swarm = Swarm::new(self, &self.cluster, &Vec::from_iter(faults));
        swarm.crash_with(|server| self.crash(&[server]), |server| self.restart(&[server]));
        swarm
    }

    /// All possible servers.
    pub(crate) fn all(&self) -> Range<usize> {
        0..self.cluster.servers()
    }

    pub(crate) fn is_alive(&self, server: usize) -> bool {
        self.cluster.node(server).is_some()
    }

    /// Connects the servers of each side with each other only. A server on no side is cut off.
    pub(crate) fn partition(&self, sides: &[&[usize]]) {
        self.cluster.partition(sides);
    }

    /// Connects all running servers, and ends all rules for single links.
    pub(crate) fn heal(&self) {
        self.links.calm();
        self.partition(&[&Vec::from_iter(self.all().filter(|&server| self.is_alive(server)))]);
    }

    /// Crashes servers. Their disks stay.
    pub(crate) fn crash(&self, servers: &[usize]) {
        servers.iter().for_each(|&server| self.cluster.crash(server));
    }

    /// Kills a running server, and returns its handle.
    pub(crate) fn kill_peer(&self, server: usize) -> Option<Peer> {
        let (node, _) = self.cluster.node(server)?;
        self.cluster.kill(server);
        Some(node.raft)
    }

    /// Number of RPCs that were made to a server since its start.
    pub(crate) fn calls_to(&self, server: usize) -> u64 {
        self.cluster.network().counts(&Cluster::<Server>::name(server)).calls
    }

    /// Starts servers from their disks, and connects them. Those that are alive crash first.
    pub(crate) fn restart(&self, servers: &[usize]) {
        self.crash(servers);
        for &server in servers {
            self.cluster.start(server);
            self.check_configuration(server);
        }
        servers.iter().for_each(|&server| self.cluster.connect(server));
    }

    /// Gives a running server a snapshot of all that it has applied.
    pub(crate) fn snapshot(&self, server: usize) {
        let Some((node, incarnation)) = self.cluster.node(server) else { return };
        let Some(index) = self.last_applied(server).filter(|&index| index > 0) else { return };
        let data = self.cluster.applied().lock().snapshot(index).encode();
        incarnation.note_snapshot(index);
        self.run.calling(&incarnation, "snapshot()", || node.raft.snapshot(index, data));
    }

    /// The last index that a server has applied since its start; `None` if it is crashed.
    pub(crate) fn last_applied(&self, server: usize) -> Option<u64> {
        self.cluster.applied().lock().last(server)
    }

    pub(crate) fn set_faults(&self, faults: Faults) {
        self.cluster.network().set_faults(faults);
    }

    /// Sets the faults of the RPCs that one running server makes to another. `None` gives them those of the network.
    pub(crate) fn set_link_faults(&self, from: usize, to: usize, faults: Option<Faults>) {
        if let Some(client) = self.cluster.client(from, to) {
            self.cluster.network().set_link_faults(&client, faults);
        }
    }

    /// Calls `ready` every 10 ms until it returns a value, for at most `limit`. A change of role causes no event that
    /// the test could wait for.
    pub(crate) fn poll<T>(&self, limit: Duration, mut ready: impl FnMut() -> Option<T>) -> Option<T> {
        let end = self.elapsed() + limit;
        loop {
            match ready() {
                None if self.elapsed() < end => self.sleep(Duration::from_millis(10)),
                answer => return answer,
            }
        }
    }
}
