//! Keys with their values and versions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::store::PutError;

/// The state of a store. It has no lock and does no I/O, so later labs can put it into a state machine.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Table {
    /// The value and the version of each key.
    entries: BTreeMap<String, (String, u64)>,
}

impl Table {
    /// Returns the value and the version of `key`, or `None` if the key is missing.
    pub fn get(&self, key: &str) -> Option<(String, u64)> {
        self.entries.get(key).cloned()
    }

    /// Gives `key` this value if the key has this version, which then rises by one. Version 0 creates a key.
    ///
    /// # Errors
    /// [`PutError::NoKey`] or [`PutError::Version`]. The table is then unchanged.
    pub fn put(&mut self, key: &str, value: &str, version: u64) -> Result<(), PutError> {
        match self.entries.get_mut(key) {
            Some(entry) if entry.1 == version => *entry = (value.to_owned(), version + 1),
            Some(_) => return Err(PutError::Version),
            None if version == 0 => _ = self.entries.insert(key.to_owned(), (value.to_owned(), 1)),
            None => return Err(PutError::NoKey),
        }
        Ok(())
    }
}
