//! The probe of a library that replicates commands, such as Raft. The harness plays the service above it.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use crossbeam_channel::Receiver;
use labnode::ApplyMsg;
use labrpc::Service;
use parking_lot::Mutex;

use super::plan::{Probe, ProbeCluster, ProbeServer};
use crate::cluster::NodeContext;

/// Time for a command to be applied everywhere, before it is proposed again.
const PAUSE: Duration = Duration::from_millis(250);

impl Probe {
    /// The probe of three [replicas](ProbeServer::replica) that save their logs, and make no snapshots.
    pub fn of_replicas(start: fn(NodeContext, Option<usize>) -> ProbeServer) -> Probe {
        Probe {
            work: "agreement on a command",
            is_due: true,
            servers: 3,
            holders: &[&[0, 1, 2]],
            durable: 0..3,
            snapshots: false,
            start,
            write: |cluster, value| drop(agree(cluster, value)),
            // After a restart, servers apply their old commands only when a new one is committed.
            read: |cluster| agree(cluster, "read"),
        }
    }
}

impl ProbeServer {
    /// A server that receives commands by `propose`, and appends each command that it applies to `applied`.
    pub fn replica(
        service: impl Fn() -> Service + Send + Sync + 'static,
        propose: impl Fn(&str) + Send + Sync + 'static,
        applied: Arc<Mutex<String>>,
    ) -> ProbeServer {
        ProbeServer {
            services: Arc::new(move || vec![service()]),
            replica: Some((Arc::new(propose), applied)),
        }
    }

    /// Starts the service above a Raft peer, from the snapshot on its disk. The service calls `snapshot` after each
    /// command. Returns its state, for [`replica`](ProbeServer::replica).
    pub fn apply(
        saved: &[u8],
        messages: Receiver<ApplyMsg>,
        snapshot: Box<dyn Fn(u64, Vec<u8>) + Send>,
    ) -> Arc<Mutex<String>> {
        let applied = Arc::new(Mutex::new(String::from_utf8_lossy(saved).into_owned()));
        let state = applied.clone();
        thread::spawn(move || {
            for message in messages {
                match message {
                    ApplyMsg::Command { index, command } => {
                        state.lock().push_str(&String::from_utf8_lossy(&command));
                        let data = state.lock().clone();
                        snapshot(index, data.into_bytes());
                    }
                    ApplyMsg::Snapshot { data, .. } => {
                        *state.lock() = String::from_utf8_lossy(&data).into_owned()
                    }
                }
            }
        });
        applied
    }
}

/// Proposes a command until all servers have applied it. Returns everything that they have applied.
fn agree(cluster: &ProbeCluster, command: &str) -> String {
    let replica = |server| cluster.node(server).and_then(|(node, life)| Some((node.replica?, life)));
    let replicas: Vec<_> = (0..cluster.servers()).filter_map(replica).collect();
    loop {
        for ((propose, _), life) in &replicas {
            life.node().visit(|| propose(command));
        }
        thread::sleep(PAUSE);
        let states: Vec<String> = replicas.iter().map(|((_, applied), _)| applied.lock().clone()).collect();
        if states.iter().all(|state| state.contains(command)) {
            return states.concat();
        }
    }
}
