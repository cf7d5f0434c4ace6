//! Calls an observer when nodes rest, and abandons reads that would wait: see [`crate::sampling`].
//!
//! Invariant: a read runs on a stack of its own, which is never used again once a read on it was abandoned. So its
//! frames stay valid, as those of a thread that was stopped for good.
//!
//! Invariant: a thread is inside the runtime while it changes stacks, so that no signal handler unwinds it there. The
//! unwind tables of the C library's `swapcontext` are wrong: on aarch64, the function appears to be its own caller.

use std::cell::{Cell, OnceCell, RefCell};
use std::ffi::c_void;
use std::{mem, ptr};

use super::runtime_ops::Inside;
use super::scope::Scope;
use super::thread::Thread;
use crate::platform::os::lock_layout::{self, LockKind, LockWait};
use crate::sim::ids::{NodeId, ThreadId};
use crate::sim::scheduler::{Scheduler, State, Waiting};

/// The size of a read's stack, and of the guard at its end, which is a whole page on every processor.
const STACK_BYTES: usize = 1 << 20;
const GUARD_BYTES: usize = 64 << 10;
/// How many locks one read may free.
const LOCKS_MAX: usize = 8;
/// Each abandoned read keeps its stack, so there are no more reads after this many.
const ABANDONED_MAX: u32 = 4096;

#[derive(Default)]
pub(crate) struct Sampler {
    observer: OnceCell<Box<dyn Fn() + Send>>,
    /// The nodes that have run since all threads last waited.
    active: RefCell<Vec<NodeId>>,
    /// The threads that have not ended, among the first `listed`.
    threads: RefCell<Vec<ThreadId>>,
    listed: Cell<u32>,
    read: Cell<Option<Read>>,
    spare_stack: Cell<Option<*mut c_void>>,
    abandoned: Cell<u32>,
}

/// A read in progress.
#[derive(Clone, Copy)]
struct Read {
    /// Points to a `&mut dyn FnMut()`.
    function: *mut c_void,
    frees_locks: bool,
    caller: *const libc::ucontext_t,
}

pub(crate) fn on_rest(observer: Box<dyn Fn() + Send>) {
    if let Some(thread) = Thread::current() {
        thread.runtime.sampler.observer.get_or_init(|| observer);
    }
}

/// Notes that the calling thread has worked for its node.
pub(super) fn note_activity(inside: &Inside) {
    let sampler = &inside.runtime().sampler;
    if sampler.observer.get().is_some() && !sampler.active.borrow().contains(&inside.node()) {
        sampler.active.borrow_mut().push(inside.node());
    }
}

/// Called whenever a thread gives up its turn.
#[inline]
pub(super) fn end_turn(inside: &Inside) {
    let (runtime, thread) = (inside.runtime(), inside.thread);
    let Some(observer) = runtime.sampler.observer.get() else { return };
    note_activity(inside);
    if inside.scheduler().has_runnable() || runtime.end_of_copy.get().is_some() {
        return;
    }
    let resting = runtime.sampler.resting(&inside.scheduler());
    for node in resting {
        let _quiet = Scope::observe();
        let own = inside.scheduler().move_to(thread.id, node);
        thread.inside.set(false);
        observer();
        thread.inside.set(true);
        inside.scheduler().move_to(thread.id, own);
    }
}

impl Sampler {
    fn resting(&self, scheduler: &Scheduler) -> Vec<NodeId> {
        let (mut threads, count) = (self.threads.borrow_mut(), scheduler.threads().len() as u32);
        threads.extend((self.listed.replace(count)..count).map(ThreadId));
        threads.retain(|id| !matches!(scheduler.thread(*id).state, State::Finished | State::Crashed));
        let mut nodes = self.active.take();
        for slot in threads.iter().map(|id| scheduler.thread(*id)) {
            nodes.retain(|node| *node != slot.node || rests(slot.state));
        }
        nodes
    }
}

/// A read would join the queue of a lock of `parking_lot` without yielding first, and could not leave it again.
fn rests(state: State) -> bool {
    let State::Waiting(Waiting { futex, stalled: false, .. }) = state else { return false };
    // SAFETY: a thread waits at this word.
    let futex = futex.filter(|(address, _)| !unsafe { lock_layout::is_parked(*address) });
    futex.and_then(|(address, _)| LockWait::at_futex(address)).is_none_or(|wait| wait.lock.is_of_std())
}

pub(crate) fn try_read(function: &mut dyn FnMut(), frees_locks: bool) -> bool {
    let Some(runtime) = Thread::current().map(|thread| thread.runtime) else { return false };
    let _quiet = Scope::observe();
    let attempts = match frees_locks {
        true if runtime.end_of_copy.get().is_some() => LOCKS_MAX,
        false if runtime.sampler.abandoned.get() < ABANDONED_MAX => 1,
        _ => 0,
    };
    (0..attempts).any(|_| attempt(&runtime.sampler, function, frees_locks))
}

fn attempt(sampler: &Sampler, mut function: &mut dyn FnMut(), frees_locks: bool) -> bool {
    extern "C" fn enter() {
        let Some(thread) = Thread::current() else { return };
        let Some(read) = thread.runtime.sampler.read.get() else { return };
        thread.inside.set(false);
        // SAFETY: `attempt` keeps the closure borrowed until this stack is left.
        unsafe { (*read.function.cast::<&mut dyn FnMut()>())() };
        thread.inside.set(true);
    }
    let Some(stack) = sampler.spare_stack.take().or_else(new_stack) else { return false };
    let _inside = Inside::enter();
    // SAFETY: zeroed contexts are valid, and neither moves. The call of `swapcontext` returns once: when `enter`
    // returns, or through `before_switch`. No other code uses the stack.
    unsafe {
        let (mut caller, mut own): (libc::ucontext_t, libc::ucontext_t) = mem::zeroed();
        libc::getcontext(&mut own);
        (own.uc_stack.ss_sp, own.uc_stack.ss_size, own.uc_link) = (stack, STACK_BYTES, &raw mut caller);
        libc::makecontext(&mut own, enter, 0);
        sampler.read.set(Some(Read {
            function: (&raw mut function).cast(),
            frees_locks,
            caller: own.uc_link,
        }));
        libc::swapcontext(own.uc_link, &own);
    }
    let has_returned = sampler.read.take().is_some();
    sampler.spare_stack.set(has_returned.then_some(stack));
    has_returned
}

fn new_stack() -> Option<*mut c_void> {
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;
    // SAFETY: a new mapping, whose first bytes become the guard.
    unsafe {
        let stack =
            libc::mmap(ptr::null_mut(), STACK_BYTES, libc::PROT_READ | libc::PROT_WRITE, flags, -1, 0);
        (stack != libc::MAP_FAILED && libc::mprotect(stack, GUARD_BYTES, libc::PROT_NONE) == 0)
            .then_some(stack)
    }
}

/// Called before a thread waits, at `futex` or otherwise, yields, or wakes or starts another. Abandons the read in
/// progress, if any.
#[inline]
pub(super) fn before_switch(inside: &Inside, futex: Option<usize>) {
    let sampler = &inside.runtime().sampler;
    // To free a lock, we need the wait that follows the yields.
    let Some(read) = sampler.read.get().filter(|read| !read.frees_locks || futex.is_some()) else { return };
    if let Some(LockWait { lock, .. }) = futex.and_then(LockWait::at_futex) {
        if read.frees_locks {
            // SAFETY: this is a copy of the run, in which the holder never continues.
            unsafe { (lock.address as *mut u8).write_bytes(0, lock.size()) };
        } else if lock.kind == LockKind::StdMutex && inside.scheduler().waiter_at(lock.address).is_none() {
            // SAFETY: the futex word. The read has changed it from "locked" to "locked, and a thread waits".
            unsafe { (lock.address as *mut u32).write_volatile(1) };
        }
    }
    sampler.read.set(None);
    sampler.abandoned.set(sampler.abandoned.get() + 1);
    // SAFETY: `attempt` has saved this context, and has not returned. It leaves the runtime when it does.
    unsafe { libc::setcontext(read.caller) };
}
