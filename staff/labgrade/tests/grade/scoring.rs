//! Scoring by rule and secrets, from the policy to the reports that students get.

use std::fs;
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lab_core::grading::policy::Policy;
use lab_core::stand_in::{BREAKS_RULES, GOOD};
use serde_json::Value;

use crate::course::{assert_says, file, put, run, shared_course};

/// `b_2B` has two points, and `a_2A`, the hidden `h_2B` and `c_3A` have one each.
fn hand_in(place: &Path, code: &str, scoring: &str, more: &str) {
    put(place, "class/amy/raft/src/lib.rs", code);
    put(place, "class/amy/kvraft/src/lib.rs", code);
    put(place, "scored.toml", &format!("scoring = '{scoring}'\n{}{more}", file(place, "policy.toml")));
}

fn grade(place: &Path, code: &str, scoring: &str, more: &str) -> String {
    hand_in(place, code, scoring, more);
    let line = "batch class --policy scored.toml --out out --format gradescope,autolab --hand-back to";
    run(place, 0, &Vec::from_iter(line.split(' ')))
}

#[test]
fn a_rule_fails_its_own_tests_and_costs_a_part_of_the_others() {
    let place = &*shared_course();
    assert_says(&grade(place, BREAKS_RULES, "by-test", ""), &[" 0 of 5 points"]);
    assert!(place.join("to/amy/cause-1.timeline.html").is_file());
    // `b_2B` breaks two rules, and the lost command in `c_3A` stays a failure.
    assert_says(&grade(place, BREAKS_RULES, "by-rule", ""), &[" 3.4 of 5 points"]);
    assert_says(&grade(place, BREAKS_RULES, "by-rule", "rules = ['commit-rule']\n"), &[" 1.8 of 5 points"]);
    let other_deduction = "rules = ['commit-rule']\n[deduction]\npercent_per_rule = 25\n";
    assert_says(&grade(place, BREAKS_RULES, "by-rule", other_deduction), &[" 1.5 of 5 points"]);
    assert_says(
        &file(place, "to/amy/grade.md"),
        &[
            "Failure kind 1, rule terms-never-go-back: costs 0.25 points \
             (0.25 in 1 test that passed despite it). In a_2A;",
            "Failure kind 2, rule commit-rule: costs 2 points (2 in 1 test that failed).",
            "| a_2A | 0.75 of 1 | passed: 6 of 6 runs passed; they broke terms-never-go-back |",
            "to see it again: cargo lab replay a_2A 1@rust-",
            "to see it again: cargo lab LAB_WITHOUT=terms-never-go-back replay b_2B 1@rust-",
            "- b_2B, seed 1: cause-2.timeline.html\n- c_3A: no timeline, because its seed is secret",
            "Failure kind 3, rule leader-completeness: costs 1 point",
        ],
    );
    let gradescope: Value = serde_json::from_str(&file(place, "out/amy/results.json")).unwrap();
    let rows = gradescope["tests"].as_array().unwrap().iter().map(|test| test["score"].as_f64().unwrap());
    assert_eq!((gradescope["score"].as_f64(), rows.sum::<f64>()), (Some(1.5), 1.5));
    assert_says(&file(place, "out/amy/autolab.txt"), &[r#"{"scores":{"2A":0.75,"2B":0.75,"3A":0.0}}"#]);
    assert_says(
        &file(place, "out/class.md"),
        &["| amy | graded | 1.5 of 5 (2 tests - 0.5 rules) | 0.75 | 0.75 | 0 |"],
    );

    // Another test shows the first cause, once its example is hidden.
    let hidden = format!("{other_deduction}[test.a_2A]\nvisibility = 'hidden'\n");
    assert_says(&grade(place, BREAKS_RULES, "by-rule", &hidden), &[" 1.5 of 5 points (as before)"]);
    let report = file(place, "to/amy/grade.md");
    assert!(report.contains("In b_2B; seed 1") && !report.contains("a_2A"), "{report}");
    grade(place, GOOD, "by-rule", "");
    assert!(!place.join("to/amy/cause-1.timeline.html").exists(), "it is of the earlier grade");
}

#[test]
fn a_cap_needs_no_new_runs_and_names_only_visible_tests() {
    let place = &*shared_course();
    let safety_test = |name: &str| format!("[test.{name}]\nrules = ['step-down']\n");
    let cap = "[cap]\npercent = 50\n";
    let visible = safety_test("a_2A");
    assert_says(&grade(place, BREAKS_RULES, "by-rule", &visible), &[" 3.4 of 5 points"]);
    let said = grade(place, BREAKS_RULES, "by-rule", &format!("{visible}{cap}"));
    assert_says(&said, &[" 3.4 -> 3 of 5 points (the policy's points changed)"]);
    let why = "Lab 2A is capped at 50 % (0.5 of 1 points), because a_2A broke terms-never-go-back";
    assert_says(&file(place, "to/amy/grade.md"), &[&format!("-0.40  {why}")]);
    assert_says(&file(place, "out/amy/results.json"), &[why]);
    assert_says(&file(place, "out/class.md"), &["3 of 5 (4 tests - 0.6 rules - 0.4 cap) | 0.5 | 2.5 | 0 |"]);
    assert_says(
        &grade(place, BREAKS_RULES, "by-rule", &format!("{}{cap}", safety_test("h_2B"))),
        &[" 2.4 of 5 points"],
    );
    let report = file(place, "to/amy/grade.md");
    assert!(report.contains("a safety test that is not shown") && !report.contains("h_2B"), "{report}");
}

#[test]
fn the_staff_learns_of_a_rule_that_costs_most_of_a_lab() {
    let code = r#"pub fn behave(test: &str, _: u64) -> (u64, &'static str) {
        match test.ends_with("c_3A") {
            true => (1, "it is lost\nrule leader-completeness"),
            false => (1, "it commits too early\nrule commit-rule"),
        }
    }"#;
    let place = &*shared_course();
    let note = "In amy, commit-rule costs 3 of 3 points in lab 2B";
    let said = grade(place, code, "by-test", "");
    assert_says(&said, &[" 0 of 5 points", note]);
    assert_says(&file(place, "out/class.md"), &[note]);
    assert!(!said.contains("points in lab 3A"), "no scoring spares a lost command: {said}");
    assert!(!file(place, "to/amy/grade.md").contains("not about it"));
    assert!(!grade(place, code, "by-rule", "").contains(note));
}

/// Regression test: if an earlier seed had passed despite the same rule, the command stopped at another failure.
#[test]
fn the_command_of_a_failed_test_skips_the_earlier_violations_of_its_own_run() {
    let code = r#"pub fn behave(_: &str, seed: u64) -> (u64, &'static str) {
        match seed {
            2 => (1, "tolerates terms-never-go-back\nit commits too early\nrule commit-rule"),
            _ => (0, "tolerates one-vote-per-term,commit-rule"),
        }
    }"#;
    let place = &*shared_course();
    grade(place, code, "by-rule", "");
    let command = "to see it again: cargo lab LAB_WITHOUT=terms-never-go-back replay b_2B 2@rust-";
    assert_says(&file(place, "to/amy/grade.md"), &[command]);
}

/// Code that writes `PLANTED` and the seed into every text that a run with a secret seed or a hidden test can give.
/// The runs of `c_3A` end as `LAST` says. `b_2B` also fails with a published seed, so that the grade has a page.
const LEAKS: &str = r#"pub fn behave(test: &str, seed: u64) -> (u64, String) {
    match test.rsplit("::").next() {
        Some("h_2B") => (1, "tolerates log-matching\nPLANTED\nrule state-machine-safety".into()),
        Some("b_2B") if seed == 4 => (1, "it is late\nrule no-agreement".into()),
        _ if seed <= 4 => (0, String::new()),
        Some("a_2A") => (1, format!("index out of bounds: PLANTED {seed}\n\nat raft/src/log.rs:7:9")),
        Some("b_2B") => (0, format!("warns 0 PLANTED {seed}")),
        _ => (LAST, format!("PLANTED {seed}\nrule linearizable\nat kvraft/src/server.rs:3:5")),
    }
}
"#;

/// The list of formats comes from the program, so a new format is searched too.
#[test]
fn no_output_for_students_has_a_secret_seed_a_hidden_test_or_a_dead_link() {
    let place = &*shared_course();
    let refusal = run(place, 2, &["grade", "--format", "?"]);
    let formats =
        refusal.split("possible values: ").nth(1).unwrap().split(']').next().unwrap().replace(' ', "");
    let policy = Policy::read(&place.join("policy.toml")).unwrap();
    let seeds = ["a_2A", "b_2B", "c_3A"].map(|test| policy.seeds_of(test).split_off(4)).concat();
    let words = ["PLANTED", "h_2B", "log-matching", "state-machine-safety"].map(String::from);
    let secrets = Vec::from_iter(seeds.iter().map(u64::to_string).chain(words));
    let has_secret = |text: &str| secrets.iter().any(|secret| text.contains(secret));
    // The last runs are inconclusive.
    for (scoring, last, code) in [("by-test", "1", 0), ("by-rule", "1", 0), ("by-rule", "3", 3)] {
        hand_in(place, &LEAKS.replace("LAST", last), scoring, "");
        let run = |start: &str| {
            run(
                place,
                code,
                &Vec::from_iter(format!("{start} --policy scored.toml --format {formats}").split(' ')),
            )
        };
        let said = run("grade --submission class/amy --out one");
        assert!(!has_secret(&said), "{said}");
        run("batch class --out out --hand-back to");
        for folder in ["one", "out/amy", "to/amy"].map(|name| place.join(name)) {
            for path in fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()) {
                let text = fs::read_to_string(&path).unwrap();
                let text = BASE64_STANDARD.decode(&text).map_or(text, |it| String::from_utf8(it).unwrap());
                assert_eq!(has_secret(&text), path.ends_with("grade.json"), "{}: {text}", path.display());
            }
            let page = file(&folder, "grade.html");
            let links = Vec::from_iter(page.split("href=\"").skip(1).filter_map(|it| it.split('"').next()));
            assert!(!links.is_empty() && links.iter().all(|link| folder.join(link).is_file()), "{links:?}");
            let report = file(&folder, "grade.md");
            assert!(!report.contains("]("), "{report}");
            assert_says(
                &report,
                &["a secret seed: a panic, \"index out of bounds\", at raft/src/log.rs:7:9"],
            );
            if code == 0 {
                assert_says(&report, &["it breaks rule linearizable", "at kvraft/src/server.rs:3:5"]);
            }
        }
        assert!(has_secret(&run("grade --submission class/amy --out one --print-secrets")));
    }
}
