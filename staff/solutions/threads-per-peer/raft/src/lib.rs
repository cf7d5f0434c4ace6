//! A Raft with one thread for each follower. Its names differ from the paper's on purpose: no report may rely on them.
#![forbid(unsafe_code)]
#![allow(unreachable_pub)]

mod brain;
mod election;
mod journal;
mod messages;
mod raft;
mod shipping;

pub use labnode::{ApplyMsg, NotLeader, Persister, Start, State};

pub use crate::messages::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, LogEntry, RaftClient,
    RaftService, RequestVoteArgs, RequestVoteReply,
};
pub use crate::raft::Raft;
