//! Ends the process of a run that can neither pass nor fail, because the machine is at fault.
//!
//! A run has [limits](crate#limits) of its own, and fails if it exceeds one. So if the system refuses a resource to a
//! run that is within them, the refusal says nothing about the code under test.
#![cfg_attr(not(simulated), allow(dead_code, reason = "only the replaced functions of libc see a refusal"))]

use std::sync::OnceLock;
use std::sync::atomic::{AtomicI32, Ordering};

/// The start of the line that gives the reason.
const GAVE_UP: &str = "labsim: no verdict: ";

pub(crate) const NO_THREAD: &str = "the system gave the run no further thread";
pub(crate) const NO_MEMORY: &str = "the system gave the run no further memory";

/// The descriptor that gets the reason, or -1 if no parent waits for this process.
static REASON_TO: AtomicI32 = AtomicI32::new(-1);
/// The first refusal that the program was told of.
static PASSED_ON: OnceLock<&str> = OnceLock::new();

/// Call this in a process whose parent reads `descriptor`, before the run starts or continues.
pub(crate) fn allow(descriptor: i32) {
    REASON_TO.store(descriptor, Ordering::Relaxed);
}

/// Ends the process as if it had been killed from outside, so that the run does not count as failed. Prints
/// `why` last. Can be called anywhere, even in the allocator. Does nothing unless that was [allowed](allow).
#[cfg(simulated)]
pub(crate) fn give_up(why: &str) {
    use super::os::raw;
    let Ok(descriptor) = usize::try_from(REASON_TO.load(Ordering::Relaxed)) else { return };
    // SAFETY: reads these texts, and ends this process.
    unsafe {
        for text in [GAVE_UP, why, "\n"] {
            raw::syscall(libc::SYS_write, [descriptor, text.as_ptr() as usize, text.len(), 0, 0, 0]);
        }
        let process = raw::syscall(libc::SYS_getpid, [0; 6]) as usize;
        raw::syscall(libc::SYS_kill, [process, libc::SIGKILL as usize, 0, 0, 0, 0]);
    }
}

/// The reason why the process with this output gave up, if it did.
#[cfg(target_os = "linux")]
pub(crate) fn reason(output: &str) -> Option<&str> {
    output.rsplit_once(GAVE_UP)?.1.lines().next()
}

/// Notes a refusal that the program gets as an error. It may do without its file, so the run goes on and may pass. But
/// it can no longer fail.
pub(crate) fn note_refusal(why: &'static str) {
    PASSED_ON.get_or_init(|| why);
}

/// The first refusal that was [noted](note_refusal).
pub(crate) fn noted_refusal() -> Option<&'static str> {
    PASSED_ON.get().copied()
}

/// Whether a signal that has ended a process came from the user or the system. The others follow from a faulty
/// instruction or from `abort`.
#[cfg(target_os = "linux")]
pub(crate) fn is_from_outside(signal: i32) -> bool {
    use libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
    ![SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP].contains(&signal)
}
