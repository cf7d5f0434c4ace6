//! [`RecentCalls`]: the last calls of each caller and their results, for the sentence that says why a caller waits.
//!
//! The report's trail lists the calls themselves.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use labrpc::{CallId, Envelope, Event, Kind, MessageId, Method, Network, Observer, Step};
use parking_lot::Mutex;
use test_runner::events::Endpoint;
use test_runner::{Run, observe, seconds};

/// Number of calls that are remembered for each caller.
const REMEMBERED: usize = 6;

/// Replies longer than `REPLY_BYTES` are not remembered. Of the others, a report shows the first
/// `REPLY_SHOWN` characters.
const REPLY_BYTES: usize = 200;
const REPLY_SHOWN: usize = 80;

/// A request that a server has not answered for this long is reported as unanswered.
const LONG: Duration = Duration::from_millis(2500);
/// A call that takes this long is reported as slow. Without losses, a call takes less.
const SLOW: Duration = Duration::from_millis(100);

/// Remembers the last calls of each caller. A `C` identifies a caller, such as a clerk.
pub struct RecentCalls<C> {
    run: Run,
    caller: fn(Endpoint, Endpoint) -> Option<C>,
    seen: Mutex<CallsByCaller<C>>,
}

struct CallsByCaller<C> {
    /// How many times a caller has switched to another server.
    switches: u64,
    /// By caller. The newest call is the last.
    last: BTreeMap<C, VecDeque<RecentCall>>,
}

struct RecentCall {
    id: CallId,
    to: Endpoint,
    method: &'static Method,
    at: Duration,
    progress: CallState,
}

enum CallState {
    /// The call is under way or lost, or its reply is too long to be a refusal.
    Unknown,
    Handled {
        since: Duration,
    },
    Answered {
        at: Duration,
        bytes: Vec<u8>,
    },
}

impl<C: Ord + Send + 'static> RecentCalls<C> {
    /// Observes the calls on `network` from now on. `caller` identifies the caller of a call from its sender
    /// and its receiver, or returns `None` for a call that is of no interest.
    pub fn watch(
        run: &Run,
        network: &Network,
        caller: fn(Endpoint, Endpoint) -> Option<C>,
    ) -> Arc<RecentCalls<C>> {
        let seen = Mutex::new(CallsByCaller { switches: 0, last: BTreeMap::new() });
        let calls = Arc::new(RecentCalls { run: run.clone(), caller, seen });
        network.observe(calls.clone());
        calls
    }

    /// How many times a caller has switched to another server.
    pub fn switches(&self) -> u64 {
        observe(|| self.seen.lock().switches)
    }

    /// Forgets a caller, because no report will need it any more.
    pub fn forget(&self, caller: C) {
        observe(|| self.seen.lock().last.remove(&caller));
    }

    /// The outcome of the last calls of a caller that has waited for long. `None` if they show nothing.
    pub fn why_unanswered(&self, caller: C, name: &str) -> Option<String> {
        observe(|| {
            let seen = self.seen.lock();
            let last = seen.last.get(&caller)?;
            let newest = last.back()?;
            if let CallState::Handled { since } = newest.progress {
                if self.run.elapsed() >= since + LONG {
                    return Some(format!(
                        "{} has not answered the request of {name} that arrived at {}",
                        newest.to,
                        seconds(since)
                    ));
                }
            }
            let mut answers: BTreeMap<Endpoint, String> = BTreeMap::new();
            for call in last {
                let CallState::Answered { at, bytes } = &call.progress else { continue };
                let answer = call.decode(bytes)?;
                let took = at.saturating_sub(call.at);
                let took = if took < SLOW { String::new() } else { format!(" after {}", seconds(took)) };
                answers.insert(call.to, format!("{answer}{took}"));
            }
            let is_held = |call: &&RecentCall| {
                matches!(call.progress, CallState::Handled { since } if self.run.elapsed() >= since + SLOW)
                    && !answers.contains_key(&call.to)
            };
            let held = last.iter().find(is_held);
            let held = held.map_or_else(String::new, |call| format!("; {} does not answer", call.to));
            let answers: Vec<String> =
                answers.into_iter().map(|(server, answer)| format!("{server} says {answer}")).collect();
            (!answers.is_empty()).then(|| format!("the last answers to {name}: {}{held}", answers.join(", ")))
        })
    }
}

impl RecentCall {
    fn decode(&self, bytes: &[u8]) -> Option<String> {
        let envelope = Envelope {
            id: MessageId(0),
            call: self.id,
            from: "",
            to: "",
            method: self.method,
            kind: Kind::Reply,
            args: &[],
            bytes: Some(bytes),
        };
        let text = format!("{:?}", envelope.message()?);
        let shown: String = text.chars().take(REPLY_SHOWN).collect();
        Some(if shown.len() < text.len() { format!("{shown}...") } else { shown })
    }
}

impl<C: Ord + Send + 'static> Observer for RecentCalls<C> {
    fn observe(&self, event: &Event<'_>) {
        let Envelope { call: id, from, to, method, kind, bytes, .. } = event.envelope;
        let (from, to) = (Endpoint::of(from), Endpoint::of(to));
        let (caller, called) = if kind == Kind::Request { (from, to) } else { (to, from) };
        let Some(caller) = (self.caller)(caller, called) else { return };
        observe(|| {
            let at = self.run.elapsed();
            let mut seen = self.seen.lock();
            if (kind, event.step) == (Kind::Request, Step::Sent) {
                let CallsByCaller { switches, last } = &mut *seen;
                let last = last.entry(caller).or_default();
                *switches += u64::from(last.back().is_some_and(|call| call.to != to));
                if last.len() == REMEMBERED {
                    last.pop_front();
                }
                last.push_back(RecentCall { id, to, method, at, progress: CallState::Unknown });
                return;
            }
            let calls = seen.last.get_mut(&caller).into_iter().flatten();
            let Some(call) = calls.rev().find(|call| call.id == id) else { return };
            call.progress = match (kind, event.step) {
                (Kind::Request, Step::Delivered) => CallState::Handled { since: at },
                (Kind::Reply, Step::Delivered) => match bytes.filter(|bytes| bytes.len() <= REPLY_BYTES) {
                    Some(bytes) => CallState::Answered { at, bytes: bytes.to_vec() },
                    None => CallState::Unknown,
                },
                (_, Step::Dropped(_)) => CallState::Unknown,
                _ => return,
            };
        });
    }
}
