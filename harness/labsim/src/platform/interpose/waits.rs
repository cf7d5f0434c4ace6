//! The calls in which safe Rust can wait for the world outside a run: for a process, its output, or a file lock.
//!
//! They work as usual. The watchdog must know of them, because a thread that waits here uses no CPU time, just like
//! one that a busy machine keeps from running.

use std::ffi::c_int;
use std::sync::atomic::Ordering;

use crate::platform::os::raw::real;
use crate::platform::runtime::thread::Thread;

/// Makes a call that may block. If the program of a run makes it, that time counts as an outside wait.
pub(super) fn may_wait<T>(call: impl FnOnce() -> T) -> T {
    let of_program = Thread::current().filter(|thread| !thread.inside.get() && thread.quiet.get() == 0);
    let Some(thread) = of_program else { return call() };
    thread.runtime.waits_outside.store(true, Ordering::Relaxed);
    let result = call();
    thread.runtime.waits_outside.store(false, Ordering::Relaxed);
    result
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn waitpid(pid: libc::pid_t, status: *mut c_int, options: c_int) -> libc::pid_t {
    let real = real!(waitpid: unsafe extern "C" fn(libc::pid_t, *mut c_int, c_int) -> libc::pid_t);
    // SAFETY: the caller's arguments, passed on.
    may_wait(|| unsafe { real(pid, status, options) })
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn poll(files: *mut libc::pollfd, count: libc::nfds_t, timeout: c_int) -> c_int {
    let real = real!(poll: unsafe extern "C" fn(*mut libc::pollfd, libc::nfds_t, c_int) -> c_int);
    // SAFETY: the caller's arguments, passed on.
    may_wait(|| unsafe { real(files, count, timeout) })
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn flock(file: c_int, operation: c_int) -> c_int {
    let real = real!(flock: unsafe extern "C" fn(c_int, c_int) -> c_int);
    // SAFETY: the caller's arguments, passed on.
    may_wait(|| unsafe { real(file, operation) })
}
