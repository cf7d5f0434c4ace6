//! Your sharded key/value store. Your controller assigns the shards to groups of servers, and each group has
//! its own Raft.
//!
//! | file | content |
//! |---|---|
//! | `messages.rs` | the calls that clerks make on servers, and groups on each other; you may change all of it |
//! | `clerk.rs` | the client: finds the group that serves a key, then its leader |
//! | `server.rs` | the server: serves its group's shards, and hands them over when the configuration changes |
//!
//! `cargo test 4B` tests it. The tests call only the items in `shardkv/tests/contract.rs`. Keep those as they
//! are; you may change everything else.
#![forbid(unsafe_code)]

use std::sync::Arc;

mod clerk;
mod messages;
mod server;

/// Makes a client for the server with this name. Configurations contain the names. Call it as often as you
/// like.
pub type MakeEnd = Arc<dyn Fn(&str) -> labrpc::Client + Send + Sync>;

pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::clerk::Clerk;
pub use crate::messages::{FetchReply, Handover, Op, Reply, Request, Shard, ShardClient, ShardService};
pub use crate::server::ShardKv;
