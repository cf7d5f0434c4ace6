//! Reports of runs in which threads wait, of processes that end early, and of runs in real time. Reports about the
//! messages between servers are in `harness/test-runner/tests/histories/reports.txt`.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use labtest::{Cluster, Node, Run, TestName};

use crate::virtual_time::{INNER, again};
use crate::voter::{TERM, Voter, cluster, voter};

/// The environment variable that says how a test ends its process, if it should.
const END: &str = "LABTEST_END";
/// `bad_wait` prints this when it has reached its loop.
const WAITS: &str = "the endless wait begins\n";

/// A test that fails, but only if `INNER` is set. It is named after the function that contains the closure of type `F`.
fn failing<F: FnOnce(&Run, &Cluster<Voter>) + Send + 'static>(body: F) {
    if env::var_os(INNER).is_some() {
        labtest::run_named(TestName::of::<F>(), move |run| {
            let cluster = cluster(run, Cluster::<Voter>::clock(), true);
            run.phase("ask for a vote");
            let _ = voter(&cluster, 0).ask(2);
            body(run, &cluster);
        });
    }
}

/// Starts a thread of a server that holds the server's lock and calls `waits`.
fn hold(cluster: &Cluster<Voter>, server: usize, name: &str, waits: fn(&Voter)) {
    let (voter, incarnation) = cluster.node(server).expect("it is alive");
    let holds = move || {
        thread::sleep(Duration::from_millis(10));
        let _held = voter.0.lock.lock();
        waits(&voter);
    };
    incarnation.spawn(name.to_string(), holds);
}

fn lock_again(voter: &Voter) {
    drop(voter.0.lock.lock());
}

/// Waits for a message that never comes. A real server must not do this while it holds its lock.
fn listen(limit: Duration) {
    let (_never, agreed) = crossbeam_channel::bounded::<()>(0);
    let _ = agreed.recv_timeout(limit);
}

fn vote_twice(run: &Run, cluster: &Cluster<Voter>) {
    run.phase("restart a voter within a term");
    log::info!(target: "note", "</script>\"}}]\n\x1b[31m");
    cluster.kill(2);
    cluster.start(2);
    cluster.connect(2);
    let _ = voter(cluster, 1).ask(2);
    run.sleep(LONG_ENOUGH);
}

#[test]
#[expect(clippy::redundant_closure, reason = "the closure gives the test its name")]
fn bad_vote() {
    failing(|run, cluster| vote_twice(run, cluster));
}

/// Further tests that fail like `bad_vote`.
macro_rules! voting_twice {
    ($($name:ident)*) => {$(
        #[test]
        fn $name() {
            failing(|run, cluster| vote_twice(run, cluster));
        }
    )*};
}

voting_twice!(bad_vote_too_1 bad_vote_too_2);

#[test]
fn a_first_screen_keeps_the_crash_before_its_witness() {
    if time_is_real() {
        return;
    }
    let directory = env::temp_dir().join(format!("excerpt-{}", std::process::id()));
    let mut command = Command::new(env::current_exe().unwrap());
    command
        .arg("reports::bad_vote_too")
        .envs([(INNER, "1"), ("LAB_SEED", "7")])
        .env("LAB_TIMELINE", &directory);
    let output = String::from_utf8(command.output().unwrap().stdout).unwrap();
    fs::remove_dir_all(directory).unwrap();
    let (_, excerpt) = output.split_once("==== kind 1, in 2 tests ====").expect(&output);
    assert!(excerpt.contains("the full report: ") && !excerpt.contains("phases:"), "{excerpt}");
    for kept in ["\n*", "server 2 crashes", "rule one-vote-per-term"] {
        assert!(excerpt.contains(kept), "{kept:?} is missing in {excerpt}");
    }
}

#[test]
fn bad_start() {
    failing(|run, cluster| {
        run.phase("give the leader a command");
        let (voter, incarnation) = cluster.node(0).expect("it is alive");
        let _ = cluster.offer(&incarnation, b"x", || {
            let _held = voter.0.lock.lock();
            listen(LONG_ENOUGH);
            Err(labnode::NotLeader)
        });
    });
}

#[test]
fn bad_twice() {
    failing(|run, cluster| {
        hold(cluster, 1, "twice", lock_again);
        run.sleep(LONG_ENOUGH);
    });
}

#[test]
fn a_deadlock_of_a_killed_server_is_no_failure() {
    labtest::run(|run| {
        let cluster = cluster(run, Cluster::<Voter>::clock(), true);
        hold(&cluster, 1, "twice", lock_again);
        cluster.kill(1);
        run.sleep(Duration::from_secs(20));
    });
}

/// A thread of server 0 sleeps while it holds its lock, and a thread of server 1 waits for a message while it holds its
/// own. Both go on after a while.
#[test]
fn bad_naps() {
    failing(|run, cluster| {
        hold(cluster, 0, "sleeper", |_| thread::sleep(Duration::from_secs(40)));
        hold(cluster, 1, "listener", |_| listen(Duration::from_secs(50)));
        run.sleep(Duration::from_millis(20));
        let asks = [0, 1].map(|server| {
            let cluster = cluster.clone();
            run.spawn("asks", move || cluster.state(server))
        });
        asks.into_iter().for_each(|ask| _ = ask.join());
    });
}

/// Never ends, but yields all the time.
#[test]
fn bad_wait() {
    failing(|run, cluster| {
        // The report names the thread that runs when the time is up. With the servers' threads, that is left to chance.
        (0..3).for_each(|server| voter(cluster, server).kill());
        run.phase("wait for ever");
        labsim::eprint(WAITS);
        loop {
            // This takes real time but almost no virtual time, because the test may use only 120 s of virtual time.
            (0..100_000).for_each(|number| _ = std::hint::black_box(number));
            thread::sleep(Duration::from_nanos(1));
        }
    });
}

#[test]
fn bad_appetite() {
    failing(|run, _| {
        run.phase("collect");
        let mut all = Vec::new();
        loop {
            all.push(vec![1_u8; 1 << 20]);
        }
    });
}

/// The ways in which student code may wrongly end the process.
const ENDS: [(&str, &str); 6] = [
    ("exit(0)", "the test's process ended before the test: a thread called `process::exit(0)`"),
    ("exit(3)", "the test's process ended before the test: a thread called `process::exit(3)`"),
    ("abort", "the process aborted: a thread called `process::abort`"),
    ("panic", "the process aborted: a thread panicked again while it was dealing with a panic"),
    ("overflow", "stack overflow: a thread's calls go too deep, most likely a recursion without end"),
    ("allocation", "out of memory: a thread asked for more at once than there is"),
];

/// How long the tests wait for a process to end. It first prints where it was, which takes seconds of real time on a
/// busy machine.
const LONG_ENOUGH: Duration = Duration::from_secs(60);

/// Ends the process in the way that the environment variable names.
fn end() {
    struct Panics;
    impl Drop for Panics {
        fn drop(&mut self) {
            panic!("the second");
        }
    }
    #[expect(unconditional_recursion, reason = "that is the point")]
    fn deeper(n: &mut [u64; 64]) -> u64 {
        let mut next = [n[0] + 1; 64];
        deeper(&mut next) + std::hint::black_box(&next)[1]
    }
    // This must stay a function of its own: otherwise the compiler merges the two calls into one, which has no line
    // number.
    #[inline(never)]
    fn exit(code: i32) {
        std::process::exit(code)
    }
    match &*labtest::observe(|| env::var(END)).expect("it was told how") {
        "exit(0)" => exit(0),
        "exit(3)" => exit(3),
        "abort" => std::process::abort(),
        "panic" => {
            let _panics = Panics;
            panic!("the first");
        }
        "overflow" => drop(deeper(&mut [0; 64])),
        _ => drop(std::hint::black_box(Vec::<u8>::with_capacity(1 << 45))),
    }
}

#[test]
fn bad_end_in_thread() {
    failing(|run, cluster| {
        run.phase("let a thread end it");
        let (_, incarnation) = cluster.node(0).expect("it is alive");
        let spawn = || thread::Builder::new().name("ticker".into()).spawn(end);
        let _ = run.calling(&incarnation, "start()", spawn);
        run.sleep(LONG_ENOUGH);
    });
}

#[test]
fn bad_end_in_callback() {
    failing(|run, cluster| {
        run.phase("let a callback end it");
        voter(cluster, 0).0.peers[2].vote(&TERM).on_reply(|_| end());
        run.sleep(LONG_ENOUGH);
    });
}

/// A failed test.
struct Failed {
    output: String,
    /// The directory of its files, which is removed when this value is dropped.
    directory: PathBuf,
    name: String,
}

impl Failed {
    /// Runs the test `name` of this file with these environment variables.
    fn new(name: &str, environment: &[(&str, &str)]) -> Failed {
        let how: String = environment.iter().map(|(_, value)| format!("-{value}")).collect();
        let directory = env::temp_dir().join(format!("{name}{how}-{}", std::process::id()));
        let files = format!("{}/", directory.display());
        let environment = [&[("LAB_TIMELINE", &*files)], environment].concat();
        let (passed, output) = again(&format!("reports::{name}"), &["--nocapture"], &environment);
        assert!(!passed && !output.contains("test result: ok"), "{name}: {output}");
        Failed { output, directory, name: name.to_owned() }
    }

    /// Puts the full report in the place of the short one.
    fn in_full(mut self) -> Failed {
        let (_, rest) = self.output.split_once("\nthe full report: ").expect("it names the file");
        let (path, rest) = rest.split_once('\n').expect("more lines follow");
        self.output = fs::read_to_string(path).expect("the file exists") + rest;
        self
    }

    /// Checks that the output contains these parts, in this order.
    #[track_caller]
    fn says(&self, parts: &[&str]) {
        let mut rest = &*self.output;
        for part in parts {
            let at = rest.find(part).unwrap_or_else(|| panic!("{part:?} is missing there: {}", self.output));
            rest = &rest[at + part.len()..];
        }
    }

    /// The event log, and its line about the failure. Checks that there is a page, too.
    fn log(&self) -> (String, String) {
        let file = |kind: &str| {
            fs::read_to_string(self.directory.join(format!("reports.{}-seed-7{kind}", self.name)))
        };
        let log = file(".ndjson").expect("a log");
        assert!(log.ends_with("}}\n") && file(".timeline.html").is_ok(), "{log}");
        let failure = log.lines().find(|line| line.starts_with("{\"kind\":\"failure\",")).expect("a failure");
        (log.clone(), failure.to_owned())
    }
}

impl Drop for Failed {
    fn drop(&mut self) {
        // If the directory does not exist, the test fails for another reason.
        let _ = fs::remove_dir_all(&self.directory);
    }
}

/// The thread that holds a lock others wait for is the cause, even if it does not wait for long itself.
#[test]
fn threads_that_wait_with_a_lock_held_are_shown() {
    if time_is_real() {
        return;
    }
    Failed::new("bad_start", &[]).in_full().says(&[
        "start() of server 0 has not returned within 10s; usual causes: it waits for other servers",
        "\nthread `test` of server 0 holds a lock that other threads need, and waits: ",
        "listen at ",
        "\nrule calls-return: ",
        "\nstate() of server 0 does not answer",
        "\nthreads that wait while they hold a lock that other threads need:",
        "  thread 'test' of node 'server 0': waits for a lock or a signal since 0.",
        "\ncalls into servers that have not returned:\n  start() of server 0, since 0.",
        "\nthe rule's usual causes: docs/rules/calls-return.md",
        "\nto see it again:\n  LAB_SEED=7@",
        " cargo test -p labtest -- --exact reports::bad_start\n",
    ]);
    Failed::new("bad_twice", &[]).in_full().says(&[
        "\nthread `twice` of server 1 waits for a lock that it already holds: ",
        "lock_again at ",
        "\nrule no-deadlock: ",
        "\nthreads that have waited long for a lock:\n  thread 'twice' of node 'server 1': waits for a lock or a signal since 0.",
        "; it holds that lock itself\n",
    ]);
    // The line that announces a failure, and its record for `cargo lab`, name the same thread as the report.
    let variables = [(INNER, "1"), ("LAB_SEED", "7"), ("LAB_TIMELINE", "never")];
    let twice = Command::new(env::current_exe().unwrap()).arg("reports::bad_twice").envs(variables).output();
    let printed =
        twice.map(|output| String::from_utf8([output.stdout, output.stderr].concat()).unwrap()).unwrap();
    assert!(
        printed.contains("bad_twice FAILED: thread `twice` of server 1 waits for a lock that it"),
        "{printed}"
    );
    Failed::new("bad_naps", &[]).in_full().says(&[
        "\nthreads that wait while they hold a lock that other threads need:",
        "  thread 'sleeper' of node 'server 0': sleeps since ",
        " until 40.",
        "sleep at ",
        "  thread 'listener' of node 'server 1': waits for a lock or a signal since ",
        " until 50.",
        "      recv_timeout",
        "\nthreads that have waited long for a lock:",
        "  thread 'asks' of node 'server 0': waits for a lock or a signal since ",
        "; thread 'sleeper' holds that lock",
        "  thread 'asks' of node 'server 1': waits for a lock or a signal since ",
        "; thread 'listener' holds that lock",
    ]);
}

/// Without `--exact`, the first run of a test is a draft, which examines fewer threads than the run that is shown.
#[test]
fn a_draft_finds_a_held_lock_and_is_the_same_run() {
    if time_is_real() {
        return;
    }
    let mut command = std::process::Command::new(env::current_exe().unwrap());
    command.args(["reports::bad_naps", "reports::bad_vote"]);
    let ended = command.envs([(INNER, "1"), ("LAB_SEED", "7"), ("LAB_TIMELINE", "never")]).output().unwrap();
    let output = String::from_utf8(ended.stdout).unwrap();
    assert!(
        output.contains("with 2 kinds of failure") && output.contains("holds a lock that other threads need"),
        "{output}"
    );
    assert!(!output.contains("differed"), "{output}");
    assert!(!output.contains("cargo lab replay"), "no line is known, so it has no more to say: {output}");
}

#[test]
fn the_printed_report_fits_on_a_screen_and_keeps_the_cause() {
    if time_is_real() {
        return;
    }
    let failed = Failed::new("bad_naps", &[("COLUMNS", "100")]);
    failed.says(&["thread `sleeper` of server 0 holds a lock that other threads need"]);
    let lines = |failed: &Failed| {
        let report = failed.output.lines().skip_while(|line| !line.contains("after "));
        report.take_while(|line| !line.starts_with("the timeline, for a browser")).count()
    };
    assert!(lines(&failed) <= 24, "{}", failed.output);
    assert!(lines(&failed.in_full()) > 24);
}

/// Such a run cannot write its own report, but everything recorded until then is reported.
#[test]
fn a_run_that_is_ended_from_outside_is_reported_too() {
    if time_is_real() {
        return;
    }
    // Only the run's own work reaches these two limits, so a busy machine cannot end it before its last phase.
    let memory = "memory limit: the run asked for more than 64 MiB";
    check_ended_run(Failed::new("bad_appetite", &[("LAB_MEMORY", "64")]), "collect", memory);
    let cpu = "CPU limit: the run used more than 1s of CPU time; what ran last:";
    check_ended_run(Failed::new("bad_wait", &[("CPU_S", "1")]), "wait for ever", cpu);

    // Real time may be over at any point of the run.
    let time = "the run did not end within 1s of real time; what ran last:";
    let failed = Failed::new("bad_wait", &[("LAB_TIMEOUT", "1")]);
    // A busy machine may give the run less than half a processor, and then it has no verdict.
    if failed.output.contains("NOT JUDGED") {
        failed.says(&["the run did not end within 1s of real time, in which it got only 0."]);
        return;
    }
    failed.says(&[time]);
    if failed.output.contains(WAITS) {
        check_ended_run(failed, "wait for ever", time);
    }
}

#[track_caller]
fn check_ended_run(failed: Failed, phase: &str, why: &str) {
    let failed = failed.in_full();
    failed.says(&[
        &format!("s, in phase \"{phase}\":\n{why}\n"),
        // The location where the run was.
        "thread 'test'",
        "reports.rs:",
        "  server 0 asks for votes in term 7",
        "phases:\n    0.000 s  ask for a vote",
        "the timeline, for a browser: ",
        "to see it again:",
    ]);
    let (_, failure) = failed.log();
    assert!(failure.contains(why), "{failure}");
}

#[test]
fn bad_with_busy_recorder() {
    failing(|run, _| {
        let (shared, (locked, is_locked)) = (run.shared.clone(), crossbeam_channel::bounded(0));
        thread::spawn(move || {
            let mut events = shared.events.lock();
            locked.send(()).unwrap();
            loop {
                thread::sleep(Duration::from_millis(5));
                parking_lot::MutexGuard::bump(&mut events);
            }
        });
        is_locked.recv().unwrap();
        panic!("it fails");
    });
}

/// Regression test: a failure in real time had no log and no page if a thread was just recording an event.
#[test]
fn a_thread_that_outlives_a_run_in_real_time_does_not_cost_its_log() {
    let failed = Failed::new("bad_with_busy_recorder", &[("LAB_TIME", "real")]).in_full();
    failed.says(&["it fails", "the timeline, for a browser: ", "event by event: "]);
}

/// In real time, everything except an exact replay works in the same way.
#[test]
fn a_failure_in_real_time_is_reported_too() {
    let failed = Failed::new("bad_vote", &[("LAB_TIME", "real")]).in_full();
    failed.says(&[
        " s, in phase \"restart a voter within a term\":\nserver 2 voted twice in term 7: for server 0 and for \
         server 1. It restarted in between.",
        "\nrule one-vote-per-term: ",
        "  server 2 crashes (kill)",
        "\nthe rule's usual causes: docs/rules/one-vote-per-term.md\n",
        "the timeline, for a browser: ",
        "it may not come back",
        "  LAB_TIME=real LAB_SEED=7@",
    ]);
    let (log, failure) = failed.log();
    assert!(log.lines().next().is_some_and(|head| head.contains("\"time\":\"real\"")), "{log}");
    assert!(
        failure.contains("\"rule\":\"one-vote-per-term\"") && !failure.contains("\"evidence\":[]"),
        "{failure}"
    );
}

/// Student code that ends the process ends only the run. The report says which thread did it.
#[test]
fn code_that_ends_the_process_is_reported() {
    if time_is_real() {
        return;
    }
    for (name, phase) in
        [("bad_end_in_thread", "let a thread end it"), ("bad_end_in_callback", "let a callback end it")]
    {
        for (end, says) in ENDS {
            let failed = Failed::new(name, &[(END, end)]);
            failed.says(&[&format!("{name}: FAILED with seed 7\n"), &format!("s, in phase \"{phase}\":\n")]);
            failed.says(&[says]);
            // The location where the run was comes after the thread.
            let thread = if name == "bad_end_in_thread" { "  thread 'ticker' of node" } else { "  thread '" };
            failed.says(&[thread, "'server 0': runs\n", "harness/labtest/tests/suite/reports.rs:"]);
            failed.says(&["the timeline, for a browser: ", "to see it again:"]);
            if end == "overflow" {
                failed.says(&["deeper at harness/labtest/tests/suite/reports.rs:", " times)\n"]);
            }
            let (_, failure) = failed.log();
            assert!(failure.contains(if end == "panic" { "the first" } else { says }), "{failure}");
        }
    }
}

/// In real time a signal handler has too little room, so a stack overflow leaves only the message that it happened.
/// After a first panic the report is already being written when the second panic comes. The output may then describe
/// either, and files may be lost.
#[test]
fn code_that_ends_the_process_in_real_time_is_reported() {
    for (end, says) in ENDS {
        let failed = Failed::new("bad_end_in_thread", &[(END, end), ("LAB_TIME", "real")]);
        let is_lost = end == "overflow" || time_is_real();
        let says = match end {
            "panic" => "",
            _ if is_lost => "What was recorded of the run was lost",
            _ => says,
        };
        failed.says(&["bad_end_in_thread: FAILED with seed 7\n", "to see it again"]);
        failed.says(&[says]);
        let has_page = failed.output.contains("the timeline, for a browser: ");
        let has_files = failed.directory.exists();
        if end == "panic" {
            // The process may end after it has begun to write the files, and before it names them.
            assert!(has_files || !has_page, "the named page does not exist: {}", failed.output);
        } else {
            assert_eq!((has_page, has_files), (!is_lost, !is_lost), "{end}: {}", failed.output);
        }
    }
}

/// If the run shares the process of the test harness, ending that process must not look like success.
#[test]
fn a_test_that_ends_the_process_of_all_tests_does_not_pass() {
    for time in ["sim", "real"] {
        for (end, _) in ENDS {
            let how = [(END, end), ("LAB_INPROCESS", "1"), ("LAB_TIME", time)];
            let Failed { output, .. } = &Failed::new("bad_end_in_thread", &how);
            assert!(!output.contains("bad_end_in_thread ... ok"), "{time}, {end}: {output}");
        }
    }
}

/// The text with colours is the same as without.
#[test]
fn colours_are_used_only_on_request() {
    if time_is_real() {
        return;
    }
    let voted = "server 2 voted twice in term 7: for server 0 and for server 1. It restarted in between.";
    // Regression test: `NO_COLOR=0` left the colours on.
    for (no_color, expected) in [("", format!("\x1b[1;31m{voted}\x1b[0m\n")), ("0", format!("\n{voted}\n"))] {
        let failed = Failed::new("bad_vote", &[("CLICOLOR_FORCE", "1"), ("NO_COLOR", no_color)]);
        failed.says(&[&expected]);
        assert_eq!(failed.output.contains('\x1b'), no_color.is_empty(), "{}", failed.output);
    }
}

/// The number in the field `field` of a line.
fn number(line: &str, field: &str) -> Option<u64> {
    let (_, rest) = line.split_once(&format!("\"{field}\":"))?;
    let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
    rest[..end].parse().ok()
}

/// Checks the promises of `harness/failure-report/event-log.md`.
#[test]
fn the_event_log_of_a_failure_is_complete() {
    if time_is_real() {
        return;
    }
    let failed = Failed::new("bad_vote", &[]);
    let (log, failure) = failed.log();
    let lines: Vec<&str> = log.lines().collect();
    let head = "{\"schema\":\"raft-labs-event-log\",\"version\":1,\"test\":\"reports::bad_vote\",\"seed\":7,";
    assert!(lines[0].starts_with(head), "{}", lines[0]);
    let end = lines[lines.len() - 1];
    assert!(end.starts_with("{\"kind\":\"end\",") && end.contains("\"ok\":false"), "{end}");

    let guide = fs::read_to_string("../failure-report/event-log.md");
    let guide = guide.expect("it says what lines there are");
    let mut before = (0, 0);
    for line in &lines[1..] {
        let place = (number(line, "n").expect(line), number(line, "t").expect(line));
        assert!(before.0 <= place.0 && before.1 <= place.1, "{before:?}: {line}");
        before = place;
        let (kind, _) = line.split_once(",\"t\":").expect(line);
        assert!(guide.contains(&format!("\n    {kind},")), "{kind} is not documented");
    }

    let of = |kind: &str| {
        let begin = format!("{{\"kind\":\"{kind}\"");
        lines.iter().copied().filter(move |line| line.starts_with(&begin))
    };
    let crashed = of("crash").any(|line| line.ends_with("\"server\":2,\"life\":0,\"how\":\"kill\"}"));
    assert!(crashed && of("start").any(|line| line.contains("\"server\":2,\"life\":1,")), "{log}");
    for part in ["\"rule\":\"one-vote-per-term\"", "\"servers\":[0,1,2],\"server\":2,\"term\":7,"] {
        assert!(failure.contains(part), "{part} is missing in: {failure}");
    }
    let votes: Vec<String> = of("send")
        .filter(|line| line.contains("\"from\":2") && line.contains("\"term\":7,\"vote_granted\":true"))
        .map(|line| number(line, "n").expect(line).to_string())
        .collect();
    assert!(failure.ends_with(&format!("\"evidence\":[{}]}}", votes.join(","))), "{votes:?}: {failure}");
    assert!(of("send").any(|line| line.ends_with(",\"text\":\"7\"}")), "{log}");
    let note = r#""level":"info","target":"note","text":"</script>\"}]\n\u001b[31m"}"#;
    assert!(of("line").any(|line| line.contains("\"thread\":\"test\"") && line.ends_with(note)), "{log}");
}

/// Whether only real time is available. Reports then show different times in each run.
pub(crate) fn time_is_real() -> bool {
    labsim::unsupported().is_some()
}
