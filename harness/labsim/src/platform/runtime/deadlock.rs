//! Finds threads that wait for each other's locks in a cycle, or for a lock they hold themselves. They
//! wait for ever, even if other threads continue.
//!
//! This takes two runs of a seed, because the first run does not know which thread holds a lock (see
//! [`lock_holders`](super::lock_holders)). The first run stops when a thread has waited for a lock
//! for long, which does not prove a deadlock. The second run watches the locks that threads were waiting
//! for at that time. It fails if there is a cycle. If not, it continues as if the first run had never
//! stopped. There is no third run: if such a run later deadlocks on other locks, only the usual limits end
//! it.

use std::cell::Cell;

use rustc_hash::FxHashMap;

use super::lock_holders::LockHolders;
use crate::platform::os::lock_layout::{Lock, LockWait};
use crate::sim::ids::{Nanos, ThreadId};
use crate::sim::scheduler::Scheduler;

/// How long each thread of a cycle must have waited before the run fails. Shorter waits do not stop the first
/// run either.
const LONG_WAIT: Nanos = 1_000_000_000;

/// The result of a search for deadlocks.
#[derive(Debug)]
pub(crate) enum Suspicion {
    /// A thread has waited for long. Another run must find the holders of these locks.
    LongWait(Vec<Lock>),
    Cycle(Vec<ThreadId>),
}

/// The periodic search of one run.
#[derive(Debug)]
pub(crate) struct DeadlockSearch {
    /// The time of the last search.
    last: Cell<Nanos>,
}

impl DeadlockSearch {
    pub(crate) fn new() -> DeadlockSearch {
        DeadlockSearch { last: Cell::new(0) }
    }

    /// Searches for a cycle, if enough time has passed since the last search. Does not affect the run.
    pub(crate) fn search(&self, scheduler: &Scheduler, holders: &LockHolders) -> Option<Suspicion> {
        let (last, now) = (self.last.get(), scheduler.now());
        if now < last + LONG_WAIT / 2 {
            return None;
        }
        self.last.set(now);
        let long_since = |id| scheduler.thread(id).since + LONG_WAIT;
        let mut long = scheduler.endless_waits().filter(|(id, _)| long_since(*id) <= now);
        if holders.is_empty() {
            // Checks each wait only once, because this takes system calls. Most waits are for messages and
            // signals.
            let lock_at = |futex| LockWait::at_futex(futex).map(|wait| wait.lock);
            long.find(|(id, futex)| long_since(*id) > last && lock_at(*futex).is_some())?;
            let locks = scheduler.endless_waits().filter_map(|(_, futex)| lock_at(futex));
            return Some(Suspicion::LongWait(locks.collect()));
        }
        let blockers: FxHashMap<_, _> = long.map(|(id, futex)| (id, holders.blockers_at(futex))).collect();
        let waits_for = |thread| blockers.get(&thread).map_or(&[][..], Vec::as_slice);
        scheduler.endless_waits().find_map(|(id, _)| cycle(id, waits_for)).map(Suspicion::Cycle)
    }
}

/// Follows the waits from `first`. Returns the threads of a cycle if `first` is part of one.
fn cycle<'a>(first: ThreadId, waits_for: impl Fn(ThreadId) -> &'a [ThreadId]) -> Option<Vec<ThreadId>> {
    let (mut path, mut seen) = (vec![first], vec![first]);
    loop {
        let next = waits_for(*path.last()?);
        if next.contains(&first) {
            return Some(path);
        }
        // If `first` only leads to a cycle, the search from one of its own threads finds it.
        match next.iter().find(|thread| !seen.contains(thread)) {
            Some(thread) => {
                seen.push(*thread);
                path.push(*thread);
            }
            None => drop(path.pop()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deadlock_contains_only_the_threads_of_the_cycle() {
        // 0 waits for itself; 1, 2 and 3 wait for each other; 4 waits for one of them; 5 waits for a thread
        // that does not wait. 2 waits for two readers, one of which is 5.
        let holders = [&[0][..], &[2], &[5, 3], &[1], &[2], &[6], &[]];
        let holders = holders.map(|ids| ids.iter().copied().map(ThreadId).collect::<Vec<_>>());
        let waits_for = |id: ThreadId| &holders[id.0 as usize][..];
        let found = |first| {
            cycle(ThreadId(first), waits_for).map(|all| all.iter().map(|id| id.0).collect::<Vec<_>>())
        };
        assert_eq!(found(0), Some(vec![0]));
        assert_eq!(found(2), Some(vec![2, 3, 1]));
        assert_eq!((found(4), found(5)), (None, None));
    }
}
