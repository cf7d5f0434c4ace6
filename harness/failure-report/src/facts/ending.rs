//! How a run has ended: the record of its failure, also if it was ended from outside.

use labsim::{Excess, ThreadDump};
use test_cluster::events::Endpoint;
use test_cluster::rule::Violation;
use test_cluster::run::Failure;

use super::backtrace;
use super::failure_scope::About;
use super::stuck::hanging;
use crate::facts::record::RunRecord;

type RunReport = labsim::RunReport<String>;

/// Whether the simulation has ended the run at some point, which may have left the harness's locks held.
pub(crate) fn is_from_outside(report: &RunReport) -> bool {
    match report.result {
        Ok(_) => false,
        Err(labsim::RunFailure::Reported(_)) => report.excess().is_some(),
        Err(_) => true,
    }
}

/// The failure of a run that was ended from outside, with the server whose thread ran last.
pub(crate) fn of_end(report: &RunReport) -> Option<Failure> {
    let ended = report.result.as_ref().err()?;
    let server = ran_last(report).first().and_then(|thread| Endpoint::of(&thread.node).server());
    let text = match (ended, report.excess()) {
        (_, Some(Excess { headline, threads })) => {
            let threads = threads.iter().map(backtrace::of_thread).collect();
            Some(Excess { headline: headline.clone(), threads }.to_string())
        }
        // The simulation lists all threads, but the one that blocks the others says more.
        (labsim::RunFailure::Stuck(at_lock, others), _) => hanging(at_lock, others).blocker(),
        _ => None,
    };
    let text = text.unwrap_or_else(|| backtrace::of_failure(ended).to_string());
    Some(Failure { server, ..Failure::new(text, report.elapsed) })
}

/// The reason why a run failed, for the program that started the test. If the run was ended while a thread held a lock
/// of the harness, the violation says less.
pub(crate) fn violation(record: &RunRecord<'_>, report: &RunReport) -> Option<Violation> {
    report.result.as_ref().err()?;
    let about = |failure: &Failure| {
        let servers = record.events().map(|events| About::of(failure, events).servers).unwrap_or_default();
        Violation { servers, text: failure.text(), ..failure.violation.clone() }
    };
    if let Some(failure) = record.failure() {
        return Some(about(failure));
    }
    let failure = of_end(report)?;
    // A panic that came first is the likelier cause.
    Some(match report.panics.first() {
        Some(first) => Violation { place: Some(first.location.clone()), ..Violation::new(&first.message) },
        None => about(&failure),
    })
}

/// The threads that have exceeded a limit or ended the process, the most telling one first.
pub(crate) fn ran_last(report: &RunReport) -> &[ThreadDump] {
    use labsim::RunFailure::{BusyLoop, CpuLimit, MemoryLimit, OutsideWait, ProcessEnded, WallLimit};
    match &report.result {
        Err(
            BusyLoop(thread)
            | WallLimit(_, thread)
            | CpuLimit(_, thread)
            | OutsideWait(thread)
            | MemoryLimit(_, thread)
            | ProcessEnded(_, thread),
        ) => std::slice::from_ref(thread),
        _ => report.excess().map_or(&[], |excess| &excess.threads),
    }
}
