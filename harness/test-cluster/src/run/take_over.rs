//! [`TakeOver`]: from one event on, another thread drives the run in place of the test.

use std::panic::{self, AssertUnwindSafe};
use std::sync::OnceLock;
use std::thread::{self, ThreadId};
use std::time::Duration;

use labsim::node::Node;
use parking_lot::Mutex;

use super::{Run, threads};
use crate::events::Number;

type Body = Box<dyn FnOnce() + Send>;

pub(super) struct TakeOver {
    event: Number,
    /// Only observers lock this. It is empty once the event has happened.
    body: Mutex<Option<Body>>,
    player: OnceLock<ThreadId>,
}

impl Run {
    /// Starts `body` on a thread of its own as soon as the event with this number has happened. The test's threads then
    /// never return from their next wait, and the run ends when `body` does. Up to that event, the run is the same as
    /// without this call. Call it only once, and as an observer.
    pub fn take_over(&self, event: Number, body: impl FnOnce() + Send + 'static) {
        let body = Mutex::new(Some(Box::new(body) as Body));
        self.shared.take_over.get_or_init(|| TakeOver { event, body, player: OnceLock::new() });
    }

    /// Ends the run where it is. No server is shut down, so the event log ends with the present state.
    pub fn stop(&self) {
        self.progress(|progress| self.end(progress));
    }

    /// Stops a thread of a test that was taken over, until the run ends. It is for work that does not wait.
    pub fn yield_to_player(&self) {
        if self.is_replaced() {
            self.sleep(Duration::ZERO);
        }
    }

    /// Starts the new thread if it is due after the event with this number.
    pub(super) fn hand_over_after(&self, number: Number) {
        let Some(wanted) = self.shared.take_over.get().filter(|it| it.event <= number) else { return };
        let Some(body) = labsim::observe(|| wanted.body.lock().take()) else { return };
        let run = self.clone();
        // The calling thread may belong to a server. The new one must not crash with it.
        threads::spawn_at(&Node::new("player"), "test".to_owned(), self.clone(), move || {
            run.shared.take_over.get().map(|it| it.player.set(thread::current().id()));
            // A panic has already been recorded by the hook.
            let _ = panic::catch_unwind(AssertUnwindSafe(body));
            run.stop();
        });
    }

    fn is_taken_over(&self) -> bool {
        self.shared.take_over.get().is_some_and(|it| labsim::observe(|| it.body.lock().is_none()))
    }

    /// Whether the calling thread is one of a test that was taken over.
    pub(super) fn is_replaced(&self) -> bool {
        let is_player = |it: &TakeOver| it.player.get() == Some(&thread::current().id());
        self.is_taken_over() && !self.shared.take_over.get().is_some_and(is_player)
    }
}
