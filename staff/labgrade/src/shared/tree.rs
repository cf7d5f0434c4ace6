//! The sources of a workspace, in memory: read, patched, and written to a scratch copy.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use diffy::DiffOptions;
use diffy::patch_set::{FileOperation, ParseOptions, PatchSet};
use fs_err as fs;
pub use lab::system::files::fingerprint;
use walkdir::WalkDir;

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

/// The output of a git command in `root`.
fn git(root: &Path, arguments: &[&str]) -> io::Result<Vec<u8>> {
    let output = Command::new("git").args(arguments).current_dir(root).output()?;
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        return Err(io::Error::other(format!("git {} in {}: {why}", arguments[0], root.display())));
    }
    Ok(output.stdout)
}

impl Tree {
    /// Reads the files in the working tree at `root` that git tracks, and new files that it does not ignore.
    /// Returns an error if there is no git repository.
    pub fn of_workspace(root: &Path) -> io::Result<Tree> {
        Tree::listed_by_git(root, &["--cached", "--others", "--exclude-standard"])
    }

    /// Reads only the files that git tracks, because new files may be notes or other people's solutions.
    pub fn tracked(root: &Path) -> io::Result<Tree> {
        Tree::listed_by_git(root, &["--cached"])
    }

    fn listed_by_git(root: &Path, which: &[&str]) -> io::Result<Tree> {
        let names = String::from_utf8(git(root, &[&["ls-files", "-z"], which].concat())?)
            .map_err(io::Error::other)?;
        let mut tree = Tree::default();
        for name in names.split_terminator('\0') {
            match fs::read(root.join(name)) {
                Ok(contents) => drop(tree.files.insert(name.to_owned(), contents.into())),
                // Git still lists files that were deleted without telling it.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        Ok(tree)
    }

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

    /// The unified diff that turns this tree into `other`. The files that differ must be text.
    pub fn diff(&self, other: &Tree) -> String {
        let mut diff = String::new();
        for name in BTreeSet::from_iter(self.files.keys().chain(other.files.keys())) {
            if self.files.get(name) == other.files.get(name) {
                continue;
            }
            let [(from, before), (to, after)] =
                [("a", self), ("b", other)].map(|(side, tree)| match tree.files.get(name) {
                    Some(bytes) => (format!("{side}/{name}"), String::from_utf8_lossy(bytes)),
                    None => ("/dev/null".to_owned(), "".into()),
                });
            let mut options = DiffOptions::new();
            options.set_original_filename(from).set_modified_filename(to);
            diff += &options.create_patch(&before, &after).to_string();
        }
        diff
    }

    /// Applies a unified diff of one or several files, whose paths have one additional part at the start, as
    /// in `a/raft/...`. Lines may have moved since the diff was made, but all of them must exist. After an error,
    /// which says why the diff cannot be applied, the tree is unchanged.
    pub fn apply(&mut self, diff: &str) -> Result<(), String> {
        let mut files = self.files.clone();
        for patch in PatchSet::parse(diff, ParseOptions::unidiff()) {
            let patch = patch.map_err(|error| format!("this is not a unified diff: {error}"))?;
            let (from, to) = match patch.operation().strip_prefix(1) {
                FileOperation::Modify { original, modified } => {
                    (Some(original.to_string()), Some(modified.to_string()))
                }
                FileOperation::Create(path) => (None, Some(path.to_string())),
                FileOperation::Delete(path) => (Some(path.to_string()), None),
                other => return Err(format!("{other:?} is not supported")),
            };
            let Some(file) = to.clone().or(from.clone()) else { continue };
            let no_text = || format!("{file}: not a text file in UTF-8");
            let text = patch.patch().as_text().ok_or_else(no_text)?;
            let before = match &from {
                Some(name) => {
                    let bytes = files.get(name).ok_or_else(|| format!("{name}: there is no such file"))?;
                    std::str::from_utf8(bytes).map_err(|_| no_text())?
                }
                None if files.contains_key(&file) => {
                    return Err(format!("{file}: the diff creates this file, but it exists"));
                }
                None => "",
            };
            let after = diffy::apply(before, text).map_err(|error| hunk_error(&file, text, &error))?;
            if from == to && after == before {
                return Err(format!("{file}: applying the diff changes nothing"));
            }
            if let Some(name) = from {
                files.remove(&name);
            }
            files.extend(to.map(|name| (name, after.into_bytes().into())));
        }
        if files == self.files {
            return Err("the diff changes no file".to_owned());
        }
        self.files = files;
        Ok(())
    }

    /// A fingerprint that is equal for equal trees. It does not depend on the compiler or the machine.
    pub fn fingerprint(&self) -> u64 {
        let parts = self.files.iter().flat_map(|(name, contents)| [name.as_bytes(), &contents[..]]);
        fingerprint(parts)
    }
}

/// Describes the failed hunk and the lines that it expected.
fn hunk_error(file: &str, patch: &diffy::Patch<'_, str>, error: &diffy::ApplyError) -> String {
    // The library's message contains only the number of the hunk.
    let hunk = error.to_string().rsplit('#').next().and_then(|n| n.parse().ok()).unwrap_or(0);
    let lines = patch.hunks().get(hunk.max(1) - 1).map_or(&[][..], diffy::Hunk::lines);
    let expected = lines.iter().filter_map(|line| match line {
        diffy::Line::Context(text) | diffy::Line::Delete(text) => Some(format!("    {}", text.trim_end())),
        diffy::Line::Insert(_) => None,
    });
    let expected = expected.collect::<Vec<_>>().join("\n");
    format!("{file}: hunk {hunk} does not apply; it expects\n{expected}")
}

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

    const DIFF: &str = "\
--- a/raft/src/a.rs
+++ b/raft/src/a.rs
@@ -1,3 +1,3 @@
 one
-two
+deux
 three
";

    #[test]
    fn a_diff_turns_one_tree_into_another() {
        let mut before = tree(&[("changed", "a\n"), ("old", "b\n"), ("same", "c\n")]);
        let after = tree(&[("changed", "d\n"), ("new", "e\n"), ("same", "c\n")]);
        before.apply(&before.diff(&after)).unwrap();
        assert_eq!(before, after);
    }

    #[test]
    fn a_patch_changes_creates_and_deletes() {
        let mut it = tree(&[("raft/src/a.rs", "one\ntwo\nthree\n"), ("old", "x\n"), ("other", "y\n")]);
        let more = "\
diff --git a/new b/new
new file mode 100644
index 0000000..e69de29
--- /dev/null
+++ b/new
@@ -0,0 +1 @@
+n
diff --git a/old b/old
deleted file mode 100644
--- a/old
+++ /dev/null
@@ -1 +0,0 @@
-x
";
        it.apply(&format!("{DIFF}{more}")).unwrap();
        assert_eq!(it, tree(&[("raft/src/a.rs", "one\ndeux\nthree\n"), ("new", "n\n"), ("other", "y\n")]));
    }

    /// Regression test: the second part was applied to the original file, so the first was lost.
    #[test]
    fn a_patch_may_change_a_file_twice() {
        let mut it = tree(&[("raft/src/a.rs", "one\ntwo\nthree\nfour\n")]);
        it.apply(&format!("{DIFF}--- a/raft/src/a.rs\n+++ b/raft/src/a.rs\n@@ -4 +4 @@\n-four\n+4\n"))
            .unwrap();
        assert_eq!(it, tree(&[("raft/src/a.rs", "one\ndeux\nthree\n4\n")]));
    }

    #[test]
    fn lines_may_have_moved() {
        let mut it = tree(&[("raft/src/a.rs", "zero\nzero\none\ntwo\nthree\nfour\n")]);
        it.apply(DIFF).unwrap();
        assert_eq!(it, tree(&[("raft/src/a.rs", "zero\nzero\none\ndeux\nthree\nfour\n")]));
    }

    #[test]
    fn a_patch_that_does_not_apply_names_file_and_hunk_and_changes_nothing() {
        let second = "@@ -8,2 +8,2 @@\n eight\n-nine\n+neuf\n";
        let before = tree(&[("raft/src/a.rs", "one\ntwo\nthree\n8\nnine\n")]);
        let mut it = before.clone();
        let error = it.apply(&format!("{DIFF}{second}")).unwrap_err();
        assert_eq!(error, "raft/src/a.rs: hunk 2 does not apply; it expects\n    eight\n    nine");
        assert_eq!(it, before);
    }

    #[test]
    fn invalid_patches_are_named() {
        let one = ("raft/src/a.rs", "one\ntwo\nthree\n");
        let refused = |files: &[(&str, &str)], diff: &str| tree(files).apply(diff).unwrap_err();
        assert_eq!(refused(&[], DIFF), "raft/src/a.rs: there is no such file");
        assert!(refused(&[one], "").contains("diff"), "empty");
        assert!(refused(&[one], "nothing\nof the kind\n").contains("diff"), "text");
        let cut_short = DIFF.strip_suffix(" three\n").unwrap();
        assert!(refused(&[one], cut_short).starts_with("this is not a unified diff"), "cut short");
        let creates = "--- /dev/null\n+++ b/raft/src/a.rs\n@@ -0,0 +1 @@\n+n\n";
        assert_eq!(refused(&[one], creates), "raft/src/a.rs: the diff creates this file, but it exists");
        let idle = DIFF.replace("+deux", "+two");
        assert_eq!(refused(&[one], &idle), "raft/src/a.rs: applying the diff changes nothing");
    }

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
