//! Makes the student's servers and clerks. It hides the servers' types, so that an edit to them does not compile the
//! tests again.

use labrpc::{AnyMessage, Client, Method};
use labtest::NodeContext;
use labtest::events::Content;
use raft::{RaftClient, RaftService};
use service_testbed::shards::Contract;
use service_testbed::{AnyServer, raft_decoder, raft_server};
use shardctrler::{Clerk, Config, CtrlerClient, CtrlerService, Refused, ShardCtrler};

use crate::configurations::configuration;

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

pub(super) fn server(context: NodeContext) -> AnyServer {
    let peers = context.peers.into_iter().map(RaftClient::new).collect();
    raft_server!(ShardCtrler::new(peers, context.me, context.disk))
}

pub(super) fn clerk(servers: Vec<Client>) -> Clerk {
    Clerk::new(servers.into_iter().map(CtrlerClient::new).collect())
}
