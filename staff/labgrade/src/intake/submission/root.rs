//! Finds the root of the student's tree, and takes the files below it.

use std::collections::BTreeMap;

use lab_core::grading::submission::{Content, Handout, Refusal, Submission, entries};
use lab_core::starter::student_files::student_dirs;

use super::{Given, unclear};
use crate::intake::unpack::SubmittedFile;
use crate::support::tree::Tree;

/// A directory in a submission. The ordering puts less deeply nested directories first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SubmittedDir<'a> {
    nested: usize,
    depth: usize,
    /// The path, with a `/` at its end.
    pub(super) at: &'a str,
}

impl<'a> SubmittedDir<'a> {
    /// All directories that contain a file with this name.
    pub(super) fn of(name: &str, found: &'a [SubmittedFile]) -> Vec<SubmittedDir<'a>> {
        let before = found.iter().filter_map(|file| Some((file.nested, file.name.strip_suffix(name)?)));
        let whole = before.filter(|(_, at)| at.is_empty() || at.ends_with('/'));
        let mut places: Vec<_> =
            whole.map(|(nested, at)| SubmittedDir { nested, depth: at.matches('/').count(), at }).collect();
        places.sort();
        places
    }

    /// The path of a file relative to this directory, or `None` if the file is outside it or in an inner
    /// archive.
    pub(super) fn name_of(self, file: &'a SubmittedFile) -> Option<&'a str> {
        file.name.strip_prefix(self.at).filter(|_| file.nested == self.nested)
    }

    /// The files in one of the students' directories below this one.
    fn files_in(self, dir: &str, found: &'a [SubmittedFile]) -> BTreeMap<&'a str, &'a Content> {
        let below = found.iter().filter_map(|file| Some((self.name_of(file)?, &file.is)));
        below.filter(|(name, _)| name.strip_prefix(dir).is_some_and(|rest| rest.starts_with('/'))).collect()
    }

    fn is_beside(self, other: SubmittedDir<'_>) -> bool {
        (other.nested, other.depth) == (self.nested, self.depth)
    }

    /// Another directory at the same depth with different contents, which makes the choice unclear.
    pub(super) fn rival(
        self,
        places: &[SubmittedDir<'a>],
        is_same: impl Fn(SubmittedDir<'a>) -> bool,
    ) -> Option<SubmittedDir<'a>> {
        places.iter().copied().find(|other| other.is_beside(self) && !is_same(*other))
    }
}

/// The outermost directory that contains an entry such as `raft/src/lib.rs`, with that entry.
pub(super) fn find_root<'a>(
    found: &'a [SubmittedFile],
    given: Given<'_>,
) -> Result<(SubmittedDir<'a>, &'static str), Refusal> {
    let roots = given
        .entries()
        .map(|entry| (SubmittedDir::of(entry, found), entry))
        .filter(|(roots, _)| !roots.is_empty());
    let Some((roots, entry)) = roots.min_by_key(|(roots, _)| roots[0]) else {
        let leads_there = |file: &&SubmittedFile| file.is == Content::NotAFile && leads_to_entry(&file.name);
        return Err(match found.iter().find(leads_there) {
            Some(link) => Refusal::NotAFile(link.name.clone()),
            None => Refusal::NoEntry,
        });
    };
    let first = roots[0];
    let is_same = |other: SubmittedDir<'_>| {
        student_dirs().all(|dir| other.files_in(dir, found) == first.files_in(dir, found))
    };
    match first.rival(&roots, is_same) {
        None => Ok((first, entry)),
        Some(other) => Err(unclear(first.at, other.at, entry)),
    }
}

/// Whether a link with this name may replace a directory above the entry.
fn leads_to_entry(name: &str) -> bool {
    let mut above = entries().flat_map(|entry| entry.match_indices('/').map(|(end, _)| &entry[..end]));
    above.any(|above| name == above || name.ends_with(&format!("/{above}")))
}

/// Takes the files of the tree at `root`, which was found by the file `first`.
pub(super) fn from_root(
    found: &[SubmittedFile],
    root: SubmittedDir<'_>,
    first: &str,
    handed_out: &[Tree],
) -> Result<Submission, Refusal> {
    let files = found.iter().filter_map(|file| Some((root.name_of(file)?, &file.is)));
    let handout = Handout::Files(handed_out.iter().map(|tree| &tree.files).collect());
    let mut submission = Submission::of_tree(files, &handout)?;
    // Each lab may be in its own archive or directory.
    for dir in student_dirs() {
        let entry = format!("{dir}/lib.rs");
        let places = SubmittedDir::of(&entry, found);
        if !submission.files.contains_key(&entry) {
            if let Some(place) = places.iter().find(|place| place.is_beside(root)) {
                let files = place.files_in(dir, found);
                if let Some(other) = place.rival(&places, |other| other.files_in(dir, found) == files) {
                    return Err(unclear(place.at, other.at, &entry));
                }
                files.into_iter().try_for_each(|(name, is)| submission.add(name, is))?;
            } else if let Some(place) = places.first() {
                submission
                    .notes
                    .push(format!("{}{entry} was ignored: it is not beside {}{first}", place.at, root.at));
            }
        }
    }
    if let Some(packed) = SubmittedDir::of(first, found).iter().find(|place| place.nested > root.nested) {
        submission
            .notes
            .push(format!("{}{first} was ignored: the copy outside of that archive counts", packed.at));
    }
    Ok(submission)
}
