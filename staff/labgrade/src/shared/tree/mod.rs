//! The sources of a workspace, in memory: read, patched, and written to a scratch copy.

mod git;
mod patch;
mod scratch;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use fs_err as fs;
pub use lab_core::system::files::fingerprint;
use walkdir::WalkDir;

pub use scratch::Scratch;

/// Files by their paths relative to the root, with `/` as the separator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tree {
    /// Trees with the same contents share them.
    pub files: BTreeMap<String, Arc<[u8]>>,
}

/// A tree of these names and texts.
pub fn tree(files: &[(&str, &str)]) -> Tree {
    let files = files.iter().map(|(name, text)| ((*name).to_owned(), text.as_bytes().into()));
    Tree { files: files.collect() }
}

impl Tree {
    /// Reads all files under `directory`, whether git tracks them or not.
    pub fn of_directory(directory: &Path) -> io::Result<Tree> {
        let mut tree = Tree::default();
        for entry in WalkDir::new(directory).min_depth(1) {
            let entry = entry?;
            if !entry.file_type().is_dir() {
                let name = entry.path().strip_prefix(directory).expect("the walk stays below its root");
                tree.files.insert(name.to_string_lossy().into_owned(), fs::read(entry.path())?.into());
            }
        }
        Ok(tree)
    }

    /// Replaces all files under `directory` by those of `other`.
    pub fn replace(&mut self, directory: &str, other: &Tree) {
        let prefix = format!("{directory}/");
        self.files.retain(|name, _| !name.starts_with(&prefix));
        let theirs = other.files.iter().filter(|(name, _)| name.starts_with(&prefix));
        self.files.extend(theirs.map(|(name, contents)| (name.clone(), contents.clone())));
    }

    /// Whether the files under `directory` are not the same as in `other`.
    pub fn differs_under(&self, directory: &str, other: &Tree) -> bool {
        let prefix = format!("{directory}/");
        let [ours, theirs] =
            [self, other].map(|tree| tree.files.iter().filter(|(name, _)| name.starts_with(&prefix)));
        ours.ne(theirs)
    }

    /// A fingerprint that is equal for equal trees. It does not depend on the compiler or the machine.
    pub fn fingerprint(&self) -> u64 {
        let parts = self.files.iter().flat_map(|(name, contents)| [name.as_bytes(), &contents[..]]);
        fingerprint(parts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_replaced_whole() {
        let mut it = tree(&[("raft/src/a", "1"), ("raft/src/b", "2"), ("raft/srcs", "3")]);
        it.replace("raft/src", &tree(&[("raft/src/a", "new"), ("README", "no")]));
        assert_eq!(it, tree(&[("raft/src/a", "new"), ("raft/srcs", "3")]));
    }

    #[test]
    fn fingerprints_distinguish_names_from_contents() {
        let prints = [tree(&[("a", "b")]), tree(&[("ab", "")]), tree(&[("", "ab")]), tree(&[])];
        let mut prints = prints.map(|it| it.fingerprint());
        prints.sort_unstable();
        assert!(prints.is_sorted_by(|a, b| a < b), "{prints:?}");
    }
}
