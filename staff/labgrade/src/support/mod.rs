//! Helpers that know nothing of grades: sources in memory, texts, progress and processes.

pub(crate) mod lock;
pub(crate) mod moment;
#[cfg(test)]
#[path = "../../tests/packing/mod.rs"]
pub(crate) mod packing;
pub(crate) mod private;
pub(crate) mod process;
pub(crate) mod text;

pub(crate) use labgrade_shared::{interrupted_build, progress, tree};
