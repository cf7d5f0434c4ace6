//! **One change at a time.** A leader appends a configuration only if it differs from its latest one by one server, if
//! that one is committed (thesis, section 4.1), and if the leader has committed an entry of its own term (the
//! correction of 2015). Otherwise two configurations may be in use whose majorities do not overlap.
//!
//! Harm: of four members, a leader adds a fifth and crashes. The next leader adds a sixth instead, and commits with a
//! majority that the first one does not need. The first is elected again, and replaces those entries. Two changes of
//! one leader allow the same.
//!
//! Why it has no false positives: it asks the oracle of the commit rule what the leader can know to be
//! committed, and that is generous. It is judged when `change` returns, by the configuration before the change.

use super::commit_rule::CommitRule;
use super::rules::ONE_CHANGE as RULE;
use super::{CustomMessages, Judged, Witness};
use crate::events::{Configurations, EventKind, EventView};

pub(crate) fn see(
    seen: &EventView<'_>,
    configurations: &Configurations,
    commits: &CommitRule,
    custom: &CustomMessages,
) -> Judged {
    let EventKind::Accept { life, index, term, command, .. } = *seen.what else { return Ok(()) };
    let Some(members) = command.members().filter(|_| configurations.can_change()) else { return Ok(()) };
    let leader = life.server;
    let Some((at, Some(before))) = configurations.of_reign(term).take_while(|(at, _)| *at < index).last()
    else {
        return Ok(());
    };
    let differences = (0..64).filter(|&server| before.contains(server) != members.contains(server)).count();
    let fact = if differences != 1 {
        format!(
            "that differs by {differences} servers from its previous configuration, inferred to be {before}"
        )
    } else if commits.can_have_committed((leader, term), at, before, custom) {
        return Ok(());
    } else if at == 0 {
        format!("no majority had acknowledged an entry of term {term}")
    } else {
        format!("no majority had acknowledged the configuration {before} at index {at}")
    };
    let witness = Witness::of(seen.observed()).with(format_args!("for the members {members}")).although(fact);
    witness.index(index).term(term).breaks(&RULE)
}
