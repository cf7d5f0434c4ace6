//! Nothing is graded if the simulator misses a known race, unless the policy allows that. No submission has a say.

use std::process::Command;

use lab_core::stand_in::{miss_a_race, suite};

use crate::course::{GOOD, assert_says, course, file, labgrade, put, run, said};

const GRADE: [&str; 7] = ["grade", "--policy", "policy.toml", "--submission", "amy", "--out", "out"];

#[test]
fn a_missed_race_stops_all_grading_unless_the_policy_allows_it() {
    let place = &*course();
    put(place, "amy/raft/src/lib.rs", GOOD);
    miss_a_race(&place.join("course"), "kvraft");
    // Neither the submission's suite nor that of the hidden tests replaces the course's.
    put(place, "amy/kvraft/tests/suite.rs", &suite("kvraft", &["lab::c_3A"]));
    put(place, "hidden/kvraft/tests/suite.rs", &suite("kvraft", &["lab::c_3A", "extra::h_3A"]));
    // The second command finds the suites built.
    for command in [&["policy", "check", "policy.toml"][..], &GRADE] {
        assert_says(&run(place, 2, command), &["nothing is graded", "in kvraft, it missed a race"]);
    }
    assert_says(&run(place, 1, &["doctor"]), &["MISSING stalls", "in kvraft, it missed a race"]);
    put(place, "policy.toml", &format!("allow_missed_races = true\n{}", file(place, "policy.toml")));
    run(place, 0, &GRADE);
    assert_says(
        &file(place, "out/grade.json"),
        &["graded with `allow_missed_races`: in kvraft, it missed a race"],
    );
    let for_students = run(place, 0, &["policy", "student", "policy.toml"]);
    assert!(!for_students.contains("allow_missed_races"), "earlier commands refuse it: {for_students}");
}

#[test]
fn a_submission_cannot_stop_the_grader_by_claiming_a_limitation() {
    let place = &*course();
    put(place, "amy/raft/src/lib.rs", &GOOD.replace("\"\")", "\"limitation it missed a race\")"));
    for _ in 0..2 {
        run(place, 0, &GRADE);
        let grade = file(place, "out/grade.json");
        assert!(grade.contains("it missed a race") && !grade.contains("allow_missed_races"), "{grade}");
    }
    let checked = run(place, 0, &["policy", "check", "policy.toml", "--solution", "course"]);
    assert_says(&checked, &["found the known race for every kind of unlock in raft, kvraft"]);
}

#[test]
fn a_suite_without_a_self_test_is_graded_with_a_note() {
    let place = &*course();
    put(place, "amy/raft/src/lib.rs", GOOD);
    let name = "course/kvraft/tests/suite.rs";
    put(place, name, &file(place, name).replace("simulator_self_test", "another_test"));
    run(place, 0, &GRADE);
    assert_says(&file(place, "out/grade.json"), &["no self-test in the suite of kvraft"]);
}

/// Regression test: `doctor` said that nothing can be graded, and then that all is there.
#[test]
fn doctor_fails_where_no_sandbox_can_be_made() {
    if !rustix::process::geteuid().is_root() {
        println!("not tried: only root can drop the capabilities");
        return;
    }
    let place = course();
    let mut doctor = Command::new("setpriv");
    doctor.args(["--bounding-set=-all", "--inh-caps=-all"]).arg(labgrade(&place, &[]).get_program());
    let said = said(doctor.arg("doctor").current_dir(&*place), 1);
    assert_says(
        &said,
        &["MISSING sandbox", "nothing can be graded", "Something that the labs need is missing"],
    );
}
