//! A test whose name begins with `advice_` only warns.

use std::sync::Mutex;
use std::{env, thread};

use labtest::{Run, rules};
use suite_protocol::Status;

use crate::review::{judged_with, reviewed};

const FAILURES: [&str; 4] = ["PANICS", "DEADLOCKS", "ABORTS", "BREAKS_A_RULE"];

fn fail(run: &Run, how: &str) {
    match how {
        "PANICS" => drop(thread::spawn(|| panic!("no idea")).join()),
        "DEADLOCKS" => {
            let lock = Mutex::new(());
            let _twice = (lock.lock(), lock.lock());
        }
        "ABORTS" => std::process::abort(),
        _ => run.object(rules::COMMIT.broken("too early".into())),
    }
}

#[test]
fn advice_on_anything() {
    if let Some(how) = FAILURES.into_iter().find(|how| env::var_os(how).is_some()) {
        labtest::run(move |run| fail(run, how));
    }
}

#[test]
fn any_failure_of_an_advice_test_is_a_warning() {
    for how in FAILURES {
        let result = judged_with(reviewed(), "all", "advice::advice_on_anything", &[how]);
        let is_warned = result.notes.warnings.iter().any(|warning| warning.text.contains("only warns"));
        assert!(result.status == Status::Passed && is_warned, "{how}: {result:?}");
    }
}
