//! What a client sees of a store with versions: its operations, their errors and their limits.

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The maximum length of a key, in bytes.
pub const MAX_KEY_BYTES: usize = 1024;

/// The maximum length of a value, in bytes.
pub const MAX_VALUE_BYTES: usize = 65_536;

/// A store whose keys have versions. Both operations block until they have an answer.
pub trait Store: Send + Sync {
    /// Returns the value and the version of `key`, or `None` if the key is missing.
    fn get(&self, key: &str) -> Option<(String, u64)>;

    /// Gives `key` this value if the key has this version, which then rises by one. Version 0 creates a key.
    fn put(&self, key: &str, value: &str, version: u64) -> Result<(), PutError>;
}

/// Why a put has not taken effect, or may not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, Serialize, Deserialize)]
pub enum PutError {
    /// The put had no effect.
    #[error("the key is missing, and only version 0 creates a key")]
    NoKey,
    /// The put had no effect.
    #[error("the key has another version")]
    Version,
    /// The put has taken effect once, or not at all. Only a clerk returns this error, never a server.
    #[error("the key has another version, perhaps because of an earlier request of this put")]
    Maybe,
    /// The clerk has not sent the put.
    #[error("a key may have {MAX_KEY_BYTES} bytes and a value {MAX_VALUE_BYTES}")]
    TooLarge,
}

/// Returns [`PutError::TooLarge`] if the key or the value is above its limit.
pub fn check_size(key: &str, value: &str) -> Result<(), PutError> {
    if key.len() > MAX_KEY_BYTES || value.len() > MAX_VALUE_BYTES {
        return Err(PutError::TooLarge);
    }
    Ok(())
}
