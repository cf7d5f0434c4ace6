//! [`Attempts`]: checks that a put returns `Maybe` only after an uncertain attempt, and `Version` only without one.
//!
//! The messages are the student's own, so the check sees only which requests were sent and answered. It cannot
//! tell whether an answer such as "wrong leader" has left the put uncertain. The history shows that mistake:
//! a put that returned `Version` has taken effect.

use std::collections::BTreeMap;

use labrpc::{CallId, Event, Kind, Method, Observer, Step};
use labrunner::events::Endpoint;
use labrunner::observe;
use parking_lot::Mutex;

use super::PutError;

/// The requests of each clerk's current put.
#[derive(Default)]
pub(super) struct Attempts {
    /// By clerk. Only observers lock this field.
    of_puts: Mutex<BTreeMap<usize, Vec<(CallId, Attempt)>>>,
}

#[derive(Clone, Copy)]
struct Attempt {
    method: &'static Method,
    to: Endpoint,
    answered: bool,
}

impl Attempts {
    /// Begins to collect the requests of a clerk.
    pub(super) fn begin(&self, clerk: usize) {
        observe(|| drop(self.of_puts.lock().insert(clerk, Vec::new())));
    }

    /// Ends the clerk's put. Returns a violation if its result does not fit its requests.
    pub(super) fn end(&self, clerk: usize, result: Result<(), PutError>) -> Option<String> {
        observe(|| {
            let calls = self.of_puts.lock().remove(&clerk)?;
            violation(&Vec::from_iter(calls.into_iter().map(|(_, attempt)| attempt)), result)
        })
    }
}

impl Observer for Attempts {
    fn observe(&self, event: &Event<'_>) {
        let envelope = &event.envelope;
        let clerk = match (envelope.kind, event.step) {
            (Kind::Request, Step::Sent) => envelope.from,
            (Kind::Reply, Step::Delivered) => envelope.to,
            _ => return,
        };
        let Some(clerk) = Endpoint::of(clerk).clerk() else { return };
        observe(|| {
            let mut of_puts = self.of_puts.lock();
            let Some(calls) = of_puts.get_mut(&clerk) else { return };
            if envelope.kind == Kind::Request {
                let attempt =
                    Attempt { method: envelope.method, to: Endpoint::of(envelope.to), answered: false };
                calls.push((envelope.call, attempt));
            } else if let Some((_, attempt)) = calls.iter_mut().rfind(|(call, _)| *call == envelope.call) {
                attempt.answered = true;
            }
        });
    }
}

/// The last request is the one that decided the put. Requests of other kinds, such as queries for a
/// configuration, are no attempts.
fn violation(requests: &[Attempt], result: Result<(), PutError>) -> Option<String> {
    let last = requests.last().map(|request| request.method);
    let mut to_service =
        requests.iter().filter(|it| last.is_some_and(|last| it.method.service == last.service));
    match result {
        Err(PutError::Maybe) if to_service.clone().count() < 2 => Some(
            "returned `Maybe`, although the clerk did not repeat its request: the answer to a first request is \
             certain, and a server never answers `Maybe`"
                .to_owned(),
        ),
        Err(PutError::Version) => {
            let is_lost = |it: &&Attempt| !it.answered && last.is_some_and(|last| it.method.method == last.method);
            to_service.find(is_lost).map(|lost| {
                format!(
                    "returned `Version`, although an earlier request to {} got no answer. That request may have \
                     been executed, so the clerk must return `Maybe`",
                    lost.to
                )
            })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    static PUT: Method = Method::new::<(), ()>("store", "put");
    static QUERY: Method = Method::new::<(), ()>("configurations", "put");

    fn objects(requests: &[(&'static Method, bool)], error: PutError) -> bool {
        let attempt = |&(method, answered)| Attempt { method, to: Endpoint::Server(0), answered };
        violation(&Vec::from_iter(requests.iter().map(attempt)), Err(error)).is_some()
    }

    #[test]
    fn maybe_needs_a_repeated_request() {
        assert!(objects(&[], PutError::Maybe));
        assert!(objects(&[(&PUT, true)], PutError::Maybe));
        assert!(objects(&[(&QUERY, false), (&QUERY, true), (&PUT, true)], PutError::Maybe));
        assert!(!objects(&[(&PUT, false), (&PUT, true)], PutError::Maybe));
        assert!(!objects(&[(&PUT, true), (&PUT, true)], PutError::Maybe), "after a wrong leader");
    }

    #[test]
    fn version_needs_an_answer_to_every_attempt() {
        assert!(objects(&[(&PUT, false), (&QUERY, true), (&PUT, true)], PutError::Version));
        assert!(!objects(&[(&QUERY, false), (&QUERY, true), (&PUT, true)], PutError::Version));
        assert!(!objects(&[(&PUT, false), (&PUT, true)], PutError::NoKey), "no copy can have succeeded");
    }
}
