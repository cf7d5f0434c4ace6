//! [`Results`]: what has become of each mutant, stored after each one so that an interrupted run can continue.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::{fmt, fs, io};

use lab::outcome::verdict::FailedSeed;
use lab::system::files::write_whole;
use serde::{Deserialize, Serialize};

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

#[derive(Serialize, Deserialize)]
pub(super) struct Stored {
    /// A fingerprint of the sources and the settings.
    pub(super) key: u64,
    pub(super) fate: Fate,
}

/// The results of all mutants by name, also those from earlier sources.
pub(super) struct Results {
    path: PathBuf,
    stored: BTreeMap<String, Stored>,
}

impl Results {
    /// Reads the file at `path`. If it is missing or damaged, there are no results.
    pub(super) fn read(path: PathBuf) -> Results {
        let stored = fs::read(&path).ok().and_then(|json| serde_json::from_slice(&json).ok());
        Results { path, stored: stored.unwrap_or_default() }
    }

    pub(super) fn get(&self, mutant: &str) -> Option<&Stored> {
        self.stored.get(mutant)
    }

    /// The test that has killed this mutant, perhaps in earlier sources.
    pub(super) fn killer(&self, mutant: &str) -> Option<&str> {
        match &self.get(mutant)?.fate {
            Fate::Killed { test, .. } => Some(test),
            _ => None,
        }
    }

    pub(super) fn store(&mut self, mutant: &str, key: u64, fate: Fate) -> io::Result<()> {
        self.stored.insert(mutant.to_owned(), Stored { key, fate });
        write_whole(&self.path, serde_json::to_string_pretty(&self.stored)?)
    }
}
