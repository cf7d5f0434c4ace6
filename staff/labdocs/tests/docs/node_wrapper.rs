//! Runs the wrapper that `docs/talent-plan.md` shows, around a stand-in for the `Node` of talent-plan.
// In a project, the wrapper and the messages are public items of the crate.
#![allow(unreachable_pub)]

use std::fs;
use std::sync::Arc;

use crossbeam_channel::{RecvError, Sender};
use futures::channel::mpsc::{UnboundedSender, unbounded};
use futures::executor::{block_on, block_on_stream};
use labdocs::markdown::blocks;
use labdocs::workspace::root;
use labnode::{ApplyMsg, NotLeader, Persister, Start, State};
use parking_lot::Mutex;

use messages::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RaftClient,
    RaftService, RequestVoteArgs, RequestVoteReply,
};

// The RPCs as a student gets them. The solution has one more, for lab 2E.
#[allow(dead_code)]
#[path = "../../../handout/raft/src/messages.rs"]
mod messages;

#[derive(Clone)]
pub struct Raft {
    node: Node,
}

impl Raft {
    pub fn new(peers: Vec<RaftClient>, me: usize, persister: Persister, apply_ch: Sender<ApplyMsg>) -> Raft {
        let (sender, receiver) = unbounded();
        let node = Node::new(peers, me, persister, sender);
        let installer = node.clone();
        std::thread::spawn(move || {
            for message in block_on_stream(receiver) {
                let is_current = match &message {
                    ApplyMsg::Snapshot { index, term, data } => {
                        installer.cond_install_snapshot(*term, *index, data)
                    }
                    ApplyMsg::Command { .. } => true,
                };
                if is_current && apply_ch.send(message).is_err() {
                    return;
                }
            }
        });
        Raft { node }
    }

    pub fn start(&self, command: Vec<u8>) -> Result<Start, NotLeader> {
        let (index, term) = self.node.start(command).map_err(|_| NotLeader)?;
        Ok(Start { index, term })
    }

    pub fn state(&self) -> State {
        let state = self.node.get_state();
        State { term: state.term, is_leader: state.is_leader }
    }

    pub fn snapshot(&self, index: u64, snapshot: Vec<u8>) {
        self.node.snapshot(index, &snapshot);
    }

    pub fn kill(&self) {
        self.node.kill();
    }
}

impl RaftService for Raft {
    fn request_vote(&self, args: RequestVoteArgs) -> labrpc::Result<RequestVoteReply> {
        block_on(self.node.request_vote(args))
    }

    fn append_entries(&self, args: AppendEntriesArgs) -> labrpc::Result<AppendEntriesReply> {
        block_on(self.node.append_entries(args))
    }

    fn install_snapshot(&self, args: InstallSnapshotArgs) -> labrpc::Result<InstallSnapshotReply> {
        block_on(self.node.install_snapshot(args))
    }
}

/// The leader of a cluster of one, which applies each command and each snapshot of another leader at once.
#[derive(Clone)]
struct Node {
    apply_ch: UnboundedSender<ApplyMsg>,
    last_index: Arc<Mutex<u64>>,
    snapshot_index: Arc<Mutex<u64>>,
}

impl Node {
    const TERM: u64 = 1;

    fn new(_: Vec<RaftClient>, _: usize, _: Persister, apply_ch: UnboundedSender<ApplyMsg>) -> Node {
        Node { apply_ch, last_index: Arc::default(), snapshot_index: Arc::default() }
    }

    fn start(&self, command: Vec<u8>) -> Result<(u64, u64), ()> {
        let mut index = self.last_index.lock();
        *index += 1;
        self.apply_ch.unbounded_send(ApplyMsg::Command { index: *index, command }).map_err(drop)?;
        Ok((*index, Node::TERM))
    }

    fn get_state(&self) -> State {
        State { term: Node::TERM, is_leader: !self.apply_ch.is_closed() }
    }

    fn snapshot(&self, index: u64, _: &[u8]) {
        *self.snapshot_index.lock() = index;
    }

    fn cond_install_snapshot(&self, _: u64, index: u64, _: &[u8]) -> bool {
        index > *self.snapshot_index.lock()
    }

    fn kill(&self) {
        self.apply_ch.close_channel();
    }

    async fn request_vote(&self, _: RequestVoteArgs) -> labrpc::Result<RequestVoteReply> {
        Ok(RequestVoteReply::default())
    }

    async fn append_entries(&self, _: AppendEntriesArgs) -> labrpc::Result<AppendEntriesReply> {
        Ok(AppendEntriesReply::default())
    }

    async fn install_snapshot(&self, args: InstallSnapshotArgs) -> labrpc::Result<InstallSnapshotReply> {
        let message =
            ApplyMsg::Snapshot { index: args.last_included_index, term: Node::TERM, data: args.data };
        self.apply_ch.unbounded_send(message).map_err(|_| labrpc::RpcError::Stopped)?;
        Ok(InstallSnapshotReply::default())
    }
}

#[test]
fn the_page_shows_this_wrapper() {
    let page = fs::read_to_string(root().join("docs/talent-plan.md")).unwrap();
    let shown = blocks(&page, "rust");
    assert!(matches!(shown[..], [wrapper] if include_str!("node_wrapper.rs").contains(wrapper)), "{shown:?}");
}

#[test]
fn the_wrapper_withholds_an_old_snapshot_and_ends_after_kill() {
    let (apply_ch, applied) = crossbeam_channel::bounded(0);
    let raft = Raft::new(Vec::new(), 0, Persister::new(), apply_ch);
    assert_eq!(raft.start(b"a".to_vec()).unwrap().index, 1);
    assert!(matches!(applied.recv(), Ok(ApplyMsg::Command { index: 1, .. })));
    raft.snapshot(1, Vec::new());
    for last_included_index in [1, 5] {
        raft.install_snapshot(InstallSnapshotArgs { last_included_index, ..Default::default() }).unwrap();
    }
    assert!(matches!(applied.recv(), Ok(ApplyMsg::Snapshot { index: 5, .. })));
    raft.kill();
    assert!(matches!(applied.recv(), Err(RecvError)));
    assert!(!raft.state().is_leader);
}
