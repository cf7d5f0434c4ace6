//! Raft on tokio. It needs `cargo add -p raft tokio`.
//!
//! | file | content |
//! |---|---|
//! | `raft` | the handle: starts the runtime, and turns blocking calls into jobs |
//! | `node` | the task that owns the state and executes the jobs, with the rules of the paper |
//! | `log` | the entries after the snapshot |
//! | `messages` | the calls between servers |
#![forbid(unsafe_code)]

mod log;
mod messages;
mod node;
mod raft;

pub use labnode::{ApplyMsg, NotLeader, Persister, Start, State};

pub use crate::messages::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, LogEntry, RaftClient,
    RaftService, RequestVoteArgs, RequestVoteReply,
};
pub use crate::raft::{MAX_COMMAND_BYTES, Raft, ReadIndexError};
