//! [`Proxies`]: passes the user's proxies to a container. An address may contain a password, so it must not be on the
//! engine's command line, which other users can see.

use std::path::Path;
use std::{env, fs, io};

use lab_core::system::container::Engine;

/// The variables for proxies, which programs also read in capitals.
const VARIABLES: [&str; 5] = ["http_proxy", "https_proxy", "all_proxy", "no_proxy", "cargo_http_proxy"];
/// The start of a `RUN` instruction that sets the variables of a build's secret.
const WITH_SECRET: &str = "--mount=type=secret,id=proxies . /run/secrets/proxies; ";

pub(super) struct Proxies {
    /// The names of the variables that need no change. Given a name alone, the engine passes on its own value.
    unchanged: Vec<String>,
    /// Name and new value of those with a proxy on this machine. The engine itself needs the old value for downloads.
    local: Vec<(String, String)>,
}

impl Proxies {
    pub(super) fn of_user(engine: Engine) -> Proxies {
        let mut proxies = Proxies { unchanged: Vec::new(), local: Vec::new() };
        for (name, value) in env::vars_os() {
            let (Ok(name), Ok(value)) = (name.into_string(), value.into_string()) else { continue };
            match local_proxy(&value, engine) {
                _ if !VARIABLES.contains(&&*name.to_lowercase()) => {}
                Some(proxy) if !name.eq_ignore_ascii_case("no_proxy") => proxies.local.push((name, proxy)),
                _ => proxies.unchanged.push(name),
            }
        }
        proxies
    }

    /// The options for the engine's `run`. They may name a file that this writes to the `private` directory.
    pub(super) fn for_run(self, private: &Path) -> io::Result<Vec<String>> {
        let mut options =
            Vec::from_iter(self.unchanged.into_iter().flat_map(|name| ["--env".to_owned(), name]));
        if !self.local.is_empty() {
            let file = private.join("proxies");
            fs::write(
                &file,
                String::from_iter(self.local.iter().map(|(name, value)| format!("{name}={value}\n"))),
            )?;
            options.push(format!("--env-file={}", file.display()));
        }
        Ok(options)
    }

    /// The options for the engine's `build`, and the start of a `RUN` instruction that needs the proxies. They may name
    /// a file that this writes to the `private` directory.
    pub(super) fn for_build(self, private: &Path) -> io::Result<(Vec<String>, &'static str)> {
        // Docker's older builder knows no secrets, so only an address with a login becomes one.
        let (secret, open): (Vec<_>, Vec<_>) =
            self.local.into_iter().partition(|(_, value)| value.contains('@'));
        let arguments =
            self.unchanged.into_iter().chain(open.iter().map(|(name, value)| format!("{name}={value}")));
        let mut options = Vec::from_iter(arguments.flat_map(|argument| ["--build-arg".to_owned(), argument]));
        if secret.is_empty() {
            return Ok((options, ""));
        }
        let export =
            |(name, value): &(String, String)| format!("export {name}='{}'\n", value.replace('\'', r"'\''"));
        let file = private.join("proxies");
        fs::write(&file, String::from_iter(secret.iter().map(export)))?;
        options.push(format!("--secret=id=proxies,src={}", file.display()));
        Ok((options, WITH_SECRET))
    }
}

/// A new temporary directory in `parent` that only this user can read.
pub(super) fn private_directory(parent: &Path) -> io::Result<tempfile::TempDir> {
    let mut private = tempfile::Builder::new();
    #[cfg(unix)]
    private.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    private.prefix("container-").tempdir_in(parent)
}

/// If a proxy runs on this machine, returns its address for a container, which has a loopback of its own.
pub(super) fn local_proxy(address: &str, engine: Engine) -> Option<String> {
    ["localhost:", "127.0.0.1:", "[::1]:"].into_iter().find_map(|loopback| {
        let (before, port) = address.rsplit_once(loopback)?;
        (before.is_empty() || before.ends_with(['/', '@']))
            .then(|| format!("{before}{}:{port}", engine.host_name()))
    })
}
