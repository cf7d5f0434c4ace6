//! A preflight: a run that examines the code under test once, for all tests and seeds.

use std::env;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use labsim_protocol::variable::PREFLIGHT_RESULT;

use super::briefing::Briefing;
use super::cache::{self, Record};
use super::child;
use super::child_messages::{Finished, Task};
use super::verdict::Verdict;

/// Maximum length of a result, in characters. The system limits the length of a variable.
const RESULT_MAX: usize = 2000;

/// The result of the preflight `key`, or `None` if it has crashed. Makes it in a child process of `test`, unless the
/// result is known.
///
/// If the machine keeps the preflight from a verdict, the error is its result. No run may pass then: code that strains
/// the machine on purpose would otherwise escape the check.
pub(super) fn result(key: &str, test: &str, wall_max: Duration) -> Result<Option<String>, Box<Finished>> {
    static MADE: Mutex<Vec<Record>> = Mutex::new(Vec::new());
    if let Some(given) = preflight_result() {
        return Ok(Some(given));
    }
    let mut made = MADE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = made.iter().chain(&cache::read()).find(|record| record.key == key) {
        return Ok(known.text.clone());
    }
    let record = Record { key: key.to_owned(), text: run(test, wall_max)? };
    cache::append(&record);
    made.push(record.clone());
    Ok(record.text)
}

fn run(test: &str, wall_max: Duration) -> Result<Option<String>, Box<Finished>> {
    // The seed is fixed, so that the replay of a run gets the same result.
    let task = Task { test: test.to_owned(), seed: 0, record: false, locks: Vec::new() };
    let briefing = Briefing { is_preflight: true, ..Briefing::default() };
    // The output is never shown, and one backtrace takes longer than the whole preflight.
    let variables = [briefing.variable(), ("RUST_BACKTRACE", "0".to_owned())];
    let finished = child::run(&task, wall_max, &variables).finished;
    match finished.verdict {
        // A variable cannot hold a zero byte.
        Verdict::Passed => Ok(Some(finished.text.replace('\0', "").chars().take(RESULT_MAX).collect())),
        Verdict::Failed => Ok(None),
        Verdict::Undecided(_) => Err(Box::new(finished)),
    }
}

/// Whether this run's preflight has failed. Call it as an [observer](crate::observe).
pub fn preflight_has_crashed() -> bool {
    Briefing::received().has_preflight_crashed
}

/// The text that this run's [preflight](crate::Test::preflight) has returned, cut to 2,000 characters. `None` if the
/// preflight has failed, or if there was none. Call it as an [observer](crate::observe).
pub fn preflight_result() -> Option<String> {
    env::var(PREFLIGHT_RESULT).ok()
}
