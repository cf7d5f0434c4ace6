//! The messages between `cargo lab play` and a suite. The command orders a [`ScenarioFile`]. The suite runs it
//! from the beginning, and leaves [`Note`]s on how far it got. So the suite keeps no state between two moves.

use std::path::{Path, PathBuf};
use std::{fs, io, iter};

use serde::{Deserialize, Serialize};

/// The test that runs the scenario of an order. Without an order, it runs each file in [`OWN_SCENARIOS`].
pub const TEST: &str = "play::own_scenarios";
/// The directory of a student's own scenarios, in the lab's crate.
pub const OWN_SCENARIOS: &str = "scenarios";
/// The maximum length of a scenario, in bytes.
pub const TEXT_MAX: usize = 100_000;

/// The statements at the beginning of a scenario that are no moves.
pub const HEAD: &[&str] = &[
    "lab",
    "servers",
    "snapshots",
    "seed",
    "story",
    "counterexample",
    "take-over",
    "goal",
    "check-promises",
    "pause",
];

/// A scenario to run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScenarioFile {
    /// The name of the file, for messages.
    pub file: String,
    /// The scenario.
    pub text: String,
    /// The file for the notes, if they are wanted.
    pub notes: Option<PathBuf>,
    /// Whether the run stops after the last line. Otherwise the faults end there, and the cluster must recover.
    pub pauses: bool,
}

/// How the run of a scenario begins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Beginning {
    /// The seed of the line `seed`, as it is written.
    pub seed: Option<String>,
    /// The test's full name and the event, from the line `take-over`.
    pub take_over: Option<(String, u64)>,
    /// Whether there is a line `counterexample`, or `story`, which is its earlier name.
    pub is_counterexample: bool,
    /// The check of a step that this line names.
    pub check: Option<String>,
}

/// A step in the progress of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// The text is not a scenario. The message names the file and the line.
    Refused(String),
    /// The statement in the line with this number begins.
    Begins(usize),
    /// The line with this number does not apply, for this reason.
    DoesNotApply(usize, String),
    /// All statements are done.
    Reached(Position),
}

/// The state after the last statement.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// Whether the scenario has a line `pause`.
    pub is_paused: bool,
    /// The time and the servers, as text.
    pub servers: String,
    /// The messages that wait, oldest first.
    pub messages: Vec<Waiting>,
    /// The scenario's goal, if it has one.
    pub goal: Option<Goal>,
}

/// A message that waits for its fate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiting {
    /// Its `id` in the event log.
    pub id: u64,
    /// The words by which a statement selects it.
    pub words: String,
    /// Its fields.
    pub content: String,
    /// Whether it stays while time passes.
    pub is_aside: bool,
}

/// The goal of an exercise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Goal {
    /// The task, in the words of the scenario.
    pub task: String,
    /// A description of the first moment at which the goal was reached.
    pub reached: Option<String>,
}

impl ScenarioFile {
    /// The statements before the first move, as `cargo lab play --moves` takes them.
    pub fn setup(&self) -> String {
        let head = self.text.lines().filter_map(words).take_while(|words| HEAD.contains(&&*words[0]));
        Vec::from_iter(head.map(|words| words.join(" "))).join("; ")
    }

    /// Returns an error if the text is too long, or is no text.
    pub fn check(&self) -> Result<(), String> {
        let ScenarioFile { file, text, .. } = self;
        if text.len() > TEXT_MAX {
            return Err(format!("{file}: a scenario can have at most {} KB", TEXT_MAX / 1000));
        }
        if let Some(before) = text.split_once('\0').map(|(before, _)| before) {
            return Err(format!("{file}:{}: expected text, found a zero byte", before.split('\n').count()));
        }
        Ok(())
    }
}

impl Beginning {
    /// Finds the lines `seed`, `counterexample` and `take-over` in a scenario. The error names a line that is
    /// malformed.
    pub fn of(file: &str, text: &str) -> Result<Beginning, String> {
        let mut beginning = Beginning::default();
        let is_seed = |word: &str| word.split('~').next().is_some_and(|it| it.parse::<u64>().is_ok());
        for (number, line) in (1..).zip(text.lines()) {
            let expected = |example| format!("{file}:{number}: expected a line such as `{example}`");
            match &Vec::from_iter(words(line).iter().flatten().map(String::as_str))[..] {
                ["seed", seed] if is_seed(seed) => beginning.seed = Some((*seed).to_owned()),
                ["seed", ..] => return Err(expected("seed 7")),
                ["story" | "counterexample"] => beginning.is_counterexample = true,
                ["story" | "counterexample", check] => {
                    (beginning.is_counterexample, beginning.check) = (true, Some((*check).to_owned()))
                }
                ["story" | "counterexample", ..] => return Err(expected("counterexample vote_changes")),
                ["take-over", rest @ ..] => {
                    let found = match rest {
                        [test, "at", event] => event.parse().ok().map(|event| ((*test).to_owned(), event)),
                        _ => None,
                    };
                    let example = "take-over lab_2b::backup_2B at 412";
                    beginning.take_over = Some(found.ok_or_else(|| expected(example))?);
                }
                _ => {}
            }
        }
        if beginning.take_over.is_some() && beginning.seed.is_none() {
            return Err(format!("{file}:1: expected a line `seed N` for the test to take over, found none"));
        }
        Ok(beginning)
    }

    /// The full name of the test that runs the scenario.
    pub fn test(&self) -> &str {
        self.take_over.as_ref().map_or(TEST, |(test, _)| test)
    }
}

/// The lab in the line `lab` of a scenario, in capitals. A scenario without that line drives Raft itself.
pub fn lab_of(text: &str) -> Option<String> {
    text.lines().filter_map(words).find(|words| words[0] == "lab")?.get(1).map(|lab| lab.to_uppercase())
}

/// Reads a text in UTF-8 or, if it has the byte order mark, in UTF-16, with the line ends of any system.
pub fn read_text(path: &Path) -> io::Result<String> {
    let bytes = fs::read(path)?;
    let units = |unit: fn([u8; 2]) -> u16| {
        let units = bytes[2..].chunks_exact(2).map(|pair| unit([pair[0], pair[1]]));
        char::decode_utf16(units).collect::<Result<String, _>>().ok()
    };
    let text = match bytes[..] {
        [0xff, 0xfe, ..] => units(u16::from_le_bytes),
        [0xfe, 0xff, ..] => units(u16::from_be_bytes),
        _ => std::str::from_utf8(&bytes).ok().map(|text| text.trim_start_matches('\u{feff}').to_owned()),
    };
    let text = text.ok_or_else(|| io::Error::other("it is not text in UTF-8: save it in UTF-8"))?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Reads the scenario at `path`. The error calls it `file`.
pub fn read_scenario(path: &Path, file: &str) -> Result<String, String> {
    // The limit on the text is checked later. This one only keeps a wrong file from filling the memory.
    if fs::metadata(path).is_ok_and(|file| file.len() > 10 << 20) {
        return Err(format!("{file}: this file is too large for a scenario"));
    }
    read_text(path).map_err(|error| format!("{file}: {error}"))
}

/// The words of the statement in a line, the first in lower case. `None` for a comment, an indented text or
/// an empty line.
pub fn words(line: &str) -> Option<Vec<String>> {
    let code = line
        .trim_start_matches('\u{feff}')
        .split('#')
        .next()
        .filter(|code| !code.starts_with(char::is_whitespace))?;
    let mut words = Vec::from_iter(code.split_whitespace().map(str::to_owned));
    words.first_mut()?.make_ascii_lowercase();
    Some(words)
}

impl Note {
    /// The note as it is appended to the file.
    pub fn encode(&self) -> Vec<u8> {
        crate::Sealed::new(self).0
    }

    /// The complete notes in a file.
    pub fn decode_all(mut bytes: &[u8]) -> Vec<Note> {
        let next = || {
            let note: Note = bincode::deserialize(bytes).ok()?;
            bytes = &bytes[note.encode().len()..];
            Some(note)
        };
        iter::from_fn(next).collect()
    }
}
