//! [`Lab`] and [`Service`]: all that the player knows of a lab, and its way to the student's code.

use linearizability::models::KvInput;

use super::moves::{Change, Submission};
use crate::shards::Configuration;
use crate::{AnyServer, Testbed, versioned};

/// The id by which moves name the servers of the shard controller.
pub(crate) const CONTROLLER: u64 = 0;

/// The moves that a solution of one lab must survive.
#[derive(Clone, Copy, Debug)]
pub struct Lab {
    /// Its name, such as `3B`.
    pub name: &'static str,
    /// The operations on keys.
    pub store: Store,
    /// Whether Raft replicates the service. A single server never fails, and no request to it is late or copied.
    pub is_replicated: bool,
    /// Whether the servers can make snapshots.
    pub has_snapshots: bool,
    /// `None` if the service knows no shards.
    pub sharding: Option<Sharding>,
}

/// The operations of a lab's clerks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Store {
    /// The service has configurations, and no keys.
    None,
    /// Get, put and append.
    Appends,
    /// Get, and a put that names a version.
    Versions,
    /// The lab is a library without RPCs of its own. A clerk calls `submit` on one of the servers.
    Submissions,
}

impl Store {
    pub(crate) fn has_keys(self) -> bool {
        matches!(self, Store::Appends | Store::Versions)
    }
}

/// The shards of a lab.
#[derive(Clone, Copy, Debug)]
pub struct Sharding {
    /// The ids of the groups. A store begins with the first.
    pub groups: &'static [u64],
    /// The number of shards.
    pub shards: usize,
    /// The shard of a key.
    pub shard_of: fn(&str) -> usize,
    /// The code that changes the configuration.
    pub control: Control,
}

/// The code that changes the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Control {
    /// A replicated controller, which has clerks. The groups hand shards over by themselves.
    Replicated,
    /// One controller, which moves the shards and never dies.
    Single,
    /// A controller may die, and a new one then finishes its change.
    Successive,
    /// Several controllers run at once.
    Concurrent,
}

/// The servers of a run, and the functions that make their clients.
pub struct Service {
    /// The servers of the first group are running, and so are those that store the configuration.
    pub testbed: Testbed<AnyServer>,
    /// Makes a clerk of the store. If it gets the id of a group, all requests of the clerk go there.
    pub clerk: Option<Box<dyn Fn(Option<u64>) -> StoreClerk>>,
    /// Makes the client with this letter that changes the configuration.
    pub administrator: Option<MakeAdministrator>,
    /// The configuration at the beginning. It is empty if the service knows no shards.
    pub configuration: Configuration,
}

type MakeAdministrator = Box<dyn Fn(char) -> Box<dyn Administrator>>;

/// The student's clerk of a store, with every operation recorded.
pub enum StoreClerk {
    /// Executes an operation, and returns the value that a get has read.
    Appends(Box<dyn FnMut(&KvInput) -> String + Send>),
    /// A clerk whose puts name a version.
    Versions(versioned::TestClerk),
    /// Calls `submit`, and checks its result. If the second argument is true, nothing else happens meanwhile, so a
    /// leader must succeed. Returns the result in words, or `None` if the server has crashed first.
    Submissions(Box<dyn FnMut(Submission, bool) -> Option<String> + Send>),
}

/// The student's controller, or a clerk of it.
pub trait Administrator: Send {
    /// Makes a change. The error is the refusal, as the student's code gave it.
    fn change(&mut self, change: Change) -> Result<(), String>;

    /// The latest configuration. Fails the run if it contradicts an earlier answer.
    fn query(&mut self) -> Configuration;
}

impl Lab {
    /// The one of these labs in which a test's name ends.
    pub(crate) fn of_test(labs: &[Lab], test: &str) -> Option<Lab> {
        labs.iter().copied().find(|lab| test.rsplit('_').next() == Some(lab.name))
    }

    /// The ids of the groups that store keys. Empty unless the lab is a sharded store.
    pub(crate) fn groups(&self) -> &'static [u64] {
        self.sharding.filter(|_| self.store != Store::None).map_or(&[], |sharding| sharding.groups)
    }

    pub(crate) fn control(&self) -> Option<Control> {
        self.sharding.map(|sharding| sharding.control)
    }

    /// Whether the groups call each other, and a replicated controller.
    pub(crate) fn groups_hand_over(&self) -> bool {
        !self.groups().is_empty() && self.control() == Some(Control::Replicated)
    }

    /// Whether changes are made by controllers, and not by clerks of one.
    pub(crate) fn has_controllers(&self) -> bool {
        self.control().is_some_and(|control| control != Control::Replicated)
    }

    /// The letters of the clients that use the store.
    pub(crate) fn clerks(&self) -> &'static str {
        if self.store == Store::None { "" } else { "ABCDEFGH" }
    }

    /// The letters of the clients that change the configuration, in the order in which they are first used.
    pub(crate) fn administrators(&self) -> &'static str {
        match self.control() {
            None => "",
            Some(_) if self.store == Store::None => "ABCDEFGH",
            Some(Control::Single) => "X",
            Some(_) => "XYZW",
        }
    }

    /// Whether the client with this letter is a controller, and no clerk.
    pub(crate) fn is_controller(&self, client: char) -> bool {
        self.has_controllers() && self.administrators().contains(client)
    }
}
