//! Your key/value server with versions, and a lock that is built on it.
//!
//! | file | content |
//! |---|---|
//! | `store.rs` | given: the operations, their errors and their limits |
//! | `messages.rs` | the calls that clerks make on the server; you may change all of it |
//! | `table.rs` | keys with their values and versions; later labs use it again |
//! | `server.rs` | the server: executes requests on a table |
//! | `clerk.rs` | the client: repeats a request until it has an answer |
//! | `lock.rs` | a lock that uses nothing but `get` and `put` |
//!
//! `cargo test KV2` tests all of it. The tests and later labs call only the items in
//! `labs-2026/kvsingle/tests/contract.rs`. Keep those as they are; you may change everything else.
#![forbid(unsafe_code)]

mod clerk;
mod lock;
mod messages;
mod server;
mod store;
mod table;

pub use crate::clerk::Clerk;
pub use crate::lock::{Lock, LockError};
pub use crate::messages::{GetArgs, GetReply, KvClient, KvService, PutArgs, PutReply};
pub use crate::server::KvServer;
pub use crate::store::{MAX_KEY_BYTES, MAX_VALUE_BYTES, PutError, Store, check_size};
pub use crate::table::Table;
