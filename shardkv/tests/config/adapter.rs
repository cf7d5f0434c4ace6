//! Makes the student's servers and clerks. It hides the servers' types, so that an edit to them does not compile the
//! tests again.

use std::sync::Arc;

use labrpc::{AnyMessage, Client, Method};
use labtest::NodeContext;
use labtest::events::Content;
use linearizability::models::KvInput;
use raft::{RaftClient, RaftService};
use service_testbed::shards::{self, Contract};
use service_testbed::{AnyServer, raft_decoder, raft_server};
use shardctrler::{Clerk, Config, CtrlerClient, CtrlerService, Refused, ShardCtrler};
use shardkv::{MakeEnd, ShardKv, ShardService};

use super::{CONTROLLER, SERVERS, members};

pub(super) type Admin = shards::Admin<Clerk, Config, Refused>;

/// Executes an operation with the student's clerk. Returns the value that a get has read.
pub(super) type Store = Box<dyn FnMut(&KvInput) -> String + Send>;

pub(super) const CONTRACT: Contract<Clerk, Config, Refused> = Contract {
    query: Clerk::query,
    join: Clerk::join,
    leave: Clerk::leave,
    move_shard: Clerk::move_shard,
    configuration,
};

pub(super) fn decode(method: &Method, message: &dyn AnyMessage) -> Content {
    raft_decoder!(raft)(method, message)
}

pub(super) fn server(context: NodeContext, limit: Option<usize>) -> AnyServer {
    let (id, all) = (SERVERS.id_of(context.me), context.peers);
    let peers = all[members(id)].iter().cloned().map(RaftClient::new).collect();
    let me = context.me - members(id).start;
    if id == CONTROLLER {
        return raft_server!(ShardCtrler::new(peers, me, context.disk));
    }
    raft_server!(ShardKv::new(peers, me, context.disk, limit, id, controllers(&all), make_end(all)))
}

pub(super) fn controller_clerk(servers: &[Client]) -> Clerk {
    Clerk::new(controllers(servers))
}

pub(super) fn clerk(servers: Vec<Client>) -> shardkv::Clerk {
    shardkv::Clerk::new(controllers(&servers), make_end(servers))
}

/// A call that is meant for a server of a group goes to `route(server)`.
pub(super) fn store(servers: Vec<Client>, route: impl Fn(usize) -> usize + Send + Sync + 'static) -> Store {
    let mut clerk = shardkv::Clerk::new(controllers(&servers), routed(servers, route));
    Box::new(move |input| {
        match input {
            KvInput::Get { key } => return clerk.get(key),
            KvInput::Put { key, value } => clerk.put(key, value),
            KvInput::Append { key, value } => clerk.append(key, value),
        }
        String::new()
    })
}

fn controllers(clients: &[Client]) -> Vec<CtrlerClient> {
    clients[members(CONTROLLER)].iter().cloned().map(CtrlerClient::new).collect()
}

/// Finds the client for a server by the server's name.
fn make_end(clients: Vec<Client>) -> MakeEnd {
    routed(clients, |server| server)
}

fn routed(clients: Vec<Client>, route: impl Fn(usize) -> usize + Send + Sync + 'static) -> MakeEnd {
    Arc::new(move |name| {
        let found =
            clients.iter().position(|client| client.to() == name).map(|server| &clients[route(server)]);
        found.unwrap_or_else(|| panic!("there is no server {name:?}: configurations have the names")).clone()
    })
}

/// Converts the student's configuration to the harness's type, which has only the fields of the contract.
pub(super) fn configuration(config: &Config) -> shards::Configuration {
    shards::Configuration {
        number: config.number,
        shards: config.shards.to_vec(),
        groups: config.groups.clone(),
    }
}
