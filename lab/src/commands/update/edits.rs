//! [`Edits`]: keeps an update, or its undo, from overwriting what the student has written into the course's files.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;

use lab_core::starter::allow_list::FOR_ASSISTANTS;
use lab_core::starter::checksums::{LIST, checksum};
use lab_core::starter::student_files::{is_own_test_file, is_student_file};
use lab_core::starter::tokio;

use super::change::{self, Changes};

const IGNORE_FILE: &str = ".gitignore";

/// The course's files that the student has edited, by what happens to them.
#[derive(Default)]
pub(super) struct Edits {
    /// The files that stay as they are.
    pub(super) kept: Vec<String>,
    /// The files that are replaced or removed, each with the new name of the student's version.
    pub(super) renamed: Vec<(String, String)>,
}

impl Edits {
    /// Finds the edited files among `changes`, and corrects `changes` so that each edit stays in the tree. `given` has
    /// the checksums of the files as the course wrote them.
    pub(super) fn protect(
        tree: &Path,
        given: &BTreeMap<String, String>,
        changes: &mut Changes,
    ) -> io::Result<Edits> {
        let mut edits = Edits::default();
        let written = BTreeSet::from_iter(changes.values().flatten().map(|contents| checksum(contents)));
        for (name, after) in changes.clone() {
            let Some(theirs) = change::read(&tree.join(&name))? else { continue };
            let is_as_given =
                |contents: &[u8]| given.get(&name) == Some(&checksum(&tokio::without(&name, contents)));
            // An undo moves the student's version back to its old name.
            let is_renamed = name.contains(".mine");
            let moves_back = is_renamed && written.contains(&checksum(&theirs));
            if name == LIST || is_student_file(&name) || is_as_given(&theirs) || moves_back {
                continue;
            }
            let is_new_version = !after.as_deref().is_some_and(is_as_given);
            if !is_new_version
                || is_renamed
                || FOR_ASSISTANTS.contains(&name.as_str())
                || is_own_test_file(&name)
            {
                changes.remove(&name);
                edits.kept.push(name);
            } else if name == IGNORE_FILE {
                changes.insert(name, Some(with_lines_of(&theirs, after.as_deref().unwrap_or_default())));
            } else {
                let new_name = free_name(tree, &name);
                changes.insert(new_name.clone(), Some(theirs));
                edits.renamed.push((name, new_name));
            }
        }
        Ok(edits)
    }
}

/// `theirs`, followed by the lines of `ours` that it lacks.
fn with_lines_of(theirs: &[u8], ours: &[u8]) -> Arc<[u8]> {
    let lines = |text| <[u8]>::split(text, |byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    let mut merged = theirs.to_vec();
    for line in lines(ours).filter(|line| !line.is_empty() && !lines(theirs).any(|known| known == *line)) {
        if merged.last().is_some_and(|last| *last != b'\n') {
            merged.push(b'\n');
        }
        merged.extend([line, b"\n"].concat());
    }
    merged.into()
}

fn free_name(tree: &Path, name: &str) -> String {
    let mut names =
        [format!("{name}.mine")].into_iter().chain((2..).map(|number| format!("{name}.mine-{number}")));
    names.find(|name| tree.join(name).symlink_metadata().is_err()).expect("the numbers have no end")
}
