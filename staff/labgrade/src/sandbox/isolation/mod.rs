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
//! Many clusters refuse the network namespace, and Ubuntu and most container engines refuse all. Other means then take
//! their place ([`Strength`]):
//!
//! - A filter denies sockets ([`seccomp`]).
//! - If the grader is root, it gives each run its own root directory ([`chroot`]), with only the C library and the
//!   executable. Otherwise [`landlock`] denies all other files.
//! - Processes that the command leaves running become children of the grader, which finds and kills them.
//!
//! The kernel counts processes and threads by user over the whole machine, so it would also count those of
//! other programs with the same user. To avoid that, each suite runs as a [`unused_user`], a user with no other
//! processes, or in a user namespace, which Linux counts separately since 5.14. If neither is possible, the limit is
//! raised by the number of threads that the machine has.

mod chroot;
mod enter;
mod landlock;
mod orphans;
mod seccomp;
mod strength;

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use nix::unistd::{Uid, User};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use wait4::Wait4;

use crate::support::process::this_program;
use crate::support::tree::Tree;

pub(crate) use enter::{Args, run};
pub(crate) use orphans::end_all;
pub(crate) use strength::Strength;

/// The user and group that run the compiler if the grader is root.
pub(crate) const BUILDER: u32 = 64_173;
/// The number of users for running suites. Their IDs follow [`BUILDER`], in a range that systems do not give
/// to people.
const SUITE_USERS: u32 = 800;
/// The number of bytes kept from the end of a command's output.
const OUTPUT_MAX: usize = 256 << 10;
/// The time between two looks at the memory of a sandbox that has a limit for it.
const MEMORY_INTERVAL: Duration = Duration::from_millis(50);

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
    pub(crate) limits: SandboxLimits,
    pub(crate) command: Vec<String>,
}

/// Limits for each process in the sandbox, except where noted.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct SandboxLimits {
    pub(crate) cpu_s: u64,
    pub(crate) address_space: u64,
    /// The bytes of memory in use, at which the grader kills the whole sandbox.
    pub(crate) memory: Option<u64>,
    pub(crate) file_size: u64,
    pub(crate) open_files: u64,
    /// Processes and threads of the whole sandbox. `u64::MAX` means no limit.
    pub(crate) processes: u64,
    /// Bytes in `/tmp`, for the whole sandbox.
    pub(crate) scratch: u64,
}

#[derive(Debug)]
pub(crate) struct SandboxExit {
    pub(crate) success: bool,
    /// Whether the command was killed because it took too long.
    pub(crate) late: bool,
    /// User and system time of all processes in the sandbox that were waited for.
    pub(crate) cpu: Duration,
    /// The most memory that one of these processes has had in use, in bytes.
    pub(crate) peak_memory: u64,
    /// The end of standard output. `stderr` is the end of standard error.
    pub(crate) stdout: String,
    pub(crate) stderr: String,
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
    remove_all(directory)?;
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
    remove_all(place)?;
    fs::create_dir(place)?;
    // Commands have their own directories in there, as other users.
    fs::set_permissions(place, Permissions::from_mode(0o711))?;
    let _ = tempfile::env::override_temp_dir(place);
    Ok(())
}

/// Removes a directory if it exists, even if a command has left directories in it that their owner may not read.
fn remove_all(directory: &Path) -> io::Result<()> {
    if !directory.exists() || fs::remove_dir_all(directory).is_ok() {
        return Ok(());
    }
    Command::new("chmod").args(["-R", "u+rwx"]).arg(directory).output()?;
    fs::remove_dir_all(directory)
}

/// A directory for the temporary files of a command that runs as `user`.
fn scratch_for(user: u32) -> io::Result<TempDir> {
    let scratch = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir()?;
    if rustix::process::geteuid().is_root() {
        chown(scratch.path(), Some(user), Some(user))?;
    }
    Ok(scratch)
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
            limits: SandboxLimits {
                cpu_s: 60,
                address_space: 16 << 30,
                memory: None,
                file_size: 64 << 20,
                open_files: 1024,
                processes: 512,
                scratch: 64 << 20,
            },
            command: command.iter().map(|part| (*part).to_owned()).collect(),
        }
    }

    /// Runs the command until it ends or `limit` has passed. Afterwards none of its processes is left.
    pub(crate) fn run(&self, stdin: Stdio, limit: Duration) -> io::Result<SandboxExit> {
        self.start(stdin)?.wait(limit)
    }

    pub(crate) fn start(&self, stdin: Stdio) -> io::Result<SandboxProcess> {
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
        // Namespaces and root directories have their own `/tmp`.
        let needs_scratch = !self.strength.has_namespaces() && root.is_none();
        let scratch = needs_scratch.then(|| scratch_for(self.user)).transpose()?;
        if let Some(scratch) = scratch.as_ref().map(TempDir::path) {
            sandbox.writable.push(scratch.to_owned());
            sandbox.environment.push(("TMPDIR".to_owned(), scratch.to_string_lossy().into_owned()));
            if sandbox.directory == Path::new("/tmp") {
                sandbox.directory = scratch.to_owned();
            }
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
        Ok(SandboxProcess {
            end: await_in_background(Pid::from_child(&child)),
            child,
            outputs: outputs.map(|output| output.map(read_in_background)),
            memory_max: self.limits.memory,
            waited: false,
            own_files: root.or(scratch),
        })
    }
}

/// A command that runs in its sandbox. Dropping this kills all its processes.
pub(crate) struct SandboxProcess {
    child: std::process::Child,
    end: mpsc::Receiver<io::Result<()>>,
    outputs: [Option<mpsc::Receiver<Vec<u8>>>; 2],
    memory_max: Option<u64>,
    waited: bool,
    /// Its root directory, or that for its temporary files. It is removed after all processes were killed.
    own_files: Option<TempDir>,
}

impl SandboxProcess {
    /// Waits for the end of the command. Kills everything in the sandbox when `limit` has passed, or one of its
    /// processes has too much memory.
    pub(crate) fn wait(mut self, limit: Duration) -> io::Result<SandboxExit> {
        let (begun, child, mut peak_memory) = (Instant::now(), Pid::from_child(&self.child), 0);
        let interval = if self.memory_max.is_some() { MEMORY_INTERVAL } else { limit };
        let end = loop {
            let end = self.end.recv_timeout(interval.min(limit.saturating_sub(begun.elapsed()))).ok();
            if end.is_some() || begun.elapsed() >= limit {
                break end;
            }
            peak_memory = peak_memory.max(largest_memory(child));
            if self.memory_max.is_some_and(|most| peak_memory > most) {
                break None;
            }
        };
        orphans::await_end();
        let is_running = end.transpose()?.is_none();
        let late = is_running && begun.elapsed() >= limit;
        if is_running {
            kill_process(child, Signal::KILL)?;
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
        Ok(SandboxExit {
            success: ended.status.success(),
            late,
            cpu: ended.rusage.utime + ended.rusage.stime,
            peak_memory: peak_memory.max(ended.rusage.maxrss),
            stdout,
            stderr,
        })
    }
}

impl Drop for SandboxProcess {
    fn drop(&mut self) {
        if !self.waited {
            // The process may have ended by itself.
            let _ = self.child.kill();
            let _ = self.child.wait();
            let _ = orphans::kill_all();
        }
        // What stays is removed when the next grader starts.
        let _ = self.own_files.as_ref().map(|directory| remove_all(directory.path()));
    }
}

/// The most memory that a process or one of its descendants has in use, in bytes. A limit of the address space would
/// not do, because a compiler reserves much more than it uses, and more with each processor.
fn largest_memory(process: Pid) -> u64 {
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let kib =
        status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next()?.parse().ok());
    orphans::children(process).into_iter().map(largest_memory).fold(kib.unwrap_or(0_u64) << 10, u64::max)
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
