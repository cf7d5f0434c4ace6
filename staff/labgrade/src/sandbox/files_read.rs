//! Asks the compiler which files it has read for a lab's library. No macro can hide a file from that list, which it
//! writes for `make` into `NAME-HASH.d`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use lab_core::course::labs::Package;

use super::baseline::built_files;

/// Whether the library of `package`, or one that it builds on, contains a file from outside its `src`. `course` is the
/// workspace, and `built` has its latest build.
pub(super) fn has_foreign_file(course: &Path, built: &Path, package: Package) -> io::Result<bool> {
    let files = built_files(built)?;
    let lists_of = |package: Package| files.iter().filter(move |file| is_list_of(file, package));
    if lists_of(package.written_in()).next().is_none() {
        return Err(io::Error::other(format!(
            "the compiler has not listed the sources of {}",
            package.name()
        )));
    }
    for package in package.builds_on().chain([package.written_in()]) {
        let sources = course.join(package.sources());
        for list in lists_of(package) {
            let is_own = |file: &PathBuf| {
                course.join(file).canonicalize().is_ok_and(|file| file.starts_with(&sources))
            };
            if !listed(&String::from_utf8_lossy(&fs::read(list)?)).iter().all(is_own) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

pub(super) fn is_list_of(file: &Path, package: Package) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.strip_prefix(package.name()).is_some_and(|rest| rest.starts_with('-') && rest.ends_with(".d"))
}

/// Each file has a line of its own, as a target without prerequisites.
fn listed(list: &str) -> Vec<PathBuf> {
    let targets =
        list.lines().filter(|line| !line.starts_with("# ")).filter_map(|line| line.strip_suffix(':'));
    targets.map(|file| file.replace("\\ ", " ").into()).collect()
}
