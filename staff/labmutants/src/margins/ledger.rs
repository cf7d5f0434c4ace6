//! [`Ledger`]: the stored runs of one suite on one solution.

use std::collections::BTreeMap;
use std::path::Path;

use lab_core::outcome::run::FinishedRun;
use lab_core::outcome::verdict::TestVerdict;
use lab_core::outcome::warnings::WarningKind;
use serde::{Deserialize, Serialize};

use crate::store::{self, Stored};

/// Every test of the suite, by its full name. Empty before the first build.
pub(super) type Ledger = Stored<BTreeMap<String, RunsBySeed>>;

pub(super) type RunsBySeed = BTreeMap<u64, MeasuredRun>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct MeasuredRun {
    pub(super) ending: Ending,
    /// The text of each warning, of any kind.
    #[serde(default)]
    pub(super) warnings: Vec<String>,
    /// The worst share of each limit that the run met, in percent.
    pub(super) shares: BTreeMap<String, f64>,
    /// Whether the run was made with earlier sources.
    pub(super) is_earlier: bool,
}

/// The result of a run, with the harness's reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Ending {
    Exercised,
    /// It passed, but was skipped or did not meet the test's precondition.
    NotExercised(String),
    #[serde(rename = "accused")]
    FalsePositive(String),
    Inconclusive(String),
}

impl MeasuredRun {
    pub(super) fn of(seed: u64, run: &FinishedRun) -> MeasuredRun {
        let missed = run.warnings.iter().find(|warning| warning.kind != WarningKind::Suspicious);
        let ending = match (TestVerdict::of(seed, run), missed) {
            (TestVerdict::Passed, None) => Ending::Exercised,
            (TestVerdict::Passed, Some(warning)) => Ending::NotExercised(warning.text.clone()),
            (TestVerdict::Failed(failure), _) => Ending::FalsePositive(failure.headline),
            (TestVerdict::Unknown(why), _) => Ending::Inconclusive(why),
        };
        let shares = run.measurements.iter().filter_map(|measurement| {
            Some((measurement.name.strip_prefix("limit ")?.to_owned(), measurement.value()))
        });
        let warnings = run.warnings.iter().map(|warning| warning.text.clone()).collect();
        MeasuredRun { ending, warnings, shares: shares.collect(), is_earlier: false }
    }

    pub(super) fn has_passed(&self) -> bool {
        matches!(self.ending, Ending::Exercised | Ending::NotExercised(_))
    }
}

/// Reads the runs that need not be repeated with the sources of `key`. With `accepts_earlier`, these include the
/// exercised runs of other sources.
pub(super) fn read(path: &Path, key: u64, accepts_earlier: bool) -> Ledger {
    let stored = store::read::<Ledger>(path);
    let mut ledger = stored.filter(|ledger| ledger.key == key || accepts_earlier).unwrap_or_default();
    for runs in ledger.result.values_mut() {
        runs.retain(|_, run| {
            run.is_earlier |= ledger.key != key;
            match run.ending {
                Ending::Exercised => !run.is_earlier || accepts_earlier,
                Ending::NotExercised(_) | Ending::FalsePositive(_) => !run.is_earlier,
                Ending::Inconclusive(_) => false,
            }
        });
    }
    Ledger { key, ..ledger }
}
