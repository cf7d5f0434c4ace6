//! [`RunRecord`]: all that a report reads of a run that is over.

use suite_protocol::counterexample::Chronicle;
use suite_protocol::narration::Narration;
use test_cluster::events::Events;
use test_cluster::out_of_line::{Acquire, Guard};
use test_cluster::run::log_buffer::LogBuffer;
use test_cluster::run::{Failure, Phase, Run, RunProgress, ServerCall};

/// The record of a run. If the run was ended from outside, one of its threads may hold a lock for good, and that part
/// is missing. The run's parts stay locked while the record exists.
pub(crate) struct RunRecord<'a> {
    /// Only for its name, its seed and its files.
    pub(crate) run: &'a Run,
    progress: Option<Guard<'a, RunProgress>>,
    events: Option<Guard<'a, Events>>,
    lines: Option<Guard<'a, LogBuffer>>,
    pub(crate) phases: Vec<Phase>,
    /// The calls into servers that have not returned.
    pub(crate) calls: Vec<ServerCall>,
    /// Whether the test had made threads stall when the run failed.
    pub(crate) has_stalls: bool,
    pub(crate) chronicle: Chronicle,
    pub(crate) narration: Narration,
}

impl<'a> RunRecord<'a> {
    pub(crate) fn of(run: &'a Run) -> RunRecord<'a> {
        let shared = &run.shared;
        let mut events = shared.events.after_end(run);
        // Recording is still open if the run was ended from outside.
        events.iter_mut().for_each(|events| events.close());
        let attached = shared.attached.after_end(run);
        RunRecord {
            run,
            progress: shared.progress.after_end(run),
            events,
            lines: shared.lines.after_end(run),
            phases: shared.phases.after_end(run).map(|phases| phases.clone()).unwrap_or_default(),
            calls: shared.lives.after_end(run).map(|lives| lives.calls.clone()).unwrap_or_default(),
            has_stalls: attached.as_ref().is_some_and(|attached| attached.has_stalls),
            chronicle: attached.as_ref().map(|attached| attached.chronicle.clone()).unwrap_or_default(),
            narration: attached.as_ref().map(|attached| attached.narration.clone()).unwrap_or_default(),
        }
    }

    /// `None` also if the run was ended from outside.
    pub(crate) fn failure(&self) -> Option<&Failure> {
        self.progress.as_ref()?.failure.as_ref()
    }

    /// For the causes that are found last.
    pub(crate) fn failure_mut(&mut self) -> Option<&mut Failure> {
        self.progress.as_mut()?.failure.as_mut()
    }

    pub(crate) fn events(&self) -> Option<&Events> {
        self.events.as_deref()
    }

    /// The last log lines.
    pub(crate) fn lines(&self) -> Option<&LogBuffer> {
        self.lines.as_deref()
    }
}
