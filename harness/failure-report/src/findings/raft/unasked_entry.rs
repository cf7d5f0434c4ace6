//! Finds an entry that no call of `start` asked for, such as the no-op of section 8.
//!
//! The tests of Raft count indexes and plan which entries are committed. Such an entry makes their checks fail with
//! texts about bugs that the solution does not have, so the report names the entry instead.

use std::collections::HashSet;

use test_cluster::events::{Content, EventKind, Events};
use test_cluster::oracles::rules::START_AND_STATE;
use test_cluster::rule::Violation;
use test_cluster::run::Failure;

const DIAGNOSIS: &str = "log::unasked_entry";

/// Names such an entry in the failure, if the run has one.
pub(crate) fn explain(failure: &mut Failure, events: &Events) {
    let Some(found) = find(events) else { return };
    let Violation { rule, place, .. } = &mut failure.violation;
    // Only the checks of a test have both a rule and a location. Panics and oracles are right with any entries.
    if rule.is_some() && place.is_some() {
        failure.violation = Violation { place: place.take(), ..found };
        failure.diagnosis = Some(DIAGNOSIS);
    } else {
        failure.explain((DIAGNOSIS, format!("Earlier, {}", found.text)));
    }
}

fn find(events: &Events) -> Option<Violation> {
    let offered: HashSet<_> = events.offered().collect();
    let (mut accepted, mut is_raft_test) = (HashSet::new(), !offered.is_empty());
    for event in events.kept() {
        match event.what {
            EventKind::Accept { index, term, .. } => _ = accepted.insert((index, term)),
            EventKind::Apply { .. } => is_raft_test = true,
            _ => {}
        }
    }
    // In the later labs the student's service calls `start`, which we do not see.
    events.kept().filter(|_| is_raft_test).find_map(|event| {
        let (leader, _, Content::AppendEntries(append)) = event.seen().sent? else { return None };
        let (server, term) = (leader.server, append.term);
        let (index, first) =
            append.indexed().find(|(_, entry)| entry.term == term && append.prev_log_term < term)?;
        let command = first.command;
        // A test that has offered nothing may call `start` directly.
        let may_be_given = if offered.is_empty() { command.size() > 0 } else { offered.contains(&command) };
        if may_be_given || accepted.contains(&(index, term)) || command.members().is_some() {
            return None;
        }
        let entry =
            if command.size() == 0 { "an empty entry".to_owned() } else { format!("the entry {command}") };
        let text = format!(
            "server {server} sent {entry} of term {term} for index {index}, which no `start` asked for\n\
             usual causes: the no-op of section 8, which these labs forbid because the tests count indexes"
        );
        Some(START_AND_STATE.broken(text).server(server).index(index).term(term).shown_by([event.number]))
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::script::Script;
    use test_cluster::oracles::rules::COMMIT;

    use super::*;

    fn text_after(history: &str, place: Option<&str>) -> String {
        let violation = Violation { place: place.map(str::to_owned), ..COMMIT.broken("too early".into()) };
        let mut failure = Failure::new(violation, Duration::ZERO);
        explain(&mut failure, &Script::of(&format!("servers 3\n{history}")).recorder);
        failure.text()
    }

    /// Regression test: a leader's no-op committed an old entry, and a scenario reported the bug of figure 8.
    #[test]
    fn a_no_op_replaces_the_text_of_a_test_but_not_of_an_oracle() {
        let history = "0>1 append 2 after 0/0 1:a 2: yes\napply 0 1 a";
        let [of_test, of_oracle] = [Some("a.rs:1"), None].map(|place| text_after(history, place));
        assert!(of_test.starts_with("server 0 sent an empty entry of term 2 for index 2"), "{of_test}");
        assert_eq!(of_oracle, format!("too early\nEarlier, {of_test}"));
    }

    #[test]
    fn commands_of_the_test_or_of_a_service_are_no_cause() {
        for history in
            ["accept 0 1/2 a\n0>1 append 2 after 0/0 2:a\napply 0 1 a", "0>1 append 2 after 0/0 2:"]
        {
            assert_eq!(text_after(history, Some("a.rs:1")), "too early");
        }
    }
}
