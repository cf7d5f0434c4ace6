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
//! | replicator, one per other peer | that peer lacks entries, or a heartbeat is due | sends entries or a snapshot |
//! | applier | an entry is committed, or a snapshot arrived | hands it to the service |
//! | handlers and reply callbacks | (run on the network's threads) | one rule each, under the mutex |
//!
//! Each of them does the same four things: lock the mutex, run one rule, *settle* (save the changes and wake
//! the threads that have work), unlock. No thread holds the lock while it sends a message, waits for a reply
//! or waits for the service. A server saves its state before it sends a message that depends on it. A panic
//! in a thread or a rule stops the whole peer.
//!
//! # Order of reading
//!
//! Labs 2A to 2D are in these files. The unit tests at the end of a file can wait.
//!
//! | | file | contents |
//! |---|---|---|
//! | 1 | `messages`, `core` | the RPCs and the state of figure 2; the rule for terms |
//! | 2 | `election`, `quorum` | 2A: timeouts, votes and majorities |
//! | 3 | `raft`, `raft::threads` | the interface, the mutex and the threads |
//! | 4 | `log`, `replication`, `progress`, `apply` | 2B: the steps below |
//! | 5 | `persist` | 2C: the state on disk |
//! | 6 | `snapshot` | 2D: compaction and InstallSnapshot |
//!
//! The other files are optional. On a first reading, skip the calls that lead there.
//!
//! | file | purpose | calls from the files above |
//! |---|---|---|
//! | `raft::shortcuts` | passes a single command on without waking a thread | `messages_if_idle`, `try_hand_over` |
//! | `read_index`, `raft::reads` | reads without the log | those with `read` or `round` in their names |
//! | `membership`, `raft::supervisor` | lab 2E: changes of the members, lease and transfer | see below |
//! | `membership::backoff` | longer timeouts on slow disks | `time_votes`, `note_*`, `back_off_*`, `reset_backoff_*` |
//! | `raft::inspect` | shows the state to the reports of failures | none |
//!
//! For a server from [`Raft::new`], nothing in `membership` has an effect. All peers are members and
//! `may_stand`. No server `is_transferring` or `ignores_candidate`. `renew_lease`, `hear_from_follower` and
//! `expect_answers_from` do nothing.
//!
//! # Log replication, step by step
//!
//! 1. `replication::append_command`: the leader appends a client's command to its log.
//! 2. `replication::append_entries_for`: it sends AppendEntries to every other peer in parallel, from
//!    `next_index[peer]` on.
//! 3. `replication::handle_append_entries`: the follower checks the preceding entry, deletes conflicting
//!    entries, appends the missing ones and moves its commit index.
//! 4. `replication::handle_append_entries_reply`: the leader moves `match_index` and `next_index`, or backs up
//!    and retries.
//! 5. `replication::advance_commit_index`: the leader commits an entry of its own term when a majority has it.
//! 6. `apply::next_to_apply`: every server applies each committed entry once, in order.
//! 7. `election::become_leader`: at election `next_index` starts after the last entry, `match_index` at zero.
//!
//! All are methods of `Core`; the module name is the file that contains them.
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
