//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use labtest::{NodeContext, Probe, ProbeServer};
use raft::{Raft, RaftClient, RaftService};

#[allow(unused_imports, reason = "a solution with all four functions needs no stand-in")]
use crate::contract::NotWritten;

pub(super) fn probe() -> Probe {
    Probe::of_replicas(|NodeContext { me, peers, disk, .. }, _| {
        let (apply, messages) = crossbeam_channel::unbounded();
        let members = (0..peers.len()).collect();
        let raft =
            Raft::with_members(peers.into_iter().map(RaftClient::new).collect(), me, members, disk, apply);
        let served = raft.clone();
        ProbeServer::replica(
            move || served.clone().into_service(),
            move |command| _ = raft.start(command.into()),
            ProbeServer::apply(&[], messages, Box::new(|_, _| ())),
        )
    })
}
