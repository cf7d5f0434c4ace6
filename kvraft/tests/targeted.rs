//! Schedules on which a key/value service can go wrong, and which rarely occur by chance: a request that is
//! executed and not answered, copies of requests, leaders that do not know that they were replaced, servers
//! that know the past only from a snapshot. No test depends on the content of the messages between clerks and
//! servers.
//!
//! (The original labs have no such tests.)

use std::time::{Duration, Instant};

use labrpc::{Fate, Kind, Notice};
use labtest::swarm::ask_each_replica;
use labtest::{Task, rules};

use crate::appends;
use crate::config::limits::SAVED;
use crate::config::{
    Config, ELECTION, End, MessageControl, NO_SNAPSHOTS, RAFT_STATE, THREADS_END, TestClerk, never_gives_up,
    remembers_leader, targeted_test, virtual_test,
};
use crate::reads::must_read;

/// Size of the Raft state, in bytes, at which the service makes a snapshot.
const MAX_RAFT_STATE: Option<usize> = Some(1000);

/// The usual reason why a test misses its precondition.
const OTHERS_ELECTED: &str = "the planned leaders were not elected in time";

/// Returns a clerk that has written `key`, and so knows the leader. Also returns the leader.
pub(crate) fn clerk_of_leader(cfg: &Config, key: &str) -> (TestClerk, usize) {
    let mut clerk = cfg.clerk();
    clerk.put(key, "");
    (clerk, cfg.leader())
}

/// All servers except this one.
pub(crate) fn others(cfg: &Config, server: usize) -> Vec<usize> {
    cfg.all().filter(|&other| other != server).collect()
}

/// Starts a server that was shut down, and connects all servers.
pub(crate) fn revive(cfg: &Config, server: usize) {
    cfg.start(server);
    cfg.connect_all();
}

/// Restarts a server, so that it grants votes. One that leads or has just heard from a leader may ignore candidates
/// (section 6).
pub(crate) fn forget_leader(cfg: &Config, server: usize) {
    cfg.shut_down(server);
    cfg.start_server(server);
}

/// Delivers the clerk's next request to `server`, and lets [`demand_arrival`] wait for it.
pub(crate) fn expect_request(control: &MessageControl, clerk: &TestClerk, server: usize) {
    control.next(Kind::Request, clerk.end(), End::Server(server), Fate::Deliver);
}

/// Demands that the [expected](expect_request) requests reach `server`. A clerk may ask all other servers first.
#[track_caller]
pub(crate) fn demand_arrival(cfg: &Config, control: &MessageControl, server: usize) {
    /// The longest time that a message is on its way.
    const LATENCY_MAX: Duration = Duration::from_millis(10);
    control.wait(&format!("a request to server {server}, by a clerk that no other server answers,"));
    cfg.sleep(LATENCY_MAX);
}

/// Calls `write` with the numbers below `count`, while the test keeps another clerk from its answer. That time does not
/// count against the waiting clerk.
fn write_meanwhile(cfg: &Config, count: usize, mut write: impl FnMut(usize)) {
    for number in 0..count {
        cfg.note_fault();
        write(number);
    }
}

/// Makes the clerk append its text with this number to key `k`, in a thread of its own.
pub(crate) fn spawn_append(cfg: &Config, mut clerk: TestClerk, number: usize) -> Task<TestClerk> {
    cfg.spawn("an append", move |_| {
        clerk.append("k", &appends::text(0, number));
        clerk
    })
}

/// Like [`spawn_append`]. `leader` executes the append, but the answer is lost without notice.
pub(crate) fn append_without_answer(
    cfg: &Config,
    control: &MessageControl,
    clerk: TestClerk,
    leader: usize,
    number: usize,
) -> Task<TestClerk> {
    control.next(Kind::Reply, End::Server(leader), clerk.end(), Fate::Drop(Notice::ByTimeout));
    let append = spawn_append(cfg, clerk, number);
    // After an election, another server answers. The append must take effect once in any case.
    let _ = control.prepare("no answer to an append was lost");
    append
}

/// A clerk gets no answer to an append, and then reaches no server for long, while others write. When it is
/// back, it repeats the request, and the servers must still know it. A clerk begins nothing new before it has
/// its answer, so no time is too long.
///
/// "The state machine tracks the latest serial number processed for each client" (section 8).
pub(crate) fn repeat_after_a_while(cfg: &Config) {
    let control = cfg.control_messages();
    let (clerk, leader) = clerk_of_leader(cfg, "k");
    let end = clerk.end();
    let append = append_without_answer(cfg, &control, clerk, leader, 0);
    control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::ByTimeout));
    let time = Duration::from_secs(25);
    cfg.phase(format!("a clerk waits for an answer, cut off from all servers for {time:?}"));
    cfg.sleep(time);
    let mut other = cfg.clerk();
    write_meanwhile(cfg, 20, |number| other.append("other", &appends::text(1, number)));
    cfg.phase("it is back, and repeats its request");
    control.calm();
    append.join().check_appends("k", 0, 1);
}

/// Each request is executed, and its first answer is lost. The clerk repeats the request, which must count as
/// the same one.
///
/// "If the leader crashes after committing the log entry but before responding to the client, the client will retry the
/// command with a new leader, causing it to be executed a second time. The solution is for clients to assign unique
/// serial numbers to every command" (section 8). The leader need not crash for that.
#[test]
fn lost_answers_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        const APPENDS: usize = 10;
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        for number in 0..APPENDS {
            control.next(Kind::Reply, End::Server(leader), clerk.end(), Fate::Drop(Notice::AtOnce));
            clerk.append("k", &appends::text(0, number));
        }
        cfg.reached(control.comes_within(Duration::ZERO), "another server answered the appends");
        clerk.check_appends("k", 0, APPENDS);
    });
}

/// The leader executes a request and crashes before it answers, so the clerk asks the next leader. The next
/// leader has the request in its log, but does not know yet that it is committed. So a server can only
/// recognise a duplicate when it executes the request.
#[test]
fn retry_at_new_leader_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        const ROUNDS: usize = 4;
        let control = cfg.control_messages();
        let (mut clerk, _) = clerk_of_leader(cfg, "k");
        for round in 0..ROUNDS {
            // Make sure that the clerk knows the leader, so that the lost answer is not "not the leader".
            clerk.get("k");
            let leader = cfg.leader();
            cfg.phase(format!("server {leader} executes an append and crashes"));
            let append = append_without_answer(cfg, &control, clerk, leader, round);
            cfg.shut_down(leader);
            clerk = append.join();
            revive(cfg, leader);
        }
        clerk.check_appends("k", 0, ROUNDS);
    });
}

/// Each request arrives three times at once, so the copies are in the log before the first is executed.
#[test]
fn repeated_requests_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        const APPENDS: usize = 20;
        let control = cfg.control_messages();
        let mut clerk = cfg.clerk();
        control.all(Kind::Request, clerk.end(), End::AnyServer, Fate::Duplicate(2));
        (0..APPENDS).for_each(|number| clerk.append("k", &appends::text(0, number)));
        clerk.check_appends("k", 0, APPENDS);
    });
}

/// Copies of requests arrive when their clerk has already made others, which have overwritten the value.
#[test]
fn late_copies_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        const APPENDS: usize = 5;
        let control = cfg.control_messages();
        let (mut clerk, _) = clerk_of_leader(cfg, "k");
        control.all(Kind::Request, clerk.end(), End::AnyServer, Fate::Keep);
        clerk.get("k");
        clerk.put("k", "forgotten");
        clerk.append("k", " too");
        clerk.put("k", "");
        (0..APPENDS).for_each(|number| clerk.append("k", &appends::text(0, number)));
        control.calm();
        cfg.phase("a copy of the first request, a read, arrives");
        control.release_oldest();
        cfg.sleep(ELECTION / 5);
        cfg.phase("copies of all these requests arrive");
        let copies = control.release();
        cfg.reached(copies > APPENDS, "the network kept too few copies");
        cfg.sleep(ELECTION);
        let expected: String = (0..APPENDS).map(|number| appends::text(0, number)).collect();
        let rule = "A client's old request must not be executed after a newer one (section 8)";
        clerk.check_by(rule, "k", &expected);
    });
}

/// Old requests arrive again at a new leader. It has them in its log already, but has executed none of them,
/// so it cannot recognise them yet. When they come out of the log, their clerk has made newer requests, and
/// the last one that was executed is another.
///
/// One server is cut off, and requests to it are delayed. The server that then sends it the log has
/// restarted, and does not know which entries are committed.
#[test]
fn late_copies_at_new_leader_3A() {
    virtual_test(3, NO_SNAPSHOTS, "clocks cannot be made to run fast or slow", |cfg| {
        const APPENDS: usize = 3;
        let control = cfg.control_messages();
        let (mut clerk, first) = clerk_of_leader(cfg, "k");
        let [late, other] = others(cfg, first)[..] else { unreachable!("there are three servers") };
        let end = clerk.end();
        cfg.phase(format!("server {late} is cut off; the clerk asks it first and gets no answer"));
        cfg.partition(&[&[first, other], &[late]]);
        for number in 0..APPENDS {
            control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::AtOnce));
            control.next(Kind::Request, end, End::Server(late), Fate::Keep);
            let append = spawn_append(cfg, clerk, number);
            control.wait(&format!("a request to server {late}"));
            control.calm();
            clerk = append.join();
        }
        cfg.phase(format!("server {other} restarts, and leads; server {late} gets its log"));
        cfg.shut_down(first);
        cfg.shut_down(other);
        cfg.start(other);
        cfg.partition(&[&[other, late], &[first]]);
        let has_led = cfg.leads_within(500, ELECTION / 50, other);
        cfg.sleep(ELECTION / 2);
        cfg.phase(format!("server {late} leads, and the earlier requests arrive there"));
        cfg.set_drift(other, -500_000);
        cfg.set_drift(late, 2_000_000);
        forget_leader(cfg, other);
        cfg.partition(&[&[other, late], &[first]]);
        let moved = cfg.leads_within(500, ELECTION / 50, late);
        control.release();
        cfg.sleep(ELECTION / 2);
        cfg.phase("all servers are connected again");
        cfg.all().for_each(|server| cfg.set_drift(server, 0));
        revive(cfg, first);
        let expected: String = (0..APPENDS).map(|number| appends::text(0, number)).collect();
        let rule = "Old requests arrived again after newer ones, and must not be executed again (section 8)";
        clerk.check_by(rule, "k", &expected);
        cfg.reached(has_led && moved, OTHERS_ELECTED);
    });
}

/// The leader's machine stalls, and another server leads. When the old leader wakes, reads wait for it, and
/// its term is over.
#[test]
fn stalled_leader_3A() {
    virtual_test(3, NO_SNAPSHOTS, "one server's threads cannot be stopped", |cfg| {
        const READERS: usize = 5;
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        clerk.put("k", "old");
        clerk.check("k", "old");
        cfg.phase(format!("server {leader} stalls, and another leads"));
        cfg.freeze(leader);
        let mut writer = cfg.clerk_at(&others(cfg, leader));
        writer.put("k", "new");
        let gets: Vec<_> = (0..READERS)
            .map(|reader| {
                let mut clerk = cfg.clerk_at(&[leader]);
                expect_request(&control, &clerk, leader);
                cfg.spawn(format!("get {reader}"), move |_| clerk.get("k"))
            })
            .collect();
        demand_arrival(cfg, &control, leader);
        cfg.phase(format!("server {leader} runs again"));
        cfg.thaw(leader);
        cfg.sleep(ELECTION / 10);
        cfg.connect_all();
        gets.into_iter().for_each(|get| must_read(cfg, "new", get));
    });
}

/// Threads lose the processor at any point, while leaders come and go. A fact that a thread has
/// found out under a lock may no longer be true when it takes the lock again.
///
/// The clock of one server at a time runs fast, so that it stands for election again and again.
#[test]
fn stalled_threads_3A() {
    virtual_test(5, NO_SNAPSHOTS, "the operating system decides when threads stall", |cfg| {
        const CLIENTS: usize = 4;
        const APPENDS: usize = 100;
        const STALL: Duration = Duration::from_millis(100);
        cfg.phase(format!("threads stall, for up to {STALL:?}, while one server at a time has a fast clock"));
        cfg.all().for_each(|server| cfg.set_stalls(server, 16, STALL));
        let client = |client: usize| {
            cfg.spawn(format!("client {client}"), move |cfg| {
                let mut clerk = cfg.clerk();
                for number in 0..APPENDS {
                    clerk.append(&client.to_string(), &appends::text(client, number));
                    clerk.get(&((client + 1) % CLIENTS).to_string());
                }
                clerk
            })
        };
        let clients: Vec<_> = (0..CLIENTS).map(client).collect();
        for _ in 0..10 {
            let restless = cfg.random_below(5) as usize;
            cfg.set_drift(restless, 2_000_000);
            cfg.sleep(ELECTION / 2);
            cfg.set_drift(restless, 0);
        }
        cfg.phase("threads no longer stall");
        cfg.all().for_each(|server| cfg.set_stalls(server, 0, STALL));
        for (client, clerk) in clients.into_iter().enumerate() {
            clerk.join().check_appends(&client.to_string(), client, APPENDS);
        }
    });
}

/// A follower's threads stall while it has writes to execute that other servers have already answered. Then
/// it leads, is asked for these values, and is deposed. A read that waits there until everything is executed
/// may fail because the server no longer leads, but it must not return an old value.
#[test]
fn stalled_execution_3A() {
    virtual_test(3, NO_SNAPSHOTS, "the operating system decides when threads stall", |cfg| {
        const ROUNDS: usize = 12;
        let mut is_reached = false;
        for round in cfg.rounds_in_time(ROUNDS) {
            let leader = cfg.leader();
            let [next, third] = [1, 2].map(|i| (leader + i) % cfg.servers());
            cfg.phase(format!("round {round}: server {next} stalls while it has writes to execute"));
            let writer = |writer: usize| {
                let mut clerk = cfg.clerk();
                cfg.spawn(format!("writer {writer} in round {round}"), move |_| {
                    clerk.put("k", &format!("{round}.{writer}"));
                })
            };
            // The server has these writes in its log, and soon hears that all are committed.
            [1, 2, 3, 4, 5].map(writer).into_iter().for_each(|writer| writer.join());
            cfg.set_stalls(next, 3, Duration::from_secs(2));
            // A timer that is already running when the clock changes keeps its time.
            cfg.set_drift(next, 2_000_000);
            cfg.sleep(ELECTION / 10);
            cfg.set_stalls(next, 0, Duration::ZERO);
            cfg.phase(format!("round {round}: it leads, and clerks read from it"));
            cfg.partition(&[&[leader], &[next, third]]);
            let reader = |reader: usize| {
                let mut clerk = cfg.clerk_at(&[next]);
                cfg.spawn(format!("reader {reader} in round {round}"), move |_| {
                    (0..5).for_each(|_| drop(clerk.get("k")));
                })
            };
            let readers = [1, 2, 3].map(reader);
            let has_led = cfg.leads_within(100, ELECTION / 100, next);
            cfg.set_drift(third, 2_000_000);
            cfg.sleep(ELECTION / 10);
            cfg.phase(format!("round {round}: server {third} leads"));
            cfg.partition(&[&[leader, third], &[next]]);
            is_reached |= cfg.leads_within(100, ELECTION / 100, third) && has_led;
            cfg.all().for_each(|server| cfg.set_drift(server, 0));
            cfg.connect_all();
            readers.into_iter().for_each(|reader| reader.join());
        }
        cfg.reached(is_reached, OTHERS_ELECTED);
    });
}

/// A leader that is cut off proposes a clerk's append. The next leader puts another command at the same
/// index. When the old leader applies that command, the append has not happened.
#[test]
fn place_of_another_3A() {
    targeted_test(5, NO_SNAPSHOTS, |cfg| {
        const PUTS: usize = 50;
        let control = cfg.control_messages();
        let (clerk, leader) = clerk_of_leader(cfg, "k");
        let (others, end) = (others(cfg, leader), clerk.end());
        cfg.phase(format!("server {leader} is cut off and receives an append"));
        cfg.partition(&[&[leader], &others]);
        control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::AtOnce));
        control.all(Kind::Request, end, End::Server(leader), Fate::Deliver);
        let append = spawn_append(cfg, clerk, 0);
        cfg.sleep(ELECTION / 20);
        cfg.phase("the other servers execute puts");
        let mut other = cfg.clerk_at(&others);
        write_meanwhile(cfg, PUTS, |number| other.put("other", &number.to_string()));

        cfg.phase(format!("the clerk must ask server {leader} again"));
        control.next(Kind::Request, end, End::Server(leader), Fate::Deliver);
        control
            .wait(&format!("another request of clerk A to server {leader}, which cannot answer the first,"));
        cfg.sleep(ELECTION / 200);
        cfg.phase("all servers are connected again while the append waits");
        cfg.partition(&[&cfg.all().collect::<Vec<_>>()]);
        cfg.sleep(ELECTION);
        control.calm();
        append.join().check_appends("k", 0, 1);
    });
}

/// Like `place_of_another_3A`, but the command that takes the place is a copy of an earlier request of the
/// same clerk. The next leader does not know yet that this request was executed. The clerk asks for an append
/// in one round, and for a value in the next three. A leader that does not know yet which entries are
/// committed puts such a read into its log.
///
/// Threads of the old leader stall while it takes more requests, and at the moment when it hears of the new
/// term. Those that wake later do not stall. So it may apply the copy before the waiting request learns that
/// the term is over.
#[test]
fn place_of_its_earlier_3A() {
    virtual_test(3, NO_SNAPSHOTS, "clocks cannot run fast or slow, and threads cannot be stalled", |cfg| {
        const ROUNDS: usize = 20;
        const STALL: Duration = Duration::from_millis(200);
        let control = cfg.control_messages();
        let mut clerk = cfg.clerk();
        let end = clerk.end();
        let (mut appends, mut is_reached) = (0, false);
        for round in cfg.rounds_in_time(ROUNDS) {
            let first = cfg.leader();
            let [second, third] = others(cfg, first)[..] else { unreachable!("there are three servers") };
            cfg.phase(format!(
                "server {third} does not answer an append; server {first} executes it and crashes"
            ));
            control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::AtOnce));
            control.next(Kind::Request, end, End::Server(third), Fate::Keep);
            let number = appends;
            let append = spawn_append(cfg, clerk, number);
            appends += 1;
            control.wait(&format!("a request to server {third}"));
            control.calm();
            clerk = append.join();
            cfg.shut_down(first);

            cfg.phase(format!("server {second} is cut off with another request; then server {third} leads"));
            cfg.set_drift(second, 2_000_000);
            cfg.set_drift(third, -500_000);
            // `leader` does not wait long enough: with one server down and slow clocks, an election may take
            // longer.
            let leads = cfg.leads_within(200, ELECTION / 50, second);
            control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::AtOnce));
            control.all(Kind::Request, end, End::Server(second), Fate::Deliver);
            cfg.start(first);
            cfg.partition(&[&[second], &[first, third]]);
            cfg.set_drift(first, -500_000);
            cfg.set_drift(third, 2_000_000);
            let moved = cfg.leads_within(200, ELECTION / 50, third);
            // Ask only now: a clerk that has given up waiting for an answer does not notice it.
            let append = round % 4 == 0;
            let number = appends;
            expect_request(&control, &clerk, second);
            let task = cfg.spawn("another request", move |_| {
                if append {
                    clerk.append("k", &appends::text(0, number));
                } else {
                    clerk.check_appends("k", 0, number);
                }
                clerk
            });
            appends += usize::from(append);
            demand_arrival(cfg, &control, second);
            is_reached |= leads && moved;
            cfg.phase(format!("the earlier request arrives at server {third}; server {second} is busy"));
            control.release();
            cfg.sleep(ELECTION / 20);
            let put = |_| {
                let mut clerk = cfg.clerk_at(&[second]);
                cfg.spawn("a put", move |_| clerk.put("other", ""))
            };
            cfg.set_stalls(second, 4, STALL);
            let puts = [(); 8].map(put);
            cfg.sleep(ELECTION / 200);
            // Threads still take turns at every lock, but hardly ever stall.
            cfg.set_stalls(second, u32::MAX, STALL);

            cfg.phase(format!("all servers are connected again, and server {second} hears of the new term"));
            // It must hear of the term from a request, so that its answer shows the moment.
            control.all(Kind::Request, End::Server(second), End::AnyServer, Fate::Drop(Notice::AtOnce));
            control.next(Kind::Reply, End::Server(second), End::AnyServer, Fate::Deliver);
            cfg.connect_all();
            control.wait(&format!("an answer of server {second} to another server"));
            cfg.set_stalls(second, 1, STALL);
            cfg.sleep(ELECTION / 2000);
            cfg.set_stalls(second, 0, Duration::ZERO);
            cfg.sleep(ELECTION / 4);
            cfg.all().for_each(|server| cfg.set_drift(server, 0));
            control.calm();
            puts.into_iter().for_each(|put| put.join());
            clerk = task.join();
        }
        clerk.check_appends("k", 0, appends);
        cfg.reached(is_reached, OTHERS_ELECTED);
    });
}

/// A key and value with the characters that a solution's own format may use as separators.
const SEPARATORS: &str = "a\nb\tc d,e:f;g=h|\"i\"\0";

/// Writes `kept`, and then enough values to make a log that still contains it too long.
fn fill_the_log(cfg: &Config, clerk: &mut TestClerk) {
    clerk.put("kept", "before the snapshot");
    clerk.put(SEPARATORS, SEPARATORS);
    let filling = "x".repeat(200);
    write_meanwhile(cfg, 100, |number| clerk.put("filling", &format!("{number} {filling}")));
}

/// Fails unless the value that was written before the log was filled is still there.
fn must_remember(cfg: &Config, clerk: &mut TestClerk, rule: &str) {
    let value = clerk.get("kept");
    cfg.check_under(&rules::LINEARIZABLE, value == "before the snapshot", || {
        format!(
            "a value from before the log was filled is now {value:?}, expected \"before the snapshot\"\n\
             this test is about: {rule} (section 7)"
        )
    });
    clerk.check_by(
        "A snapshot must keep any text as a key or value, even with separators in it",
        SEPARATORS,
        SEPARATORS,
    );
}

/// Threads lose the processor at any point while servers make snapshots. Then all servers restart
/// from their snapshots. Each snapshot must hold the state at the index that it names.
///
/// "The entire current system state is written to a snapshot" (section 7): the state after the last included command.
#[test]
fn stalled_snapshots_3B() {
    virtual_test(3, MAX_RAFT_STATE, "the operating system decides when threads stall", |cfg| {
        // Many clients contend for the server's lock. Their appends are just enough for a snapshot in each
        // round, because the next snapshot would replace a wrong one.
        const CLIENTS: usize = 12;
        const APPENDS: usize = 2;
        const STALL: Duration = Duration::from_millis(50);
        const STALLS_MAX: Duration = Duration::from_secs(6);
        let mut has_led_again = false;
        for round in cfg.rounds_in_time(10) {
            cfg.phase(format!(
                "round {round}: threads stall, for up to {STALL:?}, while servers make snapshots"
            ));
            cfg.all().for_each(|server| cfg.set_stalls(server, 4, STALL));
            let key = |client: usize| format!("{client} of {round}");
            let client = |client: usize| {
                let key = key(client);
                cfg.spawn(format!("client {client} of round {round}"), move |cfg| {
                    let mut clerk = cfg.clerk();
                    (0..APPENDS).for_each(|number| clerk.append(&key, &appends::text(client, number)));
                    clerk
                })
            };
            let clients: Vec<_> = (0..CLIENTS).map(client).collect();
            // Stalled servers may never catch up with clerks that repeat their requests, even if they are correct.
            let until = Instant::now() + STALLS_MAX;
            clients
                .iter()
                .all(|client| client.is_done_within(until.saturating_duration_since(Instant::now())));
            cfg.all().for_each(|server| cfg.set_stalls(server, 0, Duration::ZERO));
            let clerks: Vec<_> = clients.into_iter().map(|client| client.join()).collect();
            // The leader made its snapshot while it served the clients, so the reads should see its state.
            let leader = cfg.leader();
            cfg.phase(format!("round {round}: all restart, and server {leader} stands for election first"));
            cfg.all().for_each(|server| cfg.shut_down(server));
            others(cfg, leader).into_iter().for_each(|server| cfg.set_drift(server, -750_000));
            cfg.all().for_each(|server| cfg.start(server));
            cfg.connect_all();
            has_led_again |= cfg.leads_within(100, ELECTION / 50, leader);
            cfg.all().for_each(|server| cfg.set_drift(server, 0));
            for (client, mut clerk) in clerks.into_iter().enumerate() {
                clerk.check_appends(&key(client), client, APPENDS);
            }
        }
        if !has_led_again {
            cfg.check_relaxed(
                &rules::LINEARIZABLE,
                "no leader was elected again after its restart, so no read tested a leader's own snapshot",
            );
        }
    });
}

/// The limit is for the whole Raft state on the disk, including the part that was there at the start.
///
/// Harm: a server that counts only the growth since its start, and always restarts before that reaches the limit, never
/// makes a snapshot. Its log grows until the disk is full (section 7).
///
/// The writes are as small as those of MIT's tests. With large ones, a server that looks at the size only after every
/// few commands would exceed the limit too, although its log is bounded.
#[test]
fn short_lives_3B() {
    /// The growth of the log in one life. Fifteen lives exceed the test's limit, and none reaches `max_raft_state`.
    const GROWTH_BYTES: usize = 600;
    /// An entry has a key, a value and a request's id, so it takes more than 15 bytes.
    const WRITES_MAX: usize = 40;
    const LONG_LOG_BYTES: usize = MAX_RAFT_STATE.unwrap() * RAFT_STATE.amount() as usize / 2;
    targeted_test(3, MAX_RAFT_STATE, |cfg| {
        let mut clerk = cfg.clerk();
        for life in 0..15 {
            cfg.phase(format!("life {life}: the log grows by less than the limit, and all servers restart"));
            let size = || cfg.all().map(|server| cfg.cluster().disk(server).state_size()).max().unwrap_or(0);
            let before = size();
            for number in (0..WRITES_MAX).take_while(|_| size().abs_diff(before) < GROWTH_BYTES) {
                clerk.put("k", &appends::text(life, number));
            }
            // A life may be too short for a follower to hear of the commit, or for a thread that polls the size. So
            // the servers get time for a snapshot well before their logs are too long.
            let is_short = |server| cfg.cluster().disk(server).state_size() < LONG_LOG_BYTES;
            let _ = cfg.demand(SAVED).wait(&mut || cfg.all().all(is_short));
            cfg.check_log_sizes();
            cfg.all().for_each(|server| cfg.shut_down(server));
            cfg.all().for_each(|server| cfg.start(server));
            cfg.connect_all();
        }
    });
}

/// A request is executed and not answered. When its clerk repeats it, all servers know it only from their
/// snapshots. Another request is repeated after a long time, in which a snapshot must not drop it as outdated.
#[test]
fn retry_after_restart_3B() {
    targeted_test(3, MAX_RAFT_STATE, |cfg| {
        let control = cfg.control_messages();
        let (clerk, leader) = clerk_of_leader(cfg, "k");
        let end = clerk.end();
        let append = append_without_answer(cfg, &control, clerk, leader, 0);
        control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::AtOnce));
        cfg.phase("the servers make snapshots, and all crash");
        let mut filler = cfg.clerk();
        fill_the_log(cfg, &mut filler);
        cfg.sleep(ELECTION);
        for server in cfg.all() {
            let has_snapshot = cfg.demand(SAVED).wait(&mut || cfg.snapshot_size(server) > 0);
            cfg.check_under(&rules::LOG_TRIMMED, has_snapshot, || {
                format!("server {server} has made no snapshot")
            });
        }
        cfg.all().for_each(|server| cfg.shut_down(server));
        cfg.all().for_each(|server| cfg.start(server));
        cfg.connect_all();
        must_remember(cfg, &mut filler, "A server must start with the state in its snapshot");
        cfg.phase("the clerk repeats its request");
        control.calm();
        append.join().check_appends("k", 0, 1);
        repeat_after_a_while(cfg);
    });
}

/// A server that was cut off until the log no longer has the entries it needs gets a snapshot from the
/// leader. Then it is the only server that can lead. It knows values and executed requests only from that
/// snapshot.
#[test]
fn leader_from_a_snapshot_3B() {
    targeted_test(3, MAX_RAFT_STATE, |cfg| {
        let control = cfg.control_messages();
        let (clerk, leader) = clerk_of_leader(cfg, "k");
        let [late, other] = others(cfg, leader)[..] else { unreachable!("there are three servers") };
        cfg.phase(format!("server {late} misses an unanswered append, and more entries than the log keeps"));
        cfg.partition(&[&[leader, other], &[late]]);
        let end = clerk.end();
        let append = append_without_answer(cfg, &control, clerk, leader, 0);
        control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::AtOnce));
        let mut filler = cfg.clerk_at(&[leader, other]);
        fill_the_log(cfg, &mut filler);

        cfg.phase(format!("server {late} gets a snapshot"));
        cfg.partition(&[&[late, other], &[leader]]);
        let mut filler = cfg.clerk_at(&[late, other]);
        filler.put("filling", "again");

        cfg.phase(format!("only server {late} can lead"));
        cfg.partition(&[&[late, leader], &[other]]);
        let mut reader = cfg.clerk_at(&[late, leader]);
        reader.check("filling", "again");
        must_remember(cfg, &mut reader, "A server must replace its state when Raft applies a snapshot");
        cfg.phase(format!("the clerk repeats its request to server {late}"));
        control.calm();
        for server in [leader, other] {
            control.all(Kind::Request, end, End::Server(server), Fate::Drop(Notice::AtOnce));
        }
        append.join().check_appends("k", 0, 1);

        cfg.connect_all();
        ask_each_replica(cfg, cfg.cluster(), 0, || reader.check("filling", "again"));
    });
}

/// A leader that is cut off proposes an append. The others agree on another command for its place. The old
/// leader receives that command inside a snapshot, in which single requests cannot be recognised. The append
/// has not happened, and the clerk must ask for it again.
///
/// Threads of the old leader stall when it hears of the next one. Chance decides which of them continues
/// first. A handler that has waited for such a place must end when all servers are killed.
#[test]
fn place_in_a_snapshot_3B() {
    virtual_test(3, MAX_RAFT_STATE, "threads cannot be stalled", |cfg| {
        const ROUNDS: usize = 12;
        let control = cfg.control_messages();
        let mut clerk = cfg.clerk();
        let end = clerk.end();
        let filling = "x".repeat(200);
        let mut appends = 0;
        for round in cfg.rounds_in_time(ROUNDS) {
            let old = cfg.leader();
            let others = others(cfg, old);
            cfg.phase(format!(
                "round {round}: server {old} is cut off and receives an append; the others make snapshots"
            ));
            cfg.partition(&[&[old], &others]);
            control.all(Kind::Request, end, End::AnyServer, Fate::Drop(Notice::AtOnce));
            control.all(Kind::Request, end, End::Server(old), Fate::Deliver);
            let append = spawn_append(cfg, clerk, round);
            cfg.sleep(ELECTION / 20);
            let mut other = cfg.clerk_at(&others);
            write_meanwhile(cfg, 20, |number| other.put("filling", &format!("{round}.{number} {filling}")));
            cfg.phase(format!("round {round}: the clerk must ask server {old} again"));
            control.next(Kind::Request, end, End::Server(old), Fate::Deliver);
            control
                .wait(&format!("another request of clerk A to server {old}, which cannot answer the first,"));
            cfg.sleep(ELECTION / 200);
            cfg.phase(format!("round {round}: all servers are connected again while the append waits"));
            cfg.set_stalls(old, 3, ELECTION / 5);
            cfg.partition(&[&cfg.all().collect::<Vec<_>>()]);
            cfg.sleep(ELECTION / 4);
            cfg.set_stalls(old, 0, Duration::ZERO);
            control.calm();
            clerk = append.join();
            appends += 1;
        }
        clerk.check_appends("k", 0, appends);
        cfg.phase("kill all");
        cfg.all().for_each(|server| cfg.kill(server));
        cfg.sleep(THREADS_END.duration());
        cfg.check_killed_threads_ended();
    });
}

/// A put of the current value is executed like any other. When its clerk repeats it, it is a duplicate,
/// although its first execution changed nothing.
#[test]
fn put_of_the_same_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        let control = cfg.control_messages();
        let (mut clerk, leader) = clerk_of_leader(cfg, "k");
        clerk.put("k", "same");
        control.all(Kind::Request, clerk.end(), End::Server(leader), Fate::Keep);
        clerk.put("k", "same");
        control.calm();
        let mut other = cfg.clerk();
        other.put("k", "new");
        cfg.phase("a copy of the put that changed nothing arrives");
        control.release();
        cfg.sleep(ELECTION / 5);
        let rule =
            "A request must not be executed twice, even if the first execution changed nothing (section 8)";
        other.check_by(rule, "k", "new");
    });
}

/// A clerk makes the same operation several times. Each time is a request of its own, and goes to the
/// server that answered the last one.
#[test]
fn the_same_again_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        let mut clerk = cfg.clerk();
        clerk.append("k", "x");
        clerk.append("k", "x");
        clerk.append("k", "x");
        let rule = "Each operation must be executed, even if two are equal (section 8)";
        clerk.check_by(rule, "k", "xxx");
        remembers_leader(cfg, &mut clerk);
    });
}

/// A leader that is cut off takes appends from several clerks. The next leader puts a single command in place
/// of all of them. Then the old leader leads again, and proposes other commands at the places for which the
/// appends still wait.
#[test]
fn place_taken_again_3A() {
    virtual_test(3, NO_SNAPSHOTS, "clocks cannot be made to run fast or slow", |cfg| {
        const ROUNDS: usize = 4;
        const CLIENTS: usize = 5;
        let control = cfg.control_messages();
        let mut clerks: Vec<_> = (0..CLIENTS).map(|_| cfg.clerk()).collect();
        let mut is_reached = false;
        for round in 0..ROUNDS {
            let old = cfg.leader();
            let others = others(cfg, old);
            cfg.phase(format!("round {round}: server {old} is cut off, and another leads"));
            cfg.partition(&[&[old], &others]);
            let mut other = cfg.clerk_at(&others);
            other.put("other", &format!("{round}"));
            let next = cfg.successor_of(old);
            cfg.phase(format!("round {round}: server {old} receives appends"));
            let appends: Vec<_> = clerks
                .into_iter()
                .enumerate()
                .map(|(client, mut clerk)| {
                    control.all(Kind::Request, clerk.end(), End::AnyServer, Fate::Drop(Notice::AtOnce));
                    control.all(Kind::Request, clerk.end(), End::Server(old), Fate::Deliver);
                    expect_request(&control, &clerk, old);
                    cfg.spawn(format!("client {client}"), move |_| {
                        clerk.append(&client.to_string(), &appends::text(client, round));
                        clerk
                    })
                })
                .collect();
            demand_arrival(cfg, &control, old);
            cfg.phase(format!("round {round}: server {old} hears of server {next}, and leads again"));
            // A timer that is already running when the clock changes keeps its time.
            cfg.set_drift(old, 2_000_000);
            control.next(Kind::Reply, End::Server(old), End::Server(next), Fate::Deliver);
            cfg.partition(&[&cfg.all().collect::<Vec<_>>()]);
            let has_heard = control.comes_within(ELECTION);
            cfg.sleep(ELECTION / 20);
            let third = cfg.all().find(|&server| server != old && server != next).expect("three servers");
            cfg.partition(&[&[next], &[old, third]]);
            is_reached |= cfg.leads_within(300, ELECTION / 200, old) && has_heard;
            let mut writer = cfg.clerk_at(&[old, third]);
            (0..CLIENTS).for_each(|number| writer.put("other", &format!("{round}.{number}")));
            cfg.phase(format!("round {round}: all servers are connected again"));
            cfg.set_drift(old, 0);
            control.calm();
            cfg.connect_all();
            clerks = appends.into_iter().map(|append| append.join()).collect();
        }
        for (client, clerk) in clerks.iter_mut().enumerate() {
            clerk.check_appends(&client.to_string(), client, ROUNDS);
        }
        cfg.reached(is_reached, OTHERS_ELECTED);
    });
}

/// A leader that is cut off takes an append, has it replaced by the next leader's put, and leads again, all
/// within 100 ms. A handler that waits for the append, and checks now and then whether the server leads, sees
/// only that it does.
///
/// The put is committed and executed there only in the new term.
#[test]
fn place_lost_for_a_moment_3A() {
    virtual_test(3, NO_SNAPSHOTS, "clocks cannot be made to run fast or slow", |cfg| {
        const ROUNDS: usize = 4;
        let control = cfg.control_messages();
        let mut is_reached = false;
        for round in 0..ROUNDS {
            let old = cfg.leader();
            let others = others(cfg, old);
            cfg.phase(format!("round {round}: server {old} is cut off, and another leads"));
            cfg.partition(&[&[old], &others]);
            let next = cfg.successor_of(old);
            let third = cfg.all().find(|&server| server != old && server != next).expect("three servers");
            cfg.phase(format!(
                "round {round}: an append is on its way to server {old}, and so is a put from server {next}"
            ));
            cfg.partition(&[&[old], &[next], &[third]]);
            let mut writer = cfg.clerk_at(&[next]);
            expect_request(&control, &writer, next);
            let put = cfg.spawn("a put", move |_| writer.put("other", &round.to_string()));
            demand_arrival(cfg, &control, next);
            if round % 2 == 1 {
                // Some servers grant no vote if they have heard from a leader recently.
                cfg.sleep(ELECTION);
            }
            let clerk = cfg.clerk_at(&[old]);
            control.next(Kind::Request, clerk.end(), End::Server(old), Fate::Hold);
            let append = spawn_append(cfg, clerk, round);
            control.wait(&format!("a request to server {old}"));
            // Neither a message of the next leader nor an answer may tell the old leader of the new term yet.
            control.all(Kind::Request, End::Server(old), End::Server(next), Fate::Drop(Notice::ByTimeout));
            control.all(Kind::Request, End::Server(next), End::Server(old), Fate::Hold);
            control.next(Kind::Request, End::Server(next), End::Server(old), Fate::Hold);
            cfg.partition(&[&[old, next], &[third]]);
            control.wait(&format!("a message of server {next} to server {old}"));
            cfg.phase(format!(
                "round {round}: server {old} takes the append, gets the put in its place, and leads again"
            ));
            control.release_oldest();
            cfg.sleep(ELECTION / 200);
            // The server's election timeout now expires in about 30 ms. A wait that has already begun, such
            // as the one for the append, keeps its time.
            cfg.set_drift(old, 20_000_000);
            control.calm();
            control.release();
            cfg.sleep(ELECTION / 100);
            cfg.partition(&[&[next], &[old, third]]);
            let leads = cfg.leads_within(40, ELECTION / 500, old);
            cfg.set_drift(old, 0);
            is_reached |= leads;
            cfg.clerk_at(&[old, third]).put("other", "");
            cfg.phase(format!("round {round}: all servers are connected again"));
            cfg.connect_all();
            put.join();
            let mut clerk = append.join();
            clerk.check_appends("k", 0, round + 1);
        }
        cfg.reached(is_reached, OTHERS_ELECTED);
    });
}

/// A leader is cut off from the other servers, but not from the clerks, which know it as the leader. They
/// must find the next leader, whether the old one says that it does not lead any more, says that it takes too
/// long, or says nothing.
///
/// "If the leader crashes, client requests will time out; clients then try again with randomly-chosen servers"
/// (section 8).
#[test]
fn leader_without_followers_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        let mut clerks: Vec<_> = ["appended", "put", "read"].map(|key| clerk_of_leader(cfg, key).0).into();
        let leader = cfg.leader();
        cfg.phase(format!("server {leader} is cut off from the others, and its clerks reach all"));
        cfg.partition(&[&[leader], &others(cfg, leader)]);
        let [appends, puts, reads] = &mut clerks[..] else { unreachable!("there are three clerks") };
        appends.append("appended", "x");
        puts.put("put", "x");
        reads.check("appended", "x");
        reads.check("put", "x");
    });
}

/// Clerks keep asking, because an operation that has returned must have happened.
#[test]
fn clerks_never_give_up_3A() {
    labtest::needs_virtual_time("the outage is long");
    targeted_test(3, NO_SNAPSHOTS, |cfg| never_gives_up(cfg, [cfg.clerk(), cfg.clerk()]));
}
