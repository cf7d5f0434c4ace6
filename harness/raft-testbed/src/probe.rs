//! Raft's workload for the check that machines share no state, such as a `static`: see [`Probe`](test_runner::Probe).

use crossbeam_channel::Sender;
use labnode::{ApplyMsg, Persister};
use labrpc::Client;
use test_runner::{NodeContext, ProbeServer};

use crate::solution::Peer;

/// Starts a server of a probe with `new_peer`. It makes snapshots if there is a `max_raft_state`.
pub fn start(
    NodeContext { me, peers, disk, .. }: NodeContext,
    max_raft_state: Option<usize>,
    new_peer: fn(Vec<Client>, usize, Persister, Sender<ApplyMsg>) -> Peer,
) -> ProbeServer {
    let (apply, messages) = crossbeam_channel::unbounded();
    let saved = disk.snapshot();
    let raft = new_peer(peers, me, disk, apply);
    let (served, compacted) = (raft.clone(), raft.clone());
    let snapshot = move |index, data| {
        if max_raft_state.is_some() {
            compacted.snapshot(index, data);
        }
    };
    ProbeServer::replica(
        move || served.service(),
        move |command| _ = raft.start(command.into()),
        ProbeServer::apply(&saved, messages, Box::new(snapshot)),
    )
}
