//! Your store with versions on several servers: your library of lab RSM4 replicates your table of lab KV2.
//!
//! | file | content |
//! |---|---|
//! | `messages.rs` | the call that clerks make on servers; you may change all of it |
//! | `machine.rs` | the table as a state machine |
//! | `server.rs` | the server: submits each request |
//! | `clerk.rs` | the client: finds the leader, and knows when a put is uncertain |
//!
//! Work in the order of the labs: first the service, KV4, then snapshots, 4C. `cargo test KV4` tests the first.
//!
//! The tests call only the items in `labs-2026/kvreplicated/tests/contract.rs`. Keep those as they are; you may
//! change everything else.
#![forbid(unsafe_code)]

mod clerk;
mod machine;
mod messages;
mod server;

pub use kvsingle::PutError;
pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::clerk::Clerk;
pub use crate::messages::{KvClient, KvService, Op, Reply};
pub use crate::server::KvServer;
