//! A failed run is repeated with a record of its lines, and failures of one kind share a report.
//!
//! Tests named `bad_...` fail when an outer test below runs them. Otherwise they do nothing.

#[path = "../../labsim/tests/common/mod.rs"]
mod common;

use std::fs::File;
use std::hint::black_box;
use std::io::Write;
use std::process::Command;
use std::thread;

use common::{again, fails_saying, is_inner};
use labsim::{RunFailure, RunReport, coverage};
use suite_protocol::counterexample::Counterexample;
use suite_protocol::{FailureSummary, Outcome, Preflight, Sealed};
use test_runner::order;
use test_runner::process::{Searched, Test, search_with};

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

/// Ends the process of this run, as the system would.
fn signal_this_process(signal: &str) {
    Command::new("sh").args(["-c", &format!("kill -{signal} $PPID; sleep 60")]).status().unwrap();
}

fn kill_this_process() {
    signal_this_process("KILL");
}

/// The request that an earlier run has left for this one.
fn repetition() -> Option<String> {
    labsim::observe(|| order().repetition.as_ref()?.open())
}

/// A test whose runs get their summary from `after`.
fn summarised(name: &str, after: impl FnOnce(&mut RunReport<String>) -> FailureSummary + 'static) -> Test {
    let after = Box::new(|report: &mut _| Outcome { summary: Some(after(report)), ..Outcome::default() });
    Test { after, ..Test::new(name) }
}

fn fail(test: Test) {
    test.run(Box::new(|_| labsim::fail(String::new())));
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
    if repetition().is_some() {
        let lines = || (0, (FIRST_LINE..FIRST_LINE + 6).collect());
        coverage::begin(&mut |path| path.ends_with("repetition.rs").then(lines), Vec::new()).unwrap();
    }
    let test = summarised(name, |report| {
        let draft = if test_cluster::order::is_draft() { ", in a draft" } else { "" };
        report.result = Err(RunFailure::Reported(format!("recorded: {}{draft}\n", branches())));
        let (symptom, headline) = ("odd".to_owned(), "it is odd".to_owned());
        FailureSummary { symptom, headline, repeat_with: Some(Sealed::new(&"")), ..FailureSummary::default() }
    });
    test.run(Box::new(move |_| {
        body();
        String::new()
    }));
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
    bad("bad_other_run", || repetition().into_iter().for_each(|_| thread::spawn(|| {}).join().unwrap()));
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

/// Only its first repetition calls `departure`. Like a harness, it replaces each result with a report, which names
/// the run that it comes from.
fn bad_with_fallback(name: &str, departure: fn()) {
    if !is_inner() {
        return;
    }
    let run = || repetition().unwrap_or_else(|| "first run".to_owned());
    let test = summarised(name, move |report| {
        report.result = Err(RunFailure::Reported(format!("report of the {}\n", run())));
        let request = |text: &str| repetition().is_none().then(|| Sealed::new(&text));
        FailureSummary {
            repeat_with: request("departure"),
            fallback: request("fallback"),
            ..FailureSummary::default()
        }
    });
    test.run(Box::new(move |_| {
        if labsim::observe(run) == "departure" {
            departure();
        }
        labsim::fail(String::new())
    }));
}

#[test]
fn bad_repetition_differs() {
    bad_with_fallback("bad_repetition_differs", || thread::spawn(|| {}).join().unwrap());
}

#[test]
fn bad_repetition_is_late() {
    bad_with_fallback("bad_repetition_is_late", || {
        loop {
            black_box(());
        }
    });
}

#[test]
fn bad_repetition_is_killed() {
    bad_with_fallback("bad_repetition_is_killed", kill_this_process);
}

/// Regression test: on a very slow machine, the fallback blamed a correct `inspect()` for the difference.
#[test]
fn the_fallback_follows_a_run_that_differs_but_none_that_was_cut_off() {
    if labsim::unsupported().is_none() {
        fails_saying("bad_repetition_differs", &[], &["report of the fallback"]);
        let says = ["report of the first run", "or was cut off, so the report lacks"];
        fails_saying("bad_repetition_is_killed", &[], &says);
        fails_saying("bad_repetition_is_late", &[("LAB_TIMEOUT", "2")], &says);
    }
}

/// The standard output and the standard error of the failing tests that these arguments select.
fn output_of(arguments: &[&str]) -> [String; 2] {
    let mut command = Command::new(std::env::current_exe().unwrap());
    let ended = command.args(arguments).arg("--test-threads=1").env("LABSIM_INNER", "1").output().unwrap();
    assert_eq!(ended.status.code(), Some(101));
    [ended.stdout, ended.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
}

#[test]
fn the_first_failure_is_announced_and_the_shortest_run_is_reported_last() {
    if labsim::unsupported().is_some() {
        return;
    }
    let [out, errors] = output_of(&["bad_odd"]);
    assert_eq!(errors.matches("FAILED").count(), 1, "{errors}");
    assert!(errors.contains("bad_odd FAILED: it is odd\n"), "{errors}");
    let (tests, closing) = out.split_once("\ntest result: FAILED").unwrap();
    assert!(!tests.contains("recorded: "), "{out}");
    let heading = "2 tests failed, with 1 kind of failure\n\n==== kind 1, in 2 tests ====\n\
                  bad_odd_again: FAILED with seed ";
    let (_, rest) = closing.split_once(heading).expect(&out);
    let (_seed, report) = rest.split_once('\n').unwrap();
    assert!(report.starts_with("recorded: [true, false]\nnext: "), "{out}");
    assert!(report.ends_with("--exact bad_odd_again\n"), "{out}");
}

#[test]
fn bad_lost_process() {
    bad("bad_lost_process", || signal_this_process("FPE"));
}

/// Its name puts it after `bad_odd`.
#[test]
fn bad_terminated() {
    bad("bad_terminated", kill_this_process);
}

#[test]
fn failures_are_reported_although_a_later_test_is_not_judged() {
    if labsim::unsupported().is_none() {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["bad_odd", "bad_terminated", "--test-threads=1"]).env("LABSIM_INNER", "1");
        let ended = command.output().unwrap();
        let [out, errors] = [ended.stdout, ended.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        assert_eq!(ended.status.code(), Some(3));
        assert!(out.contains("2 tests failed, with 1 kind of failure"), "{out}");
        assert!(errors.contains("bad_terminated: NOT JUDGED: killed"), "{errors}");
    }
}

#[test]
fn a_run_that_has_lost_its_process_is_counted_among_the_kinds() {
    if labsim::unsupported().is_none() {
        let [out, _] = output_of(&["bad_odd", "bad_lost_process"]);
        assert!(out.contains("3 tests failed, with 2 kinds of failure"), "{out}");
    }
}

/// Fails with its name as its symptom. Its report says what it got from the search. Only `bad_kind_told` has a
/// counterexample, and only `bad_kind_with_cause` a cause.
fn bad_kind(name: &'static str) {
    if !is_inner() {
        return;
    }
    search_with(|test, _| if test == "bad_kind_told" { found() } else { Searched::Skipped });
    fail(summarised(name, move |_| {
        let excerpt = Some(format!("{name}: {:?}", order().counterexample.as_ref().map(|found| &found.text)));
        let has_cause = name == "bad_kind_with_cause";
        FailureSummary { symptom: name.to_owned(), excerpt, has_cause, ..FailureSummary::default() }
    }));
}

fn found() -> Searched {
    Searched::Found(Box::new(Counterexample {
        is_same: true,
        text: "moves".into(),
        ..Counterexample::default()
    }))
}

/// The run that is to write its report loses its process.
#[test]
fn bad_without_report() {
    if !is_inner() {
        return;
    }
    search_with(|_, _| found());
    fail(summarised("bad_without_report", |_| {
        if order().counterexample.is_some() {
            kill_this_process();
        }
        let (symptom, excerpt) = ("lost".to_owned(), Some("the first excerpt".to_owned()));
        FailureSummary { symptom, excerpt, is_root: true, ..FailureSummary::default() }
    }));
}

#[test]
fn an_excerpt_says_that_a_second_run_was_lost() {
    if labsim::unsupported().is_none() {
        let [out, _] = output_of(&["bad_without_report", "bad_lost_process"]);
        assert!(out.contains("the first excerpt\nnote: a second run of this seed differed"), "{out}");
    }
}

#[test]
fn bad_kind_bare() {
    bad_kind("bad_kind_bare");
}

#[test]
fn bad_kind_told() {
    bad_kind("bad_kind_told");
}

#[test]
fn bad_kind_with_cause() {
    bad_kind("bad_kind_with_cause");
}

#[test]
fn the_clearest_kind_leads() {
    if labsim::unsupported().is_none() {
        for (tests, first) in [
            (&["bad_kind_bare", "bad_kind_told"][..], "bad_kind_told: Some(\"moves\")"),
            (&["bad_kind_"], "bad_kind_with_cause: None"),
        ] {
            let [out, _] = output_of(tests);
            let (_, report) = out.split_once("==== kind 1, in 1 test ====\n").unwrap();
            assert_eq!(report.lines().nth(1), Some(first), "{out}");
        }
    }
}

#[test]
fn no_report_comes_from_a_draft() {
    for arguments in [&["bad_odd"][..], &["bad_odd_again"], &["--exact", "bad_odd", "bad_odd_again"]] {
        let [out, _] = output_of(arguments);
        assert!(out.contains("recorded: ") && !out.contains("a draft"), "{out}");
    }
}

#[test]
fn tests_that_are_selected_by_their_exact_names_print_their_own_reports() {
    let [out, errors] = output_of(&["--exact", "bad_odd", "bad_odd_again"]);
    let (tests, closing) = out.split_once("\ntest result: FAILED").unwrap();
    assert_eq!(tests.matches("to see it again").count(), 2, "{out}");
    assert!(!closing.contains("kind") && !errors.contains("FAILED"), "{out}{errors}");
}

#[test]
fn the_announcement_leaves_the_verdict_beside_the_name_of_its_test() {
    let mut merged = Command::new("sh");
    merged.args(["-c", "\"$0\" bad_odd --test-threads 1 2>&1"]).arg(std::env::current_exe().unwrap());
    if labsim::unsupported().is_none() {
        let out = String::from_utf8(merged.env("LABSIM_INNER", "1").output().unwrap().stdout).unwrap();
        assert!(out.contains("(reports follow the last test)\ntest bad_odd ... FAILED\n"), "{out}");
    }
}

/// The file to which each counted run of [`bad_wasteful`] adds a sign.
const RUNS_FILE: &str = "RUNS_FILE";

fn bad_wasteful(name: &str, is_counted: bool) {
    let Some(file) = std::env::var_os(RUNS_FILE) else { return };
    let test = summarised(name, move |_| {
        if is_counted {
            File::options().append(true).create(true).open(file).unwrap().write_all(b"+").unwrap();
        }
        let repeat_with = repetition().is_none().then(|| Sealed::new(&""));
        FailureSummary { repeat_with, is_provisional: true, is_root: true, ..FailureSummary::default() }
    });
    fail(Test { seeds: 4, ..test });
}

#[test]
fn bad_waste_1() {
    bad_wasteful("bad_waste_1", false);
}

#[test]
fn bad_waste_2() {
    bad_wasteful("bad_waste_2", true);
}

/// Both runs are equally long, so the first test stands for the cause.
#[test]
fn after_a_failure_a_test_that_names_its_mistake_at_the_first_seed_makes_no_further_runs() {
    if labsim::unsupported().is_some() {
        return;
    }
    let file = std::env::temp_dir().join(format!("labsim-runs-{}", std::process::id()));
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["bad_waste", "--test-threads=1"]).env("LABSIM_INNER", "1").env(RUNS_FILE, &file);
    command.output().unwrap();
    let runs = std::fs::read_to_string(&file).unwrap();
    std::fs::remove_file(file).unwrap();
    assert_eq!(runs, "+");
}

/// `END` says how its preflight ends.
#[test]
fn has_preflight() {
    let preflight = || {
        match std::env::var("END").as_deref() {
            Ok("panic") => panic!("as told"),
            Ok("kill") => kill_this_process(),
            _ => {}
        }
        Preflight::Passed
    };
    let test =
        Test { preflight: Some(("key".to_owned(), Box::new(preflight))), ..Test::new("has_preflight") };
    test.run(Box::new(|_| format!("seen={:?} ", order().preflight)));
}

#[test]
fn a_run_learns_whether_its_preflight_has_crashed() {
    for (end, seen) in [("return", "Some(Passed)"), ("panic", "Some(Unfinished(")] {
        assert!(again("has_preflight", &[("END", end)]).value("seen").starts_with(seen), "{end}");
    }
}

/// Otherwise code that strains the machine could escape its preflight.
#[test]
fn a_test_whose_preflight_is_killed_is_not_judged() {
    let again = fails_saying("has_preflight", &[("END", "kill")], &["NOT JUDGED: killed"]);
    assert!(!again.text.contains("seen="), "{}", again.text);
}
