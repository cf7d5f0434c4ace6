//! A lab's description of its service, and the small cluster on which the experiments run it.

use std::hash::{DefaultHasher, Hasher};
use std::ops::{Deref, Range};
use std::sync::Arc;
use std::time::Duration;

use labrpc::{Client, Event, Network, NetworkOptions, Observer, Service, Step};
use litemap::LiteMap;
use parking_lot::Mutex;

use crate::cluster::{Cluster, Node, NodeContext};
use crate::events::Endpoint;
use crate::name::TestName;
use crate::run::{ClientHost, Limits, Run, TimelineSetting};

/// `max_raft_state` of a probe with snapshots. The value that it stores is longer.
pub(super) const MAX_RAFT_STATE: usize = 1000;

/// The name of the machine that reads the value back.
pub(super) const READER: &str = "the reader";

/// How a lab's solution stores one value and reads it back. With this, [`run_probed`](crate::run_probed) checks that
/// machines share nothing but messages, and keep nothing but their disks.
///
/// The functions may panic or wait for ever if the solution does not work.
#[derive(Clone)]
pub struct Probe {
    /// The work of `write` and `read`, for reports: "a put and a get". It also identifies the probe within its suite.
    pub work: &'static str,
    /// Whether the lab requires this work. If not, an inconclusive probe is not reported.
    pub is_due: bool,
    /// Number of servers.
    pub servers: usize,
    /// The groups of servers that store the value. Each must spread it to a majority by its own messages.
    pub holders: &'static [&'static [usize]],
    /// The servers that must recover from their disks after a power cut.
    pub durable: Range<usize>,
    /// Whether the servers make snapshots.
    pub snapshots: bool,
    /// Makes a server with this `max_raft_state`.
    pub start: fn(NodeContext, Option<usize>) -> ProbeServer,
    /// Stores a value of about 1,200 letters in a new cluster.
    pub write: fn(&ProbeCluster, &str),
    /// Returns a text that contains the stored value. It is called once for each cluster.
    pub read: fn(&ProbeCluster) -> String,
}

impl Probe {
    /// Whether the work is the least that the lab asks for: one group stores one value, without snapshots.
    pub(super) fn is_basic(&self) -> bool {
        self.is_due && !self.snapshots && self.holders.len() == 1
    }
}

/// Gives a command to a server.
pub(super) type Propose = Arc<dyn Fn(&str) + Send + Sync>;

/// A server of a [`Probe`].
#[derive(Clone)]
pub struct ProbeServer {
    pub(super) services: Arc<dyn Fn() -> Vec<Service> + Send + Sync>,
    /// Only for a library such as Raft: the function that proposes a command, and the commands applied so far.
    pub(super) replica: Option<(Propose, Arc<Mutex<String>>)>,
}

impl ProbeServer {
    /// A server that offers the services of `node`.
    pub fn of(node: impl Node) -> ProbeServer {
        ProbeServer { services: Arc::new(move || node.services()), replica: None }
    }
}

impl Node for ProbeServer {
    fn services(&self) -> Vec<Service> {
        (self.services)()
    }

    /// Does nothing: the experiments crash servers only by power cuts, which do not call `kill`.
    fn kill(&self) {}
}

/// The running servers of a [`Probe`], on a reliable network of their own.
pub struct ProbeCluster {
    run: Run,
    cluster: Cluster<ProbeServer>,
    received: Arc<Received>,
    /// The clients of all machines but the servers.
    clients: Mutex<Vec<Client>>,
}

impl Deref for ProbeCluster {
    type Target = Cluster<ProbeServer>;

    fn deref(&self) -> &Self::Target {
        &self.cluster
    }
}

impl ProbeCluster {
    /// Starts all servers on empty disks.
    pub(super) fn new(probe: &Probe) -> ProbeCluster {
        // The experiments have their own limit of time.
        let limits = Limits { test: Duration::from_secs(3600), call: Duration::from_secs(3600) };
        let run = Run::new(TestName::of::<Probe>(), rand::random(), limits, TimelineSetting::Never);
        let network = Network::new(NetworkOptions { seed: run.seed(), ..NetworkOptions::default() });
        let received = Arc::new(Received { holders: probe.holders, hashes: Mutex::default() });
        network.observe(received.clone());
        let (start, max_raft_state) = (probe.start, probe.snapshots.then_some(MAX_RAFT_STATE));
        let cluster =
            Cluster::new(&run, network, probe.servers, move |context| start(context, max_raft_state));
        (0..probe.servers).for_each(|server| cluster.start(server));
        (0..probe.servers).for_each(|server| cluster.connect(server));
        ProbeCluster { run, cluster, received, clients: Mutex::default() }
    }

    /// A new machine's client for each server.
    pub fn clients(&self) -> Vec<Client> {
        self.clients_of("a client")
    }

    /// Like [`clients`](ProbeCluster::clients), for the machine that reads. Replies must carry the value to it.
    pub fn readers_clients(&self) -> Vec<Client> {
        self.received.add(READER, &[]);
        self.clients_of(READER)
    }

    fn clients_of(&self, machine: &str) -> Vec<Client> {
        let host = Arc::new(ClientHost::new(&self.run, machine));
        let client = |server| {
            let client = self.network().client(machine, &Endpoint::Server(server).to_string(), host.clone());
            self.network().enable(&client, true);
            client
        };
        let clients = Vec::from_iter((0..self.servers()).map(client));
        self.clients.lock().extend_from_slice(&clients);
        clients
    }

    /// Cuts the links of all clients that exist. New ones reach the servers.
    pub(super) fn cut_off_clients(&self) {
        let clients = std::mem::take(&mut *self.clients.lock());
        clients.iter().for_each(|client| self.network().enable(client, false));
    }

    /// A hash of the messages that a machine has [received](Received). It is empty if the machine was never in use.
    pub(super) fn received_by(&self, machine: &str) -> Vec<u8> {
        let hash = labsim::observe(|| self.received.hashes.lock().get(machine).map(Hasher::finish));
        hash.map_or_else(Vec::new, |hash| hash.to_le_bytes().to_vec())
    }
}

/// Hashes the messages that arrive, by their receiver. For a replica, only those of its group count, because a clerk
/// that looks for the leader shows its request to every server.
struct Received {
    holders: &'static [&'static [usize]],
    /// Only observers lock this field.
    hashes: Mutex<LiteMap<String, DefaultHasher>>,
}

impl Received {
    fn add(&self, machine: &str, bytes: &[u8]) {
        labsim::observe(|| self.hashes.lock().entry(machine.to_owned()).or_default().write(bytes));
    }
}

impl Observer for Received {
    fn observe(&self, event: &Event<'_>) {
        let is_in =
            |group: &[usize], name| Endpoint::of(name).server().is_some_and(|server| group.contains(&server));
        let enters = |group: &&[usize]| {
            group.len() > 1 && is_in(group, event.envelope.to) && !is_in(group, event.envelope.from)
        };
        if event.step == Step::Delivered && !self.holders.iter().any(enters) {
            self.add(event.envelope.to, event.envelope.bytes.unwrap_or_default());
        }
    }
}
