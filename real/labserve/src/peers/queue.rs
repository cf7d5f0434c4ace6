//! The messages that wait for a connection.

use std::sync::Arc;

use labchannel::channel::{IDLE, Sender};
use parking_lot::{Condvar, Mutex};

/// Maximum length of the waiting messages, in bytes: two snapshots. Further ones are lost, as in any network.
const MAX_BYTES: usize = 80 << 20;
/// Messages are added to a batch until it has this length.
const BATCH_BYTES: usize = 256 << 10;

/// Encoded messages, and the number of writes that must be on this server's disk before they are sent.
#[derive(Default)]
pub(super) struct Batch {
    pub(super) bytes: Vec<u8>,
    pub(super) after: u64,
}

/// Clones are handles to the same queue.
#[derive(Clone, Default)]
pub(super) struct Queue(Arc<(Mutex<State>, Condvar)>);

#[derive(Default)]
struct State {
    batches: std::collections::VecDeque<Batch>,
    bytes: usize,
    /// The connection, while its thread waits for messages.
    sender: Option<Sender>,
}

impl Queue {
    /// Adds a message. Returns false if there is no room for it. Does not block.
    pub(super) fn push(&self, message: Batch) -> bool {
        let mut state = self.0.0.lock();
        if state.bytes + message.bytes.len() > MAX_BYTES {
            return false;
        }
        state.bytes += message.bytes.len();
        match state.batches.back_mut() {
            Some(last) if last.bytes.len() < BATCH_BYTES => {
                last.bytes.extend(message.bytes);
                last.after = last.after.max(message.after);
            }
            _ => state.batches.push_back(message),
        }
        drop(state);
        self.0.1.notify_one();
        true
    }

    /// Like [`push`](Self::push), for a message that need not wait for the disk. If the connection is idle,
    /// this thread sends it, which saves the time to wake another.
    pub(super) fn send(&self, bytes: Vec<u8>) -> bool {
        let mut state = self.0.0.lock();
        let is_direct = state.batches.is_empty() && bytes.len() < BATCH_BYTES;
        let bytes = match state.sender.as_mut().filter(|_| is_direct).map(|sender| sender.try_send(&bytes)) {
            Some(true) => return true,
            // Part of the message is unsent. Queue an empty one, so that the connection's thread sends the rest.
            Some(false) => Vec::new(),
            None => bytes,
        };
        drop(state);
        self.push(Batch { bytes, after: 0 })
    }

    /// Waits for messages, and lends `sender` to other threads meanwhile. After [`IDLE`] without any, returns
    /// an empty batch.
    pub(super) fn pop(&self, sender: Sender) -> (Batch, Sender) {
        let mut state = self.0.0.lock();
        state.sender = Some(sender);
        self.0.1.wait_while_for(&mut state, |state| state.batches.is_empty(), IDLE);
        let batch = state.batches.pop_front().unwrap_or_default();
        state.bytes -= batch.bytes.len();
        (batch, state.sender.take().expect("one thread serves a queue"))
    }

    pub(super) fn clear(&self) {
        *self.0.0.lock() = State::default();
    }
}
