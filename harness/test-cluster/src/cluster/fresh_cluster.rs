//! [`FreshCluster`]: a second cluster in the process of a run, with empty disks and its own network.

use std::sync::Arc;

use labnode::Persister;
use labrpc::{Client, Network, NetworkOptions, Server, Spawn, Threads};

use super::{Cluster, Node};
use crate::run::threads::{self, NodeThreads};
use crate::run::{Incarnation, Run};

/// Servers that share only the process with those of the run. A test uses them to check that new servers start with an
/// empty state. They are never crashed, recorded or judged, and are killed when this value is dropped. As in
/// the run's own cluster, a panic fails the run only until its server is killed.
pub struct FreshCluster<N: Node> {
    network: Network,
    nodes: Vec<N>,
    lives: Vec<Arc<Incarnation>>,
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
        let mut fresh = FreshCluster { network: Network::new(options), nodes: Vec::new(), lives: Vec::new() };
        for me in 0..servers {
            let name = Cluster::<N>::name(me);
            let life = Incarnation::new(run, me);
            let on: Arc<dyn Spawn> = Arc::new(NodeThreads(life.clone()));
            let peers = fresh.clients_of(&name, servers, &on);
            let new = || run.calling(&life, "new()", || make(me, peers, Persister::new()));
            let node = threads::born_during(run, &life, new).expect("a life that has not ended");
            let mut server = Server::new(&name, on);
            node.services().into_iter().for_each(|service| server.add(service));
            fresh.network.add_server(server);
            fresh.nodes.push(node);
            fresh.lives.push(life);
        }
        fresh
    }

    /// The servers.
    pub fn nodes(&self) -> &[N] {
        &self.nodes
    }

    /// Calls the function `what` of a server. Threads that the call starts belong to that server.
    pub fn call<T>(&self, server: usize, what: &'static str, call: impl FnOnce(&N) -> T) -> T {
        let life = &self.lives[server];
        life.run().calling(life, what, || call(&self.nodes[server])).expect("a life that has not ended")
    }

    /// A client to each server, for a caller that is not a server.
    pub fn clients(&self) -> Vec<Client> {
        let on: Arc<dyn Spawn> = Arc::new(Threads);
        self.clients_of("client", self.nodes.len(), &on)
    }

    fn clients_of(&self, from: &str, servers: usize, on: &Arc<dyn Spawn>) -> Vec<Client> {
        let client = |to| {
            let client = self.network.client(from, &Cluster::<N>::name(to), on.clone());
            self.network.enable(&client, true);
            client
        };
        (0..servers).map(client).collect()
    }
}

impl<N: Node> Drop for FreshCluster<N> {
    fn drop(&mut self) {
        // All lives end first, so that no living server gets an answer from a killed one.
        self.lives.iter().for_each(|life| life.run().end_life(life));
        for (node, life) in self.nodes.iter().zip(&self.lives) {
            life.call_kill(|| node.kill());
        }
    }
}
