//! A client of the controller. It works like the clerk of lab 3, with other requests.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use crate::config::{Config, Refused};
use crate::messages::{CtrlerClient, Op, Reply, Request};

/// A client of the controller. `&mut self` ensures that it has only one call in progress.
pub struct Clerk {
    /// The servers, in any order.
    servers: Vec<CtrlerClient>,
    /// The server that answered last.
    leader: usize,
    client: u64,
    seq: u64,
}

impl Clerk {
    /// Creates a clerk that reaches the controller through `servers`.
    pub fn new(servers: Vec<CtrlerClient>) -> Clerk {
        Clerk { servers, leader: 0, client: rand::random(), seq: 0 }
    }

    /// Returns the configuration with this number, or the latest one if `number` is `None` or too high.
    pub fn query(&mut self, number: Option<u64>) -> Config {
        match self.ask(Op::Query(number)) {
            Reply::Config(config) => config,
            other => unreachable!("a query is answered with a configuration, not {other:?}"),
        }
    }

    /// Adds groups. `groups` holds the names of their servers, by group id.
    pub fn join(&mut self, groups: BTreeMap<u64, Vec<String>>) -> Result<(), Refused> {
        self.change(Op::Join(groups))
    }

    /// Removes groups.
    pub fn leave(&mut self, ids: &[u64]) -> Result<(), Refused> {
        self.change(Op::Leave(ids.to_vec()))
    }

    /// Moves one shard to the group `id`.
    pub fn move_shard(&mut self, shard: usize, id: u64) -> Result<(), Refused> {
        self.change(Op::Move { shard, id })
    }

    fn change(&mut self, op: Op) -> Result<(), Refused> {
        match self.ask(op) {
            Reply::Changed(result) => result,
            other => unreachable!("a change is answered with its result, not {other:?}"),
        }
    }

    fn ask(&mut self, op: Op) -> Reply {
        self.seq += 1;
        let request = Request { client: self.client, seq: self.seq, op };
        loop {
            for _ in 0..self.servers.len() {
                let reply =
                    self.servers[self.leader].ask(&request).timeout(Duration::from_millis(500)).wait();
                match reply {
                    Ok(Reply::WrongLeader) | Err(_) => self.leader = (self.leader + 1) % self.servers.len(),
                    Ok(reply) => return reply,
                }
            }
            thread::sleep(Duration::from_millis(50));
        }
    }
}
