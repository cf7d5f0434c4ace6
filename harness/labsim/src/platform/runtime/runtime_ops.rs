//! The operations of a run's threads inside the runtime: wait, give up the turn, read the clock, end the run.
//!
//! A thread that is inside holds the baton: see [`Runtime`].

use std::backtrace::Backtrace;
use std::cell::RefMut;
use std::sync::atomic::Ordering;

use super::blocking_holds::{Caller, Threads};
use super::deadlock::Suspicion;
use super::state::{Ending, Runtime, Waits};
use super::thread::Thread;
use super::{bursts, coverage, diagnosis, sampling, watchdog};
use crate::platform::os::handover::Kind;
use crate::platform::os::lock_layout::Lock;
use crate::platform::os::unlock_points::UnlockPoints;
use crate::platform::os::{backtrace, raw};
use crate::sim::ids::{Nanos, NodeId, ThreadId};
use crate::sim::policy::Points;
use crate::sim::report::Examined;
use crate::sim::scheduler::{Scheduler, Stop, Waiting};

/// Clock readings after each wait that take almost no time, because a program reads the clock several times
/// for each task.
const FREE_READS: u32 = 32;
/// Virtual time for the first poll beyond that. It doubles every 64 polls, up to 512 times.
const POLL_COST: Nanos = 1_000;

/// Maximum virtual time to create a thread. It is drawn, so that threads created one after the other do not
/// start in the same microsecond.
const SPAWN_COST: Nanos = 20_000;

/// The number of consecutive yields after which a crash may stop a thread. No library yields this often while
/// it holds an internal lock.
const PATIENT_YIELDS: u32 = 64;

/// When a run fails, its report shows the threads that have waited longer than this.
const LONG_WAIT: Nanos = 1_000_000_000;

/// Proof that the calling thread belongs to a run, holds the baton, and is inside the runtime.
pub(crate) struct Inside {
    pub(crate) thread: &'static Thread,
}

impl Drop for Inside {
    fn drop(&mut self) {
        if watchdog::stop_is_asked(self.thread) {
            watchdog::stop_here(self.thread);
        }
        if bursts::sample_is_asked() {
            // SAFETY: the thread is still inside, and no signal of the watchdog has interrupted it.
            unsafe { bursts::leave_sample(self.runtime().progress.load(Ordering::Relaxed)) };
        }
        self.thread.inside.set(false);
    }
}

impl Inside {
    /// Returns `None` for threads outside a run, and for calls from the runtime itself.
    #[inline]
    pub(crate) fn enter() -> Option<Inside> {
        let thread = Thread::current()?;
        // Not `then_some`: it would create the record in any case, and dropping it leaves the runtime.
        (!thread.inside.replace(true)).then(|| Inside { thread })
    }

    pub(crate) fn runtime(&self) -> &'static Runtime {
        self.thread.runtime
    }

    pub(crate) fn scheduler(&self) -> RefMut<'static, Scheduler> {
        self.runtime().scheduler.borrow_mut()
    }

    pub(crate) fn node(&self) -> NodeId {
        self.scheduler().thread(self.thread.id).node
    }

    /// Whether the thread may be preempted here.
    fn preemptible(&self) -> bool {
        self.thread.preemptible()
    }

    /// Whether a crash or freeze of the thread's node may stop it here.
    fn stoppable(&self) -> bool {
        self.preemptible() && self.thread.visits.get() == 0
    }

    /// Gives up the turn until the thread is woken. Returns true if the deadline passed first.
    pub(crate) fn wait(&self, waiting: Waiting) -> bool {
        sampling::before_switch(self, waiting.futex.map(|(address, _)| address));
        self.end_burst();
        let now = self.scheduler().now();
        if waiting.deadline.is_some_and(|deadline| deadline < now + POLL_COST) {
            // The wait is over by the time that others have had their turn. It still costs time, or a loop
            // around it would stop the clock.
            self.give_way();
            return true;
        }
        // The standard library does not wait while it registers a stack, so this thread has finished.
        self.thread.registering.set(false);
        let me =
            Caller { id: self.thread.id, carrier: self.thread.carrier, visits: self.thread.visits.get() > 0 };
        let (holds, idle) = (&self.runtime().blocking_holds, self.scheduler().idle());
        holds.begin_wait(&self.scheduler(), me, &waiting);
        self.scheduler().block(self.thread.id, waiting, self.stoppable());
        self.switch();
        let scheduler = self.scheduler();
        holds.end_wait(&scheduler, me, &waiting, idle);
        // A thread whose waits repeatedly end at once may be polling the clock.
        let polls =
            if scheduler.now() > now + POLL_COST { 0 } else { self.thread.polls.get().min(FREE_READS) };
        self.thread.polls.set(polls);
        let timed_out = scheduler.timed_out(self.thread.id);
        let late = scheduler.node(scheduler.thread(self.thread.id).node).late_timeouts;
        self.thread.late.set(if timed_out { late } else { 0 });
        if self.thread.late.get() > 0 {
            UnlockPoints::show_all();
        }
        timed_out
    }

    /// Called before the thread wakes others at `futex`, because it may have released a lock.
    pub(crate) fn before_wake(&self, futex: usize) {
        sampling::before_switch(self, None);
        let runtime = self.runtime();
        runtime.lock_holders.update_at_wake(&runtime.scheduler, self.thread.id, futex);
        runtime.nested_reads.wake(futex);
        // In a copy of the run, the waiting threads cannot be resumed.
        if runtime.end_of_copy.get().is_none() {
            let threads = Threads { scheduler: &runtime.scheduler, stack_of: &|id| self.stack_of(id) };
            runtime.blocking_holds.wake(self.thread.id, futex, &threads);
            if self.preemptible() {
                runtime.foreign_wakes.wake(&self.scheduler(), self.thread.id, futex);
            }
        }
    }

    /// `sched_yield`: lets other threads run, and takes a little time. A crash stops the thread here only
    /// after many yields. Libraries yield a few times before they wait, and may then hold a lock that all
    /// nodes share.
    pub(crate) fn give_way(&self) {
        sampling::before_switch(self, None);
        self.charge_poll();
        let clean = self.stoppable() && self.thread.polls.get() > PATIENT_YIELDS;
        self.scheduler().yield_now(self.thread.id, clean);
        self.switch();
    }

    /// Reads the clock. This is almost free at first. If a thread reads it repeatedly while no time passes,
    /// the thread pays and gives up its turn, so that a loop that waits for a certain time ends.
    pub(crate) fn read_clock(&self) {
        if self.thread.quiet.get() > 0 {
            return;
        }
        let polls = self.thread.polls.get();
        if polls < FREE_READS {
            self.thread.polls.set(polls + 1);
            self.scheduler().spend(1);
        } else if polls % 8 == 0 && self.preemptible() {
            // A crash must not stop the thread here: `parking_lot` reads the clock while it holds an internal
            // lock.
            self.charge_poll();
            self.scheduler().yield_now(self.thread.id, false);
            self.switch();
        } else {
            self.charge_poll();
        }
    }

    fn charge_poll(&self) {
        let polls = self.thread.polls.get().saturating_add(1);
        self.thread.polls.set(polls);
        self.end_burst();
        self.scheduler().charge(self.thread.id, POLL_COST << (polls / 64).min(9));
    }

    fn end_burst(&self) {
        self.thread.bursts.set(self.thread.bursts.get().wrapping_add(1));
        self.runtime().note_burst(self.thread);
    }

    /// A point at which the schedule may switch to another thread.
    pub(crate) fn offer(&self) {
        if self.preemptible() && self.scheduler().gives_way(self.thread.id, Points::Sync) {
            self.preempt(false);
        }
    }

    /// From now on, threads whose nodes stall may also stall where they release a lock that no thread waits for.
    pub(crate) fn watch_unlocks(&self) {
        self.runtime().unlock_points.watch(at_unlock, at_read);
    }

    /// Called when the thread has released a lock at this site.
    fn unlocked(&self, site: usize, shared: bool) {
        let points = &self.runtime().unlock_points;
        if self.preemptible() && points.sees_all() {
            let stalls = self.scheduler().stalls_as_planned(self.thread.id);
            points.see_all(self.scheduler().has_planned_stall());
            if stalls {
                self.switch();
            }
        } else if self.preemptible() {
            // An observer must not disarm a site.
            let may_stall = self.scheduler().may_stall(self.thread.id);
            let is_armed = points.reached(site, shared, may_stall);
            if let late @ 1.. = self.thread.late.take() {
                self.scheduler().stall(self.thread.id, late);
                self.switch();
            } else if is_armed && may_stall {
                self.offer();
            }
        }
    }

    /// Called when the countdown of allocations has reached zero.
    #[cold]
    pub(crate) fn offer_at_allocation(&self) {
        let runtime = self.runtime();
        if !self.preemptible() {
            runtime.countdown.set(1);
            return;
        }
        let asked = self.scheduler().gives_way(self.thread.id, Points::Allocations(runtime.gap.get()));
        let gap = self.scheduler().next_gap();
        runtime.gap.set(gap);
        runtime.countdown.set(gap);
        if asked {
            self.preempt(false);
        }
    }

    fn preempt(&self, clean: bool) {
        self.scheduler().preempt(self.thread.id, clean);
        self.switch();
    }

    /// A preemption point in the program: the schedule may switch to another thread, and a crash or freeze
    /// takes effect.
    pub(crate) fn pause(&self) {
        if self.preemptible() && self.scheduler().gives_way(self.thread.id, Points::Sync) {
            self.preempt(self.stoppable());
        }
        self.unshielded();
    }

    /// Called at the end of a shielded scope, because the thread's node may have been stopped in the
    /// meantime.
    pub(crate) fn unshielded(&self) {
        if self.stoppable() && self.scheduler().stop_wanted(self.thread.id) {
            self.scheduler().yield_now(self.thread.id, true);
            self.switch();
        }
    }

    pub(crate) fn random(&self, bytes: &mut [u8]) {
        let runtime = self.runtime();
        let quiet = self.thread.quiet.get() > 0;
        let stream = if quiet { &runtime.observers_random } else { &runtime.random };
        stream.borrow_mut().fill(bytes);
    }

    /// Resumes the thread that the scheduler selects. Returns on this thread's next turn.
    fn switch(&self) {
        let next = self.next();
        if next.id != self.thread.id {
            self.thread.carrier.baton.pass(self.runtime().kind, &next.carrier.baton);
        }
        self.resumed();
    }

    fn next(&self) -> &'static Thread {
        let runtime = self.runtime();
        sampling::end_turn(self);
        runtime.nested_reads.end_turn(self.thread.id);
        coverage::begin_stretch();
        if runtime.watches {
            runtime.lock_holders.update(self.thread.id);
        }
        if runtime.ends_by_panic.get() {
            self.end_in_panic();
        }
        let next = self.scheduler().next();
        runtime.unlock_points.switched(self.scheduler().switches);
        let suspects = self.scheduler().suspects(runtime.stuck_max);
        if !suspects.is_empty() {
            self.examine(suspects);
        }
        if let (Some(search), None) = (&runtime.deadlock_search, runtime.end_of_copy.get()) {
            let suspicion = search.search(&self.scheduler(), &runtime.lock_holders);
            match suspicion {
                Some(Suspicion::LongWait(locks)) => {
                    *runtime.waits.borrow_mut() = Some(Waits { locks, ..Waits::default() });
                    self.end(Ending::Unfinished)
                }
                Some(Suspicion::Cycle(threads)) => self.examine(threads),
                None => {}
            }
        }
        match next {
            Ok(id) => {
                runtime.running.store(id.0, Ordering::Relaxed);
                runtime.thread(id)
            }
            Err(stop) => self.stop(stop),
        }
    }

    /// Called on the first thread of a run, which starts without a hand-over.
    pub(crate) fn first(&self) {
        self.note_runner();
        let next = self.scheduler().next();
        assert_eq!(next, Ok(self.thread.id), "the first thread is alone");
    }

    /// Called after each resumption. If the thread was resumed only to show its stack, it does so and returns
    /// the turn.
    pub(crate) fn resumed(&self) {
        let runtime = self.runtime();
        while let Some(collector) = runtime.stack_collector.get() {
            self.show_stack();
            self.thread.carrier.baton.pass(runtime.kind, &collector.carrier.baton);
        }
        runtime.note_burst(self.thread);
        if runtime.kind == Kind::Futex {
            self.note_runner();
        }
    }

    /// Records that this thread's kernel thread now executes the threads of the run.
    fn note_runner(&self) {
        self.runtime().runner.store(self.thread.carrier.kernel_id.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// Ends the thread, after its closure has returned and its thread-local destructors have run. Returns on
    /// the next turn of its carrier.
    pub(crate) fn finish(self) {
        self.scheduler().finish(self.thread.id);
        // The run may end here. This call then never returns.
        let next = self.next();
        if self.thread.detached.get() {
            // The thread is still on the carrier. It leaves before another thread can begin, because it holds
            // the baton.
            self.runtime().forget(self.thread);
        }
        // From here on, the carrier is outside the run.
        Thread::set_current(None);
        self.thread.carrier.baton.pass(self.runtime().kind, &next.carrier.baton);
        // The record keeps its `inside` flag, because it is not used again.
        std::mem::forget(self);
    }

    fn stop(&self, stop: Stop) -> ! {
        self.record_stacks(self.started());
        self.end(match stop {
            Stop::Deadlock => Ending::Deadlock,
            Stop::Livelock => Ending::Livelock,
        })
    }

    /// Ends the run without unwinding. Its threads are never resumed.
    pub(crate) fn end(&self, ending: Ending) -> ! {
        let runtime = self.runtime();
        if let Some(end) = runtime.end_of_copy.get() {
            end(runtime, ending);
        }
        *runtime.ending.borrow_mut() = Some(ending);
        raw::futex_post(&runtime.over);
        raw::park_forever()
    }

    /// As `end`, and the report shows the stack of the calling thread.
    #[cold]
    pub(crate) fn end_here(&self, ending: Ending) -> ! {
        let stack = self.runtime().stack_of_caller();
        self.runtime().stacks_shown.borrow_mut().push((self.thread.id, stack));
        self.end(ending)
    }

    /// Ends the run if one of the suspects waits for a lock.
    #[cold]
    fn examine(&self, suspects: Vec<ThreadId>) {
        self.record_stacks(suspects);
        let shown = self.runtime().stacks_shown.take();
        if shown.iter().any(|(_, stack)| backtrace::at_lock(stack).is_some()) {
            self.record_stacks(self.started());
            self.end(Ending::Stuck);
        }
    }

    /// Ends the run after a panic of the first thread. Threads that have waited for long may be the cause, so
    /// the report shows them.
    pub(crate) fn end_in_panic(&self) -> ! {
        self.diagnose(Examined::Always);
        self.end(Ending::Panicked)
    }

    /// Records the threads that have waited for long and those that hold the locks, unless this was done
    /// before.
    pub(crate) fn diagnose(&self, examined: Examined) {
        let runtime = self.runtime();
        if runtime.waits.borrow().is_some() {
            return;
        }
        let mut suspects = self.scheduler().suspects_now(LONG_WAIT);
        for holder in runtime.lock_holders.holders() {
            if !suspects.contains(&holder) && self.scheduler().shows_stack(holder) {
                suspects.push(holder);
            }
        }
        let seems_at_lock = |id: &ThreadId| diagnosis::seems_at_lock(runtime, *id);
        if examined == Examined::Always || suspects.iter().any(seems_at_lock) {
            self.record_stacks(suspects);
        }
        let stacks = runtime.stacks_shown.take();
        *runtime.waits.borrow_mut() = Some(diagnosis::waits(runtime, &stacks));
    }

    fn started(&self) -> Vec<ThreadId> {
        let scheduler = self.scheduler();
        let ids = (0..scheduler.threads().len() as u32).map(ThreadId);
        ids.filter(|id| scheduler.shows_stack(*id)).collect()
    }

    /// Resumes each of the threads briefly, so that it records its own stack.
    fn record_stacks(&self, threads: Vec<ThreadId>) {
        let runtime = self.runtime();
        runtime.stack_collector.set(Some(self.thread));
        for id in threads {
            if id == self.thread.id {
                self.show_stack();
            } else {
                self.thread.carrier.baton.pass(runtime.kind, &runtime.thread(id).carrier.baton);
            }
        }
        runtime.stack_collector.set(None);
    }

    /// The stack of a thread; `None` if it has not begun or cannot run again.
    pub(crate) fn stack_of(&self, id: ThreadId) -> Option<Backtrace> {
        if !self.scheduler().shows_stack(id) {
            return None;
        }
        self.record_stacks(vec![id]);
        self.runtime().stacks_shown.borrow_mut().pop().map(|(_, stack)| stack)
    }

    pub(crate) fn show_stack(&self) {
        let stack = Backtrace::force_capture();
        self.runtime().stacks_shown.borrow_mut().push((self.thread.id, stack));
    }

    pub(crate) fn spawn(&self) -> ThreadId {
        sampling::before_switch(self, None);
        let node = self.node();
        let id = self.scheduler().spawn(node);
        self.scheduler().spend(SPAWN_COST);
        id
    }
}

/// Called after a release, on x86_64 in a signal handler. It may switch threads, as any function may that the
/// program calls at this place. No lock of the C library is held: the sites are in the program's own code.
fn at_unlock(site: usize, shared: bool) {
    if let Some(inside) = Inside::enter() {
        inside.unlocked(site, shared);
    }
}

/// Called in a signal handler when the thread has taken a read lock. Returns whether the site stays armed.
fn at_read(site: usize, lock: Lock) -> bool {
    Inside::enter().is_none_or(|inside| inside.runtime().nested_reads.read(inside.thread.id, site, lock))
}

#[cfg(test)]
mod tests {
    use super::Inside;
    use crate::Options;
    use crate::own_process::alone;

    #[test]
    fn a_nested_call_neither_enters_nor_leaves_the_runtime() {
        alone(|| {
            let report = crate::run(Options::new(1), || {
                let outer = Inside::enter();
                let inner = [Inside::enter().is_some(), Inside::enter().is_some()];
                let entered = outer.is_some();
                drop(outer);
                (entered, inner, Inside::enter().is_some())
            });
            assert_eq!(report.result.unwrap(), (true, [false, false], true));
        });
    }
}
