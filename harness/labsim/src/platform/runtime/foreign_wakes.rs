//! Finds threads that wake a thread of another node directly, which threads on separate machines cannot do.
//!
//! Only [watched](crate::node::Node::watch_locks) nodes count. A network between them does its work in
//! [`no_preempt`](crate::no_preempt) scopes, which do not count either.

use std::backtrace::Backtrace;
use std::cell::RefCell;

use crate::platform::os::backtrace::{at_channel_or_executor, user_frames};
use crate::sim::ids::{NodeId, ThreadId};
use crate::sim::report::{ForeignWake, ThreadDump};
use crate::sim::scheduler::Scheduler;

/// The maximum number of wakes recorded in a run.
const WAKES_MAX: usize = 8;

struct Wake {
    waker: (ThreadId, NodeId),
    woken: (ThreadId, NodeId),
    /// The waker's stack. The other thread may have crashed, and then cannot show its own.
    stack: Backtrace,
}

/// The first such wakes of a run. Recording them does not affect the run.
#[derive(Default)]
pub(crate) struct ForeignWakes(RefCell<Vec<Wake>>);

impl ForeignWakes {
    /// Must be called when `me` is about to wake the threads at `futex`.
    #[inline]
    pub(crate) fn wake(&self, scheduler: &Scheduler, me: ThreadId, futex: usize) {
        let watched = |id| {
            let node = scheduler.thread(id).node;
            scheduler.node(node).watches_locks.then_some((id, node))
        };
        let Some(waker) = watched(me) else { return };
        let Some(woken) = scheduler.waiter_at(futex).and_then(watched) else { return };
        let mut wakes = self.0.borrow_mut();
        if waker.1 != woken.1 && wakes.len() < WAKES_MAX {
            wakes.push(Wake { waker, woken, stack: Backtrace::force_capture() });
        }
    }

    /// The findings of a run that is over. Only channels and executors count, because libraries have locks that all
    /// threads share.
    pub(crate) fn report(
        &self,
        scheduler: &Scheduler,
        name_of: impl Fn(ThreadId) -> String,
    ) -> Vec<ForeignWake> {
        let dump = |(thread, node): (ThreadId, NodeId), state: &str, stack| ThreadDump {
            name: name_of(thread),
            node: scheduler.node(node).name.clone(),
            state: state.to_owned(),
            number: Some(thread.0),
            stack,
            ..ThreadDump::default()
        };
        let describe = |wake: Wake| ForeignWake {
            waker: dump(wake.waker, "wakes a thread of another node", user_frames(&wake.stack)),
            woken: dump(wake.woken, "waits for a signal", Vec::new()),
        };
        self.0.take().into_iter().filter(|wake| at_channel_or_executor(&wake.stack)).map(describe).collect()
    }
}
