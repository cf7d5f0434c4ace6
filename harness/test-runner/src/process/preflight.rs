//! A preflight: a run that examines the code under test once, for all tests and seeds.

use std::sync::{Mutex, PoisonError};

use labsim::process::{Children, Verdict, cache};
use suite_protocol::{Order, Preflight, Purpose, Sealed};

use super::runs::{Ran, Runs};

/// The result of the preflight `key`. Makes it in a child process of the test, unless the result is known.
///
/// If the machine keeps the preflight from a verdict, the error is its result. No run may pass then: code that strains
/// the machine on purpose would otherwise escape the check.
pub(super) fn result(key: &str, runs: &Runs) -> Result<Preflight, Box<Ran>> {
    static MADE: Mutex<Vec<(String, Preflight)>> = Mutex::new(Vec::new());
    let mut made = MADE.lock().unwrap_or_else(PoisonError::into_inner);
    let own = made.iter().find(|(known, _)| known == key).map(|(_, result)| result.clone());
    if let Some(known) = own.or_else(|| Sealed(cache::values(key).pop()?).open()) {
        return Ok(known);
    }
    let result = run(runs)?;
    cache::add(key, &Sealed::new(&result).0);
    made.push((key.to_owned(), result.clone()));
    Ok(result)
}

fn run(runs: &Runs) -> Result<Preflight, Box<Ran>> {
    // The output is never shown, and one backtrace takes longer than the whole preflight.
    let variables = vec![("RUST_BACKTRACE", "0".to_owned())];
    let children = Children { check: false, variables, ..runs.children.clone() };
    let order = Order { purpose: Purpose::Preflight, ..runs.order.clone() };
    // The seed is fixed, so that the replay of a run gets the same result.
    let ran = Ran::new(0, children.run(0, order.encode()));
    match (ran.finished.verdict, &ran.outcome.preflight) {
        (Verdict::Undecided(_), _) => Err(Box::new(ran)),
        (Verdict::Passed, Some(result)) => Ok(result.clone()),
        _ => Ok(Preflight::Unfinished("the process of its experiments has crashed".to_owned())),
    }
}
