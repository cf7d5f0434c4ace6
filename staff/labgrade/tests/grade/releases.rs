//! Staff with a `course.toml` release labs, and students update their trees. The students' command here is
//! the public one, which has all labs. `staff/handout/check_term` plays the same with an installed package,
//! and grades.

use std::path::Path;
use std::process::{self, Command, ExitCode};
use std::{env, fs, thread};

use crate::course::{assert_says, file, put, said};

const TOP: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const STUDENTS_ARGUMENTS: &str = "STUDENTS_ARGUMENTS";
const WORK: &str = "labs-2026/mapreduce/src/worker.rs";

#[track_caller]
fn git(place: &Path, arguments: &str) -> String {
    said(Command::new("git").args(arguments.split(' ')).current_dir(place), 0)
}

/// Runs the staff's command in their clone, and the students' command anywhere else. Cargo builds only the first for
/// these tests, so a copy of the running test plays the second.
#[track_caller]
fn lab(place: &Path, code: i32, arguments: &str) -> String {
    let mut command;
    if place.ends_with("clone") {
        command = Command::new(env!("CARGO_BIN_EXE_labgrade"));
        command.args(arguments.split(' ')).env("NO_COURSE_FILE", "0");
    } else {
        command = Command::new(env::current_exe().unwrap());
        command.args(["--exact", "--nocapture", thread::current().name().unwrap()]);
        // The students' command must not follow a course.toml of the repository in which this test runs.
        command.env(STUDENTS_ARGUMENTS, arguments).env("NO_COURSE_FILE", "1");
    }
    said(command.current_dir(place), code)
}

/// In a copy of the test that [`lab`] has started, runs the students' command and ends the process.
fn play_student_if_asked() {
    let Ok(arguments) = env::var(STUDENTS_ARGUMENTS) else { return };
    let ended = lab::main(arguments.split(' ').map(Into::into).collect());
    process::exit((0..=u8::MAX).find(|&code| ExitCode::from(code) == ended).unwrap().into());
}

/// A directory with a copy of this repository in `clone`, without a staff's file.
fn with_clone() -> tempfile::TempDir {
    let place = tempfile::tempdir().unwrap();
    for name in &lab_core::sources::names(Path::new(TOP)).unwrap() {
        let (from, to) = (Path::new(TOP).join(name), place.path().join("clone").join(name));
        if from.is_file() && name != "course.toml" {
            fs::create_dir_all(to.parent().unwrap()).unwrap();
            fs::copy(from, to).unwrap();
        }
    }
    place
}

/// Regression test: an update released every lab, and reverted the staff's README and tests.
#[test]
fn an_update_brings_what_the_staff_have_released_and_no_more() {
    play_student_if_asked();
    let place = with_clone();
    let [clone, tree, served] = ["clone", "tree", "labs.git"].map(|name| place.path().join(name));
    git(place.path(), "init --bare labs.git");
    let address = format!("file://{}", served.display());
    let choices =
        format!("course = 2026\nreleased = 1\naddress = '{address}'\nfiles = 'own'\n[names]\npa1 = 1\n");
    put(&clone, "course.toml", &format!("\u{feff}{}", choices.replace('\n', "\r\n")));
    let readme = "- [Next month](docs/lab-5a.md)\n";
    put(&clone, "own/README.md", readme);
    put(&clone, "own/labs-2026/kvsingle/tests/ours.rs", "// ours");
    assert_says(&lab(&clone, 2, "handout --out ../tree --course 2023"), &["course.toml chooses"]);
    assert_says(&lab(&clone, 2, "grade --prepare --labs KV2"), &["lab KV2 is not released"]);
    assert_says(&lab(&clone, 0, "handout --release"), &["Released: L0, MR1."]);
    lab(&clone, 0, "handout --out ../tree");
    git(place.path(), "clone labs.git first");
    assert!(!git(&served, "ls-tree -r --name-only HEAD").contains("ours.rs"));
    assert_says(&file(&tree, "docs/README.md"), &[&format!("--git {address} ")]);
    assert_says(&file(&tree, ".course"), &["pa1 = MR1"]);
    put(&tree, WORK, "mine");
    assert_says(&lab(&tree, 0, "update --yes"), &["released already: L0, MR1."]);
    assert_says(&lab(&tree, 2, "update --yes --course 2023"), &["the staff have chosen course 2026"]);

    lab(&clone, 0, "handout --release 2");
    put(&tree, "labs-2026/kvsingle/src/notes.md", "These must not keep the starter files away.");
    assert_says(&lab(&tree, 0, "update --yes"), &["New labs: KV2."]);
    assert_says(&file(&tree, "labs-2026/kvsingle/tests/suite.rs"), &["mod ours;"]);
    assert_says(&file(&tree, "labs-2026/kvsingle/src/clerk.rs"), &["todo!"]);
    // Regression test: undoing an update removed the work on the lab that it had brought.
    put(&tree, "labs-2026/kvsingle/src/clerk.rs", "mine");
    for line in ["update --yes --undo", "update --yes"] {
        lab(&tree, 0, line);
        assert_eq!(file(&tree, "labs-2026/kvsingle/src/clerk.rs"), "mine", "{line}");
    }
    // A colleague's clone still has the first week's file.
    put(&clone, "course.toml", &choices);
    assert_says(&lab(&clone, 2, "handout --release"), &["it has KV2 already"]);

    assert_says(&lab(&tree, 2, "update --yes --from ../first"), &["has KV2, which that release lacks"]);
    put(place.path(), "first/handout/release.toml", "course = 2026\nlabs = ['9Z']");
    assert_says(&lab(&tree, 2, "update --yes --from ../first"), &["newer `cargo lab`: cargo install "]);
    fs::remove_dir_all(&served).unwrap();
    assert_says(&lab(&tree, 2, "update --yes"), &[&address, "Nothing was changed"]);
    fs::remove_dir_all(tree.join("handout")).unwrap();
    assert_says(&lab(&tree, 2, "update --yes"), &["handout/release.toml is missing"]);
    assert_eq!([file(&tree, WORK), file(&tree, "README.md")], ["mine", readme]);
    assert!(!tree.join("raft").exists() && tree.join("docs/lab-kv2.md").exists());

    // The address of some other repository.
    lab(place.path(), 0, "new labs.git");
    assert_says(&lab(&clone, 2, "handout --release"), &["use a new, empty repository"]);
}

#[test]
fn a_tree_from_before_the_staffs_file_follows_a_handout_without_a_package() {
    play_student_if_asked();
    let place = with_clone();
    let [clone, tree, next] = ["clone", "tree", "next"].map(|name| place.path().join(name));
    lab(&clone, 0, "handout --out ../tree --lab 2");
    put(&tree, "raft/src/raft.rs", "mine");
    put(&clone, "course.toml", "course = 2023\nreleased = 3");
    assert_says(&lab(&clone, 2, "handout --release 4"), &["needs a course.toml with an `address`"]);
    lab(&clone, 0, "handout --out ../next");
    assert_says(&lab(&tree, 2, "update --yes --from ../clone"), &["not a package or project"]);
    assert_says(&lab(&tree, 0, "update --yes --from ../next"), &["New labs: 3A, 3B."]);
    assert_eq!(file(&tree, ".course-files"), file(&next, ".course-files"));
    assert_says(&lab(&tree, 2, "update --yes"), &["no address", "--from DIR"]);
    fs::remove_file(next.join("Makefile")).unwrap();
    assert_says(&lab(&tree, 2, "update --yes --from ../next"), &["Makefile is missing"]);
    assert!(file(&tree, "raft/src/raft.rs") == "mine" && !tree.join("shardkv").exists());
}
