//! The table of the checks of a step. `tests/histories/steps.txt` has a wrong input for each.
//!
//! Why they never accuse a correct solution: they look only at moments at which all threads of a server rest, and judge
//! an answer only in a step that had no other input. A departure from figure 2 that a correct design may make counts only
//! in a run that has failed in a way that it can explain.

/// The result of a check if the condition holds: the origin, and a formatted text.
macro_rules! wrong {
    ($condition:expr, $origin:expr, $($text:tt)+) => {
        if $condition { Some(($origin, format!($($text)+))) } else { None }
    };
}

mod disk;
mod elections;
mod log;
mod progress;

use labcluster::oracles::rules::*;
use labcluster::rule::Rule;

use super::finding::Origin;
use super::step::Step;
use super::variable::Variable::{self, *};
use Severity::*;

/// The code that is responsible, and the server's action as the end of a sentence.
type Wrong = Option<(Origin, String)>;

pub(super) struct Check {
    pub(super) name: &'static str,
    pub(super) finds: fn(&Step<'_>) -> Wrong,
    pub(super) severity: Severity,
    /// If one of these never leaves its default, `inspect()` may have left it out, and the check proves nothing.
    pub(super) needs: &'static [Variable],
    /// The rule under which the guide teaches it.
    pub(super) rule: &'static Rule,
    pub(super) paper: &'static str,
}

#[derive(Clone, Copy)]
pub(super) enum Severity {
    /// The variables contradict the server's own messages. It is a wrong step only if the run failed under one of these
    /// rules, which shows that the message is at fault.
    Contradiction(&'static [&'static Rule]),
    /// No correct design does this.
    Unsafe,
    /// It may do no harm. It counts if nothing is unsafe, and the run failed under one of these rules or without a rule.
    Explains(&'static [&'static Rule]),
}

const OF_ELECTIONS: Severity = Explains(&[&ELECTION_TIMEOUT, &NO_AGREEMENT, &RPC_BUDGET, &STEP_DOWN]);
const OF_VOTES: Severity =
    Explains(&[&ELECTION_TIMEOUT, &NO_AGREEMENT, &ONE_VOTE, &ELECTION_MAJORITY, &ELECTION_RESTRICTION]);
const OF_TERMS: Severity = Explains(&[
    &ELECTION_TIMEOUT,
    &NO_AGREEMENT,
    &STEP_DOWN,
    &TERMS,
    &STALE_TERM,
    &ONE_VOTE,
    &PERSIST_BEFORE_ANSWER,
]);
const OF_PROGRESS: Severity = Explains(&[&NO_AGREEMENT, &RPC_BUDGET, &APPLIED_IN_ORDER, &SNAPSHOT_BOUNDARY]);
const OF_LOGS: Severity =
    Explains(&[&NO_AGREEMENT, &RPC_BUDGET, &ACKNOWLEDGED, &CONSISTENCY_CHECK, &PERSIST_BEFORE_ANSWER]);
const OF_SNAPSHOTS: Severity =
    Explains(&[&SNAPSHOT_BOUNDARY, &SNAPSHOT_BOUNDS, &APPLIED_IN_ORDER, &LOG_TRIMMED]);

macro_rules! checks {
    ($($module:ident::$function:ident, $severity:expr, $needs:expr, $rule:ident, $paper:literal;)*) => {
        &[$(Check {
            name: stringify!($function),
            finds: $module::$function,
            severity: $severity,
            needs: &$needs,
            rule: &$rule,
            paper: $paper,
        }),*]
    };
}

/// If several object to one step, the first counts, because the later ones may follow from it.
pub(super) const CHECKS: &[Check] = checks! {
    disk::not_empty_at_first, Contradiction(&[&APPLIED_IN_ORDER]), [], APPLIED_IN_ORDER,
        "figure 2: \"first index is 1\", so a placeholder is no entry; commitIndex and lastApplied are \"initialized to 0\"";
    disk::lost_in_restart, Unsafe, [Term], PERSIST_BEFORE_ANSWER,
        "figure 2: currentTerm, votedFor and log are \"persistent state on all servers\"";
    disk::restart_without_snapshot, OF_SNAPSHOTS, [], LOG_TRIMMED,
        "section 7: the snapshot is written to \"stable storage, then the entire log up to that point is discarded\"";
    disk::candidacy_lost, OF_TERMS, [], PERSIST_BEFORE_ANSWER,
        "figure 2: currentTerm is \"persistent state on all servers\"";
    disk::restart_skips_entries, Unsafe, [], APPLIED_IN_ORDER,
        "figure 2: commitIndex and lastApplied are \"volatile state on all servers\"";
    elections::term_decreases, Unsafe, [], STEP_DOWN,
        "figure 2: currentTerm \"increases monotonically\"";
    elections::term_not_held, Contradiction(&[]), [Term], STEP_DOWN,
        "section 5.1: \"Current terms are exchanged whenever servers communicate\"";
    elections::state_misreports, Contradiction(&[&START_AND_STATE, &TERMS, &ELECTION_MAJORITY, &ONE_LEADER]), [Term], START_AND_STATE,
        "figure 2: currentTerm is the \"latest term server has seen\", and only a majority makes a leader";
    elections::older_term_obeyed, Unsafe, [], STALE_TERM,
        "figure 2: \"Reply false if term < currentTerm\"";
    elections::newer_term_ignored, OF_TERMS, [Term], STEP_DOWN,
        "figure 2: \"If RPC request or response contains term T > currentTerm: set currentTerm = T\"";
    elections::reply_hides_term, OF_TERMS, [], STEP_DOWN,
        "figure 2: a reply has \"currentTerm, for leader to update itself\"";
    elections::vote_changes, Unsafe, [], ONE_VOTE,
        "section 5.2: \"Each server will vote for at most one candidate in a given term\"";
    elections::vote_outlives_term, OF_VOTES, [], ONE_VOTE,
        "figure 2: votedFor is the \"candidateId that received vote in current term\"";
    elections::vote_not_noted, Unsafe, [Vote], ONE_VOTE,
        "figure 2: votedFor is the \"candidateId that received vote in current term\"";
    elections::own_vote_missing, Unsafe, [Vote], ONE_VOTE,
        "figure 2: on conversion to candidate, \"vote for self\"";
    elections::vote_for_older_log, Unsafe, [], ELECTION_RESTRICTION,
        "section 5.4.1: \"the voter denies its vote if its own log is more up-to-date than that of the candidate\"";
    elections::vote_withheld, OF_VOTES, [Vote], ONE_VOTE,
        "figure 2: \"If votedFor is null or candidateId, and candidate's log is at least as up-to-date [..], grant vote\"";
    elections::votes_miscounted, Unsafe, [], ELECTION_MAJORITY,
        "section 5.2: a candidate counts votes of different servers \"for the same term\"";
    elections::leads_without_election, Unsafe, [Vote], STEP_DOWN,
        "section 5.1: a leader whose term is out of date \"immediately reverts to follower state\"";
    elections::leads_without_majority, Unsafe, [], ELECTION_MAJORITY,
        "section 5.2: a candidate needs \"votes from a majority of the servers in the full cluster for the same term\"";
    elections::majority_ignored, OF_VOTES, [], ELECTION_MAJORITY,
        "figure 2: \"If votes received from majority of servers: become leader\"";
    elections::candidate_ignores_leader, OF_ELECTIONS, [], STEP_DOWN,
        "figure 2: \"If AppendEntries RPC received from new leader: convert to follower\"";
    elections::timer_not_restarted, OF_ELECTIONS, [], ELECTION_TIMEOUT,
        "figure 2: an election, an \"AppendEntries RPC from current leader or granting vote\" restarts the timer";
    elections::timer_restarted, OF_ELECTIONS, [], ELECTION_TIMEOUT,
        "figure 2: only an \"AppendEntries RPC from current leader or granting vote\" delays an election";
    log::snapshot_not_held, Contradiction(&[]), [], SNAPSHOT_BOUNDARY,
        "section 7: a snapshot has \"the last included index\" and \"the last included term\"";
    log::snapshot_decreases, Unsafe, [], SNAPSHOT_BOUNDARY,
        "figure 13: \"discard any existing or partial snapshot with a smaller index\"";
    log::follower_appends, Unsafe, [], START_AND_STATE,
        "section 1: \"log entries only flow from the leader to other servers\"";
    log::compaction_misplaced, OF_SNAPSHOTS, [], LOG_TRIMMED,
        "section 7: the last included index is that of \"the last entry the state machine had applied\"";
    disk::snapshot_not_saved, OF_SNAPSHOTS, [], LOG_TRIMMED,
        "section 7: \"Once a server completes writing a snapshot, it may delete all log entries\" that it covers";
    disk::snapshot_erased, OF_SNAPSHOTS, [], LOG_TRIMMED,
        "section 7: only \"once a server completes writing a snapshot\" may it delete \"any prior snapshot\"";
    log::compaction_changes_log, Unsafe, [], LOG_TRIMMED,
        "section 7: a snapshot replaces \"all log entries up through the last included index\", and no others";
    log::command_of_other_term, Unsafe, [], START_AND_STATE,
        "figure 2: each entry has the \"term when entry was received by leader\"";
    log::command_not_held, Contradiction(&[&START_AND_STATE]), [Log], START_AND_STATE,
        "figure 2: \"If command received from client: append entry to local log\"";
    log::mismatch_accepted, Unsafe, [Log], CONSISTENCY_CHECK,
        "figure 2: \"Reply false if log doesn't contain an entry at prevLogIndex whose term matches prevLogTerm\"";
    log::match_refused, OF_LOGS, [], CONSISTENCY_CHECK,
        "figure 2: success is \"true if follower contained entry matching prevLogIndex and prevLogTerm\"";
    log::deleted_without_conflict, Unsafe, [], ACKNOWLEDGED,
        "figure 2: delete only \"if an existing entry conflicts with a new one (same index but different terms)\"";
    log::entry_not_stored, Unsafe, [Log], CONSISTENCY_CHECK,
        "figure 2: \"Append any new entries not already in the log\"";
    log::log_too_long, Unsafe, [], CONSISTENCY_CHECK,
        "figure 2: at a conflict, \"delete the existing entry and all that follow it\"; append only new entries";
    log::snapshot_misplaced, Unsafe, [Snapshot], SNAPSHOT_BOUNDARY,
        "figure 13: if an entry matches the snapshot's last, \"retain log entries following it\"; else \"discard the entire log\"";
    log::snapshot_not_installed, OF_LOGS, [Snapshot], SNAPSHOT_BOUNDARY,
        "figure 13: \"Save snapshot file\", and \"reset state machine using snapshot contents\"";
    log::message_misquotes_log, Unsafe, [Log], CONSISTENCY_CHECK,
        "figure 2: a request has the \"term of candidate's last log entry\", or the \"term of prevLogIndex entry\"";
    progress::progress_not_held, Contradiction(&[]), [], NO_AGREEMENT,
        "figure 2: nextIndex has, \"for each server, index of the next log entry to send to that server\"";
    progress::match_not_acknowledged, Unsafe, [], COMMIT,
        "figure 2: matchIndex is the \"highest log entry known to be replicated on server\", and 0 after an election";
    progress::next_out_of_range, OF_PROGRESS, [], NO_AGREEMENT,
        "figure 2: nextIndex is the \"index of the next log entry to send to that server\"";
    progress::match_decreases, OF_PROGRESS, [], COMMIT,
        "figure 2: matchIndex \"increases monotonically\"";
    progress::commit_without_majority, Unsafe, [], COMMIT,
        "figure 2: commit N only if \"a majority of matchIndex[i] >= N\"";
    progress::commit_of_older_term, Unsafe, [], COMMIT,
        "section 5.4.2: \"Raft never commits log entries from previous terms by counting replicas\"";
    progress::commit_not_told, Unsafe, [], APPLY,
        "figure 2: \"set commitIndex = min(leaderCommit, index of last new entry)\"";
    progress::commit_decreases, OF_PROGRESS, [], APPLY,
        "figure 2: commitIndex \"increases monotonically\"";
    progress::commit_not_followed, OF_PROGRESS, [Commit], APPLY,
        "figure 2: \"If leaderCommit > commitIndex, set commitIndex\"";
    progress::applied_out_of_range, Unsafe, [], APPLIED_IN_ORDER,
        "figure 2: \"If commitIndex > lastApplied: increment lastApplied\"";
    progress::commit_not_held, Contradiction(&[&COMMIT, &APPLY, &STATE_MACHINE]), [], APPLY,
        "figure 2: leaderCommit is the \"leader's commitIndex\", and a server applies no entry beyond its own";
    progress::other_command_applied, Explains(&[&STATE_MACHINE]), [Log], APPLY,
        "figure 2: \"apply log[lastApplied] to state machine\"";
    disk::promise_not_saved, Unsafe, [], PERSIST_BEFORE_ANSWER,
        "figure 2: \"Updated on stable storage before responding to RPCs\"";
};
