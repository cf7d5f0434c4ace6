//! The runtime's record of each thread of a run, and access to that of the calling thread.

use std::cell::{Cell, RefCell};
use std::ffi::c_void;
use std::ptr;

use super::state::Runtime;
use crate::platform::os::carrier::Carrier;
use crate::sim::ids::ThreadId;

/// A thread-local destructor: function and argument.
pub(crate) type ExitCall = (unsafe extern "C" fn(*mut c_void), *mut c_void);

/// The record of one thread of a run. It is never freed, because a diagnosis may need it until the process
/// ends.
pub(crate) struct Thread {
    pub(crate) id: ThreadId,
    pub(crate) runtime: &'static Runtime,
    pub(crate) carrier: &'static Carrier,
    /// The thread is inside the runtime: replaced functions call the system, and allocations use the system's
    /// heap.
    pub(crate) inside: Cell<bool>,
    /// The number of nested scopes in which the thread is neither preempted nor stopped.
    pub(crate) shield: Cell<u32>,
    /// The number of nested scopes that only observe: see [`observe`](crate::observe).
    pub(crate) quiet: Cell<u32>,
    /// The number of nested visits to nodes. The thread does not stop with a node it visits.
    pub(crate) visits: Cell<u32>,
    /// The standard library is registering the thread's stack under a spin lock: see `pthread_getattr_np`.
    pub(crate) registering: Cell<bool>,
    /// The number of clock readings and yields since the thread last waited while time passed.
    pub(crate) polls: Cell<u32>,
    /// The number of its [bursts](super::bursts) that have ended.
    pub(crate) bursts: Cell<u32>,
    /// The maximum duration of a stall that is due at its next release of a lock, or 0.
    pub(crate) late: Cell<u64>,
    pub(crate) exit_calls: RefCell<Vec<ExitCall>>,
    /// The return value of the closure, for the thread that joins this one.
    pub(crate) result: Cell<*mut c_void>,
    /// The thread is detached: it will not be joined.
    pub(crate) detached: Cell<bool>,
}

// SAFETY: the thread itself uses the cells while it runs, and other threads only while it does not. In both
// cases, the user holds the run's baton, which orders the accesses (see `Runtime`).
unsafe impl Sync for Thread {}
// SAFETY: as above. The record does not depend on the kernel thread that created it.
unsafe impl Send for Thread {}

thread_local! {
    // Constant and without a destructor, so it can be read during the whole life of a thread.
    static CURRENT: Cell<*const Thread> = const { Cell::new(ptr::null()) };
}

impl Thread {
    pub(crate) fn new(id: ThreadId, runtime: &'static Runtime, carrier: &'static Carrier) -> &'static Thread {
        Box::leak(Box::new(Thread {
            id,
            runtime,
            carrier,
            inside: Cell::new(false),
            shield: Cell::new(0),
            quiet: Cell::new(0),
            visits: Cell::new(0),
            registering: Cell::new(false),
            polls: Cell::new(0),
            bursts: Cell::new(0),
            late: Cell::new(0),
            exit_calls: RefCell::new(Vec::new()),
            result: Cell::new(ptr::null_mut()),
            detached: Cell::new(false),
        }))
    }

    /// The record of the calling thread; `None` outside a run.
    #[inline]
    pub(crate) fn current() -> Option<&'static Thread> {
        // SAFETY: null, or set by `set_current` to a record that is never freed.
        unsafe { CURRENT.get().as_ref() }
    }

    pub(crate) fn set_current(thread: Option<&'static Thread>) {
        CURRENT.set(thread.map_or(ptr::null(), ptr::from_ref));
    }

    /// Whether the thread may be preempted at any point.
    pub(crate) fn preemptible(&self) -> bool {
        self.shield.get() == 0
            && self.quiet.get() == 0
            && !self.registering.get()
            && !std::thread::panicking()
    }
}
