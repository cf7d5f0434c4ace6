//! If threads cannot stall after unlocks, every command that runs tests says so, also if they all pass or all fail.

use std::fs;

use lab_core::stand_in::{GOOD, miss_a_race};

use crate::{assert_says, lab, output, put, tree};

const COMMANDS: [&[&str]; 4] = [
    &["run", "2A", "--seeds", "1"],
    &["stress", "2A", "--seeds", "1", "--no-simplify"],
    &["watch", "--once"],
    &["doctor"],
];

#[test]
fn a_missed_race_is_shown_once_by_each_command() {
    let place = tree(GOOD);
    let root = place.path();
    for command in COMMANDS {
        let said = lab(root, command).0;
        assert!(!said.contains("missed") && !said.contains("races may pass"), "{said}");
    }
    assert_says(&output(root, "doctor", 0), &["the known races were found in raft\n"]);
    miss_a_race(root, "raft");
    put(root, "raft/src/lib.rs", &GOOD.replace("(0, \"\")", "(1, \"wrong\")"));
    for command in COMMANDS {
        let said = lab(root, command).0;
        assert_eq!(said.matches("it missed a race").count(), 1, "{said}");
    }
    assert_says(&output(root, "doctor", 0), &["opt-level", "their tests may miss races here"]);
}

#[test]
fn the_limitation_of_a_run_is_shown_once_for_all_tests() {
    let place = tree(&GOOD.replace("\"\")", "\"limitation no breakpoints\")"));
    for line in ["watch --once", "run 2A 2B --seeds 2", "stress 2A 2B --seeds 2 --no-simplify"] {
        let said = output(place.path(), line, 0);
        assert_eq!(said.matches("note: no breakpoints").count(), 1, "{said}");
    }
}

#[test]
fn doctor_also_checks_each_crate_with_settings_of_its_own() {
    let place = tree(GOOD);
    let root = place.path();
    miss_a_race(root, "kvraft");
    let settings = "\n[profile.dev.package.kvraft]\nopt-level = 0\n";
    for file in [".cargo/config.toml", "Cargo.toml"] {
        let before = fs::read_to_string(root.join(file)).unwrap_or_default();
        put(root, file, &format!("{before}{settings}"));
        assert_says(&output(root, "doctor", 0), &["in kvraft, it missed a race"]);
        put(root, file, &before);
    }
}

#[test]
fn doctor_says_if_it_could_not_check() {
    let place = tree("this is no Rust");
    assert_says(&output(place.path(), "doctor", 0), &["not checked: the tests of raft do not build"]);
    let outside = tempfile::tempdir().unwrap();
    assert_says(&output(outside.path(), "doctor", 0), &["not checked: repeat this command in your project"]);
}
