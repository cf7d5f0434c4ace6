//! The public contract of the `kvsharded` crate: each item once, with its type.
//!
//! The suite uses nothing else of the crate, and of the earlier labs only the items in their contracts. You
//! may add anything. The messages between clerks, controllers and groups are yours.
#![allow(dead_code, reason = "Rust 1.85 does not count a use in `const _`")]

use std::collections::BTreeMap;

use kvsharded::{Clerk, Config, ConfigError, Controller, Gid, Group, GroupService, MakeEnd};
use kvsingle::{KvClient, PutError};
use labnode::Persister;
use labrpc::{Client, Service};
use raft::{Raft, RaftClient};

// The given `config.rs`.
const _: [(); 12] = [(); kvsharded::SHARDS];
const _: fn(&str) -> usize = kvsharded::shard_of;
const _: fn(Config) -> (u64, [Gid; 12]) = |config| (config.num, config.shards);
const _: fn(Config) -> BTreeMap<Gid, Vec<String>> = |config| config.groups;
const _: fn(Vec<String>) -> Config = Config::first;
const _: fn(&Config, Gid, Vec<String>) -> Result<Config, ConfigError> = Config::join;
const _: fn(&Config, Gid) -> Result<Config, ConfigError> = Config::leave;

// A controller takes the server that stores configurations, and a function that finds a server by its name.
const _: fn(&MakeEnd, &str) -> Client = |make_end, name| make_end(name);
const _: fn(KvClient, MakeEnd) -> Controller = Controller::new;
const _: fn(&mut Controller, &Config) -> Result<(), ConfigError> = Controller::init_config;
const _: fn(&Controller) -> Config = Controller::query;
const _: fn(&mut Controller, &Config) -> Result<(), ConfigError> = Controller::change_config_to;
const _: fn(&mut Controller) = Controller::init_controller;

// A server takes Raft's servers, the group's id, its own position, its disk, and the size at which to make a
// snapshot.
const _: fn(Vec<RaftClient>, Gid, usize, Persister, Option<usize>) -> Group = Group::new;
const _: fn(&Group) -> Raft = Group::raft;
const _: fn(&Group) = Group::kill;
const _: fn(Group) -> Service = <Group as GroupService>::into_service;

// A clerk.
type Found = Option<(String, u64)>;
const _: fn(Controller, MakeEnd) -> Clerk = Clerk::new;
const _: fn(&mut Clerk, &str) -> Found = Clerk::get;
const _: fn(&mut Clerk, &str, &str, u64) -> Result<(), PutError> = Clerk::put;

// The traits that these types implement.
const _: () = {
    const fn handle<T: Clone + Send + Sync + 'static>() {}
    const fn movable<T: Send + 'static>() {}
    handle::<Group>();
    movable::<Controller>();
    movable::<Clerk>();
};
