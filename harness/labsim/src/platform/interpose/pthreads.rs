//! The start and end of threads: `pthread_create`, `pthread_join` and related functions.
//!
//! A thread of a run executes on a [`Carrier`], a real thread that the C library has set up. It is runnable
//! as soon as `pthread_create` is called, and begins when the scheduler first selects it.
//!
//! Invariant: a thread holds the baton while its closure and its thread-local destructors run.

use std::cell::Cell;
use std::ffi::{c_int, c_void};

use parking_lot_core::DEFAULT_PARK_TOKEN;

use super::thread_locals;
use crate::platform::give_up::{NO_THREAD, give_up};
use crate::platform::os::carrier::{Carrier, Create, Start};
use crate::platform::os::raw::{self, PAGE, real};
use crate::platform::runtime::runtime_ops::Inside;
use crate::platform::runtime::scope::Scope;
use crate::platform::runtime::state::Runtime;
use crate::platform::runtime::thread::Thread;
use crate::sim::ids::{FIRST, ThreadId};
use crate::sim::scheduler::{State, Waiting};

/// The stack size if a program does not set one. glibc derives the same from the usual limit.
const DEFAULT_STACK: usize = 8 << 20;

thread_local! {
    static FIRST_OF: Cell<Option<&'static Runtime>> = const { Cell::new(None) };
}

/// Makes the next thread created by the calling thread, which is outside any run, the first thread of
/// `runtime`.
pub(crate) fn adopt_next(runtime: &'static Runtime) {
    FIRST_OF.set(Some(runtime));
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn pthread_create(
    out: *mut libc::pthread_t,
    attributes: *const libc::pthread_attr_t,
    start: Start,
    argument: *mut c_void,
) -> c_int {
    if let Some(inside) = Inside::enter() {
        let runtime = inside.runtime();
        // SAFETY: the caller's attributes.
        let size = unsafe { stack_size(attributes) };
        let idle = runtime.idle.borrow_mut().take(size);
        let create = || {
            inside.claim_carrier(size);
            Carrier::create(runtime.kind, false, size)
        };
        let carrier = match idle.map_or_else(create, Ok) {
            Ok(carrier) => carrier,
            Err(error) => return error,
        };
        let id = inside.spawn();
        // SAFETY: the caller's place for the handle.
        unsafe { *out = runtime.begin(id, carrier, start, argument) };
        inside.note_start(id);
        inside.offer();
        return 0;
    }
    if let Some(runtime) = FIRST_OF.take() {
        // SAFETY: as above.
        match Carrier::create(runtime.kind, true, unsafe { stack_size(attributes) }) {
            // SAFETY: as above.
            Ok(carrier) => unsafe {
                *out = runtime.begin(runtime.spawn_first(), carrier, start, argument);
                carrier.baton.start();
                return 0;
            },
            Err(error) => return error,
        }
    }
    let real = real!(pthread_create: Create);
    // SAFETY: the caller's arguments, passed on.
    let error = unsafe { real(out, attributes, start, argument) };
    if error == libc::EAGAIN {
        give_up(NO_THREAD);
    }
    error
}

/// # Safety
/// `attributes` is null or points to valid attributes.
unsafe fn stack_size(attributes: *const libc::pthread_attr_t) -> usize {
    let mut size = DEFAULT_STACK;
    if !attributes.is_null() {
        // SAFETY: the caller's promise.
        unsafe { libc::pthread_attr_getstacksize(attributes, &mut size) };
    }
    size
}

impl Runtime {
    /// Puts a thread on an idle carrier. Returns its handle for libc's functions.
    fn begin(
        &'static self,
        id: ThreadId,
        carrier: &'static Carrier,
        start: Start,
        argument: *mut c_void,
    ) -> libc::pthread_t {
        let thread = Thread::new(id, self, carrier);
        self.threads.borrow_mut().push(thread);
        let pthread = carrier.pthread.get();
        self.pthreads.borrow_mut().insert(pthread, id);
        carrier.load(Box::new(move || execute(thread, start, argument)));
        pthread
    }

    /// Releases a thread that has ended and that no one will join. Its carrier can then execute another one.
    pub(crate) fn forget(&self, thread: &Thread) {
        let carrier = thread.carrier;
        self.pthreads.borrow_mut().remove(&carrier.pthread.get());
        self.idle.borrow_mut().give_back(carrier);
    }

    /// The thread with this handle of libc.
    pub(crate) fn by_handle(&self, pthread: libc::pthread_t) -> Option<&'static Thread> {
        let id = self.pthreads.borrow().get(&pthread).copied();
        id.map(|id| self.thread(id))
    }
}

/// Executes a thread of a run on its carrier, from start to end. Returns on the carrier's next turn.
fn execute(thread: &'static Thread, start: Start, argument: *mut c_void) {
    Thread::set_current(Some(thread));
    thread.inside.set(true);
    let inside = Inside { thread };
    if thread.id == FIRST {
        inside.first();
    } else {
        inside.resumed();
    }
    drop(inside);
    join_parking_lot();

    thread.result.set(start(argument));
    thread_locals::run_destructors(thread);

    thread.inside.set(true);
    Inside { thread }.finish();
    thread_locals::reset();
}

/// Registers the calling thread with `parking_lot`, which would otherwise do so when the thread first waits
/// for a lock. All locks of a process share one table. If it becomes too small for the number of threads,
/// `parking_lot` rebuilds it, and no thread can use it in the meantime. A thread preempted there, because its
/// node [stalls](crate::node::Node::set_stalls), would stop all nodes.
fn join_parking_lot() {
    /// The key chooses a bucket of the table, for which the thread may have to wait. So it is not the address of a
    /// static, which depends on the directory of the build.
    const KEY: usize = 1;
    let _shield = Scope::shield();
    // SAFETY: no lock has this address, and the closures neither panic nor park. The first one
    // returns false, so the thread does not wait.
    unsafe { parking_lot_core::park(KEY, || false, || {}, |_, _| {}, DEFAULT_PARK_TOKEN, None) };
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn pthread_join(pthread: libc::pthread_t, result: *mut *mut c_void) -> c_int {
    if let Some(inside) = Inside::enter() {
        if let Some(thread) = inside.runtime().by_handle(pthread) {
            let ended = inside.scheduler().thread(thread.id).state == State::Finished;
            if !ended {
                inside.wait(Waiting { join: Some(thread.id), ..Waiting::default() });
            }
            if !result.is_null() {
                // SAFETY: the caller's.
                unsafe { *result = thread.result.get() };
            }
            inside.runtime().forget(thread);
            return 0;
        }
    }
    let real = real!(pthread_join: unsafe extern "C" fn(libc::pthread_t, *mut *mut c_void) -> c_int);
    // SAFETY: the caller's arguments, passed on.
    unsafe { real(pthread, result) }
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn pthread_detach(pthread: libc::pthread_t) -> c_int {
    if let Some(inside) = Inside::enter() {
        let runtime = inside.runtime();
        if let Some(thread) = runtime.by_handle(pthread) {
            thread.detached.set(true);
            if inside.scheduler().thread(thread.id).state == State::Finished {
                runtime.forget(thread);
            }
            return 0;
        }
    }
    let real = real!(pthread_detach: unsafe extern "C" fn(libc::pthread_t) -> c_int);
    // SAFETY: the caller's arguments, passed on.
    unsafe { real(pthread) }
}

/// The standard library asks for the stack and the guard page of a new thread, to distinguish a stack
/// overflow from other faults, and panics if there is none. Our stacks have a guard page, but libc does not
/// know about it.
///
/// The standard library then stores the answer in a table under a *spin* lock, and allocates while it holds
/// the lock. If the thread were preempted there, the next new thread would spin for ever. So it is not
/// preempted until [`sigaltstack`], which is called next, or, if the program itself called this function,
/// until it waits.
///
/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn pthread_getattr_np(
    pthread: libc::pthread_t,
    attributes: *mut libc::pthread_attr_t,
) -> c_int {
    type Function = unsafe extern "C" fn(libc::pthread_t, *mut libc::pthread_attr_t) -> c_int;
    if let Some(thread) = Thread::current().filter(|thread| thread.carrier.pthread.get() == pthread) {
        let stack = thread.carrier.stack;
        thread.registering.set(true);
        // SAFETY: the caller's attributes, to be initialised.
        return unsafe {
            libc::pthread_attr_init(attributes);
            libc::pthread_attr_setstack(attributes, stack.start as *mut c_void, stack.size);
            libc::pthread_attr_setguardsize(attributes, PAGE)
        };
    }
    let real = real!(pthread_getattr_np: Function);
    // SAFETY: the caller's arguments, passed on.
    unsafe { real(pthread, attributes) }
}

/// # Safety
/// As in libc.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn sigaltstack(new: *const libc::stack_t, old: *mut libc::stack_t) -> c_int {
    if let Some(thread) = Thread::current() {
        thread.registering.set(false);
    }
    // SAFETY: the caller's arguments, passed on.
    let result = unsafe { raw::syscall(libc::SYS_sigaltstack, [new as usize, old as usize, 0, 0, 0, 0]) };
    raw::with_errno(result) as c_int
}
