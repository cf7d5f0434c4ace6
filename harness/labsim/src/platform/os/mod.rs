//! Mechanisms that depend on the kernel, the processor, the compiler or a library's memory layout. They know
//! nothing of runs.
//!
//! [`unlock_points`] and [`lock_layout`] rely on details that no interface guarantees. If they find
//! nothing, the run continues without them, and its report has a [`Limitation`](crate::Limitation).

pub(super) mod arena;
pub(super) mod backtrace;
pub(super) mod call_stack;
pub(super) mod carrier;
pub(super) mod handover;
pub(super) mod heap;
pub(super) mod line_breakpoints;
pub(super) mod line_table;
pub(super) mod lock_layout;
mod machine_code;
pub(super) mod raw;
#[cfg(target_arch = "x86_64")]
mod read_sites;
pub(super) mod signal_heap;
pub(super) mod slowness;
mod stack_top;
#[cfg(target_arch = "x86_64")]
mod unlock_breakpoints;
#[cfg(target_arch = "aarch64")]
mod unlock_calls;
pub(super) mod unlock_points;
