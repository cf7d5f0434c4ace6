//! [`Violation`]: the reason why a run failed, in the form used within the run.

pub use suite_protocol::rules::Rule;

/// The reason why a run failed. Within the run it refers to the whole rule, not just to the rule's name.
pub type Violation = suite_protocol::Violation<&'static Rule>;

/// The verdict of an oracle on an event, or of a check.
pub type Judged = Result<(), Box<Violation>>;

/// Formats a violation as reports show it: its text and its rule.
pub(crate) fn in_words(violation: &Violation) -> String {
    violation.rule.map_or(violation.text.clone(), |rule| format!("{}\n{rule}", violation.text))
}
