//! [`Changes`]: reports when the source files have changed and then stayed the same for a moment.
//!
//! Editors write to a new file and rename it, write twice, or save many files at once. All this counts as one
//! change. The caller has to check whether the contents differ.
//!
//! The files are polled. A container or WSL gets no event for a change outside, and no error either, so events could
//! not replace polling. Polling is cheap because it mostly reads only the sizes and times of the student's few files.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, SystemTime};

use crossbeam_channel::{Receiver, Sender, bounded};
use lab_core::course::labs::Package;
use lab_core::system::signals::is_closed;
use walkdir::WalkDir;

use crate::tracking::saved_results::is_source;

/// The interval between two scans of the student's files.
const POLL: Duration = Duration::from_millis(250);
/// One in this many scans is thorough.
const THOROUGH_ONE_IN: u32 = 12;
/// The time without a further difference after which a change is complete.
const QUIET: Duration = Duration::from_millis(100);

pub(crate) struct Changes {
    /// Holds a message while a complete change is unreported.
    complete: Receiver<()>,
    /// The thread that polls ends when this is dropped.
    _alive: Sender<()>,
}

impl Changes {
    /// Watches the labs' crates in the tree at `root`.
    pub(crate) fn of(root: &Path) -> io::Result<Changes> {
        let ((report, complete), (alive, dropped)) = (bounded(1), bounded(0));
        let mut poller = Poller::of(root);
        thread::Builder::new().name("changes".into()).spawn(move || {
            for number in (1..=THOROUGH_ONE_IN).cycle().take_while(|_| !is_closed(&dropped)) {
                thread::sleep(POLL);
                if poller.quick.has_changed() || number == THOROUGH_ONE_IN && poller.has_any_changed() {
                    poller.await_quiet();
                    // The channel is full if the previous change is still unreported, and one report covers both.
                    let _ = report.try_send(());
                }
            }
        })?;
        Ok(Changes { complete, _alive: alive })
    }

    /// Whether there was a change since the last call, and it is complete.
    pub(crate) fn have_come(&self) -> bool {
        self.complete.try_recv().is_ok()
    }
}

struct Poller {
    /// The sizes and times of the files that a student edits.
    quick: Scan,
    /// The contents of those files, because some file systems give two saves within a second the same time.
    contents: Scan,
    /// The sizes and times of the course's tests, which an update replaces.
    tests: Scan,
}

impl Poller {
    fn of(root: &Path) -> Poller {
        let in_each_package = |parts: &[&str]| {
            let directories = Package::all().map(|package| root.join(package.directory()));
            let paths = directories.flat_map(|directory| parts.iter().map(move |part| directory.join(part)));
            BTreeSet::from_iter(paths)
        };
        let edited = in_each_package(&["src", "Cargo.toml", &format!("tests/{}.rs", test_index::OWN_TESTS)]);
        Poller {
            quick: Scan::new(edited.clone(), Version::by_metadata),
            contents: Scan::new(edited, Version::by_contents),
            tests: Scan::new(in_each_package(&["tests"]), Version::by_metadata),
        }
    }

    /// Repeats all scans, also after one has found a difference, so that no other reports it again.
    fn has_any_changed(&mut self) -> bool {
        self.quick.has_changed() | self.contents.has_changed() | self.tests.has_changed()
    }

    fn await_quiet(&mut self) {
        self.has_any_changed();
        thread::sleep(QUIET);
        while self.has_any_changed() {
            thread::sleep(QUIET);
        }
    }
}

/// Tells one state of a file from another.
#[derive(PartialEq, Eq)]
enum Version {
    Metadata { bytes: u64, modified: Option<SystemTime> },
    Contents(Vec<u8>),
}

impl Version {
    fn by_metadata(_: &Path, metadata: &fs::Metadata) -> Version {
        Version::Metadata { bytes: metadata.len(), modified: metadata.modified().ok() }
    }

    fn by_contents(file: &Path, _: &fs::Metadata) -> Version {
        Version::Contents(fs::read(file).unwrap_or_default())
    }
}

/// The versions of some files, and of the sources below some directories.
struct Scan {
    paths: BTreeSet<PathBuf>,
    version_of: fn(&Path, &fs::Metadata) -> Version,
    last: Vec<(PathBuf, Version)>,
}

impl Scan {
    fn new(paths: BTreeSet<PathBuf>, version_of: fn(&Path, &fs::Metadata) -> Version) -> Scan {
        let mut scan = Scan { paths, version_of, last: Vec::new() };
        scan.has_changed();
        scan
    }

    /// Scans again. Returns whether a file differs from the last scan. Skips paths that do not exist, and the files
    /// that editors leave beside the sources.
    fn has_changed(&mut self) -> bool {
        let mut found = Vec::with_capacity(self.last.len());
        let entries = self.paths.iter().flat_map(|path| WalkDir::new(path).follow_links(true)).flatten();
        for entry in entries.filter(|entry| entry.depth() == 0 || is_source(entry.path())) {
            if let Some(metadata) = fs::metadata(entry.path()).ok().filter(|metadata| !metadata.is_dir()) {
                let version = (self.version_of)(entry.path(), &metadata);
                found.push((entry.into_path(), version));
            }
        }
        std::mem::replace(&mut self.last, found) != self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lab_core::stand_in::put;

    /// Editors write a new file and then rename it.
    #[test]
    fn a_replaced_file_is_reported_once() {
        let place = tempfile::tempdir().unwrap();
        let sources = place.path().join("raft/src");
        put(&sources, "raft.rs", "1");
        let changes = Changes::of(place.path()).unwrap();
        put(&sources, "raft.rs.new", "22");
        fs::rename(sources.join("raft.rs.new"), sources.join("raft.rs")).unwrap();
        changes.complete.recv().unwrap();
        assert!(!changes.have_come());
    }

    #[test]
    fn a_save_is_noticed_without_a_new_size_or_time() {
        let place = tempfile::tempdir().unwrap();
        put(place.path(), "raft/src/raft.rs", "1");
        let file = place.path().join("raft/src/raft.rs");
        let time = fs::metadata(&file).unwrap().modified().unwrap();
        let mut poller = Poller::of(place.path());
        fs::write(&file, "2").unwrap();
        fs::File::options().write(true).open(&file).unwrap().set_modified(time).unwrap();
        assert!(poller.has_any_changed() && !poller.has_any_changed());
    }

    #[test]
    fn only_the_students_files_are_in_the_quick_scan() {
        let place = tempfile::tempdir().unwrap();
        let mut poller = Poller::of(place.path());
        for (file, quick_and_thorough) in [
            ("raft/src/log/mod.rs", [true, true]),
            ("kvraft/Cargo.toml", [true, true]),
            ("raft/tests/scenarios/late_2B.txt", [false, true]),
            ("raft/src/.raft.rs.swp", [false, false]),
        ] {
            put(place.path(), file, "new");
            assert_eq!([poller.quick.has_changed(), poller.has_any_changed()], quick_and_thorough, "{file}");
        }
    }
}
