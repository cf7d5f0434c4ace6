//! [`RelaxedCheck`]: a check that was off in a run, or less strict than usual.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Warning, WarningKind};

/// A check that was off in a run, or less strict than usual. This is no mistake of the code under test.
///
/// It travels as a [`Warning`] with the text `[relaxed RULE] WHY`. Programs of earlier releases would refuse a
/// new kind of warning, but they can show and store this one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RelaxedCheck {
    /// The name of the rule that the check enforces.
    pub rule: String,
    /// The reason. It is the same in every run, so that it can be shown once.
    pub why: String,
}

impl RelaxedCheck {
    /// The warning that carries it.
    pub fn encode(&self) -> Warning {
        Warning { kind: WarningKind::Suspicious, text: format!("[relaxed {}] {}", self.rule, self.why) }
    }

    /// Reads the text of a warning. Returns `None` for an ordinary warning.
    pub fn decode(text: &str) -> Option<RelaxedCheck> {
        let (rule, why) = text.strip_prefix("[relaxed ")?.split_once("] ")?;
        Some(RelaxedCheck { rule: rule.to_owned(), why: why.to_owned() })
    }
}

impl fmt::Display for RelaxedCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the rule {} was not fully checked: {}", self.rule, self.why)
    }
}
