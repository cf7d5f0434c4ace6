//! Takes files that were handed in without the directory of their lab.

use lab_core::grading::submission::{Refusal, Submission};

use super::names::original_name;
use super::root::SubmittedDir;
use super::{Given, NOTES_MAX, unclear};
use crate::intake::doubts;
use crate::intake::modules;
use crate::intake::unpack::SubmittedFile;

/// Finds files outside their usual directories. In an assignment of one crate without Raft, the name of any of its
/// starter files shows where they are.
pub(super) fn take(found: &[SubmittedFile], given: Given<'_>) -> Result<Submission, Refusal> {
    let mut submission = Submission::default();
    if given.has_raft() {
        loose_raft(found, given, &mut submission)?;
    } else if let [package] = given.graded {
        let dir = package.sources();
        let names = given.starter.files.keys().filter_map(|name| name.strip_prefix(dir)?.strip_prefix('/'));
        let marks = names.filter_map(|name| Some((*SubmittedDir::of(name, found).first()?, name)));
        if let Some((_, mark)) = marks.min() {
            LooseLab { dir, mark, has: &|_| true }.take(found, given, &mut submission)?;
        }
    }
    if given.entries().any(|entry| submission.files.contains_key(entry)) {
        return Ok(submission);
    }
    // The code may be in a file that could not be read.
    Err(doubts::unread_file(found).map_or(Refusal::NoEntry, Refusal::Unread))
}

/// Finds a directory with `raft.rs`, and perhaps one with the `server.rs` of the service.
fn loose_raft(found: &[SubmittedFile], given: Given<'_>, submission: &mut Submission) -> Result<(), Refusal> {
    let [rafts, services] = ["raft.rs", "server.rs"].map(|mark| SubmittedDir::of(mark, found));
    let share = !rafts.is_empty() && rafts.first() == services.first();
    // The files of two labs were uploaded one by one, and some of them had the same name.
    let mut twice = found.iter().filter(|file| share && original_name(&file.name).is_some());
    if let Some(other) = twice.next() {
        return Err(Refusal::Unread(format!(
            "{}: files of several labs have the same names; hand in an archive that holds the directory of each lab",
            other.name
        )));
    }
    for (dir, mark) in [("raft/src", "raft.rs"), ("kvraft/src", "server.rs")] {
        let has = |name: &str| !share || matches!(name, "server.rs" | "clerk.rs") == (mark == "server.rs");
        LooseLab { dir, mark, has: &has }.take(found, given, submission)?;
    }
    Ok(())
}

/// The files of one lab outside of its directory.
struct LooseLab<'a> {
    dir: &'a str,
    /// The name of a file by which we recognise the directory that has them.
    mark: &'a str,
    /// Whether a file in that directory belongs to this lab.
    has: &'a dyn Fn(&str) -> bool,
}

impl LooseLab<'_> {
    /// Adds the files to the submission. Without a `lib.rs`, the starter's files complete them.
    fn take(
        &self,
        found: &[SubmittedFile],
        given: Given<'_>,
        submission: &mut Submission,
    ) -> Result<(), Refusal> {
        let LooseLab { dir, mark, has } = self;
        let places = SubmittedDir::of(mark, found);
        let Some(first) = places.first() else { return Ok(()) };
        if let Some(other) = first.rival(&places, |other| other == *first) {
            return Err(unclear(first.at, other.at, mark));
        }
        for file in found {
            if let Some(name) = first.name_of(file).filter(|name| has(name)) {
                submission.add(&format!("{dir}/{name}"), &file.is)?;
            }
        }
        let mut note = format!("{}{mark} was taken for {dir}/{mark}", first.at);
        if !submission.files.contains_key(&format!("{dir}/lib.rs")) {
            for (name, text) in &given.starter.files {
                if name.starts_with(&format!("{dir}/")) && !submission.files.contains_key(name) {
                    submission.files.insert(name.clone(), text.clone());
                    note += &format!("; {name} is the starter's");
                }
            }
        }
        submission.notes.push(note);
        if given.needed().iter().any(|package| package.sources() == *dir) {
            let unread = |why| Refusal::Unread(format!("{why}; hand in an archive with all of {dir}"));
            let moves = modules::place(&mut submission.files, dir).map_err(unread)?;
            submission.notes.extend(moves.into_iter().take(NOTES_MAX));
        }
        Ok(())
    }
}
