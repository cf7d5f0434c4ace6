//! Finds a lock from the futex at which a thread waits, and reads how it is held. This relies on the private
//! memory layouts of the standard library and of `parking_lot`.

use std::ops::Range;

use super::carrier::Stack;
use super::{heap, raw};

/// The state of a `std::sync::RwLock`. Readers wait at this word, and writers at a counter in the next one.
mod std_rw {
    /// The number of readers. A writer sets all these bits.
    pub(super) const HOLDS: u32 = (1 << 30) - 1;
    pub(super) const READERS_WAIT: u32 = 1 << 30;
    pub(super) const WRITERS_WAIT: u32 = 1 << 31;
}

/// The state of a `parking_lot::RwLock`.
mod parking_lot_rw {
    pub(super) const THREADS_WAIT: usize = 0b11;
    /// A writer sets this bit first, and then waits for the readers to leave.
    pub(super) const WRITER: usize = 0b1000;
    pub(super) const ONE_READER: usize = 0b1_0000;
    /// The record of a waiting thread has one of these: it wants to write, to read, or to read and upgrade.
    pub(super) const TOKENS: [usize; 3] = [WRITER, ONE_READER, ONE_READER | 0b100];
}

/// A word that counts more readers is not a lock.
const READERS_MAX: usize = 1024;

/// Reads the memory of the process, at any address. That takes a system call, except in the run's heap and in one
/// page of a stack.
#[derive(Default)]
struct Memory(Range<usize>);

impl Memory {
    /// For a look at the surroundings of a futex. Those of `parking_lot` are thread-locals, at the top of a stack.
    fn around(futex: usize) -> Memory {
        let page = futex & !(raw::PAGE - 1);
        if Stack::is_among_all(futex) { Memory(page..page + raw::PAGE) } else { Memory::default() }
    }

    fn read<const N: usize>(&self, address: usize) -> Option<[u8; N]> {
        let last = address.checked_add(N - 1)?;
        // SAFETY: only the holder of the baton looks at locks. A page of a stack that has held a futex stays mapped.
        unsafe {
            if self.0.contains(&address) && self.0.contains(&last) {
                Some((address as *const [u8; N]).read_volatile())
            } else if heap::byte(address).is_some() {
                Some(std::array::from_fn(|at| heap::byte(address + at).unwrap_or(0)))
            } else {
                raw::read_memory(address)
            }
        }
    }

    fn u32(&self, address: usize) -> Option<u32> {
        self.read(address).map(u32::from_ne_bytes)
    }

    fn usize(&self, address: usize) -> Option<usize> {
        self.read(address).map(usize::from_ne_bytes)
    }

    /// The four words before the futex word in `parking_lot`'s record of a waiting thread. One is the address
    /// of the lock, and one is a token that says how the thread wants to hold it.
    fn record(&self, futex: usize) -> [usize; 4] {
        if !Stack::is_among_all(futex) {
            return [0; 4];
        }
        let start = (futex & !7) - 32;
        std::array::from_fn(|at| self.usize(start + 8 * at).unwrap_or(0))
    }

    /// The words of that record that may be the address of the lock.
    fn keys(&self, futex: usize) -> impl Iterator<Item = usize> {
        self.record(futex).into_iter().filter(|address| *address >= raw::PAGE)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockKind {
    StdMutex,
    ParkingLotMutex,
    StdRwLock,
    ParkingLotRwLock,
}

/// A lock, by its address and its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lock {
    pub(crate) address: usize,
    pub(crate) kind: LockKind,
}

/// How a lock is held.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holds {
    /// A mutex is locked, or a reader-writer lock has a writer.
    pub(crate) exclusive: bool,
    pub(crate) readers: usize,
}

impl Lock {
    /// Encodes the address and the kind as one number.
    pub(crate) fn number(self) -> u64 {
        (self.address as u64) << 2 | self.kind as u64
    }

    pub(crate) fn from_number(number: u64) -> Lock {
        use LockKind::*;
        let kind = [StdMutex, ParkingLotMutex, StdRwLock, ParkingLotRwLock][number as usize & 3];
        Lock { address: (number >> 2) as usize, kind }
    }

    /// The size of its state in bytes. All of them are 0 in a free lock.
    pub(crate) fn size(self) -> usize {
        match self.kind {
            LockKind::ParkingLotMutex => 1,
            LockKind::StdMutex | LockKind::StdRwLock => 4,
            LockKind::ParkingLotRwLock => 8,
        }
    }

    pub(crate) fn is_of_std(self) -> bool {
        matches!(self.kind, LockKind::StdMutex | LockKind::StdRwLock)
    }

    /// Memory that cannot be a lock of this kind counts as a free one.
    pub(crate) fn holds(self) -> Holds {
        let (memory, address) = (Memory::default(), self.address);
        let holds = match self.kind {
            LockKind::StdMutex => memory.u32(address).map(|word| (word != 0, 0)),
            LockKind::ParkingLotMutex => memory.read(address).map(|[bits]| (bits & 1 != 0, 0)),
            LockKind::StdRwLock => memory.u32(address).map(|word| match word & std_rw::HOLDS {
                std_rw::HOLDS => (true, 0),
                readers => (false, readers as usize),
            }),
            LockKind::ParkingLotRwLock => memory
                .usize(address)
                .map(|word| (word & parking_lot_rw::WRITER != 0, word / parking_lot_rw::ONE_READER)),
        };
        let holds = holds.filter(|(_, readers)| *readers <= READERS_MAX);
        holds.map_or_else(Holds::default, |(exclusive, readers)| Holds { exclusive, readers })
    }

    /// Whether a wake at `futex` is for a thread that waits for this lock.
    pub(crate) fn is_woken_at(self, futex: usize) -> bool {
        let memory = Memory::around(futex);
        match self.kind {
            LockKind::StdMutex => futex == self.address,
            LockKind::StdRwLock => futex == self.address || futex == self.address + 4,
            LockKind::ParkingLotMutex => memory.keys(futex).any(|key| key == self.address),
            LockKind::ParkingLotRwLock => memory.keys(futex).any(|key| key & !1 == self.address),
        }
    }

    /// Whether a wake at `futex` may pass this lock to the woken thread without freeing it in between.
    pub(crate) fn may_pass_at(self, futex: usize) -> bool {
        !self.is_of_std() && Memory::around(futex).keys(futex).any(|key| key == self.address)
    }
}

/// The function in which a thread waits for a lock that it could not take at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SlowPath {
    StdMutex,
    StdRead,
    StdWrite,
    ParkingLotMutex,
    ParkingLotRwLock,
}

/// A thread's wait for a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LockWait {
    pub(crate) lock: Lock,
    /// The thread is the writer of a `parking_lot::RwLock` already, and waits for its readers to leave.
    pub(crate) for_readers: bool,
}

impl LockWait {
    /// The wait of a thread at `futex`, on this slow path.
    pub(crate) fn on_path(futex: usize, path: SlowPath) -> Option<LockWait> {
        let memory = Memory::around(futex);
        let wait = |address, kind| LockWait { lock: Lock { address, kind }, for_readers: false };
        match path {
            SlowPath::StdMutex => Some(wait(futex, LockKind::StdMutex)),
            SlowPath::StdRead => Some(wait(futex, LockKind::StdRwLock)),
            SlowPath::StdWrite => Some(wait(futex - 4, LockKind::StdRwLock)),
            SlowPath::ParkingLotMutex => {
                // The mutex is locked, and a thread waits for it.
                let key = memory.keys(futex).find(|key| memory.read(*key) == Some([3]))?;
                Some(wait(key, LockKind::ParkingLotMutex))
            }
            SlowPath::ParkingLotRwLock => {
                use parking_lot_rw::{ONE_READER, THREADS_WAIT, WRITER};
                let is_contended =
                    |word| word & THREADS_WAIT != 0 && (WRITER..READERS_MAX * ONE_READER).contains(&word);
                // A writer that waits for the readers adds 1 to the address.
                let key = memory.keys(futex).find(|key| memory.usize(key & !1).is_some_and(is_contended))?;
                Some(LockWait { for_readers: key & 1 == 1, ..wait(key & !1, LockKind::ParkingLotRwLock) })
            }
        }
    }

    /// The wait for a lock in which a thread at `futex` seems to be, judged without its stack. A thread that
    /// waits for a signal is rarely mistaken for one that waits for a lock.
    pub(crate) fn at_futex(futex: usize) -> Option<LockWait> {
        let memory = Memory::around(futex);
        let word = memory.u32(futex)?;
        // The futex word is 1 in `parking_lot`'s record of a waiting thread.
        let of_parking_lot = (word == 1).then(|| {
            let has_token = memory.record(futex).iter().any(|word| parking_lot_rw::TOKENS.contains(word));
            if has_token { SlowPath::ParkingLotRwLock } else { SlowPath::ParkingLotMutex }
        });
        let on_path = |path| LockWait::on_path(futex, path);
        of_parking_lot.and_then(on_path).or_else(|| on_path(std_path(&memory, futex, word)?))
    }
}

/// The slow path of the standard library on which a thread seems to wait at `futex`, whose value is `word`.
fn std_path(memory: &Memory, futex: usize, word: u32) -> Option<SlowPath> {
    const CONTENDED_MUTEX: u32 = 2;
    let is_rw_lock = |word: u32, waits: u32| {
        let holds = word & std_rw::HOLDS;
        word & waits != 0 && (holds == std_rw::HOLDS || (1..=READERS_MAX).contains(&(holds as usize)))
    };
    // A parked thread has this value, and so have the readers of a lock for which a writer waits too.
    if word == u32::MAX {
        return None;
    }
    if is_rw_lock(word, std_rw::READERS_WAIT) {
        return Some(SlowPath::StdRead);
    }
    // A mutex may well follow a number in which all bits are set.
    let before = memory.u32(futex - 4).filter(|before| (*before, word) != (u32::MAX, CONTENDED_MUTEX));
    if before.is_some_and(|before| is_rw_lock(before, std_rw::WRITERS_WAIT)) {
        return Some(SlowPath::StdWrite);
    }
    (word == CONTENDED_MUTEX).then_some(SlowPath::StdMutex)
}

/// Whether a thread that waits at `futex` is parked, as on a channel. The word for that is not in the run's heap,
/// so [`LockWait::at_futex`] would need a system call to find out.
///
/// # Safety
/// `futex` is the address of a valid futex word.
pub(crate) unsafe fn is_parked(futex: usize) -> bool {
    // SAFETY: the caller's promise.
    unsafe { (futex as *const u32).read_volatile() == u32::MAX }
}

/// Whether a wake at `futex` has counted up to the value of a contended mutex. The word is then the counter of
/// a `std::sync::Condvar`, because a mutex is 0 at a wake. `None` outside the heap.
pub(crate) fn is_counter_like_mutex(futex: usize) -> Option<bool> {
    // SAFETY: only the holder of the baton looks at locks.
    unsafe { heap::byte(futex) }.map(|byte| byte == 2)
}

/// Whether the record of the thread that waits at `futex` points to a mutex of `parking_lot` that has
/// waiters. If not, the record has another layout than this file expects.
pub(crate) fn is_known_record(futex: usize) -> bool {
    let memory = Memory::around(futex);
    memory.keys(futex).any(|key| matches!(memory.read(key), Some([2 | 3])))
}

/// Whether the system lets this process read its own memory safely. Without that, few locks are found.
pub(crate) fn can_read_memory() -> bool {
    let byte = 1_u8;
    raw::read_memory::<1>((&raw const byte).expose_provenance()).is_some()
}
