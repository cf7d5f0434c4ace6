//! Runs `cargo lab mutants --pairs` as a user does.

use std::path::Path;

use crate::course::{assert_says, file, put, run, workspace};

/// `strict_2A` kills the mutants that make `is_right` false, unless a habit has made it lapse.
const SOURCE: &str = r#"
fn lapse(_seed: u64) -> Option<&'static str> {
    None
}

/// The patches of the mutants have three lines of context, which must not include the line above.
fn is_right(_seed: u64) -> bool {
    true
}

pub fn behave(test: &str, seed: u64) -> (u64, &'static str) {
    match (test, lapse(seed), is_right(seed)) {
        ("lab::strict_2A", Some(warning), _) => (0, warning),
        ("lab::strict_2A", None, false) => (1, "it is wrong"),
        _ => (0, ""),
    }
}
"#;

/// The habits, each with the result of `lapse`.
const WARNS: (&str, &str) = ("warns", "Some(\"warns 0 no leader lasted\")");
const MISSES: (&str, &str) = ("misses", "Some(\"warns 1 no leader was cut off\")");
const SOMETIMES: (&str, &str) = ("sometimes", "(_seed == 2).then_some(\"warns 0 no leader lasted\")");
const QUIET: (&str, &str) = ("quiet", "Option::None");

const MATRIX: &str = "name,kind,lab,what,test,objection,seeds,cpu_s,labs,missed_without,earlier\n\
                      1-wrong,liveness,2A,,strict_2A,it is wrong,1,0.1,,strict_2A,false\n";

fn course(root: &Path, habits: &[(&str, &str)]) {
    workspace(root, &[("raft", SOURCE, &["lab::other_2A", "lab::strict_2A"])]);
    put(root, "staff/mutants/1.records", &record("1-wrong", "-    true\n+    false\n"));
    put(root, "docs/kill-matrix.csv", MATRIX);
    for (name, result) in habits {
        let change = format!("In: raft/src/lib.rs\n-    None\n+    {result}\n");
        put(
            root,
            &format!("staff/habits/{name}.txt"),
            &format!("Why it is right: so\nDiffers in: little\n{change}"),
        );
    }
}

fn record(name: &str, change: &str) -> String {
    let header = "Bug: wrong\nRule: liveness\nPaper: 1\nStudent sees: nothing\nKind: liveness\nLabs: 2A";
    format!("Mutant: {name}\n{header}\nIn: raft/src/lib.rs\n{change}")
}

/// A design with sources of its own, on which `strict_2A` always lapses. No patch for `SOURCE` fits it.
fn put_design(root: &Path) {
    put(root, "staff/solutions/own/variant.txt", "Variant: own\nWhy it is right: so\nDiffers in: all\n");
    let source = SOURCE.replace("    None", &format!("    {}", WARNS.1)).replace("    true", "    1 < 2");
    put(root, "staff/solutions/own/raft/src/lib.rs", &source);
}

#[track_caller]
fn pairs(root: &Path, code: i32, arguments: &str) -> String {
    run(root, code, &Vec::from_iter(["--pairs"].into_iter().chain(arguments.split_whitespace())))
}

#[test]
fn a_mutant_is_planted_where_its_killer_lapses_and_must_be_killed() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    course(root, &[WARNS, MISSES, SOMETIMES, QUIET]);
    let said = pairs(root, 1, "");
    let lines = [
        "SURVIVED  1-wrong@reference+warns\n          \
         without the mutant, strict_2A lapses with seed 1: no leader lasted\n          \
         plant it: cargo lab mutants --print 1@reference+warns | git apply\n",
        "SURVIVED  1-wrong@reference+misses\n",
        "killed    1-wrong@reference+sometimes: seed 1",
        "pairs planted: 3; killed: 1; harmless: 0; survived: 2;",
    ];
    assert_says(&said, &lines);
    assert!(!said.contains("1-wrong@reference+quiet"), "{said}");
    assert_says(&file(root, "target/mutants/pairs.txt"), &lines[..2]);
    let again = pairs(root, 1, "1 --lab 2A");
    assert!(again.contains("survived: 2;") && !again.contains("built in"), "{again}");

    assert_says(&pairs(root, 0, "@sometimes"), &["pairs planted: 1; killed: 1;"]);
    assert_says(
        &pairs(root, 1, "1@reference+warns"),
        &["pairs planted: 1; killed: 0; harmless: 0; survived: 1;"],
    );
    let patch = run(root, 0, &["--print", "1@warns"]);
    assert_says(&patch, &["1-wrong@reference+warns\n", "\n+    false\n", "\n+    Some("]);

    // A second test that kills the mutant closes the hole.
    put(
        root,
        "raft/src/lib.rs",
        &SOURCE.replace("_ => (0, \"\"),", "(.., is_right) => ((!is_right).into(), \"no\"),"),
    );
    assert_says(&pairs(root, 0, "@warns"), &["other_2A: no", "pairs planted: 1; killed: 1;"]);
}

#[test]
fn only_a_true_reason_excuses_a_survivor() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    course(root, &[WARNS, QUIET]);
    let list = |text: &str| put(root, "staff/habits/pairs.toml", text);
    list("regressions = [\"1@quiet\"]\n[harmless]\n\"1-wrong@warns\" = \"nobody asks\"\n");
    assert_says(
        &pairs(root, 0, ""),
        &["1-wrong@warns: nobody asks\n", "pairs planted: 2; killed: 1; harmless: 1;"],
    );
    assert_says(&pairs(root, 0, "1@warns"), &["pairs planted: 1; killed: 0; harmless: 1;"]);
    list("[harmless]\n\"1@quiet\" = \"nobody asks\"\n");
    assert_says(
        &pairs(root, 1, "@quiet"),
        &["KILLED    1-wrong@quiet by strict_2A, but it is recorded as harmless"],
    );
    list("[harmless]\n\"1@warns\" = \" \"\n");
    assert_says(&pairs(root, 2, ""), &["pairs.toml: 1@warns has no reason"]);
    list("regressions = [\"2@warns\"]\n");
    assert_says(&pairs(root, 2, ""), &["pairs.toml: there is no mutant \"2\""]);
}

#[test]
fn everything_that_was_not_tried_is_reported() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    course(root, &[QUIET]);
    put_design(root);
    put(root, "staff/mutants/2.records", &record("2-new", "-    true\n+    1 > 2\n"));
    assert_says(
        &pairs(root, 0, ""),
        &["of the crate fits\nraft: own\n", "the kill matrix lacks them\n2-new\n"],
    );
    assert_says(&pairs(root, 0, "@own"), &["own: strict_2A 1*\n"]);
    assert_says(
        &pairs(root, 1, "1@own"),
        &["BROKEN    1-wrong@own: 1-wrong does not fit own: raft/src/lib.rs: hunk"],
    );

    put(root, "staff/mutants/own.records", &record("2-new@own", "-    1 < 2\n+    1 > 2\n"));
    put(root, "docs/kill-matrix.csv", &format!("{MATRIX}2-new,liveness,2A,,strict_2A,no,1,0.1,,,false\n"));
    let lines = ["own: strict_2A 1*\n", "SURVIVED  2-new@own\n", "could not be planted: 1\n"];
    assert_says(&pairs(root, 1, "@own"), &lines);
    // The name of a record gives the patch for its variant, and a number gives the variant too.
    let has_variant = |name| run(root, 0, &["--print", name]).contains("+    Some(");
    assert_eq!(["2-new@own", "2@own"].map(has_variant), [false, true]);

    put(root, "docs/kill-matrix.csv", &MATRIX.replace("strict_2A", "gone_2A"));
    assert_says(&pairs(root, 1, "@quiet"), &["NOT RUN   gone_2A"]);
    assert_says(&pairs(root, 2, "--lab 2B"), &["no such mutant"]);
}

/// Such a solution would kill every mutant, whatever the tests are worth.
#[test]
fn a_solution_that_fails_without_the_mutant_fails_the_check() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    course(root, &[("broken", "panic!()")]);
    assert_says(&pairs(root, 1, ""), &["lab::strict_2A on reference+broken, seed 1"]);
}
