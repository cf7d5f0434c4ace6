//! Starts the processes of a suite, receives their results and ends them. Each system has its own way.

mod last_line;
#[cfg(target_os = "linux")]
mod linux;
// Its tests also run on Linux.
#[cfg(any(test, not(target_os = "linux")))]
#[cfg_attr(target_os = "linux", allow(unreachable_pub, reason = "only the other systems export it"))]
mod portable;

#[cfg(target_os = "linux")]
pub use linux::Running;
#[cfg(target_os = "linux")]
pub(crate) use linux::{path_of, program};
#[cfg(not(target_os = "linux"))]
pub use portable::Running;
#[cfg(not(target_os = "linux"))]
pub(crate) use portable::{path_of, program};
