//! [`Lab`]: the stores that can be served. [`Layout`]: the servers of each, and their roles.

use std::fmt;
use std::ops::Range;

/// The size of a Raft cluster on one machine.
pub(crate) const REPLICAS: usize = 3;
/// The groups of a sharded store have the ids from 1 to this. All of them run, even those that have not joined.
pub(crate) const GROUPS: u64 = 3;
/// The number of the server that changes the configuration of a sharded store.
pub(crate) const MANAGER: usize = 0;

/// The limits of lab KV2, in bytes. They hold for all stores except that of lab 3.
pub(crate) const MAX_KEY_BYTES: usize = 1024;
pub(crate) const MAX_VALUE_BYTES: usize = 65_536;

/// The lab that a store belongs to. Journals contain these numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lab {
    #[default]
    Lab3 = 0,
    Lab4B = 1,
    Kv4 = 2,
    Lab5 = 3,
}

impl Lab {
    pub(crate) const ALL: [Lab; 4] = [Lab::Lab3, Lab::Lab4B, Lab::Kv4, Lab::Lab5];

    pub(crate) fn is_sharded(self) -> bool {
        matches!(self, Lab::Lab4B | Lab::Lab5)
    }

    /// Whether the store takes a key and a value of these lengths. Lab 3 limits only their sum.
    pub(crate) fn allows(self, key_bytes: usize, value_bytes: usize) -> bool {
        self == Lab::Lab3 || key_bytes <= MAX_KEY_BYTES && value_bytes <= MAX_VALUE_BYTES
    }
}

impl fmt::Display for Lab {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Lab::Lab3 => "3",
            Lab::Lab4B => "4B",
            Lab::Kv4 => "KV4",
            Lab::Lab5 => "5",
        })
    }
}

/// What a server does. Servers with the same role are one Raft cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It holds all keys of a store without shards.
    Whole,
    /// It runs the client that changes the configuration: lab 5's controller, or a clerk of lab 4A.
    Manager,
    /// It holds the configurations: the server of lab KV2, or lab 4A's controller.
    Configurations,
    Group(u64),
}

impl Role {
    /// The id of the group, or 0.
    pub(crate) fn group(self) -> u64 {
        if let Role::Group(id) = self { id } else { 0 }
    }
}

/// The role of each server. Servers with the same role have consecutive numbers.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    pub(crate) lab: Lab,
    roles: Vec<Role>,
}

impl Layout {
    /// `replicas` is the size of each Raft cluster.
    pub(crate) fn new(lab: Lab, replicas: usize) -> Layout {
        let groups = (1..=GROUPS).flat_map(|id| vec![Role::Group(id); replicas]).collect();
        let roles = match lab {
            Lab::Lab3 | Lab::Kv4 => vec![Role::Whole; replicas],
            Lab::Lab4B => [vec![Role::Manager], vec![Role::Configurations; replicas], groups].concat(),
            Lab::Lab5 => [vec![Role::Manager, Role::Configurations], groups].concat(),
        };
        Layout { lab, roles }
    }

    pub(crate) fn servers(&self) -> Range<usize> {
        0..self.roles.len()
    }

    pub(crate) fn role(&self, server: usize) -> Role {
        self.roles[server]
    }

    pub(crate) fn servers_with(&self, role: Role) -> impl Iterator<Item = usize> {
        self.servers().filter(move |server| self.roles[*server] == role)
    }

    /// The servers of the same Raft cluster, including `server`.
    pub(crate) fn replicas_of(&self, server: usize) -> Range<usize> {
        let first = self.servers_with(self.role(server)).next().unwrap_or(server);
        first..first + self.servers_with(self.role(server)).count()
    }

    /// A server's role in the words of its lab. Empty in a store without shards.
    pub(crate) fn title(&self, server: usize) -> String {
        match (self.role(server), self.lab) {
            (Role::Whole, _) => String::new(),
            (Role::Manager, Lab::Lab4B) => "admin".to_owned(),
            (Role::Manager, _) | (Role::Configurations, Lab::Lab4B) => "controller".to_owned(),
            (Role::Configurations, _) => "configurations".to_owned(),
            (Role::Group(id), _) => format!("group {id}"),
        }
    }

    /// How a message names a server, such as `server 4 (group 1)`.
    pub(crate) fn name(&self, server: usize) -> String {
        match self.role(server) {
            Role::Whole => format!("server {server}"),
            _ => format!("server {server} ({})", self.title(server)),
        }
    }
}
