//! A sharded key/value store, labs 5A to 5C. Each group of servers is a replicated state machine, and serves
//! some shards of the keys. A controller moves shards between groups. It is only a client: it keeps the
//! configurations in the server of lab KV2, and groups call neither it nor each other.
//!
//! | file | contents |
//! |---|---|
//! | `config` | [`Config`]: which group serves which shard. Students are given this file |
//! | `controller` | [`Controller`]: how a change is claimed, carried out and published: **read this first** |
//! | `shards` | the replicated state of a group, and the effect of each call on it |
//! | `group` | [`Group`]: a server, which passes each call through the log |
//! | `clerk` | [`Clerk`]: finds the group of a key, and knows when a put is uncertain |
//! | `leaders` | finds the leader of a group, for clerks and controllers |
//! | `messages` | the five calls of a group |
//!
//! # Why any controller may repeat any step
//!
//! The store accepts one configuration for each number, so all controllers that work on a number make the
//! same calls. Each call carries that number, and each shard remembers the highest one that it has seen. A
//! repeated call therefore changes nothing, and a late one is refused. No controller needs a lock or a lease.
//!
//! # Limits
//!
//! A shard moves in one operation of the log, so a group refuses a put that would make the shard larger than
//! [`MAX_SHARD_BYTES`]. A shard that moves is unavailable until the whole change is published.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

use std::sync::Arc;

mod clerk;
mod config;
mod controller;
mod group;
mod leaders;
mod messages;
mod shards;

/// Makes a client for the server with this name. Configurations contain the names. Call it as often as you
/// like.
pub type MakeEnd = Arc<dyn Fn(&str) -> labrpc::Client + Send + Sync>;

pub use kvsingle::PutError;

pub use crate::clerk::Clerk;
pub use crate::config::{Config, ConfigError, FIRST_GROUP, Gid, SHARDS, shard_of};
pub use crate::controller::Controller;
pub use crate::group::Group;
pub use crate::messages::{Contents, GroupClient, GroupService, Move, PutArgs, Reply};
pub use crate::shards::MAX_SHARD_BYTES;
