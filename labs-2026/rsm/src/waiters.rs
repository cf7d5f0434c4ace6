//! [`Waiters`]: the calls of `submit` that wait for their replies.

use std::collections::BTreeMap;

use crossbeam_channel::{Receiver, Sender, bounded};
use parking_lot::Mutex;

/// Distinguishes a command from all others, of every server and of every life of a server.
pub(crate) type CommandId = u64;

/// A channel to each waiting caller. A closed channel tells the caller that no reply will come.
pub(crate) struct Waiters<R> {
    /// `None` once the server has stopped.
    channels: Mutex<Option<BTreeMap<CommandId, Sender<R>>>>,
}

impl<R> Waiters<R> {
    pub(crate) fn new() -> Self {
        Waiters { channels: Mutex::new(Some(BTreeMap::new())) }
    }

    /// Adds a waiter, and returns the channel for its reply. `None` if the server has stopped.
    pub(crate) fn add(&self, id: CommandId) -> Option<Receiver<R>> {
        let (sender, receiver) = bounded(1);
        self.channels.lock().as_mut()?.insert(id, sender);
        Some(receiver)
    }

    /// Passes a reply to its waiter. Most commands have none on this server.
    pub(crate) fn answer(&self, id: CommandId, reply: R) {
        if let Some(waiter) = self.remove(id) {
            // The caller may just have given up.
            let _ = waiter.send(reply);
        }
    }

    pub(crate) fn remove(&self, id: CommandId) -> Option<Sender<R>> {
        self.channels.lock().as_mut()?.remove(&id)
    }

    /// Wakes all waiters without a reply, and refuses new ones.
    pub(crate) fn close(&self) {
        *self.channels.lock() = None;
    }
}
