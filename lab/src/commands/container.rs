//! Runs `cargo lab run`, `stress`, `replay`, `explain`, `debug`, `simplify`, `watch` and `play` in a Linux container on
//! systems without virtual time.
//!
//! Docker and Podman take the same options. The tree is mounted at its own path, so that an editor can open
//! the paths in reports. Build output goes to a volume, which is faster and keeps it apart from the builds
//! outside the container. Reports and pages go to the student's own `target/lab-reports`.
//!
//! This program was built for the machine outside the container. Inside, cargo builds it again from the
//! embedded sources.

use std::env;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use labsim_protocol::variable::SHOWN;

use crate::commands::play::server::{PUBLISHED, free_port};
use crate::course::embedded;
use crate::course::steps::Language;
use crate::engine::workspace::Workspace;
use crate::system::become_program;
use crate::system::files::fingerprint;

/// The variable that names the container engine to use, or says `no`.
const VARIABLE: &str = "LAB_CONTAINER";
/// The container has its own values of these variables. The user's would break it.
const OWN: [&str; 6] = [VARIABLE, "PATH", "HOME", "TMPDIR", "CARGO_HOME", "RUSTUP_HOME"];
const ENGINES: [&str; 2] = ["docker", "podman"];
/// The image's tag for the newest compiler.
const NEWEST: &str = "1";
/// The image's directory for downloaded crates.
const CRATES: &str = "/usr/local/cargo/registry";
/// The path of this program's sources in the container.
const SOURCES: &str = "/cargo-lab";
/// The directory in which `.devcontainer/devcontainer.json` looks for these sources. A volume hides the
/// tree's own `target` there. Git and the grader ignore every directory of that name.
const FOR_DEV_CONTAINER: &str = ".devcontainer/target";
/// The commands that run tests.
const COMMANDS: [&str; 8] = ["run", "stress", "replay", "explain", "debug", "simplify", "watch", "play"];

/// The first engine that responds and runs Linux containers.
pub(crate) fn engine() -> Option<&'static str> {
    let answers = |name: &&&str| {
        let mut asked = Command::new(name);
        asked.arg("info").stdin(Stdio::null()).stderr(Stdio::null());
        // On Windows, Docker can be set to Windows containers. Podman has Linux containers only.
        let is_docker = **name == "docker";
        if is_docker {
            asked.args(["--format", "{{.OSType}}"]);
        }
        let said = asked.output();
        said.is_ok_and(|said| said.status.success() && (!is_docker || said.stdout.trim_ascii() == b"linux"))
    };
    ENGINES.iter().find(answers).copied()
}

/// Runs the command with these `arguments` in a container if the user asked for one, or if virtual time needs
/// one. Otherwise returns `None`.
pub fn enter(arguments: &[OsString]) -> Option<io::Result<ExitCode>> {
    let command = arguments.first()?;
    if !COMMANDS.iter().any(|name| command == name) || wants_real_time(arguments, env::var_os("LAB_TIME")) {
        return None;
    }
    let has = |flag: &str| arguments.iter().any(|it| it == flag);
    if has("--prepare-container") {
        return None;
    }
    let engine = match env::var(VARIABLE).ok() {
        Some(name) => ENGINES.into_iter().find(|engine| *engine == name)?,
        None if cfg!(target_os = "linux") => return None,
        None => match engine() {
            Some(engine) => engine,
            None => {
                eprintln!(
                    "note: tests run in real time, because neither Docker nor Podman answers; see `cargo lab doctor`"
                );
                return None;
            }
        },
    };
    if has("--prepare") {
        return Some(Err(io::Error::other(
            "your tests run in a container, so the editor's debugger must run there too. In VS Code, choose \
             \"Dev Containers: Reopen in Container\". Or debug in a terminal, without --prepare",
        )));
    }
    Some(start(engine, arguments))
}

/// Leaves the sources of this program for the dev container. A student's tree has neither them nor their
/// address.
pub(crate) fn prepare_dev_container() -> io::Result<()> {
    own_sources(&Workspace::find()?.root().join(FOR_DEV_CONTAINER)).map(drop)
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

/// The engine's arguments that pass a port of this machine's loopback on to the server of `play`.
fn publish(port: Option<&str>) -> io::Result<[String; 4]> {
    let port =
        port.and_then(|port| port.parse().ok()).filter(|port| *port != 0).map_or_else(free_port, Ok)?;
    Ok([
        "--publish".into(),
        format!("127.0.0.1:{port}:{port}"),
        "--env".into(),
        format!("{PUBLISHED}={port}"),
    ])
}

fn start(engine: &str, arguments: &[OsString]) -> io::Result<ExitCode> {
    let workspace = Workspace::find()?;
    let root = workspace.root();
    let here = env::current_dir()?;
    let below = here.strip_prefix(root).unwrap_or(Path::new(""));
    // Both directories are mount points.
    fs::create_dir_all(root.join("target/lab-reports"))?;
    // A Windows path with its drive letter means nothing in Linux.
    let inside = if cfg!(windows) { PathBuf::from("/lab") } else { root.to_owned() };
    if inside != root {
        eprintln!("{} stands for {} below", inside.display(), root.display());
    }
    let shown = env::var(SHOWN).unwrap_or_default();
    let variables = env::vars_os().map(|(name, _)| name);
    let variables = variables.filter(|name| is_passed_on(&name.to_string_lossy(), &shown));
    let sources = own_sources(&root.join("target/cargo-lab-sources"))?;
    let mut command = Command::new(engine);
    command.args(options(root, &inside, below, variables));
    command.args(mount("bind", sources.as_os_str(), SOURCES));
    if arguments[0] == "play" {
        command.args(publish(option(arguments, "--port"))?);
    }
    if io::stdin().is_terminal() && io::stdout().is_terminal() {
        command.arg("--tty");
    }
    command.args([
        &image(engine, &arguments[0], &compiler(arguments, |name| env::var(name).ok()))?,
        "cargo",
        "run",
        "--quiet",
        "--package",
        "raft-labs",
        "--bin",
        "cargo-lab",
    ]);
    command.arg("--manifest-path").arg(format!("{SOURCES}/Cargo.toml"));
    command.arg("--target-dir").arg(format!("{}/target/cargo-lab", inside.display()));
    command.arg("--").args(arguments);
    become_program(&mut command)
}

/// Whether the container gets this variable of the user. `shown` is the value of `LAB_ENV`.
fn is_passed_on(name: &str, shown: &str) -> bool {
    let is_shown = shown.split(',').any(|it| it.trim() == name);
    (name.starts_with("LAB_") || Language::VARIABLES.contains(&name) || is_shown) && !OWN.contains(&name)
}

/// The version of Rust that the user has chosen: in a seed such as `7@rust-1.85.0-x86_64`, or else with
/// `cargo +1.85.0`. A seed repeats its run only with the compiler that found it.
fn compiler(arguments: &[OsString], variable: impl Fn(&str) -> Option<String>) -> String {
    let words = arguments.iter().map(|it| it.to_string_lossy().into_owned()).chain(variable("LAB_SEED"));
    let of_seed = words.filter_map(|word| Some(word.split_once("@rust-")?.1.to_owned()));
    let is_version = |name: &String| {
        let version = name.split('-').next().unwrap_or_default();
        // There is no image of a beta or a nightly compiler.
        let is_stable = !["beta", "nightly"].iter().any(|it| name.contains(it));
        is_stable && version.contains('.') && version.bytes().all(|it| it.is_ascii_digit() || it == b'.')
    };
    let chosen = of_seed.chain(variable("RUSTUP_TOOLCHAIN")).find(is_version);
    chosen.as_deref().and_then(|name| name.split('-').next()).unwrap_or(NEWEST).to_owned()
}

/// The image for a command, for x86_64 and aarch64, with this version of Rust, git and a C compiler. `debug`
/// needs gdb too, and `explain` and `watch` do less without it. The engine adds it on this machine.
///
/// From then on every command uses that image. The plain one's tag moves with each release of Rust, so a later
/// download could bring a second compiler, with which a seed gives another run.
fn image(engine: &str, command: &OsStr, rust: &str) -> io::Result<String> {
    let with_gdb = format!("localhost/raft-labs-gdb:{rust}-bookworm");
    let mut inspect = Command::new(engine);
    inspect.args(["image", "inspect", &with_gdb]).stdin(Stdio::null());
    if inspect.output()?.status.success() {
        return Ok(with_gdb);
    }
    let plain = format!("docker.io/library/rust:{rust}-bookworm");
    if !["debug", "explain", "watch"].iter().any(|it| command == *it) {
        return Ok(plain);
    }
    eprintln!("Adding gdb to the container's image: this happens once, and needs the network.");
    let context = tempfile::tempdir()?;
    let install = "apt-get update && apt-get install --yes --no-install-recommends gdb";
    fs::write(context.path().join("Dockerfile"), format!("FROM {plain}\nRUN {install}\n"))?;
    let mut build = Command::new(engine);
    build.args(["build", "--tag", &with_gdb]).arg(context.path()).stdin(Stdio::null()).stdout(io::stderr());
    match build.status()?.success() {
        true => Ok(with_gdb),
        false if command != "debug" => Ok(plain),
        false => Err(io::Error::other(format!("{engine} could not add gdb to the image; see above"))),
    }
}

/// Writes the sources of this program to a directory in `all`, if they are not there yet. The directory's
/// name depends on their contents.
fn own_sources(all: &Path) -> io::Result<PathBuf> {
    let package = embedded::package()?;
    let parts = package.iter().flat_map(|(name, contents)| [name.as_bytes(), contents]);
    let own = all.join(format!("{:016x}", fingerprint(parts)));
    if !own.is_dir() {
        eprintln!(
            "Building `cargo lab` in the container: this happens once for each release, and takes a few minutes."
        );
        // Remove the sources of earlier releases.
        let _ = fs::remove_dir_all(all);
        fs::create_dir_all(all)?;
        let draft = tempfile::tempdir_in(all)?;
        embedded::write(&package, draft.path())?;
        fs::rename(draft.keep(), &own)?;
    }
    Ok(own)
}

fn mount(kind: &str, source: &OsStr, target: &str) -> [OsString; 2] {
    let mut text = OsString::from(format!("type={kind},source="));
    text.push(source);
    text.push(format!(",target={target}"));
    ["--mount".into(), text]
}

/// The engine's arguments, up to the image.
fn options(
    root: &Path,
    inside: &Path,
    below: &Path,
    variables: impl Iterator<Item = OsString>,
) -> Vec<OsString> {
    // Linux reads these paths, so they have `/` on every system.
    let at = |part: &str| {
        format!("{}/{}", inside.display(), part.replace('\\', "/")).trim_end_matches('/').to_owned()
    };
    let volume = format!("raft-labs-{:016x}", fingerprint([root.as_os_str().as_encoded_bytes()]));
    // The tests switch off address space randomisation, which the default seccomp filter forbids.
    let mut options: Vec<OsString> =
        ["run", "--rm", "--init", "--interactive", "--security-opt", "seccomp=unconfined", "--workdir"]
            .map(OsString::from)
            .into();
    options.push(at(&below.to_string_lossy()).into());
    options.extend(mount("bind", root.as_os_str(), &at("")));
    options.extend(mount("volume", volume.as_ref(), &at("target")));
    options.extend(mount("bind", root.join("target/lab-reports").as_os_str(), &at("target/lab-reports")));
    options.extend(mount("volume", "raft-labs-crates".as_ref(), CRATES));
    // `--env NAME` without a value passes on the value of this process.
    options.extend(variables.flat_map(|name| [OsString::from("--env"), name]));
    options.extend(["--env".into(), format!("{VARIABLE}=no").into()]);
    options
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

    #[test]
    fn the_port_of_play_is_published_on_loopback_only() {
        assert_eq!(publish(Some("8123")).unwrap()[..2], ["--publish", "127.0.0.1:8123:8123"]);
        assert!(!publish(None).unwrap()[1].ends_with(":0"));
    }

    #[test]
    #[cfg(unix)]
    fn all_commands_share_the_image_with_gdb_once_it_exists() {
        // The engine `true` has every image, and `false` can build none.
        let image =
            |engine, command: &str| image(engine, command.as_ref(), NEWEST).map_err(|it| it.to_string());
        let has_gdb = |engine, command| image(engine, command).unwrap().contains("gdb");
        assert!(COMMANDS.into_iter().all(|command| has_gdb("true", command)));
        assert!(!has_gdb("false", "run") && !has_gdb("false", "watch"));
        assert!(image("false", "debug").unwrap_err().contains("could not add gdb"));
    }

    /// Regression test: the container always had the newest compiler, so a grade's seed gave another run.
    #[test]
    fn the_container_has_the_chosen_compiler() {
        let chosen = |seed: &str, toolchain: &str| {
            compiler(&["replay".into(), seed.into()], |name| (name != "LAB_SEED").then(|| toolchain.into()))
        };
        assert_eq!(chosen("7", "1.85.0-aarch64-apple-darwin"), "1.85.0");
        assert_eq!(chosen("7@rust-1.90.0-x86_64", "1.85"), "1.90.0");
        assert_eq!(chosen("7@rust-1.99.0-beta.2-x86_64", "stable-x86_64-pc-windows-msvc"), NEWEST);
    }

    #[test]
    fn a_windows_path_is_mounted_at_a_linux_path() {
        let [root, below] = ["C:\\me\\raft", "raft\\src"].map(Path::new);
        let options = options(root, Path::new("/lab"), below, [].into_iter());
        let text = options.join(OsStr::new(" ")).into_string().unwrap();
        assert!(text.contains("--workdir /lab/raft/src "), "{text}");
        assert!(text.contains("--mount type=bind,source=C:\\me\\raft,target=/lab "), "{text}");
    }
}
