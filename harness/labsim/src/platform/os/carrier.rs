//! Carriers: the kernel threads that execute the threads of a run, one after the other, each with its stack.
//!
//! Creating a kernel thread, with its part of the C library, costs as much as hundreds of switches. So when
//! its thread has ended, it is kept for another one, with the same stack and the same thread-locals, which
//! are reset first.
//!
//! Locks may be on stacks, and a lock's address determines the queue it shares with others. Thread-locals are
//! at the top of a stack. So the kernel's address randomisation must not affect either: the addresses of
//! stacks are the same in every run, in the order in which the stacks are first needed.
//!
//! Invariant: the thread of an idle carrier has ended, and was joined or detached. So nothing refers to its
//! stack or its `pthread_t` any more, and only the run determines when the carrier is used again.

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::io;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::atomic::{AtomicI32, AtomicUsize, Ordering};

use super::handover::{Baton, Kind};
use super::raw::{self, PAGE, real};
use super::stack_top::call_below_reserve;
use crate::platform::give_up::{NO_MEMORY, NO_THREAD, give_up};

/// Far from the addresses where the kernel puts executables (0x55..), libraries and stacks (0x7f..) on
/// x86_64. Some kernels for aarch64 give a process only 39 bits of address space, with executables from
/// 0x55_.. on.
const BASE: usize = if cfg!(target_arch = "aarch64") { 0x20_0000_0000 } else { 0x1800_0000_0000 };

pub(crate) type Start = extern "C" fn(*mut c_void) -> *mut c_void;
pub(crate) type Create =
    unsafe extern "C" fn(*mut libc::pthread_t, *const libc::pthread_attr_t, Start, *mut c_void) -> c_int;

/// Executes one thread from start to end. It returns when its carrier gets its next turn and can execute
/// another thread.
pub(crate) type ThreadBody = Box<dyn FnOnce()>;

/// One kernel thread. Its record is never freed.
pub(crate) struct Carrier {
    pub(crate) baton: Baton,
    pub(crate) stack: Stack,
    pub(crate) pthread: Cell<libc::pthread_t>,
    pub(crate) kernel_id: AtomicI32,
    kind: Kind,
    /// Whether it executes the first thread of a run.
    is_first: bool,
    /// The next thread, from its creation until it begins.
    next: Cell<Option<ThreadBody>>,
}

// SAFETY: the holder of a run's baton uses the cells. Before there is a baton, the creator of the carrier
// uses them, and then the carrier itself; its baton orders the two.
unsafe impl Sync for Carrier {}

impl Carrier {
    /// Creates a kernel thread that waits for its first turn. The error is an `errno`.
    pub(crate) fn create(kind: Kind, is_first: bool, stack_size: usize) -> Result<&'static Carrier, c_int> {
        let stack = Stack::map(stack_size).inspect_err(|_| give_up(NO_MEMORY)).map_err(|_| libc::EAGAIN)?;
        let carrier: &'static Carrier = Box::leak(Box::new(Carrier {
            baton: Baton::default(),
            stack,
            pthread: Cell::new(0),
            kernel_id: AtomicI32::new(0),
            kind,
            is_first,
            next: Cell::new(None),
        }));
        let real = real!(pthread_create: Create);
        let mut attributes = MaybeUninit::uninit();
        let mut pthread = 0;
        // SAFETY: the attributes are initialised before use; the stack is unused; the carrier lives for ever.
        let error = unsafe {
            libc::pthread_attr_init(attributes.as_mut_ptr());
            libc::pthread_attr_setstack(attributes.as_mut_ptr(), stack.start as *mut c_void, stack.size);
            let error =
                real(&mut pthread, attributes.as_ptr(), begin, ptr::from_ref(carrier).cast_mut().cast());
            libc::pthread_attr_destroy(attributes.as_mut_ptr());
            error
        };
        if error != 0 {
            give_up(NO_THREAD);
            // SAFETY: the stack is not in use.
            unsafe { libc::munmap(stack.start as *mut c_void, stack.size) };
            return Err(error);
        }
        carrier.pthread.set(pthread);
        Ok(carrier)
    }

    /// Sets the next thread. It begins when the carrier gets its turn.
    pub(crate) fn load(&self, body: ThreadBody) {
        self.next.set(Some(body));
    }

    /// Ends the kernel thread of an idle carrier and frees everything except its stack. The run must be over.
    fn dismiss(&self) {
        let real = real!(pthread_detach: unsafe extern "C" fn(libc::pthread_t) -> c_int);
        // SAFETY: created joinable and never joined.
        unsafe { real(self.pthread.get()) };
        self.baton.dismiss(self.kind);
    }
}

/// The first function of a carrier's kernel thread.
extern "C" fn begin(carrier: *mut c_void) -> *mut c_void {
    // SAFETY: `create` passes a carrier.
    let Stack { start, size } = unsafe { (*carrier.cast::<Carrier>()).stack };
    call_below_reserve(start, size, carry, carrier);
    ptr::null_mut()
}

/// Executes the threads of a carrier, on its own stack.
extern "C" fn carry(carrier: *mut c_void) {
    // SAFETY: `begin` passes a carrier.
    let carrier: &'static Carrier = unsafe { &*carrier.cast() };
    carrier.kernel_id.store(raw::thread_id(), Ordering::Relaxed);
    if carrier.is_first || carrier.kind == Kind::Futex {
        give_alternate_stack();
    }
    if carrier.is_first {
        carrier.baton.await_start(carrier.kind);
    } else {
        carrier.baton.first_turn(carrier.kind);
    }
    // A dismissed carrier is resumed without a thread.
    while let Some(body) = carrier.next.take() {
        body();
    }
}

/// Runs `body` on a kernel thread that belongs to no run. Unlike `std::thread`, this works after a fork: it takes no
/// lock of the standard library, and does not reuse the stack of a thread that the fork has left behind.
pub(crate) fn spawn_outside(body: ThreadBody) -> io::Result<()> {
    const SIZE: usize = 1 << 20;
    extern "C" fn start(body: *mut c_void) -> *mut c_void {
        // SAFETY: `spawn_outside` passes this box to one thread.
        (unsafe { Box::from_raw(body.cast::<ThreadBody>()) })();
        ptr::null_mut()
    }
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE | libc::MAP_STACK;
    let (mut attributes, mut pthread) = (MaybeUninit::uninit(), 0);
    let real = real!(pthread_create: Create);
    // SAFETY: the stack is new memory that is never freed, and the attributes are initialised before use.
    let error = unsafe {
        let stack = libc::mmap(ptr::null_mut(), SIZE, libc::PROT_READ | libc::PROT_WRITE, flags, -1, 0);
        if stack == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        libc::pthread_attr_init(attributes.as_mut_ptr());
        libc::pthread_attr_setstack(attributes.as_mut_ptr(), stack, SIZE);
        let error = real(&mut pthread, attributes.as_ptr(), start, Box::into_raw(Box::new(body)).cast());
        libc::pthread_attr_destroy(attributes.as_mut_ptr());
        error
    };
    if error == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(error)) }
}

/// Gives the calling kernel thread, which executes threads of a run, a stack for signal handlers. It is large
/// enough to record the stack that has overflowed. The standard library sees that it exists and does not
/// create one per thread. Such a stack would belong to the kernel thread only until its next thread, or until
/// its end.
fn give_alternate_stack() {
    const SIZE: usize = 64 << 10;
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE | libc::MAP_STACK;
    // SAFETY: new memory, never freed, with an inaccessible page below it. Without this stack, or if the
    // kernel refuses it, an overflow ends the process with a signal.
    unsafe {
        let start = libc::mmap(ptr::null_mut(), PAGE + SIZE, libc::PROT_NONE, flags, -1, 0);
        if start == libc::MAP_FAILED {
            return give_up(NO_MEMORY);
        }
        let start = start.add(PAGE);
        libc::mprotect(start, SIZE, libc::PROT_READ | libc::PROT_WRITE);
        let stack = libc::stack_t { ss_sp: start, ss_flags: 0, ss_size: SIZE };
        raw::syscall(libc::SYS_sigaltstack, [ptr::from_ref(&stack) as usize, 0, 0, 0, 0, 0]);
    }
}

/// The idle carriers of a run. The last idle one with the right stack size is used first.
#[derive(Default)]
pub(crate) struct Idle(Vec<&'static Carrier>);

impl Idle {
    pub(crate) fn take(&mut self, stack_size: usize) -> Option<&'static Carrier> {
        let at =
            self.0.iter().rposition(|carrier| carrier.stack.size == stack_size.next_multiple_of(PAGE))?;
        Some(self.0.remove(at))
    }

    pub(crate) fn give_back(&mut self, carrier: &'static Carrier) {
        self.0.push(carrier);
    }

    /// Ends all idle carriers. The run must be over.
    pub(crate) fn dismiss(&mut self) {
        self.0.drain(..).for_each(Carrier::dismiss);
    }
}

/// A stack with `size` usable bytes from `start` up. The page below it is never mapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stack {
    pub(crate) start: usize,
    pub(crate) size: usize,
}

// A process has one run at a time. The stacks of a later run are above those of earlier ones.
static NEXT: AtomicUsize = AtomicUsize::new(BASE);

impl Stack {
    /// Whether an address lies among the stacks, which includes the unmapped page below each.
    pub(crate) fn is_among_all(address: usize) -> bool {
        (BASE..NEXT.load(Ordering::Relaxed)).contains(&address)
    }

    fn map(size: usize) -> io::Result<Stack> {
        let size = size.next_multiple_of(PAGE);
        let start = NEXT.fetch_add(PAGE + size, Ordering::Relaxed) + PAGE;
        let flags = libc::MAP_PRIVATE
            | libc::MAP_ANONYMOUS
            | libc::MAP_NORESERVE
            | libc::MAP_STACK
            | libc::MAP_FIXED_NOREPLACE;
        let access = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: with NOREPLACE, the kernel refuses an address that is already in use.
        let got = unsafe { libc::mmap(start as *mut _, size, access, flags, -1, 0) };
        if got as usize == start { Ok(Stack { start, size }) } else { Err(io::Error::last_os_error()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stacks_lie_side_by_side_with_a_page_between_them() {
        let a = Stack::map(10_000).expect("a stack");
        assert_eq!(a.size, 10_000_usize.next_multiple_of(PAGE));
        let b = Stack::map(10_000).expect("a stack");
        assert!(b.start >= a.start + a.size + PAGE, "{a:?} {b:?}");
        // SAFETY: only queries addresses.
        let mapped = |address: usize| unsafe {
            let mut resident = 0u8;
            libc::mincore(address as *mut _, 1, &mut resident) == 0
        };
        for stack in [a, b] {
            assert!(mapped(stack.start) && mapped(stack.start + stack.size - PAGE));
            assert!(!mapped(stack.start - PAGE), "an overflow must fault");
        }
    }
}
