//! [`Explainer`]: the interface between the crate that runs a test and the crate that explains its failure.
//!
//! `failure-report` implements it, and is compiled without optimisation. The runner therefore must not depend on that
//! crate.

use std::sync::OnceLock;

use labsim::RunReport;
use suite_protocol::Outcome;

use crate::events::Events;
use crate::run::{Failure, Run};
use crate::style::Style;

static EXPLAINER: OnceLock<&dyn Explainer> = OnceLock::new();

/// The form in which a failure is reported.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Length {
    /// One screen, if the full report can be written to a file.
    Short,
    Full,
}

/// The functions are in the order in which a run calls them.
pub trait Explainer: Sync {
    /// Whether a counterexample may name this check of the servers' variables.
    fn is_check(&self, name: &str) -> bool;

    /// Called before the run, and outside of it.
    fn begin(&self);

    /// Called at the start of the run.
    fn attach(&self, run: &Run);

    /// Whether the report of a run with these events uses the servers' variables.
    fn uses_variables(&self, events: &Events, _failure: Option<&Failure>) -> bool {
        events.inspection().fault.is_none()
    }

    /// Called when the run has failed, while its servers can still answer. Returns the report as far as it is known.
    fn report(&self, run: &Run, style: Style) -> String;

    /// Called after the run, and outside of it. Completes its result, and returns the data about its failure, or its
    /// evidence.
    fn complete(&self, run: &Run, style: Style, length: Length, report: &mut RunReport<String>) -> Outcome;
}

/// Sets the explainer of this process. Only the first call counts.
pub fn install(explainer: &'static dyn Explainer) {
    EXPLAINER.get_or_init(|| explainer);
}

/// Panics if no explainer is installed.
pub fn explainer() -> &'static dyn Explainer {
    *EXPLAINER.get().expect("a test program must use the crate `labtest`, which installs the explainer")
}
