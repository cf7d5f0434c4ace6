//! The commands with the scenarios and counterexamples of a service. `lab/tests/gdb/counterexamples/service.rs` has the
//! side of the real suite.

use std::fs::{self, File};
use std::path::Path;

use lab_core::stand_in::{put, suite};
use suite_protocol::play::TEST;

use crate::{assert_says, command, lab_with, output, tree};

const MOVES: &str = "lab 3A\nappend A k x and drop reply\n";
const LAST: &str = "target/lab-reports/last-story.txt";

/// Code whose scenarios fail with the name of its crate and their text. `c_3A` fails with odd seeds, and leaves a
/// counterexample if it is asked for one.
const CODE: &str = r##"pub fn behave(test: &str, seed: u64) -> (u64, String) {
    let variable = |name| std::env::var(name).unwrap_or_default();
    if let Some((_, scenario)) = test.split_once("own_scenarios") {
        return (1, format!("{} plays {:?}", variable("CARGO_PKG_NAME"), scenario));
    }
    if !test.ends_with("c_3A") || seed % 2 == 0 {
        return (0, String::new());
    }
    if !["", "0"].contains(&&*variable("LAB_WALKS")) {
        let reports = std::path::PathBuf::from(variable("LAB_TIMELINE"));
        std::fs::create_dir_all(&reports).unwrap();
        for name in [&*format!("lab.c_3A-seed-{seed}.story.txt"), "last-story.txt"] {
            std::fs::write(reports.join(name), "# in 1 move:\nlab 3A\nappend A k x and drop reply\n").unwrap();
        }
        return (1, "x is there twice\nthe first screen".to_owned());
    }
    (1, "x is there twice".to_owned())
}
"##;

/// A tree in which Raft and the service have scenarios.
fn tree_with_service() -> tempfile::TempDir {
    let place = tree(CODE);
    let root = place.path();
    put(root, "kvraft/src/lib.rs", CODE);
    for (package, tests) in
        [("raft", &["lab::a_2A", "lab::b_2B", TEST][..]), ("kvraft", &["lab::c_3A", TEST])]
    {
        put(root, &format!("{package}/tests/suite.rs"), &suite(package, tests));
        put(root, &format!("{package}/tests/play.rs"), "");
    }
    let steps = fs::read_to_string(root.join("raft/steps/2a.toml")).unwrap();
    put(root, "kvraft/steps/3a.toml", &steps.replace("a_2A", "c_3A"));
    place
}

/// Runs a command line with this input. Returns its standard output and standard error in the order of a screen.
fn screen(root: &Path, line: &str, typed: &str) -> String {
    put(root, "typed", typed);
    let (typed, screen) =
        (File::open(root.join("typed")).unwrap(), File::create(root.join("screen")).unwrap());
    let mut command = command(root, &Vec::from_iter(line.split(' ')));
    command.stdin(typed).stdout(screen.try_clone().unwrap()).stderr(screen).status().unwrap();
    fs::read_to_string(root.join("screen")).unwrap()
}

#[test]
fn a_lab_or_the_first_line_of_a_scenario_chooses_the_suite() {
    let place = tree_with_service();
    let root = place.path();
    put(root, "service.txt", MOVES);
    put(root, "raft.txt", "servers 3\n");
    put(root, LAST, MOVES);
    for (arguments, played) in [
        ("3a", r#"kvraft plays "lab 3A\n""#),
        ("3B --snapshots", r#"kvraft plays "lab 3B\nsnapshots\n""#),
        ("2B --servers 3", r#"raft plays "servers 3\npause\n""#),
        ("service.txt", r#"kvraft plays "lab 3A\nappend"#),
        ("--counterexample", r#"kvraft plays "lab 3A\nappend"#),
        ("raft.txt", r#"raft plays "servers 3\n""#),
    ] {
        let said = screen(root, &format!("play --no-browser {arguments}"), "q\n");
        assert!(said.lines().any(|line| line.starts_with(played)), "{arguments}: {said}");
    }
    let said = screen(root, "play 3A --no-browser", "help\nsave first\n");
    assert_says(&said, &["and drop reply", "Saved as kvraft/scenarios/first.txt"]);
    assert!(!said.contains("deliver 2"), "{said}");
    let (said, _) = lab_with(&[], root, &["play", "--save", "graded", "--moves", "lab 3A; get A k"]);
    assert_says(&said, &["Saved as kvraft/scenarios/graded.txt"]);
}

#[test]
fn what_a_service_cannot_do_is_refused_with_the_reason() {
    let place = tree_with_service();
    let root = place.path();
    put(root, "service.txt", MOVES);
    for (line, why) in [
        ("play c_3A 1 --at 5", "only Raft's tests can be taken over"),
        ("play 3A --servers 5", "--servers is only for Raft"),
        ("play service.txt --snapshots", "for a new cluster, not a file"),
        ("play 4B", "`4B` is not released yet"),
        ("play c_3A", "there is no lab or file c_3A"),
    ] {
        assert_says(&output(root, line, 2), &[why]);
    }
    let (said, code) = lab_with(&[("LAB_TIME", "real")], root, &["play", "3A"]);
    assert!(code == Some(2) && said.contains("virtual time"), "{said}");
    // A lab whose suite has no player.
    fs::remove_file(root.join("kvraft/tests/play.rs")).unwrap();
    put(root, "kvraft/tests/suite.rs", &suite("kvraft", &["lab::c_3A"]));
    for line in ["play 3A", "play service.txt"] {
        assert_says(
            &output(root, line, 2),
            &["lab 3A has no scenarios", "You can play 2A, 2B, 2C, 2D. ", "lab update"],
        );
    }
    assert_says(&output(root, "simplify c_3A 1 --save twice", 2), &["lab 3A has none"]);
    assert!(!output(root, "run 3A --first-seed 1", 1).contains("counterexample"));
}

#[test]
fn each_command_shows_the_failure_before_it_searches() {
    let place = tree_with_service();
    let root = place.path();
    for (line, search, result) in [
        ("run 3A --first-seed 1", "---- ", "next: cargo lab play --counterexample"),
        ("stress 3A --seeds 2", "---- ", "next: cargo lab play --counterexample"),
        ("watch 3A --once", "the first screen", "timeline "),
        ("simplify c_3A 1 --save twice", "---- ", "Saved as kvraft/scenarios/twice.txt"),
    ] {
        let said = screen(root, line, "");
        let (before, after) = said.split_once(search).expect(&said);
        assert!(before.contains("x is there twice") && after.contains(result), "{line}: {said}");
    }
    let said = screen(root, "simplify c_3A 2", "");
    assert!(said.contains("nothing to simplify") && !said.contains("counterexample"), "{said}");
}

#[test]
fn watch_runs_the_last_counterexample_only_in_its_own_suite() {
    let place = tree_with_service();
    let root = place.path();
    for (moves, own, other) in [(MOVES, "3A", "2A"), ("servers 3\n", "2A", "3A")] {
        // With all tests passing, `watch` would go on to the suite of the next lab.
        put(root, "raft/src/lib.rs", &CODE.replace("c_3A", "a_2A"));
        for (lab, is_run) in [(own, true), (other, false)] {
            put(root, LAST, moves);
            let said = screen(root, &format!("watch {lab} --once"), "");
            let (before_tests, _) = said.split_once("FAILED").expect(&said);
            assert_eq!(before_tests.contains("the last counterexample still fails"), is_run, "{lab}: {said}");
        }
    }
}

#[test]
fn the_saved_scenarios_of_each_crate_run_in_its_suite() {
    let place = tree_with_service();
    let root = place.path();
    put(root, "raft/scenarios/votes.txt", "servers 3\n");
    put(root, "kvraft/scenarios/twice.txt", MOVES);
    for line in ["run own_scenarios", "run", "watch --once"] {
        let parts = ["raft/scenarios/votes.txt: raft plays", "kvraft/scenarios/twice.txt: kvraft plays"];
        assert_says(&output(root, line, 1), &parts);
    }
    assert_says(&output(root, "run own_scenarios --time real", 3), &["skipped kvraft/scenarios/twice.txt"]);
}
