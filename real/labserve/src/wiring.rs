//! [`Wiring`]: starts the student's server, and connects it to the network of its process.

use std::io;
use std::sync::Arc;

use labnode::Persister;
use labrpc::{LocalServer, Network, Server, Spawn};
use raft::{RaftClient, RaftService as _};

use crate::adapter::{Setup, Started};
use crate::disk::identity::GENERATIONS;
use crate::job::{Connector, ForwardedCall, is_too_large};
use crate::layout::{Layout, Role};
use crate::peers::{Execute, Peers};
use crate::replacement::contract;
use crate::sharding::recorded;
use crate::store::capacity::{Capacity, CapacityService as _};

pub(crate) struct Wiring {
    /// The number of this server.
    pub(crate) me: usize,
    pub(crate) layout: Layout,
    pub(crate) network: Arc<Network>,
    pub(crate) node: Arc<dyn Spawn>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) persister: Persister,
    pub(crate) connector: Connector,
    /// The service's `max_raft_state`.
    pub(crate) threshold: usize,
}

/// The name by which Raft calls a server. It changes when the server is replaced. Clerks use the number instead.
fn raft_name(id: usize) -> String {
    format!("raft-{id}")
}

impl Wiring {
    /// Connects to the other servers, and gives each its names in the network.
    pub(crate) fn add_proxies(&self) -> io::Result<()> {
        let Wiring { network, peers, node, .. } = self;
        for number in self.layout.servers().filter(|number| *number != self.me) {
            let peer = peers.position(number);
            peers.connect(peer)?;
            network.add_server(peers.proxy(&number.to_string(), peer, None, Arc::clone(node)));
            if peer < peers.servers() {
                for id in (peer..).step_by(peers.servers()).take(GENERATIONS) {
                    network.add_server(peers.proxy(&raft_name(id), peer, Some(id), Arc::clone(node)));
                }
            }
        }
        Ok(())
    }

    /// Starts the student's server. The manager has none.
    pub(crate) fn start_service(&self) -> Option<Started> {
        let client = |id| {
            let client = self.network.client("here", &raft_name(id), Arc::clone(&self.node));
            self.network.enable(&client, true);
            RaftClient::new(client)
        };
        let (adapter, role) = (self.connector.adapter, self.layout.role(self.me));
        let setup = Setup {
            peers: (0..self.peers.servers()).map(client).collect(),
            me: self.peers.id,
            persister: self.persister.clone(),
            max_raft_state: Some(self.threshold),
            group: role.group(),
            servers: self.connector.servers(),
        };
        match role {
            Role::Whole | Role::Group(_) => Some(contract::start_service(adapter, setup, client)),
            Role::Configurations => adapter.sharding.map(|sharding| (sharding.server)(setup)),
            Role::Manager => None,
        }
    }

    /// Gives this server its names in the network. Returns the function that executes the calls of other processes.
    pub(crate) fn add_own_server(&self, started: Option<&Started>) -> io::Result<Arc<Execute>> {
        let (name, is_sharded) = (self.me.to_string(), self.layout.lab.is_sharded());
        let raft = started.and_then(|started| started.raft.as_ref());
        let capacity = raft.filter(|_| !is_sharded).map(|raft| Capacity {
            raft: raft.clone(),
            persister: self.persister.clone(),
            peers: Arc::clone(&self.peers),
            connector: self.connector.clone(),
            threshold: self.threshold,
            gauge: Arc::default(),
        });
        let server = |name: &str| {
            let mut server = Server::new(name, Arc::clone(&self.node));
            let services = [
                raft.map(|raft| raft.clone().into_service()),
                started.map(|started| (started.service)()),
                capacity.clone().map(Capacity::into_service),
            ];
            services.into_iter().flatten().for_each(|service| server.add(service));
            server
        };
        let local = LocalServer::new(server(&name));
        let execute: Arc<Execute> = if started.is_some() && raft.is_none() {
            recorded::start(local, self.persister.clone())?
        } else {
            Arc::new(move |service: &str, method: &str, args, respond| {
                local.call(service, method, args, respond)
            })
        };
        self.network.add_server(server(&raft_name(self.peers.id)));
        self.network.add_server(if is_sharded {
            self.own_proxy(Arc::clone(&execute))
        } else {
            server(&name)
        });
        Ok(execute)
    }

    /// Treats the calls of our own clerks like those of other processes, so that they are recorded and refused alike.
    fn own_proxy(&self, execute: Arc<Execute>) -> Server {
        Server::forwarding(&self.me.to_string(), Arc::clone(&self.node), move |call| {
            let (method, args) = (call.method(), call.args().to_vec());
            let forwarded = ForwardedCall::new(call);
            let respond = move |reply| {
                if is_too_large(&reply) { forwarded.refuse() } else { forwarded.call.answer(reply) }
            };
            execute(method.service, method.method, args, Box::new(respond));
        })
    }
}
