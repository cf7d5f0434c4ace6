//! The facts that this process keeps about code that does not end.
//!
//! A busy loop is known to be endless only after seconds of CPU time, and one mistake puts most runs of most tests into
//! the same loop. So the first run pays the whole limit, and leaves hashes of the call stacks that it had in the loop.
//! A later run is stopped much sooner, but only while it has one of these stacks. All other code keeps the whole limit,
//! and so does all code of a program in which no run has reached a limit.
#![cfg_attr(not(simulated), allow(dead_code, reason = "only runs in virtual time are sampled"))]

use std::sync::atomic::AtomicUsize;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use crate::sim::known_loops::KnownLoops;

/// Stands among the known loops if a run has reached its limit for outside waits. Later runs then get as little time
/// for such waits as for a known loop.
pub(crate) const KNOWN_WAIT: u64 = 1;
/// Stands among them if a run has reached its limit of threads. The hash of the location that started them does too.
pub(crate) const KNOWN_EXCESS: u64 = 2;

/// The number of [copies](crate::what_if) of this process's run that have reached a limit.
pub(crate) static RUNAWAY_COPIES: AtomicUsize = AtomicUsize::new(0);

/// The loops that this process has found, and those that it was told of when it started.
pub(crate) fn known_loops() -> MutexGuard<'static, KnownLoops> {
    static KNOWN: LazyLock<Mutex<KnownLoops>> = LazyLock::new(Mutex::default);
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}
