//! Your sharded key/value store. Each group of servers runs your `rsm`, and serves some shards of the keys. A
//! controller moves shards between groups, and keeps the configurations in your server of lab KV2.
//!
//! | file | content |
//! |---|---|
//! | `config.rs` | given: which group serves which shard, and which configurations are possible |
//! | `messages.rs` | the calls that clerks and controllers make on a group; you may change all of it |
//! | `controller.rs` | reads and changes the configuration |
//! | `group.rs` | a server of a group, and the state that the group replicates |
//! | `shard.rs` | one shard at one group, and the steps of its moves |
//! | `router.rs` | finds the leader of a group, for clerks and controllers |
//! | `clerk.rs` | the client: finds the group that serves a key, then its leader |
//!
//! `cargo test 5A` tests the first part. The tests call only the items in
//! `labs-2026/kvsharded/tests/contract.rs`. Keep those as they are; you may change everything else.
#![forbid(unsafe_code)]

use std::sync::Arc;

mod clerk;
mod config;
mod controller;
mod group;
mod messages;
mod router;
mod shard;

/// Makes a client for the server with this name. Configurations contain the names. Call it as often as you
/// like.
pub type MakeEnd = Arc<dyn Fn(&str) -> labrpc::Client + Send + Sync>;

pub use kvsingle::PutError;

pub use crate::clerk::Clerk;
pub use crate::config::{Config, ConfigError, FIRST_GROUP, Gid, SHARDS, shard_of};
pub use crate::controller::Controller;
pub use crate::group::Group;
pub use crate::messages::{GroupClient, GroupService, Op, Reply, Request};
