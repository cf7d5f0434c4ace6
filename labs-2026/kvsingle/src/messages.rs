//! The remote procedure calls that clerks make on the server.

use serde::{Deserialize, Serialize};

use crate::store::PutError;

labrpc::service! {
    /// The calls that clerks make on the server.
    pub service "kvsingle" {
        trait KvService; client KvClient;
        /// Reads a key.
        rpc get(GetArgs) -> GetReply;
        /// Writes a key if it has the given version.
        rpc put(PutArgs) -> PutReply;
    }
}

/// A request to read a key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GetArgs {
    /// The key to read.
    pub key: String,
}

/// The value and the version, or `None` if the key is missing.
pub type GetReply = Option<(String, u64)>;

/// A request to write a key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PutArgs {
    /// The key to write.
    pub key: String,
    /// Its new value.
    pub value: String,
    /// The version that the key must have.
    pub version: u64,
}

/// The result of this one request: success, `NoKey`, `Version` or `TooLarge`.
pub type PutReply = Result<(), PutError>;
