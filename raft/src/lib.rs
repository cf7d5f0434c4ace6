//! The Raft consensus algorithm: the solution of labs 2A (election), 2B (log replication), 2C (persistence)
//! and 2D (snapshots).
//!
//! Section and figure numbers refer to Ongaro and Ousterhout, "In Search of an Understandable Consensus
//! Algorithm (Extended Version)".
//!
//! # How it is built
//!
//! The rules of figures 2 and 13 are plain functions on plain state, `Core`. They use no thread, lock or
//! clock; a rule that needs the time takes it as an argument. [`Raft`] puts one mutex around the core and
//! adds a few threads, which sleep on condition variables until a rule gives them work.
//!
//! | thread | sleeps until | then |
//! |---|---|---|
//! | election | the election timeout passes | becomes candidate and asks for votes |
//! | replicator, one per other peer | that peer lacks entries, or a heartbeat is due | sends AppendEntries or InstallSnapshot |
//! | applier | an entry is committed, or a snapshot arrived | hands it to the service |
//! | handlers and reply callbacks | (run on the network's threads) | one rule each, under the mutex |
//!
//! Each of them does the same four things: lock the mutex, run one rule, *settle* (save the changes and wake
//! the threads that have work), unlock. No thread holds the lock while it sends a message, waits for a reply
//! or waits for the service. A server saves its state before it sends a message that depends on it. A panic
//! in a thread or a rule stops the whole peer.
//!
//! Three parts only make it faster, and the labs require none: `read_index` serves reads without the log, and
//! `messages_if_idle` and `try_hand_over` pass a single command on without waking replicators or applier.
//! Nor do they require `election::vote_delay`, which lengthens lab 2E's election timeout on slow disks.
//!
//! The optional lab 2E is in `membership`, with its functions and its thread in `raft::supervisor`. Without it,
//! all peers are members, and no rule in that folder has any effect.
//!
//! # Log replication, step by step
//!
//! | step | where |
//! |---|---|
//! | 1. a client's request: the leader appends the command to its log | `replication::append_command` |
//! | 2. it sends AppendEntries to every other peer in parallel, from `next_index[peer]` on | `replication::append_entries_for` |
//! | 3. the follower checks the preceding entry, deletes conflicting entries, appends the missing ones and moves its commit index | `replication::handle_append_entries` |
//! | 4. the leader moves `match_index` and `next_index`, or backs up and retries | `replication::handle_append_entries_reply` |
//! | 5. the leader commits an entry of its own term when a majority has it | `replication::advance_commit_index` |
//! | 6. every server applies each committed entry once, in order | `apply::next_to_apply` |
//! | 7. at election `next_index` starts after the last entry, `match_index` at zero | `election::become_leader` |
//!
//! All are methods of `Core`; the module name is the file that contains them. Elections are in `election`,
//! persistent state in `persist`, snapshots in `snapshot`, and majorities in `quorum`.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod apply;
mod core;
mod election;
mod log;
mod membership;
mod messages;
mod persist;
mod progress;
mod quorum;
mod raft;
mod read_index;
mod replication;
mod snapshot;

pub use labnode::{ApplyMsg, NotLeader, Persister, Start, State};

pub use crate::messages::{
    AppendEntriesArgs, AppendEntriesReply, Conflict, InstallSnapshotArgs, InstallSnapshotReply, LogEntry,
    RaftClient, RaftService, RequestVoteArgs, RequestVoteReply, TimeoutNowArgs,
};
pub use crate::raft::{MAX_COMMAND_BYTES, MAX_SNAPSHOT_BYTES, Raft};
pub use crate::read_index::ReadIndexError;
