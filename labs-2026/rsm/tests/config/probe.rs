//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].

use std::sync::Arc;

use labtest::{NodeContext, Probe, ProbeServer};
use parking_lot::Mutex;
use raft::{RaftClient, RaftService};
use rsm::{Rsm, StateMachine};

pub(super) fn probe(snapshots: bool) -> Probe {
    Probe { snapshots, ..Probe::of_replicas(start) }
}

fn start(NodeContext { me, peers, disk, .. }: NodeContext, max_raft_state: Option<usize>) -> ProbeServer {
    let (peers, text) = (peers.into_iter().map(RaftClient::new).collect(), Arc::new(Mutex::default()));
    let rsm = Rsm::new(peers, me, disk, max_raft_state, Text(text.clone()));
    let raft = rsm.raft();
    ProbeServer::replica(move || raft.clone().into_service(), move |op| _ = rsm.submit(op.to_owned()), text)
}

/// A text to which each operation is appended.
struct Text(Arc<Mutex<String>>);

impl StateMachine for Text {
    type Op = String;
    type Reply = ();

    fn apply(&mut self, op: String) {
        self.0.lock().push_str(&op);
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.lock().clone().into_bytes()
    }

    fn restore(&mut self, snapshot: &[u8]) {
        *self.0.lock() = String::from_utf8_lossy(snapshot).into_owned();
    }
}
