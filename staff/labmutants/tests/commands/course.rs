//! Small courses: workspaces of tiny crates, whose suites answer like the labs' suites.

use std::fs;
use std::path::Path;
use std::process::Command;

use lab_core::stand_in::put_workspace;
pub(crate) use lab_core::stand_in::{GOOD, assert_says, put};

/// Writes a workspace and makes it a repository. See [`put_workspace`].
pub(crate) fn workspace(root: &Path, crates: &[(&str, &str, &[&str])]) {
    put_workspace(root, crates);
    put(root, ".gitignore", "/target\n");
    assert!(Command::new("git").args(["init", "-q"]).current_dir(root).status().unwrap().success());
}

/// A command that runs the program in the course at `root`.
pub(crate) fn labmutants(root: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labmutants"));
    command.args(arguments).current_dir(root);
    command
}

/// Runs the program. Returns its output followed by its messages, and fails if it has another exit code.
#[track_caller]
pub(crate) fn run(root: &Path, code: i32, arguments: &[&str]) -> String {
    let output = labmutants(root, arguments).output().unwrap();
    let said = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap()).concat();
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {said}");
    said
}

pub(crate) fn file(root: &Path, name: &str) -> String {
    fs::read_to_string(root.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}
