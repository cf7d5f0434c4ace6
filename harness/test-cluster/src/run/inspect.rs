//! Calls the servers' `inspect` without changing the run.

use std::cell::Cell;
use std::sync::Arc;

use labnode::Variables;
use labsim::node::{self, Node};
use labsim::{NoAnswer, sampling};

use super::{Run, panic_message};
use crate::events::{Events, Inspection, Inspector, Values};
use crate::explainer::explainer;
use crate::oracles::DisabledRules;

/// How often `inspect` may wait before its first result. A sleeping thread may hold its lock now and then.
const TRIALS: u32 = 20;
const WAITS: &str = "waits for another thread, or for a lock that is held. It must only copy the variables";

/// Returns `None` if the call would wait, and an error if it panics.
fn call(inspector: &Inspector, through: fn(&mut dyn FnMut()) -> bool) -> Option<Result<Variables, String>> {
    let (mut variables, mut panic) = (None, None);
    // The outer call restores the thread's handling of panics if the inner one is abandoned.
    panic_message(|| _ = through(&mut || panic = panic_message(|| variables = Some(inspector()))));
    panic.map(|text| Err(format!("panicked: {text}"))).or(variables.map(Ok))
}

impl Run {
    /// From now on, records the [steps](crate::events::Inspection) of the servers that show their variables.
    pub fn inspect(&self) {
        labsim::observe(|| {
            self.shared.events.lock().inspection.is_on =
                labsim::is_simulated() && !DisabledRules::here().events();
            let (run, trials) = (Arc::downgrade(&self.shared), Cell::new(Some(TRIALS)));
            sampling::on_rest(move |node| {
                _ = run.upgrade().and_then(|shared| Run { shared }.sample(node, &trials))
            });
        });
    }

    /// Like [`events`](Run::events), with the record of the variables. That is empty if the report will not
    /// use them, so that no table or counterexample shows values which the report calls into doubt.
    pub fn with_variables<T>(&self, look: impl FnOnce(&Events, &Inspection) -> T) -> T {
        labsim::observe(|| {
            let (progress, events) = (self.shared.progress.try_lock(), self.shared.events.lock());
            let failure = progress.as_ref().and_then(|progress| progress.failure.as_ref());
            let is_used = events.inspection.steps.is_empty() || explainer().uses_variables(&events, failure);
            drop(progress);
            let empty = Inspection::default();
            look(&events, if is_used { &events.inspection } else { &empty })
        })
    }

    /// Keeps an answer that `state` has given after the failure.
    pub(crate) fn note_answer(&self, server: usize, state: labnode::State) {
        labsim::observe(|| self.shared.events.lock().answers.push((server, state)));
    }

    /// Ends that record.
    pub fn end_inspection(&self) {
        labsim::observe(|| self.shared.events.lock().inspection.end());
    }

    /// Until a call has returned, `trials` counts down, and the calls are made in a copy of the run, where they can do
    /// no harm.
    fn sample(&self, node: &Node, trials: &Cell<Option<u32>>) -> Option<()> {
        let (server, inspector) = self.shared.events.try_lock()?.inspection.inspector_on(node)?;
        if let Some(left) = trials.get() {
            let trial = || call(&inspector, sampling::try_read).map_or(Some(WAITS.into()), Result::err);
            let fault = match labsim::what_if(|| trial().unwrap_or_default().into_bytes())? {
                Ok(text) => Some(String::from_utf8_lossy(&text).into_owned()).filter(|it| !it.is_empty()),
                // The machine may have refused the copy, or ended it.
                Err(NoAnswer::Died(why)) => Some(format!("could not be tried in a copy of the run: {why}")),
                Err(why) => Some(format!("did not return: {why}")),
            };
            trials.set(fault.as_ref().map(|_| left.saturating_sub(1)));
            let inspection = &mut self.shared.events.lock().inspection;
            inspection.fault = fault;
            if let Some(fault) = &inspection.fault {
                return (left == 0 || fault != WAITS).then(|| inspection.end());
            }
        }
        let result = call(&inspector, sampling::try_read)?;
        let mut events = self.shared.events.lock();
        match result {
            Ok(variables) => events.rest(server, labsim::now(), variables),
            // The panic that has failed the run may have poisoned the lock.
            Err(_) if events.closed => {}
            Err(fault) => {
                events.inspection.fault = Some(fault);
                events.inspection.end();
            }
        }
        Some(())
    }

    /// Applies `test` to the present values of the calling thread's server, even inside a critical section. This takes
    /// a copy of the run, and about a millisecond. Only an observer may call it.
    pub fn test_values(&self, test: &dyn Fn(&Values) -> bool) -> Option<bool> {
        let (inspector, values_of) = {
            let inspection = &self.shared.events.try_lock()?.inspection;
            (inspection.inspector_on(&node::current()?)?.1, inspection.reader())
        };
        let read = || call(&inspector, sampling::read_despite_locks)?.ok();
        let answer =
            labsim::what_if(|| Vec::from_iter(read().map(|shown| u8::from(test(&values_of(shown))))));
        Some(*answer?.ok()?.first()? == 1)
    }
}
