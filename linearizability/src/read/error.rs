//! [`ReadError`]: why a file cannot be read, and where.

use thiserror::Error;

/// An error in a file, with its position.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("line {line}, column {column}: {message}")]
pub struct ReadError {
    /// Line number, from 1.
    pub line: usize,
    /// Column in characters, from 1.
    pub column: usize,
    /// The expected content, and the content of the file.
    pub message: String,
}

/// Line and column, each from 1.
pub(super) type Position = (usize, usize);

impl ReadError {
    pub(super) fn new((line, column): Position, message: impl Into<String>) -> Self {
        ReadError { line, column, message: message.into() }
    }
}
