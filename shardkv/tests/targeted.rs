//! Moments at which a hand-over can go wrong, and which rarely occur by chance: answers that are lost while a
//! shard moves, shards that arrive twice, leaders that crash at one step or another.
//!
//! No test depends on the content of the messages between groups, or on which group asks the other. Any
//! message from one group to another belongs to a hand-over.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use labrpc::{Fate, Kind, Notice};
use labtest::{Task, rules};
use rand::seq::SliceRandom;

use crate::appends;
use crate::config::{
    Config, End, GROUPS, Letter, NO_SNAPSHOTS, Net, TestClerk, members, shard_of, shard_test,
};
use crate::lab_4b::{check_served, keys_of};
use crate::load::{Appenders, Keys};

/// The key that these tests use.
const KEY: &str = "k";

/// Joins two groups, and gives the shard of `KEY` to the first. Returns the shard.
fn two_groups(cfg: &Config) -> usize {
    cfg.join(&[100, 101]);
    let shard = shard_of(KEY);
    cfg.move_shard(shard, 100);
    shard
}

/// Makes a clerk append, and returns when `group` has executed the append and its answer was lost. `others`
/// decides about all other messages.
#[track_caller]
fn append_unanswered(
    cfg: &Config,
    mut clerk: TestClerk,
    group: u64,
    round: usize,
    others: impl Fn(Letter) -> Fate + Send + Sync + 'static,
) -> Task<TestClerk> {
    let executed = Arc::new(AtomicBool::new(false));
    let (told, number) = (executed.clone(), clerk.number());
    cfg.decide(move |letter| match (letter.from, letter.to) {
        (End::Member(id, _), End::Clerk(clerk)) if id == group && clerk == number => {
            told.store(true, Ordering::SeqCst);
            Fate::Drop(Notice::AtOnce)
        }
        _ => others(letter),
    });
    let append = cfg.spawn("a client", move |_| {
        clerk.append(KEY, &appends::text(0, round));
        clerk
    });
    cfg.within_ms(5000, &rules::CLERKS_ANSWERED, "a server answers an append", || {
        executed.load(Ordering::SeqCst)
    });
    append
}

/// The old group executes an append, its answer is lost, and the shard moves. The clerk then sends the same
/// request to the new group.
#[test]
fn lost_answer_and_move_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        const ROUNDS: usize = 4;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "");
        let number = clerk.number();
        for round in 0..ROUNDS {
            let (old, new) = (GROUPS[round % 2], GROUPS[(round + 1) % 2]);
            cfg.phase(format!("group {old} executes an append and cannot answer; the shard goes to {new}"));
            let asked = Arc::new(AtomicBool::new(false));
            let asks = asked.clone();
            let append = append_unanswered(cfg, clerk, old, round, move |letter| {
                if letter.from == End::Clerk(number) && matches!(letter.to, End::Member(id, _) if id == new) {
                    asks.store(true, Ordering::SeqCst);
                }
                Fate::Default
            });
            cfg.move_shard(shard, new);
            let done = append.is_done_within(Duration::from_secs(20));
            cfg.check_under(&rules::SHARDS_SERVED, done || asked.load(Ordering::SeqCst), || {
                format!(
                    "the clerk has not asked group {new} for 20 s, although the shard moved there and group {old} \
                     does not answer. A clerk must also ask the controller for a new configuration when a group \
                     does not answer"
                )
            });
            clerk = append.join();
        }
        clerk.check_appends(KEY, 0, ROUNDS);
    });
}

/// A request arrives again, after another shard has come or gone to which its clerk has written. The group
/// must still know the request. If a group has one table of requests for all shards, it must not lose entries
/// with a shard that goes, nor replace them by older ones from a shard that comes.
#[test]
fn late_copies_after_a_move_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        const OTHER: &str = "l";
        two_groups(cfg);
        let other = shard_of(OTHER);
        cfg.move_shard(other, 100);
        let mut clerk = cfg.clerk();
        let number = clerk.number();
        let aside = cfg.put_aside();
        for (round, id) in [101, 100, 101, 100].into_iter().enumerate() {
            // A shard that leaves carries the clerk's latest request. A shard that arrives brings an earlier
            // one.
            if id == 100 {
                clerk.append(OTHER, &appends::text(0, round));
            }
            cfg.decide(move |letter| match (letter.from, letter.to, letter.kind) {
                (End::Clerk(clerk), End::Member(100, _), Kind::Request) if clerk == number => Fate::Keep,
                _ => Fate::Default,
            });
            clerk.append(KEY, &appends::text(0, round));
            cfg.decide(|_| Fate::Default);
            if id == 101 {
                clerk.append(OTHER, &appends::text(0, round));
            }
            cfg.phase(format!("another shard goes to group {id}; then an append that group 100 has executed arrives there again"));
            cfg.move_shard(other, id);
            let mut reader = cfg.clerk();
            reader.check_appends(OTHER, 0, round + 1);
            cfg.sleep_ms(300);
            cfg.release(&aside);
            cfg.sleep_ms(100);
            reader.check_appends(KEY, 0, round + 1);
        }
    });
}

/// A shard moves back and forth, and the new owner takes writes. Then every message that groups have ever
/// sent to each other arrives again.
#[test]
fn repeated_hand_overs_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        let shard = two_groups(cfg);
        cfg.join(&[102]);
        let mut clerk = cfg.clerk();
        let aside = cfg.put_aside();
        cfg.decide_for(Fate::Keep, |letter| letter.is_between_groups() && letter.kind == Kind::Request);
        clerk.put(KEY, "");
        for (round, id) in [101, 102, 101, 100, 102].into_iter().enumerate() {
            cfg.move_shard(shard, id);
            clerk.append(KEY, &appends::text(0, round));
            cfg.sleep_ms(300);
            cfg.phase(format!("group {id} has the shard and a new write; old messages arrive again"));
            // A group serves the shard until it hears of the change from the controller, for which it may
            // have to ask several times.
            cfg.within_ms(
                5000,
                &rules::SHARDS_SERVED,
                "the groups exchange messages about a shard that moves",
                || cfg.release(&aside) > 0,
            );
            cfg.sleep_ms(100);
            clerk.check_appends(KEY, 0, round + 1);
        }
    });
}

/// The new owner is slow to agree on the shard that has arrived, and meanwhile the shard is requested or sent
/// again. The second copy is as old as the first, and arrives when the shard already has a new write.
#[test]
fn slow_to_take_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        let mut count = 0;
        for (round, between) in [100, 200, 300, 400].into_iter().enumerate() {
            let new = GROUPS[(round + 1) % 2];
            clerk.append(KEY, &appends::text(0, count));
            count += 1;
            cfg.phase(format!(
                "the shard goes to group {new}, which needs 600 ms to agree; answers between groups take {between} ms"
            ));
            cfg.decide(move |letter| {
                if letter.kind == Kind::Reply && letter.is_within(new) {
                    Fate::Delay(Duration::from_millis(600))
                } else if letter.kind == Kind::Reply && letter.is_between_groups() {
                    Fate::Delay(Duration::from_millis(between))
                } else {
                    Fate::Default
                }
            });
            cfg.move_shard(shard, new);
            let writes = cfg.spawn("a clerk", move |cfg| {
                cfg.sleep_ms(200);
                (count..count + 3).for_each(|number| clerk.append(KEY, &appends::text(0, number)));
                clerk
            });
            cfg.sleep_ms(3000);
            cfg.decide(|_| Fate::Default);
            clerk = writes.join();
            count += 3;
            cfg.sleep_ms(1000);
            clerk.check_appends(KEY, 0, count);
        }
    });
}

/// A shard comes back to a group that had it before. While the group waits for it, the messages of the first
/// hand-over arrive again. They belong to an earlier configuration, and so does their content.
#[test]
fn hand_over_of_before_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        // With a value in it, an old shard can be told from an empty one.
        clerk.append(KEY, &appends::text(0, 0));
        let aside = cfg.put_aside();
        let mut count = 1;
        for _ in 0..2 {
            cfg.decide_for(Fate::Keep, |letter| letter.is_between_groups() && letter.kind == Kind::Request);
            for id in [101, 100] {
                cfg.move_shard(shard, id);
                // A group serves a shard until it hears of the change.
                cfg.sleep_ms(300);
                clerk.append(KEY, &appends::text(0, count));
                count += 1;
            }
            cfg.phase("group 101 gets the shard again, half a second late; the messages of the first move arrive earlier");
            cfg.decide_for(Fate::Delay(Duration::from_millis(500)), |letter| letter.is_between_groups());
            cfg.move_shard(shard, 101);
            cfg.sleep_ms(300);
            cfg.release(&aside);
            cfg.sleep_ms(100);
            cfg.decide(|_| Fate::Default);
            clerk.check_appends(KEY, 0, count);
            cfg.move_shard(shard, 100);
        }
    });
}

/// In each hand-over, one answer of the new owner comes late: when the shard has come back, or when it is
/// given away again and has not arrived yet. An answer counts only for the hand-over that it answers.
#[test]
fn late_answer_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        let aside = cfg.put_aside();
        clerk.append(KEY, &appends::text(0, 0));
        let mut count = 1;
        // A group serves a shard until it hears of the change.
        let move_and_append = |id: u64, clerk: &mut TestClerk, count: &mut usize| {
            cfg.move_shard(shard, id);
            cfg.sleep_ms(300);
            clerk.append(KEY, &appends::text(0, *count));
            *count += 1;
        };
        for given_again in [true, false] {
            let taker = cfg.leader(101);
            cfg.phase("the shard goes to group 101, whose answers are delayed, and comes back");
            cfg.decide(move |letter| match (letter.from, letter.to, letter.kind) {
                (End::Member(101, server), End::Member(100, _), Kind::Reply) if server == taker => Fate::Hold,
                _ => Fate::Default,
            });
            move_and_append(101, &mut clerk, &mut count);
            cfg.decide(|_| Fate::Default);
            move_and_append(100, &mut clerk, &mut count);
            if given_again {
                cfg.phase("it goes there again, but the answers to the first move arrive earlier");
                cfg.decide_for(Fate::Drop(Notice::AtOnce), |letter| {
                    letter.is_between_groups() && letter.kind == Kind::Request
                });
                cfg.move_shard(shard, 101);
                cfg.sleep_ms(300);
            } else {
                cfg.phase("group 100 serves it, and the answers to the first move arrive");
            }
            cfg.release(&aside);
            cfg.sleep_ms(100);
            cfg.decide(|_| Fate::Default);
            let expected = count;
            let read = cfg.spawn("a clerk", move |_| {
                clerk.check_appends(KEY, 0, expected);
                clerk
            });
            cfg.check_under(&rules::SHARDS_SERVED, read.is_done_within(Duration::from_secs(10)), || {
                "no group serves a shard that moved to group 101 and back. Late answers to the first hand-over \
                 arrived after its return"
            });
            clerk = read.join();
            move_and_append(100, &mut clerk, &mut count);
        }
        clerk.check_appends(KEY, 0, count);
    });
}

/// The new owner has a shard, but the old owner does not hear of it until the new one has gone on to the next
/// configuration. The old owner must still hear of it, and delete its copy.
#[test]
fn answered_later_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        const VALUE: usize = 20_000;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, &"x".repeat(VALUE));
        let has_come = Arc::new(AtomicBool::new(false));
        let come = has_come.clone();
        cfg.decide(move |letter| {
            if letter.is_within(101) && letter.bytes >= VALUE {
                come.store(true, Ordering::SeqCst);
            }
            if letter.is_between_groups() && come.load(Ordering::SeqCst) {
                Fate::Drop(Notice::AtOnce)
            } else {
                Fate::Default
            }
        });
        cfg.phase(
            "the shard goes to group 101; then the groups cannot reach each other, and another group joins",
        );
        cfg.move_shard(shard, 101);
        clerk.append(KEY, "y");
        cfg.join(&[102]);
        cfg.sleep_ms(1000);
        cfg.phase("the groups can reach each other again");
        cfg.decide(|_| Fate::Default);
        cfg.sleep_ms(3000);
        let why = "The new owner's answer was lost, and the old owner asked again when the new one was already in \
                   the next configuration.";
        check_deleted(cfg, &mut clerk, VALUE, why);
    });
}

/// Two groups get shards from a third in the same change, and one of the two is down. The other must still
/// get its shards.
#[test]
fn other_taker_is_down_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        for (down, other) in [(101, 102), (102, 101)] {
            (0..10).for_each(|key| clerk.put(&key.to_string(), "here"));
            // Groups that have given shards to group 100 may still have to delete them, and group 100 may
            // wait for that.
            cfg.sleep_ms(1000);
            cfg.phase(format!("groups 101 and 102 join, and {down} is down: {other} gets its shards"));
            cfg.shut_down(down);
            let config = cfg.join(&[101, 102]);
            let its = keys_of(&config, other);
            let gets = cfg.spawn("a clerk", move |cfg| {
                let mut clerk = cfg.clerk();
                its.iter().for_each(|key| clerk.check(key, "here"));
            });
            cfg.check_under(&rules::SHARDS_SERVED, gets.is_done_within(Duration::from_secs(5)), || {
                format!(
                    "group {other} did not get its shards from group 100 within 5 s, although both are running. \
                     Group {down}, which gets shards in the same change, is down: send shards to all groups at the \
                     same time"
                )
            });
            cfg.start(down);
            cfg.leave(&[101, 102]);
        }
    });
}

/// A leader is cut off from its group as the configuration changes, and the command that it puts into its log
/// is lost. Later it leads again.
#[test]
fn leads_again_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.append(KEY, &appends::text(0, 0));
        let old = cfg.leader(100);
        cfg.phase(format!(
            "server {old}, which leads group 100, is cut off from its group, and the shard moves"
        ));
        cfg.cut_off_from_group(old);
        // The server could not answer clerks, so they do not reach it.
        cfg.decide(move |letter| match (letter.from, letter.to) {
            (End::Clerk(_), End::Member(100, server)) if server == old => Fate::Drop(Notice::AtOnce),
            _ => Fate::Default,
        });
        // Otherwise the next leader may put the same command at the same index, and nothing is lost.
        clerk.append(KEY, &appends::text(0, 1));
        cfg.move_shard(shard, 101);
        clerk.append(KEY, &appends::text(0, 2));
        cfg.sleep_ms(1000);
        cfg.join_with_group(old);
        cfg.decide(|_| Fate::Default);
        cfg.sleep_ms(500);
        lead_again(cfg, old);
        cfg.phase(format!("server {old} leads again, and the shard comes back"));
        cfg.move_shard(shard, 100);
        let append = cfg.spawn("a clerk", move |_| {
            clerk.append(KEY, &appends::text(0, 3));
            clerk.check_appends(KEY, 0, 4);
        });
        cfg.check_under(&rules::SHARDS_SERVED, append.is_done_within(Duration::from_secs(10)), || {
            format!(
                "group 100 has not taken its shard for 10 s after server {old} was elected leader again. That \
                 server was cut off during the last change"
            )
        });
    });
}

/// The leader of the old owner hears that a shard has arrived, but the leader can no longer reach its own
/// group. The command that it puts into its log is lost. Later it leads again, and the shard must still be
/// deleted.
#[test]
fn lost_deletion_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        const VALUE: usize = 20_000;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        // Give group 100 the time to get the shard.
        cfg.sleep_ms(500);
        clerk.put(KEY, &"x".repeat(VALUE));
        let old = cfg.leader(100);
        let is_alone = Arc::new(AtomicBool::new(false));
        let alone = is_alone.clone();
        cfg.decide(move |letter| match (letter.from, letter.to) {
            (End::Member(100, from), End::Member(100, to))
                if (from == old || to == old) && alone.load(Ordering::SeqCst) =>
            {
                Fate::Drop(Notice::AtOnce)
            }
            (End::Member(100, server), End::Member(101, _))
            | (End::Member(101, _), End::Member(100, server)) => {
                if server == old {
                    Fate::Default
                } else {
                    Fate::Drop(Notice::AtOnce)
                }
            }
            // The shard is on its way into the log of its new owner.
            (End::Member(101, _), End::Member(101, _)) if letter.bytes >= VALUE => {
                alone.store(true, Ordering::SeqCst);
                Fate::Default
            }
            // The server could not answer clerks, so they do not reach it.
            (End::Clerk(_), End::Member(100, server)) if server == old && alone.load(Ordering::SeqCst) => {
                Fate::Drop(Notice::AtOnce)
            }
            _ => Fate::Default,
        });
        cfg.phase(format!(
            "the shard goes to group 101; then server {old}, which leads group 100, is cut off from its group"
        ));
        let config = cfg.move_shard(shard, 101);
        cfg.sleep_ms(300);
        clerk.append(KEY, "y");
        cfg.sleep_ms(1000);
        // The next leader puts another command at that place in the log.
        clerk.put(&keys_of(&config, 100)[0], "here");
        cfg.phase(format!("server {old} is back in its group, and leads again"));
        is_alone.store(false, Ordering::SeqCst);
        cfg.sleep_ms(500);
        lead_again(cfg, old);
        cfg.decide(|_| Fate::Default);
        cfg.sleep_ms(3000);
        let why = format!("Server {old}, the leader at that time, was cut off and now leads again.");
        check_deleted(cfg, &mut clerk, VALUE, &why);
    });
}

/// Crashes the other leaders of group 100 until `server` leads, at most thirty times.
fn lead_again(cfg: &Config, server: usize) {
    for _ in 0..30 {
        let leader = cfg.leader(100);
        if leader == server {
            break;
        }
        cfg.shut_down_server(leader);
        cfg.sleep_ms(1000);
        cfg.start_server(leader);
        cfg.sleep_ms(200);
    }
}

/// Fails if group 100 still has a shard of this size.
#[track_caller]
fn check_deleted(cfg: &Config, clerk: &mut TestClerk, bytes: usize, why: &str) {
    // Write to other shards, so that the servers make new snapshots.
    let config = cfg.move_shard(shard_of(KEY), 101);
    for key in keys_of(&config, 100) {
        (0..10).for_each(|_| clerk.append(&key, &"z".repeat(100)));
    }
    cfg.sleep_ms(500);
    for server in members(100) {
        let size = cfg.disk_size(server);
        cfg.check_under(&rules::GIVEN_AWAY_DELETED, size < bytes, || {
            format!(
                "server {server} has {size} bytes on its disk: group 100 still has a shard of {bytes} bytes that \
                 group 101 received seconds ago. {why} If deletion_4B fails too, start there."
            )
        });
    }
}

/// A clerk has read and then written, and both requests arrive again. The read must not make the group forget
/// the write. The first round has no read.
#[test]
fn late_read_and_write_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        two_groups(cfg);
        let mut clerk = cfg.clerk();
        let aside = cfg.put_aside();
        for round in 0..7 {
            cfg.decide(|letter| match (letter.from, letter.to, letter.kind) {
                (End::Clerk(_), End::Member(100, _), Kind::Request) => Fate::Keep,
                _ => Fate::Default,
            });
            if round > 0 {
                clerk.get(KEY);
            }
            clerk.append(KEY, &appends::text(0, round));
            cfg.decide(|_| Fate::Default);
            cfg.release(&aside);
            cfg.sleep_ms(100);
            let text = appends::text(0, round);
            let times = clerk.get(KEY).matches(&text).count();
            cfg.check_under(&rules::EXECUTED_ONCE, times <= 1, || {
                let requests = if round == 0 { "append" } else { "get and append" };
                format!("copies of a clerk's last {requests} arrived, and {text:?} is there {times} times, expected once")
            });
        }
    });
}

/// A group has executed an append and cannot answer. It gives the shard away, but restarts from a snapshot
/// before the shard has arrived. The snapshot must include the shard that is on its way, with its table of
/// requests.
#[test]
fn restart_on_the_way_4B() {
    shard_test(Net::Near, Some(1), |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "");
        for round in 0..4 {
            let (old, new) = (GROUPS[round % 2], GROUPS[(round + 1) % 2]);
            cfg.phase(format!(
                "group {old} executes an append and cannot answer; it hands the shard over and restarts"
            ));
            let append = append_unanswered(cfg, clerk, old, round, |letter| {
                if letter.is_between_groups() { Fate::Drop(Notice::AtOnce) } else { Fate::Default }
            });
            cfg.move_shard(shard, new);
            cfg.sleep_ms(500);
            cfg.shut_down(old);
            cfg.start(old);
            cfg.decide(|_| Fate::Default);
            clerk = append.join();
            let text = appends::text(0, round);
            let times = clerk.get(KEY).matches(&text).count();
            cfg.check_under(&rules::EXECUTED_ONCE, times <= 1, || {
                format!(
                    "{text:?} was appended once, but is there {times} times: group {old} had executed it, and \
                     restarted while the shard was on its way to group {new}"
                )
            });
            clerk.check_appends(KEY, 0, round + 1);
        }
    });
}

/// A shard has moved to a group, which executes an append and cannot answer. The group restarts, and the clerk
/// repeats its request. The group must still know what it has executed since the shard came, and not only what
/// came with the shard.
#[test]
fn restart_after_a_move_4B() {
    shard_test(Net::Near, Some(1), |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "");
        for round in 0..4 {
            let new = GROUPS[(round + 1) % 2];
            cfg.move_shard(shard, new);
            // `twenty_moves_4B` gives a shard 2 s to arrive.
            cfg.sleep_ms(2500);
            clerk.get(KEY);
            cfg.phase(format!("group {new} executes an append, cannot answer and restarts"));
            let append = append_unanswered(cfg, clerk, new, round, |_| Fate::Default);
            cfg.sleep_ms(300);
            cfg.shut_down(new);
            cfg.start(new);
            cfg.decide(|_| Fate::Default);
            clerk = append.join();
            clerk.check_appends(KEY, 0, round + 1);
        }
    });
}

/// All groups leave, and the last owners of the shards restart from snapshots. Then another group joins.
#[test]
fn nobodys_and_restart_4B() {
    shard_test(Net::Near, Some(1), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100, 101]);
        let keys = Keys::put(cfg, &mut clerk, 10, 5);
        cfg.phase("all groups leave and restart");
        cfg.leave(&[100, 101]);
        cfg.sleep_ms(500);
        for id in [100, 101] {
            cfg.shut_down(id);
            cfg.start(id);
        }
        cfg.sleep_ms(500);
        cfg.phase("another group joins");
        cfg.join(&[102]);
        let check = cfg.spawn("a clerk", move |_| keys.check(&mut clerk));
        cfg.check_under(&rules::SHARDS_SERVED, check.is_done_within(Duration::from_secs(10)), || {
            "group 102 did not get all shards within 10 s after it joined. Before, all groups had left, and the \
             last owners had restarted from their snapshots"
        });
    });
}

/// Agreement is slow within the group that gives a shard away. Its log therefore has many requests after the
/// new configuration: they were accepted before the shard left, and are executed after.
#[test]
fn accepted_before_executed_after_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        const WRITERS: usize = 5;
        let shard = two_groups(cfg);
        cfg.decide_for(Fate::Delay(Duration::from_millis(30)), |letter| {
            letter.kind == Kind::Reply && (letter.is_within(100) || letter.is_within(101))
        });
        let enough = Arc::new(AtomicBool::new(false));
        let writer = |client: usize| {
            let enough = enough.clone();
            cfg.spawn(format!("client {client}"), move |cfg| {
                let (mut clerk, mut count) = (cfg.clerk(), 0);
                while !enough.load(Ordering::SeqCst) {
                    clerk.append(KEY, &appends::text(client, count));
                    count += 1;
                }
                count
            })
        };
        let writers: Vec<_> = (0..WRITERS).map(writer).collect();
        for round in 0..6 {
            cfg.sleep_ms(400);
            cfg.move_shard(shard, GROUPS[(round + 1) % 2]);
        }
        cfg.sleep_ms(400);
        enough.store(true, Ordering::SeqCst);
        let counts: Vec<usize> = writers.into_iter().map(|writer| writer.join()).collect();
        let mut clerk = cfg.clerk();
        for (client, count) in counts.into_iter().enumerate() {
            clerk.check_appends(KEY, client, count);
        }
    });
}

/// The leader of the group that gives a shard away was cut off from its group before that, and does not know
/// that the shard has moved. A clerk asks it for a value.
#[test]
fn deposed_leader_of_a_moved_shard_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "old");
        clerk.check(KEY, "old");
        let old = cfg.leader(100);
        let number = cfg.clerk().number() + 1;
        // One clerk reaches no other server of the group.
        cfg.decide(move |letter| match (letter.from, letter.to) {
            (End::Clerk(clerk), End::Member(100, server)) if clerk == number && server != old => {
                Fate::Drop(Notice::AtOnce)
            }
            _ => Fate::Default,
        });
        let mut reader = cfg.clerk();
        reader.check(KEY, "old");
        cfg.phase(format!("server {old} is cut off, and the shard moves"));
        cfg.cut_off_from_group(old);
        cfg.move_shard(shard, 101);
        let put = cfg.spawn("a writer", move |_| clerk.put(KEY, "new"));
        cfg.check_under(&rules::SHARDS_SERVED, put.is_done_within(Duration::from_secs(20)), || {
            format!(
                "a put to group 101 has not returned within 20 s after the shard moved there. Server {old}, which \
                 led group 100, is cut off from its group"
            )
        });
        cfg.phase(format!("a clerk reads from server {old}"));
        let read = cfg.spawn("a reader", move |_| reader.check(KEY, "new"));
        cfg.sleep_ms(1000);
        cfg.join_with_group(old);
        read.join();
    });
}

/// A follower of the new owner is cut off from its group before the shard moves there, and a clerk asks it first.
#[test]
fn follower_behind_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| one_is_behind(cfg, false));
}

/// Like `follower_behind_4B`, with the leader, which may not know that it is deposed.
#[test]
fn leader_behind_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| one_is_behind(cfg, true));
}

/// One server of group 101 is cut off from its group, but not from clerks, and never learns that a shard has come.
fn one_is_behind(cfg: &Config, is_leader: bool) {
    let shard = two_groups(cfg);
    cfg.clerk().put(KEY, "earlier");
    // Give group 101 the time to enter the configuration in which the shard is not its own.
    cfg.sleep_ms(1000);
    let leader = cfg.leader(101);
    let mut servers = Vec::from_iter(members(101).filter(|&server| (server == leader) == is_leader));
    let behind = servers.swap_remove(cfg.random_below(servers.len() as u64) as usize);
    cfg.phase(format!("server {behind} is cut off from group 101, and the shard moves to that group"));
    cfg.cut_off_from_group(behind);
    cfg.move_shard(shard, 101);
    // The clerk reaches the other servers only after it has tried this one.
    let was_asked = AtomicBool::new(false);
    cfg.decide(move |letter| match (letter.from, letter.to) {
        (End::Clerk(_), End::Member(101, server)) if server == behind => {
            was_asked.store(true, Ordering::SeqCst);
            Fate::Default
        }
        (End::Clerk(_), End::Member(101, _)) if !was_asked.load(Ordering::SeqCst) => {
            Fate::Drop(Notice::AtOnce)
        }
        _ => Fate::Default,
    });
    let mut clerk = cfg.clerk();
    let put = cfg.spawn("a writer", move |_| {
        clerk.put(KEY, "later");
        clerk.check(KEY, "later");
    });
    if !put.is_done_within(Duration::from_secs(20)) {
        let text = format!(
            "a put and a get have not returned within 20 s, although only server {behind} of group 101 is cut off"
        );
        // A clerk may believe a leader that refuses a shard: the guide of earlier releases asked for no more.
        if !cfg.cluster().state(behind).is_some_and(|state| state.is_leader) {
            cfg.fail_under(
                &rules::SHARDS_SERVED,
                format!("{text}, which does not lead: {}", cfg.whereabouts(shard)),
            );
        }
        cfg.warn(format!(
            "{text}. It still takes itself for the leader: see docs/rules/shards-are-served.md"
        ));
    }
    cfg.join_with_group(behind);
    put.join();
}

/// A group is down while a shard moves from one group to another and on. It must go through all of these
/// configurations.
#[test]
fn missed_by_a_whole_group_4B() {
    shard_test(Net::Near, Some(500), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        let mut keys = Keys::put(cfg, &mut clerk, 10, 5);
        cfg.join(&[101]);
        keys.check_and_append(cfg, &mut clerk);
        for id in [100, 101] {
            cfg.phase(format!("group {id} is down for five changes"));
            cfg.shut_down(id);
            cfg.join(&[102]);
            cfg.leave(&[100]);
            cfg.join(&[100]);
            cfg.leave(&[101]);
            cfg.leave(&[102]);
            cfg.sleep_ms(500);
            cfg.start(id);
            keys.check_and_append(cfg, &mut clerk);
            cfg.join(&[101]);
            keys.check(&mut clerk);
        }
    });
}

/// A group is down while a shard moves forty times between the others. It must find all these configurations at the
/// controller, which "stores all configurations".
#[test]
fn forty_changes_missed_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100, 101, 102]);
        let shard = shard_of(KEY);
        cfg.move_shard(shard, 101);
        clerk.put(KEY, "value");
        cfg.phase("group 100 is down for forty changes");
        cfg.shut_down(100);
        for round in 0..40 {
            cfg.move_shard(shard, [102, 101][round % 2]);
        }
        cfg.start(100);
        cfg.phase("group 100 is back, and gets the shard");
        cfg.move_shard(shard, 100);
        let check = cfg.spawn("a clerk", move |_| clerk.check(KEY, "value"));
        cfg.check_under(
            &rules::SHARDS_SERVED,
            check.is_done_within(Duration::from_secs(25)),
            || "group 100 does not serve a shard that it got 25 s ago. It was down for forty changes",
        );
    });
}

/// Two groups give each other shards, in changes that follow each other at once. Neither may wait until the
/// other is done.
#[test]
fn to_and_fro_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        let config = cfg.join(&[100, 101]);
        let keys = Keys::put(cfg, &mut clerk, 10, 5);
        let of = |id: u64| (0..10).find(|&shard| config.shards[shard] == id).expect("each has some");
        let (one, other) = (of(100), of(101));
        cfg.phase("two groups exchange two shards, again and again");
        for round in 0..6 {
            let (here, there) = (GROUPS[round % 2], GROUPS[(round + 1) % 2]);
            cfg.move_shard(one, there);
            cfg.move_shard(other, here);
        }
        let check = cfg.spawn("a clerk", move |_| keys.check(&mut clerk));
        cfg.check_under(
            &rules::SHARDS_SERVED,
            check.is_done_within(Duration::from_secs(10)),
            || "not all shards are served 10 s after two groups began to exchange two of them",
        );
    });
}

/// The leader of the new owner is cut off from its own group as the shard arrives, and crashes. Everything
/// that it has said by then must have been in the logs of a majority.
#[test]
fn taker_crashes_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "");
        for round in 0..4 {
            let new = GROUPS[(round + 1) % 2];
            clerk.append(KEY, &appends::text(0, round));
            let taker = cfg.leader(new);
            // After it gets the first message of the hand-over, it can no longer reach its group.
            let alone = Arc::new(AtomicBool::new(false));
            let is_alone = alone.clone();
            cfg.decide(move |letter| match (letter.from, letter.to) {
                (End::Member(from, _), End::Member(to, server))
                    if from != new && to == new && server == taker =>
                {
                    is_alone.store(true, Ordering::SeqCst);
                    Fate::Default
                }
                (End::Member(from, server), End::Member(to, other))
                    if from == new
                        && to == new
                        && (server == taker || other == taker)
                        && is_alone.load(Ordering::SeqCst) =>
                {
                    Fate::Drop(Notice::ByTimeout)
                }
                _ => Fate::Default,
            });
            cfg.phase(format!(
                "the shard goes to group {new}, whose leader, server {taker}, is cut off when it arrives"
            ));
            cfg.move_shard(shard, new);
            cfg.within_ms(5000, &rules::SHARDS_SERVED, "the groups exchange messages", || {
                alone.load(Ordering::SeqCst)
            });
            cfg.sleep_ms(300);
            cfg.shut_down_server(taker);
            cfg.decide(|_| Fate::Default);
            cfg.start_server(taker);
            clerk.check_appends(KEY, 0, round + 1);
        }
    });
}

/// The leader of the new owner crashes when the shard is in the logs of its group, but no other server knows
/// yet that it is committed. The old owner has deleted the shard, and no clerk asks for it. The next leader
/// must find out by itself.
#[test]
fn taker_crashes_last_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        cfg.clerk().put(KEY, "");
        for round in 0..6 {
            let (old, new) = (GROUPS[round % 2], GROUPS[(round + 1) % 2]);
            cfg.clerk().append(KEY, &appends::text(0, round));
            let taker = cfg.leader(new);
            // Once the groups exchange messages, only this number of the leader's requests reach its own
            // group. Solutions need different numbers to pass the shard on. In one of the rounds, the other
            // servers get the shard and nothing that comes after it.
            let most = 2 * (1 + round / 2);
            let (begun, sent) = (AtomicBool::new(false), AtomicUsize::new(0));
            cfg.decide(move |letter| {
                if letter.is_between_groups() {
                    begun.store(true, Ordering::SeqCst);
                }
                let is_its = letter.is_within(new)
                    && letter.kind == Kind::Request
                    && matches!(letter.from, End::Member(_, server) if server == taker);
                if is_its && begun.load(Ordering::SeqCst) && sent.fetch_add(1, Ordering::SeqCst) >= most {
                    Fate::Drop(Notice::ByTimeout)
                } else {
                    Fate::Default
                }
            });
            cfg.phase(format!(
                "the shard goes to group {new}; {most} messages later, its leader, server {taker}, is cut off"
            ));
            cfg.move_shard(shard, new);
            cfg.sleep_ms(300);
            cfg.shut_down_server(taker);
            cfg.decide(|_| Fate::Default);
            cfg.phase(format!("the shard goes back to group {old}, though no clerk asks group {new} for it"));
            cfg.move_shard(shard, old);
            let mut clerk = cfg.clerk();
            let back = cfg.spawn("a clerk", move |_| clerk.check_appends(KEY, 0, round + 1));
            cfg.check_under(&rules::SHARDS_SERVED, back.is_done_within(Duration::from_secs(20)), || {
                let why = cfg.whereabouts(shard);
                format!("group {new} has not passed the shard on within 20 s after its leader crashed: {why}")
            });
            cfg.start_server(taker);
            cfg.move_shard(shard, new);
        }
    });
}

/// The leaders of both groups crash, each time one step later in the hand-over.
#[test]
fn leaders_crash_at_each_step_4B() {
    shard_test(Net::Near, Some(300), |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "");
        for round in 0..8 {
            let (old, new) = (GROUPS[round % 2], GROUPS[(round + 1) % 2]);
            let (step, id) = (1 + round / 2, if round % 4 < 2 { old } else { new });
            let seen = Arc::new(AtomicUsize::new(0));
            let its = seen.clone();
            cfg.decide(move |letter| {
                if letter.is_between_groups() {
                    its.fetch_add(1, Ordering::SeqCst);
                }
                Fate::Default
            });
            clerk.append(KEY, &appends::text(0, round));
            cfg.phase(format!("the leader of {id} crashes after {step} messages between the groups"));
            let leader = cfg.leader(id);
            cfg.move_shard(shard, new);
            // There may be fewer messages. Then the hand-over is done by now.
            for _ in 0..300 {
                if seen.load(Ordering::SeqCst) >= step {
                    break;
                }
                cfg.sleep_ms(1);
            }
            cfg.shut_down_server(leader);
            clerk.check_appends(KEY, 0, round + 1);
            cfg.start_server(leader);
        }
    });
}

/// A group gives a shard away, and restarts from its log. It must not serve its old copy, or give it to
/// another group.
#[test]
fn giver_restarts_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "");
        for round in 0..4 {
            let (old, new) = (GROUPS[round % 2], GROUPS[(round + 1) % 2]);
            cfg.move_shard(shard, new);
            clerk.append(KEY, &appends::text(0, round));
            cfg.sleep_ms(300);
            cfg.phase(format!("group {old}, which had the shard, restarts"));
            cfg.shut_down(old);
            cfg.start(old);
            cfg.leader(old);
            cfg.clerk().check_appends(KEY, 0, round + 1);
            cfg.sleep_ms(300);
        }
    });
}

/// A group that is to get shards restarts from snapshots while the group that has them is down. Then they
/// change roles.
#[test]
fn restart_in_the_middle_4B() {
    shard_test(Net::Near, Some(1), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        let mut keys = Keys::put(cfg, &mut clerk, 10, 5);
        for (down, other, joins) in [(100, 101, true), (101, 100, false)] {
            cfg.phase(format!("group {down} is down while shards move; meanwhile group {other} restarts"));
            cfg.shut_down(down);
            if joins {
                cfg.join(&[101])
            } else {
                cfg.leave(&[100])
            };
            cfg.sleep_ms(500);
            cfg.shut_down(other);
            cfg.start(other);
            cfg.sleep_ms(500);
            cfg.start(down);
            keys.check_and_append(cfg, &mut clerk);
        }
    });
}

/// All groups leave, and then one joins again. Every value must be there whose write was confirmed to a
/// clerk.
#[test]
fn all_leave_4B() {
    shard_test(Net::Near, Some(500), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100, 101]);
        let keys = Keys::put(cfg, &mut clerk, 10, 5);
        for id in [102, 100] {
            cfg.phase(format!("all groups leave, and then {id} joins"));
            let there: Vec<u64> = if id == 102 { vec![100, 101] } else { vec![102] };
            cfg.leave(&there);
            cfg.sleep_ms(500);
            cfg.join(&[id]);
            keys.check(&mut clerk);
        }
    });
}

/// All groups leave, and one of them joins again. It is the last owner of its old shards, so no other group can
/// send them.
#[test]
fn back_again_4B() {
    shard_test(Net::Near, Some(500), |cfg| {
        let mut clerk = cfg.clerk();
        cfg.join(&[100, 101]);
        let keys = Keys::put(cfg, &mut clerk, 10, 5);
        cfg.phase("all groups leave, and then 100 joins again");
        cfg.leave(&[100, 101]);
        cfg.sleep_ms(500);
        cfg.join(&[100]);
        let check = cfg.spawn("a clerk", move |_| keys.check(&mut clerk));
        cfg.check_under(&rules::SHARDS_SERVED, check.is_done_within(Duration::from_secs(10)), || {
            "group 100 does not serve all shards, although it joined 10 s ago. All groups had left before. Group 100 \
             was the last owner of half of the shards"
        });
    });
}

/// A shard that does not move is served as fast as ever while others move without end. A group that is down
/// and not involved makes no difference.
#[test]
fn full_speed_meanwhile_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        const GETS: usize = 100;
        let config = cfg.join(&[100, 101]);
        let mut clerk = cfg.clerk();
        let stays = keys_of(&config, 100).swap_remove(0);
        let moving = shard_of(&stays) + 1;
        clerk.put(&stays, "here");
        cfg.shut_down(102);
        let enough = Arc::new(AtomicBool::new(false));
        let over = enough.clone();
        let changes = cfg.spawn("changes", move |cfg| {
            for round in 0.. {
                if over.load(Ordering::SeqCst) {
                    return;
                }
                cfg.move_shard(moving % 10, GROUPS[round % 2]);
                cfg.sleep_ms(20);
            }
        });
        let gets = cfg.spawn("a reader", move |_| (0..GETS).for_each(|_| clerk.check(&stays, "here")));
        cfg.check_under(&rules::SHARDS_SERVED, gets.is_done_within(Duration::from_secs(4)), || {
            format!(
                "{GETS} gets of a key took more than 4 s while other shards moved. The group must keep serving \
                 shards that do not move, even to clerks that know another configuration"
            )
        });
        enough.store(true, Ordering::SeqCst);
        changes.join();
    });
}

/// A shard cannot arrive while the group that has it is down, and arrives when that group is back. Clerks
/// that wait for the shard must pause between their calls. The group that has waited must be able to give the
/// shard away again.
#[test]
fn waiting_for_a_shard_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        /// Maximum number of calls in two seconds, if answers take a few milliseconds. A clerk that pauses
        /// for 20 ms makes up to 300. Without a pause it makes some 450.
        const CALLS_MAX: usize = 400;
        let mut clerk = cfg.clerk();
        cfg.join(&[100]);
        clerk.put(KEY, "here");
        cfg.shut_down(100);
        cfg.join(&[101]);
        cfg.leave(&[100]);
        cfg.sleep_ms(500);
        cfg.phase("a clerk asks for a shard that cannot arrive yet");
        let (calls, number) = (Arc::new(AtomicUsize::new(0)), clerk.number());
        let its = calls.clone();
        cfg.decide(move |letter| {
            if letter.from == End::Clerk(number) {
                its.fetch_add(1, Ordering::SeqCst);
            }
            Fate::Default
        });
        let get = cfg.spawn("a clerk", move |_| clerk.check(KEY, "here"));
        cfg.sleep_ms(2000);
        let calls = calls.load(Ordering::SeqCst);
        cfg.check_under(&rules::RPC_BUDGET, calls <= CALLS_MAX, || {
            format!(
                "a clerk made {calls} calls in 2 s for a key that its group could not serve yet, more than \
                 {CALLS_MAX}: it must wait before it asks again"
            )
        });
        cfg.phase(
            "the waiting group loses its own messages for a moment, so that several reads wait at once",
        );
        cfg.decide_for(Fate::Drop(Notice::AtOnce), |letter| letter.is_within(101));
        cfg.sleep_ms(120);
        let other = cfg.spawn("another clerk", |cfg| cfg.clerk().check(KEY, "here"));
        cfg.sleep_ms(30);
        cfg.decide(|_| Fate::Default);
        cfg.phase("the group that has the shard is back");
        cfg.start(100);
        cfg.check_under(
            &rules::SHARDS_SERVED,
            get.is_done_within(Duration::from_secs(5)),
            || "the new owner does not serve the shard within 5 s after the old owner's return",
        );
        other.join();
        cfg.phase("the shard moves back");
        cfg.join(&[100]);
        cfg.leave(&[101]);
        cfg.sleep_ms(1000);
        let back = cfg.spawn("a clerk", |cfg| cfg.clerk().check(KEY, "here"));
        cfg.check_under(&rules::SHARDS_SERVED, back.is_done_within(Duration::from_secs(5)), || {
            "group 100 does not serve a shard within 6 s after group 101 has left. Before, several reads had waited \
             at the leader of group 101 at once"
        });
        check_served(cfg, KEY, "here");
    });
}

/// The group that is to get a shard is down for a while. The shard stays where it is until it is taken,
/// however long that takes.
#[test]
fn taker_is_down_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, "here");
        cfg.phase("the shard goes to group 101, which is down for 20 s");
        cfg.shut_down(101);
        cfg.move_shard(shard, 101);
        cfg.sleep_ms(20_000);
        cfg.start(101);
        let get = cfg.spawn("a clerk", move |_| clerk.get(KEY));
        let value = get.is_done_within(Duration::from_secs(5)).then(|| get.join());
        cfg.check_under(&rules::SHARDS_WHOLE, value.as_deref() == Some("here"), || {
            let what = value.map_or("does not serve the shard within 5 s".to_owned(), |value| format!("has {value:?}, not \"here\""));
            format!(
                "group 101 was down for 20 s when it should get a shard, and now {what}. Group 100 must keep the \
                 shard and try again until group 101 has it"
            )
        });
    });
}

/// When a shard has arrived, its new owner can no longer reach the old one. It must still serve the shard.
#[test]
fn giver_is_gone_4B() {
    shard_test(Net::Near, NO_SNAPSHOTS, |cfg| {
        const VALUE: usize = 5000;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        let value = "x".repeat(VALUE);
        clerk.put(KEY, &value);
        let has_come = Arc::new(AtomicBool::new(false));
        let come = has_come.clone();
        cfg.decide(move |letter| match (letter.from, letter.to) {
            // The shard is in the log, so the new owner has fetched everything that it needs, in one call or
            // several.
            (End::Member(101, _), End::Member(101, _)) if letter.bytes >= VALUE => {
                come.store(true, Ordering::SeqCst);
                Fate::Default
            }
            (End::Member(101, _), End::Member(100, _))
                if letter.kind == Kind::Request && come.load(Ordering::SeqCst) =>
            {
                Fate::Drop(Notice::ByTimeout)
            }
            _ => Fate::Default,
        });
        cfg.phase("the shard goes to group 101, which then cannot reach group 100");
        cfg.move_shard(shard, 101);
        cfg.within_ms(5000, &rules::SHARDS_SERVED, "the shard is in the log of its new owner", || {
            has_come.load(Ordering::SeqCst)
        });
        let get = cfg.spawn("a clerk", move |_| clerk.check(KEY, &value));
        cfg.check_under(&rules::SHARDS_SERVED, get.is_done_within(Duration::from_secs(5)), || {
            "group 101 did not serve a shard within 5 s after it had arrived. It can no longer reach group 100"
        });
    });
}

/// In a healthy network, a shard that moves is soon served again, and twenty moves leave no old copies.
#[test]
fn twenty_moves_4B() {
    shard_test(Net::Near, Some(1000), |cfg| {
        const VALUE: usize = 5000;
        let shard = two_groups(cfg);
        let mut clerk = cfg.clerk();
        clerk.put(KEY, &"x".repeat(VALUE));
        for round in 0..20 {
            cfg.move_shard(shard, GROUPS[(round + 1) % 2]);
            let mut its = cfg.clerk();
            let append = cfg.spawn("a clerk", move |_| its.append(KEY, "y"));
            cfg.check_under(
                &rules::SHARDS_SERVED,
                append.is_done_within(Duration::from_secs(2)),
                || "a shard that moved was not served for 2 s, although nothing failed",
            );
        }
        cfg.sleep_ms(2000);
        // The value is in the snapshot and once more in the log. Add some space for the rest.
        const MAX: usize = 3 * VALUE;
        for server in [100, 101].into_iter().flat_map(members) {
            let size = cfg.disk_size(server);
            cfg.check_under(&rules::GIVEN_AWAY_DELETED, size <= MAX, || {
                format!(
                    "server {server} has {size} bytes on its disk after twenty moves of a shard of {VALUE} \
                         bytes, more than {MAX}"
                )
            });
        }
    });
}

/// Clerks append while everything happens at once: groups lose leaders, messages arrive twice and late,
/// shards move.
#[test]
fn all_at_once_4B() {
    shard_test(Net::Unreliable, Some(500), |cfg| {
        cfg.join(&[100, 101]);
        cfg.network().set_faults(labrpc::Faults {
            duplicate: 0.1,
            long_request_delay: 0.05,
            ..labrpc::Faults::unreliable()
        });
        let appenders = Appenders::start(cfg, 20);
        for round in 0..6 {
            let id = GROUPS[round % 3];
            let leader = cfg.leader(id);
            cfg.shut_down_server(leader);
            if round % 2 == 0 {
                cfg.join(&[102])
            } else {
                cfg.leave(&[102])
            };
            cfg.sleep_ms(500);
            cfg.start_server(leader);
        }
        cfg.network().set_faults(labrpc::Faults::reliable());
        appenders.stop(cfg);
    });
}

/// A fault that lasts for one round of `random_faults_4B`.
#[derive(Clone, Copy)]
enum Fault {
    Crash,
    /// Clerks and other groups reach the server, but its own group does not.
    CutOff,
    LeaderCutOff,
    SilentController,
}

/// Clerks append and shards move while each fault occurs, in a random order and at random servers.
#[test]
fn random_faults_4B() {
    shard_test(Net::Reliable, Some(500), |cfg| {
        cfg.join(&[100, 101]);
        let appenders = Appenders::start(cfg, 200);
        let mut faults = [Fault::Crash, Fault::CutOff, Fault::LeaderCutOff, Fault::SilentController];
        faults.shuffle(&mut cfg.rng("faults"));
        for (round, fault) in faults.into_iter().enumerate() {
            let id = GROUPS[cfg.random_below(3) as usize];
            let server = match fault {
                Fault::LeaderCutOff => cfg.leader(id),
                _ => members(id).start + cfg.random_below(3) as usize,
            };
            let change = || drop(if round % 2 == 0 { cfg.join(&[102]) } else { cfg.leave(&[102]) });
            let last = || cfg.sleep_ms(800 + cfg.random_below(800));
            match fault {
                Fault::Crash => {
                    cfg.shut_down_server(server);
                    change();
                    last();
                    cfg.start_server(server);
                }
                Fault::CutOff | Fault::LeaderCutOff => {
                    cfg.cut_off_from_group(server);
                    change();
                    last();
                    cfg.join_with_group(server);
                }
                Fault::SilentController => {
                    change();
                    // Some groups have heard of the change by then, and others have not.
                    cfg.sleep_ms(cfg.random_below(100));
                    cfg.silence_controller();
                    last();
                    cfg.decide(|_| Fate::Default);
                }
            }
        }
        appenders.stop(cfg);
    });
}
