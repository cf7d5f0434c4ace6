//! What a service gives to the library, and the errors that it gets back.

use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;

/// The maximum length of a command in the log, in bytes: the encoded operation, and whatever identifies it.
pub const MAX_OP_BYTES: usize = 1_000_000;

/// The state of a service. Every server has a copy, and applies the same operations to it in the same order.
pub trait StateMachine: Send + 'static {
    /// A request to read or change the state.
    type Op: Serialize + DeserializeOwned + Send + 'static;
    /// The result of an operation.
    type Reply: Send + 'static;

    /// Executes an operation. The result and the new state must depend only on the operation and the old state.
    fn apply(&mut self, op: Self::Op) -> Self::Reply;

    /// Encodes the whole state.
    fn snapshot(&self) -> Vec<u8>;

    /// Replaces the whole state with one that `snapshot` has returned, on this server or on another.
    fn restore(&mut self, snapshot: &[u8]);
}

/// Why `submit` has no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SubmitError {
    /// The operation may be executed nevertheless.
    #[error("this server does not lead, has lost the lead or was killed")]
    WrongLeader,
    /// The operation is never executed.
    #[error("an encoded operation may have {MAX_OP_BYTES} bytes")]
    TooLarge,
}
