//! The functions by which a check fails the run.

use std::panic::Location;

use super::{Failure, Incarnation, Run, threads, unwind};
use crate::events::{Suspect, Suspicion};
use crate::rule::{Rule, Violation};

impl Run {
    /// Fails the run in virtual time. In real time it only prints a warning, because the cause may be a loaded machine.
    #[track_caller]
    pub fn fail_if_virtual(&self, rule: &'static Rule, message: impl Into<Violation>) {
        let violation = message.into();
        if labsim::is_simulated() {
            self.fail_under(rule, violation);
        }
        self.warn(violation.text);
    }

    /// Fails the run with a message and the caller's source location. A check that knows the servers, the index or the
    /// term concerned should add them: `Violation::new(message).server(2).term(5)`.
    #[track_caller]
    pub fn fail(&self, message: impl Into<Violation>) -> ! {
        self.fail_under(None, message)
    }

    /// Fails the run like [`fail`](Run::fail), and names the broken rule if there is one.
    #[track_caller]
    pub fn fail_under(&self, rule: impl Into<Option<&'static Rule>>, message: impl Into<Violation>) -> ! {
        let mut violation = message.into();
        violation.rule = rule.into().or(violation.rule);
        self.fail_with(violation)
    }

    #[track_caller]
    fn fail_with(&self, mut violation: Violation) -> ! {
        // Call this outside of the closure: inside, the location would be the closure's.
        let here = Location::caller();
        violation.place.get_or_insert_with(|| here.to_string());
        self.note_failed_check(&violation);
        // This is not a panic, which would only add a backtrace of the harness.
        let later = self.record(Failure {
            thread: Some(threads::current_name()),
            server: threads::owner_in(self).and_then(|owner| Some(owner.incarnation?.server())),
            ..Failure::new(violation, self.elapsed())
        });
        if let Some(later) = later {
            log::warn!(target: "labtest::run", "a check that failed after the end: {later}");
        }
        unwind()
    }

    /// Whether a failure has ended the run. Until then, a call does not affect the order of threads.
    pub fn has_failed(&self) -> bool {
        self.events(|events| events.closed) && self.progress(|progress| progress.failure.is_some())
    }

    /// Fails the run with `message` unless `holds` is true.
    #[track_caller]
    pub fn check<M: Into<Violation>>(&self, holds: bool, message: impl FnOnce() -> M) {
        if !holds {
            self.fail(message());
        }
    }

    /// Fails the run because `rule` was broken, unless `holds` is true.
    #[track_caller]
    pub fn check_under<M>(&self, rule: &'static Rule, holds: bool, message: impl FnOnce() -> M)
    where
        M: Into<Violation>,
    {
        if !holds {
            self.fail_under(rule, message());
        }
    }

    /// Tells the report which code the next failure of this thread is about. Call it directly before that failure.
    /// The thread's first suspect counts.
    pub fn suspect(&self, suspect: &Suspect) {
        labsim::observe(|| {
            if self.shared.events.lock().closed {
                return;
            }
            let thread = match suspect {
                Suspect::Waiting(name) => labsim::node::find_thread(Some(name)),
                Suspect::Caller => labsim::node::find_thread(None),
                _ => None,
            };
            let suspicion = Suspicion { suspect: suspect.clone(), checker: threads::current_name(), thread };
            self.shared.events.lock().suspicions.push(suspicion);
        });
    }

    /// Lets the run fail at its end if a thread has delayed a call of the test by waiting while it held a lock. Other
    /// runs only warn of that. A test that calls this must provoke such waits with every seed.
    pub fn forbid_waits_with_locks(&self) {
        self.attached(|attached| attached.forbids_waits_with_locks = true);
    }

    /// Fails the run because of something that a server did. Threads of the harness call this, not the test's own code.
    /// Does nothing if the server is already dead.
    pub fn fail_server(&self, incarnation: &Incarnation, violation: Violation) {
        if incarnation.is_alive() {
            self.record(Failure {
                thread: Some(threads::current_name()),
                server: Some(incarnation.server()),
                ..Failure::new(violation, self.elapsed())
            });
        }
    }
}
