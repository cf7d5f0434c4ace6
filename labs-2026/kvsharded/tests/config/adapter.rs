//! Makes the student's servers and clerks. It hides the servers' types, so that an edit to them does not compile the
//! tests again.

use std::sync::Arc;

use kvsharded::{Clerk, Controller, Gid, Group, GroupService, MakeEnd};
use kvsingle::{KvClient, KvServer, KvService};
use labrpc::{AnyMessage, Client, Method};
use labtest::NodeContext;
use labtest::events::Content;
use raft::{RaftClient, RaftService};
use service_testbed::{AnyServer, raft_decoder, raft_server, versioned, versioned_store};

use super::{STORE, group_of, member, members};

pub(super) fn decode(method: &Method, message: &dyn AnyMessage) -> Content {
    raft_decoder!(raft)(method, message)
}

pub(super) fn server(context: NodeContext, limit: Option<usize>, alias: Option<Gid>) -> AnyServer {
    if context.me == STORE {
        let store = KvServer::new();
        return AnyServer::without_raft(move || store.clone().into_service());
    }
    let gid = group_of(context.me);
    let peers = context.peers[members(gid)].iter().cloned().map(RaftClient::new).collect();
    let me = context.me - members(gid).start;
    raft_server!(Group::new(peers, alias.unwrap_or(gid), me, context.disk, limit))
}

/// Makes a clerk with these [`connections`].
pub(super) fn store(
    clients: &[Client],
    route: impl Fn(usize) -> usize + Send + Sync + 'static,
) -> versioned::Store {
    let (store, make_end) = connections(clients, route);
    versioned_store!(kvsingle, Clerk::new(Controller::new(store, make_end.clone()), make_end))
}

/// The connections of a clerk or controller: its client for the store, and a function that finds a server's client by
/// name. A call that is meant for a server goes to `route(server)`.
pub(super) fn connections(
    clients: &[Client],
    route: impl Fn(usize) -> usize + Send + Sync + 'static,
) -> (KvClient, MakeEnd) {
    let (store, clients) = (KvClient::new(clients[STORE].clone()), clients.to_vec());
    let make_end = move |name: &str| match member(name).and_then(|server| clients.get(route(server))) {
        Some(client) => client.clone(),
        None => panic!("no group has a server {name:?}: configurations have the names"),
    };
    (store, Arc::new(make_end))
}
