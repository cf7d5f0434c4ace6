//! [`Circumstances`]: the kinds of fault that a run has had. The search for a counterexample uses no others.

use std::ops::Range;
use std::time::Duration;

use labrpc::{Reason, Step};

use super::{Content, Event, EventKind, Groups, MessageStep, Party};
use crate::wording::LATE_COPY;

/// Every message is a little late. One that is delayed for longer than a heartbeat's period is usually overtaken.
const LATE: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Circumstances {
    /// Whether a message was lost, late or copied.
    pub message_faults: bool,
    /// Whether a server was cut off, or two servers of a group have sent AppendEntries.
    pub leader_changes: bool,
    pub restarts: bool,
    /// Whether a server has saved a snapshot.
    pub snapshots: bool,
}

/// Finds the circumstances in the events of a run.
#[derive(Default)]
pub(super) struct Tracker {
    pub(super) seen: Circumstances,
    /// The servers that have sent AppendEntries.
    leaders: Vec<usize>,
}

impl Tracker {
    pub(super) fn see(&mut self, event: &Event, groups: Option<&Groups>) {
        match &event.what {
            EventKind::Message(message) => self.see_message(message, groups),
            EventKind::Start { life, .. } => self.seen.restarts |= life.incarnation > 0,
            _ => {}
        }
    }

    fn see_message(&mut self, message: &MessageStep, groups: Option<&Groups>) {
        let seen = &mut self.seen;
        match (message.step, message.from, message.to) {
            (Step::Sent, Party::Server(from), Party::Server(_)) => {
                let is_append = matches!(*message.content, Content::AppendEntries(_));
                if is_append && !self.leaders.contains(&from.server) {
                    seen.leader_changes |=
                        peers(from.server, groups).any(|peer| self.leaders.contains(&peer));
                    self.leaders.push(from.server);
                }
            }
            (Step::Delivered, Party::Client, _) => {
                seen.message_faults |= message.client_name.as_deref() == Some(LATE_COPY);
            }
            (Step::Dropped(Reason::LinkDisabled | Reason::LinkCut), Party::Server(_), Party::Server(_)) => {
                seen.leader_changes = true;
            }
            (
                Step::Dropped(Reason::Loss | Reason::Intercepted) | Step::Duplicated { .. } | Step::Held,
                ..,
            ) => {
                seen.message_faults = true;
            }
            (Step::Delayed(delay), ..) => seen.message_faults |= delay > LATE,
            _ => {}
        }
    }
}

/// The servers of a server's Raft group.
fn peers(server: usize, groups: Option<&Groups>) -> Range<usize> {
    let mut all = groups.into_iter().flat_map(Groups::iter).map(|(_, members)| members);
    all.find(|members| members.contains(&server)).unwrap_or(0..0)
}

#[cfg(test)]
mod tests {
    use crate::script;

    #[test]
    fn a_history_has_the_circumstances_that_its_events_show() {
        script::check("circumstances.txt", |script, _| format!("{:?}", script.recorder.circumstances()));
    }
}
