//! Memory for signal handlers. A handler may have interrupted the system's allocator, which cannot be used
//! then. The memory that the handler needs to record a stack before the process ends comes from here, and is
//! never freed.

use std::alloc::Layout;
use std::cell::UnsafeCell;
use std::ptr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

const SIZE: usize = 1 << 20;

#[repr(align(4096))]
struct SignalHeap(UnsafeCell<[u8; SIZE]>);

// SAFETY: each part of it is given out only once.
unsafe impl Sync for SignalHeap {}

static MEMORY: SignalHeap = SignalHeap(UnsafeCell::new([0; SIZE]));
static USED: AtomicUsize = AtomicUsize::new(0);
static OPEN: AtomicBool = AtomicBool::new(false);

/// While this heap is open, allocations outside the run's heap use it.
pub(crate) fn open(open: bool) {
    OPEN.store(open, Ordering::Relaxed);
}

pub(crate) fn is_open() -> bool {
    OPEN.load(Ordering::Relaxed)
}

/// Returns null if this heap is used up.
pub(crate) fn allocate(layout: Layout) -> *mut u8 {
    let room = layout.size() + layout.align();
    let used = USED.fetch_add(room, Ordering::Relaxed);
    if used + room > SIZE {
        return ptr::null_mut();
    }
    (MEMORY.0.get() as usize + used).next_multiple_of(layout.align()) as *mut u8
}

pub(crate) fn contains(address: usize) -> bool {
    let start = MEMORY.0.get() as usize;
    (start..start + SIZE).contains(&address)
}
