//! The optional functions of the student's code that a replacement needs. This program compiles without them, because
//! Rust falls back to a trait's function if the type has no inherent function of that name.

use std::any::Any as _;
use std::io;

use crossbeam_channel::Sender;
use labnode::membership::{MemberChange, Members, Refused};
use labnode::{ApplyMsg, Persister, Start};
use raft::{Raft, RaftClient};

use crate::adapter::{Adapter, Setup, StartRaft, Started};
use crate::disk::identity::GENERATIONS;
use crate::layout::Lab;

const CHECKED: &str = "`check` has found this function";

trait WithoutMembers {
    fn with_members(_: Vec<RaftClient>, _: usize, _: Members, _: Persister, _: Sender<ApplyMsg>) -> Raft {
        unreachable!("{CHECKED}")
    }

    fn change(&self, _: MemberChange) -> Result<Start, Refused> {
        unreachable!("{CHECKED}")
    }

    fn members(&self) -> Members {
        unreachable!("{CHECKED}")
    }
}

impl WithoutMembers for Raft {}

/// Returns an error with the reason if a cluster of this size cannot replace a server with this solution.
pub(crate) fn check(adapter: Adapter, servers: usize) -> io::Result<()> {
    // Each function has a type of its own.
    let functions = [
        (
            "`Raft::with_members`",
            Raft::with_members.type_id(),
            <Raft as WithoutMembers>::with_members.type_id(),
        ),
        ("`Raft::change`", Raft::change.type_id(), <Raft as WithoutMembers>::change.type_id()),
        ("`Raft::members`", Raft::members.type_id(), <Raft as WithoutMembers>::members.type_id()),
    ];
    let missing = functions.iter().filter(|(_, used, fallback)| used == fallback).map(|(name, ..)| *name);
    let missing: Vec<_> =
        missing.chain(adapter.server_with_raft.is_none().then_some("`KvServer::with_raft`")).collect();
    let why = match (servers, missing.is_empty()) {
        _ if adapter.lab != Lab::Lab3 => {
            format!("the servers of lab {} cannot change their members", adapter.lab)
        }
        (3.., true) => return Ok(()),
        (3.., false) => format!("your solution lacks {}", missing.join(", ")),
        _ => "with fewer than three servers, the others are no majority".to_owned(),
    };
    Err(io::Error::other(format!("{why}. See \"Replace a server\" in real/labserve/README.md")))
}

/// Starts a server that holds keys, on a Raft whose members can change if [`check`] allows it. `setup.me` is its id,
/// and `client` connects to an id.
pub(crate) fn start_service(adapter: Adapter, setup: Setup, client: impl Fn(usize) -> RaftClient) -> Started {
    let servers = setup.peers.len();
    let Some(with_raft) = adapter.server_with_raft.filter(|_| check(adapter, servers).is_ok()) else {
        return (adapter.server)(setup);
    };
    let Setup { me: id, persister, max_raft_state, .. } = setup;
    let (clients, disk) = ((0..servers * GENERATIONS).map(client).collect(), persister.clone());
    let start: StartRaft =
        Box::new(move |apply| Raft::with_members(clients, id, (0..servers).collect(), disk, apply));
    with_raft(id, persister, max_raft_state, start)
}

/// Only for a solution that [`check`] accepts.
pub(crate) fn members(raft: &Raft) -> Members {
    Raft::members(raft)
}

/// Only for a solution that [`check`] accepts.
pub(super) fn change(raft: &Raft, change: MemberChange) -> Result<Start, Refused> {
    Raft::change(raft, change)
}
