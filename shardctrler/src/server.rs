//! [`ShardCtrler`]: one server of the controller.

use labnode::Persister;
use labrpc::RpcError;
use raft::{Raft, RaftClient};

use crate::config::{Config, Refused};
use crate::controller::Controller;
use crate::messages::{CtrlerService, Reply, Request};
use crate::replica::{NotDone, Replica, TOO_LARGE};

/// One server of the controller. This is a cheap handle: clones refer to the same server.
#[derive(Clone)]
pub struct ShardCtrler {
    replica: Replica<Controller>,
}

impl ShardCtrler {
    /// Starts server `me` of `servers` from the state on its disk, and returns at once. The server makes no snapshots,
    /// because its log grows no faster than the list of configurations, which it must keep anyway.
    pub fn new(servers: Vec<RaftClient>, me: usize, persister: Persister) -> ShardCtrler {
        ShardCtrler { replica: Replica::new(servers, me, persister, None, Controller::default()) }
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

impl CtrlerService for ShardCtrler {
    fn change(&self, request: Request) -> labrpc::Result<Reply<Result<(), Refused>>> {
        reply(self.replica.execute(&request))
    }

    fn query(&self, number: Option<u64>) -> labrpc::Result<Reply<Config>> {
        reply(self.replica.read(|controller| controller.query(number).clone()))
    }
}

fn reply<T>(result: Result<T, NotDone>) -> labrpc::Result<Reply<T>> {
    match result {
        Ok(answer) => Ok(Reply::Done(answer)),
        Err(NotDone::WrongLeader) => Ok(Reply::WrongLeader),
        Err(NotDone::Stopped) => Err(RpcError::Stopped),
        Err(NotDone::TooLarge) => Err(TOO_LARGE),
    }
}
