//! The calls that clerks and controllers make on a group.
//!
//! The tests do not use these messages, so you may change, add and rename them. Keep the name `GroupService`,
//! and the service's name `kvsharded`.

use kvsingle::{PutError, Table};
use serde::{Deserialize, Serialize};

labrpc::service! {
    /// The calls of a group. Each goes through its log.
    pub service "kvsharded" {
        trait GroupService; client GroupClient;
        rpc get(GetArgs) -> Reply;
        rpc put(PutArgs) -> Reply;
        rpc freeze(FreezeArgs) -> Reply;
        rpc install(InstallArgs) -> Reply;
        rpc delete(DeleteArgs) -> Reply;
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GetArgs {
    pub key: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PutArgs {
    pub key: String,
    pub value: String,
    pub version: u64,
}

/// Tells a shard's old group to stop serving it, and to return its keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FreezeArgs {
    pub shard: usize,
    /// The number of the configuration that gives the shard to its new group.
    pub num: u64,
}

/// Tells a shard's new group to serve it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InstallArgs {
    // 5A: which shard, in which change, and its keys with their values and versions.
}

/// Tells a shard's old group that the new one has it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DeleteArgs {
    // 5A: which shard, and in which change.
}

/// The answer to any call.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// To a get: the value and its version, if the key exists.
    Value(Option<(String, u64)>),
    /// To a put.
    Put(Result<(), PutError>),
    // 5A: the answers to freeze, install and delete.
    /// The group lacks the shard or has frozen it. The call has no effect.
    WrongGroup,
    /// The server does not lead, or stopped leading while the call waited. The call may still take effect.
    WrongLeader,
}
