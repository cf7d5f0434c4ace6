//! Makes a program's real threads follow the decisions of the [simulation](crate::sim). This needs Linux on
//! x86_64 or aarch64 with a shared glibc; elsewhere, `real_time_fallback` has the same functions.
//!
//! The layers, from the bottom up. Each uses only those before it:
//!
//! 1. `os`: mechanisms that depend on the kernel, the processor or a library's memory layout.
//! 2. `runtime`: the state of one run, and the operations of its threads.
//! 3. `interpose`: the replaced allocator and functions of libc, through which a program enters the runtime.
//! 4. `run` starts a run and reports its result, and `what_if` asks a copy of it.

pub(crate) mod give_up;
pub(crate) mod print_listener;
pub(crate) mod real_time;
pub(crate) mod runaway;

#[cfg(not(simulated))]
mod real_time_fallback;
#[cfg(not(simulated))]
pub use real_time_fallback::*;

#[cfg(simulated)]
mod interpose;
#[cfg(simulated)]
mod os;
#[cfg(simulated)]
mod run;
#[cfg(simulated)]
mod runtime;
#[cfg(simulated)]
mod what_if;

#[cfg(simulated)]
pub use interpose::alloc::Alloc;
#[cfg(simulated)]
pub(crate) use {
    interpose::syscalls::end_rather_than_wait,
    os::arena::populate,
    os::raw::cpu_with_children,
    run::{debugged, run, unsupported},
    runtime::coverage,
    runtime::debugger::mark,
    runtime::sampling,
    runtime::scope::*,
    what_if::what_if,
};
