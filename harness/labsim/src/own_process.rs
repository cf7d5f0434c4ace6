//! Gives a test of this crate a process of its own. The unit tests and those in `tests` share this file.

use std::any::type_name;
use std::env;
use std::process::Command;

const ALONE: &str = "LABSIM_ALONE";

/// Runs the test function that contains this closure again in a new process, and calls the closure only there.
///
/// A test that calls `labsim::run` needs this. The standard library takes one lock whenever a thread starts or ends,
/// and the run would not notice when another test's thread releases it. For the same reason, the test's own threads
/// must have started before the run does.
pub(crate) fn alone<F: FnOnce()>(test: F) {
    if env::var_os(ALONE).is_some() {
        return test();
    }
    let function = type_name::<F>().trim_end_matches("::{{closure}}");
    let (_crate, name) = function.split_once("::").expect("the path of a test function");
    let output = Command::new(env::current_exe().expect("this executable"))
        .args(["--exact", name, "--nocapture"])
        .env(ALONE, "1")
        .output()
        .expect("the test binary runs again");
    let stdout = String::from_utf8_lossy(&output.stdout);
    print!("{stdout}{}", String::from_utf8_lossy(&output.stderr));
    assert!(
        output.status.success() && stdout.contains(" 1 passed"),
        "{name} did not pass in its own process"
    );
}
