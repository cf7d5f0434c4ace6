//! [`Sandbox`]: the directory in which the commands of the pages run.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{env, io, thread};

use labdocs::workspace::root;
use rustix::process::{Pid, Signal, kill_process_group};

use crate::plan::Ending;

/// The limit for one command. The longest is a first build, which takes minutes.
const COMMAND_MAX: Duration = Duration::from_secs(3600);
/// The time that a command has to end once it is interrupted.
const INTERRUPTED_MAX: Duration = Duration::from_secs(60);
/// The interval between two looks at a running command.
const TICK: Duration = Duration::from_millis(100);

/// The directory in the sandbox for its own files. It also marks a directory as a sandbox.
const OWN: &str = ".check_docs";
/// Stands in for `cargo lab` while it is not installed, so that Cargo does not find the user's own.
const NOT_INSTALLED: &str = "#!/bin/sh\necho 'the page has not installed `cargo lab`' >&2\nexit 101\n";

/// A clone of the last commit. Beside it are the trees that pages create.
pub(crate) struct Sandbox {
    directory: PathBuf,
    pub(crate) clone: PathBuf,
}

impl Sandbox {
    /// Creates a sandbox in a new or empty directory, or brings an earlier one to the last commit.
    pub(crate) fn open(directory: &Path) -> io::Result<Sandbox> {
        let refused = |why: &str| io::Error::other(format!("{} {why}", directory.display()));
        fs::create_dir_all(directory)?;
        let directory = directory.canonicalize()?;
        if directory.starts_with(root()) {
            return Err(refused("is inside the repository, where `cargo lab new` makes no tree"));
        }
        if !directory.join(OWN).is_dir() && fs::read_dir(&directory)?.next().is_some() {
            return Err(refused("is not empty, and the check would delete what is in it"));
        }
        let sandbox = Sandbox { clone: directory.join("clone"), directory };
        fs::create_dir_all(sandbox.own("missing"))?;
        fs::write(sandbox.own("missing/cargo-lab"), NOT_INSTALLED)?;
        fs::set_permissions(sandbox.own("missing/cargo-lab"), Permissions::from_mode(0o755))?;
        sandbox.uninstall()?;
        fs::create_dir_all(&sandbox.clone)?;
        sandbox.prepare("git init --quiet")?;
        let fetch = Command::new("git")
            .args(["fetch", "--quiet"])
            .arg(root())
            .current_dir(&sandbox.clone)
            .status()?;
        if !fetch.success() {
            return Err(io::Error::other(format!("cannot clone {}", root().display())));
        }
        sandbox.prepare("git reset --quiet --hard FETCH_HEAD")?;
        Ok(sandbox)
    }

    fn own(&self, name: &str) -> PathBuf {
        self.directory.join(OWN).join(name)
    }

    /// Removes what earlier pages have made, except builds.
    pub(crate) fn reset(&self) -> io::Result<()> {
        for entry in fs::read_dir(&self.directory)? {
            let path = entry?.path();
            if path != self.clone && !path.ends_with(OWN) {
                if path.is_dir() { fs::remove_dir_all(path)? } else { fs::remove_file(path)? }
            }
        }
        self.prepare(
            "git reset --quiet --hard && git clean --quiet -ffdx --exclude=/target \
             && rm -rf target/lab-serve target/lab-reports/progress.json",
        )
    }

    /// Creates the submissions and the policies that the pages for look-up assume.
    pub(crate) fn add_assumed_files(&self) -> io::Result<()> {
        self.prepare(
            "git archive --format=zip -o ../alice.zip HEAD raft/src kvraft/src \
             && mkdir submissions && cp ../alice.zip submissions && cp ../alice.zip submissions/bob.zip",
        )?;
        let page = fs::read_to_string(self.clone.join("docs/staff/policy.md"))?;
        let policy = page.split_once("```toml\n").and_then(|(_, rest)| rest.split_once("```"));
        let (policy, _) = policy.ok_or_else(|| io::Error::other("docs/staff/policy.md shows no policy"))?;
        fs::write(self.clone.join("student.toml"), "labs = [\"2A\"]\nseeds.derived = 0\n")?;
        fs::create_dir(self.clone.join("course"))?;
        fs::write(self.clone.join("course/policy.toml"), policy)?;
        fs::write(self.clone.join("course/secret"), "sixteen bytes and more")
    }

    /// Installs `cargo lab` in the sandbox, unless it is there.
    pub(crate) fn install(&self) -> io::Result<()> {
        if self.own("installed/bin/cargo-lab").exists() {
            return Ok(());
        }
        self.prepare("cargo install --locked --path lab")
    }

    pub(crate) fn uninstall(&self) -> io::Result<()> {
        let installed = self.own("installed");
        if installed.exists() { fs::remove_dir_all(installed) } else { Ok(()) }
    }

    /// Does what `cd` does, and returns the new directory.
    pub(crate) fn enter(&self, directory: &Path) -> Result<PathBuf, String> {
        let directory = directory.canonicalize().map_err(|error| error.to_string())?;
        if !directory.starts_with(&self.directory) {
            return Err("it leads out of the directory that contains the clone".to_owned());
        }
        if directory != self.directory && !directory.starts_with(&self.clone) {
            // The students' trees share their builds. Cargo must not take the files for those of an earlier tree.
            self.expect(&directory, "find . -type f -exec touch {} +", Ending::Succeeds)?;
        }
        Ok(directory)
    }

    /// Runs a command of the check itself in the clone.
    fn prepare(&self, command: &str) -> io::Result<()> {
        self.run(command).map(drop).map_err(|why| io::Error::other(format!("{command}: {why}")))
    }

    /// Runs a command in the clone, where it must succeed. Returns its output.
    pub(crate) fn run(&self, command: &str) -> Result<String, String> {
        self.expect(&self.clone, command, Ending::Succeeds)
    }

    /// Runs a command and returns its output. The error says how its end differed from `ending`.
    pub(crate) fn expect(&self, directory: &Path, command: &str, ending: Ending) -> Result<String, String> {
        expect(self.shell(directory, command).map_err(|error| error.to_string())?, ending)
    }

    fn shell(&self, directory: &Path, command: &str) -> io::Result<Command> {
        // Cargo looks for its commands in its own home first, unless that has a place in the path.
        let home = env::var_os("CARGO_HOME").map(PathBuf::from);
        let home = home.or_else(|| env::var_os("HOME").map(|user| Path::new(&user).join(".cargo")));
        let usual = env::var_os("PATH").unwrap_or_default();
        let path =
            [self.own("installed/bin"), self.own("missing")].into_iter().chain(env::split_paths(&usual));
        let path =
            env::join_paths(path.chain(home.map(|home| home.join("bin")))).map_err(io::Error::other)?;
        // Two trees with the same packages must not share a build directory.
        let target =
            if directory.starts_with(&self.clone) { self.clone.join("target") } else { self.own("starter") };
        let mut shell = sh(command);
        shell.current_dir(directory).env("PATH", path).env("CARGO_TARGET_DIR", target);
        shell.env("CARGO_INSTALL_ROOT", self.own("installed"));
        // `make` sets this for every check, but a reader's commands follow the `course.toml` that a page writes.
        shell.env_remove("NO_COURSE_FILE");
        Ok(shell)
    }
}

/// A shell that ends only after its command. Without the trap, SIGTERM would end the shell at once, while the
/// command still writes its last files.
fn sh(command: &str) -> Command {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("trap : TERM; {command}")]);
    shell
}

fn expect(command: Command, ending: Ending) -> Result<String, String> {
    let (status, output) = run(command, ending).map_err(|error| error.to_string())?;
    let wrong = match (ending, status) {
        (Ending::Succeeds, Some(status)) if status.success() => return Ok(output),
        (Ending::Fails(text), Some(status)) if !status.success() && output.contains(text) => {
            return Ok(output);
        }
        (Ending::Interrupted(text), None) if output.contains(text) => return Ok(output),
        (_, None) => format!("it did not end within {COMMAND_MAX:?}"),
        (Ending::Succeeds, Some(status)) => format!("it ended with {status}"),
        (Ending::Fails(text), Some(status)) => {
            format!("it should fail with {text:?}, and ended with {status}")
        }
        (Ending::Interrupted(_), Some(status)) => format!("it should keep running, and ended with {status}"),
    };
    Err(format!("{wrong}:\n{output}"))
}

/// Runs a command. Returns its status, or `None` if it was interrupted, and all its output.
fn run(mut command: Command, ending: Ending) -> io::Result<(Option<ExitStatus>, String)> {
    let file = tempfile::NamedTempFile::new()?;
    let sink = File::options().append(true).open(file.path())?;
    let output = || fs::read(file.path()).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    command.stdin(Stdio::null()).stdout(sink.try_clone()?).stderr(sink);
    let Ending::Interrupted(text) = ending else {
        // It stays in our process group, so that the user's Ctrl-C reaches it.
        let mut child = command.spawn()?;
        let status = wait(&mut child, COMMAND_MAX, || false)?;
        child.kill()?;
        return Ok((status, output()?));
    };
    let mut child = command.process_group(0).spawn()?;
    let status = wait(&mut child, COMMAND_MAX, || output().is_ok_and(|all| all.contains(text)))?;
    if status.is_none() {
        let group = Pid::from_child(&child);
        // Not the signal of Ctrl-C, which commands ignore if a script has started the check in the background.
        kill_process_group(group, Signal::TERM)?;
        if wait(&mut child, INTERRUPTED_MAX, || false)?.is_none() {
            kill_process_group(group, Signal::KILL)?;
            return Err(io::Error::other(format!("SIGTERM did not end it:\n{}", output()?)));
        }
    }
    Ok((status, output()?))
}

/// Waits for the end of a process. Returns `None` if it still runs after `limit`, or once `is_enough` says so.
fn wait(child: &mut Child, limit: Duration, is_enough: impl Fn() -> bool) -> io::Result<Option<ExitStatus>> {
    let begun = Instant::now();
    loop {
        let give_up = is_enough() || begun.elapsed() > limit;
        thread::sleep(TICK);
        let status = child.try_wait()?;
        if status.is_some() || give_up {
            return Ok(status);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_expected_ending_passes() {
        for (script, ending, passes) in [
            ("true", Ending::Succeeds, true),
            ("false", Ending::Succeeds, false),
            ("echo todo >&2; false", Ending::Fails("todo"), true),
            ("echo todo", Ending::Fails("todo"), false),
            ("echo other; false", Ending::Fails("todo"), false),
            ("echo ready; exec sleep 1000", Ending::Interrupted("ready"), true),
            ("echo other", Ending::Interrupted("ready"), false),
        ] {
            assert_eq!(expect(sh(script), ending).is_ok(), passes, "{script}");
        }
    }

    #[test]
    fn an_interrupted_command_has_ended_before_the_next_begins() {
        let script =
            "sh -c 'trap \"sleep 1; echo saved; exit\" TERM; echo ready; while :; do sleep 1; done'; true";
        let output = expect(sh(script), Ending::Interrupted("ready")).unwrap();
        assert!(output.contains("saved"), "{output}");
    }

    #[test]
    fn a_directory_with_other_files_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("thesis.tex"), "").unwrap();
        assert!(Sandbox::open(directory.path()).is_err_and(|error| error.to_string().contains("not empty")));
        assert!(directory.path().join("thesis.tex").exists());
    }
}
