//! macOS and Windows: a suite's process gets a file for its request and its answers, and runs in real time.

#[cfg(not(target_os = "linux"))]
mod files {
    use std::fs::File;
    use std::path::{Path, PathBuf};
    use std::process::Command;

    /// Runs the program at `path`. A rebuild may have replaced it, but in real time a seed does not determine
    /// a run anyway.
    pub(crate) fn program(_: &File, path: &Path) -> Command {
        Command::new(path)
    }

    /// The path of an open file.
    pub(crate) fn path_of(_: &File, path: &Path) -> PathBuf {
        path.to_owned()
    }
}

use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

#[cfg(not(target_os = "linux"))]
pub(crate) use files::{path_of, program};

use wait4::Wait4 as _;

use super::last_line::with_last_line;
use crate::engine::protocol::{self, Instructions};
use crate::outcome::run::FinishedRun;

/// The harness's default limit of real time for a run.
const WALL_MAX: Duration = Duration::from_secs(150);
/// Additional time that a suite gets to end a run after the limit.
const GRACE: Duration = Duration::from_secs(60);
/// The interval between checks of a running process.
const ASKED_EVERY: Duration = Duration::from_millis(100);

/// Whether processes may continue.
#[derive(Default)]
pub struct Running {
    stopped: AtomicBool,
}

impl Running {
    /// Ends all processes and refuses to start new ones.
    pub fn kill_all(&self) {
        self.stopped.store(true, Ordering::Relaxed);
    }

    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// Lets a suite try `seeds` of one test, and passes their results to `each` when it has ended. Returns the CPU time,
    /// and the problem with the process if there was one.
    pub(crate) fn try_seeds(
        &self,
        mut command: Command,
        instructions: &Instructions,
        seeds: &[u64],
        each: impl FnMut(u64, FinishedRun),
        waits: impl Fn(),
    ) -> io::Result<(Duration, Option<String>)> {
        let (request, mut channel) = (instructions.request(seeds)?, tempfile::tempfile()?);
        let sent = request.encode()?;
        channel.write_all(&sent)?;
        channel.rewind()?;
        command.envs(instructions.environment()).stdin(channel.try_clone()?);
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        let (mut errors, (done, closed)) = (child.stderr.take().expect("it is piped"), mpsc::channel());
        thread::spawn(move || {
            let mut said = Vec::new();
            // Sending fails if the process took too long, because then the receiver is gone.
            drop(done.send(errors.read_to_end(&mut said).map(|_| said)));
        });
        let until = Instant::now() + limit() * seeds.len().max(1) as u32;
        let said = loop {
            match closed.recv_timeout(ASKED_EVERY) {
                Err(RecvTimeoutError::Timeout) if Instant::now() < until && !self.is_stopped() => {}
                Ok(said) => break said?,
                Err(_) => break child.kill().map(|()| Vec::new())?,
            }
        };
        let ended = child.wait4()?;
        channel.seek(SeekFrom::Start(sent.len() as u64))?;
        let broken = protocol::read_each(&mut io::BufReader::new(channel), &request, each, waits).broken;
        let broken = broken.filter(|_| !self.is_stopped()).map(|broken| with_last_line(broken, &said));
        Ok((ended.rusage.utime + ended.rusage.stime, broken))
    }
}

/// The limit of real time for a process with one run. A suite that exceeds it has ignored its own limit and
/// is killed.
fn limit() -> Duration {
    let limit = std::env::var("LAB_TIMEOUT").ok().and_then(|seconds| seconds.parse().ok());
    limit.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).unwrap_or(WALL_MAX) + GRACE
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    /// The problem with a suite that is this shell script.
    fn problem(running: &Running, script: &str) -> Option<String> {
        let mut suite = Command::new("sh");
        suite.args(["-c", script]);
        running.try_seeds(suite, &Instructions::default(), &[], |_, _| panic!("no seed"), || {}).unwrap().1
    }

    /// The script repeats the nonce, and adds the version and an end without outcomes.
    #[test]
    fn the_answer_follows_the_request_in_its_file() {
        let answer = r"request=$(mktemp); cat >$request
            { head -c 16 $request; printf '\3\0\0\0\0\0\0\0\2'; head -c 20 /dev/zero; } >&0; rm $request";
        assert_eq!(problem(&Running::default(), answer), None);
    }

    #[test]
    fn a_silent_process_is_reported_and_kill_all_ends_processes() {
        let running = Running::default();
        assert!(problem(&running, "echo 'no such test' >&2").unwrap().ends_with("no such test"));
        running.kill_all();
        assert_eq!(problem(&running, "exec sleep 1000"), None);
    }
}
