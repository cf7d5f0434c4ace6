//! Checks the inputs of an action before it is blamed.
//!
//! A finder names the action in which a wrong value showed. That action may only have passed the value on. So each of
//! its inputs is checked, and if one was wrong already, the blame moves to the action that made it. This repeats,
//! across servers and restarts.
//!
//! | input | is held against | leads back to |
//! |---|---|---|
//! | a [`message`] | the disk and the log of its sender | the action that sent it |
//! | the [`disk`] | the server's promises before its crash | the action that did not save, or saved wrongly |
//! | the [`state`] | the server's last right output | a restart since then |
//!
//! The last action is the cause if the run shows that its inputs were right. Otherwise it is where the bug showed.

mod disk;
mod message;
mod state;

use labcluster::events::{Content, EventKind};
use labcluster::oracles::rules;
use labcluster::rule::Rule;

use super::case::Case;
use super::finding::{Finding, Origin};
use crate::facts::action::{Action, Trigger};

/// Returns the finding against the action that made one input wrong, if that input was wrong.
type InputCheck = fn(&Finding, &Case<'_>) -> Option<Finding>;

/// The most direct evidence first.
const INPUT_CHECKS: &[InputCheck] = &[
    message::wrong_snapshot,
    message::needless_refusal,
    disk::erased_snapshot,
    disk::unsaved_change,
    state::restart,
];

/// Follows a finding back to the earliest action that is known to be wrong.
pub(super) fn trace(mut finding: Finding, case: &Case<'_>) -> Finding {
    // Each move goes back in time, so this ends.
    while let Some(earlier) = INPUT_CHECKS
        .iter()
        .find_map(|check| check(&finding, case).filter(|earlier| earlier.event < finding.event))
    {
        finding = earlier;
    }
    state::judge(&mut finding, case);
    finding.rule = rule_of_action(&finding, case).or(finding.rule);
    finding
}

/// The inputs that the blamed action itself has handled.
fn triggers<'a>(finding: &'a Finding, case: &Case<'a>) -> Vec<Action<'a>> {
    let events = match &finding.origin {
        Origin::Handler(event) | Origin::Start(event) | Origin::Restart(event) => std::slice::from_ref(event),
        Origin::Write(position, ..) => &case.events.inspection().steps[*position].events,
        _ => &[],
    };
    events.iter().filter_map(Action::of).collect()
}

/// The guide teaches snapshots in steps of their own, whichever rule they have broken. The same holds for the fields
/// of a request.
fn rule_of_action(finding: &Finding, case: &Case<'_>) -> Option<&'static Rule> {
    if let Origin::Sender(event) = &finding.origin {
        return match (&event.what, event.seen().sent) {
            (EventKind::ApplySnapshot { .. }, _) | (_, Some((.., Content::InstallSnapshot(_)))) => {
                Some(&rules::SNAPSHOT_BOUNDARY)
            }
            _ if finding.rule != Some(&rules::CONSISTENCY_CHECK) => None,
            (_, Some((.., Content::RequestVote(_)))) => Some(&rules::ELECTION_RESTRICTION),
            _ => Some(&rules::APPEND_ONLY),
        };
    }
    let [action] = triggers(finding, case)[..] else { return None };
    match (action.trigger, &action.event.what) {
        (Trigger::Request("InstallSnapshot") | Trigger::Reply("InstallSnapshot"), _)
        | (_, EventKind::Start { snapshot_bytes: 1.., .. }) => Some(&rules::SNAPSHOT_BOUNDARY),
        (Trigger::Restart, _) => Some(&rules::PERSIST_BEFORE_ANSWER),
        _ => None,
    }
}
