//! Runs `cargo lab mutants --margins` as a user does.

use std::path::Path;

use crate::course::{GOOD, assert_says, file, put, run, workspace};

/// The fake suite measures as many percent as the seed.
const SOURCE: &str = r#"
pub fn behave(test: &str, seed: u64) -> (u64, &'static str) {
    match (test, seed) {
        ("lab::tight_2A", _) => (0, "measures limit election"),
        ("lab::late_2A", ..5) | ("lab::never_2B", _) => (0, "warns 1 no leader was cut off"),
        _ => (0, "measures no limit"),
    }
}
"#;

fn course(root: &Path) {
    let tests = ["lab::tight_2A", "lab::late_2A", "lab::never_2B"];
    workspace(root, &[("kvraft", GOOD, &["lab::above_3A"]), ("raft", SOURCE, &tests)]);
    put(root, "staff/mutants/README.md", "");
    put(root, "staff/habits/draw.toml", r#"choices = [["reference"], ["odd"]]"#);
    put_habit(root, "(_, 72 | 74) => (1, \"too slow\"),");
}

fn put_habit(root: &Path, arm: &str) {
    let header = "Why it is right: it is not\nDiffers in: some seeds\n";
    let change = format!("In: raft/src/lib.rs\n     match (test, seed) {{\n+{arm}\n");
    put(root, "staff/habits/odd.txt", &format!("{header}{change}"));
}

#[track_caller]
fn margins(root: &Path, code: i32, arguments: &str) -> String {
    run(root, code, &Vec::from_iter(["--margins"].into_iter().chain(arguments.split(' '))))
}

#[test]
fn shares_preconditions_and_all_false_positives_are_listed() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    course(root);
    let lines = [
        "  3.0 %       3/3  lab::tight_2A on draw-1, seed 3: election\n",
        "      -       1/5  lab::late_2A\n",
        "      -       3/3  lab::above_3A\n",
        "  3.0 %  election: lab::tight_2A on draw-1, seed 3\n",
        "draw-1: 3 of 4 tests and 7 of 31 runs met their precondition\n         = reference+odd\n",
        "MISSED    lab::never_2B on draw-1, 20 seeds: no leader was cut off\n",
    ];
    assert_says(&margins(root, 0, "--draw 1"), &lines);
    let rows = ["lab::tight_2A,draw-1,3,3,3,3.0,election,3\n", "lab::late_2A,draw-1,5,5,1,,,\n"];
    assert_says(&file(root, "target/mutants/margins.csv"), &rows);

    let lines = [
        "FALSE POSITIVE lab::tight_2A on odd, seed 72: too slow\n\
         FALSE POSITIVE lab::tight_2A on odd, seed 74: too slow\n",
        "2 of 85 runs were false positives; 1 of 2 tests used more than 70 % of a limit\n",
    ];
    assert_says(&margins(root, 1, "odd --lab 2A --tightest 80"), &lines);
    assert_says(&margins(root, 2, "odd --test none"), &["no such lab or test"]);
    assert_says(&run(root, 0, &["--print", "draw-1"]), &["reference+odd\n", "\n+(_, 72 | 74)"]);
}

#[test]
fn runs_are_kept_until_the_sources_change() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    course(root);
    let tight =
        |code, more: &str| margins(root, code, &format!("odd --lab 2A --test tight --first-seed 71{more}"));
    assert_says(&tight(1, ""), &["with seed 72", "built in"]);
    assert!(!tight(1, "").contains("built in"));
    let continued = tight(1, " --seeds 4");
    assert!(continued.contains("with seed 74") && !continued.contains("with seed 72"), "{continued}");
    assert_says(&tight(1, " --fresh"), &["with seed 72"]);

    put_habit(root, "(_, 71) => (1, \"too fast\"),");
    assert_says(
        &tight(0, " --known"),
        &["0 of 3 runs were false positives", "2 of the runs are from earlier sources"],
    );
    assert_says(&tight(1, ""), &["seed 71: too fast"]);

    put_habit(root, "no Rust");
    assert_says(&tight(1, ""), &["BROKEN    odd, raft: it does not compile"]);
    assert_says(&run(root, 1, &["--check", "odd"]), &["BROKEN    reference+odd"]);
}
