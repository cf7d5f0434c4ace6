//! The sharded key/value store, lab 4B. Each group of servers is a Raft cluster and serves some shards of the keys. The
//! [controller](shardctrler) assigns the shards to the groups. When it changes an assignment, the shard moves to its
//! new group, and clerks notice only a short pause.
//!
//! | file | contents |
//! |---|---|
//! | `store` | the replicated state of a group, and the effect of each command on it: plain functions on plain data |
//! | `handover` | how a group enters the next configuration, and how a shard moves to another group: **read this first** |
//! | `server` | [`ShardKv`]: the handlers of requests |
//! | `clerk` | [`Clerk`]: finds the group, then its leader |
//! | `messages` | the messages between clerks and servers, and between groups |
//!
//! A shard is a state machine of lab 3: its values, and the latest write of each clerk. So repeated requests are
//! recognised as in lab 3, also after the shard has moved.
//!
//! # Which group serves a shard
//!
//! The order of the log decides this, not the time. A group serves a shard from the command that installs it to the
//! command that enters a configuration in which the shard belongs to another group. A request that arrives before that
//! command but is executed after it is refused, by all servers of the group.
//!
//! # When all groups have left
//!
//! The shards then belong to no group, and clerks must wait. The last owners keep the data, and hand it over when a
//! group joins again, so nothing is lost.
//!
//! # Limits
//!
//! A shard moves in a single command. So a group refuses a write after which the shard, with its table of
//! clerks, would exceed [`kvraft::MAX_OP_BYTES`], and the clerk panics. The group does not remember a refusal:
//! a late copy of that write takes effect if the shard has shrunk in the meantime.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

use std::sync::Arc;

mod clerk;
mod handover;
mod messages;
mod server;
mod store;

/// Makes a client for the server with this name. It can be called any number of times.
pub type MakeEnd = Arc<dyn Fn(&str) -> labrpc::Client + Send + Sync>;

pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::clerk::Clerk;
pub use crate::messages::{Parcel, Receipt, Reply, ShardClient, ShardService};
pub use crate::server::ShardKv;
