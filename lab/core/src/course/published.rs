//! The git repository through which the staff's package reaches their students.

use std::path::Path;
use std::process::ExitCode;
use std::{fs, io};

use tempfile::TempDir;

use super::{embedded, staff_file};
use crate::sources;
use crate::starter::{Files, Release, listed};
use crate::system::files::naming;
use crate::system::git::{commit_all, git};

/// The files in a directory, or in the git repository at an address. Blocks while git fetches them.
pub fn fetch(source: &str) -> io::Result<Files> {
    let directory = Path::new(source);
    if directory.join(Release::FILE).is_file() {
        return read(directory);
    }
    let no_release = || io::Error::other("it is not a package or project that staff made with a course.toml");
    if !source.contains(':') && !directory.join("HEAD").is_file() {
        return Err(fs::metadata(directory).err().unwrap_or_else(no_release));
    }
    let files = read(clone(source)?.path())?;
    if files.contains_key(Release::FILE) { Ok(files) } else { Err(no_release()) }
}

/// Runs `handout --release` in the clone at `root`: adds `lab` to the released ones, and pushes the files that
/// `package` then makes. Blocks while git works.
pub fn release(
    root: &Path,
    lab: Option<&str>,
    package: impl FnOnce() -> io::Result<Files>,
) -> io::Result<ExitCode> {
    let address = staff_file::check_release(root, lab)?;
    lab.map_or(Ok(()), |lab| staff_file::add_to_released(root, lab))?;
    let package = package()?;
    let release = Release::of(&package).map_err(io::Error::other)?.expect("the clone has a release");
    let labs = listed(release.labs.clone());
    let is_new = publish(&package, &address, &format!("Release {labs}")).map_err(|error| {
        io::Error::other(format!("course.toml releases {labs}, but nothing reached {address}: {error}"))
    })?;
    println!("{}: {labs}.", if is_new { "Released" } else { "Released already, with the same files" });
    println!("Students run `cargo lab update`. New students run:\n");
    println!("  {}\n  cargo lab new my-labs", release.install_command().unwrap_or_default());
    Ok(ExitCode::SUCCESS)
}

/// Commits a package to the repository at `address`, and pushes it. Returns false if it was there already.
/// Returns an error if the repository holds anything but an earlier release, or a lab that the package lacks.
pub fn publish(package: &Files, address: &str, message: &str) -> io::Result<bool> {
    let place = clone(address)?;
    let root = place.path();
    let before = read(root)?;
    if before == *package {
        return Ok(false);
    }
    check_contents(root, &before, Release::of(package).map_err(io::Error::other)?.as_ref())?;
    git(root, &["rm", "-r", "--quiet", "--ignore-unmatch", "."])?;
    embedded::write(package, root)?;
    commit_all(root, message)?;
    git(root, &["push", "--quiet", "origin", "HEAD"])?;
    Ok(true)
}

/// Returns an error if [`publish`] could not push this release to its address. Changes nothing there.
pub fn check(release: &Release, address: &str) -> io::Result<()> {
    let place = clone(address)?;
    check_contents(place.path(), &read(place.path())?, Some(release))?;
    // A host asks for the right to write even for a dry run that has nothing to send.
    git(place.path(), &["push", "--quiet", "--dry-run", "origin", ":refs/heads/no-such-branch"]).map(drop)
}

/// `before` are the files of the clone at `root`.
fn check_contents(root: &Path, before: &Files, next: Option<&Release>) -> io::Result<()> {
    let Some(before) = Release::of(before).map_err(io::Error::other)? else {
        let why = "it already has other commits, which students could read: use a new, empty repository";
        let is_empty = git(root, &["ls-remote", "origin"])?.stdout.is_empty();
        return if is_empty { Ok(()) } else { Err(io::Error::other(why)) };
    };
    let lost = listed(before.labs.into_iter().filter(|lab| next.is_none_or(|it| !it.labs.contains(lab))));
    if !lost.is_empty() {
        return Err(io::Error::other(format!(
            "it has {lost} already, perhaps from a colleague's clone: raise `released`. To take a lab back, \
             replace the repository by an empty one, because students can read its history"
        )));
    }
    Ok(())
}

fn clone(address: &str) -> io::Result<TempDir> {
    let place = tempfile::tempdir()?;
    let into = place.path().to_string_lossy();
    let options =
        ["clone", "--quiet", "--depth=1", "--config=core.autocrlf=false", "--config=core.symlinks=false"];
    git(Path::new("."), &[&options[..], &["--", address, &into]].concat())?;
    Ok(place)
}

fn read(root: &Path) -> io::Result<Files> {
    let file = |name: String| {
        let path = root.join(&name);
        Ok((name, fs::read(&path).map_err(naming(&path))?.into()))
    };
    sources::below(root, "")?.into_iter().map(file).collect()
}
