//! The calls that clerks and controllers make on a group.

use kvsingle::{PutError, Table};
use serde::{Deserialize, Serialize};

labrpc::service! {
    /// The calls of a group. Each goes through its log.
    pub service "kvsharded" {
        trait GroupService; client GroupClient;
        /// Reads a key.
        rpc get(String) -> Reply;
        /// Writes a key, if it has the given version.
        rpc put(PutArgs) -> Reply;
        /// Stops serving a shard, and returns its contents.
        rpc freeze(Move) -> Reply;
        /// Begins to serve a shard with these contents.
        rpc install((Move, Contents)) -> Reply;
        /// Drops the contents of a shard that this move has frozen.
        rpc delete(Move) -> Reply;
    }
}

/// A clerk's put.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PutArgs {
    /// The key to write.
    pub key: String,
    /// Its new value.
    pub value: String,
    /// The version that the key must have, or 0 to create it.
    pub version: u64,
}

/// One move of one shard.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Move {
    /// The shard that moves.
    pub shard: usize,
    /// The number of the configuration that gives the shard to its new group.
    pub num: u64,
}

/// The data of a shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Contents {
    /// The keys, with their values and versions.
    pub table: Table,
    /// An upper bound for the encoded size of `table`.
    pub bytes: usize,
}

/// The answer to any call.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// To a get: the value and its version, if the key exists.
    Value(Option<(String, u64)>),
    /// To a put.
    Put(Result<(), PutError>),
    /// To a freeze.
    Frozen(Contents),
    /// To a freeze that is repeated after its delete. The new group has the shard.
    Moved,
    /// To an install or a delete, also a repeated one.
    Done,
    /// The shard has taken part in a later change, so the caller's change was published long ago.
    Outdated,
    /// The group lacks the shard or has frozen it. The call has no effect.
    WrongGroup,
    /// The server does not lead, or stopped leading while the call waited. The call may still take effect.
    WrongLeader,
}
