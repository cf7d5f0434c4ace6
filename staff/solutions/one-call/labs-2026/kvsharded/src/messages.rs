//! The one call that clerks and controllers make on a group.

use kvsingle::PutError;
use serde::{Deserialize, Serialize};

use crate::shard::Contents;

labrpc::service! {
    /// The call of a group.
    pub service "kvsharded" {
        trait GroupService; client GroupClient;
        /// Sends a request through the log, and answers when it is applied.
        rpc execute(Request) -> Reply;
    }
}

/// An operation on one shard. It is also the command in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    pub shard: usize,
    pub op: Op,
}

/// What to do with a shard. `num` is the number of the configuration that gives the shard to its new group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Op {
    /// Reads a key.
    Get { key: String },
    /// Writes a key if it has this version.
    Put { key: String, value: String, version: u64 },
    /// Tells the old group to stop serving the shard, and to return its contents.
    Freeze { num: u64 },
    /// Tells the new group to serve the shard.
    Install { num: u64, contents: Contents },
    /// Tells the old group that the new one has the shard.
    Delete { num: u64 },
}

/// The answer to a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// To a get: the value and its version, if the key exists.
    Value(Option<(String, u64)>),
    /// To a put.
    Put(Result<(), PutError>),
    /// To a freeze: the shard, which no longer changes.
    Frozen(Contents),
    /// To a freeze: all steps of this move have been made already.
    Moved,
    /// To an install or a delete: it has taken effect, now or earlier.
    Done,
    /// The group lacks the shard or has frozen it. The call has no effect.
    WrongGroup,
    /// The server does not lead, or stopped leading while the call waited. The call may still take effect.
    WrongLeader,
}
