//! Runs `cargo lab` as students do.
#![forbid(unsafe_code)]

mod container;
mod costs;
mod grading;
mod installation;
mod names;
mod one_screen;
mod own_tests;
mod play;
#[cfg(target_os = "linux")]
mod self_test;
mod services;
mod students;
mod tree;
mod warnings;
mod watch;

use std::path::Path;
use std::process::{Command, Output};

use lab_core::stand_in::{GOOD, assert_says, put, put_workspace};

/// A tree of two tiny crates. Their suites use the same messages as the labs' suites.
fn tree(raft: &str) -> tempfile::TempDir {
    let place = tempfile::tempdir().unwrap();
    let root = place.path();
    put_workspace(root, &[("kvraft", GOOD, &["lab::c_3A"]), ("raft", raft, &["lab::a_2A", "lab::b_2B"])]);
    for (lab, test) in [("2a", "a_2A"), ("2b", "b_2B")] {
        let title = "title = { en = \"x\", zh = \"x\" }\n";
        let step = format!("[[step]]\nwrite = []\ntests = [\"{test}\"]\n");
        let words = "title = \"T\"\ntask = \"Do it\"\nmistakes = []\nhints = [\"1\", \"2\", \"3\"]\n";
        let steps = format!("{title}{step}[step.en]\n{words}[step.zh]\n{words}");
        put(root, &format!("raft/steps/{lab}.toml"), &steps);
    }
    place
}

/// The command, without the settings of the user who runs these tests.
fn command(place: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-lab"));
    command.args(arguments).current_dir(place);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("LAB_")) {
        command.env_remove(name);
    }
    // Use the tree's own build directory, even if this test was built in another.
    command.env_remove("CARGO_TARGET_DIR").env("LC_ALL", "C");
    command
}

/// Runs the command. Returns its standard output and standard error together, and its exit code.
fn lab(place: &Path, arguments: &[&str]) -> (String, Option<i32>) {
    lab_with(&[], place, arguments)
}

/// Runs a command line, and checks its exit code. Returns its standard output and standard error together.
#[track_caller]
fn output(place: &Path, line: &str, code: i32) -> String {
    let (said, ended) = lab(place, &Vec::from_iter(line.split(' ')));
    assert_eq!(ended, Some(code), "{line}: {said}");
    said
}

/// Like [`lab`], with these environment variables.
fn lab_with(variables: &[(&str, &str)], place: &Path, arguments: &[&str]) -> (String, Option<i32>) {
    let ended = command(place, arguments).envs(variables.iter().copied()).output();
    let Output { status, stdout, stderr } = ended.unwrap();
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    (text(&stdout) + &text(&stderr), status.code())
}
