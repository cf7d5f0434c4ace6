//! The global allocator: threads of a run allocate from the run's arena, and everything else from the system.

use std::alloc::{GlobalAlloc, Layout, System};
use std::ptr;

use crate::platform::give_up::{NO_MEMORY, give_up};
use crate::platform::os::arena::{self, Arena, Full};
use crate::platform::os::{heap, signal_heap};
use crate::platform::runtime::runtime_ops::Inside;
use crate::platform::runtime::state::Ending;
use crate::platform::runtime::thread::Thread;

/// Gives the heap of a run the same addresses in every process, enforces its memory limit, and lets the
/// schedule preempt threads where they allocate. Install it in the test binary:
///
/// ```
/// #[global_allocator]
/// static ALLOC: labsim::Alloc = labsim::Alloc;
/// ```
///
/// Without it, only these three features are missing. Threads outside a run use [`System`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Alloc;

/// The calling thread, if its allocations belong to the run, and not to the runtime or an observer.
///
/// Those with which the standard library registers a new thread do not belong to it. They depend on the host: the table
/// also has the main thread, but only if `/proc` is there.
#[inline]
fn in_run() -> Option<&'static Thread> {
    let thread = Thread::current()?;
    (!thread.inside.get() && thread.quiet.get() == 0 && !thread.registering.get()).then_some(thread)
}

// SAFETY: a block comes from the arena, the signal heap or the system. Its address shows which one, and it
// goes back there, if it is freed at all.
unsafe impl GlobalAlloc for Alloc {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        match in_run() {
            Some(thread) => allocate(thread, layout),
            // SAFETY: the caller's layout.
            None if !signal_heap::is_open() => granted(unsafe { System.alloc(layout) }, layout.size()),
            None => signal_heap::allocate(layout),
        }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if arena::contains(block as usize) {
            if Thread::current().is_some() {
                // SAFETY: the holder of the baton frees a block of the arena.
                unsafe { heap::free(block, layout) };
            }
        } else if !signal_heap::contains(block as usize) {
            // SAFETY: the block is neither from the arena nor from the signal heap, so it is from the system.
            unsafe { System.dealloc(block, layout) };
        }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller's block and layout; a new block is at least `size` long.
        unsafe {
            let in_arena = arena::contains(block as usize);
            if in_arena && Arena::fits(layout, size) {
                return block;
            }
            let is_from_system = !in_arena && !signal_heap::contains(block as usize);
            if is_from_system && in_run().is_none() && !signal_heap::is_open() {
                return granted(System.realloc(block, layout, size), size);
            }
            let new = self.alloc(Layout::from_size_align_unchecked(size, layout.align()));
            if !new.is_null() {
                ptr::copy_nonoverlapping(block, new, layout.size().min(size));
                self.dealloc(block, layout);
            }
            new
        }
    }
}

fn allocate(thread: &'static Thread, layout: Layout) -> *mut u8 {
    let countdown = &thread.runtime.countdown;
    countdown.set(countdown.get() - 1);
    if countdown.get() == 0 {
        if let Some(inside) = Inside::enter() {
            inside.offer_at_allocation();
        }
    }
    // SAFETY: the calling thread holds the baton.
    match unsafe { heap::allocate(layout) } {
        Ok(block) => {
            if thread.runtime.watches {
                // SAFETY: the block is new, so it has no contents yet.
                unsafe { thread.runtime.lock_holders.forget(block, layout.size()) };
            }
            block
        }
        Err(full) => exhausted(full),
    }
}

/// Passes on the system's answer to a request for `size` bytes. A refusal ends the run without a verdict, unless the
/// request is so large that it comes from a wrong computation.
#[inline]
fn granted(block: *mut u8, size: usize) -> *mut u8 {
    const PLAUSIBLE_MAX: usize = 4 << 30;
    if block.is_null() && size <= PLAUSIBLE_MAX {
        give_up(NO_MEMORY);
    }
    block
}

#[cold]
fn exhausted(full: Full) -> *mut u8 {
    match (full, Inside::enter()) {
        (Full::Limit, Some(inside)) => inside.end_here(Ending::Memory),
        (Full::Region, _) => give_up(NO_MEMORY),
        _ => {}
    }
    // The standard library reports this and aborts.
    ptr::null_mut()
}
