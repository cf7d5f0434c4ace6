//! The steps that a failure's report can read while it is graded.

use crate::course::{GOOD, assert_says, empty, file, labgrade, put, said, workspace};

/// Fails, and puts the files of the steps into its report.
const QUOTES_STEPS: &str = r#"pub fn behave(_: &str, _: u64) -> (u64, String) {
    let read = |name| std::fs::read_to_string(name).unwrap_or_default().replace('\n', " ");
    (1, format!("it fails\nrule commit-rule\n{}{}", read("steps/2a.toml"), read("steps/recipes/2a.toml")))
}
"#;

fn steps(title: &str) -> String {
    let words = format!("{{ title = '{title}', hints = ['first-hint', 'second-hint', 'third-hint'] }}");
    format!("[[step]]\nen = {words}\nzh = {words}\n")
}

/// The report goes to the student, so it must cite the staff's steps, and cannot show what they have left out.
#[test]
fn a_report_reads_the_steps_as_the_staff_hand_them_out() {
    let place = &*empty();
    workspace(&place.join("course"), &[("raft", GOOD, &["lab::a_2A"])]);
    put(place, "course/raft/steps/2a.toml", &steps("original-title"));
    put(place, "course/raft/steps/recipes/2a.toml", "# whole-recipe\n");
    put(place, "course/own/raft/steps/2a.toml", &steps("title-of-staff"));
    put(place, "course/staff/README.md", "Only a clone with this directory follows its course.toml.");
    put(place, "course/course.toml", "course = 2023\nreleased = 2\nfiles = 'own'\nrecipes = false\n");
    put(place, "policy.toml", "labs = ['2A']\nseeds.derived = 0\n");
    put(place, "mine/raft/src/lib.rs", QUOTES_STEPS);
    let arguments = "grade --policy policy.toml --submission mine --out out --format json";
    let mut grade = labgrade(place, &Vec::from_iter(arguments.split(' ')));
    said(grade.env("NO_COURSE_FILE", "0"), 0);
    let grade = file(place, "out/grade.json");
    assert_says(&grade, &["title-of-staff", "second-hint"]);
    for left_out in ["original-title", "third-hint", "whole-recipe"] {
        assert!(!grade.contains(left_out), "{left_out} is in {grade}");
    }
}
