//! [`Signature`]: what is known of the reason for a failure. Failures with equal signatures are reported together.
//!
//! Different bugs break the same rule, and most checks are in helpers that many tests share. So neither the rule
//! nor the location of a check makes two failures alike.

use super::run::FinishedRun;
use crate::starter::student_files::is_student_file;

/// Different bugs can have equal signatures, so reports say only what the failures share: see [`Signature::shared`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Signature {
    /// The student's own code panicked at this location.
    Panic { place: String, diagnosis: Option<String> },
    /// The hint with this name has recognised a mistake.
    Diagnosis { rule: Option<String>, name: String },
    /// Only the symptom is known.
    Message { rule: Option<String>, place: Option<String>, text: String },
}

impl Signature {
    pub fn of(run: &FinishedRun) -> Signature {
        let (rule, diagnosis) = (run.violation.rule.clone(), run.diagnosis.clone());
        match (run.violation.place.clone(), diagnosis) {
            (Some(place), diagnosis) if rule.is_none() && is_student_file(&place.replace('\\', "/")) => {
                Signature::Panic { place, diagnosis }
            }
            (_, Some(name)) => Signature::Diagnosis { rule, name },
            (place, None) => Signature::Message { rule, place, text: run.violation.text.clone() },
        }
    }

    /// The feature that all failures with this signature share, in words.
    pub fn shared(&self) -> &'static str {
        match self {
            Signature::Panic { .. } => "a panic at the same location",
            Signature::Diagnosis { .. } => "the same diagnosis",
            Signature::Message { .. } => "the same message",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause(text: &str, rule: &str, place: &str, diagnosis: &str) -> Signature {
        let some = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let mut run = FinishedRun::unknown(text);
        (run.violation.rule, run.violation.place, run.diagnosis) = (some(rule), some(place), some(diagnosis));
        Signature::of(&run)
    }

    /// Regression test: all failures under one rule had "the same cause", and only one of them was reported.
    #[test]
    fn a_rule_or_a_shared_check_is_no_cause() {
        let check = "raft/tests/config.rs:9:5";
        assert_ne!(
            cause("a is late", "no-agreement", check, ""),
            cause("b is late", "no-agreement", check, "")
        );
        assert_ne!(
            cause("late", "no-agreement", check, "idle"),
            cause("late", "no-agreement", check, "rivals")
        );
        assert_ne!(cause("a is wrong", "", check, ""), cause("b is wrong", "", check, ""));
    }

    #[test]
    fn failures_are_alike_by_panic_diagnosis_or_message() {
        for (one, other, shared) in [
            (
                cause("1", "", "raft/src/a.rs:1:2", ""),
                cause("2", "", "raft/src/a.rs:1:2", ""),
                "a panic at the same location",
            ),
            (
                cause("1", "", r"raft\src\a.rs:1:2", ""),
                cause("2", "", r"raft\src\a.rs:1:2", ""),
                "a panic at the same location",
            ),
            (cause("1", "x", "t.rs:1:1", "idle"), cause("2", "x", "t.rs:2:1", "idle"), "the same diagnosis"),
            (cause("1", "x", "", ""), cause("1", "x", "", ""), "the same message"),
        ] {
            assert_eq!((&one, one.shared()), (&other, shared));
        }
    }
}
