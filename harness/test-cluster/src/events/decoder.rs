//! Translates the messages of the code under test to [`Content`](super::Content), by the fields of figures 2 and 13.
//!
//! Students may add fields and RPCs. A message means what the paper says, whatever other fields it has. The
//! reply to a snapshot is the exception: its other fields may say that the follower could not take the
//! snapshot. An RPC that is not in the paper is opaque, even if it uses the types of one that is. `extra.rs`
//! judges what the rest of a message can carry, and recognises pre-votes.

use labrpc::Method;

/// Whether the paper defines this procedure. The types do not identify an RPC: a pre-vote, for example, may
/// use the structs of RequestVote.
pub fn is_of_the_paper(method: &Method) -> bool {
    matches!(method.method, "request_vote" | "append_entries" | "install_snapshot")
}

/// Expands to the function that [`Cluster::watch`](crate::cluster::Cluster::watch) needs, for the messages of a Raft
/// crate: `cluster.watch(raft_decoder!(raft))`.
///
/// It is a macro because the harness must not import the student's crate. The caller must depend on `labrpc`.
#[doc(hidden)]
#[macro_export]
macro_rules! __raft_decoder {
    ($raft:ident) => {
        |method: &::labrpc::Method, message: &dyn ::labrpc::AnyMessage| -> $crate::events::Content {
            use $crate::events::{self, Command, Content, Entry};
            if !events::is_of_the_paper(method) {
                Content::Other
            } else if let Some(m) = message.downcast_ref::<$raft::AppendEntriesArgs>() {
                let entry = |it: &$raft::LogEntry| Entry { term: it.term, command: Command::of(&it.command) };
                Content::AppendEntries(events::AppendEntries {
                    term: m.term,
                    prev_log_index: m.prev_log_index,
                    prev_log_term: m.prev_log_term,
                    entries: m.entries.iter().map(entry).collect(),
                    leader_commit: m.leader_commit,
                })
            } else if let Some(m) = message.downcast_ref::<$raft::AppendEntriesReply>() {
                Content::AppendEntriesReply(events::AppendEntriesReply { term: m.term, success: m.success })
            } else if let Some(m) = message.downcast_ref::<$raft::RequestVoteArgs>() {
                Content::RequestVote(events::RequestVote {
                    term: m.term,
                    last_log_index: m.last_log_index,
                    last_log_term: m.last_log_term,
                })
            } else if let Some(m) = message.downcast_ref::<$raft::RequestVoteReply>() {
                Content::RequestVoteReply(events::RequestVoteReply { term: m.term, granted: m.vote_granted })
            } else if let Some(m) = message.downcast_ref::<$raft::InstallSnapshotArgs>() {
                Content::InstallSnapshot(events::InstallSnapshot {
                    term: m.term,
                    last_included_index: m.last_included_index,
                    last_included_term: m.last_included_term,
                    data_bytes: m.data.len(),
                })
            } else if let Some(m) = message.downcast_ref::<$raft::InstallSnapshotReply>() {
                // A reply with only the paper's field has the size of that field.
                let plain = size_of::<$raft::InstallSnapshotReply>() == size_of::<u64>();
                Content::InstallSnapshotReply { term: m.term, plain }
            } else {
                Content::Other
            }
        }
    };
}
