//! Keys with their values and versions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::store::PutError;

/// The state of a store. It has no lock and does no I/O, so later labs can put it into a state machine.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Table {
    // KV2: the value and the version of each key.
}

impl Table {
    /// Returns the value and the version of `key`, or `None` if the key is missing.
    pub fn get(&self, key: &str) -> Option<(String, u64)> {
        todo!("KV2: write Table::get in labs-2026/kvsingle/src/table.rs: look a key up")
    }

    /// Gives `key` this value if the key has this version, which then rises by one. Version 0 creates a key.
    ///
    /// # Errors
    /// [`PutError::NoKey`] or [`PutError::Version`]. The table is then unchanged.
    pub fn put(&mut self, key: &str, value: &str, version: u64) -> Result<(), PutError> {
        todo!("KV2: write Table::put in labs-2026/kvsingle/src/table.rs: write a key if its version matches")
    }
}
