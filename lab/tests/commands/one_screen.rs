//! `cargo lab run` prints one report, however many tests fail.

use std::fs;
use std::path::Path;

use crate::{assert_says, lab, tree};
use lab_core::stand_in::{put, suite};
use suite_protocol::play::TEST;

/// Each test breaks one rule at one line, with its own number and a long report.
const WAITS: &str = r#"pub fn behave(test: &str, _: u64) -> (u64, String) {
    let (ms, details) = (test.len(), "detail\n".repeat(100));
    (1, format!("waited {ms} ms\nrule no-wait\nat raft/src/lib.rs:7:1\n{details}end of {test}"))
}
"#;

/// A tree whose suite of Raft runs scenarios, so that a failure gets a search.
fn tree_with_scenarios() -> tempfile::TempDir {
    let place = tree(WAITS);
    put(place.path(), "raft/tests/suite.rs", &suite("raft", &["lab::a_2A", "lab::b_2B", TEST]));
    place
}

/// Runs lab 2, and checks that the only report is that of `test`.
#[track_caller]
fn run(root: &Path, options: &[&str], test: &str) -> String {
    let (said, code) = lab(root, &[&["run", "2", "--first-seed", "3", "--seeds", "1"], options].concat());
    let headings = Vec::from_iter(said.lines().filter(|line| line.starts_with("---- ")));
    assert_eq!((code, headings), (Some(1), vec![&*format!("---- {test} with seed 3 ----")]), "{said}");
    said
}

#[test]
fn a_failure_is_announced_once_and_before_its_test_ends() {
    let (said, _) = lab(tree(WAITS).path(), &["run", "2", "--seeds", "2", "--no-simplify"]);
    let words = said.lines().filter_map(|line| line.split(' ').next());
    let words = Vec::from_iter(words.filter(|word| ["failing", "FAILED"].contains(word)));
    assert_eq!(words, ["failing", "FAILED", "FAILED"], "{said}");
}

#[test]
fn the_earliest_step_has_the_screen_and_the_rest_is_in_files() {
    let place = tree(WAITS);
    let root = place.path();
    let read = |name: &str| fs::read_to_string(root.join(name)).unwrap();
    // The steps are in another order than the tests, and `a_2A` has none.
    put(
        root,
        "raft/tests/suite.rs",
        &suite("raft", &["lab::a_2A", "lab::b_2B", "lab::mm_2A", "lab::zzz_2A"]),
    );
    let steps = read("raft/steps/2a.toml");
    let second = steps.split_once('\n').unwrap().1.replace("a_2A", "mm_2A");
    put(root, "raft/steps/2a.toml", &(steps.replace("a_2A", "zzz_2A") + &second));

    let said = run(root, &[], "zzz_2A");
    assert_says(&said, &["4 tests failed:\n   4 x  rule no-wait at raft/src/lib.rs:7, first in zzz_2A\n\n"]);
    assert_says(&said, &["waited 11 ms", "more lines in the file below]", "failures.txt"]);
    assert_says(&said, &["guide   docs/lab-2a.md, step 2A.1: T\n"]);
    assert_eq!(said.matches("1 of 1 seed failed; seed 3: the same rule and line as ").count(), 3, "{said}");
    assert!(said.matches("detail\n").count() < 45, "{said}");
    assert_says(&read("target/lab-reports/lab.zzz_2A-seed-3.txt"), &["end of lab::zzz_2A"]);
    let all = read("target/lab-reports/failures.txt");
    let order = Vec::from_iter(all.lines().filter_map(|line| line.strip_prefix("end of lab::")));
    assert_eq!(order, ["zzz_2A", "mm_2A", "a_2A", "b_2B"]);

    assert_says(&run(root, &["--all-reports"], "zzz_2A"), &["end of lab::zzz_2A"]);
    assert_says(
        &run(root, &["--time", "real"], "zzz_2A"),
        &["more lines in the file below]", "failures.txt", "to check everything: cargo lab run "],
    );
    fs::remove_dir_all(root.join("raft/steps")).unwrap();
    assert!(!run(root, &[], "a_2A").contains("  guide "));
}

#[test]
fn a_failure_has_one_line_of_progress_one_report_and_one_command() {
    let (said, _) = lab(tree_with_scenarios().path(), &["run", "a_2A", "--first-seed", "3", "--seeds", "2"]);
    // The second seed may end first.
    assert_eq!(said.matches("seed 3: waited").count(), 1, "{said}");
    assert_eq!(said.matches("cargo lab ").count(), 1, "{said}");
    assert_says(&said, &["\nnext: cargo lab replay a_2A 3@"]);
    assert!(!said.contains("counterexample"), "only a terminal shows the search: {said}");
}

#[test]
fn only_a_new_search_removes_the_counterexample_of_a_run() {
    let (place, counterexample) = (tree_with_scenarios(), "target/lab-reports/lab.a_2A-seed-3.story.txt");
    put(place.path(), counterexample, "servers 3\n");
    for (command, is_kept) in [("explain", true), ("replay", true), ("simplify", false)] {
        let (said, _) = lab(place.path(), &[command, "a_2A", "3"]);
        assert_eq!(place.path().join(counterexample).exists(), is_kept, "{command}: {said}");
    }
}

#[test]
fn a_failure_without_a_counterexample_leads_on_to_replay() {
    let place = tree_with_scenarios();
    assert_says(&lab(place.path(), &["simplify", "a_2A", "3"]).0, &["no counterexample was found"]);
    let (said, code) = lab(place.path(), &["play", "--counterexample"]);
    assert!(code == Some(2) && said.contains("some failures have none. `cargo lab replay`"), "{said}");
}
