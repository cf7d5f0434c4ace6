//! [`Basis`]: how we know a value or a location.

/// The most reliable first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Basis {
    /// The run has shown it: in a stack, at a watchpoint, or through `Inspect`.
    Observed,
    /// It follows from the messages, or from the lines that ran and the names that the contract fixes.
    Inferred,
}

impl Basis {
    /// Its name in an event log.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Basis::Observed => "observed",
            Basis::Inferred => "inferred",
        }
    }
}
