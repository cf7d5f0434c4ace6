//! Small courses: workspaces of tiny crates, whose suites answer a grader like the labs' suites.

use std::fs;
use std::ops::Deref;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};

pub(crate) use lab_core::stand_in::{GOOD, assert_says, put};
use lab_core::stand_in::{put_workspace, suite};
use suite_protocol::play;
use tempfile::TempDir;

/// Writes a workspace and makes it a repository. See [`put_workspace`].
pub(crate) fn workspace(root: &Path, crates: &[(&str, &str, &[&str])]) {
    put_workspace(root, crates);
    put(root, ".gitignore", "/target\n");
    assert!(Command::new("git").args(["init", "-q"]).current_dir(root).status().unwrap().success());
}

const TESTS: [&str; 3] = ["lab::a_2A", "lab::b_2B", play::TEST];

/// The temporary directory of a test, with the lock of the shared course if it uses that.
pub(crate) struct TestDir {
    directory: TempDir,
    _alone: Option<MutexGuard<'static, ()>>,
}

impl Deref for TestDir {
    type Target = Path;

    fn deref(&self) -> &Path {
        self.directory.path()
    }
}

pub(crate) fn empty() -> TestDir {
    TestDir { directory: tempfile::tempdir().unwrap(), _alone: None }
}

/// A directory with a course and a policy of its own.
pub(crate) fn course() -> TestDir {
    let place = empty();
    put_course(&place);
    place
}

/// Writes a course of two crates into `place`, and a policy beside it.
fn put_course(place: &Path) {
    workspace(&place.join("course"), &[("kvraft", GOOD, &["lab::c_3A", play::TEST]), ("raft", GOOD, &TESTS)]);
    let policy = "secret = \"sixteen bytes or more\"\nlabs = [\"2A\", \"2B\", \"3A\"]\nhidden = \"hidden\"\n\
                  [seeds]\npublished = { first = 1, count = 4 }\nderived = 2\n[test.b_2B]\npoints = 2.0\n";
    put(place, "policy.toml", policy);
    put(place, "hidden/raft/tests/suite.rs", &suite("raft", &[&TESTS[..], &["extra::h_2B"]].concat()));
}

/// Like [`course`], but all tests share the course and what the grader has built of it. So only one of them
/// runs at a time, until it drops the result.
pub(crate) fn shared_course() -> TestDir {
    static ALONE: Mutex<()> = Mutex::new(());
    let place = TestDir { _alone: Some(ALONE.lock().unwrap_or_else(PoisonError::into_inner)), ..empty() };
    let shared = Path::new(env!("CARGO_TARGET_TMPDIR"));
    put_course(shared);
    for name in ["policy.toml", "hidden/raft/tests/suite.rs"] {
        put(&place, name, &file(shared, name));
    }
    symlink(shared.join("course"), place.join("course")).unwrap();
    place
}

/// A command that runs the program in `place`, on the course there.
pub(crate) fn labgrade(place: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labgrade"));
    command.args(arguments).current_dir(place).env("LABGRADE_COURSE", "course");
    command
}

/// Runs the program. Returns its output followed by its messages, and fails if it has another exit code.
#[track_caller]
pub(crate) fn run(place: &Path, code: i32, arguments: &[&str]) -> String {
    said(&mut labgrade(place, arguments), code)
}

/// Like [`run`], for any command.
#[track_caller]
pub(crate) fn said(command: &mut Command, code: i32) -> String {
    let output = command.output().unwrap();
    let said = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap()).concat();
    assert_eq!(output.status.code(), Some(code), "{command:?}: {said}");
    said
}

pub(crate) fn file(place: &Path, name: &str) -> String {
    fs::read_to_string(place.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Copies the program with another process. If this process wrote the file, a child started by another thread
/// could keep it open for a while, and a file that is open for writing cannot be run.
pub(crate) fn copy_of_program(place: &Path) -> PathBuf {
    let copy = place.join("labgrade");
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_labgrade")).arg(&copy).status().unwrap().success());
    copy
}

/// Sends a signal to a process that a test has started.
pub(crate) fn signal(process: &std::process::Child, signal: rustix::process::Signal) {
    rustix::process::kill_process(rustix::process::Pid::from_child(process), signal).unwrap();
}
