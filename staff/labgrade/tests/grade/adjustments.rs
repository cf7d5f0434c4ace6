//! The staff adjust the stored grades: amy has 4 points, and bob 2.

use std::path::Path;

use crate::course::{assert_says, empty, file, put, run};
use crate::rosters::{STORED, grades};

const ROSTER: &str = "Name,Login,Team,Last modified (submission)\nAmy Lee,amy,red,\nAl Fox,al,red,\n\
                      Bob Ray,bob,,2027-01-09 10:00\nJo Wu,cat,,\nJo Wu,jo,,\n";

#[track_caller]
fn adjust(place: &Path, code: i32, out: &str, rows: &str) -> String {
    put(place, "roster.csv", ROSTER);
    put(place, "ours.csv", &format!("Student,Points,Reason\n{rows}"));
    let options = ["--roster", "roster.csv", "--adjustments", "ours.csv", "--hand-back", "back"];
    run(place, code, &[&["merge", STORED, "--out", out], &options[..]].concat())
}

#[test]
fn adjustments_follow_the_late_deduction_and_outlast_their_options() {
    let place = &*empty();
    let rows = "red,+1,neat\nal,−2,absent\nBob Ray,\"1,5\",appeal\ncat,-3,copied\njo,1,talk\n";
    assert_says(&adjust(place, 0, "a", rows), &["the adjustment of jo has no effect"]);
    assert_says(&file(place, "back/amy/grade.md"), &["5 of 4 points", "neat", "al gets -2: absent"]);
    assert_says(&file(place, "back/bob/grade.md"), &["adjustments, 1.5 points count"]);
    run(place, 0, &["merge", STORED, "--out", "a"]);
    run(place, 0, &["merge", "a", "--out", "b"]);
    assert_says(&file(place, "b/class.csv"), &[",5,red gets +1: neat; al gets -2: absent (not for"]);
    run(place, 0, &["merge", "b", "--out", "b", "--roster", "roster.csv"]);
    assert_eq!(grades(&file(place, "b/gradebook.csv")), ["5", "3", "1.5", "0", ""]);
    assert_eq!(file(place, "b/amy/grade.json").matches("absent").count(), 1);
    adjust(place, 0, "b", "");
    assert_eq!(grades(&file(place, "b/gradebook.csv")), ["4", "4", "0", "0", ""]);
    assert_says(&run(place, 2, &["merge", "a", "b", "--out", "c"]), &["have different adjustments"]);
}

#[test]
fn a_doubtful_row_is_refused_before_anything_is_written() {
    let place = tempfile::tempdir().unwrap();
    for (row, why) in [
        ("eve,1,x", "no student"),
        ("Jo Wu,1,x", "several students"),
        (",1,x", "the student is missing"),
        ("amy,1,", "the reason is missing"),
        ("amy,1.500,x", "\"1.500\" is no clear number"),
        ("amy,1,5,x", "there are more cells"),
        ("bob,1,x", "this repeats row 2"),
    ] {
        let said = adjust(place.path(), 2, "out", &format!("bob,1,x\n{row}\n"));
        assert_says(&said, &[&format!("ours.csv: row 3: {why}")]);
        assert!(!place.path().join("out/bob").exists());
    }
}

/// Regression test: `merge` changed grades silently, overwrote the staff's gradebook, and left a stale report to hand back.
#[test]
fn merging_again_names_the_changes_and_keeps_the_staffs_files_from_students() {
    let place = &*empty();
    run(place, 0, &["merge", STORED, "--out", "out", "--hand-back", "back"]);
    assert_says(&file(place, "back/bob/grade.md"), &["cargo lab replay second_vote_2A 1"]);
    put(place, "out/gradebook.csv", "ours");
    put(place, "back/bob/grade.md", "ours");
    assert_says(
        &adjust(place, 0, "out", "bob,1,appeal\n"),
        &[" 2 -> 3 of 4 points (the adjustments changed)"],
    );
    for name in ["out/gradebook.csv.1.stale", "out/hand-back.stale/bob/grade.md.1.stale"] {
        assert_eq!(file(place, name), "ours");
    }
    assert!(!place.join("back/bob/grade.md.1.stale").exists());
}
