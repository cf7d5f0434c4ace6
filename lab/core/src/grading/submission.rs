//! The checks of a tree that is handed in: which of its files count, which are ignored, and what is refused.
//!
//! Only the Rust files in the students' directories count. Links could be attacks, so they are refused by name.
//! Other files are ignored, with a note if the student may think that they matter.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use serde::{Deserialize, Serialize};

use super::forbidden_code::ForbiddenCode;
use crate::course::embedded;
use crate::course::labs::Package;
use crate::course::syllabus::Syllabus;
use crate::starter::checksums::checksum;
use crate::starter::student_files::{self, is_student_file};
use crate::starter::{Files, tokio};

/// The maximum length of a text, in bytes. Longer ones are not read.
pub const TEXT_MAX: u64 = 1 << 20;
/// The maximum number of parts in a path.
pub const DEPTH_MAX: usize = 32;
/// The maximum number of Rust files.
pub const FILES_MAX: usize = 300;
/// Directories that no student wants to hand in.
pub const SKIPPED: [&str; 5] = [".git", "target", "node_modules", "__MACOSX", ".idea"];
/// The maximum size of all Rust files together, in bytes.
const TOTAL_MAX: usize = 8 << 20;
/// The number of ignored files that are named.
const IGNORED_MAX: usize = 20;

/// The files taken from a submission.
#[derive(Debug, Default)]
pub struct Submission {
    /// Paths relative to the root, all of them in the students' directories.
    pub files: Files,
    /// Notes for the student.
    pub notes: Vec<String>,
    /// Whether the student has added a dependency, which the grader does not have.
    pub adds_crates: bool,
}

/// The contents of a file in a submission.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    Text(String),
    NotText,
    /// Longer than [`TEXT_MAX`].
    Large,
    /// A link or another special file.
    NotAFile,
    /// The file cannot be read, for this reason.
    Unread(String),
}

/// The course's files as they were handed out, to find those that a student has changed.
#[derive(Debug)]
pub enum Handout<'a> {
    /// The files, in each form in which students may have them.
    Files(Vec<&'a Files>),
    /// The checksum of each file, from the list in a student's tree.
    Checksums(BTreeMap<String, String>),
}

/// The reason why a submission is not read, as a message for the student. None of them justifies a zero.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    /// A problem of the grader.
    #[error("the submission cannot be read: {0}")]
    Unreadable(String),
    /// Any other problem that the staff have to look at.
    #[error("{0}")]
    Unread(String),
    #[error("{}", many_entries(Syllabus::DEFAULT))]
    ManyEntries,
    #[error("{0:?}: a name in an archive must not lead out of it")]
    Traversal(String),
    #[error("{0:?}: two files have this name")]
    Twice(String),
    #[error("{0}: this is a link, or no ordinary file; put the file itself there")]
    NotAFile(String),
    #[error("{0}: directories are nested more than {DEPTH_MAX} deep")]
    Deep(String),
    #[error("{0}: the file is larger than {kib} KiB", kib = TEXT_MAX >> 10)]
    LargeFile(String),
    #[error("the Rust files are larger than {} MiB together", TOTAL_MAX >> 20)]
    LargeTotal,
    #[error("there are more than {FILES_MAX} Rust files")]
    ManyFiles,
    #[error("{}", no_entry(Syllabus::DEFAULT))]
    NoEntry,
}

/// The files that show where the root of a tree is: the `lib.rs` of each graded lab that builds on no other.
/// Without one of them there is nothing to grade.
pub fn entries() -> impl Iterator<Item = &'static str> {
    Package::all().filter(stands_alone).map(Package::library)
}

fn stands_alone(package: &Package) -> bool {
    package.is_graded() && package.builds_on().next().is_none()
}

fn listed_dirs(syllabus: Syllabus) -> String {
    let packages = Package::all().filter(|it| syllabus.has(*it) && !it.is_optional());
    Vec::from_iter(packages.map(Package::sources)).join(", ")
}

fn many_entries(syllabus: Syllabus) -> String {
    let dirs = listed_dirs(syllabus);
    format!(
        "there are too many files; hand in only those of your labs among {dirs}, without what the compiler has built"
    )
}

fn no_entry(syllabus: Syllabus) -> String {
    let entries = Package::all().filter(|it| stands_alone(it) && syllabus.has(*it)).map(Package::library);
    let (entries, dirs) = (Vec::from_iter(entries).join(" or "), listed_dirs(syllabus));
    format!("{entries} is missing; hand in the directories of your labs under these names: {dirs}")
}

impl Refusal {
    /// The message for a student of this course. That of `Display` names the labs of the default course.
    pub fn text(&self, syllabus: Syllabus) -> String {
        match self {
            Refusal::ManyEntries => many_entries(syllabus),
            Refusal::NoEntry => no_entry(syllabus),
            other => other.to_string(),
        }
    }
}

impl Content {
    /// Reads a file, but no more than [`TEXT_MAX`] and one byte.
    pub fn read(from: &mut dyn Read) -> Content {
        let mut bytes = Vec::new();
        match from.take(TEXT_MAX + 1).read_to_end(&mut bytes) {
            Err(error) => Content::Unread(error.to_string()),
            Ok(length) if length as u64 > TEXT_MAX => Content::Large,
            Ok(_) => String::from_utf8(bytes).map_or(Content::NotText, Content::Text),
        }
    }
}

impl Submission {
    /// Takes the student's files from the `files` of a tree, which are named relative to its root.
    pub fn of_tree<'a>(
        files: impl Iterator<Item = (&'a str, &'a Content)>,
        handout: &Handout<'_>,
    ) -> Result<Submission, Refusal> {
        let mut submission = Submission::default();
        let mut ignored = Vec::new();
        for (name, is) in files {
            if is_student_file(name) {
                submission.add(name, is)?;
            } else if *is == Content::NotAFile && leads_to_student_dir(name) {
                return Err(Refusal::NotAFile(name.to_owned()));
            } else if handout.is_departure(name, is) {
                let added = handout.added_crates(name, is);
                submission.adds_crates |= !added.is_empty();
                submission.notes.extend(added.iter().map(|added| missing_crate(name, added)));
                ignored.push(name);
            }
        }
        submission.notes.extend(ignored.iter().take(IGNORED_MAX).map(|name| ignored_file(name)));
        if ignored.len() > IGNORED_MAX {
            submission.notes.push(format!("{} more files were ignored", ignored.len() - IGNORED_MAX));
        }
        Ok(submission)
    }

    /// Finds the code that the grader does not compile. This is the last check, when all files have been added.
    pub fn check_code(&mut self) -> ForbiddenCode {
        ForbiddenCode::find(&mut self.files)
    }

    /// Takes a file from a student's directory if it is Rust.
    pub fn add(&mut self, name: &str, is: &Content) -> Result<(), Refusal> {
        // Skip files that editors leave behind. No module can have such a name.
        if name.split('/').any(|part| part.starts_with('.')) {
            return Ok(());
        }
        if name.split('/').count() > DEPTH_MAX {
            return Err(Refusal::Deep(name.to_owned()));
        }
        if *is == Content::NotAFile {
            return Err(Refusal::NotAFile(name.to_owned()));
        }
        if !name.ends_with(".rs") {
            return Ok(());
        }
        let text = match is {
            Content::Text(text) => text.clone(),
            Content::Large => return Err(Refusal::LargeFile(name.to_owned())),
            Content::Unread(why) => return Err(Refusal::Unread(format!("{name}: {why}"))),
            // This only matters if the file is compiled.
            _ => not_text(name),
        };
        if self.files.len() >= FILES_MAX {
            return Err(Refusal::ManyFiles);
        }
        let total: usize = self.files.values().map(|text| text.len()).sum();
        if total + text.len() > TOTAL_MAX {
            return Err(Refusal::LargeTotal);
        }
        let bytes = text.into_bytes();
        match self.files.insert(name.to_owned(), bytes.clone().into()) {
            // The same file may occur twice, for example if a student packs a directory together with a part
            // of it.
            Some(before) if before[..] != bytes[..] => Err(Refusal::Twice(name.to_owned())),
            _ => Ok(()),
        }
    }
}

/// The code that takes the place of a Rust file that is not UTF-8.
pub fn not_text(name: &str) -> String {
    format!("compile_error!({:?});\n", format!("{name}: not a text in UTF-8; save it as one"))
}

fn ignored_file(name: &str) -> String {
    let why = match name.rsplit('/').next() {
        Some("Cargo.toml") => "the course's manifest is used, without crates or features that you added",
        _ if is_copy(name) => "it is in a second copy of the labs, and the outer one counts",
        _ => "only the Rust files in the src of the labs' crates are yours, the rest is the course's",
    };
    format!("{name} was ignored: {why}")
}

fn missing_crate(manifest: &str, added: &str) -> String {
    let package = manifest.rsplit('/').nth(1).unwrap_or_default();
    format!(
        "{manifest} adds the crate {added}, which the grader does not have: code that uses it does not compile \
         there, and gets no points. Do without it: cargo remove -p {package} {added}"
    )
}

/// Whether this is a student's directory, or one above it.
pub(super) fn leads_to_student_dir(name: &str) -> bool {
    student_files::student_dirs()
        .any(|dir| dir.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('/')))
}

/// Whether this is the entry of a tree inside the tree.
fn is_copy(name: &str) -> bool {
    entries().any(|entry| name.strip_suffix(entry).is_some_and(|above| above.ends_with('/')))
}

/// Whether no student expects this file to affect a grade: documents, their own tests, and the settings of editors and
/// of git.
fn is_inert(name: &str) -> bool {
    (name.starts_with('.') && !name.starts_with(".cargo/"))
        || name.starts_with("docs/")
        || name.ends_with(".md")
        || student_files::is_own_test_file(name)
        || matches!(name, "Makefile" | "rustfmt.toml" | crate::version::FILE)
}

/// Whether a student may think that this new file affects the build of the labs.
fn affects_build(name: &str) -> bool {
    let last = name.rsplit('/').next().unwrap_or(name);
    name.starts_with(".cargo/")
        || is_copy(name)
        || matches!(last, "build.rs" | "Cargo.toml" | "Cargo.lock" | "rust-toolchain" | "rust-toolchain.toml")
}

impl Handout<'_> {
    /// Whether a file outside the students' directories may need a note, depending on its contents.
    pub(super) fn concerns(&self, name: &str) -> bool {
        !is_inert(name) && (self.has(name) || affects_build(name))
    }

    fn has(&self, name: &str) -> bool {
        match self {
            Handout::Files(trees) => trees.iter().any(|tree| tree.contains_key(name)),
            Handout::Checksums(sums) => sums.contains_key(name),
        }
    }

    /// Whether the student has changed or added a file outside their directories, and may rely on it.
    fn is_departure(&self, name: &str, is: &Content) -> bool {
        if !self.concerns(name) || !self.has(name) {
            return self.concerns(name);
        }
        // The course's sources and manifests are short texts. Its other files may be anything.
        let Content::Text(text) = is else { return name.ends_with(".rs") || name.ends_with(".toml") };
        !self.is_original(name, text.as_bytes())
            && !self.is_original(name, &tokio::without(name, text.as_bytes()))
    }

    fn is_original(&self, name: &str, theirs: &[u8]) -> bool {
        match self {
            Handout::Files(trees) => {
                let mut forms = trees.iter().filter_map(|tree| tree.get(name));
                // Checksums take longer, and are equal if only the line ends differ.
                forms.clone().any(|ours| **ours == *theirs)
                    || forms.any(|ours| checksum(ours) == checksum(theirs))
            }
            Handout::Checksums(sums) => sums[name] == checksum(theirs),
        }
    }

    /// The added dependencies that the grader lacks, if this is the manifest of a lab and its original is known.
    fn added_crates(&self, name: &str, is: &Content) -> Vec<String> {
        let is_of_lab = name.strip_suffix("/Cargo.toml").is_some_and(leads_to_student_dir);
        let (true, Content::Text(theirs)) = (is_of_lab, is) else { return Vec::new() };
        let ours = match self {
            Handout::Files(trees) => trees.iter().find_map(|tree| tree.get(name).cloned()),
            // This program has the original if the file is the same in its release and in the tree's.
            Handout::Checksums(sums) => {
                let embedded = embedded::package().ok().and_then(|mut tree| tree.remove(name));
                embedded.filter(|ours| sums.get(name) == Some(&checksum(ours)))
            }
        };
        match (dependencies(theirs), ours.and_then(|ours| dependencies(&String::from_utf8_lossy(&ours)))) {
            (Some(theirs), Some(ours)) => {
                theirs.difference(&ours).filter(|it| *it != tokio::NAME).cloned().collect()
            }
            // The note on the manifest itself remains.
            _ => Vec::new(),
        }
    }
}

/// The crates that a package's library needs on any system. `None` if the manifest is not TOML.
fn dependencies(manifest: &str) -> Option<BTreeSet<String>> {
    let manifest = toml::Value::Table(manifest.parse().ok()?);
    let targets =
        manifest.get("target").and_then(toml::Value::as_table).into_iter().flat_map(|it| it.values());
    let tables = targets.chain([&manifest]).filter_map(|part| part.get("dependencies")?.as_table());
    Some(tables.flat_map(|table| table.keys().cloned()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = "[dependencies]\nlog.workspace = true\n";

    fn taken(files: &[(&str, &str)]) -> Submission {
        let course = [
            ("raft/Cargo.toml", MANIFEST),
            ("raft/tests/suite.rs", "a\nb\n"),
            ("raft/tests/own_tests.rs", ""),
            ("README.md", ""),
        ];
        let course: Files = course.map(|(name, text)| (name.to_owned(), text.as_bytes().into())).into();
        let files: Vec<_> = files.iter().map(|(name, text)| (*name, Content::Text((*text).into()))).collect();
        Submission::of_tree(files.iter().map(|(name, is)| (*name, is)), &Handout::Files(vec![&course]))
            .unwrap()
    }

    #[test]
    fn an_added_dependency_is_named_unless_only_tests_need_it() {
        for (more, adds_crates) in [
            ("itoa = \"1\"", true),
            ("[target.'cfg(unix)'.dependencies]\nitoa = \"1\"", true),
            ("[dev-dependencies]\nitoa = \"1\"", false),
        ] {
            let taken = taken(&[("raft/Cargo.toml", &format!("{MANIFEST}{more}"))]);
            assert_eq!(taken.adds_crates, adds_crates, "{more}");
            assert_eq!(taken.notes[0].ends_with("cargo remove -p raft itoa"), adds_crates, "{more}");
            assert!(taken.notes.last().unwrap().starts_with("raft/Cargo.toml was ignored"));
        }
    }

    #[test]
    fn tokio_may_be_added_but_no_features_of_it() {
        let with = |line: &str| taken(&[("raft/Cargo.toml", &format!("{MANIFEST}{line}\r\n"))]);
        assert_eq!(with("tokio.workspace = true").notes, [""; 0]);
        let full = with("tokio = { workspace = true, features = [\"full\"] }");
        assert!(!full.adds_crates && full.notes[0].ends_with("features that you added"), "{full:?}");
    }

    /// Regression test: with the line ends of Windows, every file of the course counted as changed.
    #[test]
    fn line_ends_documents_and_settings_of_editors_need_no_note() {
        let files = [("raft/tests/suite.rs", "a\r\nb\r\n"), ("README.md", "mine"), (".old/Cargo.toml", "")];
        assert_eq!(taken(&files).notes, [""; 0]);
        assert!(taken(&[("old/raft/src/lib.rs", "")]).notes[0].ends_with("the outer one counts"));
    }

    #[test]
    fn own_tests_are_left_out_without_a_note() {
        let taken = taken(&[("raft/tests/own_tests.rs", "#[test] fn mine_2B() {}")]);
        assert!(taken.files.is_empty() && taken.notes.is_empty(), "{taken:?}");
    }

    #[test]
    fn a_long_list_of_ignored_files_says_that_it_is_cut() {
        let names: Vec<_> = (0..IGNORED_MAX + 3).map(|number| format!("{number}/build.rs")).collect();
        let files: Vec<_> = names.iter().map(|name| (name.as_str(), "")).collect();
        assert_eq!(taken(&files).notes[IGNORED_MAX..], ["3 more files were ignored"]);
    }
}
