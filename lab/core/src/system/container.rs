//! [`Engine`]: Docker or Podman, which take nearly the same options.

use std::process::{Command, Stdio};
use std::{env, fmt, io};

/// The variable that chooses the engine, and its values.
pub const VARIABLE: &str = "LAB_CONTAINER";
pub const VALUES: &str = "`docker`, `podman`, `auto` or `no`";

/// The variable that only our containers have. It names the directory for requests to the program outside.
pub const OUTSIDE: &str = "LABCONTAINER_OUTSIDE";

/// Whether this program runs in a container that `cargo lab` has started.
pub fn is_inside() -> bool {
    env::var_os(OUTSIDE).is_some()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    Docker,
    Podman,
}

/// The reason why no container can be started, with the remedy.
#[derive(Debug, thiserror::Error)]
pub enum NoEngine {
    #[error("neither Docker nor Podman is installed: see docs/install.md")]
    NotInstalled,
    #[error("{VARIABLE} names {0}, which is not installed: see docs/install.md")]
    Missing(Engine),
    #[error("{0} is installed, but `{0} info` fails: {start}", start = .0.how_to_start())]
    Stopped(Engine),
    #[error("docker is set to Windows containers: switch it to Linux containers")]
    NotLinux,
    #[error("{VARIABLE}={0:?}: it takes {VALUES}. Other engines, such as Apple's, are not supported")]
    Unsupported(String),
}

impl Engine {
    /// The engine to use, or `None` if commands are to run without a container. Blocks while it asks the engines.
    pub fn wanted() -> Option<Result<Engine, NoEngine>> {
        Some(match choice()?.as_str() {
            "docker" => match Engine::Docker.check() {
                // Podman can be installed under this name, and does not know Docker's format.
                Err(NoEngine::Stopped(engine)) if engine.ask(&["info"]).is_ok() => Ok(engine),
                checked => checked,
            },
            "podman" => Engine::Podman.check(),
            "auto" => Engine::Docker.check().or_else(|of_docker| match (of_docker, Engine::Podman.check()) {
                (NoEngine::Missing(_), Err(NoEngine::Missing(_))) => Err(NoEngine::NotInstalled),
                (NoEngine::Missing(_), podman) | (_, podman @ Ok(_)) => podman,
                (of_docker, Err(_)) => Err(of_docker),
            }),
            other => Err(NoEngine::Unsupported(other.to_owned())),
        })
    }

    fn check(self) -> Result<Engine, NoEngine> {
        // Podman has only Linux containers.
        let is_docker = self == Engine::Docker;
        match self.ask(if is_docker { &["info", "--format", "{{.OSType}}"] } else { &["info"] }) {
            Ok(system) if !is_docker || system.trim() == "linux" => Ok(self),
            Ok(system) if system.trim() == "windows" => Err(NoEngine::NotLinux),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(NoEngine::Missing(self)),
            _ => Err(NoEngine::Stopped(self)),
        }
    }

    fn how_to_start(self) -> &'static str {
        match self {
            Engine::Docker => "start Docker",
            Engine::Podman => "start it with `podman machine start`",
        }
    }

    /// Whether the engine limits the processes of a container by default. Without root, Podman may lack the control
    /// group for that, and may then refuse any limit.
    pub fn limits_processes(self) -> bool {
        let controllers = || self.ask(&["info", "--format", "{{.Host.CgroupControllers}}"]);
        self == Engine::Podman && controllers().is_ok_and(|names| names.contains("pids"))
    }

    /// The name by which a container reaches the machine outside.
    pub fn host_name(self) -> &'static str {
        match self {
            Engine::Docker => "host.docker.internal",
            Engine::Podman => "host.containers.internal",
        }
    }

    /// The option without which [`host_name`](Engine::host_name) is unknown to Docker Engine on Linux. That engine refuses
    /// the option if it has no bridge, and then its containers cannot reach the machine by any name.
    pub fn option_for_host_name(self) -> Option<String> {
        let has_bridge = || self.ask(&["network", "inspect", "bridge"]).is_ok();
        (cfg!(target_os = "linux") && self == Engine::Docker && has_bridge())
            .then(|| format!("--add-host={}:host-gateway", self.host_name()))
    }

    pub fn command(self) -> Command {
        Command::new(self.to_string())
    }

    /// Runs a command of the engine, and returns its output. An error has the engine's message.
    pub fn ask(self, arguments: &[&str]) -> io::Result<String> {
        let output = self.command().args(arguments).stdin(Stdio::null()).output()?;
        if !output.status.success() {
            return Err(io::Error::other(format!(
                "{self}: {}",
                String::from_utf8_lossy(&output.stderr).trim()
            )));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Engine::Docker => "docker",
            Engine::Podman => "podman",
        })
    }
}

/// The value of [`VARIABLE`] or its default, unless commands are to run without a container.
pub fn choice() -> Option<String> {
    let default = if cfg!(target_os = "linux") { "no" } else { "auto" };
    let chosen = env::var(VARIABLE).ok().filter(|value| !value.is_empty());
    Some(chosen.unwrap_or_else(|| default.to_owned())).filter(|choice| choice != "no")
}
