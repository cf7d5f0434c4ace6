//! Decides whether a step that a check rejects contains the mistake, and does not only show it.

use labnode::Role;

use super::{Check, disk, elections, progress};
use crate::findings::finding::Origin;
use crate::findings::steps::step::Step;

/// These checks find that something is missing on the disk. A design may save in any layer and at any later moment, so
/// a missing save has no line.
const OF_SAVES: [&Check; 6] = [
    &disk::LOST_IN_RESTART,
    &disk::RESTART_WITHOUT_SNAPSHOT,
    &disk::CANDIDACY_LOST,
    &disk::SNAPSHOT_NOT_SAVED,
    &disk::SNAPSHOT_ERASED,
    &disk::PROMISE_NOT_SAVED,
];

/// Whether the origin is a line that has run in this step, and on values that the checks have seen.
pub(in crate::findings::steps) fn is_isolated(check: &Check, step: &Step<'_>, origin: &Origin) -> bool {
    let is = |other: &Check| other.name == check.name;
    if OF_SAVES.into_iter().any(is) {
        return false;
    }
    if is(&progress::OTHER_COMMAND_APPLIED) {
        return false; // No variable shows a command, so the log may have had the wrong one.
    }
    if is(&elections::LEADS_WITHOUT_ELECTION) && step.after.role.is_none() {
        return false; // The server may have kept its role, or may have ignored it.
    }
    let has_stepped_down = step.before.role == Some(Role::Leader) && step.after.role != step.before.role;
    if is(&elections::LEADS_WITHOUT_ELECTION) && has_stepped_down {
        return false; // It may have sent the message before it changed its role, or afterwards.
    }
    if step.arrived.len() + usize::from(step.stands) > 1 {
        return false; // One message or election timeout may have left a wrong value for the next.
    }
    match origin {
        Origin::Write(position, ..) => *position == step.position,
        Origin::Sender(_) => true,
        // A function has left something out, or has given a wrong result. The mistake may be in any code below it.
        _ => false,
    }
}
