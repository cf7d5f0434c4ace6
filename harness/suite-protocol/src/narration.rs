//! [`Narration`]: the moves of a scenario in words. The report prints these sentences, and the page shows them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A text in English and in Chinese.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Bilingual {
    /// The text that a terminal shows.
    pub english: String,
    /// The text for a page in Chinese.
    pub chinese: String,
}

impl Bilingual {
    /// Pairs a text with its translation.
    pub fn new(english: impl Into<String>, chinese: impl Into<String>) -> Bilingual {
        Bilingual { english: english.into(), chinese: chinese.into() }
    }
}

/// The records that a scenario adds to the event log of its run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Narration {
    /// The moves, in the order in which they were made.
    pub moves: Vec<NarratedMove>,
    /// The stages on the way to an exercise's goal, each with whether it was reached.
    pub milestones: Vec<(Bilingual, bool)>,
}

/// The name of the clerk with this number, without the word "clerk": `A` to `Z`, then `A2` to `Z2`, and so on.
pub fn clerk_letter(number: usize) -> String {
    let (round, letter) = (number / 26, char::from(b'A' + (number % 26) as u8));
    if round == 0 { letter.to_string() } else { format!("{letter}{}", round + 1) }
}

/// One move of a scenario.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NarratedMove {
    /// Its number in `cargo lab play`, from 1.
    pub number: usize,
    /// The statement as it is written.
    pub statement: String,
    /// The number of the first event after its beginning.
    pub event: u64,
    /// The time of its beginning.
    pub at: Duration,
    /// The sentence for this move alone.
    pub sentence: Bilingual,
    /// The sentence that it shares with the next moves, and the number of those moves with this one.
    pub group: Option<(Bilingual, usize)>,
    /// The server that acts.
    pub server: Option<usize>,
    /// The id of the message that it acts on.
    pub message: Option<u64>,
    /// The pairs of servers whose link is cut after it.
    pub cut_links: Vec<[usize; 2]>,
    /// Whether it is a `try` whose move could not be made.
    pub is_skipped: bool,
    /// The name on the network of the clerk or controller whose operation it begins.
    pub client: Option<String>,
    /// For each of the `effects` that the player has seen, the number of the first event after it.
    pub effect_events: Vec<u64>,
    /// What happened until the next move began, in short sentences.
    pub effects: Vec<Bilingual>,
    /// What new clerks read after it, in a copy of the run. `None` if that experiment was not made.
    pub reading: Option<Reading>,
    /// Whether the service first goes wrong in this move.
    pub is_decisive: bool,
}

/// The result of an experiment: the run is repeated up to the end of a move, and a new clerk asks each group for each
/// key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reading {
    /// By group, and then by key.
    pub answers: Vec<GroupAnswer>,
    /// Whether no order of the operations so far explains these answers.
    pub is_impossible: bool,
}

/// The answer that a new clerk has got from one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupAnswer {
    /// The group's id. `None` if the service has only one.
    pub group: Option<u64>,
    /// The key that the clerk has read.
    pub key: String,
    /// The result as a report shows it, such as `"xy"`. `None` if the get has not returned within three seconds.
    pub result: Option<String>,
    /// Whether the guide demands that some group answers now. During a fault, silence may be right.
    pub is_due: bool,
}
