//! The store of lab KV2 on several servers, which survives the failure of a minority: the solution of labs KV4 (the
//! service) and 4C (its snapshots). The library of lab RSM4 replicates the table of lab KV2.
//!
//! | file | contents |
//! |---|---|
//! | `messages` | the calls between clerks and servers |
//! | `machine` | the table as a state machine |
//! | `server` | [`KvServer`]: submits each request |
//! | `clerk` | [`Clerk`]: finds the leader, and knows when a put is uncertain |
//!
//! A repeated put may be in the log twice. Its version lets only one copy take effect, so neither the servers nor their
//! snapshots need a table of clients.
//!
//! Gets go through the log too. A leader that answered from its own table might have been replaced without knowing it.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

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
