//! [`IntakeDoubt`]: a sign that the grader has not read all of a student's code for a crate.
//!
//! Most such signs are harmless, such as a RAR archive with a report beside the sources. So they count only if the
//! crate passes no test. The submission is then not read, and gets no zero.

use lab_core::course::labs::Package;
use lab_core::grading::submission::{Content, not_text};
use lab_core::starter::Files;

use super::modules;
use super::unpack::SubmittedFile;

pub(crate) struct IntakeDoubt {
    pub(crate) package: Package,
    /// The student and the staff read it.
    pub(crate) why: String,
}

/// The first doubt about a graded package. `taken` are the files that the grader builds, of all that it has `found`.
pub(super) fn about(
    package: Package,
    found: &[SubmittedFile],
    taken: &Files,
    starter: &Files,
) -> Option<IntakeDoubt> {
    let of_crate = |needed: Package| match taken.contains_key(needed.library()) {
        true => damaged_module(needed, taken, starter)
            .or_else(|| unused_loose_file(needed, found, taken, starter)),
        false => misplaced_file(needed, found),
    };
    let why = unread_file(found).or_else(|| package.builds_on().chain([package]).find_map(of_crate))?;
    Some(IntakeDoubt { package, why })
}

/// A damaged archive, for example, which may have the code.
pub(super) fn unread_file(found: &[SubmittedFile]) -> Option<String> {
    found.iter().find_map(|file| match &file.is {
        Content::Unread(why) => Some(format!("{}: {why}", file.name)),
        _ => None,
    })
}

/// A module that is not valid UTF-8, or that is empty although its starter file has code.
fn damaged_module(package: Package, taken: &Files, starter: &Files) -> Option<String> {
    modules::named(taken, package.sources()).into_iter().find_map(|name| {
        if taken[&name][..] == *not_text(&name).as_bytes() {
            return Some(format!("{name} is not a text in UTF-8; save it as one"));
        }
        let is_emptied = taken[&name].is_empty() && starter.get(&name).is_some_and(|text| !text.is_empty());
        is_emptied.then(|| format!("{name} is empty, perhaps because the upload was interrupted"))
    })
}

/// A file that was uploaded without its folder, and that the crate does not use. The starter's `client.rs` may have
/// been graded in place of the student's `my_client.rs` or `client.txt`.
fn unused_loose_file(
    package: Package,
    found: &[SubmittedFile],
    taken: &Files,
    starter: &Files,
) -> Option<String> {
    if found.iter().any(|file| file.name.ends_with(package.library())) {
        return None;
    }
    let (dir, named) = (package.sources(), modules::named(taken, package.sources()));
    let replaced_by_starter = |name: &&str| {
        let stem = name.rsplit('/').next().and_then(|last| last.split('.').next()).unwrap_or_default();
        let module = format!("{dir}/{stem}.rs");
        !name.ends_with(".rs") && taken.get(&module).is_some_and(|text| starter.get(&module) == Some(text))
    };
    let mut unnamed = taken.keys().filter(|name| !named.contains(*name));
    let unnamed = unnamed.find_map(|name| name.strip_prefix(dir)?.strip_prefix('/'));
    let name = unnamed.or_else(|| found.iter().map(|file| file.name.as_str()).find(replaced_by_starter))?;
    Some(unused(name, package))
}

/// A Rust file, other than a test, in a folder with the name of a crate that was not found.
fn misplaced_file(package: Package, found: &[SubmittedFile]) -> Option<String> {
    let is_source = |name: &&str| {
        let is_in = |folder: &str| name.split('/').any(|part| part == folder);
        name.ends_with(".rs") && is_in(package.name()) && !is_in("tests")
    };
    found.iter().map(|file| file.name.as_str()).find(is_source).map(|name| unused(name, package))
}

fn unused(name: &str, package: Package) -> String {
    format!("{name} was not used; hand in an archive with all of {}", package.sources())
}
