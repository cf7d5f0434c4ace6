//! Runs one seed in a new process: starts the same test binary with this one test, and collects the result.
//!
//! The child ends with the thread that started it. Processes that it has started end with the run, unless the
//! test's own process is killed first. Address randomisation is off in the child if the system allows that.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::OnceLock;
use std::thread;
use std::time::{Duration, Instant};

use super::build_id::executable;
use super::child_messages::{Ended, Finished, Task};
use super::debugger::leave_script;
use super::host::{Host, standard_input};
use super::verdict::{self, Obstacle, Verdict};
use crate::platform::{self, give_up};

/// Passes the id of the parent. The task itself comes through the socket for the result.
const VARIABLE: &str = super::CHILD;
/// The id of the parent if a debugger starts the child.
pub(super) const NO_PARENT: libc::pid_t = 0;
/// Keeps address randomisation on, for tests that results do not depend on it.
const KEEP_RANDOMIZATION: &str = "LABSIM_KEEP_RANDOMIZATION";
/// Output kept of one child, in bytes, from its beginning and from its end.
const OUTPUT_KEPT: usize = 256 << 10;
/// After a read of fewer bytes of output than this, the next read waits for a millisecond. Otherwise each line that a
/// child prints would wake this process, which costs more than printing the line.
const OUTPUT_BATCH: usize = 4 << 10;
/// Maximum length of a result, in bytes. A longer one is cut off and is invalid.
const RESULT_MAX: usize = 1 << 30;
/// Maximum time limit of a child, one year.
const LONGEST: Duration = Duration::from_secs(365 * 24 * 3600);
/// After its time limit, a child has this long to report the failure itself, with the stack of the running
/// thread.
const GRACE: Duration = Duration::from_secs(10);
/// A child sends this before its run, and the result after it.
const BEGUN: &[u8] = b"\n";

/// The socket on which this process answers, if it is a child.
static RESULT: OnceLock<File> = OnceLock::new();

crate::before_main!(begin_as_child);

/// Ties a child to its parent, and takes the socket for the result away from standard input. Otherwise the code
/// under test, or a process that it starts, could answer in our place.
///
/// The parent could do this between `fork` and `exec`. But `fork` copies its page tables, which `posix_spawn` does not.
fn begin_as_child() {
    let Some(parent) = std::env::var(VARIABLE).ok().and_then(|id| id.parse().ok()) else { return };
    // SAFETY: plain system calls on this process, which has no other thread yet.
    unsafe {
        if parent != NO_PARENT {
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
            if libc::getppid() != parent {
                // The parent has ended already, or this process has only inherited the variable.
                libc::prctl(libc::PR_SET_PDEATHSIG, 0);
                return;
            }
        }
        if let (Ok(result), Ok(nothing)) = (standard_input(), File::open("/dev/null")) {
            libc::dup2(nothing.as_raw_fd(), libc::STDIN_FILENO);
            RESULT.get_or_init(|| result);
        }
    }
}

/// The task of this process, if it is a child.
#[derive(Debug)]
pub struct Assignment {
    /// The run to make.
    pub task: Task,
    result: &'static File,
}

impl Assignment {
    /// The task that this process was started for; `None` if it is not a child. The first call allocates, so it must
    /// come before the run. Ends the process if it has the variable but not the parent that it names.
    pub fn received() -> Option<&'static Assignment> {
        static RECEIVED: OnceLock<Option<Assignment>> = OnceLock::new();
        RECEIVED.get_or_init(Assignment::receive).as_ref()
    }

    fn receive() -> Option<Assignment> {
        std::env::var_os(VARIABLE).filter(|parent| !parent.is_empty())?;
        let Some(mut result) = RESULT.get() else {
            eprintln!("{VARIABLE} is set, but the process that it names has not started this one");
            std::process::exit(1);
        };
        let task = Task::receive(&mut result);
        give_up::allow(libc::STDERR_FILENO);
        Some(Assignment { task, result })
    }

    /// Call this just before the run. Sends standard output to the parent too. Earlier output of the test harness stays
    /// out.
    pub(super) fn begin(&self) {
        // If this fails, so does the answer.
        let _ = { self.result }.write_all(BEGUN);
        let _ = io::stdout().flush();
        // SAFETY: every process starts with both descriptors.
        unsafe { libc::dup2(libc::STDERR_FILENO, libc::STDOUT_FILENO) };
        if let Err(error) = leave_script(&self.task, &arguments(&self.task)) {
            eprintln!("note: the script that starts this run for a debugger was not written: {error}");
        }
        if statics_are_randomised() {
            eprintln!(
                "note: address randomisation cannot be switched off here, and this test binary is not linked with \
                 -no-pie: if threads contend for locks in statics, a seed may not replay"
            );
        }
    }

    /// Reports the result and ends the process at once, because other threads may still be running. If one of
    /// them was stopped while printing, an unfinished last line of output is lost.
    pub(super) fn answer(&self, finished: &Finished) -> ! {
        let written = { self.result }.write_all(&finished.encode());
        if finished.simulated {
            platform::end_rather_than_wait();
        }
        let _ = io::stdout().flush();
        // SAFETY: ends the process.
        unsafe { libc::_exit(i32::from(written.is_err())) }
    }
}

/// Runs `task` in a child and waits for it. The limit for real time is `wall_max` plus some grace. If a run
/// fails while threads wait for mutexes, it is repeated to find out which threads hold them. A run that
/// stopped early to request this is repeated too. `variables` are added to the child's environment.
pub(super) fn run(
    task: &Task,
    wall_max: Duration,
    variables: &[(&'static str, String)],
) -> io::Result<Ended> {
    let mut task = task.clone();
    let mut ended = run_once(&task, wall_max, variables)?;
    if ended.finished.unfinished {
        task.locks.clone_from(&ended.finished.locks);
        ended = run_once(&task, wall_max, variables)?;
    }
    let locks = ended.finished.locks.clone();
    if locks.iter().any(|lock| !task.locks.contains(lock)) {
        task.locks.extend(locks);
        if let Ok(again) = run_once(&task, wall_max, variables) {
            if again.finished.has_failed() && again.finished.trace == ended.finished.trace {
                ended.finished = again.finished;
            }
        }
    }
    Ok(ended)
}

fn run_once(task: &Task, wall_max: Duration, variables: &[(&'static str, String)]) -> io::Result<Ended> {
    let (output, output_of_child) = pipe()?;
    let (result, result_of_child) = socket_pair()?;
    let mut command = Command::new(executable()?);
    command
        .args(arguments(task))
        .env(VARIABLE, std::process::id().to_string())
        // Whoever looks at a process that hangs can then repeat its run.
        .env("LAB_SEED", task.seed.to_string())
        .envs(variables.iter().map(|(name, value)| (name, value)))
        // Otherwise the test runner reads the description of a terminal that this process does not use.
        .env_remove("TERM")
        // The standard library reads this before the run, and it would change the addresses of all stacks.
        .env_remove("RUST_MIN_STACK")
        .process_group(0)
        .stdin(result_of_child)
        .stdout(Stdio::null())
        .stderr(output_of_child);
    let mut child = spawn(command)?;
    // A child that has ended without its task sends no result, and that is reported below.
    let _ = (&result).write_all(&task.encode());
    let collected = collect(&child, output, result, Instant::now() + wall_max.min(LONGEST) + GRACE);
    kill_group(&child);
    let status = child.wait()?;
    let Collected { output, result, late } = collected?;
    let output = output.into_text();
    let sent = result.head.strip_prefix(BEGUN);
    let finished = match (late, sent.and_then(Finished::decode)) {
        (Some(cpu), _) => without_answer_in_time(cpu, wall_max),
        (None, Some(finished)) => finished,
        (None, None) => without_answer(status, sent.is_some(), &output),
    };
    Ok(Ended { finished, output })
}

/// The command line of a child.
fn arguments(task: &Task) -> [&str; 5] {
    ["--exact", &task.test, "--nocapture", "--test-threads=1", "--include-ignored"]
}

/// Whether the executable is loaded at a different address in each process.
fn statics_are_randomised() -> bool {
    static HERE: u8 = 0;
    /// Executables with a fixed address are in the lowest 4 GiB.
    const FIXED_BELOW: usize = 1 << 32;
    // SAFETY: reads a setting and changes nothing.
    let personality = unsafe { libc::personality(0xffff_ffff) };
    &raw const HERE as usize >= FIXED_BELOW && personality & libc::ADDR_NO_RANDOMIZE == 0
}

/// Starts a child without address randomisation, and closes this process's copies of its descriptors.
fn spawn(mut command: Command) -> io::Result<Child> {
    if std::env::var_os(KEEP_RANDOMIZATION).is_some() {
        return command.spawn();
    }
    // The system may refuse this. The heap and the stacks of run threads have fixed addresses anyway.
    // SAFETY: changes a setting of this thread, which the child inherits.
    let before = unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong) };
    let child = command.spawn();
    if let Ok(before) = libc::c_ulong::try_from(before) {
        // SAFETY: restores the setting.
        unsafe { libc::personality(before) };
    }
    child
}

/// A pipe: its reading end and its writing end, both closed by `exec`.
fn pipe() -> io::Result<(File, OwnedFd)> {
    let mut fds = [0; 2];
    // SAFETY: writes two descriptors, which then are ours alone.
    unsafe {
        if libc::pipe2(fds.as_mut_ptr(), libc::O_CLOEXEC) != 0 {
            return Err(io::Error::last_os_error());
        }
        Ok((File::from_raw_fd(fds[0]), OwnedFd::from_raw_fd(fds[1])))
    }
}

/// Two ends of a channel, both closed by `exec`. Unlike a pipe, a socket cannot be opened by its name under
/// `/proc`. So safe code in the child cannot answer in the runtime's place.
fn socket_pair() -> io::Result<(File, OwnedFd)> {
    let (one, other) = UnixStream::pair()?;
    Ok((File::from(OwnedFd::from(one)), OwnedFd::from(other)))
}

fn kill_group(child: &Child) {
    // SAFETY: the group was created for this child, which has not been waited for.
    unsafe { libc::kill(-(child.id() as libc::pid_t), libc::SIGKILL) };
}

/// The data read from one pipe: all of it, or its beginning and its end.
#[derive(Debug)]
struct Stream {
    kept_each: usize,
    head: Vec<u8>,
    tail: VecDeque<u8>,
    dropped: usize,
    ended: bool,
}

impl Stream {
    fn new(kept_each: usize) -> Self {
        Stream { kept_each, head: Vec::new(), tail: VecDeque::new(), dropped: 0, ended: false }
    }

    /// Reads the available data. Returns the number of bytes.
    fn read_some(&mut self, from: &mut File) -> usize {
        let mut buffer = [0; 64 << 10];
        let read = from.read(&mut buffer);
        match &read {
            Ok(0) => self.ended = true,
            Ok(n) => self.take(&buffer[..*n]),
            Err(error) => self.ended = error.kind() != io::ErrorKind::Interrupted,
        }
        read.unwrap_or(0)
    }

    fn take(&mut self, bytes: &[u8]) {
        let (head, tail) = bytes.split_at(bytes.len().min(self.kept_each - self.head.len()));
        self.head.extend_from_slice(head);
        self.tail.extend(tail);
        let excess = self.tail.len().saturating_sub(self.kept_each);
        self.tail.drain(..excess);
        self.dropped += excess;
    }

    fn into_text(self) -> String {
        let mut bytes = self.head;
        if self.dropped > 0 {
            bytes.extend(format!("\n[... {} bytes of output are not shown ...]\n", self.dropped).bytes());
        }
        bytes.extend(self.tail);
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

struct Collected {
    output: Stream,
    result: Stream,
    /// The CPU time used, if the child had not ended by the deadline.
    late: Option<Duration>,
}

/// CPU time of a child that has not been waited for.
fn cpu_of(child: &Child) -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    let mut clock = 0;
    // SAFETY: both calls write only to their arguments. If the clock does not exist, the time stays 0.
    unsafe {
        if libc::clock_getcpuclockid(child.id() as libc::pid_t, &mut clock) == 0 {
            libc::clock_gettime(clock, &mut time);
        }
    }
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// A descriptor that becomes ready when the child has ended. `None` before Linux 5.3, and in some sandboxes.
fn end_by_pidfd(child: &Child) -> Option<OwnedFd> {
    // SAFETY: our child, not yet waited for; the descriptor is ours.
    unsafe {
        let fd = libc::syscall(libc::SYS_pidfd_open, child.id() as libc::pid_t, 0);
        (fd >= 0).then(|| OwnedFd::from_raw_fd(fd as RawFd))
    }
}

/// Like [`end_by_pidfd`], at the cost of a thread. It does not collect the child, whose id stays valid.
fn end_by_thread(child: &Child) -> io::Result<OwnedFd> {
    let ((end, held_open), id) = (pipe()?, child.id());
    thread::Builder::new().spawn(move || {
        let mut info = std::mem::MaybeUninit::uninit();
        // SAFETY: writes only to `info`.
        while unsafe { libc::waitid(libc::P_PID, id, info.as_mut_ptr(), libc::WEXITED | libc::WNOWAIT) } != 0
            && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
        {}
        drop(held_open);
    })?;
    Ok(end.into())
}

/// Reads the output and the result until the child has ended or the deadline has passed.
fn collect(child: &Child, mut output: File, mut result: File, deadline: Instant) -> io::Result<Collected> {
    let (all, ends) = (Stream::new(RESULT_MAX), Stream::new(OUTPUT_KEPT));
    let mut got = Collected { output: ends, result: all, late: None };
    let process = end_by_pidfd(child).map_or_else(|| end_by_thread(child), Ok)?;
    let mut ended = false;
    loop {
        let left = if ended { Duration::ZERO } else { deadline.saturating_duration_since(Instant::now()) };
        let watch = |fd: RawFd, unless: bool| libc::pollfd {
            fd: if unless { -1 } else { fd },
            events: libc::POLLIN,
            revents: 0,
        };
        let mut polled = [
            watch(output.as_raw_fd(), got.output.ended),
            watch(result.as_raw_fd(), got.result.ended),
            watch(process.as_raw_fd(), ended),
        ];
        let timeout = left.as_millis().min(i32::MAX as u128 - 1) as i32 + i32::from(!left.is_zero());
        // SAFETY: three entries.
        let ready = unsafe { libc::poll(polled.as_mut_ptr(), 3, timeout) };
        // A child that never stops writing is late too. After the child has ended, the pipes are empty,
        // although another process may still hold them open.
        got.late = (!ended && Instant::now() >= deadline).then(|| cpu_of(child));
        if ready == 0 || got.late.is_some() {
            return Ok(got);
        }
        let [from_output, from_result, from_process] = polled.map(|fd| ready > 0 && fd.revents != 0);
        if from_output && (1..OUTPUT_BATCH).contains(&got.output.read_some(&mut output)) && !ended {
            // SAFETY: the last two entries. The result or the end of the child cuts the pause short.
            unsafe { libc::poll(polled[1..].as_mut_ptr(), 2, 1) };
        }
        if from_result {
            got.result.read_some(&mut result);
        }
        if from_process {
            ended = true;
            // Ends the processes that the child started, so that they write nothing more.
            kill_group(child);
        }
        if ended && got.output.ended && got.result.ended {
            return Ok(got);
        }
    }
}

/// The result of a child that has used `cpu`, and was killed at its deadline.
fn without_answer_in_time(cpu: Duration, wall_max: Duration) -> Finished {
    match Verdict::of_late_run(cpu, wall_max, Host::get().cpu_max) {
        Verdict::Undecided(obstacle) => Finished::undecided(obstacle, verdict::lack_of_time(cpu, wall_max)),
        _ => {
            let why = format!("the run did not end within {wall_max:?} of real time, and did not answer");
            Finished { is_late: true, ..lost(&why) }
        }
    }
}

/// The result of a child that has ended without one. `has_begun` says whether it had come to its run.
fn without_answer(status: ExitStatus, has_begun: bool, output: &str) -> Finished {
    let refused = |why: &str| Finished::undecided(Obstacle::Refusal, why.to_owned());
    match (status.signal(), status.code().unwrap_or_default()) {
        (Some(libc::SIGKILL), _) => refused(
            give_up::reason(output)
                .unwrap_or("killed (SIGKILL): by the system for want of memory, or by hand"),
        ),
        (None, 0) => lost(
            "the test's process ended before the test: something called `exit(0)`, or the test binary has no test \
             of this name",
        ),
        _ if !has_begun => {
            let said = output.trim().lines().next().map(|line| format!(": {line}")).unwrap_or_default();
            let why = format!("the run's process ended before the run began ({status}){said}");
            Finished::undecided(Obstacle::NoProcess, why)
        }
        (Some(signal), _) if give_up::is_from_outside(signal) => {
            refused(&format!("the run's process was ended from outside ({status})"))
        }
        (Some(signal), _) => lost(match signal {
            libc::SIGABRT if output.contains("has overflowed its stack") => "stack overflow (SIGABRT)",
            libc::SIGABRT if output.contains("memory allocation of") => "out of memory (SIGABRT)",
            libc::SIGABRT => "the process aborted (SIGABRT)",
            libc::SIGSEGV => "invalid memory access (SIGSEGV)",
            libc::SIGBUS => "invalid memory access (SIGBUS)",
            libc::SIGFPE => "arithmetic fault (SIGFPE)",
            libc::SIGILL => "invalid instruction (SIGILL)",
            _ => "unexpected breakpoint (SIGTRAP)",
        }),
        (None, 101) => lost("a panic outside the run ended the test's process: see the output above"),
        (None, code) => lost(&format!(
            "the test's process ended before the test, with exit code {code}: something called `exit`"
        )),
    }
}

/// A run that has failed by ending its process.
fn lost(why: &str) -> Finished {
    Finished::failed(format!(
        "{why}\nWhat was recorded of the run was lost with its process: there is no report, and no timeline."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_and_the_end_of_long_output_are_kept() {
        let mut stream = Stream::new(4);
        for part in ["abc", "defgh", "ijk", "l"] {
            stream.take(part.as_bytes());
        }
        assert_eq!(stream.into_text(), "abcd\n[... 4 bytes of output are not shown ...]\nijkl");
        let mut stream = Stream::new(4);
        stream.take(b"abcdef");
        assert_eq!(stream.into_text(), "abcdef");
    }

    /// Regression test: without `pidfd_open`, every run failed.
    #[test]
    fn a_thread_notices_the_end_of_a_child_and_leaves_its_status() {
        let mut child = Command::new("sh").args(["-c", "sleep 0.1; exit 7"]).spawn().unwrap();
        File::from(end_by_thread(&child).unwrap()).read_to_end(&mut Vec::new()).unwrap();
        child.kill().unwrap();
        assert_eq!(child.wait().unwrap().code(), Some(7));
    }

    #[test]
    fn a_child_that_never_stops_writing_is_late() {
        let mut child = Command::new("sleep").arg("60").process_group(0).spawn().unwrap();
        // Unlike a pipe, this is never empty, however busy the machine is.
        let output = File::open("/dev/zero").unwrap();
        let result = File::open("/dev/null").unwrap();
        let got = collect(&child, output, result, Instant::now() + Duration::from_secs(1)).unwrap();
        kill_group(&child);
        child.wait().unwrap();
        assert!(got.late.is_some() && got.output.into_text().starts_with("\0\0"));
    }
}
