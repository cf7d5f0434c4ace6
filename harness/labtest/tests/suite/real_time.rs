//! In real time, a failed test gets a second run only if a busy machine can explain the failure. The output ends with
//! the checks that were left out.
#![allow(non_snake_case)]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use labtest::{ClientHost, Cluster, Limit, Run, Violation, rules};

use crate::voter::{Voter, cluster, voter};

/// The directory in which the two inner tests meet. Its extension says how the second one fails.
const PLACE: &str = "LABTEST_PLACE";

const NO_TIME: Limit = Limit::time("no time", Duration::ZERO, ["", ""]);

/// Blocks until both inner tests are running.
fn meet(run: &Run, place: &Path, own: &str, other: &str) {
    fs::write(place.join(own), "").unwrap();
    run.must(Limit::TEST, || place.join(other).exists().then_some(()), || "it is alone".into());
}

#[test]
fn inner_relaxed_7A() {
    let Some(place) = env::var_os(PLACE).map(PathBuf::from) else { return };
    labtest::run(move |run| {
        meet(run, &place, "relaxes", "fails");
        run.check_relaxed(&rules::KILL_ENDS, "too dark");
    });
}

#[test]
fn inner_fails_once_7B() {
    let Some(place) = env::var_os(PLACE).map(PathBuf::from) else { return };
    labtest::run(move |run| {
        let how = place.extension().unwrap().to_str().unwrap();
        if how == "always late" || !place.join("fails").exists() {
            meet(run, &place, "fails", "relaxes");
            fail(run, how);
        }
    });
}

fn fail(run: &Run, how: &str) {
    let text = format!("it is {how}");
    if how.ends_with("after elections") {
        let _ = voter(&cluster(run, Cluster::<Voter>::clock(), true), 0).ask(2);
    }
    match how.trim_end_matches(" after elections") {
        "late" | "always late" => run.must(NO_TIME, || None, || rules::ACKNOWLEDGED.broken(text)),
        "without progress" => run.fail_under(&rules::NO_AGREEMENT, text),
        "late with a wrong history" => {
            run.judge_afterwards(|| {
                Err(Violation { core: vec![0], ..rules::LINEARIZABLE.broken("stale".into()) })
            });
            run.fail_under(&rules::CLERKS_ANSWERED, text)
        }
        "a wrong index" => run.fail_under(&rules::START_AND_STATE, text),
        "a wrong value" => run.fail_under(&rules::LINEARIZABLE, text),
        "a refusal" => run.fail(text),
        "a wrong answer" => {
            let _clerk = ClientHost::new(run, "clerk");
            run.fail(text)
        }
        "a violation" => run.object(rules::COMMIT.broken(text)),
        _ => panic!("{text}"),
    }
}

/// Runs both inner tests side by side, and checks the verdict and the last lines.
fn assert_verdict(how: &str, passes: bool) {
    let place = env::temp_dir().join(format!("labtest-real-time-{}.{how}", std::process::id()));
    fs::create_dir_all(&place).unwrap();
    let mut suite = Command::new(env::current_exe().unwrap());
    suite.args(["real_time::inner_", "--test-threads=2"]).env(PLACE, &place);
    suite.envs([("LAB_TIME", "real"), ("LAB_RUNS", "1"), ("LAB_TIMELINE", "never")]);
    let order = suite_protocol::Order { shares_processors: true, ..Default::default() };
    let (has_passed, text) = crate::virtual_time::output_with(&mut suite, order);
    fs::remove_dir_all(&place).unwrap();
    assert_eq!((has_passed, text.contains("passed alone")), (passes, passes), "{how}: {text}");
    assert!(text.contains(&format!("it is {how}")), "{text}");
    let (_, end) = text.split_once("rules not fully checked: ").expect(&text);
    assert!(end.contains("kill-ends-threads") && end.ends_with(": cargo lab run 7A 7B\n"), "{text}");
}

#[test]
fn a_failure_that_no_delay_explains_is_final() {
    for how in [
        "a violation after elections",
        "a panic after elections",
        "a wrong value after elections",
        "a wrong answer after elections",
        "a refusal",
        "a wrong index",
        "late with a wrong history",
    ] {
        assert_verdict(how, false);
    }
}

#[test]
fn a_failure_that_delays_explain_is_shown_and_the_run_alone_counts() {
    for how in ["late", "without progress", "a wrong index after elections", "a refusal after elections"] {
        assert_verdict(how, true);
    }
    assert_verdict("always late", false);
}

/// The tests that begin with `skipping_` do something only in the process that [`skipping`] starts.
#[test]
fn skipping_needs_virtual_time_7C() {
    if env::var_os(PLACE).is_some() {
        labtest::needs_virtual_time("it stops threads");
        labtest::run(|_| {});
    }
}

#[test]
fn skipping_nothing_7C() {}

#[test]
fn skipping_late_7D() {
    if env::var_os(PLACE).is_some() {
        labtest::run(|run| run.skipped("not here"));
    }
}

/// The exit code and the output of this program with these arguments.
fn skipping(time: &str, arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(env::current_exe().unwrap());
    let output =
        command.args(arguments).envs([("LAB_TIME", time), ("LAB_RUNS", "1"), (PLACE, "")]).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn a_test_that_did_not_run_is_never_ok() {
    const TEST: &str = "real_time::skipping_needs_virtual_time_7C";
    let ignored = format!("test {TEST} ... ignored, skipped in real time: it stops threads");
    for (time, arguments, code, part) in [
        ("real", &["real_time::skipping_n"][..], 0, &*ignored),
        ("real", &["real_time::skipping_n"], 0, "1 passed"),
        ("sim", &["real_time::skipping_n"], 0, "2 passed"),
        ("real", &["skipping_needs_virtual_time"], 3, "NOT RUN"),
        ("real", &["--exact", TEST], 3, "NOT RUN"),
        ("real", &["--exact", TEST, "--ignored"], 3, "NOT RUN"),
        ("real", &["--list", "--ignored", "--format", "terse", "skipping_"], 0, &format!("{TEST}: test\n")),
        ("real", &["real_time::skipping_late"], 101, "NOT RUN: not here"),
    ] {
        let (actual, text) = skipping(time, arguments);
        assert!(actual == code && text.contains(part), "{time} {arguments:?} ended with {actual}: {text}");
    }
}
