//! Describes the state after the last line of a scenario, for `cargo lab play`.

use labrpc::MessageId;
use litemap::LiteMap;
use suite_protocol::play::{Goal, Position, Waiting};
use test_runner::events::cluster_state::ClusterState;
use test_runner::events::{Content, EventKind, Events};

use super::Scene;
use super::message::{Message, Place};
use super::pattern::{call_of, pattern, words_for};

impl Scene<'_> {
    /// Pauses the cluster if it is not paused, and describes it.
    pub fn position(mut self) -> Position {
        if !self.scenario.is_paused() {
            self.begin_pause();
            self.pause.iter().for_each(|pause| pause.settle());
        }
        // The variables of the servers, with their timers, are read while all threads wait.
        self.cfg.sleep(std::time::Duration::from_micros(1));
        let in_flight = Vec::from_iter(self.pause.iter().flat_map(|pause| pause.in_flight()));
        let held = self.held();
        let (table, contents) = self.cfg.with_variables(|events, variables| {
            // The table would leave out the columns for which there has been no message yet.
            let state = ClusterState { reads: true, applies: true, ..events.cluster_state() };
            (test_runner::table_with_variables(&state, variables), contents(events))
        });
        let messages = held.iter().enumerate().map(|(at, message)| {
            let words = self.numbered(words_for(message, &self.names), &held[..at]);
            let content = contents.get(&message.id.0).cloned().unwrap_or_default();
            Waiting { id: message.id.0, words, content, is_aside: !in_flight.contains(&message.id) }
        });
        if let Some((_, situation)) = self.goal_line() {
            let milestones = || self.goal.milestones(situation);
            test_runner::observe(|| {
                self.cfg.attached(|attached| attached.narration.milestones = milestones())
            });
        }
        let reached = self.goal.reached.clone();
        Position {
            is_paused: self.scenario.is_paused(),
            servers: format!("at {}\n{table}", test_runner::seconds(self.cfg.elapsed())),
            messages: messages.collect(),
            goal: self.goal_line().map(|(line, _)| Goal { task: line.failure_text.clone(), reached }),
        }
    }

    /// The messages that wait, oldest first.
    pub(crate) fn held(&self) -> Vec<Message> {
        self.stage.messages(|message| (message.place == Place::Held).then(|| message.clone()))
    }

    pub(crate) fn has_message(&self, is_meant: impl Fn(&Message) -> bool) -> bool {
        !self.stage.messages(|message| is_meant(message).then_some(())).is_empty()
    }

    /// The words by which a counterexample selects a waiting message. They leave out what an answer says, because a
    /// repair may change that.
    pub(crate) fn words_for(&self, id: MessageId) -> Option<String> {
        let held = self.held();
        let at = held.iter().position(|message| message.id == id)?;
        let words =
            if held[at].kind.is_request() { words_for(&held[at], &self.names) } else { call_of(&held[at]) };
        Some(self.numbered(words, &held[..at]))
    }

    /// Adds `nth` to the words for a message, if they also select some of the `earlier` ones that wait.
    fn numbered(&self, words: String, earlier: &[Message]) -> String {
        let alike = pattern(&words);
        match earlier.iter().filter(|message| alike.matches(message, &self.names)).count() {
            0 => words,
            count => format!("{words} nth {}", count + 1),
        }
    }
}

/// The fields of each message that was held, by its id.
fn contents(events: &Events) -> LiteMap<u64, String> {
    let held = events.kept().filter_map(|event| match &event.what {
        EventKind::Message(message) if message.step == labrpc::Step::Held => Some(message),
        _ => None,
    });
    held.map(|message| match &*message.content {
        Content::Other => (message.id.0, message.method.to_owned()),
        content => (message.id.0, content.to_string()),
    })
    .collect()
}
