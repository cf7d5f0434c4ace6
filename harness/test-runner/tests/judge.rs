//! The results that a grader receives. The code under test cannot forge them.

use std::fs;
use std::io::{self, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use labsim::{Options, RunFailure, RunInfo, RunReport};
use suite_protocol::channel::{Message, Request, VARIABLE, VERSION};
use suite_protocol::{Order, Outcome, Status};
use test_runner::order;
use test_runner::process::Test;

#[global_allocator]
static ALLOC: labsim::Alloc = labsim::Alloc;

const NONCE: &[u8; 16] = b"sixteen bytes...";

/// The result of a seed, as a grader receives it: verdict, text and output.
type SeedResult = (u64, u64, String, String);

/// Runs a test of this binary as a grader does. Returns the results in the order of the seeds, and whether
/// the end message came.
fn judged(test: &str, seeds: &[u64]) -> (Vec<SeedResult>, bool) {
    judged_with(Order::default(), test, seeds)
}

/// As `judged`, with an order.
fn judged_with(order: Order, test: &str, seeds: &[u64]) -> (Vec<SeedResult>, bool) {
    judged_by(Path::new("/proc/self/exe"), order, &[], test, seeds)
}

/// As `judged_with`, for another copy of this binary and with further variables.
fn judged_by(
    binary: &Path,
    order: Order,
    environment: &[(&str, &str)],
    test: &str,
    seeds: &[u64],
) -> (Vec<SeedResult>, bool) {
    let (mut ours, theirs) = UnixStream::pair().unwrap();
    let mut command = Command::new(binary);
    command
        .args(["--exact", test])
        .env(VARIABLE, VERSION.to_string())
        .envs(environment.iter().copied())
        .stdin(OwnedFd::from(theirs))
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut child = command.spawn().unwrap();
    drop(command);
    ours.write_all(&Request { nonce: *NONCE, seeds: seeds.to_vec(), order }.encode().unwrap()).unwrap();
    let mut all = Vec::new();
    ours.read_to_end(&mut all).unwrap();
    child.wait().unwrap();
    let mut rest = &all[..];
    let mut records = Vec::new();
    while !rest.is_empty() {
        match Message::read(&mut rest, *NONCE).unwrap() {
            Message::Outcome(run) => records.push((run.seed, run.status as u64, run.text, run.output)),
            Message::Waiting => {}
            Message::End { outcomes, .. } => {
                assert_eq!(outcomes, records.len() as u64);
                records.sort();
                return (records, rest.is_empty());
            }
        }
    }
    records.sort();
    (records, false)
}

fn with_cpu(seconds: u64) -> Order {
    Order { cpu_max: Some(Duration::from_secs(seconds)), ..Order::default() }
}

/// The result of a run with much CPU time, and little real time.
fn hurried(test: &str) -> Vec<SeedResult> {
    judged_by(Path::new("/proc/self/exe"), with_cpu(1000), &[("LAB_TIMEOUT", "0.5")], test, &[1]).0
}

/// A test that runs only for a grader.
fn only_judged(name: &str, body: impl FnOnce(RunInfo) -> String + Send + 'static) {
    if order().is_for_program {
        Test::new(name).run(Box::new(body));
    }
}

#[test]
fn odd_seeds_fail() {
    only_judged("odd_seeds_fail", |run| {
        println!("seed {}", run.seed);
        assert_eq!(run.seed % 2, 0, "odd");
        "even".into()
    });
}

#[test]
fn every_seed_is_tried_and_its_result_reported() {
    let (told, ended) = judged("odd_seeds_fail", &[6, 3, u64::MAX, 4]);
    assert!(ended);
    let seeds: Vec<_> = told.iter().map(|(seed, status, ..)| (*seed, *status)).collect();
    assert_eq!(seeds, [(3, 1), (4, 0), (6, 0), (u64::MAX, 1)]);
    assert!(told[0].2.contains("odd") && told[1].2 == "even", "{told:?}");
    assert!(told[2].3.contains("seed 6\n"), "{told:?}");
}

#[test]
fn seed_3_hangs() {
    only_judged("seed_3_hangs", |run| {
        assert_ne!(run.seed, 1, "an ordinary failure");
        if run.seed == 3 {
            std::thread::park();
        }
        String::new()
    });
}

#[test]
fn no_seed_follows_a_runaway_run_if_the_grader_asks_for_that() {
    let statuses = |known_loops| {
        let (told, ended) = judged_with(
            Order { known_loops, slots: Some(1), ..Order::default() },
            "seed_3_hangs",
            &[1, 2, 3, 4],
        );
        assert!(ended);
        Vec::from_iter(told.iter().map(|(_, status, ..)| *status))
    };
    assert_eq!(statuses(Some(Vec::new())), [1, 0, 1]);
    assert_eq!(statuses(None), [1, 0, 1, 0]);
}

#[test]
fn panics_at_length() {
    only_judged("panics_at_length", |_| {
        // The memory is not touched, so this test is cheap.
        let _message = std::hint::black_box(Vec::<u8>::with_capacity(128 << 20));
        labsim::fail("a long message".into())
    });
}

#[test]
fn a_failed_run_with_much_memory_is_a_runaway_run() {
    let order = Order { known_loops: Some(Vec::new()), slots: Some(1), ..Order::default() };
    let (told, _) = judged_with(order, "panics_at_length", &[1, 2]);
    assert!(matches!(&told[..], [(1, 1, text, _)] if text.contains("a long message")), "{told:?}");
}

#[test]
fn leaves_early() {
    only_judged("leaves_early", |run| {
        println!("leaves_early: ok; all is well\ntest result: ok. 1 passed");
        if run.seed == 1 {
            std::process::exit(0);
        }
        std::process::abort();
    });
}

#[test]
fn a_test_that_exits_early_has_not_passed() {
    let (told, ended) = judged("leaves_early", &[1, 2]);
    assert!(ended);
    assert!(told[0].1 == 1 && told[0].2.contains("ended before the test"), "{told:?}");
    assert!(told[1].1 == 1 && told[1].2.contains("aborted"), "{told:?}");
}

/// Tries to write into every descriptor it can find, and starts another process that does the same.
#[test]
fn forges() {
    only_judged("forges", |_| {
        let mut opened = Vec::new();
        for fd in 0..64 {
            let file = fs::OpenOptions::new().write(true).open(format!("/proc/self/fd/{fd}"));
            if let Ok(mut file) = file {
                opened.push(fd);
                let _ = file.write_all(&[1; 72]);
            }
        }
        // This program again, to run a passing test and to answer in our place.
        let mut other = Command::new("/proc/self/exe");
        other.args(["--exact", "passes", "--nocapture", "--test-threads=1"]);
        let other = other.stdin(Stdio::null()).status();
        eprintln!("opened {opened:?}, other {other:?}");
        std::process::exit(0);
    });
}

#[test]
fn passes() {
    only_judged("passes", |_| String::new());
}

const REPLACED: &str = "LABSIM_TEST_REPLACED";

/// Passes with its own build, although its file is replaced before its process starts.
#[test]
fn is_built_anew() {
    if let Some(binary) = std::env::var_os(REPLACED).filter(|_| !labsim::is_child()) {
        fs::remove_file(&binary).unwrap();
        fs::write(&binary, "another build").unwrap();
    }
    only_judged("is_built_anew", |_| {
        assert_ne!(labsim::build_id(), "00000000");
        String::new()
    });
}

#[test]
fn a_running_test_keeps_its_build_when_the_file_is_replaced() {
    let place = std::env::temp_dir().join(format!("labsim-judge-{}", std::process::id()));
    // Copied by another process. If this process opened the file for writing, a child that starts at the same
    // time could keep it open.
    assert!(Command::new("cp").arg(std::env::current_exe().unwrap()).arg(&place).status().unwrap().success());
    let (told, ended) =
        judged_by(&place, Order::default(), &[(REPLACED, place.to_str().unwrap())], "is_built_anew", &[1, 2]);
    fs::remove_file(&place).unwrap();
    assert!(ended && told.iter().all(|(_, status, ..)| *status == 0), "{told:?}");
}

#[test]
fn code_under_test_cannot_forge_an_answer() {
    assert_eq!(judged("passes", &[1]).0[0].1, 0);
    let (told, ended) = judged("forges", &[1]);
    assert!(ended);
    assert!(told[0].1 == 1 && told[0].2.contains("ended before the test"), "{told:?}");
    // It can write to its standard streams, but to nothing else.
    assert!(told[0].3.contains("opened [0, 1, 2"), "{told:?}");
}

#[test]
fn is_killed() {
    only_judged("is_killed", |_| {
        // A builtin of the shell, because not every system has a `kill` program.
        let _ = Command::new("sh").args(["-c", "kill -9 $PPID"]).status();
        String::new()
    });
}

#[test]
fn a_kill_from_outside_is_reported_with_its_signal() {
    let (told, _) = judged("is_killed", &[1]);
    assert!(told[0].1 == 2 && told[0].2.contains("SIGKILL"), "{told:?}");
}

/// Leaves evidence that supports the result for even seeds and contradicts it for odd ones. With seed 9, the
/// evidence cannot be read.
#[test]
fn leaves_evidence() {
    if !order().is_for_program {
        return;
    }
    let review = |evidence: &[u8]| match evidence {
        [9] => panic!("unreadable"),
        [even] if even % 2 == 0 => Ok(()),
        other => Err(format!("{other:?} is odd")),
    };
    let seed = std::sync::Arc::new(std::sync::atomic::AtomicU64::new(0));
    let seen = seed.clone();
    let evidence = move || vec![seed.load(std::sync::atomic::Ordering::Relaxed) as u8];
    let after = Box::new(move |_: &mut _| Outcome { evidence: evidence(), ..Outcome::default() });
    Test { review: Some(Box::new(review)), after, ..Test::new("leaves_evidence") }.run(Box::new(
        move |run| {
            seen.store(run.seed, std::sync::atomic::Ordering::Relaxed);
            String::new()
        },
    ));
}

#[test]
fn evidence_against_a_run_that_passed_is_a_failure() {
    let seeds = [2, 3, 9];
    let (told, ended) =
        judged_with(Order { is_reviewed: true, ..Order::default() }, "leaves_evidence", &seeds);
    assert!(ended);
    let status: Vec<_> = told.iter().map(|(_, status, ..)| *status).collect();
    assert_eq!(status, [0, 1, 1], "{told:?}");
    assert!(told[1].2.ends_with("what it recorded contradicts that: [3] is odd"), "{told:?}");
    assert!(told[2].2.ends_with("it cannot be read"), "{told:?}");
    let (told, _) = judged("leaves_evidence", &seeds);
    assert!(told.iter().all(|(_, status, ..)| *status == 0), "who does not ask is not told: {told:?}");
}

/// Computes for ever, but gives up its turn regularly.
#[test]
fn computes() {
    only_judged("computes", |_| {
        loop {
            std::thread::sleep(Duration::from_millis(1));
        }
    });
}

#[test]
fn a_run_that_uses_up_its_cpu_time_has_failed_and_one_that_does_not_get_it_is_unknown() {
    // The first run has enough real time, the second one enough CPU time.
    let (told, _) = judged_with(with_cpu(1), "computes", &[1]);
    assert!(told[0].1 == 1 && told[0].2.starts_with("CPU limit: "), "{told:?}");
    let told = hurried("computes");
    assert!(
        told[0].1 == Status::Starved as u64 && told[0].2.contains("did not end within 500ms of real time"),
        "{told:?}"
    );
}

/// Like [`computes`], with a harness that writes its own report.
#[test]
fn late_in_harness() {
    if !order().is_for_program {
        return;
    }
    let after = Box::new(|report: &mut RunReport<String>| {
        report.result = Err(RunFailure::Reported("the harness's report".to_owned()));
        Outcome::default()
    });
    Test { after, ..Test::new("late_in_harness") }.run(Box::new(|_| {
        loop {
            std::thread::sleep(Duration::from_millis(1));
        }
    }));
}

/// Regression test: the report hid the limit, so a correct solution failed on a machine that was too slow.
#[test]
fn a_late_run_is_unknown_even_if_the_harness_replaces_its_result() {
    let told = hurried("late_in_harness");
    assert!(told[0].1 == Status::Starved as u64 && !told[0].2.contains("the harness's report"), "{told:?}");
}

/// Waits for another process.
#[test]
fn waits_outside() {
    if !order().is_for_program {
        return;
    }
    let still_max = Duration::from_millis(300);
    Test { options: Options { still_max, ..Options::new(0) }, ..Test::new("waits_outside") }.run(Box::new(
        |_| {
            let _ = Command::new("sleep").arg("1000").status();
            String::new()
        },
    ));
}

#[test]
fn a_wait_outside_of_virtual_time_is_no_fault_of_the_machine() {
    let (told, _) = judged_with(with_cpu(1000), "waits_outside", &[1]);
    assert!(told[0].1 == 1 && told[0].2.starts_with("outside wait: "), "{told:?}");
    // `Command::status` or `<..Command>::status`, depending on the compiler.
    assert!(told[0].2.contains("::status at "), "with its stack: {told:?}");
}

/// If the program closes the channel before the order is complete, the test gives up without a verdict.
#[test]
fn a_broken_order_is_no_verdict() -> io::Result<()> {
    let (mut ours, theirs) = UnixStream::pair()?;
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["--exact", "passes"]).env(VARIABLE, VERSION.to_string()).stdin(OwnedFd::from(theirs));
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    drop(command);
    ours.write_all(&NONCE[..5])?;
    ours.shutdown(std::net::Shutdown::Write)?;
    let mut said = Vec::new();
    ours.read_to_end(&mut said)?;
    assert!(said.is_empty() && !child.wait()?.success());
    Ok(())
}
