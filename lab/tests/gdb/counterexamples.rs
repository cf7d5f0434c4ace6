//! From a failed test to its report and its counterexample. These tests need no gdb:
//! `make check ONLY=counterexamples` runs them.

mod service;

use std::fs;
use std::path::Path;
use std::process::Command;

use suite_protocol::channel::{Message, Request, VARIABLE, VERSION};
use suite_protocol::counterexample::Counterexample;
use suite_protocol::{Order, Outcome, Report, Sealed};

use crate::{TEST, assert_says, assert_says_as_guide, lab, run, tree};

/// Another test that the mistake fails, with a longer run.
const OTHER: &str = "stalled_answers_2B";

/// The output of `cargo test` with seed 1 and these variables.
fn cargo_test(tree: &Path, variables: &[&str], filters: &[&str]) -> String {
    let mut cargo = Command::new("env");
    cargo.arg("LAB_SEED=1").args(variables).arg(env!("CARGO"));
    run(
        tree,
        cargo.args(["test", "-p", "raft", "--test", "suite", "--", "--test-threads=1"]).args(filters),
        "",
    )
    .0
}

/// The outcome that a grader gets from its search for a counterexample.
fn graded(tree: &Path) -> Outcome {
    let order = Order { report: Report::Full, attaches_log: true, ..Order::default() };
    let request = Request { seeds: vec![1], order, ..Request::default() }.encode().unwrap();
    let channel = tempfile::NamedTempFile::new().unwrap();
    fs::write(&channel, &request).unwrap();
    let mut shell = Command::new("sh");
    let script = format!("LAB_WALKS=150 \"$0\" test -p raft --test suite {TEST} <>\"$1\"");
    shell.args(["-c", &script, env!("CARGO")]).arg(channel.path()).env(VARIABLE, VERSION.to_string());
    let (said, _) = run(tree, &mut shell, "");
    let answer = fs::read(channel).unwrap();
    let mut rest = &answer[request.len()..];
    loop {
        if let Message::Outcome(outcome) = Message::read(&mut rest, [0; 16]).expect(&said) {
            return *outcome;
        }
    }
}

#[test]
fn the_last_lines_of_cargo_test_lead_to_the_line() {
    let tree = tree();
    let output = cargo_test(&tree, &[], &[TEST, OTHER]);
    assert_says_as_guide(&output, "debugging.md", 0..1);
    let page = output.lines().find_map(|line| line.strip_prefix("the counterexample, for a browser: "));
    let page = fs::read_to_string(page.expect(&output)).unwrap();
    assert!(page.contains("id=\"counterexample\">") && page.len() < 400_000, "{} bytes", page.len());
    assert_eq!(output.matches("the full report: ").count(), 1, "{output}");
    let (played, code) = run(&tree, &mut lab(&["play", "--counterexample"]), "");
    assert_eq!(code, Some(1), "{played}");
    assert_says(
        &played,
        &["first wrong action: at 1.760 s, server 0 has match_index", "`become_leader` wrote"],
    );
    // Without arguments, the command takes that failure.
    let (shown, code) = run(&tree, &mut lab(&["explain"]), "");
    assert_eq!(code, Some(0), "{shown}");
    assert_says_as_guide(&shown, "debugging.md", 2..3);
    assert!(shown.contains("the same wrong action in "), "it has the screen of `cargo test`: {shown}");
    let (passes, code) = run(&tree, &mut lab(&["explain", "second_vote_2A", "1"]), "");
    assert!(code == Some(0) && passes.contains("second_vote_2A: ok"), "{passes}");
}

#[test]
fn the_page_keeps_its_counterexample_while_the_code_and_the_failure_are_the_same() {
    let tree = tree();
    let output = cargo_test(&tree, &[], &[TEST]);
    let page = output.lines().find_map(|line| line.strip_prefix("the counterexample, for a browser: "));
    let page = page.expect(&output);
    let has_counterexample = || fs::read_to_string(page).unwrap().contains("id=\"counterexample\">");
    for command in ["explain", "replay"] {
        run(&tree, &mut lab(&[command, TEST, "1"]), "");
        assert!(has_counterexample(), "after {command}");
    }
    let kept = page.replace(".timeline.html", ".search");
    let (stamp, found): (String, Counterexample) = Sealed(fs::read(&kept).unwrap()).open().unwrap();
    let (build, headline) = stamp.split_once(' ').unwrap();
    for other in [format!("00000000 {headline}"), format!("{build} not {headline}")] {
        fs::write(&kept, Sealed::new(&(other, &found)).0).unwrap();
        run(&tree, &mut lab(&["replay", TEST, "1"]), "");
        assert!(!has_counterexample());
    }
}

#[test]
fn a_saved_counterexample_fails_for_its_mistake_and_passes_only_if_its_moves_were_made() {
    let tree = tree();
    let (said, code) =
        run(&tree, &mut lab(&["simplify", TEST, "1", "--walks", "150", "--save", "reign"]), "");
    assert_eq!(code, Some(1), "{said}");
    let file = tree.join("raft/scenarios/reign.txt");
    let counterexample = fs::read_to_string(&file).unwrap();
    assert_says_as_guide(&counterexample, "debugging.md", 1..2);
    let assert_verdict = |text: &str, inspects: &str, code: i32, words: &str| {
        fs::write(&file, text).unwrap();
        let (played, its_code) =
            run(&tree, lab(&["play", "raft/scenarios/reign.txt"]).env("LABREPORT_INSPECT", inspects), "");
        assert_eq!(its_code, Some(code), "{played}");
        let (ran, its_code) =
            run(&tree, lab(&["run", "own_scenarios"]).env("LABREPORT_INSPECT", inspects), "");
        assert!(its_code == Some(code) && ran.contains("raft/scenarios/reign.txt"), "{ran}");
        let mut cargo = Command::new(env!("CARGO"));
        cargo
            .args(["test", "-p", "raft", "--test", "suite", "own_scenarios"])
            .env("LABREPORT_INSPECT", inspects);
        let (tested, its_code) = run(&tree, &mut cargo, "");
        assert!((its_code == Some(0)) == (code == 0) && tested.contains(words), "{tested}");
    };
    assert_verdict(&counterexample, "", 1, "the counterexample fails because of this action");
    assert_verdict(&counterexample, "never", 1, "the counterexample cannot be judged");
    // Without its last move, the mistake does not show.
    let (beginning, _) = counterexample.trim_end().rsplit_once('\n').unwrap();
    assert_verdict(beginning, "", 0, "1 passed");
    assert_verdict(
        &format!("{beginning}\ndeliver snapshot 0 -> 1\n"),
        "",
        3,
        "the counterexample no longer applies",
    );
    fs::remove_file(file).unwrap();
}

#[test]
fn both_commands_end_with_the_same_report_and_one_command() {
    let tree = tree();
    let tested = cargo_test(&tree, &[], &[TEST, OTHER]);
    let (ran, _) = run(&tree, &mut lab(&["run", TEST, "--first-seed", "1", "--seeds", "1"]), "");
    let [of_test, of_run] = [&tested, &ran].map(|output| {
        assert_says(output, &["\nafter ", "\nnext: cargo lab play --counterexample\n"]);
        assert!(output.matches("cargo lab ").count() == 1 && !output.contains("LAB_SEED"), "{output}");
        output.split_once("\nafter ").unwrap().1.split_once("\nnext: ").unwrap().0
    });
    assert_eq!(of_test, of_run);
    let (replayed, _) = run(&tree, &mut lab(&["replay", TEST, "1"]), "");
    assert!(replayed.contains(of_test) && !replayed.contains("LAB_SEED"), "{replayed}");
}

#[test]
fn the_last_failure_is_known_without_its_files_or_a_counterexample() {
    let tree = tree();
    for test in [OTHER, TEST] {
        let tested = cargo_test(&tree, &["LAB_TIMELINE=never", "LAB_WALKS=1"], &[test]);
        assert!(!tested.contains("counterexample"), "{tested}");
        assert_says(&run(&tree, &mut lab(&["explain"]), "").0, &[&format!("{test} 1 --print")]);
    }
}

#[test]
fn the_counterexample_that_a_grader_gets_is_saved_and_played_by_one_command() {
    let tree = tree();
    let outcome = graded(&tree);
    assert_says(&outcome.text, &["the same wrong action in ", "`become_leader` wrote"]);
    let counterexample = outcome.counterexample.expect(&outcome.text);
    assert!(counterexample.log.is_some(), "the grade's page needs the log");
    let moves = Vec::from_iter(counterexample.scenario.lines()).join("; ");
    let assert_played = |moves: &str, code: i32, words: &str| {
        let (played, its_code) = run(&tree, &mut lab(&["play", "--save", "graded", "--moves", moves]), "");
        assert!(its_code == Some(code) && played.contains(words), "{played}");
    };
    assert_played("servers 3; pause; dance", 2, "your moves:3");
    assert_played(&moves, 1, "the counterexample fails because of this action");
    assert_played(&moves.replace(" -> ", "\n  -> "), 1, "Saved as raft/scenarios/graded.txt");
    assert_played("servers 3; pause", 2, "exists already");
    let file = tree.join("raft/scenarios/graded.txt");
    assert_eq!(fs::read_to_string(&file).unwrap(), counterexample.scenario);
    fs::remove_file(file).unwrap();
}
