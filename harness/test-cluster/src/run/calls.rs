//! Calls of the harness into the code of servers, and the end of threads in that code.

use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use super::incarnation::{Busy, SLOW, ServerCall, SlowCall};
use super::{Incarnation, Run, threads};
use crate::limit::Limit;
use crate::text;

/// How many [slow](SLOW) calls are kept.
const SLOW_KEPT: usize = 8;

impl Run {
    /// The server function that the calling thread is executing for the harness.
    pub(super) fn present_call(&self) -> Option<&'static str> {
        let me = thread::current().id();
        self.lives(|lives| lives.calls.iter().rfind(|call| call.by == me).map(|call| call.what))
    }

    /// Calls a function of a server. If it panics, the panic is attributed to the server. If it does not return, the
    /// run fails.
    ///
    /// Returns `None` without a call if the server is dead, since a stopped thread may hold the server's locks for
    /// ever. If the server dies during the call, the call continues to its end. A panic in it then also gives `None`,
    /// and the caller continues.
    pub fn calling<T>(
        &self,
        incarnation: &Arc<Incarnation>,
        what: &'static str,
        f: impl FnOnce() -> T,
    ) -> Option<T> {
        let (server, since) = (incarnation.server(), self.elapsed());
        let (into, visits) = (Arc::downgrade(incarnation), !incarnation.owns_current_thread());
        let id = self.lives(|lives| {
            lives.calls_made += 1;
            let id = lives.calls_made;
            let call = ServerCall { id, into, by: thread::current().id(), visits, server, what, since };
            incarnation.is_alive().then(|| lives.calls.push(call)).map(|()| id)
        })?;
        let _made = CallMade { run: self, incarnation, id };
        let acting = || threads::acting_for(self, incarnation, f);
        match panic::catch_unwind(AssertUnwindSafe(acting)) {
            Ok(answer) => Some(answer),
            Err(_) if !incarnation.is_alive() => None,
            Err(payload) => panic::resume_unwind(payload),
        }
    }

    /// Ends a life of a server. The harness makes no more calls into it.
    pub(crate) fn end_life(&self, incarnation: &Incarnation) {
        self.lives(|_| incarnation.die());
    }

    /// Stops the threads of a life that has ended, like a power cut. First it waits for the harness's own calls into
    /// this life to return: their threads must not wait for ever for a lock that a stopped thread holds.
    pub(crate) fn stop_life(&self, incarnation: &Arc<Incarnation>) {
        let is_into_it = |call: &&ServerCall| std::ptr::eq(call.into.as_ptr(), Arc::as_ptr(incarnation));
        let no_visitor = || {
            let visited = self.lives(|lives| lives.calls.iter().filter(is_into_it).any(|it| it.visits));
            (!visited).then_some(())
        };
        // There is always enough time: a call that does not return fails the run earlier.
        let _ = self.wait_until(self.shared.limits.test, no_visitor);
        incarnation.node().crash_hard();
        self.lives(|lives| {
            lives.calls.retain(|call| !is_into_it(&call));
            lives.powerless.push(Arc::downgrade(incarnation));
        });
    }

    /// Among the threads of living servers, the one that has spent the most time on checking the clock or yielding
    /// instead of waiting.
    pub fn busiest(&self) -> Option<Busy> {
        let alive: Vec<_> =
            self.lives(|lives| lives.all.iter().filter(|it| it.is_alive()).cloned().collect());
        let busy = alive.into_iter().filter_map(|it| {
            let (thread, time) = it.node().busiest()?;
            Some(Busy { server: it.server(), thread, time })
        });
        busy.max_by_key(|busy| busy.time)
    }

    /// Waits until the threads of all dead servers have ended, or else until they are [overdue](Run::overdue_threads).
    pub fn wait_for_killed_threads(&self) {
        let lives = self.lives(|lives| lives.all.clone());
        let mut have_ended = || lives.iter().all(|life| life.is_alive() || life.node().alive().is_empty());
        if !self.demand(Limit::KILL).wait(&mut have_ended) {
            // A life ends a moment after the event of its crash.
            self.sleep(Duration::from_millis(1));
        }
    }

    /// Threads that still exist 10 s or more after their server was killed, one line per server. In real time a
    /// server's threads are not known, so the list is empty.
    pub fn overdue_threads(&self) -> Vec<String> {
        let now = Instant::now();
        let is_due =
            |it: &&Arc<Incarnation>| it.died().is_some_and(|died| now >= died + Limit::KILL.duration());
        let due: Vec<_> = self.lives(|lives| lives.all.iter().filter(is_due).cloned().collect());
        let line = |it: Arc<Incarnation>| {
            if self.lives(|lives| lives.powerless.iter().any(|other| other.as_ptr() == Arc::as_ptr(&it))) {
                return None;
            }
            let threads = it.node().alive();
            let died = text::seconds(it.died()?.saturating_duration_since(self.shared.started));
            let count = text::count(threads.len(), "thread");
            (!threads.is_empty()).then(|| {
                // The text depends on the paths of the sources, which must not change the run.
                let threads = labsim::observe(|| {
                    let threads = it.node().threads();
                    let text = threads::by_lab(&threads);
                    self.lives(|lives| lives.overdue.extend(threads));
                    text
                });
                format!("{}, killed at {died}, still has {count}: {threads}", it.node().name())
            })
        };
        due.into_iter().filter_map(line).collect()
    }
}

/// Removes a call from the list when it returns or panics.
struct CallMade<'a> {
    run: &'a Run,
    incarnation: &'a Incarnation,
    id: u64,
}

impl Drop for CallMade<'_> {
    fn drop(&mut self) {
        let now = self.run.elapsed();
        self.run.lives(|lives| {
            let Some(place) = lives.calls.iter().position(|call| call.id == self.id) else { return };
            let ServerCall { what, server, since, .. } = lives.calls.remove(place);
            let took = now.saturating_sub(since);
            // In real time, a call may be slow because the machine is busy.
            if took >= SLOW && labsim::is_simulated() && !self.incarnation.stalls() {
                self.run.note_time(Limit::CALL, took);
                lives.slow.push(SlowCall { what, server, since, took });
                let old = lives.slow.len().saturating_sub(SLOW_KEPT);
                lives.slow.drain(..old);
            }
        });
        if !self.incarnation.is_alive() {
            // `stop_life` may be waiting for the end of this call.
            self.run.notify();
        }
    }
}
