//! Judges the threads that have waited while they held a lock that others needed.
//!
//! A lock may be held during a wait on purpose, for example to keep the sends on the apply channel in order. So this is
//! a warning. It is a failure only if it also delays a call that must return at once, and only in a test that [exists
//! for it](Run::forbid_waits_with_locks): one such mistake must not fail a whole lab.

use std::time::Duration;

use labsim::{Awaited, BlockingHold, RunReport, ThreadDump};
use test_cluster::events::Endpoint;
use test_cluster::oracles::rules;
use test_cluster::out_of_line::Acquire;
use test_cluster::rule::Violation;
use test_cluster::run::Run;
use test_cluster::wording::machine_name;

use super::is_within_a_call;
use crate::facts::{backtrace, ending};

/// The rule is broken if a call of the harness is delayed for this long: half of the usual time between two
/// heartbeats.
const CALL_DELAY_MAX: Duration = Duration::from_millis(50);

/// A delay of this length lets an election timer expire, whatever the holder has waited for.
const HARMFUL_DELAY: Duration = Duration::from_secs(1);

const ON_A_CHANNEL: &str = "waits on a channel";

/// A thread that has delayed a call which must return at once.
pub(super) struct Delay {
    pub(super) violation: Violation,
    /// The thread, at the location where it has waited.
    pub(super) holder: ThreadDump,
    /// Whether it may explain a failure. A short wait on a channel may be deliberate, and beside another mistake.
    pub(super) is_harmful: bool,
}

/// Warns of each location at which a thread has kept others waiting, or lets a run that passed fail. Must be called
/// before the run's checks are made.
pub fn judge(run: &Run, report: &RunReport<String>) {
    // A run that was ended from outside may have left the harness's locks held.
    if ending::is_from_outside(report) {
        return;
    }
    let is_forbidden = run.shared.attached.acquire().forbids_waits_with_locks;
    match longest_delay(&report.blocking_holds) {
        // The report of the failure names it as a cause.
        Some(_) if report.result.is_err() => {}
        Some(Delay { violation, .. }) if is_forbidden => run.judge_afterwards(|| Err(violation)),
        _ => warnings(&report.blocking_holds).into_iter().for_each(|warning| run.warn(warning)),
    }
}

/// The longest delay of a call that must return at once, if it is too long.
pub(super) fn longest_delay(holds: &[BlockingHold]) -> Option<Delay> {
    let is_too_long = |hold: &&BlockingHold| hold.delay >= CALL_DELAY_MAX && is_within_a_call(&hold.waiter);
    let (hold, (holder, waiter)) =
        holds.iter().filter(is_too_long).find_map(|hold| Some((hold, locations(hold)?)))?;
    let text = format!(
        "thread `{}` of {} {} while it holds a lock: {holder}. A call that must return at once has waited {} ms \
         for that lock: {waiter}",
        hold.holder.name,
        machine_name(&hold.holder.node),
        activity(hold),
        hold.delay.as_millis(),
    );
    let location = holder.split_once(" at ").map(|(_, location)| location.to_string());
    let violation = rules::NO_WAIT_WITH_LOCK.broken(text).servers(Endpoint::of(&hold.holder.node).server());
    Some(Delay {
        violation: Violation { place: location, ..violation },
        holder: backtrace::of_thread(&hold.holder),
        is_harmful: activity(hold) != ON_A_CHANNEL || hold.delay >= HARMFUL_DELAY,
    })
}

/// One warning for each location. It has no number of the run, so that the warnings of all tests are shown as one.
fn warnings(holds: &[BlockingHold]) -> Vec<String> {
    let mut shown: Vec<String> = Vec::new();
    let warning = |hold: &BlockingHold| {
        let (holder, _) = locations(hold).filter(|(holder, _)| !shown.contains(holder))?;
        let text = format!(
            "a thread {} while it holds a lock: {holder}. Other threads have had to wait for that lock \
             (docs/rules/{}.md)",
            activity(hold),
            rules::NO_WAIT_WITH_LOCK.id,
        );
        shown.push(holder);
        Some(text)
    };
    holds.iter().filter_map(warning).collect()
}

/// The locations in the solution at which the holder has waited and the waiter has asked for the lock. `None` if the
/// lock is one of the harness.
fn locations(hold: &BlockingHold) -> Option<(String, String)> {
    let locks =
        backtrace::caller_of_libraries(&hold.waiter).filter(|frame| backtrace::is_of_solution(frame))?;
    let waits = hold.holder.stack.iter().find(|frame| backtrace::is_of_solution(frame))?;
    Some((backtrace::tidy(waits), backtrace::tidy(locks)))
}

/// Says what the holder has waited for.
fn activity(hold: &BlockingHold) -> &'static str {
    const SOURCES: [(&str, &str); 5] = [
        ("/labrpc/src/", "waits for the reply to an RPC"),
        ("crossbeam-channel", ON_A_CHANNEL),
        ("/mpsc", ON_A_CHANNEL),
        ("condvar", "waits on a condition variable"),
        ("Condvar", "waits on a condition variable"),
    ];
    let called = || hold.holder.stack.iter().take_while(|frame| !backtrace::is_of_solution(frame));
    let source = SOURCES.into_iter().find(|(source, _)| called().any(|frame| frame.contains(source)));
    match hold.awaited {
        Awaited::Time => "sleeps",
        Awaited::Thread => "waits for the end of a thread",
        Awaited::Signal => source.map_or("waits for another thread", |(_, activity)| activity),
    }
}

#[cfg(all(test, unix))]
pub(crate) mod tests {
    use std::path::Path;

    use super::*;
    use crate::facts::stuck::Stuck;

    const LOCKS: &str = "state at raft/src/raft.rs:1:2";
    const CALLS: &str = "acting_for<()> at harness/test-cluster/src/run/threads.rs:5:6";

    /// A thread that waits for an RPC, and keeps a thread with these frames waiting for `ms` milliseconds.
    fn hold(ms: u64, waiter: &[&str]) -> BlockingHold {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap().display();
        let thread = |frames: &[&str]| ThreadDump {
            name: "sender".to_string(),
            node: "server 1".to_string(),
            stack: frames.iter().map(|frame| frame.replace(" at ", &format!(" at {root}/"))).collect(),
            ..ThreadDump::default()
        };
        BlockingHold {
            holder: thread(&["wait at labrpc/src/client.rs:9:1", "send at raft/src/raft.rs:3:4"]),
            awaited: Awaited::Signal,
            waiter: thread(waiter),
            delay: Duration::from_millis(ms),
            at: Duration::ZERO,
        }
    }

    /// The threads after a run in which a call was delayed by a thread that held a lock and waited in this frame.
    pub(crate) fn delayed(ms: u64, waits_in: &str) -> Stuck {
        let mut hold = hold(ms, &[LOCKS, CALLS]);
        hold.holder.stack[0] = waits_in.to_owned();
        Stuck { delay: longest_delay(&[hold]), ..Stuck::default() }
    }

    #[test]
    fn a_long_delay_of_a_call_breaks_the_rule() {
        let found =
            longest_delay(&[hold(900, &[LOCKS]), hold(70, &[LOCKS, CALLS])]).expect("a delay").violation;
        let said = "thread `sender` of server 1 waits for the reply to an RPC while it holds a lock: send at \
                    raft/src/raft.rs:3:4. A call that must return at once has waited 70 ms for that lock: state at \
                    raft/src/raft.rs:1:2";
        assert_eq!((&*found.text, found.place.as_deref()), (said, Some("raft/src/raft.rs:3:4")));
        assert_eq!(found.servers, [1]);
    }

    #[test]
    fn other_delays_get_one_warning_for_each_location() {
        let holds = [hold(900, &[LOCKS]), hold(49, &[LOCKS, CALLS])];
        assert!(longest_delay(&holds).is_none());
        let [warning] = &warnings(&holds)[..] else { panic!("{:?}", warnings(&holds)) };
        assert!(warning.contains("raft.rs:3:4. Other threads have had to wait"), "{warning}");
        assert_eq!(warnings(&holds), warnings(&[hold(2, &[LOCKS])]));
    }

    #[test]
    fn locks_of_the_harness_and_of_the_suites_do_not_count() {
        for owner in ["labrpc/src/pool.rs", "harness/service-testbed/src/hosts.rs", "raft/tests/config.rs"] {
            let holds = [hold(900, &[&format!("take at {owner}:7:8"), LOCKS, CALLS])];
            assert!(longest_delay(&holds).is_none() && warnings(&holds).is_empty(), "{owner}");
        }
    }
}
