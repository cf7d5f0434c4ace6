//! The files of a tree in memory, and what may be wrong with them.

use std::collections::BTreeMap;
use std::sync::Arc;

/// Files by their paths relative to the root, with `/` as the separator.
pub type Files = BTreeMap<String, Arc<[u8]>>;

/// A mistake in a course's files.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum StarterError {
    #[error("{0} is not among the course's files")]
    Missing(&'static str),
    #[error("{0} is not text")]
    NotText(&'static str),
    #[error("Cargo.lock cannot be read: {0}")]
    Lock(String),
    #[error("{0} cannot be read: {1}")]
    Manifest(String, String),
    #[error("the staff have chosen course {0}: leave out `--course`")]
    OtherCourse(&'static str),
}
