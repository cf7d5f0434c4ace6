//! [`Cast`]: the names that a lab gives its servers. [`Activity`]: what a machine or a thing is busy with.

use std::time::Duration;

use super::{Endpoint, Number};

/// The servers of a service, as reports and pages name them. A run without a cast tests Raft itself.
#[derive(Clone, Debug, Default)]
pub struct Cast {
    /// One actor for each server. Servers without one keep their numbers.
    pub actors: Vec<Actor>,
    /// How the service divides its keys, if it does.
    pub partitioning: Option<Partitioning>,
}

/// One server of a [`Cast`].
#[derive(Clone, Debug)]
pub struct Actor {
    /// Its name, such as `worker 2`.
    pub name: String,
    /// The name of its group, such as `group 1`.
    pub group: Option<String>,
    /// Whether it runs Raft, and so has a term and a log.
    pub has_raft: bool,
}

/// A division of keys into numbered parts. A report follows a key's part through the messages whose fields
/// have the `noun` in their names, and through the activities of a lane such as `shard 3`.
#[derive(Clone, Copy, Debug)]
pub struct Partitioning {
    /// The word for a part, in lower case: `shard`.
    pub noun: &'static str,
    /// The number of a key's part.
    pub of_key: fn(&str) -> usize,
}

/// The beginning or the end of an activity. Only reports and pages use it.
#[derive(Clone, Debug)]
pub struct Activity {
    /// The number of the next event.
    pub before: Number,
    /// Time since the run began.
    pub at: Duration,
    /// A machine's name on the network, or a thing such as `shard 3`.
    pub lane: String,
    /// The activity that begins. `None` only ends the previous one.
    pub name: Option<String>,
}

impl Cast {
    /// A cast of these actors, in the order of the servers.
    pub fn of(actors: impl IntoIterator<Item = Actor>) -> Cast {
        Cast { actors: actors.into_iter().collect(), partitioning: None }
    }
}

impl Actor {
    /// A server without Raft.
    pub fn named(name: &str) -> Actor {
        Actor { name: name.to_owned(), group: None, has_raft: false }
    }

    /// A member of a Raft group.
    pub fn replica(server: usize, group: &str) -> Actor {
        Actor { name: Endpoint::Server(server).to_string(), group: Some(group.to_owned()), has_raft: true }
    }
}
