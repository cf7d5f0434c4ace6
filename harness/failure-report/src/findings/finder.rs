//! [`Finder`]: one way to find the mistake behind a failure, and the conditions under which it is asked.

use test_cluster::oracles::rules;
use test_cluster::rule::Rule;
use test_cluster::run::Failure;

use super::case::Case;
use super::finding::Finding;

/// A row of the [table](super::table).
pub(crate) struct Finder {
    /// Event logs and grades store the name of the finder of a failure's cause, so it must not change.
    pub(crate) name: &'static str,
    pub(crate) seeks: Seeks,
    pub(crate) layer: Layer,
    pub(crate) when: When,
    pub(crate) needs: Ingredients,
    pub(crate) rank: Rank,
    pub(crate) find: fn(&Case<'_>) -> Option<Finding>,
}

/// The question that a finder answers. A failure gets at most one answer to each.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Seeks {
    /// Why the run failed. The sentence is printed below the failure, and stored with it. If the finding has an
    /// origin, it may be the lead too.
    Cause,
    /// Which code is responsible. Such a finder is asked after the run.
    Lead,
    /// Which thread kept others waiting. The sentence comes before the cause, which may follow from it.
    Blocker,
}

/// The code in which a finder looks for the mistake.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layer {
    Raft,
    Service,
    /// The threads of any lab.
    Any,
}

/// The failures that a finder may explain.
#[derive(Clone, Copy)]
pub(crate) enum When {
    Always,
    /// A time limit for an election, an agreement or an answer has passed.
    Waiting,
    /// Nothing wrong has happened, so perhaps too little has. This includes a test's own checks of progress.
    NoProgress,
    /// This rule was broken.
    Rule(&'static Rule),
    /// A client may have got a wrong result.
    WrongResult,
    /// A thread panicked, or a check of the test names no rule.
    Thread,
}

/// The facts without which a finder proves nothing.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ingredients {
    /// Only the events, which every run has.
    Events,
    /// The events of a cluster whose members cannot change. The finder counts majorities, or expects each server to
    /// start elections and to vote.
    FixedMembers,
    /// The servers' own variables, from [`labnode::Inspect`].
    Variables,
    /// The whole record of a service, which only a repeated run has.
    Transcript,
    /// The threads that hang, which are known only after the run.
    Threads,
}

/// How directly a finding shows the mistake, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    /// A step that a check of the variables rejects. Only this rank outweighs a panic or a thread that hangs.
    RejectedStep,
    /// A function or a thread of the solution that makes others wait.
    SlowCode,
    /// A stage of a request that breaks its rule. The earliest finding wins, wherever it is in the table.
    BrokenRequest,
    /// A message or a decision that the paper forbids.
    WrongStep,
    /// A repeated behaviour, which may be the consequence of a wrong step.
    Repeated,
    /// Something that should have happened and did not, for any reason.
    Missing,
    /// Only the function that gave a wrong result.
    Outcome,
}

impl Finder {
    pub(crate) fn applies(&self, case: &Case<'_>) -> bool {
        self.when.holds(case) && self.needs.are_met(case)
    }

    /// Whether this finder gave the cause that is stored with the failure.
    pub(crate) fn has_explained(&self, failure: &Failure) -> bool {
        failure.diagnosis == Some(self.name)
    }
}

impl When {
    fn holds(self, case: &Case<'_>) -> bool {
        const OF_TIME: [&Rule; 3] = [&rules::NO_AGREEMENT, &rules::ELECTION_TIMEOUT, &rules::CLERKS_ANSWERED];
        let (broken, is_of_thread) = (case.violation.rule, case.failure.thread.is_some());
        match self {
            When::Always => true,
            When::Waiting => broken.map_or(!is_of_thread, |rule| OF_TIME.contains(&rule)),
            When::NoProgress => case.lacks_progress(),
            When::Rule(rule) => broken == Some(rule),
            When::WrongResult => !case.lacks_progress() || broken.is_none_or(rules::is_of_results),
            When::Thread => broken.is_none() && is_of_thread,
        }
    }
}

impl Ingredients {
    fn are_met(self, case: &Case<'_>) -> bool {
        match self {
            Ingredients::Events => true,
            Ingredients::FixedMembers => !case.history.now.members_can_change(),
            Ingredients::Variables => case.variables.is_some(),
            Ingredients::Transcript => !case.inquiries.is_empty(),
            Ingredients::Threads => case.stuck.is_some(),
        }
    }
}
