//! [`StuckHandlers`]: finds handlers that never return, in any lab. The caller's retry hides such a mistake, so it is
//! a warning.
//!
//! A handler may rightly wait for long: for a majority, a shard or a task. So it is stuck only if all of this holds:
//!
//! - It still runs when the test ends, and its server lives.
//! - The server has answered a much later call of the same procedure from the same caller. Raft's handlers wait for no
//!   other machine, so for them any procedure counts.
//! - If it belongs to a service on top of Raft, the server has also learnt of a commit that much later.
//! - Without Raft, its caller is a client. A worker's old call may wait for a task although a later one has got one.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use labrpc::{CallId, Step};

use super::storms::slot;
use crate::events::{Content, Event, EventKind, MessageStep, Party};

/// How long after a handler's start its server must have made progress. A handler that ends only by a time limit of
/// its own usually has one of 2 s or less.
const MUCH_LATER: Duration = Duration::from_secs(2);

/// The running handlers of each living server.
#[derive(Default)]
pub(crate) struct StuckHandlers {
    servers: Vec<Server>,
}

#[derive(Default)]
struct Server {
    /// Oldest first.
    running: Vec<Handler>,
    /// The highest commit index that it has sent or received, and since when. `None` without Raft.
    commit: Option<(u64, Duration)>,
}

struct Handler {
    call: CallId,
    caller: (Party, Option<Arc<str>>),
    method: &'static str,
    is_of_raft: bool,
    since: Duration,
    /// Whether a much later call was answered.
    is_overtaken: bool,
}

impl StuckHandlers {
    /// Looks at the latest event.
    pub(crate) fn see(&mut self, event: &Event) {
        match &event.what {
            EventKind::Start { life, .. } | EventKind::Crash { life, .. } => {
                *slot(&mut self.servers, life.server) = Server::default();
            }
            EventKind::Message(message) => match (message.step, message.from, message.to) {
                (Step::Sent, Party::Server(life), _) | (Step::Delivered, _, Party::Server(life)) => {
                    slot(&mut self.servers, life.server).see(event.at, message);
                }
                _ => {}
            },
            _ => {}
        }
    }

    /// A warning for each procedure with a stuck handler. It has no number of the run, so that the warnings of all
    /// seeds are shown as one.
    pub(crate) fn warnings(&self) -> BTreeSet<String> {
        let warning = |Handler { method, .. }: &Handler| {
            format!(
                "a handler of `{method}` never returned, although its server answered later calls of the same \
                 caller; usual causes: its wake-up comes before it waits, or not at all"
            )
        };
        self.servers.iter().flat_map(Server::stuck).map(warning).collect()
    }
}

impl Server {
    /// Looks at a message that this server sends or receives.
    fn see(&mut self, at: Duration, message: &MessageStep) {
        if let Content::AppendEntries(append) = &*message.content {
            if self.commit.is_none_or(|(index, _)| index < append.leader_commit) {
                self.commit = Some((append.leader_commit, at));
            }
        }
        match (message.step, message.is_reply) {
            (Step::Delivered, false) => self.running.push(Handler {
                call: message.call,
                caller: (message.from, message.client_name.clone()),
                method: message.method,
                is_of_raft: message.content.name().is_some(),
                since: at,
                is_overtaken: false,
            }),
            (Step::Sent, true) => self.answer(message.call),
            _ => {}
        }
    }

    fn answer(&mut self, call: CallId) {
        let Some(position) = self.running.iter().rposition(|it| it.call == call) else { return };
        let done = self.running.remove(position);
        for old in self.running.iter_mut().take_while(|old| old.since + MUCH_LATER <= done.since) {
            old.is_overtaken |= old.caller == done.caller && (old.is_of_raft || old.method == done.method);
        }
    }

    fn stuck(&self) -> impl Iterator<Item = &Handler> {
        let is_due = |handler: &Handler| match self.commit {
            Some((_, at)) => handler.since + MUCH_LATER <= at,
            None => handler.caller.0 == Party::Client,
        };
        self.running
            .iter()
            .filter(move |handler| handler.is_overtaken && (handler.is_of_raft || is_due(handler)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script;

    #[test]
    fn only_a_handler_that_its_server_has_left_behind_is_stuck() {
        script::check("stuck_handlers.txt", |script, _| {
            let mut handlers = StuckHandlers::default();
            script.events.iter().for_each(|event| handlers.see(event));
            handlers.warnings().iter().filter_map(|warning| warning.split(',').next()).collect()
        });
    }
}
