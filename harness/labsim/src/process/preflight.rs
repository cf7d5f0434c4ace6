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

/// Limit of real time. All runs wait for the preflight, which normally takes milliseconds. With half a processor,
/// a busy loop must still reach its limit of CPU time first, or every test would wait for it again.
pub(super) const WALL_MAX: Duration = Duration::from_secs(20);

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
    records.push_str(&read_cache());
    let head = format!("{BEGIN}{key}{END}");
    if !records.contains(&head) {
        let record = format!("{head}{}", run(key, test));
        append_to_cache(&record);
        records.push_str(&record);
    }
    match records.split_once(&head)?.1.split(BEGIN).next()? {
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
fn run(key: &str, test: &str) -> String {
    // The seed is fixed, so that the replay of a run gets the same result.
    let task = Task { test: test.to_owned(), seed: 0, record: false, locks: Vec::new() };
    // The output is never shown, and one backtrace takes longer than the whole preflight.
    let variables = [(REQUEST, key.to_owned()), ("RUST_BACKTRACE", "0".to_owned())];
    let begun = Instant::now();
    let ended = child::run(&task, WALL_MAX, &variables);
    // Which limit a loop reaches first depends on the machine, so each of them counts as that of real time.
    if ended.finished.has_runaway_copy {
        return String::new();
    }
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
