//! Shows the output of a run's threads to the [listener](crate::on_print).
//!
//! Invariant: as in [`syscalls`](super::syscalls), no function here unwinds or allocates from the run's heap.

use std::ffi::{c_int, c_void};

use super::host::count_write;
use crate::platform::os::raw::{self, with_errno};
use crate::platform::print_listener::{LISTENER, Stream};
use crate::platform::runtime::runtime_ops::Inside;
use crate::platform::runtime::scope::Scope;
use crate::platform::runtime::thread::Thread;

/// The stack that the listener may use, in bytes.
const LISTENER_STACK: usize = 16 << 10;

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn write(file: c_int, buffer: *const c_void, count: usize) -> isize {
    let args = [file as usize, buffer as usize, count, 0, 0, 0];
    // SAFETY: the caller's arguments, passed on.
    let written = count_write(file, count, || unsafe { raw::syscall(libc::SYS_write, args) });
    let stream = match file {
        libc::STDOUT_FILENO => Some(Stream::Stdout),
        libc::STDERR_FILENO => Some(Stream::Stderr),
        _ => None,
    };
    if let (Some(stream), 1..) = (stream, written) {
        // SAFETY: the kernel has just read this part of the caller's buffer.
        notify(stream, unsafe { std::slice::from_raw_parts(buffer.cast(), written as usize) });
    }
    with_errno(written) as isize
}

fn notify(stream: Stream, bytes: &[u8]) {
    let (Some(thread), Some(listener)) = (Thread::current(), LISTENER.get()) else { return };
    if thread.inside.get() || thread.quiet.get() > 0 || !has_stack_left(thread) {
        return;
    }
    let observer = Scope::observe();
    listener(stream, bytes);
    drop(observer);
    // The watchdog does not stop an observer. If it has tried, the thread stops as it leaves the runtime.
    drop(Inside::enter());
}

/// An endless recursion that prints would otherwise overflow its stack in the listener, whose locks the report needs.
/// The message about the overflow comes from a signal handler, which runs on another and smaller stack.
fn has_stack_left(thread: &Thread) -> bool {
    let stack = &thread.carrier.stack;
    let here = &raw const stack as usize;
    (stack.start + LISTENER_STACK..stack.start + stack.size).contains(&here)
}
