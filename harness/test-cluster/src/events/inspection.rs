//! [`Inspection`]: each server's own variables, step by step, as [`labnode::Inspect`] shows them.

use std::mem;
use std::sync::Arc;
use std::time::{Duration, Instant};

use labnode::Variables;
use labrpc::Step;

use super::placeholder::Placeholder;
use super::{Event, EventKind, Life, Number, Party, Save};
use crate::text::seconds;

/// Recording ends after this many steps, at about 600 bytes each, or this many log entries in their messages.
const STEPS_MAX: usize = 100_000;
const ENTRIES_MAX: usize = 1 << 22;
/// How many characters of [`Variables::notes`] are kept.
const NOTES_MAX: usize = 200;
/// No index is larger. This keeps the checks from overflowing.
const INDEX_MAX: u64 = u64::MAX / 4;

/// Calls a server's `inspect`.
pub type Inspector = Arc<dyn Fn() -> Variables + Send + Sync>;

/// The record of the steps. It stays empty unless the run [asks for it](crate::run::Run::inspect).
#[derive(Default)]
pub struct Inspection {
    /// Whether the servers implement the trait.
    pub is_offered: bool,
    /// Why the record is of no use, as the end of a sentence about `inspect()`.
    pub fault: Option<String>,
    /// In the order in which they ended.
    pub steps: Vec<Transition>,
    /// Whether later steps are missing, because the run is too long.
    pub is_full: bool,
    /// The first variables that fit no reading of the log's placeholder, with their time and their server.
    pub misfit: Option<String>,
    pub is_on: bool,
    /// `None` before the first variables.
    placeholder: Option<Placeholder>,
    entries: usize,
    servers: Vec<Server>,
}

/// One step of a server: all that it does between two moments at which its threads rest. Usually that is the reaction
/// to one message or timer. If threads stall, it can be more.
#[derive(Clone, Debug)]
pub struct Transition {
    /// The server.
    pub life: Life,
    /// Its state before the step, and after it.
    pub from: IdleState,
    pub to: IdleState,
    /// The messages that it received and sent, and its other events. After a restart, they begin in its earlier life.
    pub events: Vec<Event>,
    pub saves: Vec<Save>,
    /// The last of them that replaced the snapshot on the disk, and the size of the new one.
    pub snapshot_save: Option<(Save, usize)>,
}

/// The state of a server at a moment at which all its threads are idle.
#[derive(Clone, Debug, Default)]
pub struct IdleState {
    /// The number of the next event.
    pub event: Number,
    /// The time of [`labsim::now`].
    pub at: Duration,
    pub values: Arc<Values>,
    /// The time until its election is due, by its own clock.
    pub time_left: Option<Duration>,
}

/// [`Variables`], with the log in a compact form.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Values {
    /// Its `log_terms` are empty.
    variables: Variables,
    /// The last index and the term of each series of entries with one term.
    pub log: Vec<(u64, u64)>,
}

#[derive(Default)]
struct Server {
    inspector: Option<(labsim::node::Node, Inspector)>,
    last: IdleState,
    events: Vec<Event>,
    saves: Vec<Save>,
    snapshot_save: Option<(Save, usize)>,
    snapshot_on_disk: Vec<u8>,
    /// Whether it has acted after the record of events had ended.
    is_over: bool,
}

impl std::ops::Deref for Values {
    type Target = Variables;

    fn deref(&self) -> &Variables {
        &self.variables
    }
}

impl Values {
    pub fn of(mut variables: Variables) -> Values {
        variables.notes = variables.notes.chars().take(NOTES_MAX).collect();
        variables.snapshot_index = variables.snapshot_index.min(INDEX_MAX);
        let (mut log, mut last) = (Vec::new(), variables.snapshot_index);
        for series in mem::take(&mut variables.log_terms).chunk_by(u64::eq) {
            last += series.len() as u64;
            log.push((last, series[0]));
        }
        Values { variables, log }
    }

    /// The index and the term of the last entry, or of the snapshot.
    pub fn end(&self) -> (u64, u64) {
        self.log.last().copied().unwrap_or((self.snapshot_index, self.snapshot_term))
    }

    /// `None` beyond the log, and before the last index of the snapshot.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        if index <= self.snapshot_index {
            return (index == self.snapshot_index).then_some(self.snapshot_term);
        }
        self.log.get(self.log.partition_point(|(last, _)| *last < index)).map(|(_, term)| *term)
    }

    /// Whether the log has this entry, or the snapshot reaches beyond it.
    pub fn has(&self, index: u64, term: u64) -> bool {
        index == 0 || index < self.snapshot_index || self.term_at(index) == Some(term)
    }
}

impl Inspection {
    fn server(&mut self, server: usize) -> &mut Server {
        self.servers.resize_with(self.servers.len().max(server + 1), Server::default);
        &mut self.servers[server]
    }

    /// The number of times that a server has saved in its present step.
    pub fn saves_in_step(&self, server: usize) -> usize {
        self.servers.get(server).map_or(0, |it| it.saves.len())
    }

    /// A server's values after its last step. `None` if it has acted since, as when a thread has kept its lock.
    pub(crate) fn present_values(&self, server: usize) -> Option<&Values> {
        let is_unread = |record: &Server| {
            !record.saves.is_empty()
                || record.events.iter().any(|event| !matches!(event.what, EventKind::State { .. }))
        };
        let last = self.steps.iter().rfind(|step| step.life.server == server)?;
        (!self.servers.get(server).is_some_and(is_unread)).then_some(&last.to.values)
    }

    /// Reads variables as those of the steps are read, without recording them.
    pub(crate) fn reader(&self) -> impl Fn(Variables) -> Values + use<> {
        let placeholder = self.placeholder;
        move |variables| placeholder.unwrap_or_else(|| Placeholder::of(&variables)).remove(variables)
    }

    /// The living server on a node.
    pub(crate) fn inspector_on(&self, node: &labsim::node::Node) -> Option<(usize, Inspector)> {
        self.servers.iter().enumerate().find_map(|(server, it)| {
            it.inspector.as_ref().filter(|(its, _)| its == node).map(|(_, it)| (server, it.clone()))
        })
    }

    pub(crate) fn offer(&mut self, server: usize, node: &labsim::node::Node, inspector: Inspector) {
        self.is_offered = true;
        if self.is_on {
            self.server(server).inspector = Some((node.clone(), inspector));
        }
    }

    /// Ends the record. The cluster still has its own handles, so no server is dropped here.
    pub(crate) fn end(&mut self) {
        self.is_on = false;
        self.servers.iter_mut().for_each(|server| server.inspector = None);
    }

    /// `is_late` says that the record of events has ended. A step that is under way is then completed, but no new one
    /// begins, because no event would explain it.
    pub(super) fn see(&mut self, event: Event, entries: usize, is_late: bool) {
        use EventKind::*;
        let life = match &event.what {
            Message(message) => match (message.step, message.from, message.to) {
                (Step::Sent, Party::Server(life), _) if message.sender_lives => life,
                (Step::Delivered, _, Party::Server(life)) => life,
                _ => return,
            },
            Crash { life, .. } => {
                // The crash may undo the last save.
                self.server(life.server).snapshot_on_disk.clear();
                return self.server(life.server).inspector = None;
            }
            Start { life, .. } | Accept { life, .. } | Snapshot { life, .. } => *life,
            Apply { life, .. } | ApplySnapshot { life, .. } | State { life, .. } => *life,
            _ => return,
        };
        let server = self.server(life.server);
        if is_late && server.events.is_empty() {
            server.saves.clear();
            server.is_over = true;
            return;
        }
        self.entries += entries;
        self.server(life.server).events.push(event);
        if self.entries > ENTRIES_MAX || self.steps.len() > STEPS_MAX {
            self.is_full = true;
            self.end();
        }
    }

    pub(super) fn save(&mut self, save: Save, snapshot: &[u8]) {
        if self.is_on && !self.server(save.server).is_over {
            let server = self.server(save.server);
            server.saves.push(save);
            if server.snapshot_on_disk != snapshot {
                snapshot.clone_into(&mut server.snapshot_on_disk);
                server.snapshot_save = Some((save, snapshot.len()));
            }
        }
    }

    /// Ends a step, which is kept if anything has happened in it.
    pub fn rest(&mut self, life: Life, event: Number, at: Duration, variables: Variables) {
        if self.server(life.server).is_over {
            return;
        }
        let time_left = variables.election_due.map(|due| due.saturating_duration_since(Instant::now()));
        let mut placeholder = self.placeholder.unwrap_or_else(|| Placeholder::of(&variables));
        if self.misfit.is_none() {
            let server = self.server(life.server);
            let misfit = placeholder.misfit(&server.last.values, &variables, &server.events);
            self.misfit = misfit.map(|misfit| format!("at {}, server {} {misfit}", seconds(at), life.server));
        }
        let values = placeholder.remove(variables);
        self.placeholder = Some(placeholder);
        let server = self.server(life.server);
        let is_same = *server.last.values == values;
        let values = if is_same { server.last.values.clone() } else { Arc::new(values) };
        let to = IdleState { event, at, values, time_left };
        let from = mem::replace(&mut server.last, to.clone());
        if !(is_same && server.events.is_empty() && server.saves.is_empty()) {
            let (events, saves) = (mem::take(&mut server.events), mem::take(&mut server.saves));
            let snapshot_save = server.snapshot_save.take();
            self.steps.push(Transition { life, from, to, events, saves, snapshot_save });
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::script::Script;

    #[test]
    fn no_step_begins_after_the_last_event() {
        let mut script = Script::of("servers 3\nshows 0\nshows 1\n2>0 vote 1 last 0/0 sent @a\narrive @a");
        script.recorder.close();
        for line in ["shows 0 term 1", "state 1 1 leader", "shows 1 term 1"] {
            script.line(line);
        }
        let term = |server| script.recorder.inspection().present_values(server).map(|own| own.current_term);
        assert_eq!((term(0), term(1)), (Some(1), Some(0)));
    }
}
