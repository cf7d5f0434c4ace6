//! A preflight: a run that examines the code under test once, for all tests and seeds.

use std::env;
use std::fs::{self, File};
use std::io::Write;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use labsim_protocol::variable::{PREFLIGHT_CACHE, PREFLIGHT_RESULT};

use super::child;
use super::child_messages::Task;

/// Tells a child process to make the preflight.
const REQUEST: &str = "LABSIM_PREFLIGHT";
/// Tells a run that the code under test has made its preflight fail.
const CRASHED: &str = "LABSIM_PREFLIGHT_CRASHED";
/// Maximum length of a result, in characters. The system limits the length of a variable.
const RESULT_MAX: usize = 2000;

/// A record of a preflight is `BEGIN key END`, followed by `result END`, by [`CRASHED`], or by nothing if it
/// was stopped.
const BEGIN: char = '\x01';
const END: char = '\0';

/// Limit of real time. All runs wait for the preflight, which normally takes milliseconds.
pub(super) const WALL_MAX: Duration = Duration::from_secs(10);

/// Whether this process was started to make the preflight.
pub(super) fn is_requested() -> bool {
    env::var_os(REQUEST).is_some()
}

/// Makes the preflight `key` in a child process of `test`, unless its result is known. Returns the variable that the
/// runs need in order to see the result.
pub(super) fn variable(key: &str, test: &str) -> Option<(&'static str, String)> {
    static RECORDS: Mutex<String> = Mutex::new(String::new());
    if preflight_result().is_some() {
        return None;
    }
    let mut records = RECORDS.lock().unwrap_or_else(PoisonError::into_inner);
    // A cache that cannot be read or written only costs time.
    let cache = env::var_os(PREFLIGHT_CACHE);
    records.extend(cache.as_ref().and_then(|cache| fs::read_to_string(cache).ok()));
    let head = format!("{BEGIN}{key}{END}");
    if !records.contains(&head) {
        let record = format!("{head}{}", run(key, test));
        let _ = cache.map(|cache| File::options().append(true).open(cache)?.write_all(record.as_bytes()));
        records.push_str(&record);
    }
    match records.split_once(&head)?.1.split(BEGIN).next()? {
        CRASHED => Some((CRASHED, "1".to_owned())),
        rest => Some((PREFLIGHT_RESULT, rest.strip_suffix(END)?.to_owned())),
    }
}

/// Returns the part of the record that follows its key.
fn run(key: &str, test: &str) -> String {
    // The seed is fixed, so that the replay of a run gets the same result.
    let task = Task { test: test.to_owned(), seed: 0, record: false, locks: Vec::new() };
    // The output is never shown, and one backtrace takes longer than the whole preflight.
    let variables = [(REQUEST, key.to_owned()), ("RUST_BACKTRACE", "0".to_owned())];
    let begun = Instant::now();
    let ended = child::run(&task, WALL_MAX, &variables);
    if ended.finished.ok {
        return ended.finished.text.replace([BEGIN, END], "").chars().take(RESULT_MAX).chain([END]).collect();
    }
    // A slow or full machine may be the reason for any other end.
    let has_crashed = ended.has_exited() && begun.elapsed() < WALL_MAX;
    if has_crashed { CRASHED.to_owned() } else { String::new() }
}

/// Whether this run's preflight has failed by itself, and not for lack of time or memory on this machine. Call it as an
/// [observer](crate::observe).
pub fn preflight_has_crashed() -> bool {
    env::var_os(CRASHED).is_some()
}

/// The text that this run's [preflight](crate::Test::preflight) has returned, cut to 2,000 characters. `None` if the
/// preflight has failed, or if there was none. Call it as an [observer](crate::observe).
pub fn preflight_result() -> Option<String> {
    env::var(PREFLIGHT_RESULT).ok()
}
