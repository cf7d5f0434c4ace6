//! The course's workspace, and a copy of it with a student's code in place of the solution.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{fs, io};

use lab_core::course::labs::{Lab, Package};
use lab_core::course::staff_file;
use lab_core::engine::workspace::has_lab;
use lab_core::starter::student_files::{self, is_shared_with_solution, is_student_file};
use lab_core::starter::{all_trees, package};
use labgrade_shared::variant::Variant;
use toml::Value;

use crate::support::tree::Tree;

/// Files that a build must not see, even in a course that is built from all its files: other solutions, the
/// staff's documents, and settings for tools.
const NOT_NEEDED: [&str; 11] = [
    "staff/mutants/",
    "staff/solutions/",
    "staff/habits/",
    "staff/handout/",
    "staff/steps/",
    "docs/staff/",
    "docs/kill-matrix.",
    ".git",
    ".ci/",
    ".cargo/",
    ".devcontainer/",
];

pub(crate) struct Course {
    pub(crate) root: PathBuf,
    files: Tree,
    /// The files that are built around a submission.
    workspace: Tree,
    handed_out: OnceLock<Vec<Tree>>,
}

impl Course {
    /// Reads the workspace at `root`, whether it is a git repository or not.
    pub(crate) fn open(root: &Path) -> io::Result<Course> {
        let no_course = |problem: &str| {
            io::Error::other(format!("{} is not the labs' workspace: {problem}", root.display()))
        };
        // Check this before reading a directory that may contain anything.
        if !root.join("Cargo.toml").is_file() {
            return Err(no_course("it has no Cargo.toml"));
        }
        let files = Tree::of_workspace(root).or_else(|_| without_git(root));
        let mut files = files.map_err(|error| no_course(&format!("it cannot be read: {error}")))?;
        staff_file::load(root, &mut files.files)?;
        let course = Course::of(root, files);
        course.check_lints().map_err(|problem| no_course(&problem))?;
        Ok(course)
    }

    /// Checks that the compiler refuses unsafe code in each of the student's crates.
    fn check_lints(&self) -> Result<(), String> {
        let setting = |manifest: &str, keys: &[&str]| {
            let text = self.files.files.get(manifest);
            let text = text.ok_or_else(|| format!("its {manifest} is not in its repository"))?;
            let table =
                toml::from_slice(text).map_err(|error| format!("its {manifest} is not valid: {error}"))?;
            Ok::<_, String>(keys.iter().try_fold(&Value::Table(table), |value, key| value.get(key)).cloned())
        };
        let lint = setting("Cargo.toml", &["workspace", "lints", "rust", "unsafe_code"])?;
        // A lint is a level, or a table with a level and a priority.
        if lint.as_ref().and_then(|lint| lint.get("level").unwrap_or(lint).as_str()) != Some("forbid") {
            return Err(
                "its Cargo.toml does not say unsafe_code = \"forbid\" in [workspace.lints.rust]".into()
            );
        }
        for dir in student_files::student_dirs().filter(|dir| has_crate(&self.files, dir)) {
            let manifest = format!("{}/Cargo.toml", dir.trim_end_matches("/src"));
            if setting(&manifest, &["lints", "workspace"])? != Some(Value::Boolean(true)) {
                return Err(format!("the crate of {dir} does not take the workspace's lints"));
            }
        }
        Ok(())
    }

    /// Builds from the files that the grader's image has too, so that results and the check of a policy hold
    /// there as well. A course with crates that students do not get is built from all its files.
    pub(crate) fn of(root: &Path, files: Tree) -> Course {
        let given = package(&files.files).ok().map(|files| Tree { files }).filter(has_all_members);
        let mut workspace = given.unwrap_or_else(|| files.clone());
        let is_needed =
            |name: &str| !is_student_file(name) && !NOT_NEEDED.iter().any(|it| name.starts_with(it));
        workspace.files.retain(|name, _| is_needed(name));
        Course { root: root.to_owned(), files, workspace, handed_out: OnceLock::new() }
    }

    /// The course's files in each form in which students may have them: as they are here, and as handed out.
    pub(crate) fn handed_out(&self) -> &[Tree] {
        self.handed_out.get_or_init(|| {
            let starters = all_trees(&self.files.files).into_iter().flatten().map(|files| Tree { files });
            [self.files.clone()].into_iter().chain(starters).collect()
        })
    }

    /// The solution, if the course's repository contains it.
    pub(crate) fn solution(&self) -> Tree {
        student_part(&self.files)
    }

    /// Whether this is the staff's clone. In an image, the starter files are in the solution's place.
    pub(crate) fn has_solution(&self) -> bool {
        !self.starter().files.is_empty()
    }

    pub(crate) fn file(&self, name: &str) -> Option<&[u8]> {
        self.files.files.get(name).map(|text| &**text)
    }

    /// The student's files as they are handed out, in a clone and in an image.
    pub(crate) fn given(&self) -> Tree {
        if self.has_solution() { self.starter() } else { self.solution() }
    }

    /// The correct variants of the solution that the course keeps. Returns their names, their sources, and the labs
    /// that each of them solves. Warns of each one that no longer fits the course's solution, and leaves it out.
    pub(crate) fn variants(&self) -> io::Result<Vec<(String, Tree, Vec<Lab>)>> {
        let (variants, mistakes) = Variant::read_all(&self.root, &self.files)?;
        mistakes.iter().for_each(|mistake| eprintln!("warning: a correct variant is left out: {mistake}"));
        Ok(variants
            .into_iter()
            .map(|variant| (variant.name, student_part(&variant.tree), variant.labs))
            .collect())
    }

    pub(crate) fn starter(&self) -> Tree {
        let starter = self.files.files.iter().filter_map(|(name, text)| {
            let name = name.strip_prefix("staff/handout/")?;
            Some((name.to_owned(), text.clone()))
        });
        let mut starter = Tree { files: starter.collect() };
        starter.files.retain(|name, _| is_student_file(name));
        // In an image, the starter files are in the solution's place, and there are none here.
        if !starter.files.is_empty() {
            for (name, text) in self.files.files.iter().filter(|(name, _)| is_shared_with_solution(name)) {
                starter.files.entry(name.clone()).or_insert_with(|| text.clone());
            }
        }
        starter
    }

    /// The release that the course's tests come from. The grader itself may be of another one.
    pub(crate) fn release_name(&self) -> Option<String> {
        lab_core::version::name(self.files.files.get(lab_core::version::FILE))
    }

    /// The workspace to build, with the student's files from `handed_in`. A missing lab becomes an empty crate.
    pub(crate) fn with(&self, handed_in: &Tree) -> Tree {
        let mut tree = self.workspace.clone();
        tree.files.extend(handed_in.files.iter().map(|(name, text)| (name.clone(), text.clone())));
        for dir in student_files::student_dirs().filter(|dir| has_crate(&self.workspace, dir)) {
            tree.files.entry(format!("{dir}/lib.rs")).or_insert_with(|| b"//! Not handed in.\n"[..].into());
        }
        tree
    }
}

/// The course that contains `directory`. A student's tree does not count, because a submission must not
/// decide which tests run.
pub(crate) fn around(directory: &Path) -> io::Result<PathBuf> {
    let is_course = |root: &&Path| has_lab(root) && root.join("staff/labgrade/Cargo.toml").is_file();
    directory.ancestors().find(is_course).map(Path::to_owned).ok_or_else(|| {
        io::Error::other(format!(
            "which course? {} is not in the staff's clone of the labs: change into it, or name it by --course DIR",
            directory.display()
        ))
    })
}

/// Whether a submission contains a crate for this package.
pub(crate) fn is_handed_in(handed_in: &Tree, package: Package) -> bool {
    handed_in.files.contains_key(package.library())
}

/// Whether the course has the crate for a student's directory. A course without lab 4 has fewer crates.
fn has_crate(course: &Tree, dir: &str) -> bool {
    course.files.contains_key(&format!("{}/Cargo.toml", dir.trim_end_matches("/src")))
}

/// Whether a tree has each member that its workspace's manifest names.
fn has_all_members(tree: &Tree) -> bool {
    let members = || {
        let manifest: toml::Table = toml::from_slice(tree.files.get("Cargo.toml")?).ok()?;
        manifest.get("workspace")?.get("members")?.clone().try_into::<Vec<String>>().ok()
    };
    members()
        .is_some_and(|members| members.iter().all(|it| tree.files.contains_key(&format!("{it}/Cargo.toml"))))
}

/// The files of a tree that belong to the student.
pub(crate) fn student_part(tree: &Tree) -> Tree {
    let files = tree.files.iter().filter(|(name, _)| is_student_file(name));
    Tree { files: files.map(|(name, text)| (name.clone(), text.clone())).collect() }
}

/// All files except build output and dependencies.
pub(crate) fn without_git(root: &Path) -> io::Result<Tree> {
    let mut tree = Tree::default();
    for entry in fs::read_dir(root)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_file() {
            tree.files.insert(name, fs::read(entry.path())?.into());
        } else if !matches!(name.as_str(), "target" | ".git" | "vendor" | "lab-output") {
            let below = Tree::of_directory(&entry.path())?.files.into_iter();
            tree.files.extend(below.map(|(file, text)| (format!("{name}/{file}"), text)));
        }
    }
    Ok(tree)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn course(manifest: &str) -> (tempfile::TempDir, io::Result<Course>) {
        let place = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("Cargo.toml", manifest),
            ("raft/Cargo.toml", "[lints]\nworkspace = true\n"),
            ("kvraft/Cargo.toml", "[lints]\nworkspace = true\n"),
            ("raft/src/lib.rs", "solution"),
            ("raft/src/extra.rs", "solution"),
            ("raft/tests/suite.rs", "tests"),
            ("kvraft/src/lib.rs", "solution"),
            ("staff/handout/raft/src/lib.rs", "starter"),
            ("docs/staff/threats.md", "staff"),
            ("staff/mutants/1.patch", "bug"),
            ("staff/habits/prints.txt", "lines of a solution"),
            ("staff/solutions/plain/raft/src/lib.rs", "another solution"),
            ("target/debug/x", "built"),
        ] {
            lab_core::stand_in::put(place.path(), name, text);
        }
        let course = Course::open(place.path());
        (place, course)
    }

    #[test]
    fn the_submission_replaces_the_whole_solution() {
        let course = course("[workspace.lints.rust]\nunsafe_code = \"forbid\"").1.unwrap();
        let handed_in = Tree { files: [("raft/src/lib.rs".to_owned(), b"theirs"[..].into())].into() };
        let tree = course.with(&handed_in);
        let names = tree.files.keys().map(String::as_str).collect::<Vec<_>>().join(" ");
        let expected = "Cargo.toml kvraft/Cargo.toml kvraft/src/lib.rs raft/Cargo.toml raft/src/lib.rs \
                        raft/tests/suite.rs";
        assert_eq!(names, expected);
        assert_eq!(&tree.files["raft/src/lib.rs"][..], b"theirs");
        assert_eq!(&tree.files["kvraft/src/lib.rs"][..], b"//! Not handed in.\n");
        assert!(
            is_handed_in(&handed_in, Package::named("raft").unwrap())
                && !is_handed_in(&handed_in, Package::named("kvraft").unwrap())
        );
        assert_eq!(&course.starter().files["raft/src/lib.rs"][..], b"starter");
        assert_eq!(course.solution().files.len(), 3);
    }

    #[test]
    fn the_course_is_the_enclosing_tree_with_a_grader() {
        let place = tempfile::tempdir().unwrap();
        let below = place.path().join("raft/tests");
        fs::create_dir_all(&below).unwrap();
        fs::write(below.join("suite.rs"), "").unwrap();
        let error = around(&below).unwrap_err().to_string();
        assert!(error.starts_with("which course? ") && error.ends_with("by --course DIR"), "{error}");
        lab_core::stand_in::put(place.path(), "staff/labgrade/Cargo.toml", "");
        assert_eq!(around(&below).unwrap(), place.path());
    }

    #[test]
    fn the_lints_may_be_written_in_any_form_of_toml() {
        let manifest = "\u{feff}[workspace.lints]\r\nrust.unsafe_code={level='forbid',priority=1}\r\n";
        let place = course(manifest).0;
        let with_crate = |manifest: &str| {
            fs::write(place.path().join("raft/Cargo.toml"), manifest).unwrap();
            Course::open(place.path()).map(drop).map_err(|error| error.to_string())
        };
        assert_eq!(with_crate("lints.workspace = true"), Ok(()));
        assert_eq!(with_crate("[lints]\r\n# As the others.\r\nworkspace = true\r\n"), Ok(()));
        let error = with_crate("# [lints]\nworkspace = true").unwrap_err();
        assert!(error.ends_with("the crate of raft/src does not take the workspace's lints"), "{error}");
        assert!(with_crate("[lints").unwrap_err().contains("its raft/Cargo.toml is not valid"));
    }

    #[test]
    fn a_workspace_that_does_not_forbid_unsafe_code_is_refused() {
        for manifest in [
            "[workspace]",
            "[workspace.lints.rust]\n# unsafe_code = \"forbid\"",
            "[workspace.lints.rust]\nunsafe_code = \"deny\"",
            "[workspace.lints.clippy]\nunsafe_code = \"forbid\"",
        ] {
            let error = course(manifest).1.err().expect(manifest).to_string();
            assert!(error.contains("does not say unsafe_code"), "{error}");
        }
        let error = Course::open(tempfile::tempdir().unwrap().path()).err().unwrap().to_string();
        assert!(error.ends_with("is not the labs' workspace: it has no Cargo.toml"), "{error}");
    }
}
