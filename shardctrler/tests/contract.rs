//! The public contract of the `shardctrler` crate: each item once, with its type.
//!
//! The suites use nothing else of the crate. If the crate does not compile with this file, the error names
//! the item whose signature has changed. You may add anything. Students define the messages between servers
//! and clerks.
#![allow(dead_code, reason = "Rust 1.85 does not count a use in `const _`")]

use std::collections::BTreeMap;

use labnode::Persister;
use labrpc::{Client, Service};
use raft::{Raft, RaftClient};
use shardctrler::{Clerk, Config, CtrlerClient, CtrlerService, Refused, SHARDS, ShardCtrler};

// A configuration.
const _: fn(&Config) -> (u64, [u64; SHARDS]) = |config| (config.number, config.shards);
const _: fn(&Config) -> &BTreeMap<u64, Vec<String>> = |config| &config.groups;

// A server.
const _: fn(Vec<RaftClient>, usize, Persister) -> ShardCtrler = ShardCtrler::new;
const _: fn(&ShardCtrler) -> Raft = ShardCtrler::raft;
const _: fn(&ShardCtrler) = ShardCtrler::kill;

// Its service and its client.
const _: fn(ShardCtrler) -> Service = <ShardCtrler as CtrlerService>::into_service;
const _: fn(Client) -> CtrlerClient = CtrlerClient::new;

// A clerk.
const _: fn(Vec<CtrlerClient>) -> Clerk = Clerk::new;
const _: fn(&mut Clerk, Option<u64>) -> Config = Clerk::query;
type Groups = BTreeMap<u64, Vec<String>>;
const _: fn(&mut Clerk, Groups) -> Result<(), Refused> = Clerk::join;
const _: fn(&mut Clerk, &[u64]) -> Result<(), Refused> = Clerk::leave;
const _: fn(&mut Clerk, usize, u64) -> Result<(), Refused> = Clerk::move_shard;

// The traits that these types implement.
const _: () = {
    const fn handle<T: Clone + Send + Sync + 'static>() {}
    const fn movable<T: Send + 'static>() {}
    const fn value<T: Clone + PartialEq + std::fmt::Debug + Send + Sync + 'static>() {}
    handle::<ShardCtrler>();
    handle::<CtrlerClient>();
    movable::<Clerk>();
    value::<Config>();
    value::<Refused>();
};
