//! [`Variable`]: one of the variables of figure 2, by name.

use serde::{Deserialize, Serialize};
use test_cluster::events::{IdleState, Values};

/// How many terms of a log are shown, from its end.
const TERMS_SHOWN: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Variable {
    Term,
    Vote,
    Role,
    Votes,
    Snapshot,
    Log,
    Commit,
    Applied,
    Next,
    Match,
    Timer,
    Notes,
}

use Variable::*;

impl Variable {
    pub(crate) const ALL: [Variable; 12] =
        [Term, Vote, Role, Votes, Snapshot, Log, Commit, Applied, Next, Match, Timer, Notes];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Term => "current_term",
            Vote => "voted_for",
            Role => "role",
            Votes => "votes",
            Snapshot => "snapshot",
            Log => "log",
            Commit => "commit_index",
            Applied => "last_applied",
            Next => "next_index",
            Match => "match_index",
            Timer => "election_due",
            Notes => "notes",
        }
    }

    /// Its value as text.
    pub(crate) fn of(self, values: &Values) -> String {
        match self {
            Term => values.current_term.to_string(),
            Vote => format!("{:?}", values.voted_for),
            Role => values.role.map(|role| format!("{role:?}")).unwrap_or_default(),
            Votes => values.votes.unwrap_or(0).to_string(),
            Snapshot => format!("up to {} of term {}", values.snapshot_index, values.snapshot_term),
            Log => log(values),
            Commit => values.commit_index.to_string(),
            Applied => values.last_applied.to_string(),
            Next => format!("{:?}", values.next_index),
            Match => format!("{:?}", values.match_index),
            Timer => format!("{:?}", values.election_due),
            Notes => values.notes.escape_debug().to_string(),
        }
    }

    pub(crate) fn differs(self, one: &Values, other: &Values) -> bool {
        !std::ptr::eq(one, other) && self.of(one) != self.of(other)
    }
}

/// `[1-3 of term 1, 4 of term 2]`
fn log(values: &Values) -> String {
    let hidden = values.log.len().saturating_sub(TERMS_SHOWN);
    let mut parts = Vec::from_iter((hidden > 0).then(|| "..".to_owned()));
    let mut first = values.snapshot_index + 1;
    for (position, &(last, term)) in values.log.iter().enumerate() {
        if position >= hidden {
            let indexes = if first == last { last.to_string() } else { format!("{first}-{last}") };
            parts.push(format!("{indexes} of term {term}"));
        }
        first = last + 1;
    }
    format!("[{}]", parts.join(", "))
}

/// The index and the term of the first entry of `old`, up to the index `last`, that `new` lacks.
pub(crate) fn first_lost(old: &Values, new: &Values, last: u64) -> Option<(u64, u64)> {
    let has_same_snapshot =
        (old.snapshot_index, old.snapshot_term) == (new.snapshot_index, new.snapshot_term);
    if has_same_snapshot && old.log == new.log {
        return None; // Most steps leave the log alone, and it may be long.
    }
    let mut entries = (old.snapshot_index..=last).map_while(|index| Some((index, old.term_at(index)?)));
    entries.find(|&(index, term)| !new.has(index, term))
}

/// The variables that a restart must bring back, as one line.
pub(crate) fn restored(values: &Values) -> String {
    let shown = [Term, Vote, Snapshot, Log]
        .into_iter()
        .filter(|shown| *shown != Snapshot || values.snapshot_index > 0);
    let items = Vec::from_iter(shown.map(|variable| format!("{} {}", variable.name(), variable.of(values))));
    format!("after the restart: {}", items.join(", "))
}

/// One line with the variables that a step has changed, and one with the others that are not at their defaults.
pub(crate) fn before_and_after(before: &Values, after: &IdleState) -> Vec<String> {
    let (mut changed, mut same) = (Vec::new(), Vec::new());
    for variable in Variable::ALL {
        let (name, old, new) = (variable.name(), variable.of(before), variable.of(&after.values));
        // Once entries are committed, a `last_applied` of 0 is worth seeing.
        let is_notable = variable.differs(before, &Values::default())
            || variable == Applied && after.values.commit_index > 0;
        match (variable, after.time_left) {
            (Timer, Some(left)) if old != new => {
                changed.push(format!("{name} -> in {} ms", left.as_millis()))
            }
            (Timer, _) => {}
            _ if old != new => changed.push(format!("{name} {old} -> {new}")),
            _ if is_notable => same.push(format!("{name} {new}")),
            _ => {}
        }
    }
    let line = |title: &str, items: Vec<String>| {
        (!items.is_empty()).then(|| format!("{title}: {}", items.join(", ")))
    };
    line("changed", changed).into_iter().chain(line("unchanged", same)).collect()
}
