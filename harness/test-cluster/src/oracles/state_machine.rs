//! **State Machine Safety.** "If a server has applied a log entry at a given index to its state machine, no other
//! server will ever apply a different log entry for the same index" (figure 3; section 5.4.3).
//!
//! The record of applied entries compares the servers with each other. This oracle compares each server with the log:
//! the entry applied at an index must be the one that a leader has said is committed there.
//!
//! Harm: two replicas give different answers. A snapshot with the term of a conflicting entry shows that the server has
//! kept that entry's term, so it rejects the leader's next entries, and misjudges candidates.
//!
//! Why it has no false positives: the entry committed at an index never changes (Leader Completeness), and an
//! entry has one command (Log Matching).
//!
//! Habit: a snapshot reaches the service with a term that no entry at its index has, such as the leader's own. The data
//! are right. If the log has the wrong term too, other oracles see that in the server's messages.

use super::leader_completeness::LeaderCompleteness;
use super::log_matching::LogMatching;
use super::rules::STATE_MACHINE as RULE;
use super::{Habit, Judged, Warnings, Witness};
use crate::events::{EventKind, EventView};

pub(crate) fn see(
    seen: &EventView<'_>,
    log: &LogMatching,
    completeness: &LeaderCompleteness,
    warnings: &Warnings,
) -> Judged {
    match *seen.what {
        EventKind::Apply { life, index, command } => {
            let Some((term, committed)) = completeness.committed(index) else { return Ok(()) };
            match log.command(index, term) {
                Some(agreed) if agreed != command => {
                    let received = format!("Server {} had received that entry, too", life.server);
                    Witness::of(seen.observed())
                        .with(command)
                        .although(format_args!(
                            "a leader's message marks {agreed} of term {term} as committed there"
                        ))
                        .citing([committed])
                        .note(log.has_reached(life.server, index, term).then_some(received))
                        .index(index)
                        .term(term)
                        .breaks(&RULE)
                }
                _ => Ok(()),
            }
        }
        EventKind::ApplySnapshot { index, term, .. } => match completeness.committed(index) {
            Some((committed, _)) if committed != term && log.command(index, term).is_none() => {
                warnings.habit(Habit::WrongTermForService);
                Ok(())
            }
            Some((committed, event)) if committed != term => Witness::of(seen.observed())
                .with(format_args!("term {term}"))
                .although(format_args!(
                    "a leader's message marks an entry of term {committed} as committed there"
                ))
                .citing([event])
                .note(Some(format!("A conflicting entry {index} had term {term}")))
                .index(index)
                .term(term)
                .breaks(&RULE),
            _ => Ok(()),
        },
        _ => Ok(()),
    }
}
