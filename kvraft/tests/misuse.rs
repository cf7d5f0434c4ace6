//! Tests of the harness, which must report mistakes in words that help. The clerks in these tests make the
//! mistakes. Mistakes of servers would show in the answers that clerks get.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};

use labrpc::{Fate, Kind};

use crate::config::{
    Config, End, NO_SNAPSHOTS, Net, Op, Servers, Setting, Store, failure_report, remembers_leader, students,
};
use crate::lab_3a::{one_key, one_partition};
use crate::load::{self, Load};

/// Three servers on a reliable network, with clerks of this kind.
fn with_clerks(clerk: fn(Servers) -> Store) -> Setting {
    Setting { servers: 3, net: Net::Near, max_raft_state: NO_SNAPSHOTS, clerk }
}

/// The report of the harness on a test that must fail.
struct FailedRun {
    report: String,
    /// The page with the history, if one was written.
    page: Option<String>,
    /// The event log.
    log: String,
}

impl FailedRun {
    #[track_caller]
    fn of<F>(setting: Setting, body: F) -> FailedRun
    where
        F: Fn(&Config) + Send + Sync + 'static,
    {
        // Each seed has its own files there.
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("failure-reports");
        FailedRun::read(
            failure_report(setting, &directory, body).expect("the harness detected nothing"),
            &directory,
        )
    }

    fn read(report: String, directory: &Path) -> FailedRun {
        let files = report.lines().filter_map(|line| line.split_once(": "));
        let files = files.filter(|(_, path)| path.starts_with(&*directory.to_string_lossy()));
        let taken = |(what, path): (&str, &str)| {
            let text = fs::read_to_string(path).expect("the file is where the report says");
            fs::remove_file(path).expect("it was just read");
            (what.to_string(), text)
        };
        let files: Vec<(String, String)> = files.map(taken).collect();
        let file =
            |what: &str| files.iter().find(|(said, _)| said.starts_with(what)).map(|(_, text)| text.clone());
        let log = file("event by event").expect("there is a log");
        FailedRun { page: file("all "), log, report }
    }

    /// The operations that contradict each other, according to the event log: client and name of each.
    fn core(&self) -> Vec<(String, String)> {
        let text = |line: &str, field: &str| {
            let (_, rest) = line.split_once(&format!("\"{field}\":\""))?;
            Some(rest.split_once('"')?.0.to_string())
        };
        let lines = |kind: &str| {
            let begin = format!("{{\"kind\":\"{kind}\",");
            self.log.lines().filter(move |line| line.starts_with(&begin))
        };
        let Some((_, core)) = lines("failure").next().and_then(|line| line.split_once("\"core\":[")) else {
            return Vec::new();
        };
        let ids = core.split_once(']').expect("the end of a list").0.split(',');
        let operation = |id: &str| {
            let line =
                lines("op").find(|line| line.contains(&format!("\"id\":{id},"))).expect("the operation");
            (text(line, "client").expect("a client"), text(line, "op").expect("a name"))
        };
        ids.map(operation).collect()
    }

    #[track_caller]
    fn says(&self, parts: &[&str]) {
        for part in parts {
            assert!(self.report.contains(part), "{part:?} is missing in: {}", self.report);
        }
    }
}

/// Answers each get with the value that it read the first time.
fn stale(servers: Servers) -> Store {
    let (mut clerk, mut read) = (students(servers), BTreeMap::new());
    Box::new(move |op: Op<'_>| {
        let value = clerk(op);
        match op {
            Op::Get(key) => read.entry(key.to_string()).or_insert(value).clone(),
            _ => value,
        }
    })
}

/// No check in the test notices the mistake. The history shows it after the run.
#[test]
fn a_stale_read_is_reported_with_a_diagram_a_page_and_earlier_events() {
    let failed = FailedRun::of(with_clerks(stale), |cfg| {
        let (mut writer, mut reader) = (cfg.clerk(), cfg.clerk());
        writer.put("k", "old");
        reader.get("k");
        cfg.shut_down(1);
        writer.put("k", "new");
        reader.get("k");
    });
    failed.says(&[
        "not linearizable: on \"k\": a read misses an acknowledged write\n",
        "clerk A's put(k, new) (#2)",
        " answers clerk B's get(k) of ",
        "|--|",
        "server 1 crashes",
        "to see it again",
    ]);
    failed.says(&["put(k, new)", "get(k) -> \"old\"", "(from 0.", "all 4 operations, on another: "]);
    let by = |client: &str, op: &str| (client.to_string(), op.to_string());
    let core = [by("clerk 0", "put"), by("clerk 0", "put"), by("clerk 1", "get")];
    assert_eq!(failed.core(), core, "{}", failed.log);
    let page = failed.page.expect("there is a page");
    assert!(page.contains("server 1 crashes"), "the page does not show what happened");
}

/// A clerk with a key of its own notices the mistake itself. The history then adds to the report.
#[test]
fn a_clerk_reports_a_stale_read_of_its_own_key_at_once() {
    let failed = FailedRun::of(with_clerks(stale), |cfg| Load::of(1).run(cfg));
    failed.says(&["clerk A read the wrong value of \"0\"", "load.rs:", "not linearizable"]);
}

/// The mistake in every fifth append of a clerk.
#[derive(Clone, Copy)]
enum Mistake {
    Forgotten,
    Doubled,
    /// It comes after the next append.
    Late,
}

fn careless(servers: Servers, mistake: Mistake) -> Store {
    let (mut clerk, mut appends, mut late) = (students(servers), 0, None::<String>);
    Box::new(move |op: Op<'_>| {
        let Op::Append(key, value) = op else { return clerk(op) };
        appends += 1;
        match mistake {
            _ if appends % 5 > 0 => {
                clerk(op);
                late.take().into_iter().for_each(|late| _ = clerk(Op::Append(key, &late)));
            }
            Mistake::Forgotten => {}
            Mistake::Doubled => (0..2).for_each(|_| _ = clerk(op)),
            Mistake::Late => late = Some(value.to_string()),
        }
        String::new()
    })
}

#[test]
fn an_append_that_is_lost_is_missed() {
    let setting = with_clerks(|servers| careless(servers, Mistake::Forgotten));
    let failed = FailedRun::of(setting, |cfg| {
        one_key(cfg);
    });
    failed.says(&["key \"k\"", "`x 0 4 y` is missing", "not linearizable"]);
}

#[test]
fn an_append_that_is_done_twice_is_noticed() {
    let setting = with_clerks(|servers| careless(servers, Mistake::Doubled));
    let failed = FailedRun::of(setting, |cfg| {
        one_key(cfg);
    });
    failed.says(&["key \"k\"", "`x 0 4 y` is there 2 times", "not linearizable"]);
}

#[test]
fn appends_out_of_order_are_noticed() {
    let setting = with_clerks(|servers| careless(servers, Mistake::Late));
    let failed = FailedRun::of(setting, |cfg| {
        one_key(cfg);
    });
    failed.says(&["key \"k\"", "is in the wrong order", "not linearizable"]);
}

/// Answers from its own memory, and asks no server.
fn lonely(_: Servers) -> Store {
    let mut values = BTreeMap::<String, String>::new();
    Box::new(move |op: Op<'_>| match op {
        Op::Get(key) => values.get(key).cloned().unwrap_or_default(),
        Op::Put(key, value) => values.insert(key.to_string(), value.to_string()).unwrap_or_default(),
        Op::Append(..) => unreachable!("the test appends nothing"),
    })
}

#[test]
fn an_operation_that_returns_in_a_minority_is_noticed() {
    let setting = Setting { servers: 5, net: Net::Reliable, ..with_clerks(lonely) };
    let failed = FailedRun::of(setting, |cfg| {
        one_partition(cfg);
    });
    failed.says(&["a put has returned to a clerk that can reach only servers", "a minority of 5"]);
}

/// Returns late from one kind of operation: from a put of `15`, or from a get if it has never put anything.
fn deaf(servers: Servers, to_puts: bool) -> Store {
    let (mut clerk, mut has_put) = (students(servers), false);
    Box::new(move |op: Op<'_>| {
        let answer = clerk(op);
        has_put |= matches!(op, Op::Put(..));
        let is_late = match op {
            Op::Put(_, value) => to_puts && value == "15",
            _ => !to_puts && !has_put,
        };
        if is_late {
            thread::sleep(Duration::from_secs(if to_puts { 9 } else { 40 }));
        }
        answer
    })
}

#[test]
fn a_put_of_the_minority_that_does_not_complete_is_noticed() {
    let setting = Setting { servers: 5, net: Net::Reliable, ..with_clerks(|servers| deaf(servers, true)) };
    let failed = FailedRun::of(setting, |cfg| {
        one_partition(cfg);
    });
    failed.says(&["the put in the minority has not returned within 4 s"]);
}

/// The get has only the limit of every operation.
#[test]
fn a_get_of_the_minority_that_does_not_complete_is_noticed() {
    let setting = Setting { servers: 5, net: Net::Reliable, ..with_clerks(|servers| deaf(servers, false)) };
    let failed = FailedRun::of(setting, |cfg| {
        one_partition(cfg);
    });
    failed.says(&["has not returned within 30 s"]);
}

/// This also works if no other clerk waits. The report shows what the clerk waits for, since when, and which
/// servers it can reach.
#[test]
fn an_operation_that_does_not_return_is_reported_with_all_that_is_known() {
    let failed = FailedRun::of(with_clerks(students), |cfg| {
        cfg.clerk().put("k", "v");
        cfg.phase("no server can be reached");
        cfg.clerk_at(&[]).get("k");
    });
    let parts = [
        "get(k) of clerk B, called at",
        "has not returned within 30 s",
        "in phase \"no server can be reached\"",
        "clerk B waits for get(k) since 0.",
        "it reaches no server",
    ];
    failed.says(&parts);
}

/// The servers answer, and say that they do not lead.
#[test]
fn a_report_shows_the_answers_that_a_clerk_does_not_accept() {
    let failed = FailedRun::of(with_clerks(students), |cfg| {
        cfg.phase("servers do not reach one another");
        cfg.all().for_each(|server| cfg.shut_down(server));
        cfg.all().for_each(|server| cfg.start(server));
        cfg.clerk().get("k");
    });
    failed.says(&["has not returned within 30 s: the last answers to clerk A: server 0 says "]);
}

/// Time passes while a clerk is made, as on a real machine.
#[test]
fn clerks_that_use_the_time_as_their_id_have_different_ids() {
    // Each get returns the time at which the clerk was made.
    let dated = |_| -> Store {
        let name = format!("{:?}", Instant::now());
        Box::new(move |_: Op<'_>| name.clone())
    };
    let failed = FailedRun::of(with_clerks(dated), |cfg| {
        let name = |client: usize| cfg.spawn(format!("client {client}"), |cfg| cfg.clerk().get("name"));
        let names: Vec<_> = (0..20).map(name).collect();
        let names: BTreeSet<String> = names.into_iter().map(|name| name.join()).collect();
        cfg.check(false, || format!("{} names", names.len()));
    });
    failed.says(&["20 names"]);
}

/// A test must not pass if its schedule did not happen. In real time it goes on, since the machine may be the cause.
#[test]
fn a_message_that_does_not_come_is_missed() {
    const WENT_ON: &str = "the test went on in real time";
    let failed = FailedRun::of(with_clerks(students), |cfg| {
        let (control, clerk) = (cfg.control_messages(), cfg.clerk());
        control.next(Kind::Reply, End::AnyServer, clerk.end(), Fate::Deliver);
        control.wait("an answer to a clerk that asks nothing");
        assert!(labtest::is_simulated(), "{WENT_ON}");
    });
    if !failed.report.contains(WENT_ON) {
        failed.says(&["an answer to a clerk that asks nothing has not happened within 10 s"]);
    }
}

/// Begins each operation with another server.
fn forgetful(mut servers: Servers) -> Store {
    Box::new(move |op: Op<'_>| {
        servers.rotate_left(1);
        students(servers.clone())(op)
    })
}

#[test]
fn a_clerk_that_makes_needless_calls_is_told_to_remember_the_leader() {
    let failed = FailedRun::of(with_clerks(forgetful), |cfg| {
        remembers_leader(cfg, &mut cfg.clerk());
    });
    failed.says(&["the clerk changed servers", "remember the leader"]);
}

/// Pauses before each append.
fn slow(servers: Servers) -> Store {
    let mut clerk = students(servers);
    Box::new(move |op: Op<'_>| {
        if matches!(op, Op::Append(..)) {
            thread::sleep(Duration::from_millis(33));
        }
        clerk(op)
    })
}

#[test]
fn a_clerk_that_pauses_is_too_slow_and_its_stage_is_named() {
    let failed = FailedRun::of(with_clerks(slow), |cfg| {
        load::speed(cfg);
    });
    failed.says(&[
        "operations, one after the other, took",
        "at most 33.3ms",
        "the clerk takes long to reach the server",
    ]);
}

/// `Clerk::new` may wait for a server, although this test makes clerks that reach no leader.
#[test]
fn a_clerk_may_wait_for_a_server_when_it_is_made() {
    fn finds_leader(servers: Servers) -> Store {
        let mut store = students(servers);
        store(Op::Get("find the leader"));
        store
    }
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("failure-reports");
    let setting = Setting { servers: 5, net: Net::Reliable, ..with_clerks(finds_leader) };
    let report = failure_report(setting, &directory, |cfg| {
        one_partition(cfg);
    });
    assert_eq!(report, None);
}
