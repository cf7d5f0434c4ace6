//! [`Mounts`]: the directories that a container shares with the machine outside.
//!
//! These are the tree, and the directories that the command line names. Each has the same path inside if possible, so
//! that the paths in reports and printed commands work outside too.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Component, Path, PathBuf, absolute};
use std::{fs, io};

use lab_core::system::files::resolved;

use super::REPORTS;

/// The parts of a tree's `target` that are the same inside and outside, because commands name their files.
pub(super) const SHARED: [&str; 2] = [REPORTS, "target/lab-stress"];
/// The directories at the top of the image that no mount may hide.
const OF_IMAGE: [&str; 9] = ["bin", "dev", "etc", "lib", "lib64", "proc", "sbin", "sys", "usr"];

/// Further directories in which the image has files.
const ALSO_OF_IMAGE: [&str; 5] = ["boot", "run", "var/cache", "var/lib", "var/log"];
/// The path in the container of the `target` outside. At its usual path, a volume hides it.
const OUTER_TARGET: &str = "/host/target";

pub(super) struct Mounts {
    root: PathBuf,
    /// The path of the tree in the container.
    pub(super) tree: String,
    /// The type and the source of each mount, by its path in the container.
    all: BTreeMap<String, (&'static str, String)>,
}

impl Mounts {
    /// Shares the tree at `root`.
    pub(super) fn new(root: &Path) -> Mounts {
        let tree = if cfg!(windows) { "/lab".to_owned() } else { root.display().to_string() };
        let mut mounts = Mounts { root: root.to_owned(), tree: tree.clone(), all: BTreeMap::new() };
        mounts.bind_with_note(root, &tree);
        mounts
    }

    pub(super) fn bind(&mut self, source: &Path, target: &str) {
        self.all.insert(target.to_owned(), ("bind", source.display().to_string()));
    }

    fn bind_with_note(&mut self, source: &Path, target: &str) {
        if source != Path::new(target) && !self.all.contains_key(target) {
            eprintln!("{target} stands for {} below", source.display());
        }
        self.bind(source, target);
    }

    pub(super) fn volume(&mut self, name: &str, target: &str) {
        self.all.insert(target.to_owned(), ("volume", name.to_owned()));
    }

    /// Makes a path available in the container, also one that does not exist yet. Returns its path there.
    pub(super) fn share(&mut self, path: &Path) -> io::Result<String> {
        let path = real(path)?;
        if let Ok(below) = path.strip_prefix(&self.root) {
            return Ok(joined(&self.tree, below));
        }
        // A policy needs the files beside it. An empty directory may be replaced, which a mount would prevent.
        let has_files = |place: &&Path| fs::read_dir(place).is_ok_and(|mut files| files.next().is_some());
        let directory = path.ancestors().find(|place| has_files(place) || *place != path && place.is_dir());
        let Some(directory) = directory.filter(|directory| directory.parent().is_some()) else {
            let why = "the container cannot share the top of a disk: choose a place in an existing directory";
            return Err(io::Error::other(format!("{}: {why}", path.display())));
        };
        self.bind_with_note(directory, &in_linux(&directory.to_string_lossy()));
        Ok(in_linux(&path.to_string_lossy()))
    }

    /// Shows the file `cover` in place of `file`, if that is in a shared directory outside the tree.
    pub(super) fn hide(&mut self, file: &Path, cover: &Path) -> io::Result<()> {
        let file = real(file)?;
        if !file.starts_with(&self.root) && self.all.values().any(|(_, source)| file.starts_with(source)) {
            self.bind(cover, &in_linux(&file.to_string_lossy()));
        }
        Ok(())
    }

    /// Like [`argument`](Self::argument), for a word of one of our commands that follows the word `previous`. A path
    /// below `target` means the directory outside, because results in the volume would be out of the user's sight.
    pub(super) fn of_our_command(
        &mut self,
        word: &OsStr,
        previous: Option<&OsString>,
    ) -> io::Result<OsString> {
        let (option, value) = split_option(word.to_str().unwrap_or_default());
        let name = option.strip_suffix('=').or(previous.and_then(|previous| previous.to_str()));
        // The grader's builds belong in the volume, and `target` alone may be a part of a test's name.
        if value.is_empty() || name == Some("--work") || value == "target" && name != Some("--out") {
            return self.argument(word);
        }
        let (target, path) = (self.root.join("target"), real(Path::new(value))?);
        match path.strip_prefix(&target) {
            Ok(below) if !SHARED.iter().any(|part| path.starts_with(self.root.join(part))) => {
                self.bind_with_note(&target, OUTER_TARGET);
                Ok(format!("{option}{}", joined(OUTER_TARGET, below)).into())
            }
            _ => self.argument(word),
        }
    }

    /// Like [`argument`](Self::argument), for a word of any program, which may mean a file of the image or no file at
    /// all. An absolute path stays as it is if the image has files there, or if this machine has no directory on it.
    pub(super) fn of_any_command(&mut self, word: &OsStr) -> io::Result<OsString> {
        let path = Path::new(split_option(word.to_str().unwrap_or_default()).1);
        if let Ok(below) = resolved(path).strip_prefix("/") {
            let mut of_image = OF_IMAGE.iter().chain(&ALSO_OF_IMAGE).map(Path::new);
            let is_of_image = of_image.any(|place| below.starts_with(place) || place.starts_with(below));
            let is_here = below.iter().next().is_some_and(|top| Path::new("/").join(top).is_dir());
            if (is_of_image || !is_here) && !path.starts_with(&self.root) {
                return Ok(word.to_owned());
            }
        }
        self.argument(word)
    }

    /// A word of a command line as the program inside needs it. If it leads out of the tree, that place is shared.
    fn argument(&mut self, word: &OsStr) -> io::Result<OsString> {
        let Some(text) = word.to_str() else { return Ok(word.to_owned()) };
        let (option, value) = split_option(text);
        let path = Path::new(value);
        // The container has its own `/dev/stdin` and `/dev/null`.
        let is_device = path.parent() == Some(Path::new("/dev")) && !path.is_dir();
        // On Windows, a path that begins with `/` was printed in the container.
        if value.is_empty() || is_device || cfg!(windows) && value.starts_with('/') {
            return Ok(word.to_owned());
        }
        let is_link = |place: &Path| place.is_symlink();
        let goes_up = path.components().any(|part| part == Component::ParentDir);
        let value = match path.is_absolute() || goes_up || path.ancestors().any(is_link) {
            true => self.share(path)?,
            false => value.replace(std::path::MAIN_SEPARATOR, "/"),
        };
        Ok(format!("{option}{value}").into())
    }

    /// The engine's options. A directory comes before those below it.
    pub(super) fn options(&self) -> impl Iterator<Item = String> {
        self.all.iter().flat_map(|(target, (kind, source))| {
            [
                "--mount".to_owned(),
                format!("type={kind},{},{}", field("source", source), field("target", target)),
            ]
        })
    }
}

/// Splits a word such as `--out=results` after its `=`. The first part of any other word is empty.
fn split_option(word: &str) -> (&str, &str) {
    word.split_at(word.find('=').filter(|_| word.starts_with("--")).map_or(0, |at| at + 1))
}

/// The path of a file below a directory of the container.
fn joined(directory: &str, below: &Path) -> String {
    below.iter().fold(directory.to_owned(), |above, name| above + "/" + &name.to_string_lossy())
}

/// Both engines read the value of `--mount` as a line of CSV.
fn field(key: &str, value: &str) -> String {
    match value.contains([',', '"', '\n']) {
        true => format!("\"{key}={}\"", value.replace('"', "\"\"")),
        false => format!("{key}={value}"),
    }
}

/// The absolute path without `..` and links, whose targets the container may lack.
fn real(path: &Path) -> io::Result<PathBuf> {
    let path = resolved(&absolute(path)?);
    // There, a canonical path begins with `\\?\`, unlike that of the tree.
    if cfg!(windows) {
        return Ok(path);
    }
    let existing = path.ancestors().find(|place| place.exists()).unwrap_or(&path);
    let mut real = existing.canonicalize()?;
    real.extend(path.components().skip(existing.components().count()));
    Ok(real)
}

/// The path in the container for an absolute path outside the tree.
fn in_linux(path: &str) -> String {
    match path.strip_prefix('/').and_then(|rest| rest.split('/').next()) {
        Some(top) if OF_IMAGE.contains(&top) => format!("/host{path}"),
        Some(_) => path.to_owned(),
        None => format!("/host/{}", path.trim_start_matches('\\').replace('\\', "/").replace(':', "")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_stays_the_same_unless_linux_cannot_have_it() {
        assert_eq!(
            ["/Users/me/class", "/usr/local/class", r"C:\me\class", r"\\server\class"].map(in_linux),
            ["/Users/me/class", "/host/usr/local/class", "/host/C/me/class", "/host/server/class"]
        );
    }

    #[test]
    fn commas_and_quotes_are_quoted() {
        assert_eq!(field("source", r#"/X, "Y""#), r#""source=/X, ""Y""""#);
    }
}
