//! [`Unchecked`]: the checks that runs in real time have left out, for the last lines of the output.

use std::collections::BTreeSet;

use suite_protocol::Notes;

/// The filter with which `cargo lab run` runs a test in virtual time on any system.
#[derive(Clone)]
pub struct Remedy(pub String);

impl Remedy {
    pub(super) fn line(&self) -> String {
        format!("to check everything, in virtual time: cargo lab run {}", self.0)
    }
}

/// The checks that the tests of this process have left out.
#[derive(Default)]
pub(super) struct Unchecked {
    rules: BTreeSet<String>,
    filters: BTreeSet<String>,
}

impl Unchecked {
    /// Adds a run.
    pub(super) fn add(&mut self, notes: &Notes, remedy: Option<&Remedy>) {
        self.rules.extend(notes.relaxed.iter().map(|check| check.rule.clone()));
        self.filters.extend(remedy.map(|Remedy(filter)| filter.clone()));
    }

    /// The lines to show, with the command last.
    pub(super) fn text(self) -> String {
        let mut lines = vec!["note: in real time, no thread stalls and no lock is checked".to_owned()];
        if !self.rules.is_empty() {
            lines.push(format!("  rules not fully checked: {}", Vec::from_iter(self.rules).join(", ")));
        }
        let filter = Vec::from_iter(self.filters).join(" ");
        lines.extend((!filter.is_empty()).then(|| Remedy(filter).line()));
        lines.join("\n")
    }
}
