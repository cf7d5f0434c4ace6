//! Builds suites in a sandbox: offline, with locked dependencies, and with access only to the toolchain, the
//! crates and the workspace.
//!
//! The compiler never runs a student's code, because students cannot have build scripts or procedural macros.
//! It can only read files and use memory and time, and the sandbox limits all of these.

use std::cell::RefCell;
use std::env;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Once;
use std::thread;
use std::time::{Duration, Instant};

use lab_core::course::labs::Package;
use lab_core::engine::builder::{self, Diagnostics, build_suite};
use nix::sys::resource::{Resource, getrlimit};

use super::cargo_home::CargoHome;
use super::files_read::has_foreign_file;
use super::isolation::{self, Sandbox, SandboxExit, Strength};
use crate::support::interrupted_build::{Ending, Mark, ended_by_itself};
use crate::support::private;
use crate::support::text::shortened;

/// The maximum length of the compiler messages shown, in bytes.
const MESSAGES_MAX: usize = 8 << 10;

pub(crate) struct Builder {
    strength: Strength,
    /// The working directory, with `course` for the workspace, `target` and `suites`.
    work: PathBuf,
    toolchain: PathBuf,
    pub(crate) compiler: String,
    crates: CargoHome,
    fetched: Once,
    /// The user that runs the compiler if the grader is root. This is the owner of the build directory, which
    /// a grader without root may have created.
    user: u32,
    /// The limit of CPU time for compiling one crate. CPU time depends on the student's code, real time on
    /// the machine.
    pub(crate) limit: Duration,
}

/// The limit of real time for a build, as a multiple of its limit of CPU time. A build that reaches it was
/// slowed down by the machine.
const SLOWEST: u32 = 20;
/// Part of cargo's message when the signal for the CPU time limit has ended a compiler.
const OUT_OF_CPU: &str = "(signal: 24";
/// The same for the limit of a file's size, for a compiler and for its linker.
const FILE_TOO_LARGE: [&str; 3] = ["(signal: 25", "with signal 25", "File too large (os error 27)"];
/// The memory that a compiler may use for a submission, and the size of each file that it writes, in MiB.
const MEMORY_MIB: u64 = 700;
const FILE_MIB: u64 = 256;

/// A built suite, in a place where only the grader can change it.
#[derive(Clone, Debug)]
pub(crate) struct BuiltSuite {
    pub(crate) binary: PathBuf,
    pub(crate) package: Package,
    /// The user that runs the suite if the grader is root. No other submission's user may read it.
    pub(crate) user: u32,
    /// The CPU time of its build.
    pub(crate) cpu: Duration,
    /// The loops in which its runs have reached a limit so far.
    pub(crate) known_loops: RefCell<Vec<u64>>,
    built: Identity,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum BuildFailure {
    /// The errors of the compiler.
    #[error("{0}")]
    Code(String),
    /// The code has exceeded a limit of the build, or has made the compiler read a forbidden file.
    #[error("{0}")]
    Refused(String),
    #[error("{0}")]
    Grader(String),
}

impl From<io::Error> for BuildFailure {
    fn from(error: io::Error) -> BuildFailure {
        BuildFailure::Grader(error.to_string())
    }
}

impl From<builder::BuildError> for BuildFailure {
    fn from(error: builder::BuildError) -> BuildFailure {
        BuildFailure::Grader(error.to_string())
    }
}

impl Builder {
    /// Prepares builds in the directory `work`, with the toolchain of the course at `root`.
    pub(crate) fn new(root: &Path, work: &Path, strength: Strength, limit: Duration) -> io::Result<Builder> {
        let (toolchain, compiler) = find_compiler(root)?;
        if compiler.is_empty() || !toolchain.join("bin/cargo").is_file() {
            return Err(io::Error::other(format!(
                "no Rust toolchain with cargo in {:?}",
                toolchain.display()
            )));
        }
        #[allow(deprecated, reason = "Rust 1.85 warns of its behaviour on Windows")]
        let home = || env::home_dir().map(|home| home.join(".cargo"));
        let cargo_home = env::var_os("CARGO_HOME").map(PathBuf::from).or_else(home);
        let cargo_home = cargo_home.ok_or_else(|| io::Error::other("neither CARGO_HOME nor HOME is set"))?;
        let parts = ["course", "target", "suites", "cargo"].map(|part| work.join(part));
        for part in &parts {
            fs::create_dir_all(part)?;
        }
        let [course, target, suites, cargo] = &parts;
        // They get the code of submissions and of hidden tests.
        for directory in [course, target, suites] {
            private::hide_from_others(directory);
        }
        let mut user = fs::metadata(target)?.uid();
        if rustix::process::geteuid().is_root() {
            if user == 0 {
                user = isolation::BUILDER;
            }
            // Make these directories accessible to other users, even if root's umask forbids that. Only these
            // two stay private: they may contain hidden tests, and without namespaces a run can read all that
            // its user may read.
            for (directory, mode) in
                [(work, 0o711), (suites, 0o711), (cargo, 0o755), (course, 0o700), (target, 0o700)]
            {
                fs::set_permissions(directory, Permissions::from_mode(mode))?;
            }
            for directory in [course, target] {
                chown(directory, Some(user), Some(user))?;
            }
        }
        let crates = CargoHome::lend(&cargo_home, cargo)?;
        Ok(Builder {
            strength,
            work: work.to_owned(),
            toolchain,
            compiler,
            crates,
            fetched: Once::new(),
            user,
            limit,
        })
    }

    /// Downloads the crates in the lock file of the course at `root`, unless they are here already. A build cannot do
    /// that, and the staff may never have needed a crate that is optional for students.
    pub(crate) fn fetch(&self, root: &Path) {
        self.fetched.call_once(|| {
            let host = self.compiler.lines().find_map(|line| line.strip_prefix("host: "));
            let mut cargo = Command::new(self.toolchain.join("bin/cargo"));
            cargo.args(["fetch", "--locked"]).args(host.map(|host| format!("--target={host}")));
            // If a crate is still missing, the build reports that as a failure of the grader.
            let _ = cargo.current_dir(root).output();
        });
    }

    /// The directory for the workspace to build.
    pub(crate) fn course(&self) -> PathBuf {
        self.work.join("course")
    }

    /// Builds a package's suite until `until` at the latest, and keeps it as `name`. `by_student` says
    /// whether compiler errors are the student's fault.
    pub(crate) fn build(
        &self,
        package: Package,
        name: &str,
        by_student: bool,
        until: Option<Instant>,
    ) -> Result<BuiltSuite, BuildFailure> {
        let mut cpu = Duration::ZERO;
        let compile = |arguments: &[&str]| {
            let ended = self.compile(arguments, by_student, until)?;
            cpu = ended.cpu;
            Ok::<_, BuildFailure>(ended.stdout)
        };
        let binary = build_suite(package, Diagnostics::Rendered, compile)?;
        if by_student && has_foreign_file(&self.course(), &self.work.join("target/debug"), package)? {
            return Err(BuildFailure::Refused(
                "it makes the compiler read a file that is not in its `src`".into(),
            ));
        }
        if !binary.starts_with(self.work.join("target")) {
            return Err(BuildFailure::Grader(format!("{} is not in the build directory", binary.display())));
        }
        let kept = self.work.join("suites").join(format!("{}-{name}", package.name()));
        // A running binary cannot be overwritten, only replaced.
        let _ = fs::remove_file(&kept);
        fs::copy(&binary, &kept)?;
        let user = isolation::unused_user();
        if rustix::process::geteuid().is_root() {
            chown(&kept, Some(0), Some(user))?;
            fs::set_permissions(&kept, Permissions::from_mode(0o550))?;
        } else {
            fs::set_permissions(&kept, Permissions::from_mode(0o555))?;
        }
        let built = identity(&kept)?;
        Ok(BuiltSuite { binary: kept, package, user, cpu, known_loops: RefCell::default(), built })
    }

    /// Returns the output of cargo if the build succeeds, and otherwise whose fault it is.
    fn compile(
        &self,
        arguments: &[&str],
        by_student: bool,
        until: Option<Instant>,
    ) -> Result<SandboxExit, BuildFailure> {
        let mark = Mark { at: self.work.join("unclean"), target: self.work.join("target") };
        let ended = mark.guard(|| {
            let ended = self.cargo(arguments, by_student, until)?;
            let ending = if ended.late || self.exceeded_limit(&ended, by_student).is_some() {
                Ending::AtLimit
            } else if ended_by_itself(ended.success, &ended.stderr) {
                Ending::ByItself
            } else {
                Ending::Disturbed
            };
            Ok((ended, ending))
        })?;
        let messages = shown(&ended.stderr);
        if ended.late {
            return Err(BuildFailure::Grader("there was no time to compile it".into()));
        }
        if let Some(why) = self.exceeded_limit(&ended, by_student) {
            return Err(if by_student { BuildFailure::Refused(why) } else { BuildFailure::Grader(why) });
        }
        if !ended.success {
            let of_code = by_student && ended_by_itself(false, &ended.stderr);
            return Err(if of_code { BuildFailure::Code(messages) } else { BuildFailure::Grader(messages) });
        }
        Ok(ended)
    }

    /// The limit of ours that a build has exceeded, as a message.
    fn exceeded_limit(&self, ended: &SandboxExit, by_student: bool) -> Option<String> {
        let has_failed_with = |text: &str| !ended.success && ended.stderr.contains(text);
        let has_our_file_limit =
            getrlimit(Resource::RLIMIT_FSIZE).is_ok_and(|(_, most)| most >= FILE_MIB << 20);
        if by_student && ended.peak_memory > MEMORY_MIB << 20 {
            Some(format!(
                "the compiler needs more than {MEMORY_MIB} MiB of memory, for example for a huge constant"
            ))
        } else if has_our_file_limit && FILE_TOO_LARGE.into_iter().any(has_failed_with) {
            Some(format!(
                "the compiler writes a file of more than {FILE_MIB} MiB, for example for a huge constant"
            ))
        } else {
            let seconds = self.limit.as_secs();
            has_failed_with(OUT_OF_CPU)
                .then(|| format!("the compiler had not finished after {seconds} s of CPU time"))
        }
    }

    /// Runs cargo in the sandbox.
    fn cargo(&self, arguments: &[&str], by_student: bool, until: Option<Instant>) -> io::Result<SandboxExit> {
        let text = |path: PathBuf| path.to_string_lossy().into_owned();
        let cargo = text(self.toolchain.join("bin/cargo"));
        let command = [&[&*cargo], arguments, &["--offline", "--locked"]].concat();
        // Do not start cargo in the workspace, because it would read configuration files from the directories
        // above.
        let mut sandbox = Sandbox::of(self.strength, &command, Path::new("/"));
        sandbox.user = self.user;

        sandbox.command.extend(["--manifest-path".to_owned(), text(self.course().join("Cargo.toml"))]);
        sandbox.whole_proc = true;
        sandbox.readable = isolation::system_libraries();
        let system = ["/usr/bin", "/usr/libexec", "/bin", "/etc/alternatives"].map(PathBuf::from);
        let ours = [self.toolchain.clone(), self.course(), self.crates.home.clone()];
        let crates = self.crates.places.iter().cloned();
        let there = system.into_iter().chain(crates).chain(ours).filter(|path| path.exists());
        sandbox.readable.extend(there);
        sandbox.writable = vec![self.work.join("target")];
        sandbox.environment = [
            ("PATH", "/usr/bin:/bin".to_owned()),
            ("HOME", "/tmp".to_owned()),
            ("CARGO_HOME", text(self.crates.home.clone())),
            ("CARGO_TARGET_DIR", text(self.work.join("target"))),
            ("CARGO_BUILD_JOBS", at_once().to_string()),
            ("CARGO_TERM_COLOR", "never".to_owned()),
            ("RUSTC", text(self.toolchain.join("bin/rustc"))),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .into();
        // Pass on the course's other settings for cargo, such as the layout of the build directory.
        let unstable = env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
        sandbox.environment.extend(unstable.filter(|(name, _)| name.starts_with("CARGO_UNSTABLE_")));
        sandbox.limits.cpu_s = self.limit.as_secs();
        sandbox.limits.memory = by_student.then_some(MEMORY_MIB << 20);
        sandbox.limits.file_size = FILE_MIB << 20;
        sandbox.limits.scratch = 512 << 20;
        // The compiler runs no student's code, so it needs no limit on processes.
        sandbox.limits.processes = u64::MAX;
        let limit = self.limit * SLOWEST;
        let left = until.map_or(limit, |until| until.saturating_duration_since(Instant::now()));
        sandbox.run(Stdio::null(), limit.min(left))
    }
}

/// The directory and the full version of the compiler for the course at `root`. Returns an error if the staff have
/// chosen a version that this machine lacks.
fn find_compiler(root: &Path) -> io::Result<(PathBuf, String)> {
    let rustc = env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let ask = |toolchain: Option<&str>, question: &[&str]| -> io::Result<String> {
        let mut command = Command::new(&rustc);
        command.args(question).current_dir(root).envs(toolchain.map(|name| ("RUSTUP_TOOLCHAIN", name)));
        let asked = command.output().map_err(|error| {
            io::Error::other(format!("{} cannot be run: {error}", rustc.to_string_lossy()))
        })?;
        Ok(String::from_utf8_lossy(&asked.stdout).trim().to_owned())
    };
    let chosen = lab_core::course::staff_file::rust(root)?;
    // The usual compiler may be the chosen one under another name, such as `stable`.
    for toolchain in [None, chosen.as_deref()] {
        let compiler = ask(toolchain, &["--verbose", "--version"])?;
        if chosen.is_none() || compiler.split_whitespace().nth(1) == chosen.as_deref() {
            return Ok((ask(toolchain, &["--print", "sysroot"])?.into(), compiler));
        }
    }
    let chosen = chosen.unwrap_or_default();
    Err(io::Error::other(format!(
        "the course grades with Rust {chosen}: run `rustup toolchain install {chosen}`"
    )))
}

/// The number of parallel tasks: the number of processors, or less if CPU time is limited. A process in the
/// sandbox cannot see that limit itself.
pub(crate) fn at_once() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}

impl BuiltSuite {
    /// Whether the binary is unchanged since the build. This is a precaution: only the grader has
    /// permission to change it.
    pub(crate) fn is_intact(&self) -> bool {
        identity(&self.binary).is_ok_and(|identity| identity == self.built)
    }
}

/// Device, number, size and time of the last change of a file. Reading the whole binary, some 25 MB, for each
/// batch of seeds took a tenth of all CPU time.
type Identity = (u64, u64, u64, i64, i64);

fn identity(path: &Path) -> io::Result<Identity> {
    let file = fs::metadata(path)?;
    // The owner of a file can set its modification time, but not the time of the last status change. Files of
    // root are safe from graded users. They also get hard links in the root directories of runs, which count
    // as status changes.
    let (seconds, nanoseconds) = match file.uid() {
        0 => (file.mtime(), file.mtime_nsec()),
        _ => (file.ctime(), file.ctime_nsec()),
    };
    Ok((file.dev(), file.ino(), file.size(), seconds, nanoseconds))
}

/// The beginning of the messages, from the first error on. Later errors are often consequences of the first.
fn shown(messages: &str) -> String {
    let error = messages.lines().position(|line| line.starts_with("error")).unwrap_or(0);
    let text = messages.lines().skip(error).collect::<Vec<_>>().join("\n");
    shortened(&text, MESSAGES_MAX, "\n[... more of this ...]")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_begin_with_the_first_error_and_are_cut() {
        assert_eq!(shown("   Compiling x\nwarning: w\nerror[E1]: e\n --> a\n"), "error[E1]: e\n --> a");
        assert_eq!(shown("nothing of the kind"), "nothing of the kind");
        let long = shown(&"error: ä\n".repeat(5000));
        assert!(long.len() < MESSAGES_MAX + 100 && long.ends_with("more of this ...]"));
    }

    #[test]
    fn a_changed_suite_is_detected() {
        let place = tempfile::tempdir().unwrap();
        let binary = place.path().join("suite");
        fs::write(&binary, "built").unwrap();
        let suite = BuiltSuite {
            built: identity(&binary).unwrap(),
            binary: binary.clone(),
            package: Package::named("raft").unwrap(),
            user: 0,
            cpu: Duration::ZERO,
            known_loops: RefCell::default(),
        };
        assert!(suite.is_intact());
        // Regression test: no submission could be graded as root in a container, because starting a run
        // counted as a change.
        if rustix::process::geteuid().is_root() {
            fs::hard_link(&binary, place.path().join("within")).unwrap();
            assert!(suite.is_intact());
        }
        fs::write(&binary, "something else").unwrap();
        assert!(!suite.is_intact());
        fs::remove_file(&binary).unwrap();
        assert!(!suite.is_intact());
    }
}
