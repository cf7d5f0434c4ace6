//! Brings the decisive messages out of a counterexample's recovery.
//!
//! A recovery delivers all messages that wait. So shrinking can remove the very delivery that causes the fault, and the
//! counterexample would only say "all faults end".

use test_runner::scenario::Trials;

use super::moves::{Move, MoveKind, Plan};
use super::walk::Walk;
use super::walker::Walker;

/// The rounds of a recovery by single moves: enough for an election, a repair, a command and the news of its commit.
const ROUNDS: usize = 6;
/// The limit of deliveries in a round. A wrong leader may repeat a rejected request without end.
const DELIVERIES_MAX: usize = 16;

/// A walk with the same fault in which each message that the fault needs has a move. `None` if `walk` is such a walk
/// already, or none is found.
pub(super) fn with_decisive_moves(
    walk: &Walk,
    trials: &mut Trials<'_>,
    shrunk: fn(Walk, &mut Trials<'_>) -> Walk,
) -> Option<Walk> {
    if !walk.ends_in_recovery() {
        return None;
    }
    let same_fault = |of: &Walk, plan: Plan, trials: &mut Trials<'_>| {
        Walk::make(&of.setting, &plan, trials)
            .filter(|other| other.run.summary.symptom == walk.run.summary.symptom)
    };
    let mut before_recovery = walk.moves();
    before_recovery.pop();
    let long = same_fault(walk, Plan::SpellOut(before_recovery), trials)?;
    if long.ends_in_recovery()
        && same_fault(walk, ending_with(MoveKind::RecoverAfterLoss, walk), trials).is_some()
    {
        // No message that waits is needed.
        return None;
    }
    let short = shrunk(long, trials);
    same_fault(&short, ending_with(MoveKind::Recover, &short), trials)
}

/// The moves of a walk, with this kind of recovery if it has one.
fn ending_with(recovery: MoveKind, walk: &Walk) -> Plan {
    let replaced = |one: Move| match one.kind {
        MoveKind::Recover | MoveKind::RecoverAfterLoss => Move { kind: recovery, ..one },
        _ => one,
    };
    Plan::Replay(walk.moves().into_iter().map(replaced).collect())
}

/// Makes the walk of [`Plan::SpellOut`].
pub(super) fn spell_out(walker: &mut Walker<'_>, moves: &[Move], servers: usize) {
    moves.iter().for_each(|one| _ = walker.replay(*one));
    for one in moves {
        if let MoveKind::Preempt(server, _) = one.kind {
            walker.make(MoveKind::Resume(server));
        }
    }
    // A solution of lab 2A takes no commands.
    let has_commands = moves.iter().any(|one| matches!(one.kind, MoveKind::Command(_)));
    for round in 0..ROUNDS {
        for _ in 0..DELIVERIES_MAX {
            let Some(oldest) = walker.waiting().next() else { break };
            walker.make(MoveKind::Deliver(oldest.address));
        }
        walker.make(match walker.newest_leader() {
            Some(leader) if has_commands && round % 2 == 1 => MoveKind::Command(leader),
            Some(leader) => MoveKind::Timeout(leader),
            None => MoveKind::Timeout(round % servers),
        });
    }
    walker.make(MoveKind::RecoverAfterLoss);
}
