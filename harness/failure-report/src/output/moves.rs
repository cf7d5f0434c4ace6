//! The moves of a service's scenario with their effects, for the report and the event log.

use suite_protocol::narration::{Bilingual, NarratedMove};
use suite_protocol::play::Beginning;
use test_cluster::events::Events;

use crate::facts::readings;
use crate::facts::record::RunRecord;
use crate::facts::requests::{Requests, effects};
use crate::findings::{Finding, Kind};

/// The column at which the sentence of a move begins.
pub(super) const INDENT: usize = 9;

/// Completes the moves that the player has attached to the run. `lead` is the best finding of its failure.
pub(super) fn narrate(record: &mut RunRecord<'_>, lead: Option<&Finding>) -> Option<()> {
    let order = test_cluster::order::order().scenario.as_ref()?;
    let is_counterexample =
        Beginning::of(&order.file, &order.text).is_ok_and(|beginning| beginning.is_counterexample);
    // Nobody reads the moves of the search's other runs.
    (is_counterexample || !order.pauses || order.notes.is_some()).then_some(())?;
    let events = record.events().filter(|events| events.before().cast.is_some())?;
    let mut moves = record.narration.moves.clone();
    complete(&mut moves, events, lead);
    record.chronicle.told = lines(&moves, &|position| moves[position].effects.clone());
    record.chronicle.brief = Some(brief(&moves, lead));
    record.narration.moves = moves;
    Some(())
}

fn complete(moves: &mut [NarratedMove], events: &Events, lead: Option<&Finding>) {
    let Some(requests) = Requests::of(events) else { return };
    let keys = effects::keys(&requests);
    for position in 0..moves.len() {
        let window = moves[position].event..readings::end_of(moves, position).min(events.next());
        let made = &moves[position];
        let seen = made.effect_events.iter().copied().zip(made.effects.iter().cloned()).collect();
        let all = [effects::effects(&requests, &keys, window, seen), readings::changes(moves, position)];
        moves[position].effects = all.concat();
    }
    let broken = lead.filter(|lead| lead.kind == Kind::WrongStep);
    let of_check = broken.and_then(|lead| moves.iter().rposition(|made| made.event < lead.event));
    let mut waiting = requests.operations.iter().filter(|operation| operation.returned.is_none());
    // A fault may rightly keep every clerk waiting, so silence counts only if the failure is a hang.
    let silence = waiting.find_map(|operation| readings::silent_since(moves, operation.key));
    let silence = silence.filter(|_| lead.is_some_and(|lead| lead.link().is_some()));
    if let Some(first) = [readings::first_impossible(moves), of_check, silence].into_iter().flatten().min() {
        moves[first].is_decisive = true;
    }
}

/// The moves for a first screen, with the effects of the decisive one. A diagnosis tells what the servers did, so only
/// the result that a new clerk would get is then left to say, if the move has changed it.
fn brief(moves: &[NarratedMove], lead: Option<&Finding>) -> Vec<String> {
    let has_diagnosis = lead.and_then(Finding::headline).is_some();
    lines(moves, &|position| match (&moves[position], readings::changes(moves, position)) {
        (made, _) if !made.is_decisive => Vec::new(),
        (_, changes) if has_diagnosis && !changes.is_empty() => changes,
        (made, _) => made.effects.clone(),
    })
}

/// A line for each move, and below it the `effects` for its position.
fn lines(moves: &[NarratedMove], effects: &dyn Fn(usize) -> Vec<Bilingual>) -> Vec<String> {
    let mut lines = Vec::new();
    for (position, made) in moves.iter().enumerate() {
        let mark = if made.is_decisive { "=>" } else { "" };
        lines.push(format!("  {mark:2}{:>3}  {}", made.number, made.sentence.english));
        lines.extend(joined(&effects(position)).into_iter().map(|line| format!("{:INDENT$}  {line}", "")));
    }
    lines
}

/// Joins short sentences, so that a counterexample fits on a screen.
fn joined(effects: &[Bilingual]) -> Vec<String> {
    const WIDTH: usize = 100;
    let mut lines = Vec::<String>::new();
    for Bilingual { english: effect, .. } in effects {
        match lines.last_mut().filter(|line| line.len() + effect.len() <= WIDTH) {
            Some(line) => *line += &format!("; {effect}"),
            None => lines.push(effect.clone()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use crate::script::{self, Script};
    use suite_protocol::narration::{GroupAnswer, Reading};
    use test_cluster::events::EventKind;

    use super::*;
    use crate::findings::lead_in;

    /// Each phase is a move. Its title may end with a new clerk's value for `k`: `= x`, `= x!` if that is impossible,
    /// `= -` without an answer, or `= (-)` if none is due. The answer has the moves and the lead, or after `brief` the
    /// moves of a first screen.
    fn narrated(script: &Script, question: &str) -> String {
        let mut moves = Vec::new();
        for event in &script.events {
            let EventKind::Phase { title } = &event.what else { continue };
            let (sentence, value) = title.split_once(" = ").unwrap_or((title, ""));
            let result = (!value.contains('-')).then(|| format!("{:?}", value.trim_end_matches('!')));
            let answers =
                vec![GroupAnswer { group: None, key: "k".to_owned(), result, is_due: value != "(-)" }];
            let mut made = NarratedMove::default();
            (made.number, made.event, made.sentence.english) =
                (moves.len() + 1, event.number, sentence.to_owned());
            made.reading =
                (!value.is_empty()).then(|| Reading { answers, is_impossible: value.ends_with('!') });
            moves.push(made);
        }
        let lead = lead_in(script, question, true);
        complete(&mut moves, &script.recorder, lead.as_ref());
        if question.ends_with(" brief") {
            return brief(&moves, lead.as_ref()).join("\n");
        }
        let lead = lead.map(|lead| format!("{} ({})", lead.text, lead.name));
        Vec::from_iter(lines(&moves, &|position| moves[position].effects.clone()).into_iter().chain(lead))
            .join("\n")
    }

    #[test]
    fn what_the_player_has_seen_follows_the_effects_of_earlier_events() {
        let script =
            Script::of("service\nservers 3\nclerk1: get k\nclerk1>0\nclerk1<0 Done x\nclerk1: returns x");
        let mut made = NarratedMove::default();
        made.effects = ["first", "last"].map(|text| Bilingual::new(text, text)).into();
        made.effect_events = vec![0, script.recorder.next()];
        let mut moves = [made];
        complete(&mut moves, &script.recorder, None);
        let effects = Vec::from_iter(moves[0].effects.iter().map(|effect| effect.english.as_str()));
        assert_eq!(effects, ["first", "the get returns \"x\"", "last"]);
    }

    #[test]
    fn each_move_has_its_effects_and_the_first_wrong_one_is_marked() {
        script::check("requests/moves.txt", narrated);
    }
}
