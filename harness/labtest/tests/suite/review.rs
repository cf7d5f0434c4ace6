//! Reviews of runs. A run here reports success although it has recorded a broken rule. A review of the record in
//! another process must detect it.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};

use labrpc::Clock;
use suite_protocol::channel::{Message, Request, VARIABLE, VERSION};
use suite_protocol::{Order, Outcome, Status, WarningKind};

use crate::voter::{cluster, voter};

/// Two candidates ask the same server for its vote in the same term.
#[test]
fn votes_twice() {
    if !labtest::order().is_for_program {
        return;
    }
    labtest::run(|run| {
        let cluster = cluster(run, Clock::default(), true);
        [0, 1].iter().for_each(|it| assert_eq!(voter(&cluster, *it).ask(2), Ok(true)));
    });
}

/// The code under test ends the process.
#[test]
fn exits() {
    if labtest::order().is_for_program {
        labtest::run(|_| std::process::exit(0));
    }
}

#[test]
fn warns() {
    if labtest::order().is_for_program {
        labtest::run(|run| {
            eprintln!("warning: any code can print this");
            for _ in 0..2 {
                run.warn("it is odd");
            }
            run.not_exercised("no luck");
            run.skipped("not here");
            run.check_relaxed(&labtest::rules::COMMIT, "too dark");
        });
    }
}

/// The result that a grader receives for one seed of `test`, with these variables set. No oracle watches in the run
/// itself.
pub(crate) fn judged(test: &str, variables: &[&str]) -> Outcome {
    judged_with(Order::default(), "all", test, variables)
}

pub(crate) fn reviewed() -> Order {
    Order { is_reviewed: true, ..Order::default() }
}

/// Like [`judged`], with an order, and switches off only the oracles of these `rules`.
pub(crate) fn judged_with(order: Order, rules: &str, test: &str, variables: &[&str]) -> Outcome {
    let request = Request { nonce: *b"sixteen bytes...", seeds: vec![5], order };
    let (mut ours, theirs) = UnixStream::pair().unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", test]).env(VARIABLE, VERSION.to_string()).env("LAB_WITHOUT", rules);
    command.envs(variables.iter().map(|name| (name, "1")));
    command.stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = command.spawn().unwrap();
    drop(command);
    ours.write_all(&request.encode().unwrap()).unwrap();
    let mut answers = std::iter::repeat_with(|| Message::read(&mut ours, request.nonce));
    let answer = answers.find(|answer| !matches!(answer, Ok(Message::Waiting)));
    child.wait().unwrap();
    let Some(Ok(Message::Outcome(outcome))) = answer else { panic!("{answer:?}") };
    *outcome
}

#[test]
fn a_pass_that_the_record_contradicts_is_a_failure() {
    let Outcome { status, text, .. } = judged("review::votes_twice", &[]);
    assert_eq!(status, Status::Passed, "the run detects nothing: {text}");
    let Outcome { status, text, .. } = judged_with(reviewed(), "all", "review::votes_twice", &[]);
    assert_eq!(status, Status::Failed, "{text}");
    for part in ["passed by its own account", "voted twice in term 7", "rule one-vote-per-term: "] {
        assert!(text.contains(part), "{part:?} is missing in: {text}");
    }
}

#[test]
fn a_run_that_is_scored_by_rule_continues_but_cannot_hide_its_violation() {
    let by_rule = Order { scores_by_rule: true, ..reviewed() };
    let result = judged_with(by_rule.clone(), "heartbeats", "review::votes_twice", &[]);
    assert_eq!(result.status, Status::Passed, "{}", result.text);
    let tolerated = result.notes.tolerated;
    assert!(
        matches!(&tolerated[..], [it] if it.rule == "one-vote-per-term" && it.headline.contains("voted twice"))
    );
    assert_eq!(judged_with(reviewed(), "heartbeats", "review::votes_twice", &[]).status, Status::Failed);
    let Outcome { status, text, .. } = judged_with(by_rule, "all", "review::votes_twice", &[]);
    assert!(status == Status::Failed && text.contains("passed by its own account"), "{text}");
}

#[test]
fn the_log_of_a_failure_is_attached_on_request() {
    let order = Order { attaches_log: true, ..Order::default() };
    let Outcome { violation, log, .. } = judged_with(order, "heartbeats", "review::votes_twice", &[]);
    let (violation, log) = violation.zip(log).expect("it was asked for");
    assert!(violation.headline().contains("voted twice") && log.len() > 100, "{log}");
}

/// Regression test: graders saw "failed after 0.5 s" as the cause of every run that was ended by a limit or by a call
/// of `exit`.
#[test]
fn the_record_of_a_run_that_ended_early_names_the_cause() {
    let Outcome { status, text, violation, .. } = judged("review::exits", &[]);
    assert_eq!(status, Status::Failed, "{text}");
    let violation = violation.unwrap();
    let cause = "the test's process ended before the test: a thread called `process::exit(0)`";
    assert_eq!(violation.headline(), cause);
    assert!(text.contains("after 0.000 s:\n") && text.contains(cause), "{text}");
}

/// Regression test: warnings were only printed, so `cargo lab` and the grader never saw them.
#[test]
fn warnings_and_relaxed_checks_reach_a_program() {
    let result = judged("review::warns", &[]);
    assert_eq!(result.status, Status::Passed, "{}", result.text);
    let warnings = result.notes.warnings;
    let warnings: Vec<_> = warnings.iter().map(|warning| (warning.kind, &*warning.text)).collect();
    let expected = [
        (WarningKind::Suspicious, "it is odd"),
        (WarningKind::NotExercised, "no luck"),
        (WarningKind::Skipped, "not here"),
    ];
    assert_eq!(warnings, expected);
    assert_eq!(
        result.notes.relaxed,
        [suite_protocol::RelaxedCheck { rule: "commit-rule".into(), why: "too dark".into() }]
    );
}
