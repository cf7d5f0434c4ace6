//! The commands tell at home what the grader would do.

use std::fs;
use std::path::Path;

use crate::{assert_says, lab, output, tree};
use lab_core::stand_in::{BREAKS_RULES, GOOD, put};
use lab_core::starter::Release;

const RELEASE: &str = "course = 2023\nlabs = ['2A', '3A']\n";
const POLICY: &str = "labs = [\"2A\"]\n[seeds]\npublished = { first = 1, count = 4 }\nderived = 0\n";

/// Writes the list of the course's files, as `cargo lab new` does.
fn hand_out(root: &Path) {
    let line = |name| format!("{:08x} {name}\n", crc32fast::hash(&fs::read(root.join(name)).unwrap()));
    let names = ["Cargo.toml", "Cargo.lock", "raft/Cargo.toml", "kvraft/Cargo.toml", "raft/tests/suite.rs"];
    put(root, ".course-files", &(names.map(line).concat() + "00000000 docs/guide.txt\n"));
    put(root, "docs/guide.txt", "with notes");
}

#[test]
fn run_watch_and_doctor_say_what_the_grader_would_refuse_or_ignore() {
    let place = tree(GOOD);
    let root = place.path();
    hand_out(root);
    let commands = [&["run", "2A", "--seeds", "1"][..], &["watch", "--once"], &["doctor"]];
    for command in commands {
        let said = lab(root, command).0;
        assert!(!said.contains("grader would say") && !said.contains("would refuse t"), "{said}");
    }
    // All of this compiles and passes at home.
    put(root, "raft/build.rs", "fn main() {}");
    put(root, "raft/tests/suite.rs", &(fs::read_to_string(root.join("raft/tests/suite.rs")).unwrap() + "\n"));
    put(root, "kvraft/src/lib.rs", &format!("{GOOD}pub const S: &str = env!(\"PATH\");\n"));
    for command in &commands[..2] {
        let (said, code) = lab(root, command);
        assert!(code == Some(0) && !said.contains("grader"), "a learner without staff reads: {said}");
    }
    put(root, Release::FILE, RELEASE);
    for command in commands {
        let refusal =
            "The grader would refuse the labs that need this code:\n  It contains code that is not allowed";
        let parts = [
            refusal,
            "kvraft/src/lib.rs:2:21: `env`",
            "raft/build.rs was ignored",
            "raft/tests/suite.rs was ignored",
        ];
        assert_says(&lab(root, command).0, &parts);
    }
    assert_eq!(lab(root, &["doctor"]).1, Some(1));
    // A policy asks for the grader's view, with or without staff.
    fs::remove_file(root.join(Release::FILE)).unwrap();
    put(root, "student.toml", POLICY);
    assert_says(&output(root, "run --policy student.toml", 0), &["1 of 1 points"]);
    put(root, "student.toml", &POLICY.replace("\"2A\"", "\"2A\", \"3A\""));
    let said = output(root, "run --policy student.toml", 1);
    assert_says(&said, &["1 of 2 points for what the policy publishes, with none for the labs whose code"]);
}

#[cfg(target_os = "linux")]
#[test]
fn a_policy_that_scores_by_rule_gives_the_graders_points() {
    let place = tree(BREAKS_RULES);
    let root = place.path();
    let policy = POLICY.replace("[\"2A\"]", "[\"2A\", \"2B\"]\nscoring = \"by-rule\"");
    put(root, "student.toml", &policy);
    let (said, code) = lab(root, &["run", "--policy", "student.toml"]);
    assert_says(
        &said,
        &[
            "-0.1 points, rule commit-rule\n  1 test passed: 10 % of 1 points\n",
            "-0.2 points, rule terms-never-go-back\n  2 tests passed: 10 % of 2 points\n",
            "cargo lab replay a_2A 1\n",
            "1.7 of 2 points",
        ],
    );
    assert_eq!(code, Some(1), "{said}");
    put(root, "student.toml", &format!("{policy}[test.a_2A]\nrules = ['step-down']\n[cap]\npercent = 50\n"));
    let said = lab(root, &["run", "--policy", "student.toml"]).0;
    let cap = "-0.4 points: Lab 2A is capped at 50 % (0.5 of 1 points), because a_2A broke";
    assert_says(&said, &["1.3 of 2 points", cap]);
    put(root, "student.toml", &(policy + "[test.b_2B]\nrules = [\"commit-rule\"]\n"));
    let said = lab(root, &["run", "--policy", "student.toml"]).0;
    assert_says(&said, &["cargo lab LAB_WITHOUT=terms-never-go-back replay b_2B 1", "0.9 of 2 points"]);
    assert_says(&said, &["-1 points, rule commit-rule\n  1 test failed: all of 1 points\n"]);
    assert!(!said.contains("The second run did not fail"), "{said}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_seed_of_another_compiler_or_processor_gets_a_note() {
    let place = tree(GOOD);
    let said = lab(place.path(), &["replay", "a_2A", "1@rust-1.0.0-pdp11"]).0;
    assert_says(&said, &["note: seed 1 was found with Rust 1.0.0 on pdp11. This is Rust 1."]);
    assert!(!said.contains("this is build"), "{said}");
}

/// Regression test: `doctor` was content on a machine that could not start a run.
#[cfg(target_os = "linux")]
#[test]
fn doctor_tries_to_start_a_run() {
    let place = tempfile::tempdir().unwrap();
    assert_says(&lab(place.path(), &["doctor"]).0, &["ok      processes"]);
    // No system has room for such a stack.
    let (said, code) =
        crate::lab_with(&[("RUST_MIN_STACK", &(1_u64 << 60).to_string())], place.path(), &["doctor"]);
    assert_says(&said, &["MISSING processes", "cannot start a thread"]);
    assert_eq!(code, Some(1));
}

/// Regression test: after `cargo add -p raft itoa`, all was well at home, and the grader gave a zero.
#[test]
fn doctor_names_a_crate_that_was_added_to_a_real_tree() {
    let place = tempfile::tempdir().unwrap();
    assert_eq!(lab(place.path(), &["new", "my-raft"]).1, Some(0));
    let root = place.path().join("my-raft");
    // Without Cargo, the last check is not made. Its build would take minutes.
    let doctor = || crate::lab_with(&[("CARGO", "no-such-program")], &root, &["doctor"]);
    let said = doctor().0;
    assert!(said.contains("not checked: cargo cannot be run") && !said.contains("submission"), "{said}");
    put(&root, Release::FILE, RELEASE);
    assert_says(&doctor().0, &["the grader would refuse and ignore nothing"]);
    fs::remove_file(root.join(Release::FILE)).unwrap();
    let manifest = fs::read_to_string(root.join("raft/Cargo.toml")).unwrap();
    put(&root, "raft/Cargo.toml", &manifest.replace("[dependencies]\n", "[dependencies]\nitoa = \"1\"\n"));
    let (said, code) = doctor();
    assert_eq!(code, Some(1), "{said}");
    assert_says(&said, &["raft/Cargo.toml adds the crate itoa", "cargo remove -p raft itoa"]);
    #[cfg(unix)]
    {
        std::os::unix::fs::symlink("raft.rs", root.join("raft/src/other.rs")).unwrap();
        assert_says(&doctor().0, &["would refuse this project:\n  raft/src/other.rs: this is a link"]);
    }
}

/// Regression test: the command ignored `test_s`, and built labs that the policy does not have.
#[test]
fn a_policy_limits_the_cpu_time_of_a_test() {
    // The system counts CPU time in hundredths of a second, whatever the load.
    let spins = r#"pub fn behave(_: &str, _: u64) -> (u64, &'static str) {
        let ticks = || -> u64 {
            let fields = std::fs::read_to_string("/proc/self/stat").unwrap();
            fields.rsplit(')').next().unwrap().split(' ').skip(12).take(2).map(|it| it.parse::<u64>().unwrap()).sum()
        };
        let begun = ticks();
        while ticks() < begun + 40 {}
        (0, "")
    }"#;
    let place = tree(spins);
    put(place.path(), "kvraft/src/lib.rs", "not_written!();");
    put(place.path(), "student.toml", &format!("{POLICY}[limits]\nrun_s = 1\ntest_s = 1\n"));
    let said = output(place.path(), "run --policy student.toml", 1);
    let parts = ["FAILED  a_2A", "used more than 1 s of CPU time together", "\n0 of 1 points"];
    assert_says(&said, &parts);
}

/// As in the grader, where the machine's faults cost no points.
#[cfg(target_os = "linux")]
#[test]
fn a_repeated_run_does_not_count_against_the_time_of_its_test() {
    // The first attempt of seed 1 is inconclusive. The second takes longer than the whole test may.
    let repeats = r#"pub fn behave(_: &str, seed: u64) -> (u64, &'static str) {
        if seed == 1 && std::fs::create_dir("tried").is_ok() { return (2, "killed") }
        let ticks = || -> u64 {
            let fields = std::fs::read_to_string("/proc/self/stat").unwrap();
            fields.rsplit(')').next().unwrap().split(' ').skip(12).take(2).map(|it| it.parse::<u64>().unwrap()).sum()
        };
        while seed == 1 && ticks() < 120 {}
        (0, "")
    }"#;
    let place = tree(repeats);
    put(place.path(), "student.toml", &format!("{POLICY}[limits]\nrun_s = 1\ntest_s = 1\n"));
    assert_says(&output(place.path(), "run --policy student.toml", 0), &["\n1 of 1 points"]);
    assert!(place.path().join("raft/tried").exists());
}

#[test]
fn a_policy_has_points_for_each_lab_and_no_unknown_test() {
    let place = tree(GOOD);
    let root = place.path();
    put(root, "raft/tests/suite.rs", &lab_core::stand_in::suite("raft", &["lab::a_2A", "lab::other_2A"]));
    let run = |more: &str| {
        put(root, "student.toml", &format!("{POLICY}{more}"));
        lab(root, &["run", "other", "--policy", "student.toml"])
    };
    let (said, code) = run("[test.ohter_2A]\n");
    assert_eq!(code, Some(2), "{said}");
    assert_says(&said, &["no such test: ohter_2A (perhaps other_2A)"]);
    // A filter does not change a test's share.
    let said = run("[lab_points]\n2A = 30\n").0;
    assert!(said.contains("\n15 of 15 points") && !said.contains("not published"), "{said}");
    put(root, "student.toml", &format!("omits_tests = true\n{POLICY}[lab_points]\n2A = 30\n"));
    let said = output(root, "run other --policy student.toml", 0);
    assert_says(
        &said,
        &["note: The grader also runs tests that are not published", "may be worth less", "secret seeds"],
    );
}

#[test]
fn variables_before_the_command_need_no_shell() {
    let place = tree(BREAKS_RULES);
    let root = place.path();
    assert_says(&output(root, "replay b_2B 1", 1), &["it breaks terms-never-go-back"]);
    let line = "LAB_MEMORY=512 LAB_WITHOUT=heartbeats,terms-never-go-back replay b_2B 1";
    assert_says(&output(root, line, 1), &["it breaks commit-rule"]);
    assert_says(&output(root, "LAB_MEMORY=1G replay b_2B 1", 2), &["it takes MiB"]);
    output(root, "EDITOR=ed replay b_2B 1", 2);
}

/// A seed from a grade must give the same run in a workflow, so the build must be incremental there too.
#[test]
fn the_variables_of_a_workflow_do_not_reach_the_build() {
    let is_unset = |name| format!("const _: () = assert!(option_env!({name:?}).is_none());\n");
    let place = tree(&format!("{GOOD}{}", ["CI", "TF_BUILD", "CARGO_INCREMENTAL"].map(is_unset).concat()));
    for command in [&["watch", "--once"][..], &["run", "2A", "--seeds", "1"]] {
        let (said, code) = crate::lab_with(
            &[("CI", "true"), ("TF_BUILD", "1"), ("CARGO_INCREMENTAL", "0")],
            place.path(),
            command,
        );
        assert_eq!(code, Some(0), "{said}");
    }
}
