//! The checks that hold one step of a server against figures 2 and 13 of the paper.
//!
//! Each is a [`Check`], followed by its function. The function first returns `None` for each reason why the check
//! does not apply, and ends with the paper's condition. `tests/histories/steps.txt` has a wrong input for each.
//!
//! The checks must have no false positives. So they look only at moments at which all threads of a server
//! rest, and put a change down to a request only if the step had no other input. A departure from figure 2 that a
//! correct design may make counts only in a run that has failed in a way that it can explain.

mod disk;
mod elections;
mod log;
mod omissions;
mod progress;
mod recovery;

use test_cluster::oracles::rules;
use test_cluster::rule::Rule;

use super::step::Step;
use crate::findings::finding::Origin;
pub(super) use omissions::Omissions;
pub(super) use recovery::{Recovery, Relevance};

/// One demand of the paper, and the function that finds a step which breaks it.
pub(super) struct Check {
    /// Event logs and grades store it, so it must not change.
    pub(super) name: &'static str,
    /// The demand, as the report quotes it.
    pub(super) paper: &'static str,
    /// The rule under which the guide teaches it.
    pub(super) rule: &'static Rule,
    pub(super) severity: Severity,
    pub(super) finds: fn(&Step<'_>) -> Option<Wrong>,
}

/// A violation that a check finds in a step.
pub(super) struct Wrong {
    /// The code that is responsible.
    pub(super) origin: Origin,
    /// The end of a sentence that begins with the server, such as "went back from term 2 to term 1".
    pub(super) action: String,
}

/// Decides in which runs a violation counts.
#[derive(Clone, Copy)]
pub(super) enum Severity {
    /// The variables contradict the server's own messages. It is a wrong step only if the run failed under one of
    /// these rules, which shows that the message is at fault.
    Contradiction(&'static [&'static Rule]),
    /// No correct design does this.
    Unsafe,
    /// It may do no harm. It counts if nothing is unsafe, and the run failed under one of these rules or without a
    /// rule.
    Explains(Harm, &'static [&'static Rule]),
}

/// The harm that a departure from figure 2 can do. It decides whether a run can recover from the step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Harm {
    DelaysElections,
    DelaysReplication,
    /// It may show much later, as a damaged disk does at the next restart.
    Lasting,
}

impl Severity {
    const OF_ELECTIONS: Severity = Severity::Explains(
        Harm::DelaysElections,
        &[&rules::ELECTION_TIMEOUT, &rules::NO_AGREEMENT, &rules::RPC_BUDGET, &rules::STEP_DOWN],
    );
    const OF_VOTES: Severity = Severity::Explains(
        Harm::DelaysElections,
        &[
            &rules::ELECTION_TIMEOUT,
            &rules::NO_AGREEMENT,
            &rules::ONE_VOTE,
            &rules::ELECTION_MAJORITY,
            &rules::ELECTION_RESTRICTION,
        ],
    );
    const OF_TERMS: Severity = Severity::Explains(
        Harm::Lasting,
        &[
            &rules::ELECTION_TIMEOUT,
            &rules::NO_AGREEMENT,
            &rules::STEP_DOWN,
            &rules::TERMS,
            &rules::STALE_TERM,
            &rules::ONE_VOTE,
            &rules::PERSIST_BEFORE_ANSWER,
        ],
    );
    const OF_PROGRESS: Severity = Severity::Explains(
        Harm::DelaysReplication,
        &[&rules::NO_AGREEMENT, &rules::RPC_BUDGET, &rules::APPLIED_IN_ORDER, &rules::SNAPSHOT_BOUNDARY],
    );
    const OF_LOGS: Severity = Severity::Explains(
        Harm::DelaysReplication,
        &[
            &rules::NO_AGREEMENT,
            &rules::RPC_BUDGET,
            &rules::ACKNOWLEDGED,
            &rules::CONSISTENCY_CHECK,
            &rules::PERSIST_BEFORE_ANSWER,
        ],
    );
    const OF_SNAPSHOTS: Severity = Severity::Explains(
        Harm::Lasting,
        &[&rules::SNAPSHOT_BOUNDARY, &rules::SNAPSHOT_BOUNDS, &rules::APPLIED_IN_ORDER, &rules::LOG_TRIMMED],
    );
}

/// If several detect a mistake in one step, the first counts, because the later ones may follow from it.
pub(super) const CHECKS: &[Check] = &[
    disk::NOT_EMPTY_AT_FIRST,
    disk::LOST_IN_RESTART,
    disk::RESTART_WITHOUT_SNAPSHOT,
    disk::CANDIDACY_LOST,
    disk::RESTART_SKIPS_ENTRIES,
    elections::TERM_DECREASES,
    elections::TERM_NOT_HELD,
    elections::STATE_MISREPORTS,
    elections::OLDER_TERM_OBEYED,
    elections::NEWER_TERM_IGNORED,
    elections::REPLY_HIDES_TERM,
    elections::VOTE_CHANGES,
    elections::VOTE_OUTLIVES_TERM,
    elections::VOTE_NOT_NOTED,
    elections::OWN_VOTE_MISSING,
    elections::VOTE_FOR_OLDER_LOG,
    elections::VOTE_WITHHELD,
    elections::VOTES_MISCOUNTED,
    elections::LEADS_WITHOUT_ELECTION,
    elections::LEADS_WITHOUT_MAJORITY,
    elections::MAJORITY_IGNORED,
    elections::CANDIDATE_IGNORES_LEADER,
    elections::TIMER_NOT_RESTARTED,
    elections::TIMER_RESTARTED,
    log::SNAPSHOT_NOT_HELD,
    log::SNAPSHOT_DECREASES,
    log::FOLLOWER_APPENDS,
    log::COMPACTION_MISPLACED,
    disk::SNAPSHOT_NOT_SAVED,
    disk::SNAPSHOT_ERASED,
    log::COMPACTION_CHANGES_LOG,
    log::COMMAND_OF_OTHER_TERM,
    log::COMMAND_NOT_HELD,
    log::MISMATCH_ACCEPTED,
    log::MATCH_REFUSED,
    log::DELETED_WITHOUT_CONFLICT,
    log::ENTRY_NOT_STORED,
    log::LOG_TOO_LONG,
    log::SNAPSHOT_MISPLACED,
    log::SNAPSHOT_NOT_INSTALLED,
    log::MESSAGE_MISQUOTES_LOG,
    progress::PROGRESS_NOT_HELD,
    progress::MATCH_NOT_ACKNOWLEDGED,
    progress::NEXT_OUT_OF_RANGE,
    progress::MATCH_DECREASES,
    progress::COMMIT_WITHOUT_MAJORITY,
    progress::COMMIT_OF_OLDER_TERM,
    progress::COMMIT_NOT_TOLD,
    progress::COMMIT_DECREASES,
    progress::COMMIT_NOT_FOLLOWED,
    progress::APPLIED_OUT_OF_RANGE,
    progress::COMMIT_NOT_HELD,
    progress::OTHER_COMMAND_APPLIED,
    disk::PROMISE_NOT_SAVED,
];
