//! Decides where an update takes its files from.
//!
//! A tree that staff own gets only what they have released, whichever `cargo lab` the student has installed.
//! So it is fetched from their address. Any other tree gets the files that this program embeds.

use std::io;
use std::path::Path;

use lab_core::course::labs::Lab;
use lab_core::course::syllabus::Syllabus;
use lab_core::course::{embedded, published, staff_file};
use lab_core::grading::preview::{checksums, parse_checksums};
use lab_core::starter::checksums::{LIST, checksum};
use lab_core::starter::student_files::is_student_file;
use lab_core::starter::{self, Files, Release, listed};

const BY_HAND: &str =
    "Get the newest package or project from your staff, and run `cargo lab update --from DIR`";

/// The files that the `tree` should have. `from` and `course` are the options of the command.
pub(super) fn wanted(tree: &Path, from: Option<&str>, course: Option<Syllabus>) -> io::Result<Files> {
    // `--from` also repairs a tree whose release is unreadable.
    let present = release_of(tree).or_else(|error| from.map(|_| None).ok_or(error))?;
    let built_in = embedded::release()?;
    let owner = present.as_ref().or(built_in.as_ref());
    let new = match (from, owner) {
        (Some(from), _) => fetch(from, owner)?,
        (None, None) => return embedded::tree(course.map_or_else(|| Syllabus::of_tree(tree), Ok)?),
        (None, Some(owner)) => {
            course.map_or(Ok(()), |it| owner.check_course(it)).map_err(io::Error::other)?;
            // With the same labs, this program may well have older tests than the tree.
            let is_ahead =
                built_in.as_ref().is_some_and(|it| present.as_ref().is_none_or(|old| follows(it, old)));
            newest(owner, is_ahead)?
        }
    };
    let release = Release::of(&new).map_err(io::Error::other)?.expect("only releases are fetched");
    course.map_or(Ok(()), |it| release.check_course(it)).map_err(io::Error::other)?;
    let lost = listed(Lab::all().filter(|lab| lab.package().is_in(tree) && !release.has(lab.package())));
    if lost.is_empty() || course.is_some() {
        return Ok(new);
    }
    Err(io::Error::other(format!(
        "nothing was changed: this project has {lost}, which that release lacks. It may be an older one, or \
         of another course. To follow it all the same, add `--course {}`: your own files stay",
        release.course
    )))
}

/// The release of a tree. Returns an error if it has lost the file.
fn release_of(tree: &Path) -> io::Result<Option<Release>> {
    let damaged = |why: String| {
        io::Error::other(format!(
            "{why}. Restore it with git, or run `cargo lab update --from ADDRESS` with your course's address"
        ))
    };
    let release = staff_file::release(tree).map_err(|error| damaged(error.to_string()))?;
    if release.is_none() && checksums(tree)?.is_some_and(|list| list.contains_key(Release::FILE)) {
        return Err(damaged(format!("{} is missing", Release::FILE)));
    }
    Ok(release)
}

/// Whether `new` is a later release of the same course.
fn follows(new: &Release, old: &Release) -> bool {
    (new.course, &new.address) == (old.course, &old.address) && new.labs.len() > old.labs.len()
}

/// The tree at the staff's address. If it is not to be had, the embedded one, provided that it `is_ahead` of
/// the tree.
fn newest(owner: &Release, is_ahead: bool) -> io::Result<Files> {
    let fetched = match &owner.address {
        Some(address) => fetch(address, Some(owner)),
        None => Err(io::Error::other("your course has no address to fetch new labs from")),
    };
    fetched.or_else(|error| {
        if !is_ahead {
            return Err(io::Error::other(format!("{error}\nNothing was changed. {BY_HAND}")));
        }
        eprintln!("note: {error}\nThe update takes the labs that came with this command.");
        embedded::tree(owner.course)
    })
}

/// The tree that a package or a handout at `source` gives.
fn fetch(source: &str, owner: Option<&Release>) -> io::Result<Files> {
    eprintln!("Fetching the released labs from {source}");
    let mut files =
        published::fetch(source).map_err(|error| io::Error::other(format!("{source}: {error}")))?;
    let install = owner.and_then(Release::install_command).unwrap_or_else(|| "ask your staff for it".into());
    let too_old =
        |error| io::Error::other(format!("{source}: {error}. It needs a newer `cargo lab`: {install}"));
    let release = Release::of(&files).map_err(too_old)?.expect("only releases are fetched");
    if let Some(list) = files.get(LIST) {
        // A handout is a tree already. Somebody may have worked in it, or copied only a part.
        let list = parse_checksums(&String::from_utf8_lossy(list));
        let is_intact = |name: &String| files.get(name).is_some_and(|it| checksum(it) == list[name]);
        if let Some(name) = list.keys().find(|name| !is_intact(name)) {
            return Err(io::Error::other(format!(
                "{source}: {name} is missing or was changed: get a fresh copy"
            )));
        }
        files.retain(|name, _| name == LIST || list.contains_key(name) || is_student_file(name));
        return Ok(files);
    }
    if program(&files) != program(&embedded::package()?) {
        eprintln!("note: your course uses another version of `cargo lab`: {install}");
    }
    starter::cut(files, release.course, None).map_err(too_old)
}

/// The checksums of the sources of `cargo lab` in a package.
fn program(package: &Files) -> Vec<String> {
    let is_source = |name: &str| name.starts_with("lab/src/") || name.starts_with("lab/core/src/");
    package.iter().filter(|(name, _)| is_source(name)).map(|(_, text)| checksum(text)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_more_labs_of_the_same_course_are_a_later_release() {
        let release = |text| Release::parse(&format!("course = 2026\n{text}")).unwrap();
        let [one, two, other] =
            ["labs = ['MR1']", "labs = ['MR1', 'KV2']", "labs = []\naddress = 'x'"].map(release);
        assert!(follows(&two, &one));
        assert!(!follows(&one, &two) && !follows(&one, &one) && !follows(&two, &other));
    }
}
