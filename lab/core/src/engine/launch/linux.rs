//! Linux: each process of a suite tries many seeds and reports the results through a private channel. A suite
//! stays open, so that a rebuild does not change it.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use wait4::Wait4 as _;

use super::last_line::with_last_line;
use crate::engine::protocol::{self, Instructions};
use crate::outcome::run::FinishedRun;

/// Runs an open program that was found at `path`, even if that file was replaced since.
pub(crate) fn program(open: &File, path: &Path) -> Command {
    let mut command = Command::new(path_of(open, path));
    command.arg0(path);
    command
}

/// A path to an open file that works in this process and in its children.
pub(crate) fn path_of(open: &File, _: &Path) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}", open.as_raw_fd()))
}

/// The running processes.
#[derive(Default)]
pub struct Running {
    processes: Mutex<Processes>,
}

#[derive(Default)]
struct Processes {
    pids: BTreeSet<i32>,
    /// Whether new processes are refused.
    stopped: bool,
}

impl Running {
    /// Starts a process, or returns `None` after [`kill_all`](Running::kill_all).
    fn start(&self, command: &mut Command) -> io::Result<Option<Child>> {
        let mut processes = self.lock();
        if processes.stopped {
            return Ok(None);
        }
        let child = command.spawn()?;
        processes.pids.insert(Pid::from_child(&child).as_raw_nonzero().get());
        Ok(Some(child))
    }

    /// Removes a process from the list. Call this before waiting for it, because afterwards the system may
    /// give its number to another process.
    fn forget(&self, child: &Child) {
        self.lock().pids.remove(&Pid::from_child(child).as_raw_nonzero().get());
    }

    /// Kills all processes and refuses to start new ones. `labsim` makes sure that the runs end with their
    /// suite's process.
    pub fn kill_all(&self) {
        let mut processes = self.lock();
        processes.stopped = true;
        for pid in processes.pids.iter().filter_map(|pid| Pid::from_raw(*pid)) {
            // The process may have ended by itself.
            let _ = kill_process(pid, Signal::KILL);
        }
    }

    pub fn is_stopped(&self) -> bool {
        self.lock().stopped
    }

    /// Lets a suite try `seeds` of one test. `command` starts
    /// the suite's process. `each` gets the results, and `waits` is called when other test runs use all
    /// processors. Returns the CPU time, and the problem with the process if there was one.
    pub fn try_seeds(
        &self,
        mut command: Command,
        instructions: &Instructions,
        seeds: &[u64],
        each: impl FnMut(u64, FinishedRun),
        waits: impl Fn(),
    ) -> io::Result<(Duration, Option<String>)> {
        let request = instructions.request(seeds)?;
        let (ours, theirs) = UnixStream::pair()?;
        let mut errors = tempfile::tempfile()?;
        command
            .envs(instructions.environment())
            .stdin(Stdio::from(OwnedFd::from(theirs)))
            .stdout(Stdio::null())
            .stderr(errors.try_clone()?);
        let Some(mut child) = self.start(&mut command)? else { return Ok((Duration::ZERO, None)) };
        // The command holds the suite's end of the channel. While that is open, reading our end would never
        // finish.
        drop(command);
        let broken = protocol::exchange(ours, &request, each, waits).broken;
        if broken.is_some() {
            // The suite may be blocked because it wants to write more. It may also have ended already.
            let _ = child.kill();
        }
        self.forget(&child);
        let ended = child.wait4()?;
        let mut said = Vec::new();
        errors.rewind()?;
        errors.read_to_end(&mut said)?;
        let broken = broken.map(|broken| with_last_line(broken, &said));
        Ok((ended.rusage.utime + ended.rusage.stime, broken))
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Processes> {
        self.processes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
