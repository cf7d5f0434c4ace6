//! [`Snapshot`]: a copy of the labs' source files, to find the changes since a test passed.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Write as _;
use std::path::Path;

use lab_core::course::labs::Package;

use crate::tracking::saved_results::collect;

/// The maximum number of changed lines to show.
const SHOWN_MAX: usize = 5;

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Snapshot {
    /// The contents of files, by path relative to the tree's root.
    files: BTreeMap<String, String>,
}

impl Snapshot {
    /// Reads the files below `src` of the labs' crates.
    pub(crate) fn read(root: &Path) -> Snapshot {
        let mut files = Vec::new();
        for package in Package::all() {
            collect(&root.join(package.directory()).join("src"), &mut files);
        }
        let relative = |(path, text): (String, Vec<u8>)| {
            let path = Path::new(&path).strip_prefix(root).unwrap_or(Path::new(&path)).display().to_string();
            (path, String::from_utf8_lossy(&text).into_owned())
        };
        Snapshot { files: files.into_iter().map(relative).collect() }
    }

    /// Lists the new lines since `earlier`, each with its location, and the files in which lines were only
    /// deleted. Empty if only the layout differs.
    pub(crate) fn changes_since(&self, earlier: &Snapshot) -> String {
        let mut lines = Vec::new();
        for (path, text) in &self.files {
            let before = earlier.files.get(path).map(String::as_str).unwrap_or_default();
            let new = new_lines(text, before);
            if new.is_empty() && !new_lines(before, text).is_empty() {
                lines.push(format!("{path}: lines were deleted"));
            }
            lines.extend(new.iter().map(|(number, line)| format!("{path}:{number}: {line}")));
        }
        let gone = earlier.files.keys().filter(|path| !self.files.contains_key(*path));
        lines.extend(gone.map(|path| format!("{path}: deleted")));
        let mut text = lines.iter().take(SHOWN_MAX).map(|line| format!("  {line}\n")).collect::<String>();
        if lines.len() > SHOWN_MAX {
            let _ = writeln!(text, "  and {} more lines", lines.len() - SHOWN_MAX);
        }
        text
    }
}

/// The lines of `text` that occur nowhere in `before`, with their numbers. Skips lines without letters or
/// digits, such as braces.
fn new_lines<'a>(text: &'a str, before: &str) -> Vec<(usize, &'a str)> {
    let known: HashSet<&str> = before.lines().map(str::trim).collect();
    let lines = (1..).zip(text.lines().map(str::trim));
    lines.filter(|(_, line)| line.contains(char::is_alphanumeric) && !known.contains(line)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn snapshot(files: &[(&str, &str)]) -> Snapshot {
        Snapshot { files: files.iter().map(|(path, text)| ((*path).into(), (*text).into())).collect() }
    }

    #[test]
    fn changed_lines_are_listed_with_their_locations() {
        let earlier = snapshot(&[("a.rs", "fn a() {\n    one();\n}\n"), ("b.rs", "two();\n"), ("c.rs", "")]);
        let now = snapshot(&[("a.rs", "fn a() {\n\n    if x {\n        one();\n    }\n}\n"), ("b.rs", "\n")]);
        assert_eq!(
            now.changes_since(&earlier),
            "  a.rs:3: if x {\n  b.rs: lines were deleted\n  c.rs: deleted\n"
        );
        assert_eq!(now.changes_since(&now), "");
    }

    #[test]
    fn only_the_first_changed_lines_are_shown() {
        let text: String = (1..=9).map(|number| format!("line {number}\n")).collect();
        let changes = snapshot(&[("a.rs", &text)]).changes_since(&snapshot(&[]));
        assert!(changes.ends_with("  a.rs:5: line 5\n  and 4 more lines\n"), "{changes}");
    }

    #[test]
    fn files_are_named_relative_to_the_tree() {
        let place = tempfile::tempdir().unwrap();
        lab_core::system::files::write_whole(&place.path().join("raft/src/raft.rs"), "1\n").unwrap();
        assert_eq!(Snapshot::read(place.path()), snapshot(&[("raft/src/raft.rs", "1\n")]));
    }
}
