//! Your shard controller, built on your Raft.
//!
//! | file | content |
//! |---|---|
//! | `config.rs` | a configuration, and the rules that produce the next one |
//! | `messages.rs` | the calls that clerks make on servers; you may change all of it |
//! | `clerk.rs` | the client: finds the leader, and repeats a request until it has an answer |
//! | `server.rs` | the server: keeps every configuration |
//!
//! `cargo test 4A` tests it. The tests call only the items in `shardctrler/tests/contract.rs`. Keep those as
//! they are; you may change everything else. Much of your key/value service is useful here: copy it, or
//! export it from `kvraft`.
#![forbid(unsafe_code)]

mod clerk;
mod config;
mod messages;
mod server;

pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::clerk::Clerk;
pub use crate::config::{Config, Refused, SHARDS};
pub use crate::messages::{CtrlerClient, CtrlerService, Op, Reply, Request};
pub use crate::server::ShardCtrler;
