//! The remote procedure calls that clerks make on the controller's servers.
//!
//! The tests do not use these messages, so you may change, add and rename them. Keep the names
//! `CtrlerService` and `CtrlerClient`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::config::{Config, Refused};

labrpc::service! {
    /// The calls that clerks make. Your `ShardCtrler` implements `CtrlerService`, and a clerk calls through
    /// `CtrlerClient`.
    pub service "ctrler" {
        trait CtrlerService; client CtrlerClient;
        rpc ask(Request) -> Reply;
    }
}

/// A clerk's request. It is also the command in the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Request {
    pub client: u64,
    pub seq: u64,
    pub op: Op,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Op {
    Query(Option<u64>),
    Join(BTreeMap<u64, Vec<String>>),
    Leave(Vec<u64>),
    Move { shard: usize, id: u64 },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Reply {
    WrongLeader,
    Config(Config),
    Changed(Result<(), Refused>),
}
