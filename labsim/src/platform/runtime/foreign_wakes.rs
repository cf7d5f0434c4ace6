//! Finds threads that wake a thread of another node directly, which threads on separate machines cannot do.
//!
//! Only [watched](crate::node::Node::watch_locks) nodes count. A network between them does its work in
//! [`no_preempt`](crate::no_preempt) scopes, which do not count either.

use std::backtrace::Backtrace;
use std::cell::RefCell;

use super::blocking_holds::Threads;
use crate::platform::os::backtrace::{at_lock, user_frames};
use crate::sim::ids::{NodeId, ThreadId};
use crate::sim::report::{ForeignWake, ThreadDump};
use crate::sim::scheduler::Scheduler;

/// The maximum number of wakes recorded in a run.
const WAKES_MAX: usize = 8;

/// A thread at the time of a wake.
struct Party {
    thread: ThreadId,
    node: NodeId,
    stack: Backtrace,
}

/// The first such wakes of a run: the waker and the woken thread of each. Recording them does not affect the run.
#[derive(Default)]
pub(crate) struct ForeignWakes(RefCell<Vec<(Party, Party)>>);

impl ForeignWakes {
    /// Must be called when `me` is about to wake the threads at `futex`.
    #[inline]
    pub(crate) fn wake(&self, me: ThreadId, futex: usize, threads: &Threads<'_>) {
        let scheduler = threads.scheduler.borrow();
        let watched =
            |id| Some(scheduler.thread(id).node).filter(|node| scheduler.node(*node).has_locks_watched());
        let Some(here) = watched(me) else { return };
        let Some(other) = scheduler.waiter_at(futex) else { return };
        let Some(there) = watched(other).filter(|there| *there != here) else { return };
        drop(scheduler);
        let mut wakes = self.0.borrow_mut();
        if wakes.len() < WAKES_MAX {
            let waker = Party { thread: me, node: here, stack: Backtrace::force_capture() };
            wakes.extend(
                (threads.stack_of)(other).map(|stack| (waker, Party { thread: other, node: there, stack })),
            );
        }
    }

    /// The findings of a run that is over. Releases of locks are left out, because libraries have locks that all
    /// threads share.
    pub(crate) fn report(
        &self,
        scheduler: &Scheduler,
        name_of: impl Fn(ThreadId) -> String,
    ) -> Vec<ForeignWake> {
        let dump = |party: Party, state: &str| ThreadDump {
            name: name_of(party.thread),
            node: scheduler.node(party.node).name.clone(),
            state: state.to_owned(),
            number: Some(party.thread.0),
            stack: user_frames(&party.stack),
            ..ThreadDump::default()
        };
        let describe = |(waker, woken)| ForeignWake {
            waker: dump(waker, "wakes a thread of another node"),
            woken: dump(woken, "waits for a signal"),
        };
        self.0.take().into_iter().filter(|(_, woken)| at_lock(&woken.stack).is_none()).map(describe).collect()
    }
}
