//! A preflight: a run that examines the code under test once, for all tests and seeds of a process.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::child;
use super::child_messages::Task;

/// Tells a child process to make the preflight.
const REQUEST: &str = "LABSIM_PREFLIGHT";
/// Gives the preflight's result to the other child processes.
const RESULT: &str = "LABSIM_PREFLIGHT_RESULT";
/// Maximum length of a result, in characters. The system limits the length of a variable.
const RESULT_MAX: usize = 2000;

/// Limit of real time. All runs wait for the preflight, which normally takes milliseconds.
pub(super) const WALL_MAX: Duration = Duration::from_secs(10);

/// Whether this process was started to make the preflight.
pub(super) fn is_requested() -> bool {
    std::env::var_os(REQUEST).is_some()
}

/// Makes the preflight `key` in a child process of `test`, unless another test has done so. Returns the variable
/// that carries its result, if it has one.
pub(super) fn variable(key: &str, test: &str) -> Option<(&'static str, String)> {
    static RESULTS: Mutex<BTreeMap<String, Option<String>>> = Mutex::new(BTreeMap::new());
    let mut results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
    let result = results.entry(key.to_owned()).or_insert_with(|| {
        // The seed is fixed, so that the replay of a run gets the same result.
        let task = Task { test: test.to_owned(), seed: 0, record: false, locks: Vec::new() };
        // The output is never shown, and one backtrace takes longer than the whole preflight.
        let variables = [(REQUEST, key.to_owned()), ("RUST_BACKTRACE", "0".to_owned())];
        let finished = child::run(&task, WALL_MAX, &variables).finished;
        finished.ok.then(|| finished.text.chars().filter(|&letter| letter != '\0').take(RESULT_MAX).collect())
    });
    Some((RESULT, result.clone()?))
}

/// The text that this run's [preflight](crate::Test::preflight) has returned, cut to 2,000 characters. `None` if the
/// preflight has failed, or if there was none. Call it as an [observer](crate::observe).
pub fn preflight_result() -> Option<String> {
    std::env::var(RESULT).ok()
}
