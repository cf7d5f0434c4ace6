//! Reads the filters on the command line, and translates them if necessary.

use std::io::{self, Write as _};
use std::sync::Once;
use std::{env, process};

/// The exit code of a test program if a test has failed.
pub(super) const FAILED: i32 = 101;

/// The filter for a test's whole lab, such as `2B`. For a test that belongs to no lab, it is the name.
pub(super) fn lab_or_name(test: &str) -> &str {
    test.rsplit('_').next().filter(|last| last.contains(char::is_uppercase)).unwrap_or(test)
}

/// If the command line needs a translation, runs this program again with it, and ends the process with that
/// result. Otherwise `cargo test 2b` would run only the few tests of `lab_2b.rs`, and `cargo test 3` would
/// run `persist3_2C`. All tests wait here, so none of the wrong ones begins.
pub(super) fn restart_if_translated() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| match restart() {
        Ok(None) => {}
        Ok(Some(status)) => process::exit(status.code().unwrap_or(FAILED)),
        Err(why) => {
            // `eprintln` would not be shown before the end of the test.
            let _ = writeln!(io::stderr(), "\nerror: {why}");
            process::exit(FAILED);
        }
    });
}

fn restart() -> io::Result<Option<process::ExitStatus>> {
    let typed: Vec<String> = env::args().skip(1).collect();
    // `cargo lab`, nextest and the grader give full names.
    if typed.is_empty() || typed.iter().any(|word| word == "--exact") {
        return Ok(None);
    }
    let directory = env::current_dir()?;
    let Some(root) = directory.ancestors().find(|it| it.join("harness/test-index").is_dir()) else {
        return Ok(None);
    };
    let meant = test_index::translate(root, &typed).map_err(io::Error::other)?;
    if meant == typed {
        return Ok(None);
    }
    writeln!(
        io::stderr(),
        "\nnote: starting again, because `{}` means `{}`",
        typed.join(" "),
        meant.join(" ")
    )?;
    process::Command::new(env::current_exe()?).args(meant).status().map(Some)
}
