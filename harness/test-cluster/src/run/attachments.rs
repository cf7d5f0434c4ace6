//! Objects that a test attaches to its run, for reports and for checks after the run.

use std::sync::Arc;

use suite_protocol::counterexample::Chronicle;
use suite_protocol::narration::Narration;

use crate::rule::{Rule, Violation};

#[derive(Default)]
pub struct Attachments {
    pub subjects: Vec<Arc<dyn Subject>>,
    /// Checks that are made when the run is over.
    pub judges: Vec<Judge>,
    /// The suite's evidence for the review.
    pub(crate) evidence: Vec<u8>,
    /// The summaries of the subjects, if the run passed.
    pub summary: Vec<String>,
    /// Whether the test has called [`forbid_waits_with_locks`](super::Run::forbid_waits_with_locks).
    pub forbids_waits_with_locks: bool,
    /// Whether the test had made threads stall when the run failed.
    pub has_stalls: bool,
    /// The moves of the run, if it is that of a counterexample or a walk.
    pub chronicle: Chronicle,
    /// The moves of a scenario in words, for the event log.
    pub narration: Narration,
}

/// An object that the run's reports describe. In the labs this is a [`Cluster`](crate::cluster::Cluster).
pub trait Subject: Send + Sync {
    /// Describes the present state, for the report of a failure. `broken` is the rule that was broken, if any. Must not
    /// wait for the code under test.
    fn report(&self, broken: Option<&'static Rule>) -> String;
    /// The Raft state that a server has saved, if it is available without waiting.
    fn saved(&self, _server: usize) -> Option<Vec<u8>> {
        None
    }
    /// A short summary for a run that passed: "3 peers, 84 RPCs".
    fn summary(&self) -> String;
    /// Ends everything that is still running.
    fn shut_down(&self);
}

/// Checks the result of a run when the run is over. The error is the violation.
pub(crate) type Judge = Box<dyn FnOnce() -> Result<(), Violation> + Send>;
