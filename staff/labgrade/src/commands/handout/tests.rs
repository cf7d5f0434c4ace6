//! Checks the contents of the students' tree, and that nothing that leaves the staff's hands contains a line of
//! a solution.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use lab_core::course::labs::{Lab, Package};
use lab_core::course::syllabus::Syllabus;
use lab_core::starter::student_files::{embedded_files, is_shared_with_solution, is_student_file};
use lab_core::starter::{self, Release, StarterError};

use super::registry_crate;
use crate::intake::course::{Course, without_git};
use crate::support::tree::{Scratch, Tree};

fn starter(course: &Tree, last: Option<u32>) -> Result<Tree, StarterError> {
    starter::tree(&course.files, Syllabus::DEFAULT, last).map(|files| Tree { files })
}

fn course() -> Tree {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    Tree::tracked(&root).or_else(|_| without_git(&root)).unwrap()
}

/// The lines of a file in the form in which they are compared. Changes of indentation or comment signs make
/// no difference. Leaves out lines that all files have.
fn lines(text: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(text).into_owned();
    let bare = |line: &str| {
        let line = line.split_whitespace().collect::<Vec<_>>().join(" ");
        line.trim_start_matches(['/', '!', '#', '*', ' ']).to_owned()
    };
    let common = ["#[", "#![", "use ", "mod "];
    text.lines()
        .filter(|line| !common.iter().any(|begin| line.trim_start().starts_with(begin)))
        .map(bare)
        .filter(|line| line.chars().filter(|c| c.is_alphanumeric()).count() > 3)
        .collect()
}

/// The minimum length at which two authors will not write the same line by chance, in characters.
const LONG: usize = 60;
/// The minimum number of consecutive equal lines that are not a coincidence either.
const RUN: usize = 4;

/// Single long lines and runs of any lines, by which a text is recognised.
fn passages(text: &[u8]) -> Vec<String> {
    let lines = lines(text);
    let long = lines.iter().filter(|line| line.len() >= LONG).cloned();
    long.chain(lines.windows(RUN).map(|run| run.join("\n"))).collect()
}

/// Finds passages of the solution, its steps and its variants that are not in the starter files.
fn leaked(tree: &Tree, course: &Tree) -> Vec<String> {
    let of_files = |is_one: &dyn Fn(&str) -> bool| -> BTreeSet<String> {
        course.files.iter().filter(|(name, _)| is_one(name)).flat_map(|(_, text)| passages(text)).collect()
    };
    let others =
        ["staff/steps/", "staff/mutants/", "staff/solutions/", "staff/habits/", "staff/handout/examples/"];
    let solutions = of_files(&|name| {
        is_student_file(name) || name.ends_with(".rs") && others.iter().any(|it| name.starts_with(it))
    });
    let given = of_files(&|name| {
        is_shared_with_solution(name) || name.strip_prefix("staff/handout/").is_some_and(is_student_file)
    });
    let mut found = Vec::new();
    for (name, text) in &tree.files {
        let secret = passages(text).into_iter().filter(|it| solutions.contains(it) && !given.contains(it));
        found.extend(secret.map(|passage| format!("{name}: {passage}")));
    }
    found
}

/// The files of the course whose names fit.
fn only(course: &Tree, fits: impl Fn(&String) -> bool) -> Tree {
    Tree { files: course.files.clone().into_iter().filter(|(name, _)| fits(name)).collect() }
}

/// Regression test: the grader's image contained `staff/steps/raft.rs`.
#[test]
fn no_line_of_a_solution_leaves_the_staffs_hands() {
    let course = course();
    let embedded: BTreeSet<String> =
        embedded_files(course.files.keys().cloned().collect()).into_iter().collect();
    for (what, tree) in [
        // The tree of each course is a part of it.
        ("the package of the command", Tree { files: starter::package(&course.files).unwrap() }),
        (
            "the crate",
            Tree { files: registry_crate::of(&starter::package(&course.files).unwrap(), None).unwrap() },
        ),
        ("the installed command", only(&course, |name| embedded.contains(name))),
        ("the grader's image", Tree { files: starter::for_grader(&course.files).unwrap() }),
        ("the site", only(&course, |name| name.starts_with("docs/") && !name.starts_with("docs/staff/"))),
    ] {
        assert_eq!(leaked(&tree, &course), [""; 0], "{what}");
    }
    let solutions =
        leaked(&only(&course, |name| is_student_file(name) || name == "staff/steps/raft.rs"), &course);
    for place in Package::all().map(Package::sources).chain(["staff/steps/raft.rs"]) {
        assert!(
            solutions.iter().any(|found| found.starts_with(place)),
            "a copy of {place} would go unnoticed"
        );
    }
}

#[test]
fn the_image_has_only_the_package_and_the_graders_sources() {
    let mut course = course();
    for extra in ["staff/notes.md", "staff/labgrade/policy.toml", "solutions/raft.rs"] {
        course.files.insert(extra.into(), b"secret"[..].into());
    }
    let (image, package) =
        (starter::for_grader(&course.files).unwrap(), starter::package(&course.files).unwrap());
    let is_more = |name: &&String| !package.contains_key(*name) && !name.starts_with("staff/labgrade/src/");
    assert_eq!(image.keys().filter(is_more).collect::<Vec<_>>(), ["staff/labgrade/Cargo.toml"]);
    // Otherwise the check of a policy would not hold in the container, and results would not count as equal.
    let built = |files| Course::of(Path::new(""), Tree { files }).with(&Tree::default()).files;
    let (here, there) = (built(course.files), built(image));
    let names = here.keys().chain(there.keys());
    assert_eq!(names.filter(|name| here.get(*name) != there.get(*name)).collect::<Vec<_>>(), [""; 0]);
}

/// The grader and `cargo install` build with `--locked`. A crate's dependencies depend on its features, so a
/// package that is left out can change them for the others.
#[test]
fn the_lock_file_fits_each_tree() {
    let course = course();
    let starters = starter::all_trees(&course.files).unwrap().into_iter().map(Ok);
    let mut on_tokio = starter::package(&course.files).unwrap();
    for dir in starter::student_files::student_dirs() {
        on_tokio.insert(format!("{dir}/task.rs"), b"use tokio;"[..].into());
    }
    starter::tokio::add_where_used(&mut on_tokio).unwrap();
    for files in
        starters.chain([starter::package(&course.files), starter::for_grader(&course.files), Ok(on_tokio)])
    {
        assert_lock_fits(files.unwrap());
    }
}

fn assert_lock_fits(files: starter::Files) {
    let place = tempfile::tempdir().unwrap();
    Scratch::open(place.path()).unwrap().hold(&Tree { files }).unwrap();
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(["tree", "--locked", "--depth=0"]).current_dir(place.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Regression test: package and image had the starter files of 2026, which solve most of lab 4A of 2023.
#[test]
fn package_and_image_have_only_the_released_labs() {
    for (year, labs) in [(2026, "'L0', 'MR1'"), (2023, "'L0', '2A', '2B', '2C', '2D', '2E', '3A', '3B'")] {
        let mut course = course();
        let release = format!("course = {year}\nlabs = [{labs}]\naddress = 'file:///labs'");
        course.files.insert(Release::FILE.into(), release.as_bytes().into());
        let image = starter::for_grader(&course.files).unwrap();
        for files in [starter::package(&course.files).unwrap(), image.clone()] {
            for lab in Lab::all() {
                let directory = format!("{}/", lab.package().directory());
                let signs = [
                    files.keys().any(|name| name.starts_with(&directory)),
                    files.keys().any(|name| name.ends_with(&lab.guide())),
                    !files.contains_key(&format!("lab/declarations/{directory}lab.toml")),
                ];
                assert_eq!(signs, [labs.contains(lab.name()); 3], "{lab} in course {year}");
            }
            assert_lock_fits(files);
        }
        let built = |files| Course::of(Path::new(""), Tree { files }).with(&Tree::default());
        assert!(built(course.files) == built(image), "the image grades with other files than the clone");
    }
}

#[test]
fn reformatted_lines_of_the_solution_are_found() {
    let course = course();
    let tree = starter(&course, None).unwrap();
    let solution = String::from_utf8_lossy(&course.files["raft/src/election.rs"]).into_owned();
    let long = solution.lines().find(|line| line.trim().len() > 80).unwrap();
    let body: Vec<_> = solution.lines().filter(|line| line.starts_with("        ")).take(2 * RUN).collect();
    for hidden in [format!("    // {}\n", long.trim()), body.join("\n\n")] {
        let mut tree = tree.clone();
        tree.files.insert("labnode/src/extra.rs".into(), hidden.as_bytes().into());
        assert_ne!(leaked(&tree, &course), [""; 0], "{hidden}");
    }
}

#[test]
fn the_tree_has_all_files_for_students_and_none_for_staff() {
    let mut course = course();
    let extra = "policy.toml secret hidden/raft/tests/suite.rs docs/staff/x.md staff/labgrade/tests/x.rs";
    for extra in extra.split(' ') {
        course.files.insert(extra.into(), b"secret"[..].into());
    }
    let tree = starter(&course, None).unwrap();
    let needed = ".gitignore AGENTS.md Cargo.lock Makefile README.md docs/lab-2a.md docs/rust-for-this-lab.md \
                  docs/troubleshooting.md docs/zh/lab-2a.md kvraft/tests/suite.rs harness/labtest/src/lib.rs \
                  raft/src/raft.rs raft/tests/suite.rs";
    for needed in needed.split(' ') {
        assert!(tree.files.contains_key(needed), "{needed}");
    }
    assert_eq!(tree.files["raft/src/raft.rs"], course.files["staff/handout/raft/src/raft.rs"]);
    let secret = tree.files.iter().filter(|(name, text)| {
        let for_staff =
            ["staff/", "docs/staff", "docs/kill-matrix", ".ci", "CONTRIBUTING", "raft/src/election.rs"];
        for_staff.iter().any(|it| name.starts_with(it)) || text[..] == b"secret"[..]
    });
    assert_eq!(secret.count(), 0);
    for file in ["Cargo.toml", "Cargo.lock"] {
        let text = String::from_utf8_lossy(&tree.files[file]).into_owned();
        assert!(!text.contains("staff/") && !text.contains("\"labgrade\""), "{text}");
    }
}

#[test]
fn trees_for_earlier_labs_do_not_mention_later_ones() {
    let later = ["kvraft", "linearizability", "shardctrler", "shardkv"];
    for (last, later) in [(2, &later[..]), (3, &later[3..])] {
        let tree = starter(&course(), Some(last)).unwrap();
        assert!(!tree.files.keys().any(|name| later.iter().any(|package| name.starts_with(package))));
        for file in ["Cargo.toml", "Cargo.lock"] {
            let text = String::from_utf8_lossy(&tree.files[file]).into_owned();
            let names = |package: &&str| text.contains(&format!("\"{package}\""));
            assert!(text.contains("labrpc") && !later.iter().any(names), "{text}");
        }
    }
}

#[test]
fn the_tree_of_a_course_has_its_labs_and_no_others() {
    let course = course();
    let starter = Course::of(Path::new(""), course.clone()).starter();
    for syllabus in Syllabus::all() {
        let tree = starter::tree(&course.files, syllabus, None).unwrap();
        let manifests =
            ["Cargo.toml", "Cargo.lock"].map(|file| String::from_utf8_lossy(&tree[file])).concat();
        for lab in syllabus.labs_then_others() {
            let package = lab.package();
            let signs = [
                tree.keys().any(|name| name.starts_with(&format!("{}/", package.directory()))),
                tree.contains_key(&format!("docs/zh/{}", lab.guide())),
                manifests.contains(&format!("\"{}\"", package.name())),
                manifests.contains(&format!("\"{}\"", package.directory())),
            ];
            assert_eq!(signs, [syllabus.has(package); 4], "{lab} in course {syllabus}");
            let mut sources = tree.iter().filter(|(name, _)| name.starts_with(package.sources()));
            assert!(sources.all(|(name, text)| *text == starter.files[name]), "{lab}");
        }
    }
}

#[test]
fn a_file_of_the_solution_is_given_only_if_it_is_declared_and_has_no_starter_file() {
    let (mut course, shared, secret) = (course(), "ping/src/messages.rs", "ping/src/server.rs");
    course.files.remove(&format!("staff/handout/{secret}")).unwrap();
    let tree = starter(&course, None).unwrap();
    assert!(tree.files[shared] == course.files[shared] && !tree.files.contains_key(secret));
    course.files.insert(format!("staff/handout/{shared}"), b"// Ours."[..].into());
    for tree in [starter(&course, None).unwrap(), Course::of(Path::new(""), course).starter()] {
        assert_eq!(*tree.files[shared], *b"// Ours.");
    }
}

#[test]
fn missing_starter_files_are_an_error() {
    let mut course = course();
    course.files.retain(|name, _| !name.starts_with("staff/handout/kvraft"));
    assert_eq!(starter(&course, None), Err(StarterError::Missing("kvraft/src/lib.rs")));
}

/// The workflow `release` builds the command below its clone.
#[test]
fn the_command_is_prebuilt_below_a_workspace() {
    let place = tempfile::tempdir().unwrap();
    for (name, text) in [
        ("Cargo.toml", "[workspace]"),
        ("a b/crate/Cargo.toml", "package = { name = 'raft-labs', edition = '2024' }\n[workspace]"),
        ("a b/crate/src/main.rs", "fn main() {}"),
        ("a b/crate/LICENSE-MIT", ""),
    ] {
        lab_core::stand_in::put(place.path(), name, text);
    }
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../publish/dist");
    let done = Command::new(script).arg("a b").current_dir(&place).output().unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    assert!(String::from_utf8_lossy(&done.stdout).ends_with(".tgz.sha256\n"));
}
