//! A run learns whether its preflight has failed. A preflight that is killed leaves its test unjudged.

use labsim::{Test, observe, preflight_has_crashed, preflight_result};

use crate::common::{again, fails_saying};

#[test]
fn ends_as_told() {
    let preflight = || {
        match std::env::var("END").as_deref() {
            Ok("panic") => panic!("as told"),
            // SAFETY: ends this process, as a machine without memory would.
            Ok("kill") => _ = unsafe { libc::raise(libc::SIGKILL) },
            _ => {}
        }
        "done".to_owned()
    };
    Test::new("preflight::ends_as_told").preflight("key".to_owned(), preflight).run(|_| {
        observe(|| format!("seen={},{} ", preflight_result().unwrap_or_default(), preflight_has_crashed()))
    });
}

#[test]
fn only_a_preflight_that_fails_by_itself_has_crashed() {
    for (end, seen) in [("return", "done,false"), ("panic", ",true")] {
        assert_eq!(again("preflight::ends_as_told", &[("END", end)]).value("seen"), seen, "{end}");
    }
}

/// Otherwise code that strains the machine could escape its preflight.
#[test]
fn a_test_whose_preflight_is_killed_is_not_judged() {
    let again = fails_saying("preflight::ends_as_told", &[("END", "kill")], &["NOT JUDGED: killed"]);
    assert!(!again.text.contains("seen="), "{}", again.text);
}
