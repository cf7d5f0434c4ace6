//! Passes the staff's commands to `labgrade`, which exists only in the course's own tree.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;
use std::{fs, io};

use crate::course::staff_file;
use crate::engine::builder::{cargo, executable};
use crate::engine::workspace::Workspace;
use crate::system::become_program;
use crate::version;

/// The names of the staff's commands.
pub const COMMANDS: [&str; 7] = ["grade", "batch", "merge", "similarity", "policy", "handout", "mutants"];

/// Runs `labgrade` with these `arguments` in place of this process, with the same streams, signals and exit
/// code. Returns `None` if the command is not for `labgrade`.
pub fn hand_over(arguments: &[OsString]) -> Option<io::Result<ExitCode>> {
    let mut words = arguments.iter().map(|word| word.to_string_lossy()).skip_while(|word| word == "help");
    let command = words.next()?;
    let is_staffs = COMMANDS.contains(&&*command);
    // `labgrade` also knows the students' commands, so only it can complete all of them.
    if !is_staffs && command != "completions" {
        return None;
    }
    let course = Workspace::find().ok().filter(|tree| tree.root().join("staff/labgrade").is_dir());
    match (course, is_staffs) {
        (Some(course), _) => Some(become_labgrade(course.root(), arguments)),
        (None, true) => Some(Err(io::Error::other(format!(
            "`{command}` is a command for staff: it works in the course's own tree, which has `staff/labgrade` in it"
        )))),
        (None, false) => None,
    }
}

/// Finds the mistakes of `handout --release` now, because the build of `labgrade` may take minutes.
fn check_release(root: &Path, arguments: &[OsString]) -> io::Result<()> {
    let words = Vec::from_iter(arguments.iter().map(|word| word.to_string_lossy()));
    let words = Vec::from_iter(words.iter().flat_map(|word| word.splitn(2, '=')));
    // An older program may not know the keys and labs of this clone.
    let name = version::name(fs::read(root.join(version::FILE)).ok());
    let is_current = name.is_some_and(|name| version::OF_PROGRAM.ends_with(&format!(" {name}")));
    match words[..] {
        ["handout", "--release", ref lab @ ..] if is_current && lab.iter().all(|it| !it.starts_with('-')) => {
            staff_file::check_release(root, lab.first().copied()).map(drop)
        }
        _ => Ok(()),
    }
}

/// Builds `labgrade` if necessary and runs it in place of this process.
fn become_labgrade(root: &Path, arguments: &[OsString]) -> io::Result<ExitCode> {
    check_release(root, arguments)?;
    let mut build = Command::new(cargo());
    build.args(["build", "--quiet", "--package", "labgrade", "--message-format=json-render-diagnostics"]);
    let build = build.current_dir(root).stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let (done, built) = mpsc::channel::<()>();
    let note = thread::spawn(move || {
        // Most builds have nothing to do, so print a note only if this one takes long.
        if built.recv_timeout(Duration::from_secs(2)) == Err(RecvTimeoutError::Timeout) {
            eprintln!("Building labgrade, the staff's program: the first time takes a few minutes.");
        }
    });
    let said = build.wait_with_output()?;
    drop(done);
    let _ = note.join();
    let messages = String::from_utf8_lossy(&said.stdout);
    let program = messages.lines().find_map(|message| executable(message, "labgrade"));
    match program {
        Some(program) if said.status.success() => become_program(Command::new(program).args(arguments)),
        _ => Err(io::Error::other("labgrade does not build; see above")),
    }
}
