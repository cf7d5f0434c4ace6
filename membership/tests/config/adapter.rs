//! The only code of the suite that uses the types of the `raft` crate. A change to one of them compiles this file
//! again, and no test.

use std::any::Any;
use std::sync::Arc;

use crossbeam_channel::Sender;
use labnode::membership::{MemberChange, Members, Refused};
use labnode::{ApplyMsg, NotLeader, Persister, Start, State};
use labrpc::{AnyMessage, Client, Method, Service};
use labtest::events::{Content, raft_decoder};
use raft::{Raft, RaftClient, RaftService};
use raft_testbed::{Contract, Membership, Peer};

#[allow(unused_imports, reason = "a solution with all four functions needs no stand-in")]
use crate::contract::NotWritten;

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

    fn membership(&self) -> &dyn Membership {
        self
    }
}

impl Membership for Handle {
    fn change(&self, change: MemberChange) -> Result<Start, Refused> {
        Raft::change(&self.0, change)
    }

    fn members(&self) -> Members {
        Raft::members(&self.0)
    }

    fn transfer(&self, target: usize) -> Result<(), Refused> {
        Raft::transfer(&self.0, target)
    }
}

pub(super) fn new_peer(
    peers: Vec<Client>,
    me: usize,
    initial: Members,
    disk: Persister,
    apply: Sender<ApplyMsg>,
) -> Peer {
    let raft = Raft::with_members(peers.into_iter().map(RaftClient::new).collect(), me, initial, disk, apply);
    // The adapter's own allocation is no occasion to switch threads.
    labtest::no_preempt(|| Arc::new(Handle(raft)))
}

pub(super) fn decode(method: &Method, message: &dyn AnyMessage) -> Content {
    raft_decoder!(raft)(method, message)
}
