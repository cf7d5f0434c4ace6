//! Ends the process of a run that can neither pass nor fail, because the machine is at fault.

use std::sync::atomic::{AtomicBool, Ordering};

/// The start of the line that gives the reason.
const GAVE_UP: &str = "labsim: no verdict: ";

/// Whether this process runs one seed for a parent process.
static IS_CHILD: AtomicBool = AtomicBool::new(false);

/// Call this in a process that runs one seed for a parent, before the run starts.
pub(crate) fn allow() {
    IS_CHILD.store(true, Ordering::Relaxed);
}

/// Ends the process as if it had been killed from outside, so that the run does not count as failed. Prints
/// `why` last. Can be called anywhere in a run; does nothing in other processes.
#[cfg(simulated)]
pub(crate) fn give_up(why: &str) {
    if IS_CHILD.load(Ordering::Relaxed) {
        // SAFETY: writes constant texts, and ends this process.
        unsafe {
            for text in [GAVE_UP, why, "\n"] {
                libc::write(libc::STDERR_FILENO, text.as_ptr().cast(), text.len());
            }
            libc::kill(libc::getpid(), libc::SIGKILL);
        }
    }
}

/// The reason why the process with this output gave up, if it did.
pub(crate) fn reason(output: &str) -> Option<&str> {
    output.rsplit_once(GAVE_UP)?.1.lines().next()
}
