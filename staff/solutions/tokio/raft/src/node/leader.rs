//! The rules for leaders (sections 5.3, 5.4.2 and 7).

use std::time::Duration;

use tokio::time::Instant;

use super::{Node, Role};
use crate::messages::{AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, LogEntry};
use crate::{NotLeader, Start};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// A follower as its leader sees it.
#[derive(Clone)]
pub(super) struct Progress {
    pub(super) next_index: u64,
    pub(super) match_index: u64,
    /// Whether a call is unanswered. New entries then wait for an answer, or for the next heartbeat.
    is_waiting: bool,
}

impl Node {
    pub(super) fn become_leader(&mut self) {
        let progress = Progress { next_index: self.log.last_index() + 1, match_index: 0, is_waiting: false };
        self.role = Role::Leader { followers: vec![progress; self.peers.len()] };
        self.send_heartbeats();
    }

    pub(crate) fn propose(&mut self, command: Vec<u8>) -> Result<Start, NotLeader> {
        if !self.state().is_leader {
            return Err(NotLeader);
        }
        self.log.store_after(self.log.last_index(), vec![LogEntry { term: self.term, command }]);
        self.save(None);
        self.advance_commit_index();
        self.others().for_each(|peer| self.send_missing(peer));
        Ok(Start { index: self.log.last_index(), term: self.term })
    }

    pub(super) fn send_heartbeats(&mut self) {
        self.deadline = Instant::now() + HEARTBEAT_INTERVAL;
        self.others().for_each(|peer| self.send(peer));
    }

    /// `None` unless this server leads.
    fn progress(&mut self, peer: usize) -> Option<&mut Progress> {
        let Role::Leader { followers } = &mut self.role else { return None };
        Some(&mut followers[peer])
    }

    fn send_missing(&mut self, peer: usize) {
        let last_index = self.log.last_index();
        if self.progress(peer).is_some_and(|it| !it.is_waiting && it.next_index <= last_index) {
            self.send(peer);
        }
    }

    fn send(&mut self, peer: usize) {
        let Some(progress) = self.progress(peer) else { return };
        progress.is_waiting = true;
        let prev_log_index = progress.next_index - 1;
        let Some(prev_log_term) = self.log.term_at(prev_log_index) else { return self.send_snapshot(peer) };
        let args = AppendEntriesArgs {
            term: self.term,
            leader_id: self.me,
            prev_log_index,
            prev_log_term,
            entries: self.log.batch_after(prev_log_index),
            leader_commit: self.commit_index,
        };
        let last_sent = prev_log_index + args.entries.len() as u64;
        let handle = move |node: &mut Node, reply: AppendEntriesReply| match reply.success {
            true => node.accepted(peer, last_sent),
            false => node.refused(peer, prev_log_index, reply.conflict_index),
        };
        self.await_reply(self.peers[peer].append_entries(&args), |reply| reply.term, handle);
    }

    fn send_snapshot(&self, peer: usize) {
        let index = self.log.snapshot_index;
        let call = self.peers[peer].install_snapshot(&InstallSnapshotArgs {
            term: self.term,
            leader_id: self.me,
            last_included_index: index,
            last_included_term: self.log.snapshot_term,
            data: self.persister.snapshot(),
        });
        self.await_reply(call, |reply| reply.term, move |node, _| node.accepted(peer, index));
    }

    fn accepted(&mut self, peer: usize, index: u64) {
        // A late answer to an earlier call says nothing new.
        let Some(progress) = self.progress(peer).filter(|it| index >= it.match_index) else { return };
        *progress = Progress { next_index: index + 1, match_index: index, is_waiting: false };
        self.advance_commit_index();
        self.send_missing(peer);
    }

    fn refused(&mut self, peer: usize, prev_log_index: u64, conflict_index: u64) {
        let Some(progress) = self.progress(peer).filter(|it| it.next_index == prev_log_index + 1) else {
            return;
        };
        progress.next_index = conflict_index.max(progress.match_index + 1);
        self.send(peer);
    }

    /// "Raft never commits log entries from previous terms by counting replicas" (section 5.4.2).
    fn advance_commit_index(&mut self) {
        let Role::Leader { followers } = &self.role else { return };
        let mut stored: Vec<u64> = self.others().map(|peer| followers[peer].match_index).collect();
        stored.push(self.log.last_index());
        stored.sort_unstable();
        let index = stored[(stored.len() - 1) / 2];
        if self.log.term_at(index) == Some(self.term) {
            self.commit_up_to(index);
        }
    }
}
