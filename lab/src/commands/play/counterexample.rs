//! Runs the last counterexample that a report has shown, to see whether an edit has repaired its bug.

use std::{fs, io};

use lab_core::course::labs::{Lab, Package};
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::Suite;
use suite_protocol::counterexample::LAST_COUNTEREXAMPLE;
use suite_protocol::play::{Beginning, ScenarioFile, TEST, lab_of};

use super::replay::{End, Replayer};

/// The result of a counterexample with the present code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CounterexampleVerdict {
    Passes,
    Fails,
    /// One of its moves cannot be made, or the run was inconclusive, for this reason.
    None(String),
}

impl CounterexampleVerdict {
    pub(crate) fn sentence(&self) -> String {
        match self {
            CounterexampleVerdict::Passes => "the last counterexample passes now".to_owned(),
            CounterexampleVerdict::Fails => "the last counterexample still fails".to_owned(),
            CounterexampleVerdict::None(why) => {
                format!("the last counterexample no longer applies, so it proves nothing: {why}")
            }
        }
    }
}

/// Returns `None` unless the last counterexample is one for this suite. Usually blocks for milliseconds.
pub(crate) fn try_last_counterexample(suite: &Suite) -> io::Result<Option<CounterexampleVerdict>> {
    let text = match fs::read_to_string(suite.reports().join(LAST_COUNTEREXAMPLE)) {
        Ok(text) if suite.has_scenarios() && is_for(suite.package(), &text) => text,
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => return Ok(None),
    };
    let seed =
        Beginning::of(LAST_COUNTEREXAMPLE, &text).ok().and_then(|beginning| beginning.seed?.parse().ok());
    let replayer = Replayer::new(suite.clone(), TEST, seed.unwrap_or(Seed::from(1)));
    let directory = tempfile::Builder::new().prefix("play-").tempdir_in(suite.reports())?;
    let order =
        ScenarioFile { file: LAST_COUNTEREXAMPLE.to_owned(), text, pauses: true, ..ScenarioFile::default() };
    Ok(Some(match replayer.run(order, directory.path())?.end {
        End::Reached(_) => CounterexampleVerdict::Passes,
        End::Failed { .. } => CounterexampleVerdict::Fails,
        End::DoesNotApply(_, why) | End::Refused(why) | End::Unknown(why) => CounterexampleVerdict::None(why),
    }))
}

fn is_for(package: Package, scenario: &str) -> bool {
    match lab_of(scenario) {
        Some(name) => name.parse().is_ok_and(|lab: Lab| lab.package() == package),
        None => package.is_raft(),
    }
}
