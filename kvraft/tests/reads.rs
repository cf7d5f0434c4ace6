//! Reads on schedules that rarely occur by chance. The leader was replaced and does not know it, or it does
//! not know yet which entries are committed.
//!
//! (The original labs have no such tests.)

use std::time::Duration;

use labrpc::{Fate, Kind, Notice};
use labtest::swarm::make_leader;
use labtest::{Task, rules};

use crate::appends;
use crate::config::limits::READ;
use crate::config::{
    Config, ELECTION, End, MessageControl, NO_SNAPSHOTS, TestClerk, targeted_test, virtual_test,
};
use crate::targeted::{clerk_of_leader, demand_arrival, expect_request, forget_leader, others, revive};

pub(crate) fn must_not_return(cfg: &Config, leader: usize, get: &Task<String>, limit: Duration) {
    cfg.check_under(&rules::LINEARIZABLE, !get.is_done_within(limit), || {
        format!(
            "a get has returned to a clerk that reaches only server {leader}, which is cut off while the others have \
             answered a put\n\
             this test is about: A leader confirms that it still leads before it answers a read (section 8)"
        )
    });
}

/// Drops all requests from and to this server, but cuts no link: calls that are already under way continue.
fn cut_off(control: &MessageControl, server: usize, notice: Notice) {
    let (it, any) = (End::Server(server), End::AnyServer);
    for (from, to) in [(it, any), (any, it)] {
        control.all(Kind::Request, from, to, Fate::Drop(notice));
    }
}

/// Makes the clerk read key `k`, in a thread of its own. Returns when `server` has the request.
#[track_caller]
fn spawn_get(cfg: &Config, control: &MessageControl, mut clerk: TestClerk, server: usize) -> Task<String> {
    expect_request(control, &clerk, server);
    let get = cfg.spawn("a get", move |_| clerk.get("k"));
    demand_arrival(cfg, control, server);
    get
}

/// Holds all replies to `leader`, and waits for the first ones. A fixed wait could miss a leader's slow heartbeats.
#[track_caller]
fn hold_replies(cfg: &Config, control: &MessageControl, leader: usize) {
    let (old, any) = (End::Server(leader), End::AnyServer);
    control.all(Kind::Reply, any, old, Fate::Hold);
    control.next(Kind::Reply, any, old, Fate::Hold);
    control.wait(&format!("a reply to a heartbeat of server {leader}"));
    // The other followers' replies are on their way.
    cfg.sleep(ELECTION / 100);
}

/// Waits up to 2 s until `server` has saved the put of `value`, without which it cannot win an election. Its leader may
/// first wait for a lost RPC, or backtrack by only one entry with each heartbeat.
fn let_catch_up(cfg: &Config, server: usize, value: &str) {
    for _ in 0..100 {
        cfg.sleep(ELECTION / 50);
        if cfg.cluster().disk(server).state().windows(value.len()).any(|bytes| bytes == value.as_bytes()) {
            return;
        }
    }
}

fn all_together(cfg: &Config, control: &MessageControl) {
    cfg.phase("all servers are connected again");
    control.calm();
    cfg.connect_all();
}

pub(crate) fn must_read(cfg: &Config, expected: &str, get: Task<String>) {
    cfg.check_under(&rules::CLERKS_ANSWERED, cfg.finishes(&get, READ), || {
        let why = cfg.why_unanswered();
        format!(
            "a get has not returned, although its clerk has been able to reach all servers for {READ}{why}"
        )
    });
    let value = get.join();
    cfg.check_under(&rules::LINEARIZABLE, value == expected, || {
        format!("a get returned {value:?}, although a put of {expected:?} had returned before")
    });
}

/// A clerk reaches only a leader that was replaced and does not know it.
///
/// "A leader must check whether it has been deposed before processing a read-only request" (section 8). The
/// answers to messages that it sent before it was cut off come late. They prove nothing, because they are
/// older than the read.
#[test]
fn deposed_leader_3A() {
    targeted_test(5, NO_SNAPSHOTS, |cfg| {
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        clerk.put("k", "old");
        clerk.check("k", "old");
        let mut reader = cfg.clerk_at(&[leader]);
        reader.check("k", "old");

        cfg.phase(format!("answers to server {leader} are delayed, then it is cut off"));
        hold_replies(cfg, &control, leader);
        cfg.sleep(ELECTION / 10);
        cut_off(&control, leader, Notice::ByTimeout);
        let mut writer = cfg.clerk_at(&others(cfg, leader));
        writer.put("k", "new");

        cfg.phase(format!("a clerk reads from server {leader}"));
        let get = spawn_get(cfg, &control, reader, leader);
        cfg.reached(control.release() > 0, "no answer to the old leader was delayed");
        must_not_return(cfg, leader, &get, ELECTION);

        all_together(cfg, &control);
        must_read(cfg, "new", get);
    });
}

/// Like `deposed_leader_3A`, with another read that begins before the leader is cut off. That read may be
/// answered when the delayed answers arrive. The read that begins when another server leads may not, although
/// the old leader has received no answer in between.
#[test]
fn read_of_a_later_moment_3A() {
    targeted_test(5, NO_SNAPSHOTS, |cfg| {
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        clerk.put("k", "old");
        clerk.check("k", "old");
        let mut early = cfg.clerk_at(&[leader]);
        early.check("k", "old");
        cfg.phase(format!("answers to server {leader} are delayed while a clerk reads from it"));
        let (old, any) = (End::Server(leader), End::AnyServer);
        control.all(Kind::Reply, any, old, Fate::Hold);
        let first = spawn_get(cfg, &control, early, leader);
        cfg.sleep(ELECTION / 5);
        cfg.phase(format!("server {leader} is cut off, and another leads"));
        cut_off(&control, leader, Notice::ByTimeout);
        let mut writer = cfg.clerk_at(&others(cfg, leader));
        writer.put("k", "new");
        cfg.phase(format!("a clerk reads from server {leader} again"));
        let reader = cfg.clerk_at(&[leader]);
        let get = spawn_get(cfg, &control, reader, leader);
        cfg.reached(control.release() > 0, "no answer to the old leader was delayed");
        must_not_return(cfg, leader, &get, ELECTION);
        all_together(cfg, &control);
        must_read(cfg, "new", get);
        first.join();
    });
}

/// A leader is replaced a few milliseconds after a majority has answered it. The next leader stood for
/// election because it had heard nothing, and its voters did not wait for any timeout. So a recent answer
/// from a majority proves nothing about the present.
///
/// "The leader exchanges heartbeat messages with a majority of the cluster before responding to read-only requests"
/// (section 8). "Alternatively, the leader could rely on the heartbeat mechanism to provide a form of lease": then
/// voters must wait too.
#[test]
fn replaced_at_once_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        clerk.put("k", "old");
        let [next, voter] = others(cfg, leader)[..] else { unreachable!("there are three servers") };
        cfg.phase(format!("server {next} hears nothing from server {leader}, and stands for election"));
        let (old, any) = (End::Server(leader), End::AnyServer);
        control.all(Kind::Request, old, End::Server(next), Fate::Drop(Notice::ByTimeout));
        control.all(Kind::Request, End::Server(next), old, Fate::Drop(Notice::ByTimeout));
        control.next(Kind::Request, End::Server(next), End::Server(voter), Fate::Hold);
        control.wait(&format!("a request of server {next} to server {voter}"));
        cfg.phase(format!("server {leader} is cut off, and server {next} elected at once"));
        let mut writer = cfg.clerk_at(&[next, voter]);
        let reader = cfg.clerk_at(&[leader]);
        for kind in [Kind::Request, Kind::Reply] {
            for (from, to) in [(old, any), (any, old)] {
                control.all(kind, from, to, Fate::Drop(Notice::ByTimeout));
            }
        }
        control.release();
        writer.put("k", "new");
        let get = spawn_get(cfg, &control, reader, leader);
        must_not_return(cfg, leader, &get, ELECTION);
        all_together(cfg, &control);
        must_read(cfg, "new", get);
    });
}

/// A follower gets a late message that its leader sent in an earlier term, and refuses it in the current
/// term. The refusal says nothing about reads in the current term, which may not even have begun. Then the
/// leader is cut off, and asked for a value.
///
/// "A leader must check whether it has been deposed before processing a read-only request" (section 8). The
/// messages for this check must be exchanged after the read has begun.
#[test]
fn late_refusal_3A() {
    virtual_test(3, NO_SNAPSHOTS, "clocks cannot be made to run fast or slow", |cfg| {
        const READS: usize = 20;
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        let [friend, other] = others(cfg, leader)[..] else { unreachable!("there are three servers") };
        let mut reader = cfg.clerk_at(&[leader]);
        reader.get("k");
        cfg.phase(format!("server {leader} answers reads while its messages to server {friend} are delayed"));
        control.all(Kind::Request, End::Server(leader), End::Server(friend), Fate::Hold);
        // If reads are slow, that server starts an election before they end. It must not depose the leader yet.
        control.all(Kind::Request, End::Server(friend), End::AnyServer, Fate::Drop(Notice::AtOnce));
        let reads = cfg.spawn("reads", move |_| (0..READS).for_each(|_| drop(reader.get("k"))));
        let has_read = || reads.is_done_within(Duration::ZERO).then_some(());
        if cfg.prepare(READ.duration(), "the leader was deposed early", has_read).is_none() {
            all_together(cfg, &control);
            reads.join();
            return;
        }
        cfg.phase(format!("server {leader} is deposed, and then leads again"));
        control.all(Kind::Request, End::Server(friend), End::AnyServer, Fate::Deliver);
        cut_off(&control, leader, Notice::ByTimeout);
        let mut writer = cfg.clerk_at(&[friend, other]);
        writer.put("k", "between");
        control.calm();
        let_catch_up(cfg, leader, "between");
        if !cfg.reached(make_leader(cfg, cfg.cluster(), 0, leader), "the deposed leader did not lead again") {
            return clerk.check("k", "between");
        }
        clerk.put("k", "old");
        cfg.phase(format!("server {friend} gets server {leader}'s messages from its earlier term"));
        control.release();
        cfg.sleep(ELECTION / 20);
        cfg.phase(format!("server {leader} is cut off, and another leads"));
        cfg.partition(&[&[leader], &[friend, other]]);
        let mut writer = cfg.clerk_at(&[friend, other]);
        writer.put("k", "new");
        cfg.phase(format!("a clerk reads from server {leader}"));
        let reader = cfg.clerk_at(&[leader]);
        let get = spawn_get(cfg, &control, reader, leader);
        must_not_return(cfg, leader, &get, ELECTION);
        cfg.phase("all servers are connected again");
        cfg.connect_all();
        must_read(cfg, "new", get);
    });
}

/// A leader that is cut off is asked for a value. It is deposed, and leads again before the clerk gives up.
/// When it was asked, it did not know all entries that were committed at that time.
#[test]
fn read_across_reigns_3A() {
    virtual_test(3, NO_SNAPSHOTS, "clocks cannot be made to run fast or slow", |cfg| {
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        clerk.put("k", "old");
        let mut reader = cfg.clerk_at(&[leader]);
        reader.check("k", "old");
        let [second, third] = others(cfg, leader)[..] else { unreachable!("there are three servers") };
        cfg.phase(format!("server {leader} is cut off, and another leads"));
        let any = End::AnyServer;
        cut_off(&control, leader, Notice::AtOnce);
        let mut writer = cfg.clerk_at(&[second, third]);
        writer.put("k", "new");
        let now = cfg.successor_of(leader);
        let last = if now == second { third } else { second };
        cfg.phase(format!(
            "server {now} is cut off too; server {leader} gets a read, then a vote request from server {last}"
        ));
        for server in [now, last] {
            cfg.set_drift(server, -500_000);
        }
        control.calm();
        cut_off(&control, now, Notice::AtOnce);
        control.all(Kind::Request, End::Server(leader), any, Fate::Drop(Notice::AtOnce));
        control.next(Kind::Request, End::Server(last), End::Server(leader), Fate::Hold);
        cfg.set_drift(last, 2_000_000);
        control.wait("an election");
        let get = spawn_get(cfg, &control, reader, leader);
        cfg.phase(format!("server {last} leads"));
        // A timer that is already running when the clock changes keeps its time.
        cfg.set_drift(leader, 2_000_000);
        control.release();
        let mut has_led = cfg.leads_within(4, ELECTION / 200, last);
        if !has_led {
            // A leader may ignore candidates (thesis, section 9.6). Then the answer to its heartbeat must depose it.
            control.next(Kind::Request, End::Server(leader), End::Server(last), Fate::Deliver);
            has_led = cfg.leads_within(300, ELECTION / 100, last);
        }
        let_catch_up(cfg, leader, "new");
        cfg.phase(format!("server {leader} leads again"));
        cfg.set_drift(last, -500_000);
        control.calm();
        control.all(Kind::Request, End::Server(now), any, Fate::Drop(Notice::AtOnce));
        control.all(Kind::Request, End::Server(last), any, Fate::Drop(Notice::AtOnce));
        forget_leader(cfg, last);
        let leads_again = cfg.leads_within(300, ELECTION / 100, leader);
        cfg.reached(has_led && leads_again, "the deposed leader did not lead again");
        cfg.sleep(ELECTION / 10);
        cfg.all().for_each(|server| cfg.set_drift(server, 0));
        control.calm();
        cfg.connect_all();
        must_read(cfg, "new", get);
    });
}

/// A leader commits a command, answers and crashes before the others know that the command is committed. The
/// next leader does not know it either, until it has committed an entry itself. Until then it must not answer
/// from the state that it has executed.
///
/// "The Leader Completeness Property guarantees that a leader has all committed entries, but at the start of its term,
/// it may not know which those are" (section 8).
#[test]
fn first_read_of_a_leader_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        const ROUNDS: usize = 4;
        let (mut writer, mut reader) = (cfg.clerk(), cfg.clerk());
        for round in 0..ROUNDS {
            writer.append("k", &appends::text(0, round));
            let leader = cfg.leader();
            writer.append("k", &format!("and {round};"));
            cfg.shut_down(leader);
            cfg.phase(format!("server {leader} has crashed, and a clerk reads from the next leader"));
            let expected: String =
                (0..=round).map(|round| format!("{}and {round};", appends::text(0, round))).collect();
            let rule = "A new leader's reads must see the writes of earlier terms (section 8)";
            reader.check_by(rule, "k", &expected);
            revive(cfg, leader);
        }
    });
}

/// A leader that has just started learns from the first command of its term that a long log is committed.
/// While it executes this log, it is asked for the value that was written last.
///
/// "The leader waits until its state machine has advanced at least as far as the readIndex" (Ongaro's thesis,
/// section 6.4). Reads that are commands in the log come after all earlier writes in any case.
#[test]
fn read_while_catching_up_3A() {
    virtual_test(3, NO_SNAPSHOTS, "one server's threads cannot be stopped", |cfg| {
        const WRITERS: usize = 10;
        const PUTS: usize = 100;
        const READERS: usize = 8;
        let control = cfg.control_messages();
        let mut clerk = cfg.clerk();
        clerk.put("k", "old");
        cfg.phase("the log grows");
        let writers: Vec<_> = (0..WRITERS)
            .map(|writer| {
                cfg.spawn(format!("writer {writer}"), move |cfg| {
                    let mut clerk = cfg.clerk();
                    (0..PUTS).for_each(|number| clerk.put(&writer.to_string(), &number.to_string()));
                })
            })
            .collect();
        writers.into_iter().for_each(|writer| writer.join());
        clerk.put("k", "new");

        cfg.phase("all servers crash and start again");
        cfg.all().for_each(|server| cfg.shut_down(server));
        cfg.all().for_each(|server| cfg.start(server));
        cfg.connect_all();
        let leader = cfg.leader();
        cfg.sleep(ELECTION / 5);

        cfg.phase("the leader learns that its log is committed, just as clerks read from it");
        control.all(Kind::Reply, End::AnyServer, End::Server(leader), Fate::Hold);
        let write = cfg.spawn("a writer", move |_| clerk.put("other", ""));
        cfg.sleep(ELECTION / 50);
        let readers: Vec<_> = (0..READERS)
            .map(|reader| {
                let mut clerk = cfg.clerk_at(&[leader]);
                control.next(Kind::Request, clerk.end(), End::Server(leader), Fate::Hold);
                cfg.spawn(format!("reader {reader}"), move |_| {
                    let rule = "A read must see everything that was committed when it began (section 8)";
                    clerk.check_by(rule, "k", "new");
                })
            })
            .collect();
        control.wait("a read of each clerk");
        cfg.sleep(ELECTION / 200);
        control.calm();
        control.next(Kind::Request, End::Server(leader), End::AnyServer, Fate::Deliver);
        control.release();
        control.wait("a message of the leader");
        cfg.phase("the leader stalls while it executes its log");
        cfg.freeze(leader);
        cfg.sleep(ELECTION / 50);
        cfg.thaw(leader);
        cfg.connect_all();
        write.join();
        readers.into_iter().for_each(|reader| reader.join());
    });
}
