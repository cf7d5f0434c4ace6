//! The messages between clerks and servers. A [`Request`] is also the command in Raft's log.

use serde::{Deserialize, Serialize};

labrpc::service! {
    /// The calls that a server accepts from clerks.
    pub service "kv" {
        trait KvService; client KvClient;
        /// Executes an operation, and replies when its effect is permanent. A repeated request is not executed again.
        async rpc execute(Request) -> Reply;
    }
}

/// An operation, and the clerk that requests it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Identifies the clerk and its operation.
    pub id: RequestId,
    /// The operation to execute.
    pub op: Op,
}

/// Identifies an operation, so that servers can tell a repeated request from a new one: "each client assigns unique
/// serial numbers to every command" (Raft, section 8).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestId {
    /// The clerk's unique number.
    pub client: u64,
    /// The operation's number, counted from 1 by each clerk. A repeated request has the same number.
    pub seq: u64,
}

/// An operation on one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Op {
    /// Returns the value of `key`.
    Get {
        /// The key.
        key: String,
    },
    /// Sets the value of `key`.
    Put {
        /// The key.
        key: String,
        /// Its new value.
        value: String,
    },
    /// Appends to the value of `key`.
    Append {
        /// The key.
        key: String,
        /// The text to append.
        value: String,
    },
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The operation was executed. The string is the value for a `Get`, and empty otherwise.
    Done(String),
    /// This server does not lead, or stopped leading before it could answer: ask another one. The operation may have
    /// been executed nevertheless, or may be executed later.
    WrongLeader,
}
