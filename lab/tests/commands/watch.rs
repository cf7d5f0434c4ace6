//! Runs `cargo lab watch`, mostly without a terminal.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::{Duration, Instant};

use crate::{assert_says, command, lab, lab_with, output, tree};
use lab_core::stand_in::{GOOD, LACKS_2E, put, put_optional_lab, suite};

/// `b_2B` fails with every seed.
const BAD: &str = "pub fn behave(test: &str, _: u64) -> (u64, String) {
    if test.ends_with(\"b_2B\") { (1, \"index 7 is lost\".into()) } else { (0, String::new()) }
}\n";

#[track_caller]
fn assert_once(raft: &str, code: i32, parts: &[&str]) {
    assert_says(&output(tree(raft).path(), "watch --once", code), parts);
}

#[test]
fn steps_are_tried_in_order_up_to_the_first_failure() {
    assert_once(
        GOOD,
        0,
        &[
            "building raft\n",
            "ok      a_2A\ndone    2A x\n",
            "ok      b_2B\ndone    2B x\n",
            "all steps are done\n",
        ],
    );
    let failed = [
        "ok      a_2A\n",
        "FAILED  b_2B with seed ",
        "\nindex 7 is lost\n",
        ".timeline.html\n",
        "next    2B.1 T\n",
    ];
    assert_once(BAD, 1, &failed);
}

#[test]
fn an_optional_lab_runs_only_if_it_is_named() {
    let place = tree(LACKS_2E);
    let root = place.path();
    put_optional_lab(root);
    let steps = std::fs::read_to_string(root.join("raft/steps/2a.toml")).unwrap();
    put(root, "membership/steps/2e.toml", &steps.replace("a_2A", "e_2E"));
    let said = |command: &str, code| output(root, command, code);
    for command in ["watch --once", "watch 2B --once", "run", "run 2", "stress --seeds 1", "status --json"] {
        let said = said(command, 0);
        assert!(!said.contains("2E") && !said.contains("membership"), "{command}: {said}");
    }
    for command in ["run 2e --no-simplify", "stress 2E --seeds 1 --no-simplify", "watch 2E --once"] {
        assert_says(&said(command, 1), &["e_2E", "not yet implemented: 2E"]);
    }
    assert_says(&said("status", 0), &["Optional: 2E, x. ", "All steps of all labs are done."]);
    assert_says(&said("status 2E", 0), &["FAILED  2E.1", "cargo lab watch 2E "]);
    put(root, "raft/src/lib.rs", GOOD);
    assert!(!said("status 2E", 0).contains("FAILED"), "the failure is of earlier sources");
    assert_says(&said("watch 2E --once", 0), &["ok      e_2E\ndone    2E x\n"]);
}

/// Regression test: only the crate of an open step was tested, so broken code got "all steps are done".
#[test]
fn finished_labs_run_again_after_a_change() {
    let place = tree(GOOD);
    assert_eq!(lab(place.path(), &["run", "2"]).1, Some(0));
    for (raft, text) in [("fn", "1 errors in all"), (BAD, "FAILED  b_2B")] {
        put(place.path(), "raft/src/lib.rs", raft);
        let (said, code) = lab(place.path(), &["watch", "--once"]);
        assert_eq!((code, said.matches(text).count()), (Some(1), 1), "{said}");
        assert!(!said.contains("all steps are done"), "{said}");
    }
}

/// Regression test: it said that all steps were done.
#[test]
fn the_labs_before_the_chosen_one_are_not_called_done() {
    let (said, code) = lab(tree(GOOD).path(), &["watch", "2B", "--once"]);
    assert!(code == Some(0) && !said.contains("all steps"), "{said}");
    assert_says(&said, &["Step 2A.1 is not done: cargo lab watch 2A"]);
}

/// A tree in which lab 2B has the steps `b_2B` and `next_2B`, and one of them has passed.
fn two_steps(passed: &str) -> tempfile::TempDir {
    let place = tree(GOOD);
    let root = place.path();
    put(root, "raft/tests/suite.rs", &suite("raft", &["lab::b_2B", "lab::next_2B"]));
    let steps = std::fs::read_to_string(root.join("raft/steps/2b.toml")).unwrap();
    let next = steps.split_once('\n').unwrap().1.replace("b_2B", "next_2B");
    put(root, "raft/steps/2b.toml", &(steps + &next));
    assert_eq!(lab(root, &["run", passed]).1, Some(0));
    place
}

/// Regression test: the solved step stayed open, and kept its outdated report.
#[test]
fn a_failure_in_a_later_step_does_not_hold_up_the_open_one() {
    let place = two_steps("next_2B");
    put(place.path(), "raft/src/lib.rs", &BAD.replace("b_2B", "next_2B"));
    let (said, _) = lab(place.path(), &["watch", "2B", "--once"]);
    assert_says(&said, &["ok      b_2B", "FAILED  next_2B", "next    2B.2"]);
}

#[test]
fn a_regression_does_not_wait_for_all_seeds_of_the_step() {
    const PROGRESS: &str = "target/lab-reports/progress.json";
    let place = two_steps("b_2B");
    let root = place.path();
    put(root, "raft/src/lib.rs", &format!("{GOOD}\n"));
    let progress = std::fs::read_to_string(root.join(PROGRESS)).unwrap();
    // The first seed does not count as a pass, so each test is reported once, and the step comes first.
    assert_says(&lab(root, &["watch", "2B", "--once"]).0, &["\nok      next_2B\nok      b_2B\n"]);

    put(root, PROGRESS, &progress);
    put(root, "raft/src/lib.rs", BAD);
    let (said, _) = lab(root, &["watch", "2B", "--once"]);
    assert!(said.contains("FAILED  b_2B") && !said.contains("next_2B"), "{said}");
}

/// The unwritten lab fails too, but its task is not the one to read.
#[test]
fn an_edit_that_breaks_a_finished_lab_fails_in_that_lab() {
    let place = tree(BAD);
    assert_says(&output(place.path(), "watch 2A --once", 1), &["done    2A", "next    2B.1"]);
    put(place.path(), "raft/src/lib.rs", &BAD.replace("ends_with(\"b_2B\")", "contains(\"_2\")"));
    let said = output(place.path(), "watch 2A --once", 1);
    assert_says(&said, &["FAILED  a_2A", "next    2A.1"]);
    assert!(!said.contains("b_2B"), "{said}");
}

#[test]
fn explain_takes_the_failure_that_watch_shows_and_not_the_one_that_it_recorded_last() {
    let place = tree(GOOD);
    output(place.path(), "run 2", 0);
    put(place.path(), "raft/src/lib.rs", &BAD.replace("ends_with(\"b_2B\")", "contains(\"_2\")"));
    assert_says(&output(place.path(), "watch --once", 1), &["FAILED  a_2A", "FAILED  b_2B"]);
    assert_says(&output(place.path(), "explain --no-values", 0), &["cargo lab debug a_2A "]);
}

#[test]
fn the_compilers_first_error_is_told() {
    let two = "pub fn behave(_: &str, _: u64) -> (u64, &'static str) { (0, 1) }\nfn more() { 1 }\n";
    assert_once(two, 1, &["error[E0308]: mismatched types", "raft/src/lib.rs:1:", "2 errors in all\n"]);
}

#[test]
fn the_compilers_warning_comes_before_the_failure_also_without_a_new_build() {
    let place = tree(&format!("{BAD}pub fn advance() {{ let mut next = 1; next += 1; }}\n"));
    for _ in 0..2 {
        let said = output(place.path(), "watch --once", 1);
        let (before, _) = said.split_once("FAILED  b_2B").unwrap();
        assert_says(before, &["warning: value assigned to `next` is never read", "raft/src/lib.rs:4:"]);
    }
}

/// Without the save, the first run would take a quarter of an hour.
#[test]
fn a_save_stops_the_running_tests_and_starts_again() {
    let slow = "pub fn behave(_: &str, _: u64) -> (u64, &'static str) {
        std::thread::sleep(std::time::Duration::from_secs(1000));
        (0, \"\")
    }\n";
    let place = tree(slow);
    let mut child =
        command(place.path(), &["watch"]).stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(lines.next().unwrap(), "building raft");
    // Some editors write a new file and then rename it.
    put(place.path(), "raft/src/lib.rs.new", GOOD);
    let [new, old] = ["raft/src/lib.rs.new", "raft/src/lib.rs"].map(|name| place.path().join(name));
    std::fs::rename(new, old).unwrap();
    assert!(lines.any(|line| line == "all steps are done"));
    rustix::process::kill_process(rustix::process::Pid::from_child(&child), rustix::process::Signal::TERM)
        .unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn a_saved_scenario_that_fails_or_cannot_run_is_no_pass() {
    let place = tree(&BAD.replace("ends_with(\"b_2B", "contains(\"own_scenarios"));
    let root = place.path();
    put(root, "raft/tests/suite.rs", &suite("raft", &["lab::a_2A", "lab::b_2B", "play::own_scenarios"]));
    assert_says(&output(root, "run own_scenarios", 2), &["no scenario is saved"]);
    put(root, "raft/scenarios/lost.txt", "servers 3\npause\n");
    output(root, "run 2A", 0);
    for line in ["run own_scenarios", "run 2A own_scenarios", "run", "watch --once"] {
        let parts =
            ["FAILED  raft/scenarios/lost.txt: index 7 is lost", "cargo lab play raft/scenarios/lost.txt"];
        assert_says(&output(root, line, 1), &parts);
    }
    assert_says(&output(root, "run own_scenarios --time real", 3), &["it needs virtual time"]);
    for arguments in [&["run"][..], &["watch", "--once"]] {
        let (said, code) = lab_with(&[("LAB_TIME", "real")], root, arguments);
        assert!(code == Some(0) && said.contains("skipped raft/scenarios/lost.txt"), "{code:?}: {said}");
    }
    // Regression test: in `watch`, a skipped file hid the later ones.
    put(root, "raft/scenarios/misspelt.txt", "seed x\n");
    for arguments in [&["run"][..], &["watch", "--once"]] {
        let (said, code) = lab_with(&[("LAB_TIME", "real")], root, arguments);
        assert!(code == Some(1) && said.contains("FAILED  raft/scenarios/misspelt.txt"), "{code:?}: {said}");
    }
}

#[test]
fn a_step_with_a_skipped_test_is_not_done() {
    let place = tree(&BAD.replace("(1, \"index 7 is lost", "(0, \"warns 2 it needs virtual time"));
    let (said, _) = lab_with(&[("LAB_TIME", "real")], place.path(), &["watch", "--once"]);
    assert_says(&said, &["done    2A", "2B.1 has tests that need virtual time"]);
    assert!(!said.contains("done    2B") && !said.contains("all steps are done"), "{said}");
}

/// `script` provides the terminal, which closes when `script` is killed. A hangup may be ignored, as under `nohup`.
#[test]
fn watch_ends_when_its_terminal_closes() {
    let place = tree(GOOD);
    let mut script = std::process::Command::new("script");
    script.args([
        "-qfc",
        "trap '' HUP; stty rows 35 cols 100; echo $$; exec \"$PROGRAM\" watch",
        "/dev/null",
    ]);
    script.env("PROGRAM", env!("CARGO_BIN_EXE_cargo-lab")).env("SHELL", "/bin/sh").env("LC_ALL", "C");
    script.current_dir(place.path()).env_remove("CARGO_TARGET_DIR");
    let mut script = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut screen = BufReader::new(script.stdout.take().unwrap());
    let mut pid = String::new();
    screen.read_line(&mut pid).unwrap();
    let pid = rustix::process::Pid::from_raw(pid.trim().parse().unwrap()).unwrap();
    let mut texts = (&mut screen).split(0x1b).map(Result::unwrap);
    assert!(texts.any(|text| String::from_utf8_lossy(&text).contains("ll steps are done")));
    script.kill().unwrap();
    script.wait().unwrap();

    // A process that has ended has no command line, even if nobody has waited for it.
    let command_line = format!("/proc/{}/cmdline", pid.as_raw_nonzero());
    let is_running = || std::fs::read(&command_line).is_ok_and(|line| !line.is_empty());
    let deadline = Instant::now() + Duration::from_secs(60);
    while is_running() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(50));
    }
    if is_running() {
        rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
        panic!("`watch` has outlived its terminal");
    }
}
