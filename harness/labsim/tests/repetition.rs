//! A failed run is repeated with a record of its lines, and failures with one cause share a report.
//!
//! Tests named `bad_...` fail when an outer test below runs them. Otherwise they do nothing.

mod common;

use std::hint::black_box;
use std::process::Command;
use std::thread;

use common::{fails_saying, is_inner};
use labsim::{Finding, RunFailure, Test, coverage};

#[global_allocator]
static ALLOC: labsim::Alloc = labsim::Alloc;

const FIRST_LINE: u32 = line!() + 2;
#[inline(never)]
fn choose(is_odd: bool) {
    if is_odd {
        thread::yield_now();
    } else {
        drop(black_box(String::from("even")));
    }
}

/// Says whether each branch of [`choose`] was recorded.
fn branches() -> String {
    coverage::result().map_or_else(str::to_owned, |record| {
        let lines = || record.stretches.iter().flat_map(|stretch| &stretch.lines);
        format!("{:?}", [2, 4].map(|offset| lines().any(|line| line.number == FIRST_LINE + offset)))
    })
}

fn bad(name: &str, body: fn()) {
    if !is_inner() {
        return;
    }
    if labsim::repetition().is_some() {
        let lines = || (0, (FIRST_LINE..FIRST_LINE + 6).collect());
        coverage::begin(&mut |path| path.ends_with("repetition.rs").then(lines), Vec::new()).unwrap();
    }
    let finding = || {
        let (symptom, headline) = ("odd".to_owned(), "it is odd".to_owned());
        Some(Finding { symptom, headline, repeat_with: Some(String::new()), ..Finding::default() })
    };
    let test = Test::new(name).finding(finding);
    test.after(|report| report.result = Err(RunFailure::Reported(format!("recorded: {}\n", branches()))))
        .run(move |_| {
            body();
            String::new()
        });
}

#[test]
fn bad_odd() {
    bad("bad_odd", || thread::spawn(|| choose(black_box(true))).join().unwrap());
}

#[test]
fn bad_odd_again() {
    bad("bad_odd_again", || choose(black_box(true)));
}

#[test]
fn bad_other_run() {
    bad("bad_other_run", || {
        labsim::repetition().into_iter().for_each(|_| thread::spawn(|| {}).join().unwrap())
    });
}

#[test]
fn the_second_run_has_the_lines_that_ran_and_no_others() {
    if labsim::unsupported().is_none() {
        fails_saying("bad_odd", &[], &["recorded: [true, false]"]);
    }
}

#[test]
fn a_second_run_that_differs_is_not_shown() {
    if labsim::unsupported().is_none() {
        let again = fails_saying("bad_other_run", &[], &["a second run of this seed differed"]);
        assert!(!again.text.contains("recorded: ["), "{}", again.text);
    }
}

#[test]
fn one_cause_has_one_report_and_is_listed_last() {
    let mut command = Command::new(std::env::current_exe().unwrap());
    let ended = command.args(["bad_odd", "--test-threads=1"]).env("LABSIM_INNER", "1").output().unwrap();
    let text = [ended.stdout, ended.stderr].map(|bytes| String::from_utf8(bytes).unwrap()).concat();
    assert_eq!(text.matches("recorded: ").count(), 1, "{text}");
    assert!(text.contains("like bad_odd: it is odd"), "{text}");
    assert!(
        text.trim_end().ends_with("with 1 cause:\n   2 tests  bad_odd: it is odd\nnext: cargo test bad_odd"),
        "{text}"
    );
}
