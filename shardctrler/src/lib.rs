//! The shard controller, lab 4A: it decides which group of servers serves which shard of the keys. Built on [`Raft`].
//!
//! A [`Config`] assigns each shard to a group. The controller keeps all configurations, numbered from 0. Each `join`,
//! `leave` or `move` adds one; existing ones never change. The groups and clerks of the sharded store (lab 4B) query
//! them.
//!
//! | file | contents |
//! |---|---|
//! | `config` | [`Config`], and the rules by which one follows from another: plain functions on plain data |
//! | `controller` | the replicated state: all configurations, and the clerks' latest requests |
//! | `replica` | [`Replica`]: replicates any state machine with Raft; the sharded store uses it too |
//! | `server` | [`ShardCtrler`]: the handler of a clerk's request |
//! | `clerk` | [`Clerk`]: finds the leader, and repeats a request until it is answered |
//! | `messages` | the messages between clerks and servers |
//!
//! All replicas must compute the same configurations from the same log. The code therefore uses no random numbers and
//! does not depend on the order of a hash map: it processes groups by id and shards by number.
//!
//! # Limits
//!
//! A request must fit into one command, 1 MiB. So must a configuration, because the groups of lab 4B put it
//! into their logs. Beyond that, a server answers [`TOO_LARGE`], and the clerk panics.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod clerk;
mod config;
mod controller;
mod messages;
mod replica;
mod server;

pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::clerk::Clerk;
pub use crate::config::{Config, NOBODY, Refused, SHARDS};
pub use crate::messages::{CtrlerClient, CtrlerService, Op, Reply, Request};
pub use crate::replica::{Machine, NotDone, Replica, TOO_LARGE};
pub use crate::server::ShardCtrler;
