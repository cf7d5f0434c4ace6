//! The table of all finders.

use super::case::Case;
use super::finder::{Finder, Rank};
use super::finding::Finding;
use super::raft::{decision, elections, heartbeats, links, log, snapshots, terms};
use super::requests::{answers, hang, wrong_value};
use super::services::{calls, clients, suspect};
use super::steps::wrong_step;
use super::threads::{blocker, slow_code};
use crate::sort;

/// Among finders of one rank the first wins, because the findings of the later ones may follow from its own.
pub(super) const FINDERS: &[&Finder] = &[
    &wrong_step::FIRST_WRONG_STEP,
    &blocker::BLOCKER,
    &slow_code::SLOW_CALL,
    &heartbeats::CUSTOM_CALL,
    &terms::TERM_IGNORED,
    &elections::ONE_BY_ONE,
    &elections::RIVALS,
    &elections::IDLE,
    &links::STUCK_LINK,
    &links::FIRST_MISSING,
    &log::WRONG_COMMAND,
    &snapshots::SNAPSHOT_NOT_APPLIED,
    &snapshots::SNAPSHOT_MISLABELLED,
    &snapshots::LOST_BY_SNAPSHOT,
    &log::LOST_AFTER_ANSWER,
    &decision::DECISION,
    &slow_code::SLOW_CALL_BEFORE_PANIC,
    &slow_code::SLOW_CALL_OVER_BUDGET,
    // The failure of a service may follow from one of Raft.
    &answers::UNCOMMITTED,
    &answers::DOUBT_IGNORED,
    &answers::RESULT_CHANGED,
    &wrong_value::WRONG_VALUE,
    &suspect::ACTING_SUSPECT,
    &hang::HANG,
    &clients::MISSES_LEADER,
    &calls::UNANSWERED,
    &clients::NO_RESULT,
    &suspect::WAITING_SUSPECT,
    &calls::WRONG_RESULT,
];

/// The finders that apply to a failure, the best first.
pub(super) fn for_case(case: &Case<'_>) -> Vec<&'static Finder> {
    let mut finders = Vec::from_iter(FINDERS.iter().copied().filter(|finder| finder.applies(case)));
    sort::by_key(&mut finders, |finder| finder.rank);
    finders
}

/// The first rule that a request has broken.
pub(super) fn earliest_broken_rule(case: &Case<'_>) -> Option<Finding> {
    let finders = FINDERS.iter().filter(|finder| finder.rank == Rank::BrokenRequest && finder.applies(case));
    finders.filter_map(|finder| (finder.find)(case)).min_by_key(|finding| finding.event)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::script::{self, Script};
    use test_cluster::events::Groups;
    use test_cluster::events::cluster_state::ClusterState;
    use test_cluster::oracles::rules;
    use test_cluster::run::Failure;

    use super::*;
    use crate::facts::history::History;

    /// The question has the form `? RULE [server 1] [peer 0] [index 2] [term 3] [since 9] [until 12]
    /// [stalls] [groups]`, and the answer is the cause of a failure under this rule. `panic` and `limit` stand for
    /// failures without a rule. `groups` divides six servers into two Raft groups.
    fn said(script: &Script, question: &str) -> String {
        let words: Vec<&str> = question.split_whitespace().collect();
        let value = |name| script::value(question, name);
        let before = ClusterState::default();
        let groups = words.contains(&"groups").then(|| Groups::new(&[(1, 3), (2, 3)]));
        let history = History { groups, ..History::of(&before, &script.events) };
        let mut failure =
            Failure::new("it is wrong", script.events.last().map_or(Duration::ZERO, |event| event.at));
        let violation = &mut failure.violation;
        violation.rule = rules::named(words[0]);
        violation.servers =
            value("server").into_iter().chain(value("peer")).map(|server| server as usize).collect();
        (violation.index, violation.term) = (value("index"), value("term"));
        violation.evidence = value("since").into_iter().chain(value("until")).collect();
        failure.thread = Some("test".to_owned()).filter(|_| words[0] == "panic");
        let case =
            Case { stalls: words.contains(&"stalls"), ..Case::of(&failure, &script.recorder, &history) };
        crate::findings::cause(&case).unwrap_or_default().1
    }

    /// A stored name must lead back to one way of finding.
    #[test]
    fn finders_with_one_name_are_the_same_function() {
        for (position, finder) in FINDERS.iter().enumerate() {
            for twin in FINDERS[..position].iter().filter(|earlier| earlier.name == finder.name) {
                assert!(
                    std::ptr::fn_addr_eq(twin.find, finder.find),
                    "two finders are called {}",
                    finder.name
                );
            }
        }
    }

    #[test]
    fn causes_of_waiting_are_named() {
        script::check("elections.txt", said);
        script::check("replication.txt", said);
        script::check("clients.txt", said);
    }

    #[test]
    fn causes_of_wrong_logs_are_named() {
        script::check("log.txt", said);
    }
}
