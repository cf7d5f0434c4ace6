//! A library that replicates any [`StateMachine`] with [`Raft`]: the solution of lab RSM4.
//!
//! ```text
//!   caller               Rsm, leader                  Raft, leader       others
//!     │  submit(op)        │                             │                 │
//!     ├───────────────────►│ Waiters::add(id)            │                 │
//!     │                    │ start((id, op)) ───────────►│ ─ AppendEntries ►
//!     │                    │                             │ ◄── success ────┤
//!     │                    │ Applier ◄── apply channel ──┤                 ├─► Applier:
//!     │                    │ StateMachine::apply(op)     │                 │   the same
//!     │◄───────────────────┤ Waiters::answer(id, reply)  │                 │
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `machine` | [`StateMachine`], which a service implements, and [`SubmitError`] |
//! | `rsm` | [`Rsm`]: gives operations to Raft, and waits for their replies |
//! | `applier` | the thread that owns the state machine: it applies commands and makes snapshots |
//! | `waiters` | the calls of `submit` that wait |
//!
//! # Whose reply is it?
//!
//! Each command carries a random id, and a waiter receives the reply to the command with its id. The log index would
//! not do, because another leader may put another command there. A counter would not do either: it begins again
//! after a restart, while the log still holds the commands of the earlier life.
//!
//! # When `submit` gives up
//!
//! While its server leads in the same term, a command stays in the log. After that it may be lost, and Raft sends no
//! message about it. So a waiter asks Raft for its state at intervals. A leader that is cut off from the majority does
//! not learn that it was replaced, and its waiters stay until it is connected again.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod applier;
mod machine;
mod rsm;
mod waiters;

pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::machine::{MAX_OP_BYTES, StateMachine, SubmitError};
pub use crate::rsm::Rsm;
