//! [`Prepared`]: the suites that a working directory has built with the starter files, and their tests.
//!
//! It does not depend on the labs of a policy. So an image that was prepared without one serves every policy.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use lab_core::course::labs::Package;
use lab_core::system::files::write_whole;
use serde::{Deserialize, Serialize};

pub(super) struct Prepared {
    file: PathBuf,
    stored: Stored,
}

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    /// The suites without hidden tests, and those with them.
    suites: [Suites; 2],
}

#[derive(Default, Serialize, Deserialize)]
struct Suites {
    /// A fingerprint of the sources and the compiler.
    key: u64,
    /// All tests of each suite, by the name of its package.
    tests: BTreeMap<String, Vec<String>>,
}

impl Prepared {
    /// Reads the list in `file`, without the suites that were built under other `keys`. These are the fingerprints of
    /// the course without hidden tests and with them.
    pub(super) fn read(file: &Path, keys: [u64; 2]) -> Prepared {
        let known = fs::read(file).ok().and_then(|text| serde_json::from_slice(&text).ok());
        let mut stored: Stored = known.unwrap_or_default();
        for (suites, key) in stored.suites.iter_mut().zip(keys) {
            if suites.key != key {
                *suites = Suites { key, tests: BTreeMap::new() };
            }
        }
        Prepared { file: file.to_owned(), stored }
    }

    pub(super) fn tests_of(&self, package: Package, hidden: bool) -> Option<&Vec<String>> {
        self.stored.suites[usize::from(hidden)].tests.get(package.name())
    }

    /// Call this before the builds are deleted. After an interruption, the old list must not pass for finished builds.
    pub(super) fn forget_all(&mut self) -> io::Result<()> {
        self.stored.suites.iter_mut().for_each(|suites| suites.tests.clear());
        self.write()
    }

    pub(super) fn add(&mut self, package: Package, hidden: bool, tests: Vec<String>) {
        self.stored.suites[usize::from(hidden)].tests.insert(package.name().to_owned(), tests);
    }

    pub(super) fn write(&self) -> io::Result<()> {
        write_whole(&self.file, serde_json::to_string(&self.stored)?)
    }
}
