//! [`Variable`]: one of the variables of figure 2, by name.

use labcluster::events::{Rest, Values};

/// How many terms of a log are shown, from its end.
const TERMS_SHOWN: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
    pub(crate) fn of(self, it: &Values) -> String {
        match self {
            Term => it.current_term.to_string(),
            Vote => format!("{:?}", it.voted_for),
            Role => it.role.map(|role| format!("{role:?}")).unwrap_or_default(),
            Votes => it.votes.unwrap_or(0).to_string(),
            Snapshot => format!("up to {} of term {}", it.snapshot_index, it.snapshot_term),
            Log => log(it),
            Commit => it.commit_index.to_string(),
            Applied => it.last_applied.to_string(),
            Next => format!("{:?}", it.next_index),
            Match => format!("{:?}", it.match_index),
            Timer => format!("{:?}", it.election_due),
            Notes => it.notes.escape_debug().to_string(),
        }
    }

    pub(crate) fn differs(self, one: &Values, other: &Values) -> bool {
        !std::ptr::eq(one, other) && self.of(one) != self.of(other)
    }
}

/// `[1-3 of term 1, 4 of term 2]`
fn log(it: &Values) -> String {
    let hidden = it.log.len().saturating_sub(TERMS_SHOWN);
    let mut parts = Vec::from_iter((hidden > 0).then(|| "..".to_owned()));
    for (at, (last, term)) in it.log.iter().enumerate().skip(hidden) {
        let first = at.checked_sub(1).map_or(it.snapshot_index, |before| it.log[before].0) + 1;
        parts.push(if first == *last {
            format!("{last} of term {term}")
        } else {
            format!("{first}-{last} of term {term}")
        });
    }
    format!("[{}]", parts.join(", "))
}

/// One line with the variables that a step has changed, and one with the others. Those at their defaults are left out.
pub(super) fn before_and_after(before: &Values, after: &Rest) -> Vec<String> {
    let (mut changed, mut same) = (Vec::new(), Vec::new());
    for variable in Variable::ALL {
        let (name, [old, new]) = (variable.name(), [before, &after.values].map(|it| variable.of(it)));
        match (variable, after.time_left) {
            (Timer, Some(left)) if old != new => {
                changed.push(format!("{name} -> in {} ms", left.as_millis()))
            }
            (Timer, _) => {}
            _ if old != new => changed.push(format!("{name} {old} -> {new}")),
            _ if variable.differs(before, &Values::default())
                || variable == Applied && after.values.commit_index > 0 =>
            {
                same.push(format!("{name} {new}"))
            }
            _ => {}
        }
    }
    let line = |title: &str, items: Vec<String>| {
        (!items.is_empty()).then(|| format!("{title}: {}", items.join(", ")))
    };
    line("changed", changed).into_iter().chain(line("unchanged", same)).collect()
}
