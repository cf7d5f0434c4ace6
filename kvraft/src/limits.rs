//! The limits of commands and snapshots. Raft panics beyond them, so a service checks them first.
//!
//! The numbers are repeated here because the contract of lab 2 does not export them.

use std::time::{Duration, Instant};

use labcodec::EncodeError;

use crate::messages::{Op, Request};

/// The longest command that Raft takes, in bytes.
pub const MAX_COMMAND_BYTES: usize = 1 << 20;

/// The largest total length of key and value, in bytes. It leaves room for the rest of the command.
pub const MAX_OP_BYTES: usize = MAX_COMMAND_BYTES - 64;

/// The longest snapshot that Raft takes, in bytes.
const MAX_SNAPSHOT_BYTES: usize = 32 << 20;

/// The pause after a snapshot that was too long. Each attempt copies the whole state.
const SNAPSHOT_PAUSE: Duration = Duration::from_secs(5);

impl Request {
    /// Returns an error if this request must not become a command.
    pub(crate) fn check(&self) -> Result<(), EncodeError> {
        // A command begins with these bytes, which the client chooses.
        if labnode::membership::decode(&self.id.client.to_le_bytes()).is_some() {
            return Err(EncodeError::Refused("this client id marks Raft's configurations".to_owned()));
        }
        let bytes = match &self.op {
            Op::Get { key } => key.len(),
            Op::Put { key, value } | Op::Append { key, value } => key.len() + value.len(),
        };
        if bytes > MAX_OP_BYTES { Err(EncodeError::TooLarge { limit: MAX_OP_BYTES }) } else { Ok(()) }
    }
}

/// Skips the snapshots of a state that has outgrown Raft's limit of 32 MiB.
#[derive(Debug, Default)]
pub struct SnapshotLimit {
    paused_until: Option<Instant>,
}

impl SnapshotLimit {
    /// Returns the snapshot that `encode` makes, if Raft can take it. Otherwise it logs an error, and returns
    /// `None` for the next five seconds without calling `encode`.
    pub fn attempt(&mut self, encode: impl FnOnce() -> Vec<u8>) -> Option<Vec<u8>> {
        if self.paused_until.is_some_and(|end| Instant::now() < end) {
            return None;
        }
        let snapshot = encode();
        let bytes = snapshot.len();
        if bytes > MAX_SNAPSHOT_BYTES {
            log::error!(
                "skips a snapshot of {bytes} bytes, so the log grows: the limit is {MAX_SNAPSHOT_BYTES}"
            );
            self.paused_until = Some(Instant::now() + SNAPSHOT_PAUSE);
            return None;
        }
        Some(snapshot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_pause_after_one_that_is_too_long() {
        let mut limit = SnapshotLimit::default();
        assert!(limit.attempt(|| vec![0; MAX_SNAPSHOT_BYTES + 1]).is_none());
        *limit.paused_until.as_mut().unwrap() += Duration::from_secs(3600);
        assert!(limit.attempt(|| unreachable!("encodes during the pause")).is_none());
        limit.paused_until = Some(Instant::now());
        assert!(limit.attempt(|| vec![0; MAX_SNAPSHOT_BYTES]).is_some());
    }
}
