//! A client of the controller. It works like the clerk of lab 3, with other requests.

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::Duration;

use crate::config::{Config, Refused};
use crate::messages::{Change, ChangeArgs, CtrlerClient, QueryArgs};

/// A client of the controller. `&mut self` ensures that it has only one call in progress.
pub struct Clerk {
    /// The servers, in any order.
    servers: Vec<CtrlerClient>,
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
        loop {
            let reply = self.servers[self.leader].query(&QueryArgs { number });
            match reply.timeout(Duration::from_millis(400)).wait() {
                Ok(reply) if !reply.wrong_leader => return reply.config,
                _ => self.next_server(),
            }
        }
    }

    /// Adds groups. `groups` holds the names of their servers, by group id.
    pub fn join(&mut self, groups: BTreeMap<u64, Vec<String>>) -> Result<(), Refused> {
        self.change(Change::Join(groups))
    }

    /// Removes groups.
    pub fn leave(&mut self, ids: &[u64]) -> Result<(), Refused> {
        self.change(Change::Leave(ids.to_vec()))
    }

    /// Moves one shard to the group `id`.
    pub fn move_shard(&mut self, shard: usize, id: u64) -> Result<(), Refused> {
        self.change(Change::Move { shard, id })
    }

    fn change(&mut self, change: Change) -> Result<(), Refused> {
        self.seq += 1;
        let args = ChangeArgs { change, client: self.client, seq: self.seq };
        loop {
            let reply = self.servers[self.leader].change(&args);
            match reply.timeout(Duration::from_millis(400)).wait() {
                Ok(reply) if !reply.wrong_leader => return reply.refused.map_or(Ok(()), Err),
                _ => self.next_server(),
            }
        }
    }

    fn next_server(&mut self) {
        self.leader = (self.leader + 1) % self.servers.len();
        sleep(Duration::from_millis(20));
    }
}
