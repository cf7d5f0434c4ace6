//! Finds the submissions in the directory of a class. All files with the same sender and attempt form one
//! submission.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use fs_err as fs;

use super::entry::{ExportEntry, Sender};
use crate::intake::unpack::{SubmissionSource, SubmittedPart};
use crate::support::private;

/// Files of operating systems; the tables of a batch, which may have been copied there; and the lists in the
/// downloads of Brightspace, Gradescope and Classroom 50.
const NO_SUBMISSIONS: &str = "__MACOSX Thumbs.db desktop.ini class.csv class.md gradebook.csv index.html \
    submission_metadata.yml submission_metadata.csv scores.csv adjustments.csv";

/// The submissions by name. Every visible entry counts, in any packing, except those for which `is_other`
/// returns true.
pub(crate) fn submissions(
    class: &Path,
    out: &Path,
    is_other: impl Fn(&Path) -> bool,
) -> io::Result<BTreeMap<String, SubmissionSource>> {
    outside(class, out, "--out")?;
    private::create_directory(out)?;
    let entries = fs::read_dir(class)?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<PathBuf>>>()?;
    paths.retain(|path| !is_other(path));
    paths.sort();
    let all = joined(paths);
    if let [only] = &all[..]
        && is_gradescopes_export(&only.name)
        && only.parts[0].path.is_dir()
    {
        return submissions(&only.parts[0].path, out, is_other);
    }
    let mut submissions = BTreeMap::new();
    for mut handed_in in all {
        while submissions.contains_key(&handed_in.name) {
            handed_in.name.push('+');
        }
        submissions.insert(handed_in.name.clone(), handed_in);
    }
    if submissions.is_empty() {
        return Err(io::Error::other(format!("{} contains no submissions", class.display())));
    }
    Ok(submissions)
}

/// Whether this is the name of the one folder in Gradescope's archive, such as `assignment_123_export`.
fn is_gradescopes_export(name: &str) -> bool {
    let number = name.strip_prefix("assignment_").and_then(|rest| rest.strip_suffix("_export"));
    number.is_some_and(|number| number.parse::<u64>().is_ok())
}

/// Returns an error if `out`, the value of an option, is inside the class, where the next batch would take it
/// for a submission. Call this before creating `out`.
pub(crate) fn outside(class: &Path, out: &Path, option: &str) -> io::Result<()> {
    let class_is_at = fs::canonicalize(class)?;
    let made_in = std::path::absolute(out)?.ancestors().find_map(|path| path.canonicalize().ok());
    if made_in.is_some_and(|path| path.starts_with(class_is_at)) {
        return Err(io::Error::other(format!(
            "{} is among the submissions, and would be taken for one: choose another directory for {option}",
            out.display()
        )));
    }
    Ok(())
}

/// Joins files with the same sender and time. The submission gets the name of its first file, which still
/// identifies the sender.
fn joined(paths: Vec<PathBuf>) -> Vec<SubmissionSource> {
    let mut all = Vec::new();
    let mut by_sender: BTreeMap<_, Vec<(bool, String, SubmittedPart)>> = BTreeMap::new();
    for path in paths {
        // Replaces bytes that are not UTF-8.
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if name.starts_with('.') || NO_SUBMISSIONS.split(' ').any(|it| it == name) {
            continue;
        }
        let entry = ExportEntry::of(&name, path.is_dir());
        let part = SubmittedPart { path, called: entry.file.unwrap_or_else(|| name.clone()) };
        match entry.sender {
            Sender::Unknown(_) => all.push(SubmissionSource { name, parts: vec![part], committed: None }),
            sender => {
                by_sender.entry((sender, entry.handed_in)).or_default().push((entry.is_comment, name, part));
            }
        }
    }
    all.extend(by_sender.into_values().map(|mut files| {
        files.sort_by_key(|(is_comment, ..)| *is_comment);
        let name = files[0].1.clone();
        SubmissionSource { name, parts: files.into_iter().map(|(.., part)| part).collect(), committed: None }
    }));
    all
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStrExt as _;

    use super::*;

    #[test]
    fn output_and_hidden_files_are_not_submissions() {
        let place = tempfile::tempdir().unwrap();
        let class = place.path().join("class");
        for name in ["bob", "alice.zip", ".git", "eve.tgz", "Thumbs.db", "class.csv", "roster.csv"] {
            fs::create_dir_all(&class).unwrap();
            let path = class.join(name);
            if name.contains("b") { fs::create_dir(path).unwrap() } else { fs::write(path, "").unwrap() }
        }
        for name in [b"\xd7\xf7.zip", b"\xd7\xf8.zip"] {
            fs::write(class.join(std::ffi::OsStr::from_bytes(name)), "").unwrap();
        }
        let submissions =
            |class: &Path, out: &Path| submissions(class, out, |path| path.ends_with("roster.csv"));
        let found = submissions(&class, &place.path().join("out")).unwrap();
        let names: Vec<_> = found.keys().map(String::as_str).collect();
        assert_eq!(names, ["alice.zip", "bob", "eve.tgz", "\u{fffd}\u{fffd}.zip", "\u{fffd}\u{fffd}.zip+"]);
        let error = submissions(&class, &class.join("out")).unwrap_err().to_string();
        assert!(
            error.contains("choose another directory for --out") && !class.join("out").exists(),
            "{error}"
        );
        let error = submissions(&place.path().join("none"), &place.path().join("out")).unwrap_err();
        assert!(error.to_string().contains("none`: No such file"), "{error}");
    }

    #[test]
    fn the_class_may_be_in_the_folder_of_gradescopes_archive() {
        let names = |folder: &str| {
            let place = tempfile::tempdir().unwrap();
            let class = place.path().join("class");
            fs::create_dir_all(class.join("__MACOSX")).unwrap();
            for submission in ["submission_7", "submission_8"] {
                fs::create_dir_all(class.join(folder).join(submission)).unwrap();
            }
            Vec::from_iter(submissions(&class, &place.path().join("out"), |_| false).unwrap().into_keys())
        };
        assert_eq!(names("assignment_31_export"), ["submission_7", "submission_8"]);
        assert_eq!(names("amy"), ["amy"]);
    }

    #[test]
    fn the_files_of_one_student_are_one_submission() {
        let names = [
            "leeamy_1001_50001_raft-1.rs",
            "leeamy_1001_50002_lib.rs",
            "leeamy_1011_50003_lib.rs",
            "Bo Li_7_assignsubmission_onlinetext_onlinetext.html",
            "Bo Li_7_assignsubmission_file_raft.rs",
            "Lab_cy_attempt_2026-12-01-10-11-12.txt",
            "Lab_cy_attempt_2026-12-01-10-11-12_raft.zip",
            "Lab_cy_attempt_2026-12-02-10-11-12_raft.zip",
            "dan_raft.rs",
            "dan_lib.rs",
        ];
        let joined = joined(names.map(PathBuf::from).into());
        let called = |it: &SubmissionSource| {
            it.parts.iter().map(|part| part.called.clone()).collect::<Vec<_>>().join(" ")
        };
        let joined: BTreeMap<_, _> = joined.iter().map(|it| (it.name.as_str(), called(it))).collect();
        let expected = [
            ("leeamy_1001_50001_raft-1.rs", "raft-1.rs lib.rs"),
            ("leeamy_1011_50003_lib.rs", "lib.rs"),
            ("Bo Li_7_assignsubmission_file_raft.rs", "raft.rs onlinetext.html"),
            (
                "Lab_cy_attempt_2026-12-01-10-11-12_raft.zip",
                "raft.zip Lab_cy_attempt_2026-12-01-10-11-12.txt",
            ),
            ("Lab_cy_attempt_2026-12-02-10-11-12_raft.zip", "raft.zip"),
            ("dan_raft.rs", "dan_raft.rs"),
            ("dan_lib.rs", "dan_lib.rs"),
        ];
        assert_eq!(joined, expected.map(|(name, called)| (name, called.to_owned())).into());
    }
}
