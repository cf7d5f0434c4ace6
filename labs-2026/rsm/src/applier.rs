//! [`Applier`]: the thread that owns the state machine, which therefore needs no lock.

use std::sync::Arc;

use crossbeam_channel::{Receiver, select};
use labnode::{ApplyMsg, Persister};
use raft::Raft;

use crate::machine::StateMachine;
use crate::waiters::{CommandId, Waiters};

pub(crate) struct Applier<M: StateMachine> {
    pub(crate) machine: M,
    pub(crate) raft: Raft,
    pub(crate) waiters: Arc<Waiters<M::Reply>>,
    pub(crate) persister: Persister,
    pub(crate) max_raft_state: Option<usize>,
}

impl<M: StateMachine> Applier<M> {
    /// Applies Raft's messages in order, until `killed` has a message or Raft closes the channel.
    pub(crate) fn run(mut self, messages: &Receiver<ApplyMsg>, killed: &Receiver<()>) {
        loop {
            select! {
                recv(messages) -> message => match message {
                    Ok(ApplyMsg::Command { index, command }) => self.apply(index, &command),
                    // A waiter whose command the snapshot covers gets no reply. It notices the new term.
                    Ok(ApplyMsg::Snapshot { data, .. }) => self.machine.restore(&data),
                    Err(_) => break,
                },
                recv(killed) -> _ => break,
            }
        }
        self.waiters.close();
    }

    fn apply(&mut self, index: u64, command: &[u8]) {
        let (id, op): (CommandId, M::Op) = labcodec::decode(command)
            .unwrap_or_else(|error| panic!("the command at index {index} is not from `submit`: {error}"));
        let reply = self.machine.apply(op);
        self.waiters.answer(id, reply);
        if self.max_raft_state.is_some_and(|max| self.persister.state_size() > max) {
            self.raft.snapshot(index, self.machine.snapshot());
        }
    }
}
