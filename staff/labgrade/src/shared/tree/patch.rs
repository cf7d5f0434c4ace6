//! Makes and applies unified diffs.

use std::collections::BTreeSet;

use diffy::DiffOptions;
use diffy::patch_set::{FileOperation, ParseOptions, PatchSet};

use super::Tree;

impl Tree {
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

#[cfg(test)]
mod tests {
    use crate::tree::tree;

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
}
