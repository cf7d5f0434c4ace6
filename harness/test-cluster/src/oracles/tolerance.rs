//! [`Tolerance`]: decides which violations found by the oracles do not end a run.

use std::sync::Arc;

use super::{DisabledRules, Judged};
use crate::rule::Violation;

/// Says whether the run continues after a violation, and takes note of it.
type Tolerates = dyn Fn(&Violation) -> bool + Send + Sync;

/// Drops the violations under rules that are switched off, and those that the run tolerates.
#[derive(Clone, Default)]
pub(crate) struct Tolerance {
    off: DisabledRules,
    tolerates: Option<Arc<Tolerates>>,
}

impl Tolerance {
    pub(crate) fn new(
        off: DisabledRules,
        tolerates: impl Fn(&Violation) -> bool + Send + Sync + 'static,
    ) -> Self {
        Tolerance { off, tolerates: Some(Arc::new(tolerates)) }
    }

    /// Whether all rules are switched off.
    pub(super) fn is_total(&self) -> bool {
        self.off.all()
    }

    #[inline]
    pub(super) fn pass(&self, judged: Judged) -> Judged {
        let is_tolerated =
            |violation: &Violation| self.tolerates.as_ref().is_some_and(|tolerates| tolerates(violation));
        self.off
            .pass(judged)
            .or_else(|violation| if is_tolerated(&violation) { Ok(()) } else { Err(violation) })
    }
}

/// Whether runs may continue after a [tolerated violation](suite_protocol::ToleratedViolation). Call this as an
/// observer.
pub(crate) fn is_scored_by_rule() -> bool {
    crate::order::order().scores_by_rule
}
