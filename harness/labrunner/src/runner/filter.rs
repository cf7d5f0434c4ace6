//! Reads the filters on the command line: whether they name an optional lab, and whether they must be
//! translated.

use std::io::{self, Write as _};
use std::sync::Once;
use std::{env, process};

use crate::name::TestName;

/// The exit code of a test program if a test has failed.
pub(super) const FAILED: i32 = 101;

/// Whether a test of an optional lab must return at once: the solution has not begun the lab, and no filter on the
/// command line has the lab's name. In that case it prints that the test is skipped. Call it before the run.
///
/// `cargo lab` and the grader start each test by its full name, so they never get a skipped test. So does nextest,
/// whatever its user asked for; under nextest a lab that is not begun is always skipped.
pub fn skips_optional(name: TestName, is_begun: bool) -> bool {
    let lab = name.short().rsplit('_').next().unwrap_or_default();
    if is_begun || (env::var_os("NEXTEST").is_none() && is_named(lab, env::args().skip(1))) {
        return false;
    }
    // `eprintln` is not shown for a test that passes.
    let note = format!("{name}: skipped: the optional lab {lab} is not begun; `cargo test {lab}` runs it\n");
    let _ = io::stderr().write_all(note.as_bytes());
    true
}

/// The filter for a test's whole lab, such as `2B`. For a test that belongs to no lab, it is the name.
pub(super) fn lab_or_name(test: &str) -> &str {
    test.rsplit('_').next().filter(|last| last.contains(char::is_uppercase)).unwrap_or(test)
}

/// Whether a filter among the words of a command line contains the name of a lab, in any letter case.
fn is_named(lab: &str, mut words: impl Iterator<Item = String>) -> bool {
    while let Some(word) = words.next() {
        if word == "--skip" || word == "--logfile" {
            words.next();
        } else if !word.starts_with('-') && word.to_ascii_uppercase().contains(lab) {
            return true;
        }
    }
    false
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
    let Some(root) = directory.ancestors().find(|it| it.join("harness/labindex").is_dir()) else {
        return Ok(None);
    };
    let meant = labindex::translate(root, &typed).map_err(io::Error::other)?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_filter_with_its_name_asks_for_an_optional_lab() {
        let asks = |words: &str| is_named("7X", words.split(' ').map(str::to_owned));
        for words in ["7X", "--nocapture _7X", "7A 7X", "--exact basics::add_7X", "lab_7x::", "--skip add 7X"]
        {
            assert!(asks(words), "{words}");
        }
        for words in ["", "7", "add", "--skip 7X", "--skip=7X 7", "--logfile 7x.txt"] {
            assert!(!asks(words), "{words}");
        }
    }
}
