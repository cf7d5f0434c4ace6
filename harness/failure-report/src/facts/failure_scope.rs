//! [`About`]: the servers, index, term and client operations that a failure concerns. The report shows only events that
//! have to do with them.

use test_cluster::events::{EventKind, Events, Number, Party};
use test_cluster::rule::Violation;
use test_cluster::run::Failure;

use super::history::{History, Operation};
use crate::sort;

/// The subject of a failure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct About {
    /// The servers, in ascending order.
    pub(crate) servers: Vec<usize>,
    /// The log index.
    pub(crate) index: Option<u64>,
    /// The term.
    pub(crate) term: Option<u64>,
    /// The client operations that contradict each other and have returned, in the order in which they returned.
    pub(crate) answers: Vec<Answer>,
}

/// The server that answered a client's operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Answer {
    /// The events by which the operation was called and returned.
    pub(crate) asked: Number,
    pub(crate) returned: Number,
    /// The server whose answer was the last that the client received before the operation returned.
    pub(crate) server: usize,
}

impl About {
    /// Collects the servers that the violation names, the server of the thread that failed, and the servers in the
    /// events that show the failure.
    pub(crate) fn of(failure: &Failure, events: &Events) -> About {
        let Violation { servers, index, term, evidence, core, .. } = &failure.violation;
        let mut servers = servers.clone();
        servers.extend(failure.server);
        for event in evidence.iter().filter_map(|&number| events.get(number)) {
            match &event.what {
                EventKind::Message(message) => {
                    let server = |party| match party {
                        Party::Server(life) => Some(life.server),
                        Party::Client => None,
                    };
                    servers.extend([message.from, message.to].into_iter().filter_map(server));
                }
                EventKind::Apply { life, .. }
                | EventKind::ApplySnapshot { life, .. }
                | EventKind::State { life, .. }
                | EventKind::Accept { life, .. } => servers.push(life.server),
                _ => {}
            }
        }
        let answers = answers(core, events);
        servers.extend(answers.iter().map(|answer| answer.server));
        servers.sort_unstable();
        servers.dedup();
        About { servers, index: *index, term: *term, answers }
    }
}

/// Finds the servers that answered these operations, as far as the kept events show them.
fn answers(core: &[Number], events: &Events) -> Vec<Answer> {
    if core.is_empty() {
        return Vec::new();
    }
    let history = History::of(events.before(), events.kept());
    let judged = history.operations.iter().filter(|operation| core.contains(&operation.asked.number));
    let answer = |operation: &Operation<'_>| {
        let (asked, returned) = (operation.asked.number, operation.returned?.number);
        Some(Answer { asked, returned, server: operation.answer()?.server })
    };
    let mut answers: Vec<Answer> = judged.filter_map(answer).collect();
    sort::by_key(&mut answers, |answer| answer.returned);
    answers
}
