//! [`Diagnosis`]: what a report says about the mistake behind a failure.

use serde::{Deserialize, Serialize};

/// Each run has one, made once. A counterexample brings its own along, so that every display can show the same.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The mistake, if the run shows more than the failure says.
    pub statement: Option<String>,
    /// The events and values that prove it.
    pub evidence: Vec<String>,
    /// The demand of the paper or the guide.
    pub demand: Option<String>,
    /// One location with what it did. Without one, the functions that ran, or the lines at which threads wait.
    pub code: Vec<String>,
}

impl Diagnosis {
    /// The lines that follow a list of moves, which takes the place of the evidence.
    pub fn below_moves(&self) -> impl Iterator<Item = String> {
        self.statement.iter().chain(&self.demand).chain(&self.code).cloned()
    }
}
