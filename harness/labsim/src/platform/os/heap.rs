//! The process's one [`Arena`], which is the heap of each of its runs in turn.
//!
//! Invariant: only the holder of the baton uses it. If one of its blocks is freed outside the run, it is not
//! reused, because the process is about to end.

use std::alloc::Layout;
use std::cell::UnsafeCell;

use super::arena::{self, Arena, Full};

struct Shared(UnsafeCell<Arena>);

// SAFETY: see the invariant at the head of this file.
unsafe impl Sync for Shared {}

static ARENA: Shared = Shared(UnsafeCell::new(Arena::new()));

/// Sets the limit for the run that is about to start.
pub(crate) fn set_limit(bytes: usize) {
    // SAFETY: no run is in progress, so no other thread uses the arena.
    unsafe { (*ARENA.0.get()).limit = bytes };
}

/// The memory limit of the current run.
pub(crate) fn limit() -> usize {
    // SAFETY: the limit was set before the run started and does not change.
    unsafe { (*ARENA.0.get()).limit }
}

/// The size of the run's heap in bytes.
///
/// # Safety
/// The calling thread holds the baton.
pub(crate) unsafe fn in_use() -> usize {
    // SAFETY: the caller's promise.
    unsafe { (*ARENA.0.get()).in_use }
}

/// The maximum size of the heap of the last run in bytes; 0 if the program does not use
/// [`Alloc`](crate::Alloc).
pub(crate) fn peak() -> usize {
    // SAFETY: the run is over.
    unsafe { (*ARENA.0.get()).peak }
}

/// # Safety
/// The calling thread holds the baton.
#[inline]
pub(crate) unsafe fn allocate(layout: Layout) -> Result<*mut u8, Full> {
    // SAFETY: the caller's promise.
    unsafe { (*ARENA.0.get()).allocate(layout) }
}

/// # Safety
/// The calling thread holds the baton. `block` came from [`allocate`] with this layout and is no longer in
/// use.
#[inline]
pub(crate) unsafe fn free(block: *mut u8, layout: Layout) {
    // SAFETY: the caller's promise.
    unsafe { (*ARENA.0.get()).free(block, layout) }
}

/// The byte at this address, if it belongs to the heap.
///
/// # Safety
/// The calling thread holds the baton.
pub(crate) unsafe fn byte(address: usize) -> Option<u8> {
    // SAFETY: the caller's promise.
    arena::contains(address).then(|| unsafe { (*ARENA.0.get()).byte(address) })
}
