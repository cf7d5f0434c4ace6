//! `labgrade doctor`: the students' `doctor`, with an additional check of the sandbox for submissions. It fails
//! wherever the grader would grade nothing.

use std::env;
use std::io;
use std::process::ExitCode;

use lab_core::course::labs::Package;
use lab_core::doctor::{self, Finding, State};

use crate::runs::self_test::{SelfTests, prepared_suite};
use crate::sandbox::isolation::Strength;

const UNCONFINED: &str =
    "only for staff: nothing is graded, unless you trust the code and add --without-namespaces";
const NOTHING: &str = "nothing can be graded";
const MISSES_RACES: &str = "nothing is graded, unless the policy has `allow_missed_races = true`";
const NO_SELF_TEST: &str = "a race may get full marks";

/// Checks what this machine lacks for grading, and why it matters
///
/// It builds the tests of one lab, which takes minutes the first time, and checks that the simulator finds some known
/// races.
///
/// Exit code: 0 if the grader works; 1 if something necessary is missing; 2 if the check itself failed.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {}

pub(crate) fn run() -> io::Result<ExitCode> {
    // The grader's container image names its course here, and starts in another directory.
    if let Some(course) = env::var_os("LABGRADE_COURSE") {
        env::set_current_dir(course)?;
    }
    doctor::run(&[&sandbox], &|| stalls_of_image().unwrap_or_else(doctor::stalls))
}

/// In the grader's image, checks the suites that were prepared there. Returns `None` elsewhere.
fn stalls_of_image() -> Option<Finding> {
    env::var_os("LABGRADE_COURSE")?;
    let work = env::current_dir().ok()?.join("target/grade");
    let packages = Vec::from_iter(Package::all().filter(|package| prepared_suite(&work, *package).exists()));
    packages.first()?;
    let results = SelfTests::run(&work, packages, Strength::find(false).ok()?.0);
    let (found, state) = match (results.doubts(), results.staff_notes().pop()) {
        (Some(doubts), _) => (doubts, State::Missing(MISSES_RACES)),
        (None, Some(note)) => (note, State::Costs(NO_SELF_TEST)),
        (None, None) => (results.success()?, State::Good),
    };
    Some(Finding { what: "stalls", found, state })
}

fn sandbox() -> Finding {
    let (found, state) = match Strength::find(false) {
        Ok((strength, why)) => {
            let why = why.map(|why| format!(" ({why})")).unwrap_or_default();
            let state = if strength == Strength::Limits { State::Missing(UNCONFINED) } else { State::Good };
            (format!("{}{why}", strength.description()), state)
        }
        Err(error) => (error.to_string(), State::Missing(NOTHING)),
    };
    Finding { what: "sandbox", found, state }
}
