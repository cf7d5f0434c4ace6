//! A key/value service that survives the failure of servers: the solution of labs 3A (the service) and 3B (its
//! snapshots), built on [`Raft`].
//!
//! "Raft" refers to Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)",
//! sections 7 and 8; "thesis" to Ongaro, "Consensus: Bridging Theory and Practice", chapter 6.
//!
//! # The path of a request
//!
//! ```text
//!   Clerk            KvServer, leader                     Raft, leader        others
//!     │  execute        │                                    │                   │
//!     ├────────────────►│ agree_on: start(command) ─────────►│ ─── AppendEntries ─►
//!     │                 │ Waiters::add(index, request)       │ ◄── success ──────┤
//!     │                 │                                    │ committed         │
//!     │                 │ apply_all ◄─────── apply channel ──┤                   ├─► apply_all:
//!     │                 │ StateMachine::apply(request)       │                   │   the same
//!     │  Done           │ Waiters::applied(index, request)   │                   │
//!     │◄────────────────┤                                    │                   │
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `messages` | a [`Request`], which is also the command in the log, and its [`Reply`] |
//! | `clerk` | [`Clerk`]: finds the leader, and repeats a request until it is answered |
//! | `server` | [`KvServer`]: the handlers, which wait for results, and the thread that applies commands |
//! | `limits` | the requests and snapshots that Raft cannot take |
//! | `state_machine` | the values, and the latest write of each client; a snapshot contains both |
//! | `waiters` | the requests that wait to be applied |
//!
//! The last three are public because lab 4 uses them: a shard is a [`StateMachine`], and both services have
//! [`Waiters`] and the same limits.
//!
//! # Exactly once
//!
//! A clerk that gets no answer repeats its request, so the log may contain the request twice. Each request therefore
//! has a serial number, and the state machine skips a write that it has already executed. It checks the number when it
//! executes the log, where all servers make the same decision. A check on arrival would not be enough, because both
//! copies may arrive before either is executed. The numbers are part of the state and of its snapshots.
//!
//! # When a handler stops waiting
//!
//! A handler waits for the log index of its command. If its own request is applied there, it returns the result. It
//! returns `WrongLeader` if another request is applied there or if a snapshot covers the index. It also returns
//! `WrongLeader` as soon as the server stops leading ([`Raft::on_deposed`]), because the new leader may not commit
//! anything for a long time. A leader that is cut off from the majority does not know that it has been replaced; its
//! clerks time out and try another server.
//!
//! # Reads
//!
//! A leader must not simply answer from its own state, because another leader may have been elected and have changed
//! the value. By default a `Get` uses the read index ([`Reads::ByIndex`], thesis 6.4): Raft notes its commit index, a
//! majority confirms that this server still leads, and the server reads the value when it has applied that index. Such
//! a read writes nothing to the log or to a disk, and sends nothing through the apply channels of the servers. A new
//! leader that has not committed anything yet sends the read through the log like a write, as [`Reads::ByLog`] does
//! with all reads.
//!
//! Both ways take one round trip to a majority. `cargo bench -p kvraft` compares their costs.
//!
//! # Limits
//!
//! A server refuses a request above [`MAX_OP_BYTES`] before it proposes anything. It also refuses the one
//! client id with which a command would look like a configuration of lab 2E. A refusal is a
//! [`labrpc::RpcError::Encode`]. The network gives the same error for a `Get` whose value has been appended
//! beyond one message, 64 MiB. Asking again would not help, so the clerk panics.
//!
//! A store above 32 MiB does not fit into a snapshot. Its servers keep answering and log an error, and their
//! logs grow until the store has shrunk.
//!
//! # Locks
//!
//! One mutex guards the state machine and the waiters. It is locked before Raft's: a handler holds it while it calls
//! `start`, so that no command can be applied before its waiter is registered. Raft never calls the service with its
//! own lock held, and its applier holds no lock while it waits for the channel. The service's applier thread releases
//! the mutex before it calls `Raft::snapshot`, and handlers do not hold it while they wait for their answers.
//!
//! The handler is an `async` function, so a waiting request does not occupy a thread of the network's pool.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod clerk;
mod limits;
mod messages;
mod server;
mod state_machine;
mod waiters;

pub use labnode::Persister;
pub use raft::{Raft, RaftClient};

pub use crate::clerk::Clerk;
pub use crate::limits::{MAX_COMMAND_BYTES, MAX_OP_BYTES, SnapshotLimit};
pub use crate::messages::{KvClient, KvService, Op, Reply, Request, RequestId};
pub use crate::server::{KvServer, Reads};
pub use crate::state_machine::StateMachine;
pub use crate::waiters::Waiters;
