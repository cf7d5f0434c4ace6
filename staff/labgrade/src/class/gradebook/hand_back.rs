//! Reports to hand back: a folder for each submission that counts, without anything that its student may not
//! see.
//!
//! The folders have the names of the exported entries. Moodle accepts a ZIP archive of them as feedback
//! files. Canvas accepts it as comments on the submissions, and finds each student by the two numbers at the
//! beginning of a file name.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use super::{Class, Member};
use crate::class::roster::entry::Sender;
use crate::report::folder;
use crate::report::formats::Format;
use crate::support::private;

const FORMATS: [Format; 2] = [Format::Markdown, Format::Html];

impl Class {
    /// Writes the reports into `to` and returns their number. Removes those of submissions that no longer
    /// count.
    pub(crate) fn hand_back(&self, to: &Path) -> io::Result<usize> {
        let counted: Option<BTreeSet<&str>> = self
            .by_student()
            .map(|students| students.all_counted().map(|(_, member)| member.name.as_str()).collect());
        private::create_results(to)?;
        let mut written = 0;
        for member in &self.members {
            let folder = to.join(member.folder());
            // Earlier releases gave every folder the name of its submission, which Moodle may refuse.
            if member.folder() != member.name {
                folder::remove(&to.join(&member.name), "")?;
            }
            let counts = counted.as_ref().is_none_or(|counted| counted.contains(member.name.as_str()));
            let Some(results) = member.results.as_ref().filter(|_| counts) else {
                folder::remove(&folder, member.prefix())?;
                continue;
            };
            folder::write_as(&member.adjusted(results.clone()), &FORMATS, &folder, member.prefix())?;
            written += 1;
        }
        Ok(written)
    }
}

impl Member {
    /// The name of the folder for the reports. Moodle takes whatever follows `_assignsubmission_file_` for the
    /// beginning of a path, and refuses a path that does not begin with `/`
    /// (`mod/assign/feedback/file/importziplib.php`).
    pub(crate) fn folder(&self) -> &str {
        let file = self.entry.file.as_deref().filter(|_| matches!(self.entry.sender, Sender::Moodle { .. }));
        file.and_then(|file| self.name.strip_suffix(file)).unwrap_or(&self.name)
    }

    /// The beginning of a file name, by which Canvas finds the student and the upload.
    fn prefix(&self) -> &str {
        let Sender::Canvas { .. } = self.entry.sender else { return "" };
        let file = self.entry.file.as_deref().unwrap_or_default();
        self.name.strip_suffix(file).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::tests::class;
    use super::*;
    use crate::class::roster::tests::canvas;
    use crate::intake::policy::Published;
    use crate::runs::results::GradeState;
    use crate::runs::results::tests::example;

    /// All visible files in a directory, by name.
    fn files(at: &Path) -> Vec<(String, String)> {
        let files = crate::support::tree::Tree::of_directory(at).unwrap().files.into_iter();
        let visible = files.filter(|(name, _)| !name.rsplit('/').next().unwrap().starts_with('.'));
        visible.map(|(name, bytes)| (name, String::from_utf8(bytes.to_vec()).unwrap())).collect()
    }

    fn member(name: &str, points: f64) -> Member {
        let mut results = example();
        results.state = GradeState::Graded;
        results.tests[0].points = points;
        results.tests[1].headline = "seed 7319 lost entry 3".into();
        results.tests[1].report = "LAB_SEED=7319".into();
        results.tests[1].seed = Some(7319);
        results.published = Some(Published { first: 1, count: 10 });
        Member::new(name, Some(results))
    }

    /// Regression test: Moodle said "Invalid file path" to the reports for an export without folders.
    #[test]
    fn folders_for_moodle_end_with_the_kind_of_submission() {
        let place = tempfile::tempdir().unwrap();
        let names = ["Amy Lee_7_assignsubmission_file_my_raft.rs", "Bo Li_8_assignsubmission_file"];
        lab_core::system::files::write_whole(&place.path().join(names[0]).join("grade.md"), "earlier")
            .unwrap();
        class(names.map(|name| member(name, 1.0)), None).hand_back(place.path()).unwrap();
        let found = files(place.path()).into_iter().map(|(name, _)| name).filter(|it| it.ends_with(".md"));
        let folders = ["Amy Lee_7_assignsubmission_file_/grade.md", "Bo Li_8_assignsubmission_file/grade.md"];
        assert_eq!(found.collect::<Vec<_>>(), folders);
    }

    #[test]
    fn students_get_back_only_what_they_may_see() {
        let place = tempfile::tempdir().unwrap();
        let members = ["leeamy_1234_777_a.rs", "leeamy_1234_778_a.rs", "leebo_1235_779_a.rs", "eve.zip"];
        let members = members.map(|name| member(name, if name.contains("778") { 2.0 } else { 1.0 }));
        let mut class = class(members, Some(canvas()));
        fs::create_dir(place.path().join("leeamy_1234_777_a.rs")).unwrap();
        assert_eq!(class.hand_back(place.path()).unwrap(), 2);
        let found = files(place.path());
        let names: Vec<_> = found.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(
            names,
            [
                "leeamy_1234_778_a.rs/leeamy_1234_778_grade.html",
                "leeamy_1234_778_a.rs/leeamy_1234_778_grade.md",
                "leebo_1235_779_a.rs/leebo_1235_779_grade.html",
                "leebo_1235_779_a.rs/leebo_1235_779_grade.md",
            ]
        );
        for (name, text) in &found {
            assert!(text.contains("a secret seed") && text.contains("backup_2B"), "{name}: {text}");
            for secret in ["7319", "secret_2B", "confidential", "staff only"] {
                assert!(!text.contains(secret), "{name} contains {secret}: {text}");
            }
        }
        // Without a roster, all submissions count. A published seed is shown with its report.
        class.roster = None;
        class.members.iter_mut().flat_map(|it| &mut it.results).for_each(|it| {
            it.published = Some(Published { first: 1, count: 7319 });
        });
        assert_eq!(class.hand_back(place.path()).unwrap(), 4);
        let found = files(place.path());
        assert!(
            found.iter().any(|(name, text)| name == "eve.zip/grade.md" && text.contains("LAB_SEED=7319"))
        );
    }
}
