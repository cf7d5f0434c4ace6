//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use labtest::{NodeContext, Probe, ProbeServer, TestName};
use raft::{Raft, RaftClient, RaftService};

use super::persists;

pub(super) fn probes(test: TestName, snapshots: bool) -> Vec<Probe> {
    let probe = Probe::of_replicas(start);
    let durable = if persists(test) { probe.durable.clone() } else { 0..0 };
    vec![Probe { is_due: !test.short().ends_with("2A"), durable, snapshots, ..probe }]
}

fn start(NodeContext { me, peers, disk, .. }: NodeContext, max_raft_state: Option<usize>) -> ProbeServer {
    let (apply, messages) = crossbeam_channel::unbounded();
    let saved = disk.snapshot();
    let raft = Raft::new(peers.into_iter().map(RaftClient::new).collect(), me, disk, apply);
    let (served, compacted) = (raft.clone(), raft.clone());
    let snapshot = move |index, data| {
        if max_raft_state.is_some() {
            compacted.snapshot(index, data);
        }
    };
    ProbeServer::replica(
        move || served.clone().into_service(),
        move |command| _ = raft.start(command.into()),
        ProbeServer::apply(&saved, messages, Box::new(snapshot)),
    )
}
