//! [`Container`]: collects the engine's options, runs one program, and serves its requests until it ends.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs};

use lab_core::course::{compiler, staff_file};
use lab_core::system::container::{Engine, OUTSIDE};
use lab_core::system::{git, signals};

use super::image::{self, Gdb};
use super::mounts::{Mounts, SHARED};
use super::proxies::{Proxies, private_directory};
use super::{REPORTS, browser, owner, settings, volumes};
use crate::commands::play::server::{PUBLISHED, free_port};

/// Cargo's directory in the image.
const CARGO_HOME: &str = "/usr/local/cargo";
/// The exit code of Cargo after any error, and of a program that panics.
const CARGO_FAILED: u8 = 101;
/// The path in the container of the directory for requests.
const REQUESTS: &str = "/cargo-lab-outside";
/// Shared files belong to another user than the container's, and git would refuse to list them.
const TRUSTED_BY_GIT: [&str; 2] = ["GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=safe.directory"];
/// The options of every container.
const USUAL: [&str; 5] = [
    "--rm",
    "--init",
    "--interactive",
    // The tests switch off address space randomisation, which the default seccomp filter forbids.
    "--security-opt=seccomp=unconfined",
    // SELinux would deny access to the shared directories.
    "--security-opt=label=disable",
];
/// Podman's default is 2,048, and one run may have hundreds of threads. Some of its versions take -1, which should lift
/// the limit, for a limit of one process.
const MANY_PROCESSES: &str = "--pids-limit=1000000";
/// The options with which the grader can make namespaces, as root can on Linux. The code under test gets no
/// capabilities, and the policy limits its processes.
const FOR_SANDBOX: [&str; 3] = ["--cap-add=SYS_ADMIN", "--security-opt=apparmor=unconfined", MANY_PROCESSES];

/// Docker's variable for the platform of all images.
const DEFAULT_PLATFORM: &str = "DOCKER_DEFAULT_PLATFORM";

/// Whether a platform such as `linux/amd64` is for another processor than `ours`.
fn is_emulated(platform: &str, ours: &str) -> bool {
    matches!(
        (platform.split('/').nth(1), ours),
        (Some("amd64" | "x86_64"), "aarch64") | (Some("arm64" | "aarch64"), "x86_64")
    )
}

pub(crate) struct Container {
    engine: Engine,
    root: PathBuf,
    image: String,
    mounts: Mounts,
    options: Vec<String>,
    variables: Vec<String>,
    /// The port of this machine's loopback that leads to the container.
    port: Option<u16>,
}

impl Container {
    /// Prepares a container for the tree at `root`. Without `rust`, it has the tree's usual compiler.
    pub(super) fn new(engine: Engine, root: &Path, rust: Option<String>, gdb: Gdb) -> io::Result<Container> {
        let platform = env::var(DEFAULT_PLATFORM).unwrap_or_default();
        if matches!(engine, Engine::Docker) && is_emulated(&platform, env::consts::ARCH) {
            eprintln!(
                "note: {DEFAULT_PLATFORM} asks for {platform}, which this processor must emulate. That is slow, and \
                 the tests may lack virtual time: unset the variable"
            );
        }
        let rust = rust.unwrap_or(volumes::prepare(engine, root)?);
        let image = image::prepare(engine, root, &rust, gdb)?;
        let mut mounts = Mounts::new(root);
        let tree = mounts.tree.clone();
        mounts.volume(&volumes::of_tree(root), &format!("{tree}/target"));
        for part in SHARED {
            fs::create_dir_all(root.join(part))?;
            mounts.bind(&root.join(part), &format!("{tree}/{part}"));
        }
        let crates = volumes::of_crates(image::chosen_image(root, &rust)?.as_deref());
        mounts.volume(&crates, &format!("{CARGO_HOME}/registry"));
        let mut variables = settings::variables(&mut mounts)?;
        variables.extend(TRUSTED_BY_GIT.map(String::from));
        variables.extend([format!("GIT_CONFIG_VALUE_0={tree}"), format!("{OUTSIDE}={REQUESTS}")]);
        // Otherwise rustup would prefer the tree's compiler to that of a seed.
        variables.extend(compiler::of_tree(root).map(|_| format!("RUSTUP_TOOLCHAIN={rust}")));
        Ok(Container {
            engine,
            root: root.to_owned(),
            image,
            mounts,
            options: Vec::from_iter(engine.limits_processes().then(|| MANY_PROCESSES.to_owned())),
            variables,
            port: None,
        })
    }

    /// Prepares a container for any program, with the course's compiler if the staff have chosen one.
    pub(crate) fn of_course(engine: Engine, root: &Path) -> io::Result<Container> {
        // Without git, a handout would include the staff's untracked files.
        let is_clone = root.join("staff").is_dir();
        if is_clone && !root.join(".git").is_dir() && git::repository_around(root).is_some() {
            return Err(io::Error::other(
                "the container cannot see this directory's git repository: use a clone of its own, not a worktree or a \
                 part of another repository",
            ));
        }
        Container::new(
            engine,
            root,
            staff_file::rust(root)?.or(image::requested_rust(root, &[])?),
            Gdb::Unused,
        )
    }

    pub(crate) fn allow_sandbox(&mut self) {
        self.options.retain(|option| option != MANY_PROCESSES);
        self.options.extend(FOR_SANDBOX.map(String::from));
        // An engine without root runs in a user namespace. There, Linux refuses a new `/proc` while parts of the old
        // are hidden. Podman also knows Docker's option, in case it is installed under that name.
        self.options.push(match self.engine {
            Engine::Docker => "--security-opt=systempaths=unconfined".into(),
            Engine::Podman => "--security-opt=unmask=/proc/*".into(),
        });
    }

    /// The path of the tree in the container.
    pub(super) fn tree(&self) -> &str {
        &self.mounts.tree
    }

    pub(crate) fn bind(&mut self, source: &Path, target: &str) {
        self.mounts.bind(source, target);
    }

    /// Passes a port of this machine's loopback on to the server of `play`, and lets the program open the browser.
    pub(super) fn publish(&mut self, port: Option<u16>) -> io::Result<()> {
        let port = port.filter(|port| *port != 0).map_or_else(free_port, Ok)?;
        self.options.push(format!("--publish=127.0.0.1:{port}:{port}"));
        self.variables.push(format!("{PUBLISHED}={port}"));
        self.port = Some(port);
        Ok(())
    }

    /// Like [`run`](Container::run), for a command that builds and runs our own program `name`, to which every path
    /// means a file outside. Returns an error in place of Cargo's exit code for a failed build, which none of our
    /// commands has.
    pub(crate) fn build_and_run(
        mut self,
        name: &str,
        cargo: &[&str],
        arguments: &[OsString],
    ) -> io::Result<ExitCode> {
        let previous = [None].into_iter().chain(arguments.iter().map(Some));
        let words =
            arguments.iter().zip(previous).map(|(word, previous)| self.mounts.of_our_command(word, previous));
        let arguments = words.collect::<io::Result<Vec<_>>>()?;
        match self.start(cargo, &arguments)? {
            CARGO_FAILED => {
                Err(io::Error::other(format!("{name} does not build, or has panicked; see above")))
            }
            code => Ok(code.into()),
        }
    }

    /// Runs `program` with the user's `arguments`, which may name files outside. Blocks, and returns the exit code.
    pub(crate) fn run(mut self, program: &[&str], arguments: &[OsString]) -> io::Result<u8> {
        let words = arguments.iter().map(|word| self.mounts.of_any_command(word));
        let arguments = words.collect::<io::Result<Vec<_>>>()?;
        self.start(program, &arguments)
    }

    /// Runs `program` with `arguments` that are valid inside.
    fn start(mut self, program: &[&str], arguments: &[OsString]) -> io::Result<u8> {
        // The settings may have a proxy's password, and a request the ticket of `play`.
        let requests = private_directory(&self.root.join("target"))?;
        self.mounts.bind(requests.path(), REQUESTS);
        if let Some(file) = settings::of_cargo(self.engine, &mut self.mounts, requests.path())? {
            self.mounts.bind(&file, &format!("{CARGO_HOME}/config.toml"));
        }
        let mut command = self.engine.command();
        command.arg("run").args(USUAL);
        command.args((io::stdin().is_terminal() && io::stdout().is_terminal()).then_some("--tty"));
        command.args(["--workdir", &self.mounts.share(&env::current_dir()?)?]);
        command.args(&self.options).args(self.mounts.options());
        command.args(self.variables.iter().flat_map(|variable| ["--env", variable]));
        command.args(self.engine.option_for_host_name());
        command.args(Proxies::of_user(self.engine).for_run(requests.path())?);
        let as_user = owner::prefix(self.engine, REQUESTS, CARGO_HOME, &format!("{}/target", self.tree()));
        command.arg(&self.image).args(as_user).args(program).args(arguments);
        signals::supervise(&mut command, || {
            if let Some(port) = self.port {
                browser::serve(requests.path(), &self.root.join(REPORTS), port);
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::is_emulated;

    #[test]
    fn only_another_processor_is_emulated() {
        assert!(is_emulated("linux/amd64", "aarch64") && is_emulated("linux/arm64/v8", "x86_64"));
        assert!(!is_emulated("linux/amd64", "x86_64") && !is_emulated("", "aarch64"));
    }
}
