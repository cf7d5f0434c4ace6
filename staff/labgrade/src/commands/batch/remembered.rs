//! [`Remembered`]: the options that earlier commands were given for a class. They hold until the staff give them again
//! or withdraw them, because a command that lacked one would change grades.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::class::roster::table::{self, Table};
use crate::class::roster::{Roster, RosterArgs};

const ROSTER: &str = "roster";
const MATCHES: &str = "matches";
const SCALE: &str = "scale";
/// [`ShardPlan`](super::plan::ShardPlan) keeps this table itself.
pub(super) const ADJUSTMENTS: &str = "adjustments";
/// The options that have an effect without a roster.
const WITHOUT_ROSTER: [&str; 4] = ["as-of", "deducted-by", "scale-to", "keep-points"];

/// The answers by their [`subject`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Remembered(BTreeMap<String, Answer>);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Answer {
    /// The values by the names of their options.
    options: Map<String, Value>,
    /// The contents of the file that the option names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    table: Option<Table>,
}

/// The options for scaling answer one question, so each replaces the others. Any other option is its own subject.
fn subject(option: &str) -> &str {
    if matches!(option, "scale-to" | "keep-points") { SCALE } else { option }
}

/// All options that can be remembered, with their values.
fn values(options: &RosterArgs) -> io::Result<Map<String, Value>> {
    Ok(serde_json::from_value(serde_json::to_value(options)?)?)
}

/// Whether the staff have withdrawn the answer on this subject.
pub(super) fn is_withdrawn(given: &RosterArgs, name: &str) -> bool {
    given.forget.iter().any(|option| subject(option.trim_start_matches('-')) == name)
}

/// Returns an error if `--forget` names an option that is never remembered.
fn check_withdrawn(given: &RosterArgs) -> io::Result<()> {
    let all = values(given)?;
    let known = Vec::from_iter(all.keys().map(String::as_str).chain([ADJUSTMENTS]));
    match given.forget.iter().find(|option| !known.contains(&option.trim_start_matches('-'))) {
        Some(option) => Err(io::Error::other(format!("--forget {option}: name one of {}", known.join(", ")))),
        None => Ok(()),
    }
}

impl Answer {
    /// The same table may have another path on each machine.
    fn differs_from(&self, other: &Answer) -> bool {
        self.table != other.table || self.table.is_none() && self.options != other.options
    }

    /// The options as the staff would type them.
    fn words(&self) -> Vec<String> {
        let words = self.options.iter().flat_map(|(option, value)| match value {
            Value::Bool(_) => vec![format!("--{option}")],
            Value::Array(values) => values.iter().map(|value| format!("--{option} {value}")).collect(),
            value => vec![format!("--{option} {value}")],
        });
        words.collect()
    }
}

impl Remembered {
    /// The options of this command alone. Reads the tables that they name.
    fn given(given: &RosterArgs) -> io::Result<Remembered> {
        let mut answers: BTreeMap<String, Answer> = BTreeMap::new();
        for (option, value) in values(given)? {
            if !(value.is_null() || value == false || value.as_array().is_some_and(Vec::is_empty)) {
                answers.entry(subject(&option).to_owned()).or_default().options.insert(option, value);
            }
        }
        for (option, file) in [(ROSTER, &given.roster), (MATCHES, &given.matches)] {
            let (Some(file), Some(answer)) = (file, answers.get_mut(option)) else { continue };
            answer.table = Some(table::read(file)?);
            answer.options[option] = serde_json::to_value(std::path::absolute(file)?)?;
        }
        Ok(Remembered(answers))
    }

    /// Joins the options of this command with those in `earlier` plans, and prints the latter. `stored_scale` is
    /// that of results whose plan remembers nothing. Returns an error if the plans contradict each other.
    pub(super) fn join(
        given: &RosterArgs,
        earlier: &[(&Path, &Remembered)],
        stored_scale: Option<f64>,
    ) -> io::Result<Remembered> {
        check_withdrawn(given)?;
        let Remembered(mut answers) = Remembered::given(given)?;
        let needs_roster = |option: &&String| !WITHOUT_ROSTER.contains(&option.as_str());
        let needing_roster =
            answers.values().flat_map(|answer| answer.options.keys()).find(needs_roster).cloned();

        let mut kept: BTreeMap<&str, (&Path, Answer)> = BTreeMap::new();
        for (at, Remembered(theirs)) in earlier {
            for (name, answer) in theirs.iter().filter(|(name, _)| !is_withdrawn(given, name)) {
                if let Some(own) = answers.get_mut(name) {
                    // An option that may be given several times adds to its earlier values.
                    if let (Some(Value::Array(own)), Some(Value::Array(more))) =
                        (own.options.get_mut(name), answer.options.get(name))
                    {
                        own.extend(Vec::from_iter(more.iter().filter(|value| !own.contains(value)).cloned()));
                    }
                    continue;
                }
                let (first_at, first) = kept.entry(name).or_insert_with(|| (at, answer.clone()));
                if first.differs_from(answer) {
                    return Err(io::Error::other(format!(
                        "{} and {} remember different values of --{name}: give the one that counts, or --forget {name}",
                        first_at.display(),
                        at.display()
                    )));
                }
            }
        }
        let mut kept =
            BTreeMap::from_iter(kept.into_iter().map(|(name, (_, answer))| (name.to_owned(), answer)));
        if let Some(scale) =
            stored_scale.filter(|_| !answers.contains_key(SCALE) && !is_withdrawn(given, SCALE))
        {
            let options = Map::from_iter([("scale-to".to_owned(), scale.into())]);
            kept.entry(SCALE.to_owned()).or_insert(Answer { options, table: None });
        }
        if !kept.is_empty() {
            let words = Vec::from_iter(kept.values().flat_map(Answer::words)).join(" ");
            println!("Remembered from an earlier command: {words}. Withdraw an option with --forget NAME.");
        }
        answers.extend(kept);
        match needing_roster.filter(|_| !answers.contains_key(ROSTER)) {
            Some(option) => Err(io::Error::other(format!("--{option} needs --roster FILE"))),
            None => Ok(Remembered(answers)),
        }
    }

    /// The options that count, with those of `given` that are not remembered here.
    pub(super) fn options(&self, given: &RosterArgs) -> io::Result<RosterArgs> {
        let values = Map::from_iter(self.0.values().flat_map(|answer| answer.options.clone()));
        let mut options: RosterArgs = serde_json::from_value(values.into())?;
        // Messages name a file as the staff have written it.
        options.roster = given.roster.clone().or(options.roster);
        options.matches = given.matches.clone().or(options.matches);
        options.adjustments.clone_from(&given.adjustments);
        options.hand_back.clone_from(&given.hand_back);
        Ok(options)
    }

    fn table(&self, option: &str) -> Option<&Table> {
        self.0.get(option)?.table.as_ref()
    }

    pub(super) fn roster(&self, options: &RosterArgs) -> io::Result<Option<Roster>> {
        let roster = |table: &Table| Roster::of(table.clone(), self.table(MATCHES), options.clone());
        self.table(ROSTER).map(roster).transpose()
    }

    /// The files that now have another table than the remembered one, each with its option.
    pub(super) fn changed_files(&self) -> Vec<(&'static str, PathBuf)> {
        let changed = |option: &'static str| {
            let file = PathBuf::from(self.0.get(option)?.options.get(option)?.as_str()?);
            (file.exists() && table::read(&file).ok().as_ref() != self.table(option))
                .then_some((option, file))
        };
        [ROSTER, MATCHES].into_iter().filter_map(changed).collect()
    }
}
