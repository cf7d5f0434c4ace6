//! [`Server`]: a living server of a test.

use std::sync::Arc;

use crossbeam_channel::Sender;
use labnode::{ApplyMsg, Inspect, Persister, State};
use labrpc::{Client, Service};
use test_runner::events::Inspector;
use test_runner::{Applier, Node, NodeContext};

use crate::solution::Peer;

/// A peer, and the service that takes the peer's applied commands.
#[derive(Clone)]
pub struct Server {
    pub raft: Peer,
    applier: Arc<Applier>,
}

impl Server {
    /// Starts the peer with `new_peer`. The service calls `on_command` with the index of each command that it takes.
    pub fn new(
        NodeContext { me, peers, disk, incarnation, applied }: NodeContext,
        new_peer: impl FnOnce(Vec<Client>, usize, Persister, Sender<ApplyMsg>) -> Peer,
        on_command: impl Fn(&Peer, u64) + Send + 'static,
    ) -> Server {
        // A rendezvous channel. A peer that holds a lock while it sends keeps the lock until the service
        // takes the message, and the service may just be calling `snapshot`.
        let (apply, messages) = crossbeam_channel::bounded(0);
        let snapshot = disk.snapshot();
        let raft = new_peer(peers, me, disk, apply);
        let peer = raft.clone();
        let applier =
            Applier::start(&incarnation, applied, &snapshot, messages, move |index| on_command(&peer, index));
        Server { raft, applier: Arc::new(applier) }
    }
}

impl Node for Server {
    fn services(&self) -> Vec<Service> {
        vec![self.raft.service()]
    }

    fn state(&self) -> State {
        self.raft.state()
    }

    fn inspector(&self) -> Option<Inspector> {
        let peer = self.raft.as_inspect().map(|_| self.raft.clone())?;
        Some(Arc::new(move || peer.as_inspect().map(Inspect::inspect).unwrap_or_default()))
    }

    fn kill(&self) {
        self.raft.kill();
        self.applier.stop();
    }
}
