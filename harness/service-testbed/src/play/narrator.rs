//! [`Narrator`]: notes each move of a scenario with its sentence, for the report and the event log.

use std::sync::Arc;

use parking_lot::Mutex;
use suite_protocol::narration::{Bilingual, NarratedMove, Reading};
use test_runner::events::Events;
use test_runner::{Run, observe};

use super::moves::{Action, Move, Operation, Trouble};
use super::sentences;
use super::wire::Wire;
use crate::shards::Configuration;

/// Only observers use it, so that describing a scenario does not change its run.
pub(super) struct Narrator {
    run: Run,
    notes: Arc<Mutex<Vec<MoveNote>>>,
}

struct MoveNote {
    narrated: NarratedMove,
    /// A trouble is told only once it has hit a message.
    trouble: Option<Trouble>,
    /// The end of the sentence, if the next move does not wait.
    haste: Option<Bilingual>,
}

impl Narrator {
    pub(super) fn new(run: &Run) -> Narrator {
        Narrator { run: run.clone(), notes: Arc::default() }
    }

    /// Attaches the moves to the run when it is over, because a failure unwinds the player.
    pub(super) fn publish(&self, wire: &Wire) {
        let (over, all, wire) = (self.run.clone(), self.notes.clone(), wire.clone());
        self.run.judge_afterwards(move || {
            let hits = wire.with(|links| links.hits.clone());
            let finish = |MoveNote { mut narrated, trouble, haste }| {
                let hit = hits.get(&narrated.number).copied();
                for more in
                    trouble.and_then(|trouble| sentences::of_trouble(trouble, hit)).into_iter().chain(haste)
                {
                    narrated.sentence.english += &more.english;
                    narrated.sentence.chinese += &more.chinese;
                }
                narrated
            };
            let moves = std::mem::take(&mut *all.lock()).into_iter().map(finish).collect();
            over.attached(|attached| attached.narration.moves = moves);
            Ok(())
        });
    }

    /// The number of the present move, from 1.
    pub(super) fn number(&self) -> usize {
        observe(|| self.notes.lock().len())
    }

    /// Call it as an observer. `action` is that of the move, with the version of a put.
    pub(super) fn move_begins(
        &self,
        one: &Move,
        action: &Action,
        client: Option<String>,
        sentence: Bilingual,
        servers: &[usize],
    ) {
        let mut narrated = NarratedMove::default();
        (narrated.number, narrated.statement, narrated.sentence) =
            (self.number() + 1, one.to_string(), sentence);
        (narrated.event, narrated.at) = (self.run.events(Events::next), test_runner::now());
        narrated.client = client;
        narrated.server = if let [only] = servers { Some(*only) } else { None };
        let trouble = match action {
            // Its sentence names the server that the trouble has chosen.
            Action::Begin { operation: Operation::Submit(_), .. } => None,
            Action::Begin { trouble, .. } => *trouble,
            _ => None,
        };
        let mut notes = self.notes.lock();
        narrated.cut_links = notes.last().map(|last| last.narrated.cut_links.clone()).unwrap_or_default();
        notes.push(MoveNote { narrated, trouble, haste: one.then.map(sentences::of_haste) });
    }

    pub(super) fn cut_links_are(&self, links: impl FnOnce() -> Vec<[usize; 2]>) {
        self.change_last(|narrated| narrated.cut_links = links());
    }

    pub(super) fn add_effect(&self, effect: impl FnOnce() -> Bilingual) {
        self.change_last(|narrated| {
            narrated.effects.push(effect());
            narrated.effect_events.push(self.run.events(Events::next));
        });
    }

    pub(super) fn add_reading(&self, reading: impl FnOnce() -> Option<Reading>) {
        self.change_last(|narrated| narrated.reading = reading());
    }

    fn change_last(&self, change: impl FnOnce(&mut NarratedMove)) {
        observe(|| self.notes.lock().last_mut().map(|note| change(&mut note.narrated)));
    }
}

/// Adds a configuration to the effects of the present move, if the run plays a scenario. Call it before you
/// fail the run because of this answer to `function`, since the player then never gets it.
pub fn tell_wrong_answer(
    run: &Run,
    client: &str,
    function: &str,
    result: Option<&str>,
    seen: &Configuration,
) {
    observe(|| {
        let effect = sentences::change_returns(&sentences::call_of(client, function), result, seen);
        let (over, event) = (run.clone(), run.events(Events::next));
        // The narrator's judge was added earlier, so it has attached the moves by then.
        run.judge_afterwards(move || {
            over.attached(|attached| {
                if let Some(narrated) = attached.narration.moves.iter_mut().rfind(|made| made.event <= event)
                {
                    narrated.effects.push(effect);
                    narrated.effect_events.push(event);
                }
            });
            Ok(())
        });
    });
}
