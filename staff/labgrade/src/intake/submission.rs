//! Finds the student's tree in a submission, inside any directories and archives. [`lab::grading::submission`]
//! then decides which of its files count.
//!
//! If files are missing, for example because a student hands in only the one file that they wrote, the starter
//! files replace them. Each such decision leaves a note. If several files could be meant, the staff has to look.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use lab::course::labs::Package;
use lab::grading::forbidden_code::ForbiddenCode;
use lab::grading::submission::{Content, Handout, Refusal, Submission, entries};
use lab::starter::student_files::student_dirs;

use super::course::{Course, is_handed_in};
use super::doubts::{self, Doubt};
use super::modules;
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
    pub(crate) doubts: Vec<Doubt>,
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
    let (mut found, mut notes) = renamed(found)?;
    if given.has_raft() {
        notes.extend(rename_only_file(&mut found));
    }
    add_missing_folders(&mut found);
    let mut submission = match find_root(&found, given) {
        Ok((root, entry)) => from_root(&found, root, entry, given.trees),
        Err(Refusal::NoEntry) => loose(&found, given),
        Err(refusal) => Err(refusal),
    }?;
    submission.notes.splice(0..0, notes);
    Ok(submission)
}

/// Whether the files contain Rust code, or an archive that could not be read and may contain some.
pub(crate) fn has_code(found: &[SubmittedFile]) -> bool {
    found.iter().any(|file| {
        file.name.ends_with(".rs")
            || original_name(&file.name).is_some()
            || matches!(file.is, Content::Unread(_))
    })
}

/// The files with their original names, and notes for the student.
fn renamed(found: &[SubmittedFile]) -> Result<(Vec<SubmittedFile>, Vec<String>), Refusal> {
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
fn rename_only_file(files: &mut [SubmittedFile]) -> Option<String> {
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
fn add_missing_folders(files: &mut [SubmittedFile]) {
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
fn original_name(name: &str) -> Option<(String, bool)> {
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

/// Takes the files of the tree at `root`, which was found by the file `first`.
fn from_root(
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

/// A directory in a submission. The ordering puts less deeply nested directories first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SubmittedDir<'a> {
    nested: usize,
    depth: usize,
    /// The path, with a `/` at its end.
    at: &'a str,
}

impl<'a> SubmittedDir<'a> {
    /// All directories that contain a file with this name.
    fn of(name: &str, found: &'a [SubmittedFile]) -> Vec<SubmittedDir<'a>> {
        let before = found.iter().filter_map(|file| Some((file.nested, file.name.strip_suffix(name)?)));
        let whole = before.filter(|(_, at)| at.is_empty() || at.ends_with('/'));
        let mut places: Vec<_> =
            whole.map(|(nested, at)| SubmittedDir { nested, depth: at.matches('/').count(), at }).collect();
        places.sort();
        places
    }

    /// The path of a file relative to this directory, or `None` if the file is outside it or in an inner
    /// archive.
    fn name_of(self, file: &'a SubmittedFile) -> Option<&'a str> {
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
    fn rival(
        self,
        places: &[SubmittedDir<'a>],
        is_same: impl Fn(SubmittedDir<'a>) -> bool,
    ) -> Option<SubmittedDir<'a>> {
        places.iter().copied().find(|other| other.is_beside(self) && !is_same(*other))
    }
}

/// The outermost directory that contains an entry such as `raft/src/lib.rs`, with that entry.
fn find_root<'a>(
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

fn unclear(one: &str, other: &str, name: &str) -> Refusal {
    Refusal::Unread(format!(
        "there are two different copies: {one}{name} and {other}{name}; hand in one of them"
    ))
}

/// Whether a link with this name may replace a directory above the entry.
fn leads_to_entry(name: &str) -> bool {
    let mut above = entries().flat_map(|entry| entry.match_indices('/').map(|(end, _)| &entry[..end]));
    above.any(|above| name == above || name.ends_with(&format!("/{above}")))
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

/// Finds files outside their usual directories. In an assignment of one crate without Raft, the name of any of its
/// starter files shows where they are.
fn loose(found: &[SubmittedFile], given: Given<'_>) -> Result<Submission, Refusal> {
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

#[cfg(test)]
mod tests {
    use std::io::Cursor;
    use std::os::unix::fs::symlink;
    use std::path::Path;

    use lab::grading::submission::{DEPTH_MAX, FILES_MAX, TEXT_MAX};
    use lab::system::files::write_whole;
    use zip::ZipWriter;
    use zip::write::SimpleFileOptions;

    use super::*;
    use crate::support::packing::{packings, tar, zip};
    use crate::support::tree::tree;

    const ENTRY: &str = "raft/src/lib.rs";
    const GOOD: [(&str, &str); 3] =
        [("raft/src/lib.rs", "mod a;"), ("raft/src/a/mod.rs", ""), ("kvraft/src/lib.rs", "//")];
    const TAKEN: [&str; 3] = ["kvraft/src/lib.rs", "raft/src/a/mod.rs", "raft/src/lib.rs"];

    fn put(root: &Path, name: &str, text: impl AsRef<[u8]>) {
        write_whole(&root.join(name), text).unwrap();
    }

    fn directory(files: &[(&str, &str)]) -> tempfile::TempDir {
        let place = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, text)| put(place.path(), name, text));
        place
    }

    fn starter() -> Tree {
        let files = ["raft/src/lib.rs", "raft/src/messages.rs", "raft/src/raft.rs", "kvraft/src/lib.rs"];
        tree(&files.map(|name| (name, "starter")))
    }

    /// Locates the files for an assignment of Raft.
    fn locate(found: &[SubmittedFile], trees: &[Tree], starter: &Tree) -> Result<Submission, Refusal> {
        super::locate(found, Given { trees, starter, graded: &[Package::named("raft").unwrap()] })
    }

    fn at(path: &Path) -> Result<Submission, Refusal> {
        locate(&unpack::read(&SubmissionSource::at(path).parts)?, &[], &starter())
    }

    /// The result for a single file with these bytes.
    fn file(name: &str, bytes: &[u8]) -> Result<Submission, Refusal> {
        let place = tempfile::tempdir().unwrap();
        put(place.path(), name, bytes);
        at(&place.path().join(name))
    }

    fn zipped(bytes: Vec<u8>) -> Result<Submission, Refusal> {
        file("x.zip", &bytes)
    }

    fn names(submission: &Submission) -> Vec<&str> {
        submission.files.keys().map(String::as_str).collect()
    }

    #[test]
    fn a_lab_without_raft_is_found_however_it_is_packed() {
        const DIR: &str = "labs-2026/mapreduce/src";
        let starter = ["lib.rs", "worker.rs"].map(|name| (format!("{DIR}/{name}"), b"starter"[..].into()));
        let (starter, graded) = (Tree { files: starter.into() }, [Package::named("mapreduce").unwrap()]);
        let taken = |files: &[(&str, &str)]| {
            let place = directory(files);
            let found = unpack::read(&SubmissionSource::at(place.path()).parts)?;
            super::locate(&found, Given { trees: &[], starter: &starter, graded: &graded })
        };
        let [lib, worker] = ["lib.rs", "worker.rs"].map(|name| format!("{DIR}/{name}"));
        for above in [DIR, "amy/labs-2026/mapreduce/src", "mapreduce/src", "amy/mapreduce/src", "src"] {
            let files = taken(&[(&format!("{above}/lib.rs"), "a"), (&format!("{above}/worker.rs"), "b")])
                .unwrap()
                .files;
            assert_eq!(
                (files.len(), &files[&lib][..], &files[&worker][..]),
                (2, &b"a"[..], &b"b"[..]),
                "{above}"
            );
        }
        let files = taken(&[("worker (1).rs", "b")]).unwrap().files;
        assert_eq!((&files[&lib][..], &files[&worker][..]), (&b"starter"[..], &b"b"[..]));
        let refusal = taken(&[("notes.rs", "")]).unwrap_err();
        assert!(
            refusal.text("2026".parse().unwrap()).starts_with("raft/src/lib.rs or labs-2026/"),
            "{refusal}"
        );
        assert!(!refusal.to_string().contains("labs-2026"), "{refusal}");
    }

    #[test]
    fn only_the_students_rust_files_are_taken() {
        let mut files = GOOD.to_vec();
        files.extend([
            ("raft/tests/suite.rs", "fn main() {}"),
            ("raft/Cargo.toml", "[package]"),
            ("raft/build.rs", ""),
            (".cargo/config.toml", ""),
            ("raft/src/notes.txt", ""),
            ("harness/labtest/src/lib.rs", ""),
            ("target/debug/huge", ""),
            ("README.md", "the starter's"),
        ]);
        let course =
            [("raft/tests/suite.rs", "[package]"), ("raft/Cargo.toml", "[package]"), ("README.md", "ours")];
        let course = [tree(&course), tree(&[("README.md", "the starter's")])];
        let place = directory(&files);
        let packed = directory(&[]);
        put(packed.path(), "x.zip", zip(&files));
        for path in [place.path().to_owned(), packed.path().join("x.zip")] {
            let submission =
                locate(&unpack::read(&SubmissionSource::at(&path).parts).unwrap(), &course, &starter())
                    .unwrap();
            assert_eq!(names(&submission), TAKEN);
            let ignored = submission.notes.iter().filter_map(|note| note.split(' ').next());
            let mut ignored: Vec<_> = ignored.collect();
            ignored.sort();
            assert_eq!(ignored, [".cargo/config.toml", "raft/build.rs", "raft/tests/suite.rs"]);
        }
    }

    #[test]
    fn every_packing_gives_the_same_files() {
        let mut archives = packings(&GOOD);
        // A tar archive in the format from before 1988, with one file under two names.
        let mut writer = tar::Builder::new(Vec::new());
        for (name, text) in GOOD.iter().filter(|(name, _)| !name.ends_with("mod.rs")) {
            let mut header = tar::Header::new_old();
            header.set_size(text.len() as u64);
            writer.append_data(&mut header, name, text.as_bytes()).unwrap();
        }
        let mut header = tar::Header::new_old();
        header.set_entry_type(tar::EntryType::Link);
        header.set_size(0);
        writer.append_link(&mut header, "raft/src/a/mod.rs", "kvraft/src/lib.rs").unwrap();
        archives.push(("-old.tar", writer.into_inner().unwrap()));
        for (ending, bytes) in archives {
            let taken =
                file(&format!("x{ending}"), &bytes).unwrap_or_else(|refusal| panic!("{ending}: {refusal}"));
            assert_eq!(names(&taken), TAKEN, "{ending}");
            assert_eq!(&taken.files[ENTRY][..], b"mod a;", "{ending}");
            assert_eq!(taken.notes, [""; 0], "{ending}");
        }
    }

    /// Archivers in Japan and China may write names in a code page in which `\` is half of a character.
    #[test]
    fn names_in_other_code_pages_are_accepted() {
        for other in [&b"\x95\x5c.txt"[..], b"\xd7\xf7\xd2\xb5.txt"] {
            let mut bytes = zip(&[GOOD[0], GOOD[1], GOOD[2], (&"x".repeat(other.len()), "")]);
            let placeholder = "x".repeat(other.len()).into_bytes();
            for at in 0..bytes.len() - other.len() {
                if bytes[at..at + other.len()] == placeholder[..] {
                    bytes[at..at + other.len()].copy_from_slice(other);
                }
            }
            assert_eq!(names(&zipped(bytes).unwrap()), TAKEN);
        }
    }

    #[test]
    fn the_archive_with_the_sources_is_found_among_others() {
        let place = directory(&[("submission_metadata.json", "{}")]);
        put(place.path(), "mine.ZIP", zip(&GOOD));
        put(place.path(), "report.zip", zip(&[("", ""); 0]));
        put(place.path(), "broken.zip", "PK\x03\x04 and no more");
        assert_eq!(names(&at(place.path()).unwrap()), TAKEN);
        // An identical copy is no problem, but a different one is.
        put(place.path(), "again.zip", zip(&GOOD));
        assert_eq!(names(&at(place.path()).unwrap()), TAKEN);
        put(place.path(), "older.zip", zip(&[(ENTRY, "older")]));
        let refusal = at(place.path()).unwrap_err();
        assert!(
            refusal.to_string().contains("again.zip/raft/src/lib.rs and older.zip/raft/src/lib.rs"),
            "{refusal}"
        );
        // Unpacked files take precedence over archives.
        GOOD.iter().for_each(|(name, text)| put(place.path(), name, text));
        let taken = at(place.path()).unwrap();
        assert_eq!(names(&taken), TAKEN);
        assert!(taken.notes[0].ends_with("the copy outside of that archive counts"), "{:?}", taken.notes);
    }

    #[test]
    fn a_file_without_its_directory_is_completed() {
        let taken = file("raft.rs", b"theirs").unwrap();
        assert_eq!(names(&taken), ["raft/src/lib.rs", "raft/src/messages.rs", "raft/src/raft.rs"]);
        assert_eq!(&taken.files["raft/src/raft.rs"][..], b"theirs");
        let note = "raft.rs was taken for raft/src/raft.rs; raft/src/lib.rs is the starter's; \
            raft/src/messages.rs is the starter's";
        assert_eq!(taken.notes, [note]);
        // A name as a course system changes it.
        assert_eq!(file("amy_12345_raft-2.rs", b"theirs").unwrap().files, taken.files);
        // If a student packs `src` itself, it is complete.
        let taken = zipped(zip(&[("src/lib.rs", "mine"), ("src/raft.rs", ""), ("src/log.rs", "")])).unwrap();
        assert_eq!(names(&taken), ["raft/src/lib.rs", "raft/src/log.rs", "raft/src/raft.rs"]);
        // All files are in one directory.
        let flat = [("raft.rs", "1"), ("messages.rs", "2"), ("server.rs", "3"), ("clerk.rs", "4")];
        let taken = zipped(zip(&flat)).unwrap();
        let expected = [
            ("kvraft/src/clerk.rs", "4"),
            ("kvraft/src/lib.rs", "starter"),
            ("kvraft/src/server.rs", "3"),
            ("raft/src/lib.rs", "starter"),
            ("raft/src/messages.rs", "2"),
            ("raft/src/raft.rs", "1"),
        ];
        assert_eq!(taken.files, tree(&expected).files);
        assert_eq!(zipped(zip(&[("kvraft/src/lib.rs", "")])).unwrap_err(), Refusal::NoEntry);
        assert_eq!(zipped(zip(&[("README", "")])).unwrap_err(), Refusal::NoEntry);
    }

    /// Regression test: correct work got a zero because a system had changed the file's name.
    #[test]
    fn changed_names_are_restored() {
        for (lib, raft) in [
            ("lib.rs.txt", "raft.rs.txt"),
            ("lib-2.rs", "raft-1.rs"),
            ("lib (1).rs", "raft (12).rs"),
            ("LIB.RS.TXT", "RAFT.RS"),
            ("lib.rs", "raft-0f8fad5b-d9cb-469f-a165-70867728950e.rs"),
            ("lib-1.rs.txt", "raft.rs"),
        ] {
            let taken = zipped(zip(&[(lib, "1"), (raft, "2"), ("notes.txt", "")])).unwrap();
            assert_eq!(&taken.files[ENTRY][..], b"1", "{lib}");
            assert_eq!(&taken.files["raft/src/raft.rs"][..], b"2", "{lib}");
        }
        let note = &file("raft.rs.txt", b"theirs").unwrap().notes[0];
        assert_eq!(note, "raft.rs.txt was taken for raft.rs");
        // An old copy beside the file is ignored.
        let taken = zipped(zip(&[GOOD[0], GOOD[1], GOOD[2], ("raft/src/lib (1).rs", "older")])).unwrap();
        assert_eq!(&taken.files[ENTRY][..], b"mod a;");
        assert!(
            taken.notes[0].starts_with("raft/src/lib (1).rs was ignored: there is also"),
            "{:?}",
            taken.notes
        );
        // Regression test: two renamed versions of one file were refused with a zero.
        let refusal = zipped(zip(&[("raft-1.rs", "1"), ("raft-2.rs", "2")])).unwrap_err();
        assert!(refusal.to_string().contains("raft-1.rs and raft-2.rs"), "{refusal}");
        // Other files beside the only Rust file do not matter.
        let taken = zipped(zip(&[("my raft/solution.rs", "theirs"), ("report.md", "")])).unwrap();
        assert_eq!(&taken.files["raft/src/raft.rs"][..], b"theirs");
        assert_eq!(taken.notes[0], "solution.rs, the only Rust file, was taken for raft.rs");
    }

    /// Regression test: lab 3 got a zero because its archive contained no `raft/src`.
    #[test]
    fn labs_may_be_in_archives_of_their_own() {
        let service = zip(&[GOOD[2]]);
        let two = [("raft.zip", zip(&GOOD[..2])), ("kvraft.zip", service.clone())];
        assert_eq!(names(&zipped(zip(&two)).unwrap()), TAKEN);
        // Regression test: with two different copies, or one in a deeper directory, lab 3 got a zero in silence.
        let other = zip(&[(GOOD[2].0, "another")]);
        let three = [two[0].clone(), two[1].clone(), ("old.zip", other)];
        let refusal = zipped(zip(&three)).unwrap_err();
        assert!(refusal.to_string().contains("and old.zip/kvraft/src/lib.rs"), "{refusal}");
        let old = [GOOD[0], GOOD[1], ("old/kvraft/src/lib.rs", "")];
        let taken = zipped(zip(&old)).unwrap();
        assert_eq!(names(&taken), TAKEN[1..]);
        assert_eq!(taken.notes, ["old/kvraft/src/lib.rs was ignored: it is not beside raft/src/lib.rs"]);
    }

    #[test]
    fn only_code_that_was_read_can_get_a_zero() {
        let taken = |package: &str, files: &[(&str, &str)]| {
            let place = directory(files);
            let found = unpack::read(&SubmissionSource::at(place.path()).parts)?;
            let graded = [Package::named(package).unwrap()];
            take(&found, Given { trees: &[], starter: &starter(), graded: &graded }).map(|taken| taken.files)
        };
        let link = taken("raft", &[("link.html", "<a href='https://example.org'>")]).err().unwrap();
        assert!(link.to_string().ends_with("an archive with raft/src"), "{link}");
        assert!(taken("kvraft", &GOOD[..2]).is_err());
        let large = " ".repeat(TEXT_MAX as usize + 1);
        assert!(taken("raft", &[(ENTRY, &large)]).is_err());
        // The files of a later lab are not read.
        let later = taken("raft", &[GOOD[0], GOOD[1], ("kvraft/src/lib.rs", &large)]).unwrap();
        assert_eq!(Vec::from_iter(later.files.keys()), TAKEN[1..]);
        let loose = [("lib.rs", "mod raft;"), ("raft-2.rs", "mod peers;"), ("peers.rs", "")];
        assert!(taken("raft", &loose).unwrap().files.contains_key("raft/src/raft/peers.rs"));
        assert!(taken("raft", &loose[..2]).is_err());
    }

    #[test]
    fn lab_0_is_found_without_any_other_lab() {
        let (starter, graded) = (tree(&[("ping/src/lib.rs", "starter")]), [Package::named("ping").unwrap()]);
        for name in ["amy/ping/src/lib.rs", "lib.rs"] {
            let place = directory(&[(name, "//")]);
            let found = unpack::read(&SubmissionSource::at(place.path()).parts).unwrap();
            let taken = take(&found, Given { trees: &[], starter: &starter, graded: &graded }).unwrap();
            assert_eq!(&taken.files.files["ping/src/lib.rs"][..], b"//", "{name}");
        }
    }

    #[test]
    fn code_that_may_not_have_been_read_leaves_a_doubt() {
        let doubts = |files: &[(&str, &[u8])]| {
            let place = tempfile::tempdir().unwrap();
            files.iter().for_each(|(name, bytes)| put(place.path(), name, bytes));
            let found = unpack::read(&SubmissionSource::at(place.path()).parts).unwrap();
            let graded = ["raft", "kvraft"].map(|name| Package::named(name).unwrap());
            let taken = take(&found, Given { trees: &[], starter: &starter(), graded: &graded }).unwrap();
            String::from_iter(
                taken.doubts.iter().map(|doubt| format!("{}: {}\n", doubt.package.name(), doubt.why)),
            )
        };
        let (lib, raft) = ((ENTRY, &b"mod raft;"[..]), ("raft/src/raft.rs", &b"//"[..]));
        let unused =
            [("raft/src/old.rs", &b"\xff"[..]), ("raft/src/messages.rs", b""), ("kvraft/tests/a.rs", b"")];
        assert_eq!(doubts(&[&[lib, raft][..], &unused].concat()), "");
        let loose = [("lib.rs", lib.1), ("raft.rs", raft.1), ("my_log.rs", b"//")];
        assert_eq!(doubts(&loose[..2]), "");
        for (files, start) in [
            (&[lib, raft, ("lab3.zip", b"PK\x03\x04 cut off")][..], "raft: lab3.zip: "),
            (&[lib, (raft.0, b"\xff\xfe/\0/\0")], "raft: raft/src/raft.rs is not a text"),
            (&[lib, (raft.0, b"")], "raft: raft/src/raft.rs is empty"),
            (&[lib, raft, ("kvraft/src/server.rs", b"//")], "kvraft: kvraft/src/server.rs was not used"),
            (&loose, "raft: my_log.rs was not used"),
            (&[loose[0], ("raft.rs", b"starter"), ("raft.txt", b"//")], "raft: raft.txt was not used"),
        ] {
            let doubts = doubts(files);
            assert!(doubts.starts_with(start) && doubts.contains("kvraft: "), "{doubts}");
        }
    }

    #[test]
    fn files_of_two_labs_with_the_same_name_are_not_read() {
        let files =
            [("raft.rs", ""), ("lib.rs", "mod server;"), ("server.rs", ""), ("lib-1.rs", "mod raft;")];
        let refusal = zipped(zip(&files)).unwrap_err();
        assert!(refusal.to_string().starts_with("lib-1.rs: files of"), "{refusal}");
    }

    #[test]
    fn several_files_are_one_submission() {
        let place =
            directory(&[("1", "theirs"), ("2", "mod raft;"), ("3/onlinetext.html", "Hello"), ("4", "")]);
        let part =
            |at: &str, called: &str| unpack::Part { path: place.path().join(at), called: called.to_owned() };
        let read = |parts: &[unpack::Part]| locate(&unpack::read(parts)?, &[], &starter());
        let parts = [part("1", "raft-1.rs"), part("2", "lib.rs"), part("3", "3"), part("4", "mine.zip")];
        let taken = read(&parts).unwrap();
        assert_eq!(names(&taken), ["raft/src/lib.rs", "raft/src/raft.rs"]);
        assert_eq!(&taken.files["raft/src/raft.rs"][..], b"theirs");
        let refusal = read(&[part("1", "raft.rs"), part("2", "raft.rs")]).unwrap_err();
        assert!(refusal.to_string().ends_with("called raft.rs"), "{refusal}");
        // The empty archive may have contained the code.
        assert!(read(&parts[2..]).is_err());
        assert_eq!(read(&parts[2..3]).unwrap_err(), Refusal::NoEntry);
        let found = |parts: &[unpack::Part]| unpack::read(parts).unwrap();
        assert!(
            has_code(&found(&parts[..1])) && has_code(&found(&parts[2..])) && !has_code(&found(&parts[2..3]))
        );
    }

    #[test]
    fn the_outer_of_two_roots_counts() {
        let two = [("a/raft/src/lib.rs", "1"), ("b/raft/src/lib.rs", "2")];
        let refusal = zipped(zip(&two)).unwrap_err();
        assert!(refusal.to_string().contains("a/raft/src/lib.rs and b/raft"), "{refusal}");
        let taken = zipped(zip(&[&two[..], &GOOD].concat())).unwrap();
        assert_eq!(names(&taken), TAKEN);
    }

    #[test]
    fn names_that_lead_out_of_an_archive_are_refused() {
        for name in
            ["../raft/src/lib.rs", "raft/src/../../x.rs", "/raft/src/a.rs", "..\\raft\\a.rs", "C:/a.rs"]
        {
            let refused = zipped(zip(&[GOOD[0], (name, "")])).unwrap_err();
            assert_eq!(refused, Refusal::Traversal(name.replace('\\', "/")));
        }
    }

    #[test]
    fn links_are_refused() {
        let secret = directory(&[("secret.rs", "const KEY: u8 = 1;"), ("src/lib.rs", "")]);
        let place = directory(&GOOD);
        // A lock file that an editor creates while a file is open.
        symlink("amy@laptop.77", place.path().join("raft/src/.#lib.rs")).unwrap();
        assert_eq!(names(&at(place.path()).unwrap()), TAKEN);
        symlink(secret.path().join("secret.rs"), place.path().join("raft/src/b.rs")).unwrap();
        assert_eq!(at(place.path()).unwrap_err(), Refusal::NotAFile("raft/src/b.rs".into()));
        let place = directory(&[("kvraft/src/lib.rs", "")]);
        symlink(secret.path(), place.path().join("raft")).unwrap();
        assert_eq!(at(place.path()).unwrap_err(), Refusal::NotAFile("raft".into()));
        let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
        writer.start_file(ENTRY, SimpleFileOptions::default()).unwrap();
        writer.add_symlink("raft/src/b.rs", "/etc/passwd", SimpleFileOptions::default()).unwrap();
        let refused = zipped(writer.finish().unwrap().into_inner()).unwrap_err();
        assert_eq!(refused, Refusal::NotAFile("raft/src/b.rs".into()));
        let mut writer = tar(&GOOD);
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::Symlink);
        header.set_size(0);
        writer.append_link(&mut header, "raft/src/b.rs", "/etc/passwd").unwrap();
        let refused = file("x.tar", &writer.into_inner().unwrap()).unwrap_err();
        assert_eq!(refused, Refusal::NotAFile("raft/src/b.rs".into()));
    }

    #[test]
    fn duplicate_names_are_refused() {
        // The library cannot write such an archive, so write two names of equal length and then make them the
        // same.
        let text = zip(&[GOOD[0], ("raft/src/x.rs", "1"), ("raft/src/y.rs", "2")]);
        let mut bytes = text.clone();
        for at in 0..text.len() - 13 {
            if &text[at..at + 13] == b"raft/src/y.rs" {
                bytes[at..at + 13].copy_from_slice(b"raft/src/x.rs");
            }
        }
        assert_eq!(zipped(bytes).unwrap_err(), Refusal::Twice("raft/src/x.rs".into()));
        let written_otherwise = zip(&[GOOD[0], ("raft/src/x.rs", "1"), ("raft\\src\\x.rs", "2")]);
        assert_eq!(zipped(written_otherwise).unwrap_err(), Refusal::Twice("raft/src/x.rs".into()));
        // If a student packs a directory and a part of it, some files are there twice.
        let twice = [&GOOD[..], &GOOD[..1]].concat();
        assert_eq!(names(&file("x.tar", &tar(&twice).into_inner().unwrap()).unwrap()), TAKEN);
    }

    #[test]
    fn archive_bombs_are_refused() {
        let big = " ".repeat(TEXT_MAX as usize + 1);
        let bytes = zip(&[GOOD[0], ("raft/src/b.rs", &big)]);
        assert!(bytes.len() < 10_000);
        assert_eq!(zipped(bytes.clone()).unwrap_err(), Refusal::LargeFile("raft/src/b.rs".into()));
        // The same archive with a wrong, small size in both of its directories.
        let mut lying = bytes;
        let size = (TEXT_MAX as u32 + 1).to_le_bytes();
        let places: Vec<_> = lying.windows(4).enumerate().filter(|(_, four)| *four == size).collect();
        let places: Vec<_> = places.into_iter().map(|(at, _)| at).collect();
        assert!(places.len() >= 2);
        places.iter().for_each(|at| lying[*at..at + 4].copy_from_slice(&9_u32.to_le_bytes()));
        assert_eq!(zipped(lying).unwrap_err(), Refusal::LargeFile("raft/src/b.rs".into()));
        // The size of ignored files does not matter.
        assert!(zipped(zip(&[GOOD[0], ("movie.mp4", &big)])).is_ok());
    }

    #[test]
    fn numbers_and_sizes_are_limited() {
        let many: Vec<_> = (0..=FILES_MAX).map(|n| format!("raft/src/f{n}.rs")).collect();
        let mut files = vec![GOOD[0]];
        files.extend(many.iter().map(|name| (name.as_str(), "")));
        assert_eq!(zipped(zip(&files)).unwrap_err(), Refusal::ManyFiles);
        assert_eq!(at(directory(&files).path()).unwrap_err(), Refusal::ManyFiles);
        let large = "x".repeat(TEXT_MAX as usize);
        let files: Vec<_> = many.iter().take(9).map(|name| (name.as_str(), large.as_str())).collect();
        let files: Vec<_> = [GOOD[0]].into_iter().chain(files).collect();
        assert_eq!(zipped(zip(&files)).unwrap_err(), Refusal::LargeTotal);
        let deep = format!("raft/src/{}x.rs", "d/".repeat(DEPTH_MAX));
        assert_eq!(zipped(zip(&[GOOD[0], (&deep, "")])).unwrap_err(), Refusal::Deep(deep.clone()));
        assert!(matches!(at(directory(&[GOOD[0], (&deep, "")]).path()), Err(Refusal::Deep(_))));
    }

    #[test]
    fn unreadable_archives_are_named_and_never_a_zero() {
        let good = zip(&GOOD);
        for (bytes, why) in [
            (&b"Rar!\x1a\x07\x01\0"[..], "this is a RAR archive"),
            (b"PK\x03\x04 nothing", "the ZIP archive is damaged"),
            (b"\x1f\x8b nothing", "the archive is damaged"),
            (b"7z\xbc\xaf\x27\x1c nothing", "the 7z archive is damaged"),
            (b"", "the file is empty"),
            (&zip(&[("", ""); 0]), "there is no file in it"),
        ] {
            let refusal = file("x", bytes).unwrap_err();
            assert!(refusal.to_string().contains(why), "{refusal}");
        }
        for cut in 4..good.len() {
            let refusal = zipped(good[..cut].to_vec()).unwrap_err();
            assert!(!matches!(refusal, Refusal::Unreadable(_)), "cut at {cut}: {refusal}");
        }
        assert_eq!(file("essay.pdf", b"%PDF").unwrap_err(), Refusal::NoEntry);
        let missing = at(Path::new("/no/such/place")).unwrap_err();
        assert!(missing.to_string().contains("/no/such/place"), "{missing}");
    }

    /// Cargo does not compile a file that no `mod` names, so such a file may have another encoding.
    #[test]
    fn files_in_other_encodings_fail_only_if_compiled() {
        let place = directory(&GOOD);
        put(place.path(), "raft/src/old.rs", b"// \xd7\xf7\xd2\xb5");
        let taken = at(place.path()).unwrap();
        let old = std::str::from_utf8(&taken.files["raft/src/old.rs"]).unwrap();
        assert_eq!(old, "compile_error!(\"raft/src/old.rs: not a text in UTF-8; save it as one\");\n");
    }
}
