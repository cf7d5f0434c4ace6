//! [`CallStack`]: the addresses of a thread's calls. Unlike a `Backtrace`, it can be taken in a signal handler after
//! which the thread continues, because that needs no allocation and no lock of ours.

use std::ffi::{c_int, c_void};
use std::ops::Range;
use std::ptr;

use super::{line_breakpoints, machine_code};

/// Calls further out are left out.
const DEPTH_MAX: usize = 64;
/// A walk gives up after this many frames, with those of shared libraries. A wrong unwind table there can form a cycle.
const FRAMES_MAX: usize = 4 * DEPTH_MAX;
/// Addresses within this many bytes count as one, so that a few samples cover a loop.
const GRAIN: usize = 16;

unsafe extern "C" {
    fn _Unwind_Backtrace(each: extern "C" fn(*mut c_void, *mut c_void) -> c_int, data: *mut c_void) -> c_int;
    fn _Unwind_GetIPInfo(context: *mut c_void, was_interrupted: *mut c_int) -> usize;
}

/// Positions in the executable's own code, innermost first. They are the same in every process, which addresses in the
/// C library are not.
#[derive(Clone, Debug)]
pub(crate) struct CallStack {
    positions: [u32; DEPTH_MAX],
    depth: usize,
}

/// A stack while the unwinder fills it.
struct Walk {
    stack: CallStack,
    code: Range<usize>,
    frames: usize,
}

impl CallStack {
    /// The stack of the calling thread; in a signal handler, that of the interrupted code. The first call in a process
    /// prepares the unwinder, and must not be made in a handler. Nor may a handler call this while its thread unwinds.
    ///
    /// The stack is empty if the walk reaches [`FRAMES_MAX`], or if a breakpoint hides a caller.
    pub(crate) fn capture() -> CallStack {
        let code = machine_code::text().map_or(&[][..], |(code, _)| code).as_ptr_range();
        let stack = CallStack { positions: [0; DEPTH_MAX], depth: 0 };
        let mut walk = Walk { stack, code: code.start.addr()..code.end.addr(), frames: 0 };
        // SAFETY: `add_frame` expects a `Walk`, which outlives the call.
        unsafe { _Unwind_Backtrace(add_frame, ptr::from_mut(&mut walk).cast()) };
        walk.stack
    }

    pub(crate) fn positions(&self) -> &[u32] {
        &self.positions[..self.depth]
    }
}

/// Whether a signal handler with this context may call [`CallStack::capture`].
///
/// On aarch64, it may not if the signal has interrupted the return from another handler. The unwinder of libgcc then
/// looks for that handler's saved registers at a wrong address, and crashes.
#[cfg(target_arch = "aarch64")]
pub(crate) fn can_unwind_from(context: &libc::ucontext_t) -> bool {
    /// `mov x8, #SYS_rt_sigreturn`, by which the unwinder recognises that code too.
    const RETURN_FROM_SIGNAL: u32 = 0xd280_1168;
    // SAFETY: the thread was about to execute this instruction, and executable memory is readable.
    unsafe { *(context.uc_mcontext.pc as *const u32) != RETURN_FROM_SIGNAL }
}

/// The C library has an unwind table for the return from a handler.
#[cfg(target_arch = "x86_64")]
pub(crate) fn can_unwind_from(_: &libc::ucontext_t) -> bool {
    true
}

/// Whether a signal has interrupted the breakpoint of a line at a moment when a `Backtrace` would crash. Call it as
/// [`CallStack::capture`], in the handler that has this context.
pub(crate) fn is_hidden_by_breakpoint(context: &libc::ucontext_t) -> bool {
    line_breakpoints::are_installed()
        && (!can_unwind_from(context) || CallStack::capture().positions().is_empty())
}

/// Returns 0 to ask for the next frame.
extern "C" fn add_frame(context: *mut c_void, walk: *mut c_void) -> c_int {
    let mut was_interrupted = 0;
    // SAFETY: the unwinder passes its own context, and the data that `capture` gave it.
    let (address, Walk { stack, code, frames }) =
        unsafe { (_Unwind_GetIPInfo(context, &mut was_interrupted), &mut *walk.cast::<Walk>()) };
    if was_interrupted != 0 {
        // The frames so far were those of the handler.
        stack.depth = 0;
    }
    if code.contains(&address) {
        stack.positions[stack.depth] = ((address - code.start) / GRAIN) as u32;
        stack.depth += 1;
    }
    *frames += 1;
    // The unwinder would assume that the replaced instruction has run. If that is a `push`, it would crash.
    let hides_caller = was_interrupted != 0 && line_breakpoints::may_follow_breakpoint(address);
    if hides_caller || *frames == FRAMES_MAX {
        stack.depth = 0;
        return 1;
    }
    c_int::from(stack.depth == DEPTH_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Calls itself `calls` times, and returns the number of frames that a walk then visits without recording any.
    fn foreign_frames_below(calls: usize) -> usize {
        if calls > 0 {
            // The result is used after the call, so that each call keeps its frame.
            return std::hint::black_box(foreign_frames_below(calls - 1));
        }
        let stack = CallStack { positions: [0; DEPTH_MAX], depth: 0 };
        let mut walk = Walk { stack, code: 0..0, frames: 0 };
        // SAFETY: as in `capture`.
        unsafe { _Unwind_Backtrace(add_frame, ptr::from_mut(&mut walk).cast()) };
        walk.frames
    }

    #[test]
    fn a_walk_ends_even_if_it_records_no_frame() {
        assert_eq!(foreign_frames_below(10 * FRAMES_MAX), FRAMES_MAX);
    }
}
