//! Finds the threads that hold contended locks.
//!
//! A lock does not store its holder, and taking a free lock involves no call that the simulation sees. But a
//! run can be repeated. If a run fails while threads wait for locks, the addresses of these locks are known,
//! and they are the same in every run of the seed. So the seed runs again, and the state of these locks is
//! checked whenever a thread gives up its turn or wakes another. Only one thread executes at a time, so if a
//! lock has gained a holder, that thread has taken it.
//!
//! This works for `Mutex` and `RwLock` of the standard library and of `parking_lot`. Only those of
//! `parking_lot` can pass to another thread without being free in between.

use std::cell::RefCell;

use crate::platform::os::lock_layout::{Holds, Lock, LockKind, LockWait};
use crate::sim::ids::ThreadId;
use crate::sim::scheduler::Scheduler;

/// A thread that holds a lock; `None` if the lock was passed to an unknown one.
type Holder = Option<ThreadId>;

#[derive(Debug)]
struct Watched {
    lock: Lock,
    exclusive: Option<Holder>,
    /// A thread is listed once for each of its holds.
    readers: Vec<Holder>,
}

impl Watched {
    /// Attributes all changes since the last call to `me`.
    fn update(&mut self, holds: Holds, me: Holder) {
        self.exclusive = holds.exclusive.then(|| self.exclusive.unwrap_or(me));
        while self.readers.len() > holds.readers {
            let position = |holder| self.readers.iter().position(|reader| *reader == holder);
            match position(me).or_else(|| position(None)) {
                Some(at) => drop(self.readers.swap_remove(at)),
                // The memory was no lock before.
                None => self.readers = vec![None; holds.readers],
            }
        }
        self.readers.resize(holds.readers, me);
    }

    fn forget(&mut self) {
        self.exclusive = None;
        self.readers.clear();
    }

    /// The known threads that must release the lock before `wait` can end.
    fn blockers(&self, wait: LockWait) -> Vec<ThreadId> {
        // In `parking_lot`, only the writer waits for the readers. All others wait for the writer.
        let for_readers = wait.for_readers || self.lock.is_of_std();
        let exclusive = self.exclusive.iter().filter(|_| !wait.for_readers);
        exclusive.chain(self.readers.iter().filter(|_| for_readers)).flatten().copied().collect()
    }
}

/// The watched locks of a run, with their holders.
#[derive(Debug, Default)]
pub(crate) struct LockHolders(RefCell<Vec<Watched>>);

impl LockHolders {
    pub(crate) fn new(numbers: &[u64]) -> LockHolders {
        let watched =
            |number: &u64| Watched { lock: Lock::from_number(*number), exclusive: None, readers: vec![] };
        LockHolders(RefCell::new(numbers.iter().map(watched).collect()))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.borrow().is_empty()
    }

    /// Must be called when the program allocates `block`. Old contents of the memory must not look like a
    /// held lock. A new lock there could be taken before the next check, and would be attributed to the
    /// previous holder. Does not allocate.
    ///
    /// # Safety
    /// The memory is uninitialised and writable.
    pub(crate) unsafe fn forget(&self, block: *mut u8, size: usize) {
        for watched in self.0.borrow_mut().iter_mut() {
            let offset = watched.lock.address.wrapping_sub(block as usize);
            if offset < size {
                // SAFETY: bytes of the block.
                unsafe { block.add(offset).write_bytes(0, watched.lock.size().min(size - offset)) };
                watched.forget();
            }
        }
    }

    /// Must be called when `me` gives up its turn. All locks taken or released since the last switch were
    /// taken or released by `me`.
    pub(crate) fn update(&self, me: ThreadId) {
        for watched in self.0.borrow_mut().iter_mut() {
            watched.update(watched.lock.holds(), Some(me));
        }
    }

    /// Must be called when `me` is about to wake the thread that waits at `futex`, because `me` may pass a
    /// lock to it.
    pub(crate) fn update_at_wake(&self, scheduler: &RefCell<Scheduler>, me: ThreadId, futex: usize) {
        if self.is_empty() {
            return;
        }
        self.update(me);
        for watched in self.0.borrow_mut().iter_mut().filter(|watched| watched.lock.may_pass_at(futex)) {
            if watched.lock.kind == LockKind::ParkingLotRwLock {
                // It may pass to several readers and a writer at once, which are woken one after the other.
                watched.forget();
                watched.update(watched.lock.holds(), None);
            } else if watched.exclusive == Some(Some(me)) {
                // If the mutex were not passed on, it would be free now, because it is released before the
                // wake. A thread that is only about to wait may also receive it, but is not known yet.
                watched.exclusive = Some(scheduler.borrow().waiter_at(futex));
            }
        }
    }

    /// The threads that hold any of the locks.
    pub(crate) fn holders(&self) -> Vec<ThreadId> {
        let all = self.0.borrow();
        all.iter().flat_map(|it| it.exclusive.iter().chain(&it.readers)).flatten().copied().collect()
    }

    /// The known threads that must release a lock before `wait` can end.
    pub(crate) fn blockers(&self, wait: LockWait) -> Vec<ThreadId> {
        let all = self.0.borrow();
        all.iter().find(|it| it.lock == wait.lock).map_or_else(Vec::new, |it| it.blockers(wait))
    }

    /// Whether `thread` holds `lock` for reading.
    pub(crate) fn reads(&self, thread: ThreadId, lock: Lock) -> bool {
        self.0.borrow().iter().any(|it| it.lock == lock && it.readers.contains(&Some(thread)))
    }

    /// As `blockers`, for the wait in which a thread at `futex` seems to be.
    pub(crate) fn blockers_at(&self, futex: usize) -> Vec<ThreadId> {
        // A reader of the standard library may look like a parked thread.
        let as_reader =
            LockWait { lock: Lock { address: futex, kind: LockKind::StdRwLock }, for_readers: false };
        self.blockers(LockWait::at_futex(futex).unwrap_or(as_reader))
    }
}
