//! Completes a failure at the moment at which it happens: its cause, and the events that show it.

use test_cluster::out_of_line::Acquire;
use test_cluster::run::Run;

use super::case::Case;
use super::raft::unasked_entry;
use super::search::cause;
use super::threads::busy_loop::Spinner;
use crate::facts::history::History;
use crate::facts::lost_entry::damage;

/// Adds the cause to the run's failure, if the history shows it.
pub fn explain(run: &Run) {
    labsim::observe(|| {
        let spinner = Spinner::of(run);
        let mut progress = run.shared.progress.acquire();
        let Some(failure) = &mut progress.failure else { return };
        if spinner.is_some_and(|spinner| spinner.take_over(failure)) {
            return;
        }
        let lives = run.shared.lives.acquire();
        let (slow, stalls) = (lives.slow.clone(), lives.all.iter().any(|life| life.stalls()));
        drop(lives);
        run.shared.attached.acquire().has_stalls = stalls;
        let events = run.shared.events.acquire();
        unasked_entry::explain(failure, &events);
        let found = History::with(&events, |history| {
            cause(&Case { slow: &slow, stalls, ..Case::of(failure, &events, history) })
        });
        found.into_iter().for_each(|cause| failure.explain(cause));
        let evidence = &mut failure.violation.evidence;
        evidence.extend(events.disproved().and_then(|(server, index)| damage(server, index, &events)));
        evidence.sort_unstable();
        evidence.dedup();
    });
}
