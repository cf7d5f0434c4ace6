//! The only code of the harness that names the student's types, so that an edit does not compile the tests again.

use kvreplicated::{Clerk, KvClient, KvServer, KvService};
use labrpc::{AnyMessage, Client, Method};
use labtest::NodeContext;
use labtest::events::Content;
use raft::{RaftClient, RaftService};
use service_testbed::{AnyServer, raft_decoder, raft_server, versioned, versioned_store};

pub(super) fn decode(method: &Method, message: &dyn AnyMessage) -> Content {
    raft_decoder!(raft)(method, message)
}

pub(super) fn server(context: NodeContext, max_raft_state: Option<usize>) -> AnyServer {
    let peers = context.peers.into_iter().map(RaftClient::new).collect();
    raft_server!(KvServer::new(peers, context.me, context.disk, max_raft_state))
}

pub(super) fn clerk(servers: Vec<Client>) -> Clerk {
    Clerk::new(servers.into_iter().map(KvClient::new).collect())
}

pub(super) fn store(servers: Vec<Client>) -> versioned::Store {
    versioned_store!(kvsingle, clerk(servers))
}
