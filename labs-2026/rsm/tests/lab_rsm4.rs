//! Lab RSM4: a library that replicates any state machine.
//!
//! The counter checks in every test that all servers apply the same operations in the same order, each once, also
//! after a restart. The harness checks that each reply belongs to its own operation.
//!
//! The counterparts of MIT's tests use the steps whose names begin with `mit_`, which demand no more than MIT's.

use std::time::Duration;

use labrpc::{Fate, Kind, Priority};
use labtest::events::Suspect;
use labtest::rules;
use rsm::{MAX_OP_BYTES, SubmitError};

use crate::config::limits::{CATCH_UP, IDLE_STATE, REFUSAL};
use crate::config::{ALL, Config, ELECTION, NO_SNAPSHOTS, Submit, THREADS_END, rsm_test};

/// Size of the Raft state, in bytes, at which the library makes a snapshot.
const MAX_RAFT_STATE: usize = 1000;

/// Operations return their replies, and all servers apply them.
#[test]
fn basic_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        for _ in 0..10 {
            cfg.mit_increment(&ALL, 1);
            cfg.mit_check_copies();
        }
    });
}

/// A follower refuses operations, and every server refuses one that is too large. Without `max_raft_state`,
/// no server makes a snapshot.
#[test]
fn refusals_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.increment(&ALL, 1);
        let leader = cfg.leader();
        cfg.phase("an operation is too large, and another is only large");
        let why = "the command is longer than `MAX_OP_BYTES`";
        cfg.submit_padded(leader, MAX_OP_BYTES + 1).check_error(
            SubmitError::TooLarge,
            &cfg.demand(REFUSAL),
            why,
        );
        cfg.submit_padded(leader, MAX_OP_BYTES / 10).succeeds();
        cfg.increment(&ALL, 10);
        cfg.check_copies();
        cfg.check_logs_trimmed(ALL, NO_SNAPSHOTS);

        cfg.phase("a follower is asked");
        let follower = (cfg.leader() + 1) % 3;
        cfg.cut_off(follower);
        cfg.submit(follower).check_error(SubmitError::WrongLeader, &cfg.demand(REFUSAL), "it does not lead");
    });
}

/// Each of many simultaneous calls gets its own reply.
#[test]
fn concurrent_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.mit_increment_at_once(&ALL, 50);
        cfg.mit_check_copies();
    });
}

/// Threads lose the processor at any point, so a command may be applied before `start` has returned.
#[test]
fn stalled_threads_RSM4() {
    labtest::needs_virtual_time("the operating system decides when threads stall");
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.increment(&ALL, 1);
        cfg.phase("the leader's threads stall for up to 20 ms");
        cfg.set_stalls(cfg.leader(), 4, Duration::from_millis(20));
        for _ in 0..40 {
            submit_together(cfg, 5);
        }
    });
}

fn submit_together(cfg: &Config, calls: usize) {
    let leader = cfg.leader();
    let submits: Vec<Submit<'_>> = (0..calls).map(|_| cfg.submit(leader)).collect();
    submits.iter().for_each(|submit| _ = submit.succeeds());
}

/// The other servers continue without the leader, which catches up when it returns.
#[test]
fn leader_failure_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.mit_increment(&ALL, 1);
        cfg.mit_check_copies();
        cfg.phase("the leader is cut off");
        let others = cfg.cut_off(cfg.leader());
        cfg.mit_increment(&others, 1);
        cfg.phase("it returns");
        cfg.connect_all();
        cfg.mit_check_copies();
    });
}

/// Other commands take the indexes of an old leader's operations. Its calls fail, and get no reply to those commands.
#[test]
fn leader_partition_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.mit_increment(&ALL, 1);
        cfg.mit_check_copies();
        let (submits, others) = submit_to_a_cut_off_leader(cfg, 100);
        cfg.mit_increment(&others, 10);
        // MIT's test waits here too, so a call that ends by a timeout of 2 s passes.
        cfg.sleep(Duration::from_secs(1));
        check_all_fail_after_healing(cfg, &submits);
        cfg.mit_check_copies();
    });
}

/// Two leaders each get their first operations since their start. Ids that are unique only on one server are then the
/// same, and so are the indexes.
#[test]
fn first_operations_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        // An old leader may notice its successor before it applies the successor's commands, so one round is too few.
        for _ in 0..4 {
            let (submits, others) = submit_to_a_cut_off_leader(cfg, 3);
            cfg.increment(&others, 3);
            check_all_fail_after_healing(cfg, &submits);
            cfg.check_copies();
            cfg.restart_all();
        }
    });
}

/// The new leader commits nothing, so no command arrives that could end the waiting.
#[test]
fn idle_successor_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.increment(&ALL, 1);
        let (submits, others) = submit_to_a_cut_off_leader(cfg, 3);
        cfg.leader_among(&others);
        cfg.phase("the old leader returns, and nobody submits anything");
        cfg.connect_all();
        let (demand, why) = (cfg.demand(REFUSAL), why_deposed());
        // The old leader may win another election, and commit its commands after all.
        submits.iter().for_each(|submit| _ = submit.result(&demand, &why));
    });
}

fn why_deposed() -> String {
    format!("the server was replaced as leader, and has been connected again for {REFUSAL}")
}

/// Returns the calls, and the other two servers.
fn submit_to_a_cut_off_leader(cfg: &Config, calls: usize) -> (Vec<Submit<'_>>, [usize; 2]) {
    cfg.phase(format!("the leader is cut off, and gets {calls} operations"));
    let leader = cfg.leader();
    let others = cfg.cut_off(leader);
    let submits = Vec::from_iter((0..calls).map(|_| cfg.submit(leader)));
    cfg.sleep(Duration::from_millis(20));
    cfg.reached(!submits.iter().all(Submit::has_returned), "no call waited on the leader that was cut off");
    (submits, others)
}

fn check_all_fail_after_healing(cfg: &Config, submits: &[Submit<'_>]) {
    cfg.phase("the old leader returns");
    cfg.connect_all();
    let (demand, why) = (cfg.demand(REFUSAL), why_deposed());
    submits.iter().for_each(|submit| submit.check_error(SubmitError::WrongLeader, &demand, &why));
}

/// A call has no time limit of its own.
#[test]
fn slow_replies_RSM4() {
    const SLOW: Duration = Duration::from_secs(3);
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.increment(&ALL, 1);
        cfg.phase(format!("all replies take {SLOW:?}"));
        let (leader, rules) = (cfg.leader(), cfg.network().rules());
        rules.add(Priority::Normal, "delay each reply", |message| {
            (message.kind == Kind::Reply).then_some(Fate::Delay(SLOW))
        });
        let gives_up = cfg.submit(leader).gives_up_within(SLOW);
        cfg.check_under(&rules::CLERKS_ANSWERED, !gives_up, || {
            cfg.suspect(&Suspect::Function("submit"));
            format!("`submit` has failed, although server {leader} still leads the same term and reaches a majority")
        });
    });
}

/// After a restart, the log brings every counter back to where it was.
#[test]
fn restart_replay_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.mit_increment(&ALL, 100);
        cfg.restart_all();
        cfg.mit_increment(&ALL, 1);
        cfg.mit_check_copies();
    });
}

/// A server leads in two of its lives. It must not take an old command for the one that it has just submitted.
/// At the end, `kill` must end all waiting calls and all threads.
#[test]
fn restart_often_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        // Four leaders, but only three servers.
        for _ in 0..3 {
            cfg.increment(&ALL, 2);
            cfg.restart_all();
        }
        cfg.increment(&ALL, 3);
        kill_while_calls_wait(cfg);
        cfg.sleep(THREADS_END.duration());
        cfg.check_killed_threads_ended();
    });
}

fn kill_while_calls_wait(cfg: &Config) {
    let (mut submits, _) = submit_to_a_cut_off_leader(cfg, 100);
    cfg.phase("all servers are killed");
    submits.extend(ALL.map(|server| cfg.kill_and_submit(server)));
    let (demand, why) = (cfg.demand(THREADS_END), format!("the server was killed {THREADS_END} ago"));
    for submit in submits {
        submit.check_error(SubmitError::WrongLeader, &demand, &why);
    }
}

/// No call outlasts `kill`.
#[test]
fn shutdown_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.mit_increment(&ALL, 1);
        cfg.mit_shut_down();
    });
}

/// The servers continue after a restart, and after they were killed soon after many calls.
#[test]
fn restart_submit_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.mit_increment(&ALL, 100);
        cfg.restart_all();
        cfg.mit_increment(&ALL, 1);
        cfg.mit_shut_down();
        cfg.restart_all();
        cfg.mit_increment(&ALL, 1);
        cfg.mit_check_copies();
    });
}

/// Snapshots keep the log short, and the servers continue from them after a restart.
#[test]
fn snapshot_RSM4() {
    rsm_test(Some(MAX_RAFT_STATE), |cfg| {
        cfg.mit_increment(&ALL, 100);
        cfg.mit_check_copies();
        let limit = IDLE_STATE.times(MAX_RAFT_STATE as u64);
        for server in ALL {
            let size = || cfg.cluster().disk(server).state_size() as u64;
            // A Raft may save a while after it was given a snapshot.
            let is_trimmed = cfg.demand(CATCH_UP).wait(&mut || cfg.is_within(limit, size()));
            cfg.check_under(&rules::LOG_TRIMMED, is_trimmed, || {
                let size = size();
                format!(
                    "the Raft state of server {server} has {size} bytes, more than twice `max_raft_state` \
                     ({MAX_RAFT_STATE})"
                )
            });
        }
        cfg.restart_all();
        cfg.mit_increment(&ALL, 1);
        cfg.mit_check_copies();
    });
}

/// An old leader receives a snapshot instead of the commands that have replaced its own.
#[test]
fn snapshot_from_the_leader_RSM4() {
    rsm_test(Some(MAX_RAFT_STATE), |cfg| {
        cfg.increment(&ALL, 1);
        let (submits, others) = submit_to_a_cut_off_leader(cfg, 3);
        cfg.increment(&others, 200);
        let have_snapshots = || others.iter().all(|&server| cfg.snapshot_size(server) > 0).then_some(());
        let _ = cfg.prepare(ELECTION, "the majority made no snapshots", have_snapshots);
        check_all_fail_after_healing(cfg, &submits);
        cfg.check_copies();
        cfg.increment(&ALL, 1);
        cfg.check_copies();
    });
}

/// An operation that is submitted twice is executed twice. Only the service knows whether that is a repetition.
#[test]
fn equal_operations_RSM4() {
    rsm_test(NO_SNAPSHOTS, |cfg| {
        cfg.increment(&ALL, 1);
        cfg.phase("the same operation is submitted twice");
        let filters = cfg.filters_repetitions(cfg.leader());
        cfg.check_under(&rules::EXECUTED_ONCE, !filters, || {
            "two equal operations were submitted and answered, but not both were applied\n\
             this test is about: the library must filter nothing"
                .to_owned()
        });
    });
}
