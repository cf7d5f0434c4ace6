//! [`Doubt`]: the reason why a report does not use the servers' variables.

/// The reason, and the variables that it is about.
#[derive(Clone, Debug)]
pub(crate) struct Doubt {
    pub(crate) kind: DoubtKind,
    /// The facts of the run, as the end of a sentence that begins with "because".
    pub(crate) reason: String,
    /// The names of fields of [`labnode::Variables`].
    pub(crate) fields: Vec<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DoubtKind {
    /// A call of `inspect` gave no result, or changed the run.
    Unreadable,
    /// The checks need a variable that never left its default.
    LeftOut,
    /// The values do not fit the server's actions. Either may be wrong.
    Contradiction,
    /// The log has a placeholder only at times.
    Placeholder,
}

impl Doubt {
    /// `fault` ends a sentence about `inspect()`.
    pub(crate) fn unreadable(fault: &str) -> Doubt {
        Doubt { kind: DoubtKind::Unreadable, reason: format!("`inspect()` {fault}"), fields: Vec::new() }
    }

    /// The whole sentence.
    pub(crate) fn text(&self) -> String {
        format!("your variables were not used, because {}", self.reason)
    }
}
