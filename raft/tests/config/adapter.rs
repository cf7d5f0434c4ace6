//! With `wire`, the only code of the suite that uses the types of the `raft` crate. A change to one of them compiles
//! this file again, and no test.

use std::any::Any;
use std::sync::Arc;

use crossbeam_channel::Sender;
use labnode::{ApplyMsg, NotLeader, Persister, Start, State};
use labrpc::{AnyMessage, Client, Method, Service};
use labtest::events::Content;
use raft::{
    AppendEntriesArgs, InstallSnapshotArgs, LogEntry, Raft, RaftClient, RaftService, RequestVoteArgs,
};
use raft_testbed::{AppendFields, Contract, Peer, Solution, VoteFields};

struct Handle(Raft);

impl Contract for Handle {
    fn start(&self, command: Vec<u8>) -> Result<Start, NotLeader> {
        Raft::start(&self.0, command)
    }

    fn state(&self) -> State {
        Raft::state(&self.0)
    }

    fn snapshot(&self, index: u64, data: Vec<u8>) {
        Raft::snapshot(&self.0, index, data);
    }

    fn kill(&self) {
        Raft::kill(&self.0);
    }

    fn service(&self) -> Service {
        self.0.clone().into_service()
    }

    fn as_any(&self) -> &dyn Any {
        &self.0
    }

    fn as_inspect(&self) -> Option<&dyn labnode::Inspect> {
        raft_testbed::MaybeInspect(&self.0).get()
    }
}

pub(crate) struct Adapter;

impl Solution for Adapter {
    fn new_peer(&self, peers: Vec<Client>, me: usize, disk: Persister, apply: Sender<ApplyMsg>) -> Peer {
        let raft = Raft::new(peers.into_iter().map(RaftClient::new).collect(), me, disk, apply);
        // The adapter's own allocation is no occasion to switch threads.
        labtest::no_preempt(|| Arc::new(Handle(raft)))
    }

    fn decode(&self, method: &Method, message: &dyn AnyMessage) -> Content {
        crate::wire::neutral(method, message)
    }

    fn commands(&self, message: &dyn AnyMessage) -> Vec<Vec<u8>> {
        let entries = message.downcast_ref::<AppendEntriesArgs>().map_or(&[][..], |args| &args.entries);
        entries.iter().map(|entry| entry.command.clone()).collect()
    }

    fn has_plain_append(&self) -> bool {
        size_of::<AppendEntriesArgs>() == size_of::<(u64, usize, u64, u64, Vec<LogEntry>, u64)>()
    }

    fn resend_vote(&self, to: &Client, request: &[u8], change: &dyn Fn(VoteFields<'_>)) -> Option<bool> {
        let mut args = labcodec::decode(request).ok()?;
        let RequestVoteArgs { candidate_id, last_log_index, last_log_term, .. } = &mut args;
        change(VoteFields { candidate_id, last_log_index, last_log_term });
        Some(RaftClient::new(to.clone()).request_vote(&args).wait().ok()?.vote_granted)
    }

    fn resend_append(&self, to: &Client, request: &[u8], change: &dyn Fn(AppendFields<'_>)) -> Option<bool> {
        let mut args = labcodec::decode(request).ok()?;
        let AppendEntriesArgs { leader_id, prev_log_index, prev_log_term, leader_commit, entries, .. } =
            &mut args;
        let clear_entries = &mut || entries.clear();
        change(AppendFields { leader_id, prev_log_index, prev_log_term, leader_commit, clear_entries });
        let reply = RaftClient::new(to.clone()).append_entries(&args).wait().ok()?;
        (reply.term == args.term).then_some(reply.success)
    }
}

/// A service that takes Raft's requests, and whose replies cannot be decoded.
pub(crate) fn nonsense() -> Service {
    Service::new("raft")
        .plain("request_vote", |_: RequestVoteArgs| Ok(()))
        .plain("append_entries", |_: AppendEntriesArgs| Ok([u64::MAX; 8]))
        .plain("install_snapshot", |_: InstallSnapshotArgs| Ok(()))
}
