//! Log backtracking: how many rejections a leader needs to find where a follower's log matches its own.

use std::collections::BTreeSet;

use labtest::{Violation, rules};
use raft_testbed::scene::message::Kind;
use raft_testbed::scene::stage::Stage;

use super::limits::{RECOVERY, REJECTIONS};
use super::{Config, ELECTION};

/// The number of the follower's entries that conflict with the leader's. It also lacks as many entries after them. A
/// leader that backtracks one by one over either part exceeds [`REJECTIONS`] three times.
const ENTRIES: u64 = 150;

/// Gives one server a log that differs from the others in many entries, and fails if their leader needs too many
/// rejections to repair it. All servers must be connected, on a reliable network.
pub(crate) fn check_backtracking(cfg: &Config) {
    let others = cfg.servers() - 1;
    let common = cfg.one_retry("common", cfg.servers());
    let old = cfg.check_one_leader();
    cfg.phase(format!("server {old}, the leader, is cut off and is given {ENTRIES} commands"));
    cfg.disconnect(old);
    let has_conflict = (0..ENTRIES).all(|number| cfg.start_steadily(old, format!("lost {number}")).is_ok());
    cfg.reached(has_conflict, "a leader lost its term before it had accepted the conflicting entries");

    cfg.phase(format!("the others agree on {} commands", 2 * ENTRIES));
    let mut last = cfg.one_retry("kept", others);
    while last < common + 2 * ENTRIES {
        let leader = cfg.check_one_leader();
        (last..common + 2 * ENTRIES).for_each(|number| _ = cfg.start_steadily(leader, number));
        last = cfg.one_retry("kept", others);
    }

    // The present leader's `next_index` for `old` is still before these entries. A new leader begins after them.
    let present = cfg.check_one_leader();
    cfg.phase(format!("server {old} is back, and a new leader looks for the last entry that they share"));
    let stage = Stage::on(cfg);
    cfg.disconnect(present);
    cfg.connect(old);
    let has_caught_up = || {
        // A new leader commits nothing before it is given a command (section 5.4.2).
        for server in cfg.all().filter(|server| ![old, present].contains(server)) {
            let _ = cfg.start(server, "new");
        }
        let has_applied = || cfg.appliers_of(b"kept").contains(&old).then_some(());
        let caught_up = cfg.wait_until(ELECTION, has_applied);
        check_rejections(cfg, &stage, old);
        caught_up
    };
    cfg.must(RECOVERY, has_caught_up, || {
        let text = format!(
            "server {old} did not apply `kept` within {RECOVERY} after it came back with entries of an earlier term\n\
             this test is about: after a rejection, a leader lowers `next_index` and tries again (section 5.3)"
        );
        rules::NO_AGREEMENT.broken(text).server(old)
    });
    cfg.connect(present);
    cfg.one_retry("all", cfg.servers());
}

/// Fails if `follower` has rejected too many different `prev_log_index`. A repeated request counts once, because a
/// leader may send the same one with each heartbeat or command.
fn check_rejections(cfg: &Config, stage: &Stage, follower: usize) {
    let rejected = BTreeSet::from_iter(stage.messages(|message| {
        let is_rejection = message.kind == Kind::AppendReply && message.from == follower && !message.yes;
        // A reply with a higher term rejects the leader, and says nothing about the log.
        (is_rejection && message.term <= message.asked_in).then_some(message.prev.0)
    }));
    cfg.check_under(&rules::RPC_BUDGET, cfg.is_within(REJECTIONS, rejected.len() as u64), || {
        let text = format!(
            "log backtracking is too slow: server {follower} rejected AppendEntries at {} different values of \
             `prev_log_index`, and the limit is {REJECTIONS}\n\
             this test is about: a follower has {ENTRIES} conflicting entries of one term, and lacks about {ENTRIES} \
             after them. With each rejection, a leader skips a whole term, or to the end of the follower's log \
             (section 5.3)",
            rejected.len()
        );
        Violation::new(text).server(follower)
    });
}
