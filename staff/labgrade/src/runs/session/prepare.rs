//! Builds the course's suites with the starter files, and lists their tests, also the hidden ones.

use std::io;
use std::path::Path;
use std::time::Instant;

use lab_core::course::labs::{Lab, Package};
use lab_core::engine::workspace::short_name;
use suite_protocol::play;

use super::GradingSession;
use crate::intake::submission::packages;
use crate::runs::launch;
use crate::runs::prepared::Prepared;
use crate::runs::results::GradedTest;
use crate::runs::self_test::PREPARED;
use crate::sandbox::sandboxed_build::BuildFailure;
use crate::support::progress::ProgressLine;
use crate::support::tree::{Tree, fingerprint};

impl GradingSession {
    /// The tests of the policy's labs. Builds the suites that the list in the file `at` lacks.
    pub(super) fn prepared(&mut self, at: &Path) -> io::Result<Vec<(String, Lab, bool)>> {
        let starter = self.course.given();
        let trees = [self.tree(&starter, false)?, self.tree(&starter, true)?];
        let key = |tree: &Option<Tree>| {
            let sources = tree.as_ref().map(Tree::fingerprint);
            fingerprint([format!("{sources:?} {}", self.builder.compiler).as_bytes()])
        };
        let mut prepared = Prepared::read(at, trees.each_ref().map(key));
        let mut needed = Vec::new();
        for (hidden, tree) in [false, true].into_iter().zip(&trees) {
            let packages = packages(&self.policy).into_iter();
            needed.extend(packages.filter_map(|package| Some((package, hidden, tree.as_ref()?))));
        }
        let mut missing = needed.clone();
        missing.retain(|(package, hidden, _)| prepared.tests_of(*package, *hidden).is_none());
        // A fresh image only lacks the hidden tests. Anywhere else, the baseline of all builds is made anew.
        let must_renew = |(_, hidden, _): &(Package, bool, &Tree)| !hidden || self.baseline.has_been_used();
        if missing.iter().any(must_renew) {
            prepared.forget_all()?;
            self.baseline.discard()?;
            missing = needed;
        }
        if !missing.is_empty() {
            self.prepare(&missing, &mut prepared)?;
        }
        let suites =
            packages(&self.policy).into_iter().flat_map(|package| [(package, false), (package, true)]);
        let has_scenarios = |&(package, hidden): &(Package, bool)| {
            prepared
                .tests_of(package, hidden)
                .is_some_and(|tests| tests.iter().any(|test| test == play::TEST))
        };
        self.with_scenarios = suites.filter(has_scenarios).collect();
        self.tests_of_policy(&prepared)
    }

    /// Whether the suite of this test runs scenarios, and so can search for a counterexample.
    pub(crate) fn has_scenarios(&self, test: &GradedTest) -> bool {
        let is_hidden = self.tests.iter().any(|(name, _, hidden)| *name == test.name && *hidden);
        self.with_scenarios.contains(&(test.lab.package(), is_hidden))
    }

    /// Builds each of these suites from its tree with the starter files, and lists its tests.
    fn prepare(&mut self, missing: &[(Package, bool, &Tree)], prepared: &mut Prepared) -> io::Result<()> {
        let failed =
            |error: BuildFailure| io::Error::other(format!("the course's own suites do not build:\n{error}"));
        eprintln!("Building what all submissions share: some minutes the first time.");
        let progress = ProgressLine::new(missing.len());
        for &(package, hidden, tree) in missing {
            self.scratch.hold(tree)?;
            let with = if hidden { ", with hidden tests" } else { "" };
            let what = format!("the suite of {}{with}", package.name());
            progress.doing(&format!("building {what}"));
            let begun = Instant::now();
            // The self-test needs the course's own suite, which hidden tests may replace.
            let name = if hidden { "hidden" } else { PREPARED };
            let suite = self.builder.build(package, name, false, None).map_err(failed)?;
            prepared.add(package, hidden, launch::list(self.sandbox(&suite))?);
            progress.done(&format!("built {what} in {:.0} s", begun.elapsed().as_secs_f64()));
        }
        prepared.write()
    }

    /// Picks the tests of the policy's labs from the prepared suites, in the order in which they are graded.
    fn tests_of_policy(&self, prepared: &Prepared) -> io::Result<Vec<(String, Lab, bool)>> {
        let mut tests: Vec<(String, Lab, bool)> = Vec::new();
        for package in packages(&self.policy) {
            let [usual, mut new] =
                [false, true].map(|hidden| prepared.tests_of(package, hidden).cloned().unwrap_or_default());
            new.retain(|test| !usual.iter().any(|ours| is_same_test(ours, test)));
            self.check_hidden(package, &new)?;
            for (listed, hidden) in [(usual, false), (new, true)] {
                for test in listed {
                    let lab = self.policy.labs.iter().find(|lab| lab.package() == package && lab.has(&test));
                    tests.extend(lab.map(|lab| (test, *lab, hidden)));
                }
            }
        }
        if let Some(lab) = self.policy.labs.iter().find(|lab| tests.iter().all(|(_, its, _)| its != *lab)) {
            return Err(io::Error::other(format!(
                "this course has no test of lab {lab}: remove it from `labs`"
            )));
        }
        let order: Vec<Lab> = self.policy.syllabus().labs_then_others().collect();
        tests.sort_by_key(|(_, lab, hidden)| (order.iter().position(|it| it == lab), *hidden));
        Ok(tests)
    }

    /// Returns an error if hidden tests of a package would be left out. `new` are the tests that only its suite
    /// with the hidden tests has.
    fn check_hidden(&self, package: Package, new: &[String]) -> io::Result<()> {
        let Some(hidden) = &self.policy.hidden else { return Ok(()) };
        let directory = hidden.join(package.directory()).join("tests");
        let refused = |why: String| Err(io::Error::other(format!("{}: {why}", directory.display())));
        let labs: Vec<Lab> = Lab::all().filter(|lab| lab.package() == package).collect();
        if let Some(test) = new.iter().find(|test| !labs.iter().any(|lab| lab.has(test))) {
            let endings: Vec<_> = labs.iter().map(|lab| format!("_{lab}")).collect();
            return refused(format!(
                "{test} belongs to no lab; end its name in one of {}",
                endings.join(", ")
            ));
        }
        if new.is_empty() && directory.is_dir() && !Tree::of_directory(&directory)?.files.is_empty() {
            return refused(
                "these files add no test. Write the tests in hidden.rs there, or in its modules, and give each \
                 test a name that the course's own tests do not have"
                    .into(),
            );
        }
        Ok(())
    }
}

/// Whether a test of the hidden suite is this test of the course. The hidden files may include a copy of a
/// module that the course has since divided into submodules.
fn is_same_test(ours: &str, hidden: &str) -> bool {
    let has_moved = |(module, name)| ours.starts_with(&format!("{module}::")) && short_name(ours) == name;
    ours == hidden || hidden.rsplit_once("::").is_some_and(has_moved)
}
