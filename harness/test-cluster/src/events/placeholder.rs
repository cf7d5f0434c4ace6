//! [`Placeholder`]: decides whether `log_terms` begins with a dummy entry, and takes it out.
//!
//! Many logs keep a dummy at position 0. It has term 0 at first, and later stands for the snapshot's last entry. No
//! real entry has term 0, so the first variables of a run show whether `inspect` includes it. All servers run the same
//! code, so that reading holds for the whole run.

use labnode::Variables;

use super::{Event, EventKind, Values};

/// How a run's `log_terms` are read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Placeholder {
    is_included: bool,
    /// Whether `snapshot_term` has had a value. If it never has one, only the placeholder keeps that term.
    has_snapshot_term: bool,
}

impl Placeholder {
    /// Decides by the first variables of a run.
    pub(super) fn of(first: &Variables) -> Placeholder {
        let is_included = first.snapshot_index == 0 && first.log_terms.first() == Some(&0);
        Placeholder { is_included, has_snapshot_term: false }
    }

    /// The variables without the placeholder.
    pub(super) fn remove(&mut self, mut variables: Variables) -> Values {
        self.has_snapshot_term |= variables.snapshot_term > 0;
        if self.is_included && !variables.log_terms.is_empty() {
            let term = variables.log_terms.remove(0);
            if variables.snapshot_index > 0 && !self.has_snapshot_term {
                variables.snapshot_term = term;
            }
        }
        Values::of(variables)
    }

    /// The sign that the log has lost or gained a placeholder, as the end of a sentence that begins with the server.
    /// The step with these `events` has led from `before` to `variables`.
    pub(super) fn misfit(&self, before: &Values, variables: &Variables, events: &[Event]) -> Option<String> {
        let Variables { snapshot_index, snapshot_term, log_terms, .. } = variables;
        let shown = || {
            let log = match log_terms.first() {
                Some(term) => format!("log_terms of length {} that begin with {term}", log_terms.len()),
                None => "empty log_terms".to_owned(),
            };
            format!("showed {log}, with snapshot_index {snapshot_index} and snapshot_term {snapshot_term}")
        };
        if self.is_included {
            // Terms never fall along a log. So a lower term than the snapshot's can only be the placeholder's.
            let follows_snapshot = |first: &u64| *snapshot_term > 0 && first > snapshot_term;
            let is_lost = log_terms.first().is_none_or(follows_snapshot);
            return is_lost.then(|| format!("{}, but the log began with a placeholder at first", shown()));
        }
        let first = *log_terms.first().filter(|_| *snapshot_index > 0)?;
        if first == 0 {
            return Some(format!("{}, but the log had no placeholder at first", shown()));
        }
        // A placeholder with the snapshot's term looks like an entry, until `start` counts one entry less.
        let mut inputs = events.iter().filter(|event| event.seen().sent.is_none());
        let (EventKind::Accept { index, .. }, None) = (&inputs.next()?.what, inputs.next()) else {
            return None; // The step is more than one call of `start`.
        };
        let last = snapshot_index.saturating_add(log_terms.len() as u64);
        (first == *snapshot_term && *index == before.end().0 && *index == last - 1)
            .then(|| format!("{}, but `start` had just returned index {index}", shown()))
    }
}
