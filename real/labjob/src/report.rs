//! A job's errors.

use std::io;
use std::path::Path;

#[derive(Debug, thiserror::Error)]
pub(crate) enum JobError {
    /// The student's code has failed.
    #[error("{0}. `cargo lab run MR1` tests your code")]
    Solution(String),
    #[error(transparent)]
    System(#[from] io::Error),
    #[error("interrupted; no output was written")]
    Interrupted,
}

impl JobError {
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            JobError::Solution(_) => 1,
            JobError::System(_) => 2,
            JobError::Interrupted => 130,
        }
    }
}

/// Returns a function that adds the failed action (`verb`) and the file's name to an error.
pub(crate) fn cannot(verb: &str, file: impl AsRef<Path>) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("cannot {verb} {:?}: {error}", file.as_ref()))
}
