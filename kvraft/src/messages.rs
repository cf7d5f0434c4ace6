//! The remote procedure calls that clerks make on servers.
//!
//! The tests do not use these messages, so you may change, add and rename them. Keep the service's name,
//! `"kv"`, and the names `KvService` and `KvClient`.

use serde::{Deserialize, Serialize};

labrpc::service! {
    /// The calls that clerks make on servers. This generates
    /// - the trait `KvService`, which your `KvServer` implements: one handler per call;
    /// - the struct `KvClient`, with a method per call that sends it to one server.
    pub service "kv" {
        trait KvService; client KvClient;
        rpc get(GetArgs) -> GetReply;
        rpc put_append(PutAppendArgs) -> PutAppendReply;
    }
}

/// A clerk's request for the value of a key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GetArgs {
    pub key: String,
    /// Who asks, and which of its operations this is: the same however often it is sent.
    pub clerk: u64,
    pub number: u64,
    // 3A: an id that distinguishes this request from all others, of this clerk and of other clerks.
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GetReply {
    /// This server is not the leader, and `value` means nothing.
    pub wrong_leader: bool,
    /// Empty if the key has no value.
    pub value: String,
}

/// A clerk's request to change the value of a key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PutAppendArgs {
    pub key: String,
    pub value: String,
    /// Append `value` to the value of the key, instead of replacing it.
    pub append: bool,
    /// As in `GetArgs`.
    pub clerk: u64,
    pub number: u64,
    // 3A: an id that distinguishes this request from all others, so that a repeated request is executed once.
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PutAppendReply {
    /// This server is not the leader. The request may or may not have been executed.
    pub wrong_leader: bool,
}
