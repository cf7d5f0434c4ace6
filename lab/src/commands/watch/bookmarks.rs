//! Points the commands that need no test, such as `cargo lab replay`, to the failure on the screen.

use std::path::Path;
use std::{fs, io};

use lab_core::engine::seed::Seed;
use lab_core::engine::suite::reports_of;
use lab_core::system::files::write_whole;
use suite_protocol::LAST_FAILURE;
use suite_protocol::counterexample::LAST_COUNTEREXAMPLE;

use super::job::FailedTest;

/// The files by which these commands find a failure, with their contents.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Bookmarks(Vec<(&'static str, String)>);

impl Bookmarks {
    pub(super) fn of(report: &FailedTest) -> Bookmarks {
        let recorded = report.recorded.as_ref();
        let build = recorded.and_then(|recorded| recorded.build.clone());
        let seed = Seed { build, ..report.first.failure.seed.into() };
        let mut files = vec![(LAST_FAILURE, format!("{} {seed}\n", report.test))];
        let counterexample = recorded.and_then(|recorded| recorded.counterexample.as_ref());
        files.extend(counterexample.map(|counterexample| (LAST_COUNTEREXAMPLE, counterexample.file.clone())));
        Bookmarks(files)
    }

    /// Writes those files in the tree at `root` that have other contents.
    pub(super) fn write(&self, root: &Path) -> io::Result<()> {
        for (name, contents) in &self.0 {
            let path = reports_of(root).join(name);
            if fs::read_to_string(&path).ok().as_ref() != Some(contents) {
                write_whole(&path, contents)?;
            }
        }
        Ok(())
    }
}
