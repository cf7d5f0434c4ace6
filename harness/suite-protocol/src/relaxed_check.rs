//! [`RelaxedCheck`]: a check that was off in a run, or less strict than usual.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Stands for the rule in a limitation of the simulator, which affects all rules.
const SIMULATOR: &str = "simulator";

/// A check that was off in a run, or less strict than usual. This is no mistake of the code under test.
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
}

impl fmt::Display for RelaxedCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_limitation() {
            return f.write_str(&self.why);
        }
        write!(f, "the rule {} was not fully checked: {}", self.rule, self.why)
    }
}
