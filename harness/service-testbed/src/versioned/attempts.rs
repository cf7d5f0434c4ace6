//! [`Attempts`]: the requests of a put, which decide whether its clerk has a reason to return `Maybe`.
//!
//! The messages are the student's own, so the check sees only which requests were sent, delivered and answered. It
//! never demands `Maybe`: a server may remember the result of a put, and tell it to a clerk that asks again. A definite
//! result that is false shows in the history.

use std::collections::BTreeMap;

use labrpc::{CallId, Event, Kind, Observer, Step};
use parking_lot::Mutex;
use test_runner::events::Endpoint;
use test_runner::observe;

use super::PutError;

/// The requests of the puts that are being watched.
#[derive(Default)]
pub(super) struct Attempts {
    /// By clerk. Only observers lock this field.
    of_puts: Mutex<BTreeMap<usize, Vec<Attempt>>>,
}

/// One request of a put.
struct Attempt {
    call: CallId,
    server: Endpoint,
    is_delivered: bool,
    /// The reply arrived before the clerk sent its next request.
    is_answered: bool,
    /// The server called another machine before the reply arrived. A follower refuses a put without that, and a leader
    /// that replicates it does not.
    is_passed_on: bool,
}

impl Attempts {
    /// Begins to collect the requests of a clerk.
    pub(super) fn begin(&self, clerk: usize) {
        observe(|| drop(self.of_puts.lock().insert(clerk, Vec::new())));
    }

    /// Ends the clerk's put, whose true result is `truth`. If the clerk has no reason to return `Maybe`, says why not.
    pub(super) fn end(&self, clerk: usize, truth: Result<(), PutError>) -> Option<&'static str> {
        observe(|| why_certain(&self.of_puts.lock().remove(&clerk)?, truth))
    }
}

impl Observer for Attempts {
    fn observe(&self, event: &Event<'_>) {
        observe(|| {
            for (&clerk, attempts) in self.of_puts.lock().iter_mut() {
                record(attempts, Endpoint::Clerk(clerk), event);
            }
        });
    }
}

fn record(attempts: &mut Vec<Attempt>, clerk: Endpoint, Event { envelope, step }: &Event<'_>) {
    let (call, sender) = (envelope.call, Endpoint::of(envelope.from));
    match (envelope.kind, step) {
        (Kind::Request, Step::Sent) if sender == clerk => {
            let server = Endpoint::of(envelope.to);
            attempts.push(Attempt {
                call,
                server,
                is_delivered: false,
                is_answered: false,
                is_passed_on: false,
            });
        }
        (Kind::Request, Step::Sent) => {
            for attempt in attempts.iter_mut().filter(|attempt| attempt.server == sender) {
                attempt.is_passed_on |= attempt.is_delivered && !attempt.is_answered;
            }
        }
        (Kind::Request, Step::Delivered) => {
            if let Some(attempt) = attempts.iter_mut().find(|attempt| attempt.call == call) {
                attempt.is_delivered = true;
            }
        }
        (Kind::Reply, Step::Delivered) => {
            if let Some(last) = attempts.last_mut().filter(|last| last.call == call) {
                last.is_answered = true;
            }
        }
        _ => {}
    }
}

/// Why a clerk that has made these attempts must return `truth`. `None` if it may also return `Maybe`.
fn why_certain(attempts: &[Attempt], truth: Result<(), PutError>) -> Option<&'static str> {
    let Some((last, earlier)) = attempts.split_last() else { return Some("the clerk sent no request") };
    match truth {
        Ok(()) => {
            let may_have_succeeded =
                |attempt: &Attempt| attempt.is_delivered && (!attempt.is_answered || attempt.is_passed_on);
            match (earlier.iter().any(may_have_succeeded), last.is_answered) {
                (true, _) => None,
                (false, true) => Some(
                    "its last request was answered, and any earlier one was lost, or answered without a call to \
                     another server",
                ),
                (false, false) => Some("the clerk did not repeat its last request, which got no reply"),
            }
        }
        // The clerk cannot tell a lost request from a lost reply, nor a follower from a leader that was just deposed.
        Err(PutError::Version) => earlier.is_empty().then_some("the clerk sent only one request"),
        Err(PutError::NoKey) => Some("the key is missing, so no request can have written it"),
        Err(PutError::TooLarge) => Some("no server stores such a put"),
        Err(PutError::Maybe) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOST_REQUEST: Attempt = Attempt {
        call: CallId(0),
        server: Endpoint::Server(0),
        is_delivered: false,
        is_answered: false,
        is_passed_on: false,
    };
    const LOST_REPLY: Attempt = Attempt { is_delivered: true, ..LOST_REQUEST };
    const BY_FOLLOWER: Attempt = Attempt { is_answered: true, ..LOST_REPLY };
    const BY_LEADER: Attempt = Attempt { is_passed_on: true, ..BY_FOLLOWER };

    fn allows_maybe(attempts: &[Attempt], truth: Result<(), PutError>) -> bool {
        why_certain(attempts, truth).is_none()
    }

    #[test]
    fn a_success_is_uncertain_only_if_an_earlier_request_may_have_been_executed() {
        assert!(allows_maybe(&[LOST_REPLY, BY_FOLLOWER, BY_LEADER], Ok(())));
        assert!(allows_maybe(&[BY_LEADER, BY_LEADER], Ok(())), "the first leader was deposed");
        assert!(!allows_maybe(&[LOST_REQUEST, BY_FOLLOWER, BY_LEADER], Ok(())));
        assert!(!allows_maybe(&[LOST_REPLY], Ok(())), "a clerk never gives up");
        assert!(!allows_maybe(&[], Ok(())));
    }

    #[test]
    fn a_wrong_version_is_uncertain_after_any_earlier_request() {
        assert!(allows_maybe(&[LOST_REQUEST, BY_LEADER], Err(PutError::Version)));
        assert!(allows_maybe(&[BY_FOLLOWER, BY_LEADER], Err(PutError::Version)));
        assert!(!allows_maybe(&[BY_LEADER], Err(PutError::Version)));
    }

    #[test]
    fn a_missing_key_is_never_uncertain() {
        assert!(!allows_maybe(&[LOST_REPLY, BY_LEADER], Err(PutError::NoKey)));
    }
}
