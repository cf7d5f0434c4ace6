//! [`ShownFailure`]: what a student learns of a run that went wrong.

use std::fmt;

use lab_core::starter::student_files::is_student_file;
use suite_protocol::rules::{self, Rule};

use crate::runs::results::ViolationLocation;

/// The fixed parts of the messages with which Rust itself panics.
const RUST_PANICS: [&str; 14] = [
    "attempt to add with overflow",
    "attempt to subtract with overflow",
    "attempt to multiply with overflow",
    "attempt to divide by zero",
    "attempt to calculate the remainder with a divisor of zero",
    "index out of bounds",
    "out of range for slice",
    "called `Option::unwrap()` on a `None` value",
    "called `Result::unwrap()` on an `Err` value",
    "assertion failed",
    "assertion `left == right` failed",
    "assertion `left != right` failed",
    "entered unreachable code",
    "not yet implemented",
];

pub(super) enum ShownFailure {
    /// The seed is published. `command` repeats the run.
    Published {
        seed: u64,
        headline: String,
        report: String,
        command: String,
    },
    Secret(SecretFailure),
}

/// A failure under a secret seed. It keeps no text of its run, because the student's code can write the seed into a
/// message or a command, in any encoding.
pub(super) struct SecretFailure {
    rule: Option<&'static Rule>,
    panic: Option<&'static str>,
    place: Option<ViolationLocation>,
}

impl SecretFailure {
    pub(super) fn new(
        rule: Option<&str>,
        headline: &str,
        place: Option<&ViolationLocation>,
    ) -> SecretFailure {
        let panic = RUST_PANICS.into_iter().find(|it| headline.contains(it));
        SecretFailure { rule: rule.and_then(rules::named), panic, place: place.cloned() }
    }
}

impl fmt::Display for SecretFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.rule, self.panic) {
            (Some(rule), _) => write!(f, "it breaks {rule}")?,
            (None, Some(panic)) => write!(f, "a panic, \"{panic}\"")?,
            (None, None) => write!(f, "a panic, a failed check or an exceeded limit")?,
        }
        match &self.place {
            None | Some(ViolationLocation { is_certain: false, .. }) => Ok(()),
            Some(ViolationLocation { at, .. }) if is_student_file(at) => write!(f, ", at {at}"),
            Some(ViolationLocation { at, .. }) => write!(f, ", noticed at {at}"),
        }
    }
}
