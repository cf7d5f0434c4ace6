//! Runs commands in a Linux container, on systems that have neither virtual time nor the grader's sandbox.
//!
//! This program was built for the machine outside. Inside, Cargo builds it again from the embedded sources, unless the
//! image has the same program, or builds the grader from the staff's clone. The outer program waits, and does what only
//! the machine outside can do.
//!
//! | module | purpose |
//! |---|---|
//! | `image` | chooses the compiler, and the image that has it |
//! | `volumes` | the volumes that hold the builds |
//! | `mounts` | the directories that the container shares, and their paths inside |
//! | `settings`, `proxies` | the user's variables, mirrors and proxies |
//! | `owner` | makes the container's files belong to the user |
//! | `browser` | opens the browser outside for the program inside |
//! | `launch` | starts a container with all these, and waits for it |
//! | `command` | `cargo lab container` |

pub(crate) mod browser;
pub(crate) mod command;
mod image;
pub(crate) mod launch;
mod mounts;
mod owner;
mod proxies;
mod settings;
mod volumes;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::{env, fs, io};

use lab_core::course::embedded;
use lab_core::engine::workspace::Workspace;
use lab_core::system::container::{Engine, NoEngine};
use lab_core::system::files::fingerprint;

use image::Gdb;
use launch::Container;

/// The directory of a tree's reports and timelines.
const REPORTS: &str = "target/lab-reports";
/// The path of this program's sources in the container.
const SOURCES: &str = "/cargo-lab";
/// An image that `make image` has built keeps its `cargo lab` here, in a directory with the name of its sources.
const PREBUILT: &str = "/opt/raft-labs/commands";
const BUILD_NOTE: &str =
    "Building `cargo lab` in the container: this happens once for each release, and takes a few minutes.";
/// The directory in which `.devcontainer/devcontainer.json` looks for these sources.
/// Git and the grader ignore every directory of that name.
const FOR_DEV_CONTAINER: &str = ".devcontainer/target";
/// The students' commands that run in a container.
const COMMANDS: [(&str, Gdb); 9] = [
    ("run", Gdb::Unused),
    ("stress", Gdb::Unused),
    ("replay", Gdb::Unused),
    ("simplify", Gdb::Unused),
    ("play", Gdb::Unused),
    ("doctor", Gdb::Useful),
    ("explain", Gdb::Unused),
    ("watch", Gdb::Useful),
    ("debug", Gdb::Necessary),
];

/// Runs the command with these `arguments` in a container if the user asked for one, or if virtual time needs
/// one. Otherwise returns `None`.
pub(crate) fn enter(arguments: &[OsString]) -> Option<io::Result<ExitCode>> {
    let first = arguments.first()?;
    let (command, gdb) = COMMANDS.into_iter().find(|(name, _)| first == name)?;
    let has = |flag: &str| arguments.iter().any(|argument| argument == flag);
    if wants_real_time(arguments, env::var_os("LAB_TIME")) || has("--prepare-container") {
        return None;
    }
    let engine = Engine::wanted()?;
    if has("--prepare") {
        return Some(Err(io::Error::other(
            "your tests run in a container, so the editor's debugger must run there too. In VS Code, choose \
             \"Dev Containers: Reopen in Container\". Or debug in a terminal, without --prepare",
        )));
    }
    // The doctor then reports that from outside.
    if command == "doctor" && (engine.is_err() || Workspace::find().is_err()) {
        return None;
    }
    match engine {
        Ok(engine) => Some(start(engine, gdb, arguments)),
        Err(why @ NoEngine::NotInstalled) => {
            eprintln!("note: tests run in real time, because {why}");
            None
        }
        Err(why) => Some(Err(io::Error::other(format!(
            "{why}. With LAB_CONTAINER=no, tests run without a container; in real time, they check less"
        )))),
    }
}

fn start(engine: Engine, gdb: Gdb, arguments: &[OsString]) -> io::Result<ExitCode> {
    let workspace = Workspace::find()?;
    let root = workspace.root();
    let mut container = Container::new(engine, root, image::requested_rust(root, arguments)?, gdb)?;
    let all_sources = root.join("target/cargo-lab-sources");
    let sources = OwnSources::write(&all_sources)?;
    container.bind(&all_sources.join(&sources.name), SOURCES);
    // A key of `watch` starts `play`.
    if arguments[0] == "play" || arguments[0] == "watch" {
        container.publish(option(arguments, "--port").and_then(|port| port.parse().ok()))?;
    }
    let target = format!("{}/target/cargo-lab", container.tree());
    container.build_and_run("`cargo lab`", &["sh", "-c", &start_script(&sources), &target], arguments)
}

/// The script that starts this program in the container. Its `$0` is the directory for the build.
fn start_script(sources: &OwnSources) -> String {
    let prebuilt = format!("{PREBUILT}/{}/cargo-lab", sources.name);
    let note = if sources.are_new { format!("echo '{BUILD_NOTE}' >&2; ") } else { String::new() };
    // The student waits for this build, and the program itself mostly waits for the tests.
    let quick = "--config=profile.dev.opt-level=0 --config=profile.dev.debug=false";
    format!(
        "[ -x {prebuilt} ] && exec {prebuilt} \"$@\"; {note}exec cargo run --quiet --package=raft-labs \
         --bin=cargo-lab --manifest-path={SOURCES}/Cargo.toml --target-dir=\"$0\" {quick} -- \"$@\""
    )
}

/// Leaves the sources of this program for the dev container, because a student's tree has neither them nor their
/// address. Also makes the directories that the container would otherwise make for its own user, root.
pub(crate) fn prepare_dev_container() -> io::Result<()> {
    let workspace = Workspace::find()?;
    for directory in [REPORTS, "target/debug"] {
        fs::create_dir_all(workspace.root().join(directory))?;
    }
    OwnSources::write(&workspace.root().join(FOR_DEV_CONTAINER)).map(drop)
}

fn wants_real_time(arguments: &[OsString], variable: Option<OsString>) -> bool {
    match option(arguments, "--time") {
        Some(time) => time == "real",
        None => variable.is_some_and(|time| time == "real"),
    }
}

/// The value of an option of the command line.
fn option<'a>(arguments: &'a [OsString], name: &str) -> Option<&'a str> {
    arguments.iter().enumerate().find_map(|(at, argument)| match argument.to_str()?.strip_prefix(name)? {
        "" => arguments.get(at + 1)?.to_str(),
        rest => rest.strip_prefix('='),
    })
}

/// A directory with the sources of this program.
struct OwnSources {
    /// The directory's name, which depends on its contents.
    name: String,
    are_new: bool,
}

impl OwnSources {
    /// Writes the sources to a directory in `all`, if they are not there yet.
    fn write(all: &Path) -> io::Result<OwnSources> {
        let package = embedded::package()?;
        let parts = package.iter().flat_map(|(name, contents)| [name.as_bytes(), contents]);
        let name = format!("{:016x}", fingerprint(parts));
        let are_new = !all.join(&name).is_dir();
        if are_new {
            // Remove the sources of earlier releases.
            let _ = fs::remove_dir_all(all);
            fs::create_dir_all(all)?;
            let draft = tempfile::tempdir_in(all)?;
            embedded::write(&package, draft.path())?;
            fs::rename(draft.keep(), all.join(&name))?;
        }
        Ok(OwnSources { name, are_new })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn real_time_needs_no_container() {
        let wants = |arguments: &[&str], variable: Option<&str>| {
            let arguments: Vec<_> = arguments.iter().map(OsString::from).collect();
            wants_real_time(&arguments, variable.map(OsString::from))
        };
        assert!(wants(&["run", "2A", "--time", "real"], None));
        assert!(wants(&["run", "--time=real"], Some("sim")));
        assert!(wants(&["run", "2A"], Some("real")));
        assert!(!wants(&["run", "--time", "sim"], Some("real")));
        assert!(!wants(&["run", "2A"], None) && !wants(&["run", "--time"], None));
    }
}
