//! [`Clerk`]: a client of the controller.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use kvraft::RequestId;
use labrpc::{RpcError, RpcFuture};

use crate::config::{Config, Refused};
use crate::messages::{CtrlerClient, Op, Reply, Request};

/// How long a clerk waits for an answer before it asks another server.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// How long a clerk waits after no server has accepted its request.
const ROUND_PAUSE: Duration = Duration::from_millis(50);

/// A client of the controller. Each change is executed exactly once, however often the clerk must repeat the request.
/// All methods except [`try_query`](Clerk::try_query) block until then.
///
/// # Panics
/// If the servers refuse a request as [too large](crate#limits).
#[derive(Debug)]
pub struct Clerk {
    servers: Vec<CtrlerClient>,
    /// The server that answered last: probably still the leader.
    leader: usize,
    id: u64,
    /// The number of the last change.
    seq: u64,
}

impl Clerk {
    /// Creates a clerk. `servers` has a connection to each server of the controller, in any order.
    ///
    /// # Panics
    /// If `servers` is empty.
    pub fn new(servers: Vec<CtrlerClient>) -> Clerk {
        assert!(!servers.is_empty(), "Clerk::new: a clerk needs at least one server, `servers` is empty");
        Clerk { servers, leader: 0, id: rand::random(), seq: 0 }
    }

    /// The configuration with this number, or the latest one if the number is missing or too high.
    pub fn query(&mut self, number: Option<u64>) -> Config {
        self.ask(|server| server.query(&number))
    }

    /// Like [`query`](Clerk::query), but returns `None` if no server answers after each has been asked once. This is
    /// for callers with other work to do.
    pub fn try_query(&mut self, number: Option<u64>) -> Option<Config> {
        self.ask_once(|server| server.query(&number))
    }

    /// Adds groups: the names of each group's servers, by the group's id. If one group is refused, none is added.
    pub fn join(&mut self, groups: BTreeMap<u64, Vec<String>>) -> Result<(), Refused> {
        self.change(Op::Join(groups))
    }

    /// Removes the groups with these ids. If one id is refused, no group is removed.
    pub fn leave(&mut self, ids: &[u64]) -> Result<(), Refused> {
        self.change(Op::Leave(BTreeSet::from_iter(ids.iter().copied())))
    }

    /// Moves a shard to the group `id`, until the next join or leave.
    pub fn move_shard(&mut self, shard: usize, id: u64) -> Result<(), Refused> {
        self.change(Op::Move { shard, id })
    }

    fn change(&mut self, op: Op) -> Result<(), Refused> {
        self.seq += 1;
        let request = Request { id: RequestId { client: self.id, seq: self.seq }, op };
        self.ask(|server| server.change(&request))
    }

    fn ask<T>(&mut self, call: impl Fn(&CtrlerClient) -> RpcFuture<Reply<T>>) -> T {
        loop {
            if let Some(answer) = self.ask_once(&call) {
                return answer;
            }
            thread::sleep(ROUND_PAUSE);
        }
    }

    /// Asks one server after the other, the probable leader first.
    fn ask_once<T>(&mut self, call: impl Fn(&CtrlerClient) -> RpcFuture<Reply<T>>) -> Option<T> {
        for _ in 0..self.servers.len() {
            match call(&self.servers[self.leader]).timeout(ANSWER_TIMEOUT).wait() {
                Ok(Reply::Done(answer)) => return Some(answer),
                Err(RpcError::Encode(why)) => panic!("Clerk: the request was refused: {why}"),
                Ok(Reply::WrongLeader) | Err(_) => self.leader = (self.leader + 1) % self.servers.len(),
            }
        }
        None
    }
}
