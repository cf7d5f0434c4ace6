//! Starts a thread's frames at a fixed distance from the top of its stack.
//!
//! The C library keeps its record of a thread and the thread-locals at the top of the stack, and their size depends on
//! its version. All variables below would move with that size. But the address of a `parking_lot` lock determines its
//! queue, so a seed from the grader would give another run on a newer system.

use std::ffi::c_void;

/// The room for the C library's data, which takes about 5 KiB. Pages that it leaves untouched cost no memory.
#[cfg(target_arch = "x86_64")]
const RESERVED: usize = 32 << 10;
/// A smaller stack cannot spare [`RESERVED`] bytes.
#[cfg(target_arch = "x86_64")]
const STACK_MIN: usize = 8 * RESERVED;

pub(super) type Function = extern "C" fn(*mut c_void);

// fn(argument: rdi, function: rsi, stack pointer: rdx). The directives let backtraces and debuggers pass this frame.
#[cfg(target_arch = "x86_64")]
std::arch::global_asm!(
    ".pushsection .text.labsim_stack_top,\"ax\",@progbits",
    ".globl __labsim_call_at",
    ".hidden __labsim_call_at",
    ".type __labsim_call_at, @function",
    "__labsim_call_at:",
    ".cfi_startproc",
    "push rbp",
    ".cfi_def_cfa_offset 16",
    ".cfi_offset rbp, -16",
    "mov rbp, rsp",
    ".cfi_def_cfa_register rbp",
    "mov rsp, rdx",
    "call rsi",
    "leave",
    ".cfi_def_cfa rsp, 8",
    "ret",
    ".cfi_endproc",
    ".size __labsim_call_at, . - __labsim_call_at",
    ".popsection",
);

/// Calls `function` further down on the calling thread's stack, which has `size` bytes from the page at `start` up. If
/// there is no room for that, calls it as usual.
#[cfg(target_arch = "x86_64")]
pub(super) fn call_below_reserve(start: usize, size: usize, function: Function, argument: *mut c_void) {
    /// More than this function's own frame.
    const MARGIN: usize = 1 << 10;
    unsafe extern "C" {
        fn __labsim_call_at(argument: *mut c_void, function: Function, stack_pointer: usize);
    }
    let (top, here) = (start + size, (&raw const argument).addr());
    if size < STACK_MIN || !(top - RESERVED + MARGIN..top).contains(&here) {
        return function(argument);
    }
    // SAFETY: the new stack pointer is aligned, and in the unused part of this thread's own stack.
    unsafe { __labsim_call_at(argument, function, top - RESERVED) }
}

/// On this processor, the addresses still depend on the C library.
#[cfg(not(target_arch = "x86_64"))]
pub(super) fn call_below_reserve(_start: usize, _size: usize, function: Function, argument: *mut c_void) {
    function(argument);
}
