//! Checks that servers keep no state in statics: a second cluster in the same process must begin empty.
//! Unlike the check in `probe.rs`, this one works in real time too.
//!
//! Harm: a real crash ends the process, and with it the votes and entries in its statics.

use crossbeam_channel::Receiver;
use labnode::{ApplyMsg, State};
use test_runner::{FreshCluster, Node, rules};

use super::Testbed;
use crate::limits::{ELECT, RESPONSE};
use crate::solution::{Peer, solution};

/// The last line of each message about state that does not come from a disk.
const NOWHERE_ELSE: &str = "this test is about: a new server's state comes only from its disk";

/// A server, and the messages that it applies.
#[derive(Clone)]
struct BarePeer {
    raft: Peer,
    applied: Receiver<ApplyMsg>,
}

impl Node for BarePeer {
    fn services(&self) -> Vec<labrpc::Service> {
        vec![self.raft.service()]
    }

    fn state(&self) -> State {
        self.raft.state()
    }

    fn kill(&self) {
        self.raft.kill();
    }
}

impl Testbed {
    /// Starts a second cluster on empty disks in the same process. Fails unless it begins with nothing: in an
    /// earlier term than this cluster, and at the first index.
    #[track_caller]
    pub fn check_begins_anew(&self) {
        let term = self.check_terms();
        let fresh = FreshCluster::start(self, self.servers(), |me, peers, disk| {
            let (apply, applied) = crossbeam_channel::unbounded();
            let raft = solution().new_peer(peers, me, disk, apply);
            BarePeer { raft, applied }
        });
        for (server, begins) in fresh.nodes().iter().map(Node::state).enumerate() {
            self.check_under(&rules::NO_SHARED_STATE, begins.term < term, || {
                format!(
                    "server {server} started with an empty disk, but in term {}\n{NOWHERE_ELSE}",
                    begins.term
                )
            });
        }
        let offer = |server| fresh.call(server, "start()", |node| node.raft.start(b"first".to_vec()).ok());
        let accepted = || self.all().find_map(offer);
        let start = self.must(ELECT, accepted, || {
            let text = format!("servers that started with empty disks elected no leader within {ELECT}");
            rules::NO_AGREEMENT.broken(text)
        });
        self.check_under(&rules::NO_SHARED_STATE, start.index == 1, || {
            format!(
                "servers that started with empty disks put their first command at index {}, expected 1\n{NOWHERE_ELSE}",
                start.index
            )
        });
        for (server, BarePeer { applied, .. }) in fresh.nodes().iter().enumerate() {
            let received = || applied.try_recv().ok();
            let first = self.must(RESPONSE, received, || {
                rules::NO_AGREEMENT.broken(format!(
                    "server {server} started with an empty disk and applied nothing within {RESPONSE}"
                ))
            });
            let is_first = matches!(&first, ApplyMsg::Command { index: 1, command } if command == b"first");
            self.check_under(&rules::NO_SHARED_STATE, is_first, || {
                format!(
                    "server {server} started with an empty disk and first applied {first:?}, expected the \
                     first command, at index 1\n{NOWHERE_ELSE}"
                )
            });
        }
    }
}
