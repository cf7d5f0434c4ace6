//! [`Applier`]: the thread that owns the state machine, which therefore needs no lock.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, select};
use labnode::{ApplyMsg, Persister};
use raft::Raft;

use crate::machine::StateMachine;
use crate::waiters::{CommandId, Waiters};

/// The longest snapshot that Raft takes, in bytes. Its contract does not export the number.
const MAX_SNAPSHOT_BYTES: usize = 32 << 20;

/// The pause after a snapshot that was too long. Each attempt copies the whole state.
const SNAPSHOT_PAUSE: Duration = Duration::from_secs(5);

/// The number of commands between two checks of the log's size, while further commands wait.
const BACKLOG_SNAPSHOT_INTERVAL: u64 = 64;

pub(crate) struct Applier<M: StateMachine> {
    pub(crate) machine: M,
    pub(crate) raft: Raft,
    pub(crate) waiters: Arc<Waiters<M::Reply>>,
    pub(crate) persister: Persister,
    pub(crate) max_raft_state: Option<usize>,
    pub(crate) no_snapshot_until: Option<Instant>,
}

impl<M: StateMachine> Applier<M> {
    /// Applies Raft's messages in order, until `killed` has a message or Raft closes the channel.
    pub(crate) fn run(mut self, messages: &Receiver<ApplyMsg>, killed: &Receiver<()>) {
        loop {
            select! {
                recv(messages) -> message => match message {
                    Ok(ApplyMsg::Command { index, command }) => self.apply(index, &command, messages),
                    // A waiter whose command the snapshot covers gets no reply. It notices the new term.
                    Ok(ApplyMsg::Snapshot { data, .. }) => self.machine.restore(&data),
                    Err(_) => break,
                },
                recv(killed) -> _ => break,
            }
        }
        self.waiters.close();
    }

    fn apply(&mut self, index: u64, command: &[u8], backlog: &Receiver<ApplyMsg>) {
        let (id, op): (CommandId, M::Op) = labcodec::decode(command)
            .unwrap_or_else(|error| panic!("the command at index {index} is not from `submit`: {error}"));
        let reply = self.machine.apply(op);
        self.waiters.answer(id, reply);
        // A backlog keeps the log too long, even after a snapshot. So its commands share one.
        if !backlog.is_empty() && index % BACKLOG_SNAPSHOT_INTERVAL != 0 {
            return;
        }
        if self.max_raft_state.is_some_and(|max| self.persister.state_size() > max) {
            self.snapshot(index);
        }
    }

    /// Gives Raft a snapshot, unless the state has outgrown Raft's limit.
    fn snapshot(&mut self, index: u64) {
        if self.no_snapshot_until.is_some_and(|end| Instant::now() < end) {
            return;
        }
        let snapshot = self.machine.snapshot();
        let bytes = snapshot.len();
        if bytes > MAX_SNAPSHOT_BYTES {
            log::error!(
                "skips a snapshot of {bytes} bytes, so the log grows: the limit is {MAX_SNAPSHOT_BYTES}"
            );
            self.no_snapshot_until = Some(Instant::now() + SNAPSHOT_PAUSE);
            return;
        }
        self.raft.snapshot(index, snapshot);
    }
}

/// Stops the server if the applier panics. Otherwise it would go on leading, and never answer.
impl<M: StateMachine> Drop for Applier<M> {
    fn drop(&mut self) {
        if thread::panicking() {
            log::error!("stops, because its applier has panicked");
            self.raft.kill();
            self.waiters.close();
        }
    }
}
