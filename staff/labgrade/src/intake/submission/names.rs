//! Restores the names of files that a student, a browser or a course system has changed.

use std::collections::{BTreeMap, BTreeSet};

use lab_core::course::labs::Package;
use lab_core::grading::submission::Refusal;
use lab_core::starter::student_files::student_dirs;

use super::{NOTES_MAX, unclear};
use crate::intake::unpack::SubmittedFile;

/// The files with their original names, and notes for the student.
pub(super) fn renamed(found: &[SubmittedFile]) -> Result<(Vec<SubmittedFile>, Vec<String>), Refusal> {
    let mut files = found.to_vec();
    let mut notes = Vec::new();
    let names: BTreeSet<&str> = found.iter().map(|file| file.name.as_str()).collect();
    let mut restored: BTreeMap<String, &SubmittedFile> = BTreeMap::new();
    for (file, before) in files.iter_mut().zip(found) {
        let Some((name, is_usual)) = original_name(&file.name) else { continue };
        if names.contains(name.as_str()) {
            notes.push(format!("{} was ignored: there is also {name}, and that one counts", file.name));
            continue;
        }
        if let Some(other) = restored.insert(name.clone(), before).filter(|other| other.is != before.is) {
            return Err(unclear(&other.name, &before.name, ""));
        }
        if !is_usual {
            notes.push(format!("{} was taken for {name}", file.name));
        }
        file.name = name;
    }
    notes.truncate(NOTES_MAX);
    Ok((files, notes))
}

/// If there is only one Rust file, it becomes `raft.rs`. Returns a note for the student.
pub(super) fn rename_only_file(files: &mut [SubmittedFile]) -> Option<String> {
    let mut rust = files.iter_mut().filter(|file| file.name.ends_with(".rs"));
    let (Some(only), None) = (rust.next(), rust.next()) else { return None };
    let (place, name) = only.name.rsplit_once('/').unwrap_or(("", &only.name));
    if name == "raft.rs" || student_dirs().any(|dir| place.ends_with(dir)) {
        return None;
    }
    let note = format!("{name}, the only Rust file, was taken for raft.rs");
    only.name = if place.is_empty() { "raft.rs".to_owned() } else { format!("{place}/raft.rs") };
    Some(note)
}

/// Puts the sources of a crate back into the folder that it has in the tree, because students pack
/// `mapreduce` without the `labs-2026` above it.
pub(super) fn add_missing_folders(files: &mut [SubmittedFile]) {
    let in_folders = Package::all().filter_map(|it| Some((it.directory().rsplit_once('/')?.0, it.name())));
    for (folder, package) in in_folders {
        let sources = format!("/{package}/src/");
        for file in files.iter_mut() {
            let Some(at) = format!("/{}", file.name).find(&sources) else { continue };
            if !student_dirs().any(|dir| file.name.contains(dir)) {
                file.name.insert_str(at, &format!("{folder}/"));
            }
        }
    }
}

/// The original name of a Rust file that a browser or course system has renamed. The second value is false if
/// the student should get a note. Returns `None` if the name is unchanged. No Rust module can have one of the
/// changed names.
pub(super) fn original_name(name: &str) -> Option<(String, bool)> {
    let (place, last) = name.split_at(name.rfind('/').map_or(0, |at| at + 1));
    let lower = last.to_ascii_lowercase();
    // Windows hides the ending of `raft.rs.txt`.
    let (ending, is_text) = if lower.ends_with(".rs.txt") { (".rs.txt", true) } else { (".rs", false) };
    // Older systems only have capital letters.
    let stem = last.strip_suffix(ending).or_else(|| lower.strip_suffix(ending))?;
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
    // Canvas renames a student's second `raft.rs` to `raft-1.rs`. From the ninth on, it adds 36 hexadecimal
    // digits and hyphens.
    let is_random =
        |text: &str| text.len() == 36 && text.bytes().all(|it| it.is_ascii_hexdigit() || it == b'-');
    let random = stem.len().checked_sub(37).and_then(|at| stem.split_at_checked(at));
    let random = random.filter(|(_, end)| end.strip_prefix('-').is_some_and(is_random));
    let counted = stem.rsplit_once('-').filter(|(_, number)| is_number(number));
    // Browsers rename it to `raft (1).rs`.
    let bracketed = stem.strip_suffix(')').and_then(|stem| stem.rsplit_once(" ("));
    let bracketed = bracketed.filter(|(_, number)| is_number(number));
    let stem = random.or(counted).or(bracketed).map_or(stem, |(stem, _)| stem);
    let original = format!("{place}{stem}.rs");
    (!stem.is_empty() && original != name).then_some((original, !is_text))
}
