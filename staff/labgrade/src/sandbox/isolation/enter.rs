//! `labgrade sandbox`: makes a sandbox around itself and runs a command in it. This takes two steps, because a pid
//! namespace only applies to new processes. The first step makes the namespaces and waits. The second step is
//! the first process in them, and builds the file system.

use std::env;
use std::fs::{self, File};
use std::io;
use std::os::fd::RawFd;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use nix::libc::STDERR_FILENO;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl;
use nix::sys::resource::Resource;
use nix::sys::signal::Signal;
use nix::sys::statvfs::{FsFlags, statvfs};
use nix::unistd::{Gid, Uid, chroot, close, pivot_root, setsid};
use rustix::thread::{CapabilitySet, remove_capability_from_bounding_set};

use super::{Sandbox, SandboxLimits, Strength, kernel, landlock, seccomp};
use crate::support::process::{set_limit, this_program};
use crate::support::text::error_in;

/// Run a command in a sandbox, as `grade` does; not for use by hand
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    description: String,
    /// Marks the second step
    #[arg(long)]
    first: bool,
}

/// The first version of Linux that counts the processes of a user separately in each user namespace.
const COUNTS_BY_NAMESPACE: (u32, u32) = (5, 14);
/// The exit code if the sandbox could not be made.
const NO_SANDBOX: u8 = 125;
/// The beginning of the message in that case.
pub(super) const FAILURE: &str = "no sandbox: ";
/// Directories where the new root can be built. Systems usually have at least one of them.
const ROOTS: [&str; 4] = ["/mnt", "/media", "/srv", "/opt"];

/// Runs the command and returns its exit code.
pub(crate) fn run(args: &Args) -> ExitCode {
    match run_step(args) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("{FAILURE}{error}");
            ExitCode::from(NO_SANDBOX)
        }
    }
}

fn run_step(args: &Args) -> io::Result<ExitCode> {
    let sandbox: Sandbox = serde_json::from_str(&args.description)?;
    let strength = sandbox.strength;
    // End this process if its parent is killed.
    prctl::set_pdeathsig(Signal::SIGKILL)?;
    close_inherited_descriptors();
    let is_root = Uid::effective().is_root();
    if strength.has_namespaces() && !args.first {
        make_namespaces(strength, is_root)?;
        let mut command = this_program();
        command.args(["sandbox", "--first", &args.description]).env_clear();
        return wait_for(command);
    }
    // Read this now, because `/proc` may be missing later.
    let user_namespace = strength.has_namespaces() && in_user_namespace();
    let becomes_another = is_root && !user_namespace;
    let is_counted_alone = becomes_another || user_namespace && kernel() >= COUNTS_BY_NAMESPACE;
    let others_threads = if is_counted_alone { 0 } else { threads_of_machine() };
    match (strength, &sandbox.root) {
        (Strength::Namespaces | Strength::NoNetworkNamespace, _) => build_root(&sandbox, user_namespace)?,
        (Strength::Chroot, Some(root)) => {
            chroot(root)?;
            env::set_current_dir("/")?;
        }
        // A compiler has no root directory. Its user protects the private files, and Landlock, if it exists, all
        // others.
        (Strength::Chroot, None) => drop(landlock::restrict(&sandbox)),
        (Strength::Landlock, _) => landlock::restrict(&sandbox)?,
        (Strength::Limits, _) => {}
    }
    if !matches!(strength, Strength::Namespaces | Strength::Limits) {
        seccomp::deny_sockets()?;
    }
    // Compilers set the permissions of their files, and do not run the code under test.
    if strength == Strength::Landlock && !sandbox.whole_proc {
        seccomp::protect_user()?;
    }
    let mut command = sandbox.command();
    if becomes_another {
        // The standard library also drops all supplementary groups when it changes the user.
        command.uid(sandbox.user).gid(sandbox.user);
    }
    confine(&sandbox.limits, others_threads)?;
    wait_for(command)
}

/// Closes what the grader's own starter has left open. Landlock lets a command open a pipe again by its name in
/// `/proc`.
fn close_inherited_descriptors() {
    let entries = fs::read_dir("/proc/self/fd").into_iter().flatten().flatten();
    let open: Vec<RawFd> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    for descriptor in open.into_iter().filter(|&descriptor| descriptor > STDERR_FILENO) {
        // The descriptor of the listing itself is closed already.
        let _ = close(descriptor);
    }
}

/// Runs a command and returns its exit code, or 1 if a signal killed it.
fn wait_for(mut command: Command) -> io::Result<ExitCode> {
    let status = command.status().map_err(|error| error_in(command.get_program().as_ref(), error))?;
    Ok(ExitCode::from(status.code().map_or(1, |code| code as u8)))
}

fn make_namespaces(strength: Strength, is_root: bool) -> io::Result<()> {
    let mut flags = CloneFlags::CLONE_NEWNS
        | CloneFlags::CLONE_NEWPID
        | CloneFlags::CLONE_NEWIPC
        | CloneFlags::CLONE_NEWUTS;
    flags.set(CloneFlags::CLONE_NEWNET, strength == Strength::Namespaces);
    if is_root {
        unshare(flags)?;
        return Ok(());
    }
    let (user, group) = (Uid::effective(), Gid::effective());
    unshare(flags | CloneFlags::CLONE_NEWUSER)?;
    // Map this user to root of the new namespace. No other user exists in it.
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("0 {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("0 {group} 1"))?;
    Ok(())
}

/// Whether this process is in a user namespace with only one user.
fn in_user_namespace() -> bool {
    has_one_user(&fs::read_to_string("/proc/self/uid_map").unwrap_or_default())
}

/// The number of threads of all users. It follows the `/` in `loadavg`.
fn threads_of_machine() -> u64 {
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    load.split(['/', ' ']).nth(4).and_then(|threads| threads.parse().ok()).unwrap_or_default()
}

fn has_one_user(map: &str) -> bool {
    map.split_whitespace().skip(2).eq(["1"])
}

/// Builds a new root directory and makes it the only one.
fn build_root(sandbox: &Sandbox, user_namespace: bool) -> io::Result<()> {
    let none: Option<&str> = None;
    // Keep the mounts below from reaching other namespaces.
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)?;
    let named: Vec<&PathBuf> = sandbox.readable.iter().chain(&sandbox.writable).collect();
    let free = |root: &&str| Path::new(root).is_dir() && !named.iter().any(|path| path.starts_with(root));
    let root = ROOTS.into_iter().find(free).ok_or_else(|| io::Error::other("no directory for a new root"))?;
    let root = Path::new(root);
    let quiet = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(Some("sandbox"), root, Some("tmpfs"), quiet, Some("size=1m,mode=755"))?;
    let within = |path: &Path| root.join(path.strip_prefix("/").unwrap_or(path));
    make_directory(&within(Path::new("/tmp")))?;
    let size = format!("size={},mode=1777", sandbox.limits.scratch);
    mount(Some("tmp"), &within(Path::new("/tmp")), Some("tmpfs"), quiet, Some(size.as_str()))?;
    for device in ["/dev/null", "/dev/zero", "/dev/urandom"].map(Path::new) {
        bind(device, &within(device), None)?;
    }
    for path in &sandbox.readable {
        show(path, &within(path))?;
    }
    for path in &sandbox.writable {
        bind(path, &within(path), Some(quiet))?;
    }
    make_directory(&within(&sandbox.directory))?;
    make_directory(&within(Path::new("/proc")))?;
    if sandbox.whole_proc {
        let flags = quiet | MsFlags::MS_NOEXEC;
        let at = within(Path::new("/proc"));
        if let Err(error) = mount(Some("proc"), &at, Some("proc"), flags, none) {
            if !user_namespace {
                return Err(io::Error::other(format!(
                    "/proc cannot be mounted: {error}. A container engine without root needs \
                     --security-opt=systempaths=unconfined"
                )));
            }
            // The kernel refuses a new `/proc` if parts of the old one are hidden. The old one shows no more than
            // before.
            mount(Some("/proc"), &at, none, MsFlags::MS_BIND | MsFlags::MS_REC, none)?;
        }
    } else {
        make_directory(&within(Path::new("/proc/self")))?;
        symlink(&sandbox.command[0], within(Path::new("/proc/self/exe")))?;
    }
    env::set_current_dir(root)?;
    // Put the old root on top of the new one, and then unmount it.
    pivot_root(".", ".")?;
    umount2(".", MntFlags::MNT_DETACH)?;
    env::set_current_dir("/")?;
    let flags = MsFlags::MS_REMOUNT | MsFlags::MS_BIND | MsFlags::MS_RDONLY | quiet;
    mount(none, "/", none, flags, none)?;
    Ok(())
}

fn make_directory(path: &Path) -> io::Result<()> {
    fs_err::create_dir_all(path)
}

/// Shows a file or directory read-only. A symbolic link stays a link.
fn show(path: &Path, at: &Path) -> io::Result<()> {
    if let Ok(target) = fs::read_link(path) {
        if let Some(parent) = at.parent() {
            make_directory(parent)?;
        }
        return symlink(target, at);
    }
    bind(path, at, Some(MsFlags::MS_RDONLY | MsFlags::MS_NOSUID | MsFlags::MS_NODEV))
}

/// Mounts `path` also at `at`, with additional mount flags if there are any.
fn bind(path: &Path, at: &Path, flags: Option<MsFlags>) -> io::Result<()> {
    let none: Option<&str> = None;
    let named = |error: nix::Error| io::Error::other(format!("{}: {error}", path.display()));
    if path.is_dir() {
        make_directory(at)?;
    } else {
        make_directory(at.parent().unwrap_or(at))?;
        File::create(at)?;
    }
    mount(Some(path), at, none, MsFlags::MS_BIND | MsFlags::MS_REC, none).map_err(named)?;
    let Some(flags) = flags else { return Ok(()) };
    // The kernel requires that these flags stay set.
    let had = statvfs(at).map_err(named)?.flags();
    let kept = [
        (FsFlags::ST_NOEXEC, MsFlags::MS_NOEXEC),
        (FsFlags::ST_NODEV, MsFlags::MS_NODEV),
        (FsFlags::ST_NOSUID, MsFlags::MS_NOSUID),
        (FsFlags::ST_NOATIME, MsFlags::MS_NOATIME),
        (FsFlags::ST_NODIRATIME, MsFlags::MS_NODIRATIME),
        (FsFlags::ST_RELATIME, MsFlags::MS_RELATIME),
    ];
    let kept = kept.iter().filter(|(flag, _)| had.contains(*flag)).fold(flags, |all, (_, flag)| all | *flag);
    mount(none, at, none, MsFlags::MS_REMOUNT | MsFlags::MS_BIND | kept, none).map_err(named)
}

/// Sets limits and gives up privileges for good. This also affects the current process. `others_threads` may count
/// against the limit although they are not in the sandbox.
fn confine(limits: &SandboxLimits, others_threads: u64) -> io::Result<()> {
    let processes = limits.processes.saturating_add(others_threads);
    for (resource, soft, hard) in [
        // First a signal that tells the reason, then SIGKILL five seconds later.
        (Resource::RLIMIT_CPU, limits.cpu_s, limits.cpu_s.saturating_add(5)),
        (Resource::RLIMIT_AS, limits.address_space, limits.address_space),
        (Resource::RLIMIT_FSIZE, limits.file_size, limits.file_size),
        (Resource::RLIMIT_NOFILE, limits.open_files, limits.open_files),
        (Resource::RLIMIT_NPROC, processes, processes),
        (Resource::RLIMIT_CORE, 0, 0),
    ] {
        set_limit(resource, soft, hard)?;
    }
    // Keep the command from gaining capabilities by executing a file, in any namespace.
    CapabilitySet::all().iter().for_each(|capability| {
        // This fails without the necessary capability, but then there is nothing to give up.
        let _ = remove_capability_from_bounding_set(capability);
    });
    prctl::set_no_new_privs()?;
    // This fails if the process already leads a session.
    let _ = setsid();
    Ok(())
}

impl Sandbox {
    fn command(&self) -> Command {
        let mut parts = self.command.iter();
        let mut command = Command::new(parts.next().map_or_else(PathBuf::new, PathBuf::from));
        command.args(parts).env_clear().envs(self.environment.iter().cloned()).current_dir(&self.directory);
        command
    }
}

#[cfg(test)]
mod tests {
    /// Podman without root has the second map, with enough users to run submissions as another one.
    #[test]
    fn all_lines_of_a_map_of_users_count() {
        assert!(super::has_one_user("0 501 1\n"));
        assert!(!super::has_one_user("0 501 1\n1 100000 65536\n"));
    }
}
