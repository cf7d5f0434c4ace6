//! A preflight: a run that examines the code under test once, for all tests and seeds.

use std::env;
use std::fs::{self, File};
use std::io::Write;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use labsim_protocol::variable::{PREFLIGHT_CACHE, PREFLIGHT_RESULT};

use super::child;
use super::child_messages::{Finished, Task};
use super::verdict::Verdict;

/// Tells a child process to make the preflight.
const REQUEST: &str = "LABSIM_PREFLIGHT";
/// Tells a run that the code under test has made its preflight fail.
const CRASHED: &str = "LABSIM_PREFLIGHT_CRASHED";
/// Maximum length of a result, in characters. The system limits the length of a variable.
const RESULT_MAX: usize = 2000;

/// A record of a preflight is `BEGIN key END`, followed by `result END` or by [`CRASHED`].
const BEGIN: char = '\x01';
const END: char = '\0';

/// Whether this process was started to make the preflight.
pub(super) fn is_requested() -> bool {
    env::var_os(REQUEST).is_some()
}

/// Makes the preflight `key` in a child process of `test`, unless its result is known. Returns the variable that the
/// runs need in order to see the result.
///
/// If the machine keeps the preflight from a verdict, the error is its result. No run may pass then: code that strains
/// the machine on purpose would otherwise escape the check.
pub(super) fn variable(
    key: &str,
    test: &str,
    wall_max: Duration,
) -> Result<Option<(&'static str, String)>, Box<Finished>> {
    static RECORDS: Mutex<String> = Mutex::new(String::new());
    if preflight_result().is_some() {
        return Ok(None);
    }
    let mut records = RECORDS.lock().unwrap_or_else(PoisonError::into_inner);
    records.push_str(&read_cache());
    let head = format!("{BEGIN}{key}{END}");
    // A full disk may have cut a record of the cache short.
    let known = records.split(&head).skip(1).find_map(variable_of_record);
    if known.is_some() {
        return Ok(known);
    }
    let rest = run(key, test, wall_max)?;
    append_to_cache(&format!("{head}{rest}"));
    *records += &format!("{head}{rest}");
    Ok(variable_of_record(&rest))
}

/// Reads the part of a record that follows its key. Other records may follow it.
fn variable_of_record(rest: &str) -> Option<(&'static str, String)> {
    match rest.split(BEGIN).next()? {
        CRASHED => Some((CRASHED, "1".to_owned())),
        rest => Some((PREFLIGHT_RESULT, rest.strip_suffix(END)?.to_owned())),
    }
}

/// The texts that [`add_to_cache`] has stored under this key, in any process.
#[cfg(target_os = "linux")]
pub(super) fn cached(key: &str) -> Vec<String> {
    let (records, head) = (read_cache(), format!("{BEGIN}{key}{END}"));
    records.split(&head).skip(1).filter_map(|rest| Some(rest.split_once(END)?.0.to_owned())).collect()
}

#[cfg(target_os = "linux")]
pub(super) fn add_to_cache(key: &str, text: &str) {
    append_to_cache(&format!("{BEGIN}{key}{END}{text}{END}"));
}

/// A cache that cannot be read or written only costs time.
fn read_cache() -> String {
    env::var_os(PREFLIGHT_CACHE).and_then(|cache| fs::read_to_string(cache).ok()).unwrap_or_default()
}

fn append_to_cache(record: &str) {
    if let Some(cache) = env::var_os(PREFLIGHT_CACHE) {
        let _ =
            File::options().append(true).open(cache).and_then(|mut file| file.write_all(record.as_bytes()));
    }
}

/// Returns the part of the record that follows its key.
fn run(key: &str, test: &str, wall_max: Duration) -> Result<String, Box<Finished>> {
    // The seed is fixed, so that the replay of a run gets the same result.
    let task = Task { test: test.to_owned(), seed: 0, record: false, locks: Vec::new() };
    // The output is never shown, and one backtrace takes longer than the whole preflight.
    let variables = [(REQUEST, key.to_owned()), ("RUST_BACKTRACE", "0".to_owned())];
    let finished = child::run(&task, wall_max, &variables).finished;
    match finished.verdict {
        Verdict::Passed => {
            Ok(finished.text.replace([BEGIN, END], "").chars().take(RESULT_MAX).chain([END]).collect())
        }
        Verdict::Failed => Ok(CRASHED.to_owned()),
        Verdict::Undecided(_) => Err(Box::new(finished)),
    }
}

/// Whether this run's preflight has failed. Call it as an [observer](crate::observe).
pub fn preflight_has_crashed() -> bool {
    env::var_os(CRASHED).is_some()
}

/// The text that this run's [preflight](crate::Test::preflight) has returned, cut to 2,000 characters. `None` if the
/// preflight has failed, or if there was none. Call it as an [observer](crate::observe).
pub fn preflight_result() -> Option<String> {
    env::var(PREFLIGHT_RESULT).ok()
}
