//! The machines of clerks, and the servers that each can reach.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use labrpc::{Client, Network};
use parking_lot::Mutex;
use test_cluster::run::ClientHost;
use test_runner::events::Endpoint;
use test_runner::{Run, no_preempt};

use crate::network::SharedNetwork;

/// The machines of all clerks of a run.
pub(crate) struct Hosts {
    run: Run,
    network: SharedNetwork,
    servers: usize,
    /// Number of clerks that were ever made.
    made: AtomicUsize,
    /// The links of the clerks that exist now, by clerk.
    links: Mutex<BTreeMap<usize, Arc<ClerkLinks>>>,
}

struct ClerkLinks {
    /// A client for each server, in the order of the servers.
    clients: Vec<Client>,
    /// The servers whose clients are enabled.
    reach: Mutex<Vec<usize>>,
}

/// The machine of a clerk. When it is dropped, its connections close.
pub struct Host {
    number: usize,
    links: Arc<ClerkLinks>,
    hosts: Arc<Hosts>,
}

impl Hosts {
    pub(crate) fn new(run: &Run, network: SharedNetwork, servers: usize) -> Arc<Hosts> {
        let run = run.clone();
        Arc::new(Hosts { run, network, servers, made: AtomicUsize::new(0), links: Mutex::default() })
    }

    pub(crate) fn add_clerk(self: &Arc<Hosts>, reach: &[usize]) -> Host {
        let number = self.made.fetch_add(1, Ordering::SeqCst);
        let clients = self.clients(&Endpoint::Clerk(number).to_string());
        let links = Arc::new(ClerkLinks { clients, reach: Mutex::default() });
        links.set_reach(&self.network, reach);
        no_preempt(|| self.links.lock().insert(number, links.clone()));
        Host { number, links, hosts: self.clone() }
    }

    /// Gives the next clerk this number, which no other may have.
    pub(crate) fn number_next(&self, number: usize) {
        self.made.store(number, Ordering::SeqCst);
    }

    pub(crate) fn add_other(&self, name: &str) -> Vec<Client> {
        let clients = self.clients(name);
        clients.iter().for_each(|client| self.network.enable(client, true));
        clients
    }

    /// Makes a machine, and its client for each server.
    fn clients(&self, name: &str) -> Vec<Client> {
        let machine = Arc::new(ClientHost::new(&self.run, name));
        let client = |to| self.network.client(name, &Endpoint::Server(to).to_string(), machine.clone());
        (0..self.servers).map(client).collect()
    }

    /// Calls `servers` once for each existing clerk, and lets the clerk reach those servers and no others.
    pub(crate) fn set_reach<'a>(&self, servers: impl Fn() -> &'a [usize]) {
        self.run.note_fault();
        let all: Vec<Arc<ClerkLinks>> = no_preempt(|| self.links.lock().values().cloned().collect());
        all.iter().for_each(|links| links.set_reach(&self.network, servers()));
    }

    /// The servers to which a clerk's links are cut.
    pub(crate) fn cut_off_from(&self, clerk: usize) -> Vec<usize> {
        let reach = no_preempt(|| self.links.lock().get(&clerk).map(|links| links.reach.lock().clone()));
        (0..self.servers)
            .filter(|server| reach.as_ref().is_some_and(|reach| !reach.contains(server)))
            .collect()
    }

    pub(crate) fn servers(&self) -> usize {
        self.servers
    }

    /// Number of clerks that were ever made.
    pub(crate) fn made(&self) -> usize {
        self.made.load(Ordering::SeqCst)
    }
}

impl ClerkLinks {
    fn set_reach(&self, network: &Network, servers: &[usize]) {
        no_preempt(|| *self.reach.lock() = servers.to_vec());
        for (server, client) in self.clients.iter().enumerate() {
            network.enable(client, servers.contains(&server));
        }
    }
}

impl Host {
    /// The clerk's number, from 0.
    pub fn number(&self) -> usize {
        self.number
    }

    /// The clerk's identity on the network.
    pub fn endpoint(&self) -> Endpoint {
        Endpoint::Clerk(self.number)
    }

    /// A client for each server, in the order of the servers.
    pub fn clients(&self) -> &[Client] {
        &self.links.clients
    }

    /// Returns the clients, and leaves their connections open until the run ends. Requests that are still on
    /// their way then arrive even after the clerk is gone.
    pub fn into_clients(self) -> Vec<Client> {
        no_preempt(|| self.hosts.links.lock().remove(&self.number));
        self.links.clients.clone()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // If the clerk's thread fails the test, the report must still describe the clerk.
        if !thread::panicking() && no_preempt(|| self.hosts.links.lock().remove(&self.number)).is_some() {
            self.links.clients.iter().for_each(|client| self.hosts.network.close(client));
        }
    }
}
