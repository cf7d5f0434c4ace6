//! A schedule in which each thread has its own random streams, [`Schedule::Apart`](crate::Schedule::Apart).
//! The actions of one thread do not change the random choices of another. So the name of a preemption stays
//! the same, and one preemption can be left out without changing the others.
//!
//! A thread draws a priority when it is woken, and the thread with the highest priority runs until it waits.
//! A preempted thread gets a lower priority than all others.

use std::collections::{BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

use super::ids::{Nanos, ThreadId};
use super::policy::Points;
use super::rng::Rng;

/// A synchronising call is as likely to preempt as this number of allocations, because other threads have a
/// reason to run there.
const SYNC_WEIGHT: u32 = 8;
/// Bits of a preemption's name. Few bits make it short to write.
const NAME_BITS: u32 = 20;
/// Up to this number of selected preemptions, the report shows the stacks of the threads.
const SHOWN_MAX: usize = 8;
/// Drawn priorities have the top bit; those of preempted threads do not.
const HIGH: u64 = 1 << 63;

#[derive(Debug)]
pub(crate) struct PerThreadSchedule {
    seed: u64,
    one_in: u32,
    only: Option<BTreeSet<u32>>,
    threads: Vec<Streams>,
    /// The number of threads started, by node name. All restarts of a server have the same name.
    started: HashMap<String, u32>,
    /// Lower than every priority given before.
    low: u64,
    /// The name of the last preemption decided, until it takes place.
    decided: Option<u32>,
    pub(crate) made: Vec<PastPreemption>,
}

/// A preemption that took place.
#[derive(Debug)]
pub(crate) struct PastPreemption {
    pub(crate) name: u32,
    pub(crate) at: Nanos,
}

/// The priority and the random streams of one thread. Each stream has one purpose, so that more draws for one
/// do not change another.
#[derive(Debug)]
struct Streams {
    priority: u64,
    turns: Rng,
    chances: Rng,
    random: Rng,
}

impl PerThreadSchedule {
    pub(crate) fn new(one_in: u32, only: Option<BTreeSet<u32>>, seed: u64) -> PerThreadSchedule {
        let one_in = one_in.max(1);
        let (threads, started, made) = (Vec::new(), HashMap::new(), Vec::new());
        PerThreadSchedule { seed, one_in, only, threads, started, low: HIGH, decided: None, made }
    }

    /// Identifies a thread by its position among those of its node.
    pub(crate) fn thread_started(&mut self, node: &str) {
        let nth = self.started.entry(node.to_owned()).or_default();
        *nth += 1;
        // This hasher has fixed keys, so the result is the same in every process.
        let mut key = DefaultHasher::new();
        (node, *nth).hash(&mut key);
        let seed = self.seed ^ key.finish();
        let [turns, chances, random] = [5, 6, 7].map(|stream| Rng::new(seed, stream));
        self.threads.push(Streams { priority: 0, turns, chances, random });
        self.woken(ThreadId(self.threads.len() as u32 - 1));
    }

    fn own(&mut self, thread: ThreadId) -> &mut Streams {
        &mut self.threads[thread.0 as usize]
    }

    pub(crate) fn woken(&mut self, thread: ThreadId) {
        let own = self.own(thread);
        own.priority = own.turns.next() | HIGH;
    }

    pub(crate) fn demote(&mut self, thread: ThreadId) {
        self.low -= 1;
        self.own(thread).priority = self.low;
    }

    pub(crate) fn priority(&self, thread: ThreadId) -> u64 {
        self.threads[thread.0 as usize].priority
    }

    /// Whether `me` is preempted here. `others` says whether another thread can run.
    pub(crate) fn preempts(&mut self, me: ThreadId, points: Points, others: bool) -> bool {
        let one_in = match points {
            Points::Allocations(_) => self.one_in,
            Points::Sync => self.one_in.div_ceil(SYNC_WEIGHT),
        };
        // One half of the draw decides, and the other is the name. The preemptions of a rarer setting are a
        // subset of those of a more frequent one.
        let draw = self.own(me).chances.next();
        let name = draw as u32 >> (u32::BITS - NAME_BITS);
        let wanted = (draw >> 32) * u64::from(one_in) < 1 << 32;
        let preempts = wanted && others && self.only.as_ref().is_none_or(|only| only.contains(&name));
        self.decided = preempts.then_some(name);
        preempts
    }

    /// Whether to record the stack of the thread that is about to be preempted.
    pub(crate) fn is_shown(&self) -> bool {
        self.decided.is_some() && self.only.as_ref().is_some_and(|only| only.len() <= SHOWN_MAX)
    }

    /// Records that a thread was preempted.
    pub(crate) fn preempted(&mut self, me: ThreadId, at: Nanos) {
        self.demote(me);
        self.made.extend(self.decided.take().map(|name| PastPreemption { name, at }));
    }

    /// The random bytes that the program gets from `getrandom`.
    pub(crate) fn random(&mut self, thread: ThreadId) -> &mut Rng {
        &mut self.own(thread).random
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ThreadId = ThreadId(0);
    const B: ThreadId = ThreadId(1);

    fn two_threads(one_in: u32, only: Option<BTreeSet<u32>>) -> PerThreadSchedule {
        let mut per_thread = PerThreadSchedule::new(one_in, only, 7);
        per_thread.thread_started("a");
        per_thread.thread_started("b");
        per_thread
    }

    /// The names of the preemptions of `thread` at its next `allocations` allocations.
    fn names(per_thread: &mut PerThreadSchedule, thread: ThreadId, allocations: usize) -> BTreeSet<u32> {
        let before = per_thread.made.len();
        for _ in 0..allocations {
            if per_thread.preempts(thread, Points::Allocations(1), true) {
                per_thread.preempted(thread, 0);
            }
        }
        per_thread.made[before..].iter().map(|made| made.name).collect()
    }

    #[test]
    fn preemptions_of_a_thread_do_not_depend_on_other_threads() {
        let alone = names(&mut two_threads(4, None), A, 400);
        assert!((50..150).contains(&alone.len()), "{}", alone.len());
        let mut per_thread = two_threads(4, None);
        let first = names(&mut per_thread, A, 200);
        let others = names(&mut per_thread, B, 300);
        per_thread.woken(A);
        let then = names(&mut per_thread, A, 200);
        assert_eq!(&first | &then, alone);
        assert!(others.is_disjoint(&alone));
    }

    #[test]
    fn rarer_preemptions_are_a_subset_and_others_can_be_left_out() {
        let many = names(&mut two_threads(4, None), A, 400);
        let few = names(&mut two_threads(64, None), A, 400);
        assert!(!few.is_empty() && few.len() < many.len() && few.is_subset(&many));
        let one: BTreeSet<u32> = few.first().copied().into_iter().collect();
        assert_eq!(names(&mut two_threads(64, Some(one.clone())), A, 400), one);
    }

    #[test]
    fn a_preempted_thread_runs_after_all_others() {
        let mut per_thread = two_threads(1, None);
        for thread in [A, B, A] {
            per_thread.preempted(thread, 0);
            let other = if thread == A { B } else { A };
            assert!(per_thread.priority(thread) < per_thread.priority(other));
        }
        per_thread.woken(A);
        assert!(per_thread.priority(A) > per_thread.priority(B));
    }
}
