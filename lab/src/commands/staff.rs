//! Passes the staff's commands to `labgrade` and `labmutants`, which exist only in the course's own tree. They need
//! Linux, so on other systems they run in a container.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;
use std::{fs, io};

use lab_core::course::{published, staff_file};
use lab_core::engine::builder::{cargo, executable};
use lab_core::engine::workspace::Workspace;
use lab_core::starter::Files;
use lab_core::system::become_program;
use lab_core::system::container::{self, Engine};
use lab_core::terminal::outline::CommandOutline;
use lab_core::version;

use crate::commands::container::launch::Container;

/// The names of the staff's commands in `labgrade`.
pub const COMMANDS: [&str; 6] = ["grade", "batch", "merge", "similarity", "policy", "handout"];

/// Those of them that run code in the sandbox.
const WITH_SANDBOX: [&str; 3] = ["grade", "batch", "policy"];

/// The command that builds and runs a program in a container.
fn cargo_run(package: &str) -> [&str; 6] {
    ["cargo", "run", "--quiet", "--package", package, "--"]
}

/// Runs the staff's program for these `arguments` in place of this process, with the same streams, signals and exit
/// code. Returns `None` if the command is not for such a program.
pub(crate) fn hand_over(arguments: &[OsString]) -> Option<io::Result<ExitCode>> {
    let mut words = arguments.iter().map(|word| word.to_string_lossy()).skip_while(|word| word == "help");
    let command = words.next()?;
    if !COMMANDS.contains(&&*command) && command != "mutants" {
        return None;
    }
    Some(match clone_of_staff() {
        Some(clone) => start(clone.root(), &command, arguments),
        None => Err(io::Error::other(format!(
            "`{command}` is a command for staff: it works in the staff's clone, which has `staff/labgrade` in it"
        ))),
    })
}

fn clone_of_staff() -> Option<Workspace> {
    Workspace::find().ok().filter(|tree| tree.root().join("staff/labgrade").is_dir())
}

/// The staff's commands with their options, which only `labgrade` knows. Empty outside the staff's clone, and where
/// `labgrade` would need a container. Blocks while it is built.
pub(crate) fn commands() -> io::Result<Vec<clap::Command>> {
    let runs_here = cfg!(target_os = "linux") && container::choice().is_none();
    let Some(clone) = clone_of_staff().filter(|_| runs_here) else { return Ok(Vec::new()) };
    let described = Command::new(build(clone.root(), "labgrade")?).arg("describe").output()?;
    let grader: CommandOutline = serde_json::from_slice(&described.stdout)?;
    let is_passed_on = |command: &&clap::Command| COMMANDS.contains(&command.get_name());
    Ok(grader.into_command().get_subcommands().filter(is_passed_on).cloned().collect())
}

fn start(root: &Path, command: &str, arguments: &[OsString]) -> io::Result<ExitCode> {
    let (package, arguments): (_, &[OsString]) = match arguments {
        [first, options @ ..] if first == "mutants" => ("labmutants", options),
        _ if command == "mutants" => ("labmutants", &["--help".into()]),
        _ => ("labgrade", arguments),
    };
    let needs_linux =
        |why: String| io::Error::other(format!("`{command}` needs Linux or a container, and {why}"));
    let engine = match Engine::wanted() {
        Some(engine) => engine.map_err(|why| needs_linux(why.to_string()))?,
        None if cfg!(target_os = "linux") => return build_and_become(root, package, arguments),
        None => return Err(needs_linux("LAB_CONTAINER is `no`".into())),
    };
    let mut container = Container::of_course(engine, root)?;
    eprintln!("Running {package} in a container of {engine}: its first build takes a few minutes.");
    if let Some(lab) = lab_to_release(arguments) {
        // Only git outside the container can log in to the course's repository.
        return published::release(root, lab.as_deref(), || package_from(container, root));
    }
    if WITH_SANDBOX.contains(&command) {
        container.allow_sandbox();
    }
    container.build_and_run(package, &cargo_run(package), arguments)
}

/// Lets the clone's own grader make the package, because this program may be older than the clone.
fn package_from(mut container: Container, root: &Path) -> io::Result<Files> {
    let place = tempfile::tempdir_in(root.join("target"))?;
    container.bind(place.path(), "/package");
    let script =
        format!("{} handout --with-command --out /package/files >/dev/null", cargo_run("labgrade").join(" "));
    if container.run(&["sh", "-c", &script], &[])? != 0 {
        return Err(io::Error::other("the package could not be made, so nothing was pushed; see above"));
    }
    published::fetch(&place.path().join("files").to_string_lossy())
}

/// If the command line is `handout --release`, returns its optional lab.
fn lab_to_release(arguments: &[OsString]) -> Option<Option<String>> {
    let words = Vec::from_iter(arguments.iter().map(|word| word.to_string_lossy()));
    match Vec::from_iter(words.iter().flat_map(|word| word.splitn(2, '=')))[..] {
        ["handout", "--release"] => Some(None),
        ["handout", "--release", lab] if !lab.starts_with('-') => Some(Some(lab.to_owned())),
        _ => None,
    }
}

/// Finds the mistakes of `handout --release` now, because the build of `labgrade` may take minutes.
fn check_release(root: &Path, arguments: &[OsString]) -> io::Result<()> {
    // An older program may not know the keys and labs of this clone.
    let name = version::name(fs::read(root.join(version::FILE)).ok());
    let is_current = name.is_some_and(|name| version::OF_PROGRAM.ends_with(&format!(" {name}")));
    match lab_to_release(arguments) {
        Some(lab) if is_current => staff_file::check_release(root, lab.as_deref()).map(drop),
        _ => Ok(()),
    }
}

/// Builds the program of `package` if necessary and runs it in place of this process.
fn build_and_become(root: &Path, package: &'static str, arguments: &[OsString]) -> io::Result<ExitCode> {
    check_release(root, arguments)?;
    become_program(Command::new(build(root, package)?).args(arguments))
}

/// Builds the program of `package` if necessary, and returns its path.
fn build(root: &Path, package: &'static str) -> io::Result<PathBuf> {
    let mut build = Command::new(cargo());
    build.args(["build", "--quiet", "--package", package, "--message-format=json-render-diagnostics"]);
    let build = build.current_dir(root).stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let (done, built) = mpsc::channel::<()>();
    let note = thread::spawn(move || {
        // Most builds have nothing to do, so print a note only if this one takes long.
        if built.recv_timeout(Duration::from_secs(2)) == Err(RecvTimeoutError::Timeout) {
            eprintln!("Building {package}, the staff's program: the first time takes a few minutes.");
        }
    });
    let said = build.wait_with_output()?;
    drop(done);
    let _ = note.join();
    let messages = String::from_utf8_lossy(&said.stdout);
    let program = messages.lines().find_map(|message| executable(message, package));
    match program {
        Some(program) if said.status.success() => Ok(program),
        _ => Err(io::Error::other(format!("{package} does not build; see above"))),
    }
}
