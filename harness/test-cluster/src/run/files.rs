//! Files that a run writes for the user.

use std::path::{Path, PathBuf};
use std::{fs, io, process};

use super::Run;

/// How many files of each kind are kept from earlier runs.
const KEPT: usize = 32;

impl Run {
    /// Writes a file about a failed run beside its event log, and returns the file's path. Returns `None` if no such
    /// files are wanted. `kind` is the ending of the file's name. The function uses the real file system, so call it
    /// only when the run is over.
    pub fn write_report(&self, kind: &str, contents: impl FnOnce() -> String) -> Option<io::Result<PathBuf>> {
        let directory = self.shared.files.directory(true)?;
        Some(directory.and_then(|directory| self.keep(&directory, kind, contents().as_bytes())))
    }

    /// Writes a file to this directory, and removes the oldest files of the same kind.
    pub fn keep(&self, directory: &Path, kind: &str, contents: &[u8]) -> io::Result<PathBuf> {
        let stem = self.shared.name.full().replace("::", ".");
        let path = write_whole(directory, &format!("{stem}-seed-{}{kind}", self.seed()), contents)?;
        prune(directory, kind, KEPT)?;
        Ok(path)
    }

    /// Writes a file that all runs share.
    pub fn keep_as(&self, directory: &Path, name: &str, contents: &str) -> io::Result<()> {
        write_whole(directory, name, contents.as_bytes()).map(drop)
    }
}

/// Writes a file, replaces an earlier one of the same name, and returns the path. A reader never sees a partly written
/// file.
fn write_whole(directory: &Path, name: &str, contents: &[u8]) -> io::Result<PathBuf> {
    fs::create_dir_all(directory)?;
    let path = directory.join(name);
    let beside = directory.join(format!(".{name}.{}", process::id()));
    fs::write(&beside, contents).and_then(|()| fs::rename(&beside, &path)).inspect_err(|_| {
        // Only the first error is reported, so an error of the clean-up is ignored.
        let _ = fs::remove_file(&beside);
    })?;
    Ok(path)
}

/// Removes all files with this ending except the `kept` newest.
fn prune(directory: &Path, ending: &str, kept: usize) -> io::Result<()> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.file_name().is_some_and(|name| name.as_encoded_bytes().ends_with(ending.as_bytes())) {
            // Another process may have just removed the file.
            let Ok(written) = fs::metadata(&path).and_then(|metadata| metadata.modified()) else { continue };
            files.push((written, path));
        }
    }
    files.sort_by_key(|(written, _)| *written);
    let excess = files.len().saturating_sub(kept);
    for (_, path) in &files[..excess] {
        match fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::env;
    use std::time::Duration;

    use super::*;
    use crate::name::TestName;
    use crate::run::Limits;
    use crate::run::TimelineSetting;

    #[test]
    fn a_report_replaces_an_earlier_one_in_the_chosen_directory() {
        let directory = env::temp_dir().join(format!("written-{}", process::id()));
        let limits = Limits { test: Duration::MAX, call: Duration::MAX };
        let run = |files| Run::new(TestName::of::<fn()>(), 7, limits, files);
        for contents in ["longer than the next", "short"] {
            let written = run(TimelineSetting::Always(Some(directory.clone())))
                .write_report(".txt", || contents.to_string());
            let path = written.unwrap().unwrap();
            assert!(path.starts_with(&directory) && path.to_string_lossy().ends_with("-seed-7.txt"));
            assert_eq!(fs::read_to_string(&path).unwrap(), contents);
        }
        fs::remove_dir_all(&directory).unwrap();
        assert!(run(TimelineSetting::Never).write_report(".txt", || unreachable!()).is_none());
    }

    #[test]
    fn the_oldest_files_are_removed() {
        let directory = env::temp_dir().join(format!("pruned-{}", process::id()));
        for name in ["a.log", "b.log", "c.log", "d.txt"] {
            write_whole(&directory, name, b"").unwrap();
        }
        let file = fs::File::open(directory.join("b.log")).unwrap();
        file.set_modified(std::time::SystemTime::UNIX_EPOCH).unwrap();
        prune(&directory, "log", 2).unwrap();
        prune(&directory, "log", 2).unwrap();
        let mut left: Vec<_> =
            fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        left.sort();
        assert_eq!(left, ["a.log", "c.log", "d.txt"]);
        fs::remove_dir_all(directory).unwrap();
    }
}
