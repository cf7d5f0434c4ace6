//! The public contract of the `shardkv` crate: each item once, with its type.
//!
//! The suite uses nothing else of the crate, and of the controller only the items in
//! `shardctrler/tests/contract.rs`. You may add anything. Students define the messages between servers,
//! clerks and groups.
#![allow(dead_code, reason = "Rust 1.85 does not count a use in `const _`")]

use labnode::Persister;
use labrpc::{Client, Service};
use raft::{Raft, RaftClient};
use shardctrler::CtrlerClient;
use shardkv::{Clerk, MakeEnd, ShardKv, ShardService};

// A server takes Raft's servers, its position among them, its disk, the size at which to make a snapshot, the
// group's id, the controller's servers, and a function that finds the client for a server by its name.
type New = fn(Vec<RaftClient>, usize, Persister, Option<usize>, u64, Vec<CtrlerClient>, MakeEnd) -> ShardKv;
const _: New = ShardKv::new;
const _: fn(&ShardKv) -> Raft = ShardKv::raft;
const _: fn(&ShardKv) = ShardKv::kill;
const _: fn(ShardKv) -> Service = <ShardKv as ShardService>::into_service;
const _: fn(&MakeEnd, &str) -> Client = |make_end, name| make_end(name);

// A clerk.
const _: fn(Vec<CtrlerClient>, MakeEnd) -> Clerk = Clerk::new;
const _: fn(&mut Clerk, &str) -> String = Clerk::get;
const _: fn(&mut Clerk, &str, &str) = Clerk::put;
const _: fn(&mut Clerk, &str, &str) = Clerk::append;

// The traits that these types implement.
const _: () = {
    const fn handle<T: Clone + Send + Sync + 'static>() {}
    const fn movable<T: Send + 'static>() {}
    handle::<ShardKv>();
    movable::<Clerk>();
};
