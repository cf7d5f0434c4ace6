//! A student's own tests run like the course's, and count for no grade.

use crate::{assert_says, output, tree};
use lab_core::stand_in::{put, suite};

/// Only the test `mine_2A` fails.
const FAILS_MINE: &str = "pub fn behave(test: &str, _: u64) -> (u64, &'static str) {
    if test.ends_with(\"mine_2A\") { (1, \"my check fails\") } else { (0, \"\") }
}\n";

#[test]
fn an_own_test_runs_with_its_lab_but_not_with_a_policy() {
    let place = tree(FAILS_MINE);
    let root = place.path();
    put(root, "raft/tests/suite.rs", &suite("raft", &["lab::a_2A", "own_tests::mine_2A"]));
    assert_says(&output(root, "run 2A --no-simplify", 1), &["FAILED  mine_2A"]);
    put(root, "policy.toml", "labs = ['2A']\nseeds.derived = 0\n");
    let said = output(root, "run --policy policy.toml", 0);
    assert!(!said.contains("mine_2A"), "{said}");
}

#[test]
fn a_test_that_cannot_run_gets_the_reason() {
    let place = tree(FAILS_MINE);
    let root = place.path();
    let manifest = std::fs::read_to_string(root.join("raft/Cargo.toml")).unwrap();
    put(root, "raft/Cargo.toml", &manifest.replace("[lints]", "autotests = false\n[lints]"));
    put(root, "raft/tests/my_test.rs", "#[test]\nfn mine_2A() {}\n");
    let reason =
        "the tests in raft/tests/my_test.rs are not built, because no file has the line `mod my_test;`";
    assert_says(&output(root, "run mine_2A", 2), &[&format!("error: {reason}")]);
    for command in ["run 2A", "watch --once"] {
        assert_says(&output(root, command, 0), &[&format!("warning: {reason}")]);
    }
    put(root, "raft/tests/suite.rs", &(suite("raft", &["lab::a_2A"]) + "mod own_tests;\n"));
    put(root, "raft/tests/own_tests.rs", "#[test]\nfn lost_vote() {}\n");
    assert_says(&output(root, "run lost_vote", 2), &["belongs to no lab", "as in own_tests::lost_vote_2A"]);
}

/// A student may begin with a copy of a test, and keep its name. Steps and grades use that name for the course's test.
#[test]
fn a_failing_copy_does_not_stand_for_the_courses_test() {
    let place = tree(&FAILS_MINE.replace("mine_2A", "own_tests::a_2A"));
    let root = place.path();
    let tests = suite("raft", &["lab::a_2A", "lab::b_2B"]);
    let with_copy = tests.replace("\"lab::b_2B\"]", "\"lab::b_2B\", \"own_tests::a_2A\"]");
    put(root, "raft/tests/suite.rs", &(with_copy + "mod own_tests;\n"));
    put(root, "raft/tests/own_tests.rs", "#[test]\nfn a_2A() {}\n");
    let run_copy = || output(root, "run own_tests::a_2A --no-simplify", 1);
    assert_says(&run_copy(), &["FAILED  own_tests::a_2A"]);
    assert_says(&output(root, "watch --once", 0), &["done    2A", "all steps are done"]);
    run_copy();
    assert_says(&output(root, "status", 0), &["All steps of all labs are done."]);
    output(root, "replay a_2A 1", 0);
    assert_says(&output(root, "replay own_tests::a_2A 1", 1), &["my check fails"]);
}
