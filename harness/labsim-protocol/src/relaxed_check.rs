//! [`RelaxedCheck`]: a check that was off in a run, or less strict than usual.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Warning, WarningKind};

/// Stands for the rule in a limitation of the simulator, which affects all rules.
const SIMULATOR: &str = "simulator";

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
    /// A limitation: a mechanism of the simulator that does not work in this build or on this machine. `why` is a
    /// whole sentence, with the effect on the tests.
    pub fn limitation(why: String) -> RelaxedCheck {
        RelaxedCheck { rule: SIMULATOR.to_owned(), why }
    }

    /// Whether this is a [limitation](Self::limitation), and not about one rule.
    pub fn is_limitation(&self) -> bool {
        self.rule == SIMULATOR
    }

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
        if self.is_limitation() {
            return f.write_str(&self.why);
        }
        write!(f, "the rule {} was not fully checked: {}", self.rule, self.why)
    }
}
