//! How a run has ended: the record of its failure, also if it was ended from outside.

use std::time::Duration;

use labcluster::events::Endpoint;
use labcluster::out_of_line::Acquire;
use labcluster::rule::Violation;
use labcluster::run::{Failure, Run};
use labsim::ThreadDump;

use super::backtrace;
use super::failure_scope::About;
use super::stuck::hanging;

/// The failure of a run that was ended from outside, with the server whose thread ran last.
pub(crate) fn of_end(ended: &labsim::RunFailure, at: Duration) -> Failure {
    let server = ran_last(ended).and_then(|thread| Endpoint::of(&thread.node).server());
    // The simulation lists all threads, but the one that blocks the others says more.
    let blocker = match ended {
        labsim::RunFailure::Stuck(at_lock, others) => hanging(at_lock, others).blocker(),
        _ => None,
    };
    let text = blocker.unwrap_or_else(|| backtrace::of_failure(ended).to_string());
    Failure { server, ..Failure::new(text, at) }
}

/// The reason why a run failed, for the program that started the test. Returns `None` if the run was ended while it
/// recorded an event.
pub(crate) fn record(run: &Run, report: &labsim::RunReport<String>) -> Option<Violation> {
    let ended = report.result.as_ref().err()?;
    let progress = run.shared.progress.after_end(run)?;
    let events = run.shared.events.after_end(run)?;
    let about = |failure: &Failure| {
        let About { servers, .. } = About::of(failure, &events);
        Violation { servers, text: failure.text(), ..failure.objection.clone() }
    };
    if let Some(failure) = &progress.failure {
        return Some(about(failure));
    }
    let failure = of_end(ended, report.elapsed);
    // A panic that came first is the likelier cause.
    Some(match report.panics.first() {
        Some(first) => Violation { place: Some(first.location.clone()), ..Violation::new(&first.message) },
        None => about(&failure),
    })
}

/// The thread that a failure is about, if there is exactly one.
pub(crate) fn ran_last(ended: &labsim::RunFailure) -> Option<&ThreadDump> {
    match ended {
        labsim::RunFailure::BusyLoop(thread)
        | labsim::RunFailure::WallLimit(_, thread)
        | labsim::RunFailure::CpuLimit(_, thread)
        | labsim::RunFailure::OutsideWait(thread)
        | labsim::RunFailure::MemoryLimit(_, thread)
        | labsim::RunFailure::ProcessEnded(_, thread) => Some(thread),
        _ => None,
    }
}
