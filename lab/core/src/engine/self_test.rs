//! Runs a suite's self-test, which shows whether threads stall after unlocks in this build. If they do not, code with a
//! race passes its tests.

use std::collections::BTreeSet;

use suite_protocol::{Order, RelaxedCheck, SELF_TEST};

use super::launch::Running;
use super::protocol::{self, Instructions};
use super::suite::Suite;
use super::time::Time;
use crate::course::compiler::TESTED;
use crate::outcome::run::{FinishedRun, RunResult};

/// The seed of the self-test. It is fixed, so that a build always has the same result.
const SEED: u64 = 1;

/// The result of a self-test.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SelfTest {
    /// It found all its known races.
    Passed,
    /// Races may pass, for these reasons.
    Limited(Vec<String>),
    /// It had no result, for this reason.
    Inconclusive(String),
    /// The suite has none, because it is from the course's staff.
    Absent,
}

impl SelfTest {
    /// Runs the self-test of a suite in virtual time. Blocks for some hundredths of a second.
    pub(crate) fn of(suite: &Suite) -> SelfTest {
        if !suite.has(SELF_TEST) {
            return SelfTest::Absent;
        }
        let command = || suite.command(SELF_TEST, |name| name == "LAB_HANDOVER");
        SelfTest::by(|seeds, each| {
            Ok(Running::default().try_seeds(command(), &instructions(), seeds, each, || {})?.1)
        })
    }

    /// Runs a self-test with `attempt`, which is as in [`protocol::retry`].
    pub fn by(
        attempt: impl FnMut(&[u64], &mut dyn FnMut(u64, FinishedRun)) -> std::io::Result<Option<String>>,
    ) -> SelfTest {
        let mut run = FinishedRun::unknown("it did not run");
        if let Err(error) = protocol::retry(protocol::ATTEMPTS, &[SEED], attempt, |_, result| run = result) {
            return SelfTest::Inconclusive(error.to_string());
        }
        let checks = run.relaxed.into_iter();
        let reasons = Vec::from_iter(checks.filter(RelaxedCheck::is_limitation).map(|check| check.why));
        match run.result {
            RunResult::Passed if reasons.is_empty() => SelfTest::Passed,
            RunResult::Passed => SelfTest::Limited(reasons),
            _ => SelfTest::Inconclusive(run.text.lines().next().unwrap_or_default().to_owned()),
        }
    }

    /// The reasons why the suite's tests may miss races, as sentences.
    pub fn doubts(&self) -> Vec<String> {
        match self {
            SelfTest::Passed | SelfTest::Absent => Vec::new(),
            SelfTest::Limited(reasons) => reasons.clone(),
            SelfTest::Inconclusive(why) => {
                vec![format!("the simulator's self-test gave no result, so races may pass: {why}")]
            }
        }
    }
}

/// The self-test gets a pool of processors of its own, because it is too short to wait behind other runs.
pub fn instructions() -> Instructions {
    Instructions { order: Order { slots: Some(1), ..Order::default() }, variables: Vec::new() }
}

/// The usual ways to make a self-test pass.
pub fn remedy() -> String {
    format!(
        "remove any `opt-level = 0` or `target-cpu` that was added to Cargo.toml, Cargo's config.toml or the \
         environment, or build with Rust {TESTED}"
    )
}

/// Runs the self-tests of these suites, and returns the notes for the user. There are none in real time, in which no
/// thread stalls anyway.
pub fn limitations(suites: &[Suite], time: Time) -> BTreeSet<RelaxedCheck> {
    let doubts = suites.iter().filter(|_| time == Time::Sim).flat_map(|suite| SelfTest::of(suite).doubts());
    doubts.map(RelaxedCheck::limitation).collect()
}

/// The notes about `limitations`, with the command that names the remedy. Empty if there are none.
pub fn notes<'a>(limitations: impl IntoIterator<Item = &'a RelaxedCheck>) -> Vec<String> {
    let mut notes = Vec::from_iter(limitations.into_iter().map(RelaxedCheck::to_string));
    notes.last_mut().into_iter().for_each(|last| last.push_str(". See `cargo lab doctor`"));
    notes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(result: RunResult, check: Option<RelaxedCheck>) -> SelfTest {
        let relaxed = Vec::from_iter(check);
        SelfTest::by(|seeds, each| {
            each(seeds[0], FinishedRun { result, relaxed: relaxed.clone(), ..FinishedRun::unknown("why") });
            Ok(None)
        })
    }

    #[test]
    fn only_a_pass_without_a_limitation_removes_all_doubt() {
        assert_eq!(after(RunResult::Passed, None), SelfTest::Passed);
        let limitation = RelaxedCheck::limitation("no stalls".into());
        assert_eq!(after(RunResult::Passed, Some(limitation)).doubts(), ["no stalls"]);
        let silent = SelfTest::by(|_, _| Ok(Some("why".into())));
        let not_started = SelfTest::by(|_, _| Err(std::io::Error::other("why")));
        for result in [after(RunResult::Failed, None), after(RunResult::Unknown, None), silent, not_started] {
            assert_eq!(result, SelfTest::Inconclusive("why".into()));
            assert_eq!(result.doubts().len(), 1);
        }
    }
}
