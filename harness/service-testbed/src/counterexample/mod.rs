//! Finds a counterexample for the failure of a service: a few moves that show the same kind of failure.
//!
//! A *walk* is a scenario of random moves. The player skips those that do not apply, so every part of a walk is a walk.
//!
//! | module | content |
//! |---|---|
//! | [`draw`] | chooses the moves of a walk |
//! | [`walk`] | runs a scenario |
//! | [`simplify`] | the simpler forms of a scenario, which the shrinker tries |
//! | [`search`] | the services' part of the search |

pub(crate) mod draw;
mod search;
mod simplify;
mod walk;

use std::sync::OnceLock;

use suite_protocol::Outcome;
use test_runner::process::{Searched, search_with};
use test_runner::scenario::FailedRun;

use crate::play::Lab;
use search::ServiceWalks;

static LABS: OnceLock<&[Lab]> = OnceLock::new();

/// Lets each failed test of these labs search for a counterexample, before its report is shown.
pub fn offer_counterexamples(labs: &'static [Lab]) {
    LABS.get_or_init(|| labs);
    search_with(search);
}

fn search(test: &str, outcome: &Outcome) -> Searched {
    let lab = LABS.get().and_then(|labs| Lab::of_test(labs, test));
    let Some((lab, target)) = lab.zip(FailedRun::of(outcome)) else { return Searched::Skipped };
    test_runner::scenario::search(test, &ServiceWalks { lab, target })
}
