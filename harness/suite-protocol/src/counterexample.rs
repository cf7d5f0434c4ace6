//! The data of the search for counterexamples. A *counterexample* is a short scenario that shows one bug, with its
//! moves in words.
//!
//! A failed run leaves a [`Fault`]. The search makes *walks*, which are runs of random moves, until one has the same
//! fault, and shrinks that one to a [`Counterexample`].

use std::env;

use serde::{Deserialize, Serialize};

use crate::Sealed;
use crate::diagnosis::Diagnosis;
use crate::narration::GroupAnswer;

/// The variable with the number of walks that the search for the counterexample of a failure may make.
pub const WALKS: &str = "LAB_WALKS";
/// That number for a report that a user waits for.
pub const USUAL_WALKS: u32 = 150;
/// The file, beside the reports, with the last counterexample that was shown.
pub const LAST_COUNTEREXAMPLE: &str = "last-story.txt";

/// The labs of Raft whose failures have counterexamples, from the first to the last.
pub const LABS: [&str; 4] = ["2A", "2B", "2C", "2D"];
/// The notice on a terminal during a search, which may take a minute on a busy machine.
pub const SEARCHING: &str = "searching for a counterexample";
/// The command that opens the last counterexample that was shown.
pub const PLAY_LAST: &str = "cargo lab play --counterexample";

/// The limit for the packed event log of a counterexample, in bytes. A longer one does not fit on its page.
pub const LOG_MAX: usize = 100_000;

/// The number in the variable [`WALKS`], if it is set. The error says what is wrong with its value.
pub fn walks() -> Result<Option<u32>, String> {
    let Some(value) = env::var_os(WALKS) else { return Ok(None) };
    let walks = value.to_str().and_then(|text| text.parse().ok());
    walks
        .map(Some)
        .ok_or_else(|| format!("{WALKS}={value:?}: it takes a whole number, or 0 for no counterexample"))
}

/// The facts about a failed run that the search needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// The first wrong action, if the servers' variables show one.
    pub wrong_step: Option<WrongStep>,
    /// The kind of the failure.
    pub nature: Nature,
    /// How the failure showed, if it is that of a service.
    pub symptom: Symptom,
    /// What the run had.
    pub had: Ingredients,
    /// The first line of the failure.
    pub headline: String,
    /// The run's diagnosis.
    pub diagnosis: Diagnosis,
}

/// How the failure of a service showed. One mistake breaks different rules in different runs, so the rule is too fine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Symptom {
    /// An operation has returned a result that it must not have.
    WrongResult,
    /// An operation has not returned in time.
    #[default]
    Hang,
    /// Anything else, such as a panic or a broken rule of Raft, by its [key](crate::Violation::key).
    Other(String),
}

/// The kinds of event in a run, which its fault may depend on. A solution that is not finished may survive no others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ingredients {
    /// The number of Raft's servers.
    pub servers: usize,
    /// Whether Raft's leader got commands.
    pub commands: bool,
    /// Whether the test has made Raft's threads stall.
    pub stalls: bool,
    /// Whether the failure is a promise that was not on the disk.
    pub promises: bool,
    /// Whether a message was lost, late or copied.
    pub message_faults: bool,
    /// Whether a server was cut off, or a group got another leader.
    pub leader_changes: bool,
    /// Whether a server crashed.
    pub restarts: bool,
    /// Whether a server made a snapshot, or should have.
    pub snapshots: bool,
}

/// The kinds of failure that the search treats differently.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Nature {
    /// A server has done something wrong.
    #[default]
    Wrong,
    /// The servers have made too little progress. This is unrelated to the paused threads of [`Ingredients::stalls`].
    Stall,
    /// Threads wait, do not end, or share state. The report says more about that than a counterexample could.
    OfThreads,
    /// The run says nothing about a mistake: it has met a `todo!()`, its variables were needed and are of no use, or it
    /// has failed a check that no scenario makes.
    Unjudged,
}

/// A step of a server that a check of its variables rejects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrongStep {
    /// The name of the check.
    pub check: String,
    /// The number of the first event after the step.
    pub event: u64,
}

/// The moves of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chronicle {
    /// The moves of a counterexample, in numbered lines of text.
    pub told: Vec<String>,
    /// These moves for a first screen, if they have a shorter form.
    pub brief: Option<Vec<String>>,
    /// The moves of a walk, as its test bed records them.
    pub walked: Sealed,
    /// The answers that new clerks have got after the last move, if they were asked.
    pub answers: Option<Vec<GroupAnswer>>,
}

/// The result of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counterexample {
    /// Whether it shows the fault that was sought, and not another one.
    pub is_same: bool,
    /// A heading, the moves in words, and the fault.
    pub text: String,
    /// The moves in the scenario language.
    pub scenario: String,
    /// The heading and the moves, for a first screen.
    pub moves: Vec<String>,
    /// The diagnosis of its run.
    pub diagnosis: Diagnosis,
    /// The packed event log of its run, unless that is longer than [`LOG_MAX`].
    pub log: Option<String>,
}

impl Counterexample {
    /// The suffix of a counterexample's file name. The rest of the name is that of the failed run's files.
    pub fn file_kind(is_same: bool) -> &'static str {
        if is_same { ".story.txt" } else { ".other-fault.txt" }
    }

    /// The contents of its file: the text as a comment, and then the scenario.
    pub fn file(&self) -> String {
        String::from_iter(self.text.lines().map(|line| format!("# {line}\n"))) + &self.scenario
    }

    /// The [text](Counterexample::text) in the contents of such a file.
    pub fn text_in(file: &str) -> String {
        String::from_iter(file.lines().map_while(|line| Some(format!("{}\n", line.strip_prefix("# ")?))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counterexample() -> Counterexample {
        let (text, scenario) = ("in 1 move:\n  1  it fails\n".into(), "servers 3\n# mine\n".into());
        Counterexample { is_same: true, text, scenario, ..Counterexample::default() }
    }

    #[test]
    fn the_text_of_a_counterexample_comes_back_from_its_file() {
        assert_eq!(Counterexample::text_in(&counterexample().file()), counterexample().text);
    }
}
