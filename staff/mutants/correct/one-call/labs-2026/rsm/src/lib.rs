//! Your library for replicated state machines, built on your Raft.
//!
//! | file | content |
//! |---|---|
//! | `machine.rs` | given: the trait that a service implements, and the errors of `submit` |
//! | `rsm.rs` | gives operations to Raft, applies committed commands, and returns the replies |
//!
//! `cargo test RSM4` tests it. The tests and later labs call only the items in `labs-2026/rsm/tests/contract.rs`.
//! Keep those as they are; you may change everything else.
#![forbid(unsafe_code)]

mod machine;
mod rsm;

pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::machine::{MAX_OP_BYTES, StateMachine, SubmitError};
pub use crate::rsm::Rsm;
