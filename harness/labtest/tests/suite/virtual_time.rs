//! Virtual time as a user sees it: a seed always gives the same run, whatever output is shown, and a failure can be
//! repeated.
//!
//! The tests below run other tests of this binary, as a user would, and read their output. Without virtual time they do
//! nothing.

use std::collections::HashSet;
use std::fmt;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use suite_protocol::Order;
use suite_protocol::channel::spawn_with;

/// The environment variable that enables tests that are meant to fail or to print.
pub(crate) const INNER: &str = "LABTEST_INNER";

/// Runs the test `name` again. Returns whether it passed, and its output. It writes no files unless the environment
/// asks for them. With `CPU_S`, its order has this limit of CPU time.
pub(crate) fn again(name: &str, arguments: &[&str], environment: &[(&str, &str)]) -> (bool, String) {
    let mut suite = Command::new(std::env::current_exe().expect("this executable"));
    suite
        .args(["--exact", name])
        .args(arguments)
        .envs([("LAB_SEED", "7"), (INNER, "1"), ("RUST_BACKTRACE", "0"), ("LAB_TIMELINE", "never")])
        .envs(environment.iter().copied());
    let cpu_s =
        environment.iter().find(|(name, _)| *name == "CPU_S").map(|(_, seconds)| seconds.parse().unwrap());
    output_with(&mut suite, Order { cpu_max: cpu_s.map(std::time::Duration::from_secs), ..Order::default() })
}

/// Whether a suite with this order passes, and its output.
pub(crate) fn output_with(suite: &mut Command, order: Order) -> (bool, String) {
    suite.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output =
        spawn_with(suite, order).and_then(|suite| suite.wait_with_output()).expect("the test binary runs");
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&text).into_owned())
}

/// Threads that log at every level, print, and contend for a lock.
#[test]
fn chatter() {
    if std::env::var_os(INNER).is_none() {
        return;
    }
    labtest::run(|run| {
        let said = Arc::new(Mutex::new(Vec::new()));
        let talk = |me: u32| {
            let (said, run) = (said.clone(), run.clone());
            move || {
                for round in 0..20 {
                    let mut said = said.lock();
                    said.push(format!("{me} in round {round}"));
                    // Only the log needs these values, but computing them is part of every run.
                    log::trace!("{} says {:?} of {}", me, said.last(), said.clone().len());
                    drop(said);
                    log::warn!("{me} has spoken");
                    if round == me {
                        run.warn(format_args!("{me} talks too much"));
                    }
                    eprintln!("{}", vec![me.to_string(); 3].join(" "));
                    thread::sleep(Duration::from_micros(u64::from(me)));
                }
            }
        };
        run.phase("talk");
        let threads: Vec<_> = (0..4).map(|me| run.spawn(format!("talker {me}"), talk(me))).collect();
        threads.into_iter().for_each(|thread| thread.join());
        run.warn("there was talk");
    });
}

#[test]
fn the_output_does_not_change_the_run() {
    if labsim::unsupported().is_some() {
        return;
    }
    let trace = |seed: &str, arguments: &[&str], environment: &[(&str, &str)]| {
        let environment = [&[("LAB_SEED", seed)], environment].concat();
        let (passed, text) = again("virtual_time::chatter", arguments, &environment);
        let (_, trace) = text.rsplit_once(" trace=").unwrap_or_else(|| panic!("no trace in: {text}"));
        assert!(passed && text.contains("warning: chatter: there was talk\n"), "{text}");
        (trace[..16].to_string(), text.contains("has spoken"))
    };
    let directory = std::env::temp_dir().join(format!("chatter-{}", std::process::id()));
    let files = format!("{}/", directory.display());
    // Use several seeds, because not every schedule preempts threads where they allocate.
    let seeds = ["1", "2", "3", "4", "5", "6", "7", "8"];
    let mut traces = HashSet::new();
    for seed in seeds {
        let (plain, shown) = trace(seed, &["--nocapture"], &[]);
        assert!(!shown);
        for (arguments, environment, shows) in [
            (["--nocapture"], [("LAB_LOG", "trace")], true),
            (["--show-output"], [("LAB_LOG", "warn")], true),
            (["--show-output"], [("LAB_LOG", "error")], false),
            (["--nocapture"], [("LAB_LOG", "trace,test")], true),
            (["--nocapture"], [("LAB_TIMELINE", files.as_str())], false),
            (["--nocapture"], [("CLICOLOR_FORCE", "1")], false),
            (["--nocapture"], [("RUST_BACKTRACE", "full")], false),
            (["--nocapture"], [("LAB_HANDOVER", "futex")], false),
        ] {
            let again = trace(seed, &arguments, &environment);
            assert_eq!(again, (plain.clone(), shows), "seed {seed}, {environment:?}");
        }
        traces.insert(plain);
    }
    assert_eq!(traces.len(), seeds.len(), "each seed is a run of its own");
    let written = std::fs::read_dir(&directory).expect("they were asked for").count();
    assert_eq!(written, 2 * seeds.len(), "a log and a page for each seed");
    std::fs::remove_dir_all(directory).expect("they can be removed");
}

/// Takes for ever to be printed, and keeps standard error locked all the time.
struct Endless;

impl fmt::Display for Endless {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        thread::sleep(Duration::from_secs(100_000));
        Ok(())
    }
}

/// Regression test: a run had passed, but its process waited for that lock for minutes, until it was given up.
#[test]
fn a_thread_that_prints_at_the_end_of_the_run_does_not_block_it() {
    labtest::run(|_| {
        if labsim::is_simulated() {
            thread::spawn(|| eprintln!("{Endless}"));
            thread::sleep(Duration::from_millis(10));
        }
    });
}

/// Fails at a time that depends on the order of the threads.
#[test]
fn bad_race() {
    if std::env::var_os(INNER).is_none() {
        return;
    }
    labtest::run(|run| {
        let sum = Arc::new(Mutex::new(0));
        let add = |me: u64| {
            let (sum, run) = (sum.clone(), run.clone());
            move || {
                for round in 0..100 {
                    *sum.lock() += rand::random_range(0..=me);
                    run.sleep(Duration::from_millis(rand::random_range(0..=me)));
                    let now = *sum.lock();
                    assert!(now < 100, "{now} after round {round} of {me}");
                }
            }
        };
        let threads: Vec<_> = (1..4).map(|me| run.spawn(format!("adder {me}"), add(me))).collect();
        threads.into_iter().for_each(|thread| thread.join());
    });
}

#[test]
fn a_failure_comes_back_with_the_command_it_ends_with() {
    if labsim::unsupported().is_some() {
        return;
    }
    let (passed, report) = again("virtual_time::bad_race", &["--nocapture"], &[]);
    assert!(!passed && report.contains("bad_race: FAILED with seed "), "{report}");
    let (_, command) = report.rsplit_once("LAB_SEED=").expect("a command");
    let (seed, command) = command.split_once(' ').expect("a seed");
    assert!(command.starts_with("cargo test -p labtest -- --exact virtual_time::bad_race\n"), "{command}");
    for backtrace in ["0", "1"] {
        let environment = [("LAB_SEED", seed), ("LAB_LOG", "trace"), ("RUST_BACKTRACE", backtrace)];
        let (_, replayed) = again("virtual_time::bad_race", &["--nocapture"], &environment);
        let head = |report: &str| -> Vec<String> {
            let lines = report.lines().skip_while(|line| !line.contains("after 0."));
            lines.take(3).map(str::to_string).collect()
        };
        assert_eq!(head(&replayed), head(&report));
    }
}

#[test]
fn errors_about_malformed_variables_list_the_valid_values() {
    for (name, value, takes) in [
        ("LAB_LOG", "loud", "one of off, error, warn, info, debug, trace; with commas also `topic=level`, "),
        ("LAB_RUNS", "0", "a whole number of at least 1"),
        ("LAB_TIME", "virtual", "`sim` or `real`"),
    ] {
        let (passed, text) = again("virtual_time::chatter", &[], &[(name, value)]);
        let expected = format!("{name}={value:?}: it takes {takes}");
        assert!(!passed && text.contains(&expected) && !text.contains("panicked"), "{text}");
    }
}
