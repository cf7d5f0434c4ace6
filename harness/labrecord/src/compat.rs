//! The names of earlier releases. Our own code does not use them.

use crate::Violation;
pub use crate::Violation as Objection;
use crate::trim::{Part, TrimmedRun};

/// The former name of [`TrimmedRun`].
#[deprecated(note = "it is called `TrimmedRun` now")]
pub type Course = TrimmedRun;

impl Part {
    /// The former names of two parts.
    #[deprecated(note = "it is called `MessageFaults` now")]
    #[allow(non_upper_case_globals, missing_docs, reason = "it was a variant")]
    pub const Mishaps: Part = Part::MessageFaults;
    #[deprecated(note = "it is called `ServerFaults` now")]
    #[allow(non_upper_case_globals, missing_docs, reason = "it was a variant")]
    pub const Deeds: Part = Part::ServerFaults;
}

impl Violation {
    /// Like [`key`](Violation::key), but a headline keeps its numbers.
    #[deprecated(note = "use `key`")]
    pub fn cause(&self) -> String {
        if self.rule.is_none() && self.place.is_none() { self.headline().to_owned() } else { self.key() }
    }
}
