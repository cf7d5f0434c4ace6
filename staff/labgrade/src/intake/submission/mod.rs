//! Finds the student's tree in a submission, inside any directories and archives. [`lab_core::grading::submission`]
//! then decides which of its files count.
//!
//! If files are missing, for example because a student hands in only the one file that they wrote, the starter
//! files replace them. Each such decision leaves a note. If several files could be meant, the staff has to look.

mod loose;
mod names;
mod root;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;

use lab_core::course::labs::Package;
use lab_core::grading::forbidden_code::ForbiddenCode;
use lab_core::grading::submission::{Content, Refusal, Submission, entries};

use super::course::{Course, is_handed_in};
use super::doubts::{self, IntakeDoubt};
use super::policy::Policy;
use super::unpack::{self, SubmissionSource, SubmittedFile};
use crate::support::tree::Tree;

/// The maximum number of notes on the names of files.
const NOTES_MAX: usize = 20;

/// The files of the graded labs in a submission, and those of the labs that they build on.
pub(crate) struct Accepted {
    pub(crate) files: Tree,
    /// Notes for the student.
    pub(crate) notes: Vec<String>,
    pub(crate) doubts: Vec<IntakeDoubt>,
    pub(crate) forbidden: ForbiddenCode,
}

/// The reason why a submission cannot be read. The staff have to look at it.
pub(crate) struct Unread(pub(crate) String);

/// The course's side of an assignment.
#[derive(Clone, Copy)]
pub(crate) struct Given<'a> {
    /// The course's files in each form in which students may have them, to find the changed ones.
    pub(crate) trees: &'a [Tree],
    /// The starter files.
    pub(crate) starter: &'a Tree,
    /// The packages of the graded labs.
    pub(crate) graded: &'a [Package],
}

impl Given<'_> {
    /// The graded packages, and those that they build on.
    fn needed(self) -> BTreeSet<Package> {
        self.graded.iter().flat_map(|package| package.builds_on().chain([*package])).collect()
    }

    /// Whether a submitted file is a source of a lab that no graded lab needs, or a link in the place of that lab.
    fn is_of_other_lab(self, name: &str) -> bool {
        let path = format!("/{name}/");
        let is_of = |package: Package| {
            let name = package.written_in().name();
            path.contains(&format!("/{name}/src/")) || path.ends_with(&format!("/{name}/"))
        };
        Package::all().any(is_of) && !self.needed().into_iter().any(is_of)
    }

    /// The files that show where the root of a tree is. Lab 0 has none of the usual ones, but a policy may grade it.
    fn entries(self) -> impl Iterator<Item = &'static str> {
        let alone = self.needed().into_iter().filter(|package| package.builds_on().next().is_none());
        entries().chain(alone.map(Package::library))
    }

    /// Whether files outside of any lab's directory can be Raft's.
    fn has_raft(self) -> bool {
        self.needed().iter().any(|package| package.name() == "raft")
    }

    /// The reason not to grade a submission in which none of the graded labs was found.
    fn nothing_found(self, notes: &[String]) -> Refusal {
        let dirs = BTreeSet::from_iter(self.needed().into_iter().map(Package::sources));
        let dirs = Vec::from_iter(dirs).join(", ");
        let why = format!("no code of the graded labs was found; hand in an archive with {dirs}");
        Refusal::Unread([&[why], notes].concat().join("\n"))
    }
}

/// The packages of the graded labs.
pub(crate) fn packages(policy: &Policy) -> Vec<Package> {
    BTreeSet::from_iter(policy.labs.iter().map(|lab| lab.package())).into_iter().collect()
}

/// Takes the student's files from a submission, or returns the reason why it is not accepted.
/// Also returns whether the submission contains Rust code. All errors come from the grader.
pub(crate) fn read(
    from: &SubmissionSource,
    course: &Course,
    policy: &Policy,
) -> io::Result<(Result<Accepted, Unread>, bool)> {
    let found = unpack::read_apart(&from.parts)?;
    let has_code = found.as_ref().map_or(true, |found| has_code(found));
    let given = Given { trees: course.handed_out(), starter: &course.given(), graded: &packages(policy) };
    let taken = match found.and_then(|found| take(&found, given)) {
        Ok(taken) => Ok(taken),
        Err(Refusal::Unreadable(why)) => return Err(io::Error::other(why)),
        Err(refusal) => Err(Unread(refusal.text(policy.syllabus()))),
    };
    Ok((taken, has_code))
}

/// Takes the student's files from `found`.
pub(crate) fn take(found: &[SubmittedFile], given: Given<'_>) -> Result<Accepted, Refusal> {
    let found = &Vec::from_iter(found.iter().filter(|file| !given.is_of_other_lab(&file.name)).cloned());
    let mut submission = match locate(found, given) {
        Err(Refusal::NoEntry) => return Err(given.nothing_found(&[])),
        located => located?,
    };
    submission.files.retain(|name, _| !given.is_of_other_lab(name));
    let located = Tree { files: submission.files.clone() };
    if !given.graded.iter().any(|package| is_handed_in(&located, *package)) {
        return Err(given.nothing_found(&submission.notes));
    }
    let forbidden = submission.check_code();
    let Submission { files, notes, .. } = submission;
    let doubt = |package: &Package| doubts::about(*package, found, &files, &given.starter.files);
    let doubts = given.graded.iter().filter_map(doubt).collect();
    Ok(Accepted { files: Tree { files }, notes, doubts, forbidden })
}

fn locate(found: &[SubmittedFile], given: Given<'_>) -> Result<Submission, Refusal> {
    let (mut found, mut notes) = names::renamed(found)?;
    if given.has_raft() {
        notes.extend(names::rename_only_file(&mut found));
    }
    names::add_missing_folders(&mut found);
    let mut submission = match root::find_root(&found, given) {
        Ok((root, entry)) => root::from_root(&found, root, entry, given.trees),
        Err(Refusal::NoEntry) => loose::take(&found, given),
        Err(refusal) => Err(refusal),
    }?;
    submission.notes.splice(0..0, notes);
    Ok(submission)
}

/// Whether the files contain Rust code, or an archive that could not be read and may contain some.
pub(crate) fn has_code(found: &[SubmittedFile]) -> bool {
    found.iter().any(|file| {
        file.name.ends_with(".rs")
            || names::original_name(&file.name).is_some()
            || matches!(file.is, Content::Unread(_))
    })
}

fn unclear(one: &str, other: &str, name: &str) -> Refusal {
    Refusal::Unread(format!(
        "there are two different copies: {one}{name} and {other}{name}; hand in one of them"
    ))
}
