//! Asks a copy of the run what would happen. The copy is a process forked in the middle of the run.
//!
//! The copy has only the kernel thread that forked. It continues as the calling thread. All other threads of
//! the run are stopped for good, as by a crash. New threads can be started. The original run is paused in the
//! meantime: its virtual time and schedule do not change.

use std::fs::File;
use std::io::{self, Read as _};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::ExitStatusExt as _;
use std::panic::{self, AssertUnwindSafe};
use std::process::ExitStatus;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use crate::sim::known_loops::KnownLoops;

use super::give_up::{self, give_up};
use super::os::carrier;
use super::os::raw;
use super::run::{ended, failure, last_panic};
use super::runaway::{RUNAWAY_COPIES, known_loops};
use super::runtime::runtime_ops::Inside;
use super::runtime::state::{Ending, Runtime};
use super::runtime::watchdog::Watchdog;
use crate::sim::ids::OUTSIDE;
use crate::sim::report::{NoAnswer, RunFailure};

/// The limit of CPU time for a copy, which normally takes milliseconds. Its real time counts for the original run.
const CPU_MAX: Duration = Duration::from_secs(20);

/// The first byte of a copy's message: an answer, or the reason why there is none.
const ANSWER: u8 = 1;
const PANICKED: u8 = 2;
const FAILED: u8 = 3;
/// The copy has reached a limit. A line with its known loops comes before the reason.
const RAN_AWAY: u8 = 4;

/// In a copy: the descriptor for its answer.
static ANSWER_TO: AtomicI32 = AtomicI32::new(-1);

/// See [`crate::what_if`]; `None` outside a run.
pub(crate) fn what_if(f: impl FnOnce() -> Vec<u8>) -> Option<Result<Vec<u8>, NoAnswer>> {
    let mut f = Some(f);
    ask_copy(&mut || f.take().map(|f| f()).unwrap_or_default())
}

/// This is not generic, so that no suite compiles it.
fn ask_copy(f: &mut dyn FnMut() -> Vec<u8>) -> Option<Result<Vec<u8>, NoAnswer>> {
    let inside = Inside::enter()?;
    if inside.runtime().end_of_copy.get().is_some() {
        return Some(Err(NoAnswer::Died("a copy cannot be copied".into())));
    }
    let no_copy = |error| Err(refused(format!("the system gave the run no copy of its process: {error}")));
    Some(fork(inside, f).unwrap_or_else(no_copy))
}

/// Ends the run without a verdict. No caller gets the chance to blame the code under test for the machine.
fn refused(why: String) -> NoAnswer {
    give_up(&why);
    NoAnswer::Died(why)
}

fn fork(inside: Inside, f: impl FnOnce() -> Vec<u8>) -> io::Result<Result<Vec<u8>, NoAnswer>> {
    let (answer, answer_of_copy) = pipe()?;
    let parent = std::process::id();
    // SAFETY: libc's own fork makes its locks usable in the child. No thread of the run is inside libc while
    // another one runs, so libc's other state is consistent too. The child's stack and FS base are copies of
    // the caller's; those of the other threads are never used there.
    let pid = unsafe { libc::fork() };
    match pid {
        -1 => Err(io::Error::last_os_error()),
        0 => {
            drop(answer);
            die_with(parent);
            in_copy(inside, answer_of_copy, f)
        }
        _ => {
            drop(answer_of_copy);
            let waits = &inside.runtime().waits_for_copy;
            waits.store(true, Ordering::Relaxed);
            let mut bytes = Vec::new();
            let read = File::from(answer).read_to_end(&mut bytes);
            let mut status = 0;
            // SAFETY: our child. No other code waits for it. A process that is already ending keeps its status.
            unsafe {
                libc::kill(pid, libc::SIGKILL);
                libc::waitpid(pid, &mut status, 0);
            }
            waits.store(false, Ordering::Relaxed);
            read?;
            Ok(answer_in(&bytes, ExitStatus::from_raw(status)))
        }
    }
}

/// The meaning of the message and the end of a copy.
fn answer_in(message: &[u8], status: ExitStatus) -> Result<Vec<u8>, NoAnswer> {
    match (message.split_first(), status.signal()) {
        (_, Some(signal)) if give_up::is_from_outside(signal) => {
            let killed = || format!("a copy of the run was ended from outside ({status})");
            Err(refused(give_up::reason(&text(message)).map_or_else(killed, str::to_owned)))
        }
        (Some((&ANSWER, answer)), _) => Ok(answer.to_vec()),
        (Some((&PANICKED, why)), _) => Err(NoAnswer::Panicked(text(why))),
        (Some((&FAILED, why)), _) => Err(NoAnswer::Failed(text(why))),
        (Some((&RAN_AWAY, message)), _) => Err(learn_from_runaway(&text(message))),
        _ => Err(NoAnswer::Died(format!("the copy died ({status})"))),
    }
}

fn learn_from_runaway(message: &str) -> NoAnswer {
    let (loops, why) = message.split_once('\n').unwrap_or_default();
    known_loops().merge(KnownLoops::decode(loops));
    RUNAWAY_COPIES.fetch_add(1, Ordering::Relaxed);
    NoAnswer::Failed(why.to_owned())
}

/// Executes the copy after the fork, until it exits.
fn in_copy(inside: Inside, answer: OwnedFd, f: impl FnOnce() -> Vec<u8>) -> ! {
    let (runtime, thread) = (inside.runtime(), inside.thread);
    ANSWER_TO.store(answer.as_raw_fd(), Ordering::Relaxed);
    give_up::allow(answer.as_raw_fd());
    runtime.end_of_copy.set(Some(end_copy));
    // The kernel threads of idle carriers do not exist in the copy.
    runtime.idle.take();
    inside.scheduler().stop_all_but(thread.id);
    inside.scheduler().move_to(thread.id, OUTSIDE);
    for depth in [&thread.shield, &thread.quiet, &thread.visits] {
        depth.set(0);
    }
    silence();
    thread.carrier.kernel_id.store(raw::thread_id(), Ordering::Relaxed);
    runtime.runner.store(raw::thread_id(), Ordering::Relaxed);
    let watchdog = Watchdog::of_copy(runtime);
    if carrier::spawn_outside(Box::new(move || watch_copy(runtime, watchdog))).is_err() {
        give_up(give_up::NO_THREAD);
    }
    drop(inside);
    let answered = panic::catch_unwind(AssertUnwindSafe(f));
    match answered {
        Ok(bytes) => answer_and_exit(answer.as_raw_fd(), ANSWER, &bytes),
        Err(_) => answer_and_exit(answer.as_raw_fd(), PANICKED, last_panic(runtime).to_string().as_bytes()),
    }
}

/// Ends a copy that reaches a limit.
fn watch_copy(runtime: &Runtime, watchdog: Watchdog) {
    let why = match failure(runtime, watchdog.watch(Duration::MAX, CPU_MAX)) {
        RunFailure::WallLimit(..) => return give_up("the system gave a copy of the run no CPU time"),
        failure => failure,
    };
    let message = format!("{}\n{why}", known_loops().encode());
    answer_and_exit(ANSWER_TO.load(Ordering::Relaxed), RAN_AWAY, message.as_bytes())
}

/// Ends a copy whose run ended before there was an answer.
fn end_copy(runtime: &Runtime, ending: Ending) -> ! {
    if matches!(ending, Ending::Memory | Ending::Exceeded(_) | Ending::Livelock) {
        // Only the watchdog has the samples of the loop.
        *runtime.ending.borrow_mut() = Some(ending);
        raw::futex_post(&runtime.over);
        raw::park_forever();
    }
    let fd = ANSWER_TO.load(Ordering::Relaxed);
    match ended(runtime, ending) {
        RunFailure::Panicked(note) => answer_and_exit(fd, PANICKED, note.to_string().as_bytes()),
        failure => answer_and_exit(fd, FAILED, failure.to_string().as_bytes()),
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Makes this process end with its parent, because no other process would end it.
fn die_with(parent: u32) {
    // SAFETY: these system calls use no memory. The kernel thread that forked waits for the answer, so it
    // does not end before its process does.
    unsafe {
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        if libc::getppid() as u32 != parent {
            libc::_exit(0);
        }
    }
}

/// Discards the output of the copy.
fn silence() {
    // SAFETY: plain system calls on descriptors that are this process's own.
    unsafe {
        let null = libc::open(c"/dev/null".as_ptr(), libc::O_WRONLY | libc::O_CLOEXEC);
        if null >= 0 {
            libc::dup2(null, libc::STDOUT_FILENO);
            libc::dup2(null, libc::STDERR_FILENO);
        }
    }
}

fn answer_and_exit(fd: RawFd, kind: u8, bytes: &[u8]) -> ! {
    let message = [&[kind], bytes].concat();
    let mut rest = &message[..];
    while !rest.is_empty() {
        // SAFETY: reads the rest of the message.
        match unsafe { libc::write(fd, rest.as_ptr().cast(), rest.len()) } {
            written @ 1.. => rest = &rest[written as usize..],
            _ if io::Error::last_os_error().kind() == io::ErrorKind::Interrupted => {}
            // The error cannot be reported anywhere.
            _ => break,
        }
    }
    // SAFETY: ends the process at once, without destructors or buffers of the original run.
    unsafe { libc::_exit(0) }
}

fn pipe() -> io::Result<(OwnedFd, OwnedFd)> {
    let mut fds = [0; 2];
    // SAFETY: writes two descriptors, which then are ours alone.
    unsafe {
        if libc::pipe2(fds.as_mut_ptr(), libc::O_CLOEXEC) != 0 {
            return Err(io::Error::last_os_error());
        }
        Ok((OwnedFd::from_raw_fd(fds[0]), OwnedFd::from_raw_fd(fds[1])))
    }
}
