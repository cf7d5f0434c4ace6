//! Runs `cargo lab mutants` as a user does.

use std::fs;
use std::io::Write as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::course::{GOOD, assert_says, file, labmutants, put, run, workspace};
use lab_core::stand_in::put_optional_lab;

const SOURCE: &str = "\
/// Whether it holds.
pub fn holds(_seed: u64) -> bool {
    true
}

pub fn behave(_: &str, seed: u64) -> (u64, &'static str) {
    if holds(seed) { (0, \"\") } else { (1, \"it does not hold\\nrule holding\") }
}
";

/// A patch that makes `holds` return `result`.
fn diff(result: &str) -> String {
    format!(
        "--- a/raft/src/lib.rs\n+++ b/raft/src/lib.rs\n@@ -1,4 +1,4 @@\n /// Whether it holds.\n \
         pub fn holds(_seed: u64) -> bool {{\n-    true\n+    {result}\n }}\n"
    )
}

fn mutant(kind: &str, result: &str) -> String {
    let header = "Bug: it does not hold\nRule: holding\nPaper: 1\nStudent sees: nothing\nLabs: 2A\nKind:";
    format!("{header} {kind}\n\n{}", diff(result))
}

/// A correct variant that fails with seed 2.
fn put_odd_variant(root: &Path) {
    let about = "Variant: odd\nWhy it is right: it is not\nDiffers in: seed 2\n\n";
    put(root, "staff/mutants/correct/odd.patch", &format!("{about}{}", diff("_seed != 2")));
}

fn solution(root: &Path) {
    workspace(
        root,
        &[
            ("kvraft", GOOD, &["lab::holds_3A"]),
            ("raft", SOURCE, &["lab::holds_2A"]),
            ("shardctrler", GOOD, &["lab::holds_4A"]),
            ("shardkv", GOOD, &["lab::holds_4B"]),
        ],
    );
    put(root, "staff/mutants/1-late.patch", &mutant("safety", "_seed < 4"));
    put(root, "staff/mutants/2-harmless.patch", &mutant("safety", "_seed < 1_000"));
    put(root, "staff/mutants/3-same.patch", &mutant("equivalent: it holds all the same", "_seed < u64::MAX"));
}

#[test]
fn the_matrix_is_measured_and_kept() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    solution(root);

    let said = run(root, 0, &["late", "same", "reference", "--control", "3"]);
    let last = "killed 1 of 1 safety mutants; false positives on 0 of 1 correct variants\n";
    let results = ["killed    1-late: seed 4, ", "holds_2A: holding", "silent    3-same: 10 seeds of 2A"];
    assert_says(&said, &[&[last], &results[..]].concat());
    let json: serde_json::Value = serde_json::from_str(&file(root, "target/mutants/matrix.json")).unwrap();
    let kill = &json["mutants"][0]["result"]["done"]["labs"][0]["kills"][0];
    assert_eq!((&kill["seed"], &kill["rule"]), (&4.into(), &"holding".into()), "{json}");
    assert_says(&file(root, "target/mutants/matrix/1-late.txt"), &["it does not hold"]);
    assert_eq!(fs::read_dir(root.join("target/mutants/binaries")).unwrap().count(), 0);

    // Known results are reused until something changes.
    let again = ["late", "same", "reference", "--control", "2", "--markdown", "docs/page.md"];
    let said = run(root, 0, &again);
    assert_says(&said, &[last, "3 of 3 are known already"]);
    assert!(!said.contains("killed  "), "{said}");
    let rows = [
        "[page.csv](page.csv)",
        "| 1-late | it does not hold | holds_2A | 4 |",
        "Not tried yet: 2-harmless.",
    ];
    assert_says(&file(root, "docs/page.md"), &rows);
    let [suite, other] = ["raft", "kvraft"].map(|name| file(root, &format!("{name}/tests/suite.rs")));
    put(root, "raft/tests/suite.rs", &format!("// Changed.\n{suite}"));
    put(root, "kvraft/tests/suite.rs", &format!("{other}const CHANGED: () = ();\n"));
    // The code of lab 2 is the same.
    assert_says(&run(root, 0, &["late", "same", "--control", "0"]), &["2 of 2 are known already"]);
    put(root, "kvraft/tests/suite.rs", &other);
    put(root, "staff/mutants/1-late.patch", &mutant("safety", "_seed < 3"));
    assert_says(&run(root, 0, &again), &["2 of 3 are known already", "killed    1-late: seed 3, "]);

    // With `--known`, they are reused even then, and the page says so.
    put(root, "raft/tests/suite.rs", &format!("{suite}const CHANGED: () = ();\n"));
    let said = run(root, 0, &[&again[..], &["--known"]].concat());
    assert_says(&said, &[last, "3 of 3 are known already"]);
    assert!(!said.contains("killed  "), "{said}");
    assert_says(&file(root, "docs/page.md"), &["3 of the 3 results are from an earlier state"]);
    // The other mutants keep their lines.
    run(root, 1, &["harmless", "--control", "0", "--seeds", "9", "--markdown", "docs/page.md"]);
    assert_says(&file(root, "docs/page.csv"), &["1-late,safety,2A,", "2-harmless,safety,2A,"]);

    // Add a survivor, a mutant that does not compile, a patch that does not apply, and a variant that fails.
    put(root, "staff/mutants/4-broken.patch", &mutant("safety", "seed < 4"));
    let moved = mutant("safety", "_seed < 4").replace("-    true", "-    false");
    put(root, "staff/mutants/5-moved.patch", &moved);
    put_odd_variant(root);
    let results = [
        "killed 1 of 4 safety mutants; false positives on 1 of 2 correct variants\n",
        "SURVIVED  2-harmless: 100 seeds of 2A",
        "BROKEN    4-broken: it does not compile:\n",
        "cannot find value `seed`",
        "BROKEN    5-moved: raft/src/lib.rs: hunk 1 does not apply",
        "FALSE POSITIVE odd: 2A: 1 x 3, ",
        "lab::holds_2A with seed 2: it does not hold",
    ];
    assert_says(&run(root, 1, &["--control", "3"]), &results);
    let checked = run(root, 1, &["--check", "broken", "late"]);
    assert_says(&checked, &["1 of 2 apply and compile\n", "ok        1-late"]);
}

#[test]
fn an_optional_lab_has_mutants_and_runs_only_on_solutions_that_have_it() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    workspace(root, &[("raft", &format!("{SOURCE}pub fn with_members() {{}}\n"), &["lab::holds_2A"])]);
    put_optional_lab(root);
    put(root, "staff/mutants/1-late.patch", &mutant("safety", "_seed < 4").replace("2A", "2E"));
    put_odd_variant(root);
    let results = ["killed    1-late: seed 4, ", "e_2E: holding", "reference: 2A: 1 x 1, 2E: 1 x 1, "];
    let said = run(root, 0, &["--control", "1"]);
    assert_says(&said, &results);
    assert!(said.lines().any(|line| line.contains("passed    odd: 2A") && !line.contains("2E")), "{said}");
    assert_says(&run(root, 0, &["--check"]), &["3 of 3 apply and compile\n"]);

    let suite = file(root, "membership/tests/suite.rs");
    put(root, "membership/tests/suite.rs", &format!("{suite}const CHANGED: () = ();\n"));
    assert_says(&run(root, 0, &["--control", "1"]), &["1 of 3 are known already"]);
    // A course may have a solution of its own, without the lab.
    put(root, "raft/src/lib.rs", SOURCE);
    assert!(!run(root, 0, &["reference", "--control", "1"]).contains("2E"));
}

/// A thousand seeds take hours, so a run with more seeds must continue where the last one stopped.
#[test]
fn a_run_with_more_seeds_continues_the_last_one() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    solution(root);
    put_odd_variant(root);
    let odd = |code, arguments: &[&str]| {
        run(root, code, &[&["odd", "--correct", "--kv-seeds", "1"], arguments].concat())
    };
    assert_says(&odd(0, &["--seeds", "1"]), &["passed    odd: 2A: 1 x 1, 3A: 1 x 1"]);
    // Pretend that seed 2 was tried. It must not be tried again.
    let known = file(root, "target/mutants/matrix/odd.json").replacen("\"seeds\":1", "\"seeds\":2", 1);
    put(root, "target/mutants/matrix/odd.json", &known);
    assert_says(&odd(0, &["--seeds", "3"]), &["passed    odd: 2A: 1 x 3, 3A: 1 x 1"]);
    let false_positive = "false positive: odd: lab::holds_2A with seed 2: it does not hold";
    assert_says(&odd(1, &["--seeds", "3", "--fresh"]), &[false_positive]);
}

/// The compiler's incremental data may be wrong after a build that was stopped.
#[test]
fn data_of_a_stopped_build_is_not_used() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    solution(root);
    let unclean = root.join("target/mutants/build.unclean");
    run(root, 0, &["late"]);
    let kept = root.join("target/mutants/build/debug/incremental");
    assert!(kept.is_dir() && !unclean.exists());
    // A mutant that does not compile does not count as a stopped build.
    put(root, "staff/mutants/4-broken.patch", &mutant("safety", "seed < 4"));
    run(root, 1, &["broken"]);
    assert!(!unclean.exists());

    // This replacement for cargo kills the process that starts a build.
    let script = "#!/bin/sh\n[ \"$1\" = locate-project ] && exec cargo \"$@\"\nkill -9 $PPID\n";
    let make = ["-c", "cat >target/deadly && chmod +x target/deadly"];
    let mut shell = Command::new("sh").args(make).current_dir(root).stdin(Stdio::piped()).spawn().unwrap();
    shell.stdin.take().unwrap().write_all(script.as_bytes()).unwrap();
    assert!(shell.wait().unwrap().success());
    let mut stopped = labmutants(root, &["late", "--fresh"]);
    let stopped = stopped.env("CARGO", root.join("target/deadly")).output().unwrap();
    assert_eq!(stopped.status.signal(), Some(9));
    assert!(unclean.exists());
    fs::write(kept.join("left"), "").unwrap();
    run(root, 0, &["late", "--fresh"]);
    assert!(!unclean.exists() && !kept.join("left").exists());
}

/// Regression test: `--print` was refused during the hours that a matrix takes.
#[test]
fn a_patch_is_printed_while_a_matrix_runs() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    solution(root);
    put(root, "target/mutants/lock", "");
    let lock = fs::File::open(root.join("target/mutants/lock")).unwrap();
    rustix::fs::flock(&lock, rustix::fs::FlockOperation::LockExclusive).unwrap();
    assert_says(&run(root, 2, &["late"]), &["another run is at work"]);
    assert_says(&run(root, 0, &["--print", "1"]), &[&diff("_seed < 4")]);
}

#[test]
fn errors_in_arguments_and_headers_are_named() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    solution(root);
    let refused = |arguments: &[&str], why| assert_says(&run(root, 2, arguments), &[why]);
    refused(&["no-such-name"], "no mutant and no variant has such a name");
    refused(
        &["--without", "nothing"],
        "\"nothing\" is neither `all` nor a rule that an oracle watches over; these are one-vote-per-term",
    );
    put(root, "staff/mutants/6-typo.patch", &mutant("saftey", "false"));
    refused(&["late"], "staff/mutants/6-typo.patch:6: \"saftey\" is not a kind");
}

#[test]
fn a_sample_begins_with_the_known_killer_and_stops_at_its_failure() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    workspace(root, &[("raft", SOURCE, &["lab::first_2A", "lab::second_2A"])]);
    put(root, "staff/mutants/1-never.patch", &mutant("safety", "false"));
    run(root, 0, &["--control", "0", "--markdown", "docs/kill-matrix.md"]);
    let matrix = file(root, "docs/kill-matrix.csv");
    put(root, "docs/kill-matrix.csv", &matrix.replace("first_2A", "second_2A"));

    run(root, 0, &["--sample", "9", "--control", "0"]);
    assert_says(&run(root, 0, &["--control", "0"]), &["1 of 1 are known already"]);
    let json: serde_json::Value = serde_json::from_str(&file(root, "target/mutants/sample.json")).unwrap();
    let kills = json["mutants"][0]["result"]["done"]["labs"][0]["kills"].as_array().unwrap();
    assert_eq!(Vec::from_iter(kills.iter().map(|kill| &kill["test"])), ["lab::second_2A"]);

    put(root, "staff/mutants/2-harmless.patch", &mutant("safety", "_seed < 1_000"));
    assert_says(&run(root, 1, &["--sample", "9", "--control", "0"]), &["SURVIVED  2-harmless"]);
}
