//! [`Action`]: a Raft server's reaction to one input, as far as the events show it.

use labrpc::Step;
use test_cluster::events::{Content, Event, EventKind, Party};

use super::history::History;

#[derive(Clone, Copy)]
pub(crate) struct Action<'a> {
    /// The input. For an election it is a request for a vote, and for a command it is the return of `start`.
    pub(crate) event: &'a Event,
    pub(crate) trigger: Trigger,
}

/// Actions with equal triggers run the same code.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// A request for this procedure, by its name in the paper if it has one.
    Request(&'static str),
    Reply(&'static str),
    ElectionTimeout,
    Command,
    /// The service calls `snapshot`.
    Snapshot,
    Restart,
}

impl<'a> Action<'a> {
    pub(crate) fn of(event: &'a Event) -> Option<Action<'a>> {
        let trigger = match &event.what {
            EventKind::Start { life, .. } if life.incarnation > 0 => Trigger::Restart,
            EventKind::Accept { .. } => Trigger::Command,
            EventKind::Snapshot { .. } => Trigger::Snapshot,
            EventKind::Message(message) => {
                let (Party::Server(_), Party::Server(_)) = (message.from, message.to) else { return None };
                let name = |request: &Content| request.name().unwrap_or(message.method);
                match (message.step, &message.answers, &*message.content) {
                    (Step::Sent, None, Content::RequestVote(_)) => Trigger::ElectionTimeout,
                    (Step::Delivered, None, request) => Trigger::Request(name(request)),
                    (Step::Delivered, Some(answered), _) => Trigger::Reply(name(&answered.request)),
                    _ => return None,
                }
            }
            _ => return None,
        };
        Some(Action { event, trigger })
    }

    /// The action that shows in an event. For a reply, that is the handling of its request.
    pub(crate) fn behind(event: &'a Event, history: &History<'a>) -> Option<Action<'a>> {
        match event.seen().answer {
            Some(answer) => Action::of(history.event(answer.begun)?),
            None => Action::of(event),
        }
    }
}
