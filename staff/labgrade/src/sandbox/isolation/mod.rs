//! Runs a command in a sandbox: with its own view of the system, within limits, and without leaving any process
//! behind.
//!
//! [`Sandbox::start`] runs this program again as `labgrade sandbox`, with a description of the sandbox. That process
//! ([`enter`]) makes the sandbox around itself and then starts the command in it:
//!
//! - *Namespaces.* The root of the mount namespace is a small, read-only tree with only the directories that
//!   were named, and without `/proc` if the command does not need it. In the pid namespace, all processes die
//!   with the first one. The network namespace is empty, without any sockets of other processes. There are
//!   also ipc and uts namespaces. An ordinary user gets all these through a user namespace. Root needs none,
//!   and runs the command as a user who owns nothing.
//! - *Limits* on CPU time, address space, processes, open files and file sizes, and no core dumps.
//! - No capabilities, and no way to gain any by executing a file. The environment contains only the variables
//!   that were named. The command has its own session and process group.
//!
//! Many clusters refuse the network namespace, and most container engines refuse all. The other restrictions
//! still apply then, and the grader reports what is missing ([`Strength`]).
//!
//! Without namespaces, processes that the command leaves running become children of the grader,
//! which finds and kills them. If the grader is root, it also gives each run its own root directory
//! ([`chroot`]), with only the C library and the executable.
//!
//! The kernel counts processes and threads by user over the whole machine, so it would also count those of
//! other programs with the same user. To avoid that, each suite runs as a [`unused_user`], a user with no other
//! processes, or in a user namespace, which Linux counts separately since 5.14. If neither is possible, there
//! is no limit on processes.

mod chroot;
mod enter;
mod orphans;

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use nix::unistd::{Uid, User};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use rustix::thread::CapabilitySet;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use wait4::Wait4;

use crate::support::process::this_program;
use crate::support::tree::Tree;

pub(crate) use enter::{Args, run};
pub(crate) use orphans::end_all;

/// The user and group that run the compiler if the grader is root.
pub(crate) const BUILDER: u32 = 64_173;
/// The capabilities that root needs to run commands as another user, and to end them.
const NEEDED: CapabilitySet = CapabilitySet::CHOWN
    .union(CapabilitySet::DAC_OVERRIDE)
    .union(CapabilitySet::FOWNER)
    .union(CapabilitySet::KILL)
    .union(CapabilitySet::SETGID)
    .union(CapabilitySet::SETUID);
/// The number of users for running suites. Their IDs follow [`BUILDER`], in a range that systems do not give
/// to people.
const SUITE_USERS: u32 = 800;
/// The number of bytes kept from the end of a command's output.
const OUTPUT_MAX: usize = 256 << 10;

/// A command and the sandbox around it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Sandbox {
    pub(crate) strength: Strength,
    /// Files and directories that the command may read, at the same paths as outside.
    pub(crate) readable: Vec<PathBuf>,
    /// Directories that the command may write into.
    pub(crate) writable: Vec<PathBuf>,
    /// Whether the command needs a complete `/proc`, as compilers do. Other programs only get the name of their
    /// executable.
    pub(crate) whole_proc: bool,
    /// The working directory.
    pub(crate) directory: PathBuf,
    /// The user and group ID of the command, if the grader is root.
    pub(crate) user: u32,
    /// The root directory on systems without namespaces. [`Sandbox::start`] makes it.
    #[serde(default)]
    root: Option<PathBuf>,
    pub(crate) environment: Vec<(String, String)>,
    pub(crate) limits: Limits,
    pub(crate) command: Vec<String>,
}

/// Limits for each process in the sandbox, except where noted.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Limits {
    pub(crate) cpu_s: u64,
    pub(crate) address_space: u64,
    pub(crate) file_size: u64,
    pub(crate) open_files: u64,
    /// Processes and threads of the whole sandbox. This limit only applies if no other processes are counted.
    /// `u64::MAX` means no limit.
    pub(crate) processes: u64,
    /// Bytes in `/tmp`, for the whole sandbox.
    pub(crate) scratch: u64,
}

/// The restrictions that the system supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Strength {
    /// All restrictions.
    Namespaces,
    /// All namespaces except the network's, which many clusters forbid.
    OpenNetwork,
    /// No namespaces, but a separate root directory.
    Chroot,
    /// Neither namespaces nor a separate root directory.
    Limits,
}

#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) success: bool,
    /// Whether the command was killed because it took too long.
    pub(crate) late: bool,
    /// User and system time of all processes in the sandbox that were waited for.
    pub(crate) cpu: Duration,
    /// The end of standard output. `stderr` is the end of standard error.
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Strength {
    /// Whether namespaces hide the machine's files and processes.
    fn has_namespaces(self) -> bool {
        matches!(self, Strength::Namespaces | Strength::OpenNetwork)
    }

    /// The note for the staff about what this sandbox leaves open. `why` is the reason from [`Strength::find`].
    pub(crate) fn staff_note(self, why: &str) -> Option<String> {
        let weakly_held = match self {
            Strength::Namespaces => return None,
            Strength::OpenNetwork => {
                return Some(format!(
                    "without a network namespace ({why}), the code could reach the network"
                ));
            }
            Strength::Chroot => "network and processes",
            Strength::Limits => "files, network and processes",
        };
        Some(format!("without namespaces ({why}), {weakly_held} were held back by user and limits only"))
    }

    /// Finds the strongest sandbox that the system supports. If `weak`, does not try namespaces. Also returns
    /// the reason if the sandbox is not the strongest. Blocks for some milliseconds.
    pub(crate) fn find(weak: bool) -> io::Result<(Strength, Option<String>)> {
        if Uid::effective().is_root() {
            check_capabilities(rustix::thread::capabilities(None)?.effective)?;
        }
        let probe = |strength| {
            let mut sandbox = Sandbox::of(strength, &["/usr/bin/true"], Path::new("/"));
            sandbox.readable = system_libraries();
            sandbox.readable.push(PathBuf::from("/usr/bin"));
            // A system may allow namespaces and yet refuse the `/proc` that a build needs in them.
            sandbox.whole_proc = strength.has_namespaces();
            sandbox.run(Stdio::null(), Duration::from_secs(20))
        };
        let mut why = "as was asked for".to_owned();
        if !weak {
            let strong = probe(Strength::Namespaces)?;
            if strong.success {
                return Ok((Strength::Namespaces, None));
            }
            why = strong.stderr.trim().trim_start_matches(enter::FAILURE).to_owned();
            // Linux reports an exhausted quota of namespaces like a full disk.
            if why.contains(&io::Error::from(rustix::io::Errno::NOSPC).to_string()) {
                why += ", which usually means that a sysctl `user.max_*_namespaces` allows no more";
            }
            if probe(Strength::OpenNetwork)?.success {
                return Ok((Strength::OpenNetwork, Some(why)));
            }
            let restricted = fs::read_to_string("/proc/sys/kernel/apparmor_restrict_unprivileged_userns");
            if !Uid::effective().is_root() && restricted.is_ok_and(|text| text.trim() == "1") {
                why += "; this system wants an AppArmor profile for that: docs/staff/hosts.md has one";
            }
        }
        if Uid::effective().is_root() && probe(Strength::Chroot)?.success {
            return Ok((Strength::Chroot, Some(why)));
        }
        let weak = probe(Strength::Limits)?;
        if weak.success {
            return Ok((Strength::Limits, Some(why)));
        }
        Err(io::Error::other(format!("no sandbox can be made here: {}", weak.stderr.trim())))
    }
}

/// Returns an error that names the capabilities that root lacks to run submissions as another user.
fn check_capabilities(held: CapabilitySet) -> io::Result<()> {
    let missing: Vec<_> = (NEEDED - held).iter_names().map(|(name, _)| name).collect();
    match missing.is_empty() {
        true => Ok(()),
        false => Err(io::Error::other(format!(
            "the grader is root without the capabilities {0}, and cannot run submissions as another user: \
             add them, as by --cap-add={0}, or start it as a user who is not root, as by --user=1000",
            missing.join(",")
        ))),
    }
}

/// A user ID that most likely no other process uses, neither here nor in other containers on the machine.
pub(crate) fn unused_user() -> u32 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let mut first = [0; 4];
    // If this fails, all graders start with the same ID.
    let _ = rustix::rand::getrandom(&mut first, rustix::rand::GetRandomFlags::empty());
    let _ = NEXT.compare_exchange(0, u32::from_ne_bytes(first) | 1, Ordering::Relaxed, Ordering::Relaxed);
    let users = (0..SUITE_USERS).map(|_| BUILDER + 1 + NEXT.fetch_add(1, Ordering::Relaxed) % SUITE_USERS);
    let is_free = |user: &u32| !matches!(User::from_uid(Uid::from_raw(*user)), Ok(Some(_)));
    users.into_iter().find(is_free).unwrap_or(BUILDER + 1)
}

/// The first two numbers of the kernel's version.
fn kernel() -> (u32, u32) {
    let text = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let mut numbers = text.split(|c: char| !c.is_ascii_digit()).map_while(|number| number.parse().ok());
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0))
}

/// Replaces `directory` with a tree that, among the users of sandboxs, only `user` can read.
pub(crate) fn write_for(user: u32, directory: &Path, tree: &Tree) -> io::Result<()> {
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    for (name, contents) in &tree.files {
        let file = directory.join(name);
        fs::create_dir_all(file.parent().unwrap_or(directory))?;
        fs::write(&file, contents)?;
        for path in file.ancestors().take_while(|it| *it != directory) {
            fs::set_permissions(path, Permissions::from_mode(0o755))?;
        }
    }
    if rustix::process::geteuid().is_root() {
        chown(directory, Some(0), Some(user))?;
        fs::set_permissions(directory, Permissions::from_mode(0o750))?;
    }
    Ok(())
}

/// Makes this process put its temporary files into the directory `place`, because `/tmp` may be read-only or
/// forbid running programs. First removes files that a killed grader left there. Only the first call in a
/// process has an effect.
pub(crate) fn keep_temporary_files_in(place: &Path) -> io::Result<()> {
    if place.exists() {
        fs::remove_dir_all(place)?;
    }
    fs::create_dir(place)?;
    // The same permissions as for `/tmp`, because compilers write there too, as another user.
    fs::set_permissions(place, Permissions::from_mode(0o1777))?;
    let _ = tempfile::env::override_temp_dir(place);
    Ok(())
}

/// The files that every program needs to start.
pub(crate) fn system_libraries() -> Vec<PathBuf> {
    ["/usr/lib", "/usr/lib64", "/lib", "/lib64", "/etc/ld.so.cache"]
        .map(PathBuf::from)
        .into_iter()
        .filter(|path| path.exists())
        .collect()
}

impl Sandbox {
    /// A sandbox with an empty environment, no files, and low limits.
    pub(crate) fn of(strength: Strength, command: &[&str], directory: &Path) -> Sandbox {
        Sandbox {
            strength,
            readable: Vec::new(),
            writable: Vec::new(),
            whole_proc: false,
            directory: directory.to_owned(),
            user: BUILDER,
            root: None,
            environment: Vec::new(),
            limits: Limits {
                cpu_s: 60,
                address_space: 16 << 30,
                file_size: 64 << 20,
                open_files: 1024,
                processes: 512,
                scratch: 64 << 20,
            },
            command: command.iter().map(|part| (*part).to_owned()).collect(),
        }
    }

    /// Runs the command until it ends or `limit` has passed. Afterwards none of its processes is left.
    pub(crate) fn run(&self, stdin: Stdio, limit: Duration) -> io::Result<Ended> {
        self.start(stdin)?.wait(limit)
    }

    pub(crate) fn start(&self, stdin: Stdio) -> io::Result<Running> {
        orphans::adopt()?;
        // Compilers need more files than this root directory has. They do not run the code under test.
        let has_root = self.strength == Strength::Chroot && !self.whole_proc;
        let root = has_root.then(|| chroot::make(Path::new(&self.command[0]), self.user)).transpose()?;
        if let Some((root, tree)) =
            root.as_ref().zip(self.readable.iter().find(|it| self.directory.starts_with(it)))
        {
            let copy = root.path().join(tree.strip_prefix("/").unwrap_or(tree));
            write_for(self.user, &copy, &Tree::of_directory(tree)?)?;
        }
        let mut sandbox = Sandbox { root: root.as_ref().map(|root| root.path().to_owned()), ..self.clone() };
        // Compilers write temporary files, and only namespaces give them their own `/tmp`.
        if !self.strength.has_namespaces() && self.whole_proc {
            let place = tempfile::env::temp_dir().to_string_lossy().into_owned();
            sandbox.environment.push(("TMPDIR".to_owned(), place));
        }
        let description = serde_json::to_string(&sandbox)?;
        let mut command = this_program();
        command
            .args(["sandbox", &description])
            .env_clear()
            .stdin(stdin)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn()?;
        // The command holds the file given as standard input. While that is open, a reader at the other end
        // would wait for ever.
        drop(command);
        let outputs = [child.stdout.take().map(OwnedFd::from), child.stderr.take().map(OwnedFd::from)];
        Ok(Running {
            end: await_in_background(Pid::from_child(&child)),
            child,
            outputs: outputs.map(|output| output.map(read_in_background)),
            waited: false,
            _root: root,
        })
    }
}

/// A command that runs in its sandbox. Dropping this kills all its processes.
pub(crate) struct Running {
    child: std::process::Child,
    end: mpsc::Receiver<io::Result<()>>,
    outputs: [Option<mpsc::Receiver<Vec<u8>>>; 2],
    waited: bool,
    /// Removed after all processes in it were killed.
    _root: Option<TempDir>,
}

impl Running {
    /// Waits for the end of the command. Kills everything in the sandbox when `limit` has passed.
    pub(crate) fn wait(mut self, limit: Duration) -> io::Result<Ended> {
        let end = self.end.recv_timeout(limit).ok();
        orphans::await_end();
        let late = end.transpose()?.is_none();
        if late {
            kill_process(Pid::from_child(&self.child), Signal::KILL)?;
        }
        let ended = self.child.wait4()?;
        self.waited = true;
        orphans::kill_all()?;
        // All writers are dead, so only output that is already in the pipe remains to be read.
        let mut read = self.outputs.iter().map(|output| {
            let bytes = output.as_ref().and_then(|output| output.recv_timeout(Duration::from_secs(10)).ok());
            String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
        });
        let (stdout, stderr) = (read.next().unwrap_or_default(), read.next().unwrap_or_default());
        Ok(Ended {
            success: ended.status.success(),
            late,
            cpu: ended.rusage.utime + ended.rusage.stime,
            stdout,
            stderr,
        })
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if !self.waited {
            // The process may have ended by itself.
            let _ = self.child.kill();
            let _ = self.child.wait();
            let _ = orphans::kill_all();
        }
    }
}

/// Tells when a child has ended, and leaves it to be collected. Older kernels and some sandboxes lack
/// `pidfd_open`, which would save the thread.
fn await_in_background(child: Pid) -> mpsc::Receiver<io::Result<()>> {
    let (done, end) = mpsc::channel();
    thread::spawn(move || {
        let ended =
            retry_on_intr(|| waitid(WaitId::Pid(child), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT));
        // The receiver is gone if the sandbox was dropped.
        let _ = done.send(ended.map(drop).map_err(io::Error::from));
    });
    end
}

/// Reads everything but keeps only the last part.
fn read_in_background(from: OwnedFd) -> mpsc::Receiver<Vec<u8>> {
    let (done, output) = mpsc::channel();
    thread::spawn(move || {
        let mut kept = Vec::new();
        let mut buffer = vec![0; 64 << 10];
        while let Ok(n @ 1..) = rustix::io::read(&from, &mut buffer) {
            kept.extend_from_slice(&buffer[..n]);
            if kept.len() > 2 * OUTPUT_MAX {
                kept.drain(..kept.len() - OUTPUT_MAX);
            }
        }
        // Sending fails if reading took too long, because then the receiver is gone.
        let _ = done.send(kept);
    });
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_capabilities_are_named() {
        assert!(check_capabilities(NEEDED | CapabilitySet::SYS_CHROOT).is_ok());
        let error = check_capabilities(NEEDED - CapabilitySet::CHOWN - CapabilitySet::SETUID).unwrap_err();
        assert!(error.to_string().contains("--cap-add=CHOWN,SETUID,"), "{error}");
    }
}
