//! [`Adapter`]: how a lab's program hands the student's code to this library. The programs are in `bin`, and use only
//! the items in each lab's `tests/contract.rs`.

use std::sync::Arc;

use crossbeam_channel::Sender;
use labnode::{ApplyMsg, Persister};
use labrpc::{Client, Service};
use raft::{Raft, RaftClient};

use crate::layout::{Lab, Layout, Role};
use crate::sharding::state::{Assignment, Change};

/// The student's code of one lab.
#[derive(Clone, Copy)]
pub struct Adapter {
    pub lab: Lab,
    /// Starts a server that holds keys and values.
    pub server: fn(Setup) -> Started,
    /// Does the same on a given Raft. With this function, a server can be replaced.
    pub server_with_raft: Option<WithRaft>,
    pub clerk: fn(&Servers) -> Box<dyn Clerk>,
    pub sharding: Option<Sharding>,
}

/// The further parts of a sharded store.
#[derive(Clone, Copy)]
pub struct Sharding {
    /// Starts a server that holds the configurations.
    pub server: fn(Setup) -> Started,
    pub controller: fn(&Servers) -> Box<dyn Controller>,
}

/// Takes a server's id, its disk, its `max_raft_state`, and the function that starts its Raft.
pub type WithRaft = fn(usize, Persister, Option<usize>, StartRaft) -> Started;

/// Starts a Raft that sends its messages to this channel.
pub type StartRaft = Box<dyn FnOnce(Sender<ApplyMsg>) -> Raft + Send>;

/// The arguments for a new server.
pub struct Setup {
    /// The servers of its Raft, and its position among them.
    pub peers: Vec<RaftClient>,
    pub me: usize,
    pub persister: Persister,
    pub max_raft_state: Option<usize>,
    /// The id of its group, or 0 if it is in no group of a sharded store.
    pub group: u64,
    pub servers: Servers,
}

/// A server that runs.
pub struct Started {
    /// `None` for the server of lab KV2, which has neither Raft nor a disk.
    pub raft: Option<Raft>,
    /// Returns the handlers of the server's own calls.
    pub service: Box<dyn Fn() -> Service>,
}

/// A client for each server of the store.
#[derive(Clone)]
pub struct Servers {
    pub(crate) layout: Layout,
    /// The server of this process comes first. A server's name is its number.
    pub(crate) clients: Vec<Client>,
}

impl Servers {
    /// All servers, each as a client of the lab's service.
    pub fn all<C>(&self, new: impl Fn(Client) -> C) -> Vec<C> {
        self.clients.iter().cloned().map(new).collect()
    }

    /// The servers that hold the configurations.
    pub fn of_configurations<C>(&self, new: impl Fn(Client) -> C) -> Vec<C> {
        self.names(Role::Configurations).iter().map(|name| new(self.named(name))).collect()
    }

    /// The names of a group's servers, for a configuration.
    pub fn of_group(&self, group: u64) -> Vec<String> {
        self.names(Role::Group(group))
    }

    /// The labs' `MakeEnd`, which finds a server by its name.
    pub fn make_end(&self) -> Arc<dyn Fn(&str) -> Client + Send + Sync> {
        let servers = self.clone();
        Arc::new(move |name| servers.named(name))
    }

    fn names(&self, role: Role) -> Vec<String> {
        self.layout.servers_with(role).map(|server| server.to_string()).collect()
    }

    fn named(&self, name: &str) -> Client {
        let found = self.clients.iter().find(|client| client.to() == name);
        found.unwrap_or_else(|| panic!("there is no server {name:?}: configurations have the names")).clone()
    }
}

/// A client of the store. Each operation blocks until it has a result. An empty value is a missing key.
pub trait Clerk: Send {
    fn get(&mut self, key: &str) -> String;
    fn put(&mut self, key: &str, value: &str) -> Result<(), WriteError>;
    fn append(&mut self, key: &str, value: &str) -> Result<(), WriteError>;
}

/// Why a write has not taken effect, or may not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteError {
    /// The key or the value would exceed its limit.
    TooLong,
    /// The student's code has refused the write as too large, although key and value are within their limits.
    ShardFull,
    /// The student's clerk does not know whether the write has taken effect.
    Maybe,
}

/// The client that changes the configuration of a sharded store. All its functions block until they are done.
pub trait Controller {
    /// The current configuration. Its number is 0 in a new store.
    fn query(&mut self) -> Assignment;
    /// Makes the change, and waits until the shards have moved. Calls `announce` as soon as it knows where they go.
    /// The error is the student's.
    fn change(&mut self, change: Change, announce: &dyn Fn(Assignment)) -> Result<(), String>;
    /// Completes the moves that an earlier process has begun, if there are any.
    fn resume(&mut self);
}
