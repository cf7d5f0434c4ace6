//! The only code of the harness that names the student's types, so that an edit does not compile the tests again.

use kvraft::{Clerk, KvClient, KvServer, KvService};
use labnode::Persister;
use labrpc::{AnyMessage, Client, Method};
use labtest::events::Content;
use raft::{RaftClient, RaftService};
use service_testbed::{AnyServer, raft_decoder, raft_server};

use super::clerk::{Op, Store};

/// A clerk's client for each server.
pub(crate) type Servers = Vec<KvClient>;

pub(super) fn decode(method: &Method, message: &dyn AnyMessage) -> Content {
    raft_decoder!(raft)(method, message)
}

pub(super) fn server(me: usize, peers: Vec<Client>, disk: Persister, limit: Option<usize>) -> AnyServer {
    raft_server!(KvServer::new(peers.into_iter().map(RaftClient::new).collect(), me, disk, limit))
}

pub(super) fn store(make: fn(Servers) -> Store, clients: Vec<Client>) -> Store {
    make(clients.into_iter().map(KvClient::new).collect())
}

/// Wraps the student's clerk for these servers as a [`Store`].
pub(crate) fn students(servers: Servers) -> Store {
    let mut clerk = Clerk::new(servers);
    Box::new(move |op: Op<'_>| op.with(&mut clerk))
}

impl Op<'_> {
    /// Executes the operation with the student's clerk. Returns the value that a get has read.
    pub(crate) fn with(self, clerk: &mut Clerk) -> String {
        match self {
            Op::Get(key) => return clerk.get(key),
            Op::Put(key, value) => clerk.put(key, value),
            Op::Append(key, value) => clerk.append(key, value),
        }
        String::new()
    }
}
