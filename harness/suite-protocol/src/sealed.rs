//! [`Sealed`]: a value whose type only its sender and its receiver know.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A value that passes through crates which do not know its type, such as the moves of a test bed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed(#[serde(with = "serde_bytes")] pub Vec<u8>);

impl Sealed {
    /// Panics if the value is no plain data.
    pub fn new(value: &impl Serialize) -> Sealed {
        Sealed(bincode::serialize(value).expect("numbers and texts can be written to memory"))
    }

    /// Returns `None` if the bytes are no such value.
    pub fn open<T: DeserializeOwned>(&self) -> Option<T> {
        bincode::deserialize(&self.0).ok()
    }
}
