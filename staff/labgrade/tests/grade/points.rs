//! A policy's points, from its file to the gradebook.

use lab_core::stand_in::suite;

use crate::course::{GOOD, assert_says, course, empty, file, put, run, workspace};

#[test]
fn every_test_that_can_fail_counts_with_any_policy() {
    let place = &*empty();
    let tests = ["lab::moved::c_3A", "mixed_faults::mixed_faults_3A", "advice::advice_3A"];
    workspace(&place.join("course"), &[("kvraft", GOOD, &tests), ("raft", GOOD, &["lab::a_2A"])]);
    // The hidden suite is a copy from before one test was added and another was moved.
    put(place, "hidden/kvraft/tests/suite.rs", &suite("kvraft", &["lab::c_3A", "extra::h_3A"]));
    let fails_added = GOOD.replace("(0, ", "(u64::from(_test.contains(\"mixed\")), ");
    put(place, "class/amy/kvraft/src/lib.rs", &fails_added);
    put(place, "class/amy/raft/src/lib.rs", GOOD);
    put(place, "roster.csv", "Name,Last modified (submission),Grade\nAmy,2026-12-03 10:00,\n");
    let batch = |more: &str| {
        put(place, "policy.toml", &format!("labs = ['3A']\nhidden = 'hidden'\nseeds.derived = 0\n{more}"));
        let line =
            "batch class --policy policy.toml --out out --roster roster.csv --scale-to 100 --hand-back to";
        run(place, 0, &Vec::from_iter(line.split(' ')))
    };
    assert_says(&batch(""), &[" 66.67 of 100 points\n"]);
    let said = batch("lab_points.3A = 60\n[deadline]\ndue = 2026-12-01T23:59:00Z\npercent_per_day = 10");
    assert_says(
        &said,
        &[
            "66.67 -> 46.67 of 100 points (the maximum changed; the deduction",
            "a day costs 10 % of 60 points",
        ],
    );
    assert_says(
        &file(place, "out/class.md"),
        &["## Deductions\n\n- amy has 46.67 of 100 points, after losing 12"],
    );
    assert_says(
        &file(place, "to/amy/grade.md"),
        &["\n46.67 of 100 points\n   40.00  Tests", "28 of 60 points, scaled"],
    );
    run(place, 0, &["merge", "out", "--out", "merged", "--roster", "roster.csv"]);
    assert_says(&file(place, "out/gradebook.csv"), &[",46.67\n"]);
    assert_says(&file(place, "merged/gradebook.csv"), &[",46.67\n"]);
}

/// Regression test: `policy student` published a policy that the grader refused after the deadline.
#[test]
fn every_command_refuses_an_unknown_test_before_it_builds() {
    let place = &*course();
    put(place, "class/amy/raft/src/lib.rs", GOOD);
    put(place, "policy.toml", &file(place, "policy.toml").replace("b_2B", "bb_2B"));
    for line in [
        "policy student",
        "policy check",
        "grade --prepare --policy",
        "grade --submission class/amy --labs 2A --policy",
        "batch class --out out --policy",
    ] {
        let said = run(place, 2, &Vec::from_iter(line.split(' ').chain(["policy.toml"])));
        assert_says(&said, &["no such test: bb_2B (perhaps b_2B)"]);
    }
    assert!(!place.join("course/target").exists());
}
