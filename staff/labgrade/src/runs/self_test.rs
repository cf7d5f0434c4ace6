//! Proves that the simulator finds races with this compiler and on this machine, before anything is graded. Otherwise
//! code with a race could get full marks.
//!
//! The self-tests run in the suites that were built with the starter files, so no submission has a say in their
//! result. They run at each start of the grader and not only after a build, because an image may be prepared on
//! another machine than the one that grades. That takes some hundredths of a second for each suite.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fs_err as fs;
use lab_core::course::labs::Package;
use lab_core::engine::self_test::{SelfTest, instructions, remedy};
use suite_protocol::SELF_TEST;

use super::launch;
use crate::sandbox::isolation::{self, Strength};

/// The name under which the builder keeps a suite with the starter files and without hidden tests.
pub(crate) const PREPARED: &str = "prepared";
/// The limit of real time for one process of a suite.
const LIMIT: Duration = Duration::from_secs(60);

/// The results of the self-tests of some suites.
#[derive(Debug, Default)]
pub(crate) struct SelfTests(Vec<(Package, SelfTest)>);

impl SelfTests {
    /// Runs the self-tests of the suites that were prepared in the directory `work`.
    pub(crate) fn run(
        work: &Path,
        packages: impl IntoIterator<Item = Package>,
        strength: Strength,
    ) -> SelfTests {
        let result = |package| {
            let suite = prepared_suite(work, package);
            (
                package,
                run_suite(&suite, strength).unwrap_or_else(|error| SelfTest::Inconclusive(error.to_string())),
            )
        };
        SelfTests(packages.into_iter().map(result).collect())
    }

    /// Returns an error if races may pass, unless the policy allows that.
    pub(crate) fn require(self, allows_missed_races: bool) -> io::Result<SelfTests> {
        match self.doubts().filter(|_| !allows_missed_races) {
            None => Ok(self),
            Some(doubts) => Err(io::Error::other(format!(
                "nothing is graded, because code with a race could get full marks: {doubts}. To repair that, {}. To \
                 grade anyway, write `allow_missed_races = true` at the top of the policy",
                remedy()
            ))),
        }
    }

    /// The reasons why races may pass, if there are any.
    pub(crate) fn doubts(&self) -> Option<String> {
        let doubts = BTreeSet::from_iter(self.0.iter().flat_map(|(_, result)| result.doubts()));
        let packages = self.names(|result| !result.doubts().is_empty())?;
        Some(format!("in {packages}, {}", Vec::from_iter(doubts).join(". Also, ")))
    }

    /// The notes for the staff in each grade.
    pub(crate) fn staff_notes(&self) -> Vec<String> {
        let allowed = self.doubts().map(|doubts| format!("graded with `allow_missed_races`: {doubts}"));
        let absent = self.names(|result| *result == SelfTest::Absent).map(|packages| {
            format!("no self-test in the suite of {packages}, so it is unknown whether threads stall after unlocks")
        });
        allowed.into_iter().chain(absent).collect()
    }

    /// The sentence about the suites whose self-test has passed, if there are any.
    pub(crate) fn success(&self) -> Option<String> {
        let packages = self.names(|result| *result == SelfTest::Passed)?;
        Some(format!("the simulator found the known race for every kind of unlock in {packages}"))
    }

    /// The packages with such a result, if there are any.
    fn names(&self, is_meant: impl Fn(&SelfTest) -> bool) -> Option<String> {
        let meant = self.0.iter().filter(|(_, result)| is_meant(result));
        let names = Vec::from_iter(meant.map(|(package, _)| package.name()));
        (!names.is_empty()).then(|| names.join(", "))
    }
}

/// The file of a package's suite with the starter files.
pub(crate) fn prepared_suite(work: &Path, package: Package) -> PathBuf {
    work.join("suites").join(format!("{}-{PREPARED}", package.name()))
}

/// Runs the self-test in the same kind of sandbox as a submission's tests.
fn run_suite(suite: &Path, strength: Strength) -> io::Result<SelfTest> {
    let file = fs::metadata(suite)?;
    // If root has built the suite, only its group may run it.
    let user = if file.uid() == 0 && file.gid() != 0 { file.gid() } else { isolation::unused_user() };
    let sandbox = || launch::sandbox_for(suite, user, strength);
    if !launch::list(sandbox())?.iter().any(|test| test == SELF_TEST) {
        return Ok(SelfTest::Absent);
    }
    Ok(SelfTest::by(|seeds, each| {
        let (answer, _) = launch::try_seeds(sandbox(), SELF_TEST, seeds, &instructions(), LIMIT)?;
        answer.runs.into_iter().for_each(|(seed, run)| each(seed, run));
        Ok(answer.broken)
    }))
}
