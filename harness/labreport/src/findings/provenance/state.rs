//! Lists the actions that may have damaged the state of a server before the suspected one began.
//!
//! The checks of the variables have judged every earlier action. Without variables, any action since the server's last
//! right output may have damaged the state.

use labcluster::events::Number;
use labcluster::text::seconds;

use crate::facts::action::{Action, Trigger, summary};
use crate::findings::case::Case;
use crate::findings::finding::{Finding, Kind, Origin};

/// The server's actions after its last right output, and before the suspected one.
pub(super) fn since_last_right<'a>(finding: &Finding, case: &Case<'a>) -> Vec<Action<'a>> {
    let Some((server, last_right)) = finding.server.zip(finding.last_right) else { return Vec::new() };
    Action::all(server, last_right + 1..finding.event.saturating_sub(1), case.history)
}

/// A restart replaces the whole state, so a value that was right before it and wrong after it points there.
pub(super) fn restart(finding: &Finding, case: &Case<'_>) -> Option<Finding> {
    if matches!(finding.origin, Origin::Restart(_)) {
        return None;
    }
    let replaces_state =
        |action: &Action<'_>| [Trigger::Restart, Trigger::INSTALL_SNAPSHOT].contains(&action.trigger);
    let last = since_last_right(finding, case).into_iter().rfind(replaces_state)?;
    if last.trigger != Trigger::Restart {
        return None;
    }
    let mut moved = finding.clone();
    list_suspects(&mut moved, case);
    // The text of a decision is about its own function.
    moved.kind = if moved.kind == Kind::Decision { Kind::Cause } else { moved.kind };
    Some(Finding { last_right: None, ..moved.shown_in(last.server, last.into()) })
}

/// Adds the actions since the server's last right output. Even if there are none, a timer may have changed its state
/// without an event, so the inputs of the suspected action are unknown.
pub(super) fn list_suspects(finding: &mut Finding, case: &Case<'_>) {
    let Some((server, right)) =
        finding.server.zip(finding.last_right.and_then(|event| case.events.get(event)))
    else {
        return;
    };
    let between = since_last_right(finding, case);
    let is_only = |trigger| between.iter().all(|action| action.trigger == trigger);
    finding.has_right_inputs = false;
    let Some(last) = between.last() else { return };
    finding.suspects = Some(format!(
        "suspects among server {server}'s inputs since {}: {}",
        seconds(right.at),
        summary(&between)
    ));
    finding.evidence.extend(finding.suspects.clone());
    // Something that the server has failed to do shows in no action.
    if finding.event == Number::MAX && matches!(finding.origin, Origin::Unknown) && is_only(last.trigger) {
        *finding = finding.clone().shown_in(server, (*last).into());
    }
}
