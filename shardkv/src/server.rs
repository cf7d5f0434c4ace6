//! [`ShardKv`]: one server of a group, with its handlers for clerks and other groups.

use kvraft::{Op, Request};
use labnode::Persister;
use labrpc::RpcError;
use raft::{Raft, RaftClient};
use shardctrler::{Clerk, CtrlerClient, NotDone, Replica, SHARDS, TOO_LARGE};

use crate::MakeEnd;
use crate::handover::HandOver;
use crate::messages::{Parcel, Receipt, Reply, ShardService};
use crate::store::{Command, Outcome, Store, key_of};

/// One server of a group. This is a cheap handle: clones refer to the same server. Dropping handles does not stop the
/// server, [`kill`](ShardKv::kill) does.
#[derive(Clone)]
pub struct ShardKv {
    replica: Replica<Store>,
}

impl ShardKv {
    /// Starts server `me` of `servers`, which together are the group `id`, from the state on its disk. Returns at once.
    /// When the persisted Raft state exceeds `max_raft_state` bytes, the server makes a snapshot; without a limit it
    /// never does. It queries `controllers` for configurations, and connects with `make_end` to the servers that these
    /// name.
    ///
    /// # Panics
    /// If `servers` or `controllers` is empty, and if the state on disk cannot be read.
    pub fn new(
        servers: Vec<RaftClient>,
        me: usize,
        persister: Persister,
        max_raft_state: Option<usize>,
        id: u64,
        controllers: Vec<CtrlerClient>,
        make_end: MakeEnd,
    ) -> ShardKv {
        let replica = Replica::new(servers, me, persister, max_raft_state, Store::new(id));
        let hand_over = HandOver { replica: replica.clone(), controller: Clerk::new(controllers), make_end };
        replica.spawn(format!("hand-over-{me}"), move || hand_over.run());
        ShardKv { replica }
    }

    /// This server's Raft peer.
    pub fn raft(&self) -> Raft {
        self.replica.raft()
    }

    /// Stops this server. Returns at once; the threads end soon afterwards, and all waiting requests fail.
    pub fn kill(&self) {
        self.replica.kill();
    }
}

impl ShardService for ShardKv {
    fn execute(&self, request: Request) -> labrpc::Result<Reply> {
        let key = key_of(&request.op).to_owned();
        let result = match &request.op {
            Op::Get { .. } => {
                self.replica.read(|store| store.served(&key).map(|shard| shard.get(&key).to_owned()))
            }
            // Whether this group serves the shard is decided when the command is executed, because the shard may have
            // moved by then. This earlier check only keeps hopeless writes out of the log.
            _ if self.replica.leads() && self.replica.peek(|store| store.served(&key).is_none()) => Ok(None),
            _ => self
                .replica
                .execute(&Command::Write(request))
                .map(|outcome| (outcome == Outcome::Done).then(String::new)),
        };
        match result {
            Ok(Some(value)) => Ok(Reply::Done(value)),
            Ok(None) => Ok(Reply::NotMine),
            Err(NotDone::WrongLeader) => Ok(Reply::WrongLeader),
            Err(NotDone::Stopped) => Err(RpcError::Stopped),
            Err(NotDone::TooLarge) => Err(TOO_LARGE),
        }
    }

    fn install(&self, parcel: Parcel) -> labrpc::Result<Receipt> {
        if parcel.shard >= SHARDS {
            return Ok(Receipt::NotTaken);
        }
        // A shard that was installed here is committed, so a second copy need not go through the log.
        let outcome = match self.replica.peek(|store| store.has_taken(&parcel)) {
            Some(outcome) => Ok(outcome),
            None => self.replica.execute(&Command::Install(parcel)),
        };
        match outcome {
            Ok(Outcome::Done) => Ok(Receipt::Taken),
            Ok(Outcome::Refused) | Err(NotDone::WrongLeader) => Ok(Receipt::NotTaken),
            Err(NotDone::Stopped) => Err(RpcError::Stopped),
            Err(NotDone::TooLarge) => Err(TOO_LARGE),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrpc::{Network, NetworkOptions, Threads};

    use super::*;

    /// Both made the handler panic.
    #[test]
    fn an_unknown_shard_and_a_long_write_are_refused() {
        let network = Network::new(NetworkOptions::default());
        // Without its second server the group has no leader, so no other check answers first.
        let peers = vec![RaftClient::new(network.client("0", "0", Arc::new(Threads))); 2];
        let server = ShardKv { replica: Replica::new(peers, 0, Persister::new(), None, Store::new(7)) };
        let parcel = Parcel { number: 0, shard: SHARDS, contents: kvraft::StateMachine::default() };
        assert_eq!(server.install(parcel), Ok(Receipt::NotTaken));
        let op = Op::Put { key: "k".to_owned(), value: "v".repeat(2 << 20) };
        assert_eq!(
            server.execute(Request { id: kvraft::RequestId { client: 1, seq: 1 }, op }),
            Err(TOO_LARGE)
        );
        server.kill();
    }
}
