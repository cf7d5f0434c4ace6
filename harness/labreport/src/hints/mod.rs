//! Finds the cause of a failure in the history of the run. A check only sees the final symptom.
//!
//! A hint is a function that is called only for runs that have failed. It returns what the events prove, and the rule
//! that then applies. It never guesses: the usual causes are on the rule's page. Finding the responsible code is the
//! job of `places`. A hint must explain several known bugs, or a classic mistake. Add it to [`HINTS`], and give it test
//! histories in `harness/labreport/tests/histories`.

mod answers;
mod case;
mod clients;
mod disk;
mod elections;
mod log;
mod races;
mod replication;
mod shards;
mod slow_code;
mod snapshots;
mod writes;

pub(super) use case::Case;
use labcluster::oracles::rules;
use labcluster::rule::Rule;

use crate::sort;

/// The kind of failure that a hint may explain.
#[derive(Clone, Copy)]
enum Of {
    /// Something did not happen in time.
    Waiting,
    /// This rule was broken.
    Rule(&'static Rule),
    /// The answers to clients contradict each other.
    Answers,
    /// Answers contradict each other, in a store where every finished write has taken effect.
    Writes,
    /// A thread panicked, or a check of the test names no rule.
    Thread,
}

/// How specific a hint is. The report shows the most specific one. Among equally specific hints the first in the table
/// wins, since the later ones may follow from it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Names {
    /// A function or a thread of the solution.
    Code,
    /// A message or decision that the paper forbids.
    Step,
    /// A repeated behaviour, which may be the consequence of a wrong step.
    Habit,
    /// Something that should have happened and did not, for any reason.
    Lack,
}

/// The last field is the name of the function. Programs compare it to find failures with the same diagnosis.
struct Hint(Of, Names, fn(&Case<'_>) -> Option<String>, &'static str);

macro_rules! hint {
    ($of:expr, $names:expr, $module:ident::$function:ident) => {
        Hint($of, $names, $module::$function, concat!(stringify!($module), "::", stringify!($function)))
    };
}

/// The hints about Raft come before those about services, whose failures may follow from Raft's.
const HINTS: &[Hint] = &[
    hint!(Of::Waiting, Names::Code, slow_code::slow_call),
    hint!(Of::Waiting, Names::Code, slow_code::busy_loop),
    // The leader's reaction to refusals and losses comes before the followers' reaction to the leader.
    hint!(Of::Waiting, Names::Step, replication::refused_again),
    hint!(Of::Waiting, Names::Step, replication::slow_search),
    hint!(Of::Waiting, Names::Step, replication::snapshot_not_repeated),
    hint!(Of::Waiting, Names::Step, replication::not_repeated),
    hint!(Of::Waiting, Names::Step, replication::same_snapshot),
    hint!(Of::Waiting, Names::Step, elections::stale_candidate),
    hint!(Of::Waiting, Names::Step, elections::one_by_one),
    hint!(Of::Waiting, Names::Habit, elections::rivals),
    hint!(Of::Waiting, Names::Habit, elections::kept_votes),
    hint!(Of::Waiting, Names::Lack, elections::idle),
    hint!(Of::Waiting, Names::Lack, replication::stuck_link),
    hint!(Of::Rule(&rules::STATE_MACHINE), Names::Step, log::wrong_command),
    hint!(Of::Rule(&rules::APPLY), Names::Step, log::early_commit),
    hint!(Of::Rule(&rules::APPLIED_IN_ORDER), Names::Step, snapshots::snapshot_not_applied),
    hint!(Of::Rule(&rules::APPLIED_IN_ORDER), Names::Step, disk::snapshot_erased),
    hint!(Of::Rule(&rules::APPLIED_IN_ORDER), Names::Step, disk::skipped_after_restart),
    hint!(Of::Rule(&rules::SNAPSHOT_BOUNDARY), Names::Step, snapshots::snapshot_overtaken),
    hint!(Of::Rule(&rules::SNAPSHOT_BOUNDARY), Names::Step, snapshots::snapshot_mislabelled),
    hint!(Of::Rule(&rules::ACKNOWLEDGED), Names::Step, snapshots::lost_by_snapshot),
    hint!(Of::Rule(&rules::ACKNOWLEDGED), Names::Step, log::lost_after_answer),
    hint!(Of::Rule(&rules::LOG_MATCHING), Names::Step, races::shifted_entries),
    hint!(Of::Rule(&rules::ELECTION_MAJORITY), Names::Step, races::deposed_during_call),
    hint!(Of::Rule(&rules::LEADER_COMPLETENESS), Names::Step, log::own_entry_lost),
    hint!(Of::Rule(&rules::APPEND_ONLY), Names::Step, snapshots::wrong_end_of_snapshot),
    hint!(Of::Rule(&rules::COMMIT), Names::Step, replication::earlier_answer_counted),
    hint!(Of::Rule(&rules::COMMIT), Names::Step, replication::unsent_entries_counted),
    hint!(Of::Thread, Names::Habit, slow_code::slow_call),
    // During a slow call the test counts more heartbeats, and leaders are deposed.
    hint!(Of::Rule(&rules::RPC_BUDGET), Names::Habit, slow_code::slow_call),
    hint!(Of::Rule(&rules::RPC_BUDGET), Names::Habit, replication::many_heartbeats),
    hint!(Of::Waiting, Names::Lack, clients::misses_leader),
    hint!(Of::Waiting, Names::Lack, clients::no_result),
    hint!(Of::Answers, Names::Step, answers::wrong_server),
    hint!(Of::Writes, Names::Habit, writes::executed_twice),
    hint!(Of::Writes, Names::Habit, writes::put_again),
    hint!(Of::Writes, Names::Lack, writes::lost_write),
    hint!(Of::Rule(&rules::SHARDS_SERVED), Names::Habit, shards::no_leader),
    hint!(Of::Rule(&rules::SHARDS_SERVED), Names::Lack, shards::not_repeated),
];

/// The most specific cause that the history shows: the name of its hint, and a sentence.
pub(super) fn cause(case: &Case<'_>) -> Option<(&'static str, String)> {
    let mut hints: Vec<&Hint> = HINTS.iter().filter(|hint| hint.0.explains(case)).collect();
    if case.history.now.members_can_change() {
        hints.retain(|hint| !hint.assumes_fixed_members());
    }
    sort::by_key(&mut hints, |hint| hint.1);
    hints.into_iter().find_map(|hint| Some((hint.3, hint.2(case)?)))
}

impl Hint {
    /// Whether the hint counts majorities, or expects each server to start elections and to vote.
    fn assumes_fixed_members(&self) -> bool {
        match self.0 {
            Of::Waiting => self.1 != Names::Code,
            Of::Rule(rule) => {
                [&rules::ELECTION_MAJORITY, &rules::COMMIT, &rules::ELECTION_TIMEOUT].contains(&rule)
            }
            _ => false,
        }
    }
}

impl Of {
    fn explains(self, case: &Case<'_>) -> bool {
        const WAITING: [&Rule; 3] = [&rules::NO_AGREEMENT, &rules::ELECTION_TIMEOUT, &rules::CLERKS_ANSWERED];
        match (self, case.objection.rule) {
            (Of::Answers, _) => !case.objection.core.is_empty(),
            (Of::Writes, _) => !case.objection.core.is_empty() && !case.history.has_versions(),
            (Of::Waiting, Some(rule)) => WAITING.contains(&rule),
            (Of::Waiting, None) => !case.is_of_thread,
            (Of::Rule(its), rule) => rule == Some(its),
            (Of::Thread, rule) => rule.is_none() && case.is_of_thread,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labcluster::events::Groups;
    use labcluster::events::cluster_state::ClusterState;
    use labcluster::events::script::{self, Script};
    use labcluster::run::Failure;

    use super::*;
    use crate::history::History;

    /// The question has the form `? RULE [server 1] [peer 0] [index 2] [term 3] [since 9] [until 12] [core [last 2]]
    /// [stalls] [groups]`, and the answer is the cause of a failure under this rule. `panic` and `limit` stand for failures without
    /// a rule, and `core` for the operations of all clients, or the `last` ones.
    /// `groups` divides six servers into two Raft groups.
    fn said(script: &Script, question: &str) -> String {
        let words: Vec<&str> = question.split_whitespace().collect();
        let value = |name| script::value(question, name);
        let before = ClusterState::default();
        let groups = words.contains(&"groups").then(|| Groups::new(&[(1, 3), (2, 3)]));
        let history = History { groups, ..History::of(&before, &script.events) };
        let mut failure =
            Failure::new("it is wrong", script.events.last().map_or(Duration::ZERO, |event| event.at));
        let objection = &mut failure.objection;
        objection.rule = rules::named(words[0]);
        objection.servers = value("server").into_iter().chain(value("peer")).map(|it| it as usize).collect();
        (objection.index, objection.term) = (value("index"), value("term"));
        objection.evidence = value("since").into_iter().chain(value("until")).collect();
        if words.contains(&"core") {
            let skipped = value("last").map_or(0, |last| history.operations.len() - last as usize);
            objection.core = history.operations[skipped..].iter().map(|it| it.asked.number).collect();
        }
        failure.thread = Some("test".to_owned()).filter(|_| words[0] == "panic");
        let case = Case { stalls: words.contains(&"stalls"), ..Case::of(&failure, &history) };
        cause(&case).unwrap_or_default().1
    }

    #[test]
    fn causes_of_waiting_are_named() {
        script::check("elections.txt", said);
        script::check("replication.txt", said);
        script::check("clients.txt", said);
    }

    #[test]
    fn causes_of_wrong_logs_and_answers_are_named() {
        script::check("log.txt", said);
        script::check("disk.txt", said);
        script::check("races.txt", said);
        script::check("answers.txt", said);
    }
}
