//! [`Chronicler`]: notes where each move of a student's scenario begins, and reads from the run's events what the move
//! has done.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use labnode::Role;
use labrpc::{MessageId, NetworkOptions, Step};
use parking_lot::Mutex;
use test_runner::events::{Command, EventKind, Events, Number, Transition, Values};

use super::effects::{Applied, Observed, Rpc};
use super::language::Line;
use super::message::Message;
use super::pattern::Names;
use super::stage::Stage;
use super::telling::{Beat, View, narrate, tell};
use crate::testbed::Testbed;

/// A longer log is shown by its end.
const ENTRIES_SHOWN: u64 = 6;

/// Only observers use it, so that describing a counterexample does not change its run.
#[derive(Clone)]
pub(super) struct Chronicler(Arc<Mutex<Marks>>);

#[derive(Default)]
struct Marks {
    all: Vec<Mark>,
    /// The names of the commands that leaders have accepted.
    names: Names,
}

/// The beginning of a move.
struct Mark {
    /// Its number in `cargo lab play`.
    number: usize,
    line: Line,
    moment: Moment,
    /// The number of messages before it.
    messages: usize,
    /// The message that it acts on.
    message: Option<MessageId>,
    /// The links that are cut after it.
    cut_links: Vec<[usize; 2]>,
    is_skipped: bool,
}

#[derive(Clone, Copy)]
struct Moment {
    /// The number of the next event.
    event: Number,
    /// A step may have no event, so only its time tells to which move it belongs.
    at: Duration,
}

const END: Moment = Moment { event: Number::MAX, at: Duration::MAX };

impl Chronicler {
    /// When the run is over, the chronicler attaches the moves in words to it. The event log always gets them, and the
    /// report if the scenario `is_counterexample`.
    pub(super) fn begin(cfg: &Testbed, stage: &Stage, is_counterexample: bool) -> Chronicler {
        let chronicler = Chronicler(Arc::default());
        let (run, stage, marks) = (cfg.clone(), stage.clone(), chronicler.0.clone());
        cfg.judge_afterwards(move || {
            let messages = stage.messages(|message| Some(message.clone()));
            let beats = run
                .with_variables(|events, variables| marks.lock().beats(events, &variables.steps, &messages));
            run.attached(|attached| {
                attached.narration.moves = narrate(&beats);
                attached.chronicle.told = if is_counterexample { tell(&beats) } else { Vec::new() };
            });
            Ok(())
        });
        chronicler
    }

    pub(super) fn move_begins(&self, number: usize, line: &Line, cfg: &Testbed, stage: &Stage) {
        let moment = Moment { event: cfg.events(Events::next), at: test_runner::now() };
        let messages = stage.messages(|_| Some(())).len();
        test_runner::observe(|| {
            let all = &mut self.0.lock().all;
            let cut_links = all.last().map(|last| last.cut_links.clone()).unwrap_or_default();
            all.push(Mark {
                number,
                line: line.clone(),
                moment,
                messages,
                message: None,
                cut_links,
                is_skipped: false,
            });
        });
    }

    pub(super) fn cut_links_are(&self, links: &[[usize; 2]]) {
        test_runner::observe(|| {
            if let Some(mark) = self.0.lock().all.last_mut() {
                mark.cut_links = links.to_vec();
            }
        });
    }

    pub(super) fn move_acts_on(&self, message: Option<MessageId>) {
        test_runner::observe(|| {
            self.0.lock().all.last_mut().into_iter().for_each(|mark| mark.message = message)
        });
    }

    pub(super) fn move_is_skipped(&self) {
        test_runner::observe(|| {
            self.0.lock().all.last_mut().into_iter().for_each(|mark| mark.is_skipped = true)
        });
    }

    pub(super) fn commands_are(&self, names: &Names) {
        test_runner::observe(|| self.0.lock().names = names.clone());
    }
}

impl Marks {
    /// `messages` has all of the run, in the order in which they were sent.
    fn beats(&self, events: &Events, steps: &[Transition], messages: &[Message]) -> Vec<Beat> {
        let views = |moment| {
            Vec::from_iter((0..events.servers()).map(|server| self.view(events, steps, server, moment)))
        };
        let by_id = BTreeMap::from_iter(messages.iter().map(|message| (message.id.0, message)));
        let beat = |(position, mark): (usize, &Mark)| {
            let next = self.all.get(position + 1);
            let (end, messages_end) = next.map_or((END, messages.len()), |next| (next.moment, next.messages));
            // Threads run on for a moment after a failure. The messages that they send then are not part of the run.
            let is_of_run = |message: &&Message| next.is_some() || has_event(events, message.id);
            let message = messages.iter().find(|message| Some(message.id) == mark.message);
            let rpc = message.map(|message| rpc_of(message, events, mark.moment..end)).unwrap_or_default();
            Beat {
                number: mark.number,
                event: mark.moment.event,
                at: mark.moment.at,
                cut_links: mark.cut_links.clone(),
                is_skipped: mark.is_skipped,
                statement: mark.line.statement.clone(),
                text: mark.line.text.clone(),
                message: message.cloned(),
                sent: messages[mark.messages..messages_end].iter().filter(is_of_run).cloned().collect(),
                observed: Observed { rpc, ..self.observed(events, steps, &by_id, mark.moment..end) },
                before: views(mark.moment),
                after: views(end),
            }
        };
        self.all.iter().enumerate().map(beat).collect()
    }

    fn observed(
        &self,
        events: &Events,
        steps: &[Transition],
        messages: &BTreeMap<u64, &Message>,
        Range { start, end }: Range<Moment>,
    ) -> Observed {
        let commands = &self.names.commands;
        let names =
            commands.iter().map(|(name, command)| ((command.index, command.term), name.clone())).collect();
        let mut observed = Observed { names, ..Observed::default() };
        for event in (start.event..end.event.min(events.next())).filter_map(|number| events.get(number)) {
            match &event.what {
                EventKind::Message(message) if message.step == Step::Delivered => {
                    observed.delivered.extend(messages.get(&message.id.0).copied().cloned());
                }
                EventKind::Apply { life, index, command } => {
                    let given = commands.iter().find(|(_, given)| Command::of(&given.bytes) == *command);
                    let name = given.map(|(name, _)| name.clone());
                    observed.applied.push(Applied { server: life.server, index: *index, name });
                }
                EventKind::ApplySnapshot { life, .. } => _ = observed.restored.insert(life.server),
                EventKind::State { life, term, is_leader: true, .. } => {
                    observed.leaders.insert((*term, life.server));
                }
                EventKind::Start { life, snapshot_bytes, .. } => {
                    observed.started.insert(life.server, *snapshot_bytes > 0);
                }
                _ => {}
            }
        }
        // While the cluster runs, a leader may come and go between two calls of `state`.
        let is_win = |step: &&Transition| {
            let roles = (step.from.values.role, step.to.values.role);
            start.at < step.to.at
                && step.to.at <= end.at
                && roles == (Some(Role::Candidate), Some(Role::Leader))
        };
        let wins = steps.iter().filter(is_win).map(|step| (step.to.values.current_term, step.life.server));
        observed.leaders.extend(wins);
        observed
    }

    /// A server at a moment. Without its variables, only its own answers count: a log that is inferred from
    /// messages would hide the very mistake.
    fn view(
        &self,
        events: &Events,
        steps: &[Transition],
        server: usize,
        Moment { event, at }: Moment,
    ) -> View {
        let (term, is_leader) = standing(events, server, event);
        let is_down = is_down(events, server, event);
        // The service's side has a name of its own, because `last_applied` may differ from it.
        let received = last_received(events, server, event).map(|index| ("last ApplyMsg", index.to_string()));
        let Some(step) = steps.iter().rfind(|step| step.life.server == server && step.to.at <= at) else {
            let values = [("term", term.to_string())].into_iter().chain(received).collect();
            return View { term, is_leader, is_down, own: None, values, details: Vec::new() };
        };
        let own = &step.to.values;
        let mut values = vec![
            ("term", own.current_term.to_string()),
            ("vote", own.voted_for.map_or("none".to_owned(), |candidate| candidate.to_string())),
            ("snapshot", own.snapshot_index.to_string()),
            ("log", self.log(own)),
            ("commit", own.commit_index.to_string()),
        ];
        // A variable that never leaves its default may be missing in `inspect`.
        let shows_applied = steps.iter().any(|step| step.to.values.last_applied > 0);
        values.extend(if shows_applied { Some(("applied", own.last_applied.to_string())) } else { received });
        let details = vec![
            ("role", own.role.map(|role| format!("{role:?}").to_lowercase()).unwrap_or_default()),
            ("votes", own.votes.unwrap_or(0).to_string()),
            ("next", format!("{:?}", own.next_index)),
            ("match", format!("{:?}", own.match_index)),
        ];
        View { term, is_leader, is_down, own: Some(step.to.clone()), values, details }
    }

    /// The entries by the names of their commands. `?` is an entry that no leader has accepted at that index.
    fn log(&self, own: &Values) -> String {
        let (first, last) = (own.snapshot_index + 1, own.end().0);
        let first_shown = first.max((last + 1).saturating_sub(ENTRIES_SHOWN));
        let name = |index| {
            let mut commands = self.names.commands.iter();
            let found = commands
                .find(|(_, command)| command.index == index && own.term_at(index) == Some(command.term));
            found.map_or("?", |(name, _)| name)
        };
        let mut names = Vec::from_iter((first_shown > first).then_some(".."));
        names.extend((first_shown..=last).map(name));
        if names.is_empty() { "empty".to_owned() } else { names.join(" ") }
    }
}

/// The RPC of a move's message, from its request to the end of the move. It may be older than the first move.
fn rpc_of(message: &Message, events: &Events, Range { start, end }: Range<Moment>) -> Rpc {
    let mut rpc = Rpc::default();
    for event in events.kept().rev().filter(|event| event.number < end.event) {
        let EventKind::Message(moved) = &event.what else { continue };
        if moved.call != message.call {
            continue;
        }
        rpc.has_copies |= matches!(moved.step, Step::Duplicated { .. });
        if moved.step == Step::Sent && !moved.is_reply {
            rpc.may_be_over = event.at + NetworkOptions::default().call_timeout <= start.at;
            break;
        }
    }
    rpc
}

fn has_event(events: &Events, id: MessageId) -> bool {
    events.kept().rev().any(|event| matches!(&event.what, EventKind::Message(message) if message.id == id))
}

/// The term of a server and whether it leads, by its last answer before an event.
pub(crate) fn standing(events: &Events, server: usize, event: Number) -> (u64, bool) {
    let answer =
        events.kept().rev().filter(|earlier| earlier.number < event).find_map(|earlier| match earlier.what {
            EventKind::State { life, term, is_leader, .. } if life.server == server => {
                Some((term, is_leader))
            }
            _ => None,
        });
    answer.unwrap_or_default()
}

/// Whether a server has crashed before an event, and has not started again.
fn is_down(events: &Events, server: usize, event: Number) -> bool {
    let mut earlier = events.kept().rev().filter(|earlier| earlier.number < event);
    let has_crashed = earlier.find_map(|earlier| match earlier.what {
        EventKind::Crash { life, .. } if life.server == server => Some(true),
        // A server that answers is running. This keeps the search short in a long run.
        EventKind::Start { life, .. } | EventKind::State { life, .. } if life.server == server => Some(false),
        _ => None,
    });
    has_crashed.unwrap_or(false)
}

/// The last index that a server's service has received in its present life, before an event.
fn last_received(events: &Events, server: usize, event: Number) -> Option<u64> {
    let index =
        events.kept().rev().filter(|earlier| earlier.number < event).find_map(|earlier| match earlier.what {
            EventKind::Apply { life, index, .. } | EventKind::ApplySnapshot { life, index, .. }
                if life.server == server =>
            {
                Some(index)
            }
            EventKind::Start { life, .. } if life.server == server => Some(0),
            _ => None,
        });
    index.filter(|index| *index > 0)
}

#[cfg(test)]
mod tests {
    use crate::script;

    use super::*;

    #[test]
    fn a_counterexample_shows_no_value_that_the_server_does_not_have() {
        script::check("values.txt", |script, _| {
            let steps = &script.recorder.inspection().steps;
            let View { values, .. } = Marks::default().view(&script.recorder, steps, 0, END);
            Vec::from_iter(values.iter().map(|(name, value)| format!("{name}: {value}"))).join(", ")
        });
    }
}
