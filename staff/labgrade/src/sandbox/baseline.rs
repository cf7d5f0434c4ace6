//! [`Baseline`]: the build directory as the starter files left it. Each submission's build begins from there,
//! so nothing that one submission built reaches another.

use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use fs_err as fs;
use lab_core::course::labs::Package;
use walkdir::WalkDir;

use super::files_read;

pub(crate) struct Baseline {
    /// The build directory of the suites' profile.
    built: PathBuf,
    /// A copy of the compiler's incremental data, which no sandbox can reach. It exists from the first submission on,
    /// so that a prepared image holds that data only once.
    saved: PathBuf,
}

impl Baseline {
    pub(crate) fn in_directory(work: &Path) -> Baseline {
        Baseline { built: work.join("target/debug"), saved: work.join("baseline") }
    }

    /// Call this before each submission's build.
    pub(crate) fn restore(&self) -> io::Result<()> {
        let incremental = self.built.join("incremental");
        if self.saved.exists() {
            self.remove_labs()?;
            // The copy only saves time. If the disk is full, the build reports that.
            return copy_into(&self.saved.join("incremental"), &self.built).or_else(|_| remove(&incremental));
        }
        // It is private, because it has the code of hidden tests.
        let partial = self.saved.with_extension("partial");
        remove(&partial)?;
        std::fs::DirBuilder::new().mode(0o700).create(&partial)?;
        if let Err(error) = copy_into(&incremental, &partial) {
            eprintln!("warning: builds are slower until the course changes or its build is deleted: {error}");
            remove(&partial.join("incremental"))?;
        }
        fs::rename(partial, &self.saved)
    }

    /// Whether the build directory may have parts of a submission.
    pub(crate) fn has_been_used(&self) -> bool {
        self.saved.exists()
    }

    /// Call this before the starter files are built, whose build is then the baseline.
    pub(crate) fn discard(&self) -> io::Result<()> {
        self.remove_labs()?;
        remove(&self.saved)
    }

    /// Removes all that was compiled from the labs' sources. The harness and the dependencies stay.
    fn remove_labs(&self) -> io::Result<()> {
        remove(&self.built.join("incremental"))?;
        let libraries = Package::all().map(|package| format!("lib{}-", package.name()));
        let prefixes = Vec::from_iter(libraries.chain(["suite-".to_owned()]));
        for file in built_files(&self.built)? {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            let is_list = Package::all().any(|package| files_read::is_list_of(&file, package));
            if is_list || prefixes.iter().any(|prefix| name.starts_with(prefix)) {
                fs::remove_file(&file)?;
            }
        }
        Ok(())
    }
}

/// All files in a build directory, whatever its layout is.
pub(super) fn built_files(built: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in built.is_dir().then(|| WalkDir::new(built).min_depth(1)).into_iter().flatten() {
        let entry = entry?;
        if !entry.file_type().is_dir() {
            files.push(entry.into_path());
        }
    }
    Ok(files)
}

fn remove(directory: &Path) -> io::Result<()> {
    if directory.exists() { fs::remove_dir_all(directory) } else { Ok(()) }
}

/// Copies a directory, if it exists, with its owners: the compiler may run as another user than the grader.
fn copy_into(from: &Path, parent: &Path) -> io::Result<()> {
    if !from.exists() || !parent.exists() {
        return Ok(());
    }
    let copied = Command::new("cp").arg("-a").args([from, parent]).output();
    let copied = copied.map_err(|error| io::Error::other(format!("cp: {error}")))?;
    let why = || {
        io::Error::other(format!("cp: {}. {}", copied.status, String::from_utf8_lossy(&copied.stderr).trim()))
    };
    copied.status.success().then_some(()).ok_or_else(why)
}
