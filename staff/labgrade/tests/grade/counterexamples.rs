//! The counterexample in a grade. `lab/tests/gdb/counterexamples.rs` has the side of the real suite.

use std::path::Path;

use suite_protocol::Sealed;
use suite_protocol::counterexample::Counterexample;

use crate::course::{assert_says, file, put, run, shared_course};

const COMMAND: &str = "--moves \"servers 3; pause; deliver vote 0 -> 1\"\n";
/// The packed form of an empty log.
const PACKED_LOG: &str = "eJwDAAAAAAE=";

/// Grades code that fails under this `condition`, and that runs the statement `search` if it is asked for a
/// counterexample. Returns the student's report.
fn grade(place: &Path, condition: &str, search: &str, policy: &str) -> String {
    let code = format!(
        r#"pub fn behave(test: &str, seed: u64) -> (u64, &'static str) {{
            if std::env::var("LAB_WALKS").is_ok() {{ {search}; return (0, ""); }}
            if {condition} {{ (1, "it is lost") }} else {{ (0, "") }}
        }}"#
    );
    put(place, "class/amy/raft/src/lib.rs", &code);
    put(place, "class/amy/kvraft/src/lib.rs", &code);
    put(place, "own.toml", &(file(place, "policy.toml") + policy));
    let line = "batch class --policy own.toml --out out --format gradescope --hand-back to";
    run(place, 0, &Vec::from_iter(line.split(' ')));
    file(place, "to/amy/grade.md")
}

fn finds_counterexample() -> String {
    finds("servers 3\npause\ndeliver vote 0 -> 1\n")
}

fn finds(scenario: &str) -> String {
    let (text, scenario) = ("a <b>bug:\n".into(), scenario.into());
    let log = Some(PACKED_LOG.to_owned());
    let found = Some(Counterexample { is_same: true, text, scenario, log, ..Counterexample::default() });
    let bytes = Vec::from_iter(Sealed::new(&found).0.iter().map(u8::to_string));
    format!("if true {{ return (0, \"finds {}\"); }}", bytes.join(" "))
}

#[test]
fn a_counterexample_changes_no_points_and_is_shown_while_its_test_is_visible() {
    let place = &*shared_course();
    let condition = r#"test.ends_with("b_2B")"#;
    let without = grade(place, condition, "std::process::exit(9)", "");
    assert_says(&without, &["3 of 5 points", "to see it again: cargo lab LAB_MEMORY=512 replay b_2B 1@"]);
    // The second batch uses the stored results.
    for _ in 0..2 {
        let report = grade(place, condition, &finds_counterexample(), "");
        let (before, counterexample) = report
            .split_once("\nThe search for a counterexample began from the failure of b_2B.")
            .expect(&report);
        assert_eq!(before.to_owned() + counterexample.split_once(COMMAND).expect(counterexample).1, without);
    }
    assert_says(
        &file(place, "to/amy/cause-1.timeline.html"),
        &[&format!("id=\"counterexample\">{PACKED_LOG}<")],
    );
    assert_says(&file(place, "to/amy/grade.html"), &["a &lt;b"]);
    assert_says(&file(place, "out/amy/results.json"), &["cargo lab play --save grade-"]);
    let report = grade(place, condition, &finds_counterexample(), "visibility = 'after_due_date'\n");
    let shown = report + &file(place, "out/amy/results.json");
    assert!(!shown.contains("counterexample") && !shown.contains("story"));
}

#[test]
fn hidden_tests_and_secret_seeds_get_no_search() {
    let place = &*shared_course();
    for condition in [r#"test.ends_with("h_2B")"#, "seed > 4"] {
        grade(place, condition, &finds_counterexample(), "");
        let record = file(place, "out/amy/grade.json");
        assert!(record.contains("it is lost") && !record.contains("\"story\""), "{condition}: {record}");
    }
}

#[test]
fn a_service_gets_its_counterexample_and_no_points_for_its_own_scenarios() {
    let place = &*shared_course();
    let search = finds("lab 3A\nappend A k x and drop reply\n");
    let report = grade(place, r#"test.ends_with("c_3A") || test.ends_with("own_scenarios")"#, &search, "");
    assert_says(&report, &["4 of 5 points", "--moves \"lab 3A; append A k x and drop reply\"\n"]);
    assert_says(
        &file(place, "to/amy/cause-1.timeline.html"),
        &[&format!("id=\"counterexample\">{PACKED_LOG}<")],
    );
    assert!(!file(place, "out/amy/grade.json").contains("own_scenarios"));
}
