//! The optional functions of the student's code that a replacement needs. This program compiles without them, because
//! Rust falls back to a trait's function if the type has no inherent function of that name.

use std::any::{Any, TypeId};
use std::io;

use crossbeam_channel::Sender;
use kvraft::KvServer;
use labnode::membership::{MemberChange, Members, Refused};
use labnode::{ApplyMsg, Persister, Start};
use raft::{Raft, RaftClient};

use crate::disk::identity::GENERATIONS;

type StartRaft = Box<dyn FnOnce(Sender<ApplyMsg>) -> Raft + Send>;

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

trait WithoutRaft {
    fn with_raft(_: usize, _: Persister, _: Option<usize>, _: StartRaft) -> KvServer {
        unreachable!("{CHECKED}")
    }
}

impl WithoutRaft for KvServer {}

/// Returns an error with the reason if a cluster of this size cannot replace a server with this solution.
pub(crate) fn check(servers: usize) -> io::Result<()> {
    // Each function has a type of its own. A generic one has a type only when its arguments are known.
    fn type_of(function: impl Fn(usize, Persister, Option<usize>, StartRaft) -> KvServer + Any) -> TypeId {
        function.type_id()
    }
    let functions = [
        (
            "`Raft::with_members`",
            Raft::with_members.type_id(),
            <Raft as WithoutMembers>::with_members.type_id(),
        ),
        ("`Raft::change`", Raft::change.type_id(), <Raft as WithoutMembers>::change.type_id()),
        ("`Raft::members`", Raft::members.type_id(), <Raft as WithoutMembers>::members.type_id()),
        (
            "`KvServer::with_raft`",
            type_of(KvServer::with_raft),
            type_of(<KvServer as WithoutRaft>::with_raft),
        ),
    ];
    let missing: Vec<_> =
        functions.iter().filter(|(_, used, fallback)| used == fallback).map(|it| it.0).collect();
    let why = match (servers, missing.is_empty()) {
        (3.., true) => return Ok(()),
        (3.., false) => format!("your solution lacks {}", missing.join(", ")),
        _ => "with fewer than three servers, the others are no majority".to_owned(),
    };
    Err(io::Error::other(format!("{why}. See \"Replace a server\" in real/labserve/README.md")))
}

/// Starts the service with this `id`, on a Raft whose members can change if [`check`] allows it. `client` connects
/// to an id.
pub(crate) fn start_service(
    servers: usize,
    id: usize,
    client: impl Fn(usize) -> RaftClient,
    persister: Persister,
    threshold: usize,
) -> KvServer {
    if check(servers).is_err() {
        return KvServer::new((0..servers).map(client).collect(), id, persister, Some(threshold));
    }
    let (clients, disk) = ((0..servers * GENERATIONS).map(client).collect(), persister.clone());
    let start: StartRaft =
        Box::new(move |apply| Raft::with_members(clients, id, (0..servers).collect(), disk, apply));
    KvServer::with_raft(id, persister, Some(threshold), start)
}

/// Only for a solution that [`check`] accepts.
pub(crate) fn members(raft: &Raft) -> Members {
    Raft::members(raft)
}

/// Only for a solution that [`check`] accepts.
pub(super) fn change(raft: &Raft, change: MemberChange) -> Result<Start, Refused> {
    Raft::change(raft, change)
}
