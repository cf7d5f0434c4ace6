//! [`Results`]: the fate of each mutant, stored after each one so that an interrupted run can continue.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{fmt, io};

use lab_core::outcome::verdict::FailedSeed;
use serde::{Deserialize, Serialize};

use crate::store::{self, Stored};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Fate {
    /// The mutant does not compile.
    Unviable,
    Killed {
        test: String,
        failure: FailedSeed,
    },
    /// It has passed every test with this number of seeds.
    Survived {
        seeds: u32,
    },
    /// No test has failed, but a run was inconclusive, for this reason.
    Undecided(String),
}

impl fmt::Display for Fate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fate::Unviable => write!(f, "does not compile"),
            Fate::Killed { test, failure } => write!(f, "killed by {test} with seed {}", failure.seed),
            Fate::Survived { seeds } => write!(f, "survives up to seed number {seeds}"),
            Fate::Undecided(why) => write!(f, "undecided: {why}"),
        }
    }
}

/// The results of all mutants by name, also those from earlier sources.
pub(super) struct Results {
    path: PathBuf,
    stored: BTreeMap<String, Stored<Fate>>,
}

impl Results {
    /// Reads the file at `path`. If it is missing or damaged, there are no results.
    pub(super) fn read(path: PathBuf) -> Results {
        Results { stored: store::read(&path).unwrap_or_default(), path }
    }

    pub(super) fn get(&self, mutant: &str) -> Option<&Stored<Fate>> {
        self.stored.get(mutant)
    }

    /// The test that has killed this mutant, perhaps in earlier sources.
    pub(super) fn killer(&self, mutant: &str) -> Option<&str> {
        match &self.get(mutant)?.result {
            Fate::Killed { test, .. } => Some(test),
            _ => None,
        }
    }

    pub(super) fn store(&mut self, mutant: &str, key: u64, fate: Fate) -> io::Result<()> {
        self.stored.insert(mutant.to_owned(), Stored { key, result: fate });
        store::write(&self.path, &self.stored)
    }
}
