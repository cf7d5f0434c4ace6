//! Results in the output directory. They save work, so a file that cannot be read counts as missing.

use std::path::Path;
use std::{fs, io};

use lab_core::system::files::write_whole;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A result. It is valid while its key stays the same.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Stored<T> {
    /// See [`Bench::key`](crate::bench::Bench::key).
    pub(super) key: u64,
    #[serde(alias = "found", alias = "fate", alias = "tests")]
    pub(super) result: T,
}

pub(super) fn read<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

pub(super) fn write(path: &Path, results: &impl Serialize) -> io::Result<()> {
    write_whole(path, serde_json::to_string(results)?)
}
