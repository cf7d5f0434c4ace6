//! [`FreshCluster`]: a second cluster in the process of a run, with empty disks and its own network.

use std::sync::Arc;

use labnode::Persister;
use labrpc::{Client, Network, NetworkOptions, Server, Threads};

use super::{Cluster, Node};
use crate::run::Run;

/// Servers that share only the process with those of the run. A test uses them to check that new servers start with an
/// empty state. They are never crashed, recorded or judged, and are killed when this value is dropped.
pub struct FreshCluster<N: Node> {
    network: Network,
    nodes: Vec<N>,
}

impl<N: Node> FreshCluster<N> {
    /// Starts `servers` servers, all connected. `make` makes a server from its number, a client to each server, and its
    /// disk.
    pub fn start(
        run: &Run,
        servers: usize,
        make: impl Fn(usize, Vec<Client>, Persister) -> N,
    ) -> FreshCluster<N> {
        let options =
            NetworkOptions { seed: run.seed(), clock: Cluster::<N>::clock(), ..NetworkOptions::default() };
        let mut fresh = FreshCluster { network: Network::new(options), nodes: Vec::new() };
        for me in 0..servers {
            let name = Cluster::<N>::name(me);
            let node = make(me, fresh.clients_of(&name, servers), Persister::new());
            let mut server = Server::new(&name, Arc::new(Threads));
            node.services().into_iter().for_each(|service| server.add(service));
            fresh.network.add_server(server);
            fresh.nodes.push(node);
        }
        fresh
    }

    /// The servers.
    pub fn nodes(&self) -> &[N] {
        &self.nodes
    }

    /// A client to each server, for a caller that is not a server.
    pub fn clients(&self) -> Vec<Client> {
        self.clients_of("client", self.nodes.len())
    }

    fn clients_of(&self, from: &str, servers: usize) -> Vec<Client> {
        let client = |to| {
            let client = self.network.client(from, &Cluster::<N>::name(to), Arc::new(Threads));
            self.network.enable(&client, true);
            client
        };
        (0..servers).map(client).collect()
    }
}

impl<N: Node> Drop for FreshCluster<N> {
    fn drop(&mut self) {
        self.nodes.iter().for_each(N::kill);
    }
}
