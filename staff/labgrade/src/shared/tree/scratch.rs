//! [`Scratch`]: writes trees to a directory.

use std::io;
use std::path::{Path, PathBuf};

use fs_err as fs;

use super::Tree;

/// A directory that holds one tree after another. Only different files are written, so that a build there
/// compiles as little as possible.
#[derive(Debug)]
pub struct Scratch {
    directory: PathBuf,
    /// The current contents, or `None` if they must be read again.
    holds: Option<Tree>,
}

impl Scratch {
    /// Uses `directory`, and creates it if necessary. Existing files stay until [`hold`](Scratch::hold)
    /// replaces them.
    pub fn open(directory: &Path) -> io::Result<Scratch> {
        fs::create_dir_all(directory)?;
        Ok(Scratch { directory: directory.to_owned(), holds: Some(Tree::of_directory(directory)?) })
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Makes the contents of the directory equal to `tree`.
    pub fn hold(&mut self, tree: &Tree) -> io::Result<()> {
        // If a write fails, for example on a full disk, the contents are unknown.
        let held = match self.holds.take() {
            Some(held) => held,
            None => Tree::of_directory(&self.directory)?,
        };
        for name in held.files.keys().filter(|name| !tree.files.contains_key(*name)) {
            fs::remove_file(self.directory.join(name))?;
        }
        for (name, contents) in tree.files.iter().filter(|(name, now)| held.files.get(*name) != Some(now)) {
            let path = self.directory.join(name);
            fs::create_dir_all(path.parent().unwrap_or(&self.directory))?;
            fs::write(path, contents)?;
        }
        self.holds = Some(tree.clone());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tree::tree;

    #[test]
    fn a_scratch_directory_writes_only_changed_files() {
        let place = tempfile::tempdir().unwrap();
        let mut scratch = Scratch::open(place.path()).unwrap();
        let first = tree(&[("a/x", "1"), ("b", "2"), ("c", "3")]);
        scratch.hold(&first).unwrap();
        assert_eq!(Tree::of_directory(place.path()).unwrap(), first);
        let written = |name: &str| fs::metadata(place.path().join(name)).unwrap().modified().unwrap();
        let before = written("b");
        // Another process must first find out what the directory contains.
        let mut scratch = Scratch::open(place.path()).unwrap();
        let second = tree(&[("a/x", "other"), ("b", "2"), ("d/e", "5")]);
        scratch.hold(&second).unwrap();
        assert_eq!(Tree::of_directory(place.path()).unwrap(), second);
        assert_eq!(written("b"), before);
    }

    /// The remains of a failed write must not affect the next submission.
    #[test]
    fn after_a_failed_write_the_directory_is_read_again() {
        let place = tempfile::tempdir().unwrap();
        let mut scratch = Scratch::open(place.path()).unwrap();
        scratch.hold(&tree(&[("a", "1"), ("b", "2")])).unwrap();
        // A file cannot be written in place of a directory.
        fs::create_dir(place.path().join("c")).unwrap();
        scratch.hold(&tree(&[("b", "3"), ("c", "4")])).unwrap_err();
        fs::remove_dir(place.path().join("c")).unwrap();
        let last = tree(&[("b", "2"), ("d", "5")]);
        scratch.hold(&last).unwrap();
        assert_eq!(Tree::of_directory(place.path()).unwrap(), last);
    }
}
