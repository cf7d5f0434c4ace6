//! Reads the filters on the command line: whether they name an optional lab, and whether they have the name of a lab in
//! lower case. Cargo would accept that as a filter, but would select the wrong tests.

use std::io::{self, Write as _};
use std::sync::Once;
use std::{env, process};

use crate::name::TestName;

/// The exit code of a test program if a test has failed.
const FAILED: i32 = 101;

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

/// Ends the process with an error if a word of its command line differs from the name of the test's lab only in case.
/// `cargo test 2b` would run only the few tests of `lab_2b.rs`, and all of them might pass.
pub(super) fn refuse_miswritten_lab(test: TestName) {
    static ONCE: Once = Once::new();
    if let Some((word, lab)) = miswritten_lab(test.short(), env::args().skip(1)) {
        ONCE.call_once(|| {
            // `eprintln` would not be shown before the end of the test.
            let _ = writeln!(io::stderr(), "\nerror: there is no lab `{word}`; did you mean `{lab}`?");
            process::exit(FAILED);
        });
    }
}

/// The miswritten word, and the lab's name as it ends the names of its tests.
fn miswritten_lab(test: &str, mut words: impl Iterator<Item = String>) -> Option<(String, &str)> {
    let (_, lab) = test.rsplit_once('_')?;
    let is_lab = lab.contains(char::is_uppercase) && !lab.contains(char::is_lowercase);
    let is_meant = |word: &String| {
        let word = word.trim_matches('_');
        word != lab && word.eq_ignore_ascii_case(lab)
    };
    words.find(|word| is_lab && is_meant(word)).map(|word| (word, lab))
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

    #[test]
    fn only_the_name_of_a_lab_in_the_wrong_case_is_refused() {
        let refused = |test, words: &str| miswritten_lab(test, words.split(' ').map(str::to_owned)).is_some();
        for words in ["2b", "--nocapture _2b", "agree 2b_"] {
            assert!(refused("basic_agree_2B", words), "{words}");
        }
        for words in ["2B", "_2B", "lab_2b", "lab_2b::", "2a", "--exact lab_2b::basic_agree_2B"] {
            assert!(!refused("basic_agree_2B", words), "{words}");
        }
        assert!(refused("one_client_L0", "l0") && !refused("that_is_It", "it") && !refused("alone", "ALONE"));
    }
}
