//! Runs the commands that try seeds, such as `cargo lab run`.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::{assert_says, command, lab, lab_with, output, tree};
use lab_core::stand_in::{GOOD, put, suite};

/// `b_2B` fails with every seed from 5 upwards, for one of two reasons.
const BAD: &str = r#"
pub fn behave(test: &str, seed: u64) -> (u64, String) {
    if !test.ends_with("b_2B") || seed < 5 {
        return (0, String::new());
    }
    let why = if seed % 10 == 0 {
        "server 1 voted twice\nrule one-vote".into()
    } else {
        format!("index {seed} is lost")
    };
    (1, why)
}
"#;

/// For example `cargo lab run | head`.
#[test]
fn a_closed_pipe_prints_no_panic() {
    let place = tree(GOOD);
    let mut running =
        command(place.path(), &["run", "2A"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    drop(running.stdout.take());
    let output = running.wait_with_output().unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert!(said.contains("Finished") && !said.contains("panicked"), "{said}");
    assert_eq!(output.status.code(), Some(141), "{said}");
}

#[test]
fn passing_tests_are_listed_and_counted() {
    let place = tree(GOOD);
    let said = output(place.path(), "run", 0);
    assert_says(&said, &["ok      a_2A", "20 seeds", "ok      c_3A", "5 seeds"]);
    assert_says(
        &said,
        &["2A        1       1       0        0       20", "3A        1       1       0        0        5"],
    );
    // Regression test: `2b` selected only the tests of the module `lab_2b`.
    for (filter, test) in [("2b", "b_2B"), ("3a", "c_3A")] {
        let (said, code) = lab(place.path(), &["run", filter, "--seeds", "1"]);
        assert_eq!((code, said.matches("\nok ").count()), (Some(0), 1), "{said}");
        assert_says(&said, &[test]);
    }
}

#[test]
fn a_failure_is_recorded_and_can_be_replayed() {
    let place = tree(BAD);
    // Keep the number of failures below the limit at which a test is given up. Above it, the number of runs
    // would depend on whether the first pass is reported in time.
    let said = output(place.path(), "run b_2B a_2A --first-seed 1 --seeds 11", 1);
    assert_says(&said, &["ok      a_2A", "FAILED  b_2B", "7 of 11 seeds failed", "seed 5: index 5 is lost"]);
    assert_says(
        &said,
        &["2A        1       1       0        0       11", "2B        1       0       1        0       11"],
    );
    assert_says(&said, &["---- b_2B with seed 5 ----", "\nnext: cargo lab replay b_2B 5@ab12\n"]);
    let reports = place.path().join("target/lab-reports");
    let page = reports.join("lab.b_2B-seed-5.timeline.html");
    assert_says(&said, &[&format!("timeline {}", page.display())]);
    assert!(page.is_file() && !reports.join("lab.b_2B-seed-6.ndjson").exists());

    let said = output(place.path(), "replay b_2B 7@ab12 --log debug", 1);
    assert_says(&said, &["logged at Ok(\"debug\")", "index 7 is lost", "report  ", "log     ", "timeline "]);
    assert!(!said.contains("was found with build"), "{said}");
    let report = fs::read_to_string(reports.join("lab.b_2B-seed-7.txt")).unwrap();
    assert!(report.contains("index 7 is lost"), "{report}");
    let said = output(place.path(), "replay b_2B 4@cd34", 0);
    assert_says(&said, &["note: seed 4 was found with build cd34; this is build ab12: the run may differ\n"]);

    // Without a seed, the command replays the last failure.
    let said = output(place.path(), "replay B_2b", 1);
    assert_says(&said, &["index 5 is lost", "b_2B failed last with seed 5\n"]);
    put(place.path(), "raft/src/lib.rs", GOOD);
    let said = output(place.path(), "replay b_2B", 0);
    assert_says(&said, &["b_2B failed last with seed 5; the code has changed since"]);
}

/// Regression test: the display showed `0 of 25 runs` for a minute, because the standard error of suites was
/// only read at their end.
#[test]
fn waiting_for_other_test_runs_is_reported() {
    let place = tree("pub fn behave(_: &str, _: u64) -> (u64, String) { (6, String::new()) }\n");
    for arguments in
        [&["run", "2A", "--seeds", "1"][..], &["stress", "2A", "--seeds", "1"], &["replay", "a_2A", "1"]]
    {
        let (said, code) = lab(place.path(), arguments);
        assert_eq!(code, Some(0), "{said}");
        assert_says(&said, &["\nwaiting for other test runs, which use all processors\n"]);
    }
}

/// Regression test: one `todo!` that all tests reached was reported for each of them.
#[test]
fn each_cause_is_reported_once() {
    let place =
        tree("pub fn behave(_: &str, _: u64) -> (u64, String) { (1, \"not yet implemented\".into()) }\n");
    let said = output(place.path(), "run 2A 2B --first-seed 3 --seeds 1", 1);
    // It appears once when the test fails and once in the final report.
    assert_eq!(said.matches("not yet implemented").count(), 2, "{said}");
    assert_says(&said, &["FAILED  a_2A", "FAILED  b_2B", "seed 3: a panic at the same location as "]);
    assert_says(&said, &["2 x  panic at raft/src/lib.rs:1, first in a_2A\n"]);
}

/// Regression test: the second test had "the same cause" as the first, and its report was not shown.
#[test]
fn different_failures_under_one_rule_have_their_own_reports() {
    let place = tree(
        "pub fn behave(test: &str, _: u64) -> (u64, String) { (1, format!(\"{test} lags\\nrule one\")) }\n",
    );
    let said = output(place.path(), "run 2A 2B --all-reports --first-seed 3 --seeds 1", 1);
    assert_says(
        &said,
        &["lab::a_2A: FAILED with seed 3\nlab::a_2A lags", "lab::b_2B: FAILED with seed 3\nlab::b_2B lags"],
    );
    let status = lab(place.path(), &["status", "2A", "2B"]).0;
    assert!(!said.contains("the same") && !status.contains("the same"), "{said}{status}");
}

#[test]
fn runs_killed_by_the_system_are_inconclusive() {
    let place =
        tree("pub fn behave(_: &str, seed: u64) -> (u64, String) { (2 * (seed % 2), \"killed\".into()) }\n");
    let said = output(place.path(), "run 2A --first-seed 1 --seeds 2", 3);
    assert_says(&said, &["unknown a_2A", "seed 1: killed", "2A        1       0       0        1        1"]);
}

#[test]
fn status_shows_results_and_whether_the_sources_have_changed() {
    let place = tree(BAD);
    lab(place.path(), &["run", "a_2A", "b_2B", "--first-seed", "1", "--seeds", "6"]);
    let said = output(place.path(), "status", 0);
    assert_says(
        &said,
        &["2A  1 of 1 steps", "FAILED  2B.1", "b_2B, seed 5: index 5 is lost", "Next is 2B.1, T:\nDo it"],
    );
    put(place.path(), "raft/src/lib.rs", GOOD);
    let (said, _) = lab(place.path(), &["status", "2a", "--json"]);
    assert_says(&said, &["\"step\": \"2A.1\"", "\"state\": \"stale\""]);
    assert!(!said.contains("2B.1"), "{said}");
    fs::remove_dir_all(place.path().join("raft/steps")).unwrap();
    let said = output(place.path(), "status", 2);
    assert_says(&said, &["this project has no steps"]);
}

#[test]
fn an_edit_takes_no_step_away_even_if_the_edit_before_it_broke_the_step() {
    let place = tree(GOOD);
    let root = place.path();
    output(root, "run 2A", 0);
    put(root, "raft/src/lib.rs", &format!("// A comment.\n{GOOD}"));
    let unchecked = "2A  1 of 1 steps, not checked since your edit";
    assert_says(&output(root, "status", 0), &[&format!("{unchecked}: x\n"), "Next is 2B.1"]);
    let (chinese, _) = lab_with(&[("LC_ALL", "zh_CN.UTF-8")], root, &["status"]);
    assert_says(&chinese, &["2A  已通过 1/1 步，修改后还没有检查：x\n", "下一步是 2B.1"]);

    put(root, "raft/src/lib.rs", &GOOD.replace("(0, \"\")", "(1, \"it is wrong\")"));
    output(root, "run 2 --seeds 1 --no-simplify", 1);
    assert_says(&output(root, "status", 0), &["2A  0 of 1 steps: x\n", "Next is 2A.1"]);
    put(root, "raft/src/lib.rs", GOOD);
    let parts =
        [&format!("{unchecked}, 1 failed before it"), "2B  0 of 1 steps", "Step 2A.1 failed", "Next is 2B.1"];
    assert_says(&output(root, "status", 0), &parts);
    assert_says(&output(root, "status 2A --json", 0), &["\"state\": \"open\""]);
}

#[test]
fn a_solution_is_named_only_on_request_and_after_all_labs_that_it_solves() {
    let place = tree(GOOD);
    let root = place.path();
    put(root, "raft/tests/suite.rs", &suite("raft", &["lab::a_2A", "lab::b_2B", "lab::c_2C", "lab::d_2D"]));
    let steps = fs::read_to_string(root.join("raft/steps/2a.toml")).unwrap();
    put(root, "raft/steps/2c.toml", &steps.replace("a_2A", "c_2C"));
    put(root, "raft/steps/2d.toml", &steps.replace("a_2A", "d_2D"));
    let named_files = |line: &str| {
        let said = output(root, line, 0);
        Vec::from_iter(said.lines().filter(|line| line.ends_with(".rs")).map(|line| root.join(line.trim())))
    };
    output(root, "run 2A 2B 2C", 0);
    assert!(named_files("status").is_empty() && named_files("status 2A").is_empty());
    output(root, "run 2D", 0);
    assert!(named_files("status").is_empty());
    let files = named_files("status 2D");
    // A command that was built in a course's clone may know no solution.
    let is_of_course = Path::new("../course.toml").exists();
    assert!((is_of_course || !files.is_empty()) && files.iter().all(|file| file.is_file()), "{files:?}");
}

#[test]
fn a_published_policy_says_what_is_run_and_what_it_scores() {
    let place = tree(BAD);
    let policy =
        "labs = [\"2A\", \"2B\"]\npoints = 2.0\n[seeds]\npublished = { first = 3, count = 4 }\nderived = 0\n";
    put(place.path(), "student.toml", policy);
    let said = output(place.path(), "run --policy student.toml", 1);
    assert_says(&said, &["2 of 4 seeds failed", "seed 5:", "2 of 4 points"]);
    assert!(!said.contains("c_3A"), "{said}");
}

#[test]
fn mistakes_on_the_command_line_are_explained() {
    let place = tree(GOOD);
    for (arguments, hint) in [
        (&["run", "b_2B", "nothing_like_it"][..], "no test has \"nothing_like_it\" in its name"),
        (&["run", "4a"], "this project has no tests of lab 4A"),
        (&["test", "2B"], "a similar subcommand exists: 'run'"),
        (
            &["replay", "a_2A"],
            "no failure of a_2A is known: give a seed, or look for one that fails with `cargo lab run a_2A`",
        ),
        (&["simplify", "a_2A"], "no failure of a_2A is known"),
        (&["run", "--seeds", "0"], "0 is not in 1..=1000000"),
        (&["replay", "a_2A", "seven"], "a seed is a whole number"),
        (&["replay", "_2", "7"], "matches several tests: a_2A, b_2B"),
        (&["run", "--policy", "nowhere.toml"], "nowhere.toml"),
    ] {
        let (said, code) = lab(place.path(), arguments);
        assert_eq!(code, Some(2), "{said}");
        assert_says(&said, &[hint]);
    }
    assert!(!place.path().join("target").exists(), "nothing was built for that");
    put(place.path(), "raft/src/lib.rs", "no Rust");
    let said = output(place.path(), "run 2A", 2);
    assert_says(&said, &["raft/src/lib.rs", "error: the tests of raft do not compile; see above"]);
}

#[test]
fn each_variable_is_used_or_reported() {
    let place = tree(GOOD);
    for arguments in [&["run", "2A"][..], &["stress", "2A"], &["replay", "a_2A", "7"]] {
        let (said, code) = lab_with(&[("LAB_TIMEOUT", "never")], place.path(), arguments);
        assert_eq!(code, Some(2), "{said}");
        assert_says(&said, &["error: LAB_TIMEOUT=\"never\": it takes seconds, more than 0"]);
    }
    let set = [("LAB_SEED", "7"), ("LAB_RUNS", "3"), ("LAB_TMIE", "real")];
    let (said, code) = lab_with(&set, place.path(), &["run", "2A", "--seeds", "4"]);
    assert_eq!(code, Some(0), "{said}");
    assert_says(
        &said,
        &["note: this command ignores LAB_SEED=7: use --first-seed", "note: this command ignores LAB_RUNS=3"],
    );
    assert_says(
        &said,
        &["warning: LAB_TMIE is set, but nothing reads it; did you mean LAB_TIME?", "4 seeds"],
    );
    let (said, code) = lab_with(&[("LAB_LOG", "trace")], place.path(), &["replay", "a_2A", "7"]);
    assert_eq!(code, Some(0), "{said}");
    assert_says(&said, &["logged at Ok(\"trace\")"]);
    assert!(!said.contains("note:"), "{said}");
}

#[test]
fn help_fits_a_screen() {
    let said = output(Path::new("/"), "--help", 0);
    assert!(said.lines().count() <= 24 && said.lines().all(|line| line.chars().count() <= 80), "{said}");
}

#[test]
fn the_help_of_the_real_programs_needs_no_build() {
    let place = tree(GOOD);
    for (line, program) in [("serve --port 1 --help", "labserve"), ("mapreduce -h", "labjob")] {
        let help = fs::read_to_string(format!("../real/{program}/help.txt")).unwrap();
        put(place.path(), &format!("real/{program}/Cargo.toml"), "this does not build");
        put(place.path(), &format!("real/{program}/help.txt"), &help);
        assert_eq!(output(place.path(), line, 0), help);
    }
}

#[test]
fn shells_learn_the_command_line() {
    for shell in ["bash", "zsh", "fish"] {
        let (said, code) = lab(Path::new("/"), &["completions", shell]);
        assert_eq!(code, Some(0));
        assert_says(&said, &["replay", "until-fail"]);
    }
    // The shell runs this in a tree of the labs.
    let place = tree(GOOD);
    let asks = r#"lab() { "$0" "$@"; }; eval "$(lab completions bash)"
        COMP_WORDS=(lab run b); COMP_CWORD=2; _lab lab b run; echo "${COMPREPLY[@]}""#;
    let mut bash = Command::new("bash");
    bash.args(["-c", asks, env!("CARGO_BIN_EXE_cargo-lab")]).current_dir(place.path());
    assert_eq!(String::from_utf8(bash.output().unwrap().stdout).unwrap(), "b_2B\n");
}

#[test]
fn stress_groups_failures_by_cause_and_continues() {
    let place = tree(BAD);
    let said = output(place.path(), "stress 2B 2A --seeds 20", 1);
    let causes = "FAILED  b_2B: 16 of 20 seeds
      14 x  panic at raft/src/lib.rs:1
            seeds 5, 6, 7, 8, 9, ..
            index 5 is lost
            cargo lab replay b_2B 5
       2 x  rule one-vote
            seeds 10, 20
            server 1 voted twice
            cargo lab replay b_2B 10
";
    assert_says(&said, &[causes, "40 seeds were tried in all, 16 of them failed", "40 runs in "]);
    assert_says(&said, &["---- b_2B with seed 5 ----", "next: cargo lab replay b_2B 5"]);
    assert_says(&output(place.path(), "replay b_2B", 1), &["seed 5"]);
    assert_says(&output(place.path(), "status --json", 0), &["index 5 is lost"]);
    let said = output(place.path(), "stress 2B 2A --seeds 25", 1);
    assert_says(&said, &["40 runs of this build are known already", "10 runs in ", "b_2B: 21 of 25 seeds"]);
    // A session without any run still reports the known failure, and fails.
    let said = output(place.path(), "stress 2B --seeds 25", 1);
    assert_says(&said, &["\n0 runs in ", "next: cargo lab replay b_2B 5"]);
    let (said, _) = lab(place.path(), &["stress", "2B", "2A", "--seeds", "4", "--fresh"]);
    assert_says(&said, &["8 runs in ", "8 seeds were tried in all, 0 of them failed"]);
    // Another build starts without results.
    put(place.path(), "raft/src/lib.rs", GOOD);
    let said = output(place.path(), "stress 2B 2A --seeds 3", 0);
    assert_says(&said, &["6 runs in "]);
}

#[test]
fn stress_ends_with_the_first_failure_if_asked() {
    // Only one seed fails. Otherwise another seed that runs at the same time could fail first.
    let place = tree(&BAD.replace("seed < 5", "seed != 5"));
    let said = output(place.path(), "stress 2B --until-fail", 1);
    // Only a failure ends this command. Results that arrive until all processes have ended also count.
    assert_says(&said, &["            seeds 5", "cargo lab replay b_2B 5"]);
}

/// The command must kill suites that sleep, and must keep their earlier results.
/// Only one seed ends, because the command announces whichever failure of a kind comes first.
#[test]
fn ctrl_c_ends_stress_with_a_summary() {
    let slow = "pub fn behave(_: &str, seed: u64) -> (u64, String) {
        if seed > 1 { std::thread::sleep(std::time::Duration::from_secs(1000)) }
        (1, format!(\"index {seed} is lost\"))
    }\n";
    let place = tree(slow);
    // Build first, so that the signal does not interrupt cargo.
    assert_eq!(lab(place.path(), &["replay", "a_2A", "1"]).1, Some(1));
    let mut child = command(place.path(), &["stress", "2A"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut errors = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(errors.by_ref().any(|line| line.starts_with("failing a_2A with seed 1: index 1 is lost")));
    let pid = rustix::process::Pid::from_child(&child);
    rustix::process::kill_process(pid, rustix::process::Signal::INT).unwrap();
    let Output { status, stdout, .. } = child.wait_with_output().unwrap();
    let said = String::from_utf8(stdout).unwrap();
    assert_eq!(status.code(), Some(130), "{said}");
    assert_says(
        &said,
        &[
            "panic at raft/src/lib.rs:1\n            seeds 1",
            "\n1 of 1 test ran; the fewest seeds that one got: ",
            "interrupted; the same command continues from here, for about ",
        ],
    );
}

/// A student who continues to work while seeds are tried replaces the binaries with new builds, for which the
/// same seeds give other runs.
#[test]
fn stress_continues_with_the_build_it_started_with() {
    let waits = "pub fn behave(_: &str, seed: u64) -> (u64, String) {
        while seed > 1 && !std::path::Path::new(\"built-anew\").exists() {
            std::thread::sleep(std::time::Duration::from_millis(5))
        }
        (1, format!(\"index {seed} is lost\"))
    }\n";
    let place = tree(waits);
    let mut command = Command::new("sh");
    command.args(["-c", "trap '' HUP; exec \"$0\" stress 2A --seeds 200", env!("CARGO_BIN_EXE_cargo-lab")]);
    command.current_dir(place.path()).env_remove("CARGO_TARGET_DIR");
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut errors = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(errors.by_ref().any(|line| line.starts_with("failing a_2A with seed 1: ")));
    let find =
        Command::new("find").arg(place.path().join("target/debug")).args(["-name", "suite-*"]).output();
    let found = String::from_utf8(find.unwrap().stdout).unwrap();
    let suites: Vec<_> = found.lines().filter(|path| Path::new(path).is_file()).collect();
    assert!(!suites.is_empty());
    for suite in suites {
        fs::remove_file(suite).unwrap();
        fs::write(suite, "another build").unwrap();
    }
    // A command that was started with hangups ignored also survives one.
    let pid = rustix::process::Pid::from_child(&child);
    rustix::process::kill_process(pid, rustix::process::Signal::HUP).unwrap();
    fs::write(place.path().join("raft/built-anew"), "").unwrap();
    let more: Vec<String> = errors.collect();
    let Output { status, stdout, .. } = child.wait_with_output().unwrap();
    let said = String::from_utf8(stdout).unwrap();
    assert_eq!(status.code(), Some(1), "{said}\n{more:?}");
    assert_says(&said, &["FAILED  a_2A: 200 of 200 seeds"]);
}
